"""ALLELE-1: the values of an allele follow it through a split, a merge, a normalisation, a join and DROP SAMPLE."""

import pytest

CSQ = "INFO/CSQ,.,String,Format:Allele|Consequence|ALLELE_NUM"
END = "INFO/END,1,Integer"
LOCAL = "FORMAT/LAA,.,Integer FORMAT/LAD,.,Integer FORMAT/LPL,LG,Integer"


def short(records):
    """Returns POS, REF, ALT, INFO and the calls."""
    return [" ".join([row[1], *row[3:5], row[7], *row[9:]]) for row in map(str.split, records)]


@pytest.mark.parametrize(
    ("definition", "both", "first", "second"),
    [
        (CSQ, "TA|syn|1,C|stop|2", "TA|syn|1", "-|stop|1"),
        ("INFO/ANN,.,String,Parts:Allele|Annotation", "C|stop,TA|syn", "TA|syn", "C|stop"),
        ("INFO/BCSQ,.,String,Format:Consequence|dna_change", "syn|9C>T,stop|9CA>C", "syn|9C>T", "stop|9CA>C"),
        ("INFO/AS_SB_TABLE,1,String", "9,8|1,2|3,4", "9,8|1,2", "9,8|3,4"),
        ("INFO/AS_FilterStatus,A,String", "SITE|weak,strand", "SITE", "weak,strand"),
        ("INFO/SVLEN,.,Integer", "0,-1", "0", "-1"),
        ("INFO/CIPOS,.,Integer", "-1,1,-2,2", "-1,1", "-2,2"),
    ],
)
def test_a_field_follows_a_split_and_a_withdrawal(here, definition, both, first, second):
    key = definition[5:].partition(",")[0]
    here.vcf("v.vcf", "a b", f"1 9 CA TA,C {key}={both} GT 0/1 0/2", fields=definition)
    split = here.export("FROM split_multiallelic('v.vcf')", "s.vcf")
    assert short(split) == [f"9 CA TA {key}={first} 0/1 0/0", f"9 CA C {key}={second} 0/0 0/1"]
    here.rows("COPY v FROM 'v.vcf'; DROP SAMPLE 'a' FROM v; COPY v TO 'd.vcf'")
    assert short(here.records("d.vcf")) == [f"9 CA C {key}={second} 0/1"]


def test_a_merge_keeps_the_annotation_of_each_allele(here):
    fields = f"{CSQ} INFO/AS_SB_TABLE,1,String"
    here.vcf("a.vcf", "a", "1 9 C CT CSQ=T|shift|1;AS_SB_TABLE=5,5|1,2 GT 0/1", fields=fields)
    here.vcf("b.vcf", "b", "1 9 C T,CT CSQ=T|stop|1,CT|shift|2;AS_SB_TABLE=5,5|3,4|0,0 GT 1/2", fields=fields)
    here.shell("genomdb load a.vcf b.vcf")
    assert short(here.export("FROM cohort(variants)", "o.vcf")) == [
        "9 C CT,T CSQ=CT|shift|1,T|stop|2;AS_SB_TABLE=5,5|1,2|3,4 0/1 2/1"
    ]
    query = "SELECT c.alt, c.Consequence FROM split_multiallelic(cohort(variants)) v, UNNEST(consequences(v)) AS c ORDER BY 1"
    assert here.rows(query) == [["CT", "shift"], ["T", "stop"]]


def test_the_entry_of_another_allele_has_no_alt(here):
    here.vcf("v.vcf", "", "1 9 C A CSQ=A|syn|1,T|stop|2", fields=CSQ)
    assert here.values("SELECT c.alt FROM 'v.vcf' v, UNNEST(consequences(v)) AS c") == ["A", None]


def test_local_alleles_follow(here):
    here.vcf("a.vcf", "a", "1 9 A G . GT:LAA:LAD:LPL 0/1:1:10,11:5,0,6", fields=LOCAL)
    here.vcf("b.vcf", "b", "1 9 A T,G . GT:LAA:LAD:LPL 1/2:1,2:1,20,21:0,1,2,3,4,5", fields=LOCAL)
    here.shell("genomdb load a.vcf b.vcf")
    assert short(here.export("FROM cohort(variants)", "o.vcf")) == [
        "9 A G,T . 0/1:1:10,11:5,0,6 2/1:1,2:1,21,20:0,3,5,1,4,2"
    ]
    assert (
        short(here.export("FROM split_multiallelic('o.vcf')", "s.vcf"))[1]
        == "9 A T . 0/0:.:10:5 1/0:1:1,20:0,1,2"
    )


def test_likelihoods_of_a_tetraploid_follow(here):
    likelihoods = ",".join(str(10 * g + 100 * t) for t in range(5) for g in range(5 - t))
    here.vcf("v.vcf", "a", f"1 9 A G,T . GT:PL 0/1/2/2:{likelihoods}", fields="FORMAT/PL,G,Integer")
    assert short(here.export("FROM split_multiallelic('v.vcf')", "o.vcf")) == [
        "9 A G . 0/1/0/0:0,10,20,30,40",
        "9 A T . 0/0/1/1:0,100,200,300,400",
    ]


@pytest.mark.parametrize(
    "query",
    [
        "SELECT v.*, k.info.AF FROM 'v.vcf' v JOIN 'k.vcf' k ON v.variant MATCHES k.variant",
        """WITH k AS (SELECT chrom, start, "end", ref, alt, info.AF AS "AF" FROM 'k.vcf'),
           j AS (SELECT v.*, k."AF" FROM 'v.vcf' v LEFT JOIN k ON v.variant MATCHES k.variant) FROM j WHERE pos > 1""",
    ],
)
def test_a_joined_field_is_written_for_the_alleles_of_its_row(here, query):
    here.vcf("k.vcf", "", "1 9 C G,T AF=0.3,0.001", "1 20 CA C,TA AF=0.1,0.2", fields="INFO/AF,A,Float")
    here.vcf("v.vcf", "", "1 9 C T,G .", "1 20 C A,T .")
    assert short(here.export(query, "o.vcf")) == ["9 C T,G AF=0.001,0.3", "20 C A,T AF=.,0.2"]
    assert "[other_allele]" in here.warnings


def test_an_allele_has_one_row(here):
    here.vcf("a.vcf", "a", "1 9 A G,AT . GT 1/2", "1 20 A C . GT 0/1", "1 20 A G . GT 1/0")
    here.vcf("b.vcf", "b", "1 9 A AT . GT 0/1", "1 20 A G,C . GT 1/2")
    here.shell("genomdb load a.vcf b.vcf")
    assert short(here.export("FROM cohort(variants)", "o.vcf")) == [
        "9 A G,AT . 1/2 0/2",
        "20 A C . 0/1 0/1",
        "20 A G . 1/0 1/0",
    ]


def test_n_in_ref_is_any_base(here):
    here.vcf(
        "a.vcf", "a", "1 9 N <DEL> END=50 GT 0/1", "1 9 T T[1:70[ . GT 0/1", "1 60 N NU . GT 0/1", fields=END
    )
    here.vcf(
        "b.vcf", "b", "1 9 T <DEL> END=50 GT 0/1", "1 9 T T[1:70[ . GT 0/1", "1 60 G GT . GT 0/1", fields=END
    )
    here.shell("genomdb load a.vcf b.vcf")
    assert here.rows("SELECT ref, allele_count(genotypes) FROM cohort(variants)") == [
        ["T", 2],
        ["T", 2],
        ["G", 2],
    ]


def test_structural_variants_stay_apart_and_keep_their_ends(here):
    fields = "INFO/SVLEN,A,Integer INFO/CN,A,Float"
    here.vcf(
        "a.vcf",
        "a",
        "1 9 T <CNV:TR> SVLEN=30;CN=2 GT 0/1",
        "1 100 A <DEL>,<DEL> SVLEN=50,80 GT 1/2",
        fields=fields,
        version="4.4",
    )
    here.vcf(
        "b.vcf",
        "b",
        "1 9 T <CNV:TR> SVLEN=30;CN=9 GT 0/1",
        "1 100 A <DEL> SVLEN=50 GT 1/1",
        fields=fields,
        version="4.4",
    )
    here.shell("genomdb load a.vcf b.vcf")
    rows = here.rows('SELECT "end", info.CN, allele_count(genotypes) FROM cohort(variants)')
    assert rows == [[39, [2], 1], [39, [9], 1], [150, None, 3], [180, None, 1]]
    assert here.values("SELECT a.pos FROM 'a.vcf' a JOIN 'b.vcf' b ON a.variant MATCHES b.variant") == [100]
    assert here.values("SELECT \"end\" FROM split_multiallelic('a.vcf')") == [39, 150, 180]
    for table in ["cohort(variants)", "split_multiallelic('a.vcf')"]:
        here.export(f"SELECT chrom, pos, ref, alt FROM {table} WHERE pos = 100", "o.vcf")
        assert here.shell("bcftools query -f '%INFO/END\\n' o.vcf") == "150\n180\n"


def test_the_end_of_a_breakend_is_no_extent(here):
    here.vcf("v.vcf", "a", "1 9 A A]2:800] END=800 GT 0/1", "1 20 C <DEL> END=30 GT 0/1", fields=END)
    assert here.values("SELECT \"end\", info.END FROM cohort('v.vcf')") == [9, 800, 30, 30]
    assert here.values("SELECT pos FROM 'v.vcf' WHERE interval INTERSECTS '1:25-900'") == [20]


@pytest.mark.parametrize("condition", ["pos = 12", "ref = 'C'"])
def test_no_sample_is_reference_within_its_own_variant(here, condition):
    for name, record in zip(
        "abcde",
        [
            "12 C T . GT 1/1",
            "10 GAC AAT . GT 1/1",
            "11 ACG A . GT 0/1",
            "11 ACG TCA . GT 1/1",
            "11 AC A . GT 0/0",
        ],
        strict=True,
    ):
        here.vcf(f"{name}.vcf", name, f"1 {record}")
    here.shell("genomdb load ?.vcf")
    records = here.export(f"FROM cohort(variants, absent => 'reference') WHERE {condition}", "out.vcf")
    assert short(records) == ["12 C T . 1/1 ./. 0/. 0/0 0/0"]


def test_normalize(here):
    here.write("r.fa", ">1", "GCGYAAAATGCRTACG")
    here.vcf(
        "v.vcf",
        "a",
        "1 7 AA A,<NON_REF> END=8 GT 0/1",
        "1 12 AT A . GT 0/1",
        "1 14 ACG TCA,ACA . GT 1|2",
        fields=END,
    )
    records = short(here.export("FROM normalize('v.vcf', reference => 'r.fa', split_mnvs => true)", "o.vcf"))
    assert records == ["4 CA C,<NON_REF> END=5 0/1", "12 AT A . 0/1", "14 A T . 1|0", "16 G A . 1|1"]


def test_uracil_in_a_read_is_thymine(here):
    here.write("r.sam", "@HD VN:1.6", "r 4 * 0 0 * * 0 0 AUGGCu IIIIII")
    assert here.values("SELECT seq FROM 'r.sam'") == ["ATGGCT"]
    here.write("r.fastq", "@r", "AUGGCU", "+", "IIIIII")
    functions = "seq, gc_content(seq), translate_dna(seq), replace(reverse_complement(seq), 'U', 'T')"
    assert here.values(f"SELECT {functions} FROM 'r.fastq'") == ["AUGGCU", 0.5, "MA", "AGCCAT"]


def test_columns_in_capitals_become_a_vcf(here):
    here.write("t.tsv", "REGION POS REF ALT", "virus 50 C T")
    assert short(here.export("SELECT region AS chrom, pos, ref, [alt] AS alt FROM 't.tsv'", "o.vcf")) == [
        "50 C T ."
    ]


@pytest.mark.parametrize("splits", ["false", "true"])
def test_bcsq_follows_a_normalisation(here, splits):
    here.write("r.fa", ">1", "GGTTATC")
    here.vcf(
        "v.vcf",
        "",
        "1 3 TTAT CTAT,TAT BCSQ=missense|3TTAT>CTAT,shift|3TTAT>TAT",
        fields="INFO/BCSQ,.,String,Format:Consequence|dna_change",
    )
    table = f"split_multiallelic(normalize('v.vcf', reference => 'r.fa', split_mnvs => {splits}))"
    query = f"SELECT variant_type(v.ref, v.alt), c.Consequence FROM {table} v, UNNEST(consequences(v)) AS c ORDER BY 1"
    assert here.rows(query) == [["deletion", "shift"], ["snv", "missense"]]


def test_a_withdrawal_shortens_a_structural_variant(here):
    here.vcf(
        "v.vcf",
        "a b",
        "1 100 A <DEL>,<DUP> END=600;SVLEN=100,500 GT 0/1 0/2",
        fields=f"{END} INFO/SVLEN,A,Integer",
    )
    here.rows("COPY v FROM 'v.vcf'; DROP SAMPLE 'b' FROM v")
    assert here.values('SELECT "end", info.END FROM v') == [200, 200]


def test_a_duplicate_within_a_file_is_reported(here):
    here.vcf("v.vcf", "a", "1 9 A G . GT 0/1", "1 9 AC GC . GT 1/1")
    assert here.values("SELECT allele_count(genotypes) FROM cohort('v.vcf')") == [1, 2]
    assert "that one file has twice: 1" in here.warnings


def test_a_consequence_without_parts_stays(here):
    here.vcf("v.vcf", "", "1 5 AC GC CSQ=missense", "1 9 A C,G CSQ=C,x", fields="INFO/CSQ,.,String")
    assert here.values("SELECT info.CSQ FROM split_multiallelic('v.vcf')") == [
        ["missense"],
        *[["C", "x"]] * 2,
    ]


@pytest.fixture
def joined(here):
    """Writes two files whose records have other ALTs, and returns the clause that joins them."""
    fields = "INFO/X,A,Float FORMAT/Y,R,Integer"
    records = ["1 9 C G,T X=0.9,0.1 GT:Y 1/1:1,2,3", "1 20 C G,A X=0.2,0.3 GT:Y 1/2:4,5,6"]
    here.vcf("k.vcf", "s", *records, fields=fields)
    here.vcf("v.vcf", "s", "1 9 C T,G . GT:Y 0/0:.", "1 20 C A . GT:Y 0/0:.", fields=fields)
    return "FROM 'v.vcf' v JOIN 'k.vcf' k ON v.variant MATCHES k.variant"


REPLACED = "v.* REPLACE (k.info AS info, k.genotypes AS genotypes)"
REORDERED = ["T,G 0.1,0.9 2/2 1,3,2", "A 0.3 ./1 4,6"]


def joined_records(here, query):
    here.export(query, "o.vcf")
    return here.shell(r"bcftools query -f '%ALT %X[ %GT %Y]\n' o.vcf").splitlines()


@pytest.mark.parametrize(
    "columns",
    [
        REPLACED,
        f"DISTINCT ON (v.pos) {REPLACED}",
        "k.* REPLACE (v.alt AS alt)",
        "k.* REPLACE (coalesce(v.alt, k.alt) AS alt)",
        "v.* REPLACE (coalesce(k.info, v.info) AS info, k.genotypes AS genotypes)",
        "v.chrom, v.pos, v.ref, v.alt, k.info, k.genotypes",
    ],
)
@pytest.mark.parametrize(
    "around",
    [
        "{0}",
        "WITH j AS ({0}) FROM j WHERE pos > 1",
        "WITH j AS MATERIALIZED ({0}) FROM j",
        "FROM ({0}) WHERE pos = 9 UNION ALL FROM ({0}) WHERE pos = 20",
    ],
)
def test_joined_info_and_genotypes_follow_the_alleles_of_their_row(here, joined, columns, around):
    assert joined_records(here, around.format(f"SELECT {columns} {joined}")) == REORDERED


def test_joined_values_are_reordered_once_in_a_table_a_view_and_a_split(here, joined):
    query = f"SELECT {REPLACED} {joined}"
    here.rows(f"CREATE TABLE c AS {query}; CREATE VIEW w AS {query}")
    for table in "cw":
        assert joined_records(here, f"FROM {table}") == REORDERED
        split = f"SELECT alt[1], info.X[1], genotypes['s'].GT FROM split_multiallelic({table}) ORDER BY 1"
        assert here.rows(split) == [["A", 0.3, "./1"], ["G", 0.9, "1/1"], ["T", 0.1, "0/0"]]
    materialized = "WITH k AS MATERIALIZED (FROM 'k.vcf') " + query.replace("'k.vcf' k", "k")
    assert joined_records(here, materialized) == REORDERED
    renamed = f"SELECT v.chrom, v.pos, v.ref, v.alt, k.info AS i, k.genotypes AS g {joined}"
    here.rows(f"CREATE TABLE d AS SELECT chrom, pos, ref, alt, i AS info, g AS genotypes FROM ({renamed})")
    assert joined_records(here, "FROM d") == REORDERED


def test_joined_values_beside_their_own_alt_keep_their_order_until_they_are_written(here, joined):
    query = f"SELECT {REPLACED}, k.alt AS known {joined}"
    assert here.rows(f"SELECT known, info.X FROM (FROM ({query} ORDER BY k.qual)) WHERE pos = 9") == [
        [["G", "T"], [0.9, 0.1]]
    ]
    assert joined_records(here, query) == REORDERED


@pytest.mark.parametrize(
    ("columns", "warns"),
    [
        ("v.*", False),
        (REPLACED, False),
        ("v.alt, k.alt AS known, k.info", False),
        ("v.alt, k.info", True),
        ("v.*, k.genotypes AS known", True),
        ("v.alt, allele_count(k.genotypes, 1)", True),
        ("v.alt, any_value(k.info) AS info", True),
    ],
)
def test_joined_values_that_are_parted_from_their_alt_get_a_warning(here, joined, columns, warns):
    here.rows(f"SELECT {columns} {joined}" + (" GROUP BY ALL" if "any_value" in columns else ""))
    assert ("[other_allele]" in here.warnings) == warns


@pytest.mark.parametrize(
    "query",
    [
        "WITH k AS MATERIALIZED (SELECT pos, info FROM 'k.vcf') SELECT {}, k.info FROM 'v.vcf' v JOIN k USING (pos)",
        "SELECT {}, k.info FROM 'v.vcf' v, LATERAL (SELECT info FROM 'k.vcf' k WHERE k.pos = v.pos) k",
        "SELECT {}, (SELECT any_value(info) FROM 'k.vcf' k WHERE k.pos = v.pos) AS info FROM 'v.vcf' v",
    ],
)
def test_joined_values_without_their_alleles_get_a_warning(here, joined, query):
    here.rows(query.format("v.chrom, v.pos, v.ref, v.alt"))
    assert "does not show its alleles" in here.warnings


def test_a_join_on_positions_gives_no_values_of_another_alt(here, joined):
    here.vcf("v.vcf", "s", "1 9 C A . GT:Y 0/0:.", fields="INFO/X,A,Float FORMAT/Y,R,Integer")
    query = f"SELECT {REPLACED} FROM 'v.vcf' v JOIN 'k.vcf' k ON v.pos = k.pos"
    assert joined_records(here, query) == ["A . ./. 1,."]
