"""What a field or a record means does not depend on how its file declares it."""

import random

import pytest

CHAIN = [["chain 100 1 20 + 0 20 1 20 + 0 20 1"], ["20"], [""]]
BLOCKS = "INFO/END,1,Integer FORMAT/LEN,1,Integer"


def calls(records):
    """Returns INFO and the calls."""
    return [" ".join([row[7], *row[9:]]) for row in map(str.split, records)]


@pytest.mark.parametrize("number", ["A", "1", "."])
def test_a_swap_turns_dosages_and_frequencies(here, number):
    fields = f"INFO/AF,{number},Float INFO/MAF,1,Float FORMAT/DS,{number},Float FORMAT/HDS,2,Float FORMAT/GP,3,Float"
    record = "1 5 G C AF=0.75;MAF=0.25 GT:DS:HDS:GP 1|1:1.9:0.95,0.95:0,0.1,0.9 1:0.75:0.75:0.25,0.75"
    here.vcf("v.vcf", "a b", record, fields=fields)
    here.write("c.chain", *CHAIN)
    here.write("r.fa", ">1", "C" * 20)
    lifted = "SELECT * EXCLUDE (original, unmapped, swapped) FROM liftover('v.vcf', 'c.chain', reference => 'r.fa')"
    for query in [lifted, "FROM normalize('v.vcf', reference => 'r.fa', check_ref => 'swap')"]:
        expected = "AF=0.25;MAF=0.25 0|0:0.1:0.05,0.05:0.9,0.1,0 0:0.25:0.25:0.75,0.25"
        assert calls(here.export(query, "o.vcf")) == [expected]


def test_single_dosages_keep_their_alleles_in_a_merge_and_a_join(here):
    for name, alt, dosage in [("a", "G", 0.5), ("b", "T", 0.75)]:
        here.vcf(f"{name}.vcf", name, f"1 5 A {alt} . GT:DS 0/1:{dosage}", fields="FORMAT/DS,1,Float")
    here.shell("genomdb load a.vcf b.vcf")
    query = "SELECT alt, genotypes['a'].DS, genotypes['b'].DS FROM {} ORDER BY alt"
    merged = "cohort(variants, absent => 'missing')"
    assert here.rows(query.format(merged)) == [[["G"], 0.5, None], [["T"], None, 0.75]]
    assert here.rows(query.format(f"join_multiallelic({merged})")) == [
        [["G", "T"], [0.5, None], [None, 0.75]]
    ]
    assert here.rows(query.format("cohort(variants, multiallelic => true)")) == [[["G", "T"], None, None]]
    assert "`DS` holds one value" in here.warnings


def test_reserved_fields_need_no_header_line(here):
    here.vcf("v.vcf", "a", "1 5 A G,T AC=1,1 GT:AD 1/2:1,2,3")
    here.shell("sed -i /ID=GT/d v.vcf; genomdb load --strict v.vcf")
    for table in ["variants", "'v.vcf'"]:
        query = f"SELECT info.AC, format.GT, format.AD FROM calls(split_multiallelic({table})) ORDER BY alt"
        assert here.rows(query) == [[[1], "1/0", [1, 2]], [[1], "0/1", [1, 3]]]
        here.rows(f"COPY (FROM {table}) TO 'o.bcf'; COPY (FROM {table} WHERE pos = 5) TO 'o.vcf'")
        here.shell("bcftools view o.bcf; bcftools view o.vcf")
        assert not here.warnings


@pytest.mark.parametrize("version", ["4.1", "4.2", "4.3", "4.4", "4.5"])
def test_a_deletion_without_end_has_its_length(here, version):
    records = ["1 100 A <DEL> SVLEN=-50", "1 110 A <INS> SVLEN=50"]
    here.vcf("v.vcf", "", *records, fields="INFO/SVLEN,.,Integer", version=version)
    here.shell("genomdb load v.vcf")
    for table in ["variants", "'v.vcf'"]:
        assert here.rows(f"SELECT pos, end FROM {table} WHERE interval INTERSECTS '1:140-141'") == [
            [100, 150]
        ]
        assert "earlier release" not in here.warnings


def test_scores_of_any_name_sort_as_numbers(here):
    fields = "INFO/CSQ,.,String,Format:Allele|CADD_phred|gnomADg_AF_grpmax|Other"
    here.vcf("v.vcf", "", "1 5 A G CSQ=G|9.5|1e-05|9", "1 6 A G CSQ=G|25|0.5|10", fields=fields)
    query = "SELECT pos FROM 'v.vcf' v, UNNEST(consequences(v)) AS c ORDER BY c.{} DESC"
    for name in ["CADD_phred", "gnomADg_AF_grpmax"]:
        assert here.values(query.format(name)) == [6, 5] and not here.warnings
    here.rows(query.format("Other"))
    assert "string_order" in here.warnings


@pytest.mark.parametrize("contig", ["1", "2"])
def test_one_sample_name_in_two_files_is_reported_on_a_shared_contig(here, contig):
    here.vcf("a.vcf", "SAMPLE", "1 5 A G . GT 0/1", contigs="1 2")
    here.vcf("b.vcf", "SAMPLE", f"{contig} 9 A G . GT 1/1", contigs="1 2")
    here.shell("genomdb load a.vcf b.vcf")
    for statement in ["COPY variants TO 'o.vcf'", "FROM cohort(variants)", "COPY (FROM '?.vcf') TO 'o.bcf'"]:
        here.rows(statement.replace("?", "[ab]"))
        assert ("both have a sample `SAMPLE`" in here.warnings) == (contig == "1"), statement


def test_a_merged_block_keeps_its_filter_and_the_length_of_each_sample(here):
    here.vcf("a.vcf", "a b", "1 100 A <*> . GT:LEN 0/0:100 0/0:10", fields=BLOCKS, version="4.5")
    here.vcf("c.vcf", "c", "1 150 G T . GT 0/1", fields=BLOCKS, version="4.5")
    here.shell(r"sed -i 's/<\*>\t.\t./<*>\t.\tlow/' a.vcf; genomdb load a.vcf c.vcf")
    query = "SELECT pos, end, filter, genotypes['a'].LEN, allele_number(genotypes) FROM cohort(variants, blocks => true)"
    assert here.rows(f"{query} ORDER BY pos") == [
        [100, 109, "low", 10, 4],
        [110, 149, "low", 40, 2],
        [150, 150, None, None, 4],
        [151, 199, "low", 49, 2],
    ]


def test_a_block_outlasts_the_records_of_other_samples(here):
    records = ["1 100 A <*> . GT:LEN 0/0:100 0/0:50", "1 150 G T . GT . 0/1"]
    here.vcf("v.vcf", "a b", *records, fields=BLOCKS, version="4.5")
    assert here.values("SELECT allele_number(genotypes) FROM cohort('v.vcf')") == [4]


def test_the_phase_of_a_first_allele_survives_bcf(here):
    here.vcf("v.vcf", "a b c", "1 5 A C . GT /0|1 |0/1/1 /0", version="4.4")
    here.rows("COPY (FROM 'v.vcf') TO 'o.bcf'")
    assert here.values("SELECT format.GT FROM calls('o.bcf') ORDER BY sample") == ["/0|1", "|0/1/1", "/0"]


def test_any_rows_with_two_intervals_become_bedpe(here):
    columns = (
        "'x' AS extra, 7 AS end2, NULL::INT AS start2, '2' AS chrom2, 1 AS start, 2 AS end, '1' AS chrom"
    )
    assert here.export(f"SELECT {columns}", "o.bedpe") == ["1 1 2 2 -1 7 . . . . x"]
    assert "no `chrom2`" in here.refusal("COPY (SELECT '1' AS chrom, 1 AS start, 2 AS end) TO 'o.bedpe'")


@pytest.mark.parametrize("files", ["a.vcf b.vcf", "b.vcf a.vcf"])
def test_a_score_uses_the_dosages_of_files_that_declare_them_differently(here, files):
    here.vcf("a.vcf", "a", "1 10 C T . GT:DS 0|1:0.75", fields="FORMAT/DS,1,Float")
    here.vcf("b.vcf", "b", "1 10 C G,T . GT:DS 0|2:0.125,0.5", fields="FORMAT/DS,A,Float")
    here.shell(f"genomdb load {files}")
    weights = "(SELECT '1' AS chrom, 10 AS pos, 'T' AS effect_allele, 'C' AS other_allele, 1 AS weight)"
    for table in ["cohort(split_multiallelic(variants))", "cohort(variants, multiallelic => true)"]:
        assert here.values(f"SELECT score FROM polygenic_score({table}, {weights}) ORDER BY sample") == [
            0.75,
            0.5,
        ]


def test_a_provisional_ref_in_a_gap_is_reported(here):
    here.vcf("a.vcf", "a", "1 5 G C PR GT 0/1", fields="INFO/PR,0,Flag")
    here.vcf("b.vcf", "b", "1 9 C T . GT 0/1")
    here.write("r.fa", ">1", "C" * 20)
    here.shell("genomdb load a.vcf b.vcf")
    query = "SELECT ref, genotypes['b'].GT FROM cohort({}, absent => 'reference') WHERE pos = 5"
    assert (
        here.values(query.format("variants")) == ["G", "0/0"] and "a provisional REF, which" in here.warnings
    )
    normalized = "normalize(variants, reference => 'r.fa')"
    here.rows(f"CREATE TABLE copied AS FROM {normalized}")
    here.rows(f"COPY (FROM {normalized} WHERE pos = 5) TO 'c.vcf'")
    for table in [normalized, "copied"]:
        assert here.values(query.format(table)) == ["C", "0/0"]
        assert "a provisional REF, which" not in here.warnings
    assert here.values("SELECT ref, info.PR FROM 'c.vcf'") == ["C", False]


def test_joined_structural_variants_get_their_ends_back(here):
    records = ["22 C <DEL> END=30;SVLEN=-8", "22 C <DEL> END=40;SVLEN=-18", "22 C <DUP> END=35;SVLEN=3"]
    records += ["50 G A .", "50 G <DEL> END=60;SVLEN=-10"]
    here.vcf("v.vcf", "", *(f"1 {own}" for own in records), fields="INFO/END,1,Integer INFO/SVLEN,.,Integer")
    assert here.values("SELECT count(*) FROM join_multiallelic('v.vcf')") == [3]
    assert here.values("SELECT end FROM split_multiallelic(join_multiallelic('v.vcf')) ORDER BY 1") == [
        30,
        35,
        40,
        50,
        60,
    ]


def test_a_join_declares_the_fields_that_it_lengthens(here):
    records = ["1 5 A C . GT:DS:GP 0/1:1:0,1,0", "1 5 A G . GT:DS:GP 0/0:0:1,0,0"]
    here.vcf("v.vcf", "a", *records, fields="FORMAT/DS,1,Float FORMAT/GP,3,Float")
    here.export("FROM join_multiallelic(split_multiallelic(join_multiallelic('v.vcf')))", "o.vcf")
    assert "warning" not in here.warnings
    assert (
        here.shell("bcftools norm -m- o.vcf | bcftools query -f '[%DS %GP;]'")
        .split("\n")[0]
        .startswith("1 0,1,0;")
    )


@pytest.mark.parametrize(
    ("column", "reason"), [('[1, 2] AS "AD"', "2 values do not fit"), ("'0/7' AS \"GT\"", "no allele 7")]
)
def test_an_added_format_field_must_fit_the_alleles(here, column, reason):
    here.vcf("v.vcf", "a", "1 5 A C,G . GT:AD 0/1:1,2,3", fields="FORMAT/AD,R,Integer")
    assert reason in here.refusal(f"COPY (SELECT *, {column} FROM calls('v.vcf')) TO 'o.vcf'")


def test_any_format_fields_are_changed_and_removed_in_calls_of_any_length(here, seed):
    rng, samples, ids = (
        random.Random(seed),
        [f"s{index}" for index in range(20)],
        ["GT", "AD", "DP", "GQ", "PL"],
    )

    def call():
        numbers = [",".join(str(rng.randrange(200)) for _ in range(count)) for count in (2, 1, 1, 3)]
        return dict(zip(ids, [rng.choice(["0/0", "0|1", "1"]), *numbers[: rng.randrange(5)]], strict=False))

    sites = [[call() for _ in samples] for _ in range(30)]
    texts = (" ".join(":".join(own.values()) for own in site) for site in sites)
    records = (f"1 {pos} A G . {':'.join(ids)} {text}" for pos, text in enumerate(texts, 1))
    here.vcf("v.vcf", " ".join(samples), *records)
    here.shell("genomdb load v.vcf")
    for table in ["variants_calls", "calls('v.vcf')", "calls(join_multiallelic(variants))"]:
        changed, *removed = rng.sample(["DP", "GQ"], 1) + rng.sample(["AD", "PL"], rng.randrange(1, 3))
        columns = [
            f'nullif(format.{changed} % 3, 0) AS "{changed}"',
            *(f'NULL AS "{own}"' for own in removed),
        ]
        found = here.export(f"SELECT *, {', '.join(columns)} FROM {table}", "o.vcf")
        for site, record in zip(sites, found, strict=True):
            keys, *written = (column.split(":") for column in record.split()[8:])
            assert not set(keys) & set(removed)
            for old, new in zip(site, written, strict=True):
                expected = (
                    old | {changed: str(int(old.get(changed, 0)) % 3 or ".")} | dict.fromkeys(removed, ".")
                )
                assert "" not in new
                assert (
                    dict.fromkeys(ids, ".") | dict(zip(keys, new, strict=False))
                    == dict.fromkeys(ids, ".") | expected
                )
