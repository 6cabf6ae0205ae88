"""Each weight of a polygenic score is used once, or reported."""

import pytest

COLUMNS = "chrom pos effect_allele other_allele weight"


def scores(here, table="'v.vcf'", weights="'w.tsv'"):
    return here.values(f"SELECT score FROM polygenic_score({table}, {weights}) ORDER BY sample")


def test_weights_of_the_other_strand_count_and_unused_ones_are_reported(here):
    here.vcf("v.vcf", "a b", "1 1 A G . GT 0/1 1/1", "1 2 C T . GT 1/1 0/0", "1 3 G A . GT 0/1 0/0")
    here.write(
        "w.tsv",
        COLUMNS,
        "chr1 1 G A 1",
        "chr1 2 A G 2",
        "chr1 3 T C 4",
        "chr1 3 C G 8",
        "chr1 4 A C 8",
        "chr2 1 A G 8",
        "chr1 1 G A NA",
    )
    assert scores(here) == [9, 2]
    for finding in ["other strand: 2", "other alleles: 1", "no call: 2", "their key: 1"]:
        assert finding in here.warnings


def test_a_weight_counts_once(here):
    here.vcf(
        "v.vcf",
        "a b c",
        "1 3 AT A . GT 0/0 1/1 0/0",
        "1 3 A AT . GT 0/1 0/0 0/0",
        "1 3 A AT . GT 0/1 0/0 0/0",
    )
    here.write("w.tsv", COLUMNS, "1 3 AT A 1")
    assert here.rows("SELECT score, variants FROM polygenic_score('v.vcf', 'w.tsv') ORDER BY sample") == [
        [1, 1],
        [0, 1],
        [0, 1],
    ]
    assert "several variants: 1" in here.warnings
    assert scores(
        here, "(SELECT * REPLACE (ref AS id) FROM 'v.vcf')", "(SELECT *, 'AT' AS id FROM 'w.tsv')"
    ) == [2, 0, 2]


def test_dosages_count(here):
    here.vcf("v.vcf", "a b c", "1 1 A G . GT:DS ./.:0.5 1/1:1.75 0/1:.", fields="FORMAT/DS,A,Float")
    here.write("w.tsv", COLUMNS, "1 1 G A 1", "1 1 A G 100")
    assert scores(here) == [150.5, 26.75, 101]
    assert scores(here, "(FROM 'v.vcf' SAMPLES ('b'))") == [26.75]
    assert scores(here, weights="'w.tsv', dosages => false") == [51.5, 2, 101]


def test_a_file_of_the_pgs_catalog(here):
    here.vcf("v.vcf", "a b", "1 10 A G . GT 0/1 1/1", "X 20 C T . GT 1/1 0/1", contigs="1 X")
    comments = [
        ["###PGS CATALOG SCORING FILE - see the downloads"],
        ["#format_version=2.0"],
        ["##SOURCE"],
        ['#citation=A, B "C" (2020); d'],
        ["#HmPOS_build=GRCh38"],
    ]
    names = "rsID chr_name chr_position effect_allele effect_weight is_recessive hm_chr hm_pos hm_inferOtherAllele"
    here.write(
        "pgs.txt",
        *comments,
        names,
        "rs1 1 15 G 1.0 False 1 10 A/C",
        "rs2 X 25 T 4e0 True X 20 C",
        "rs3 1 10 G 8 False   ",
    )
    here.shell("gzip pgs.txt; genomdb load pgs.txt.gz --into w")
    assert "warning" not in here.warnings
    assert scores(here, weights="w") == [5, 2]
    assert "their key: 1" in here.warnings


@pytest.mark.parametrize("table", ["variants", "cohort(variants)", "split_multiallelic(cohort(variants))"])
def test_a_score_does_not_depend_on_other_gvcfs(here, table):
    here.write("r.fa", ">1", "TTTTATTTCG")
    block, fields = "<NON_REF> END={} GT 0/0", "INFO/END,1,Integer"
    here.vcf(
        "a.vcf",
        "a",
        "1 1 T " + block.format(8),
        "1 9 C T,<NON_REF> . GT 0/1",
        "1 10 G GA,<NON_REF> . GT 0/1",
        fields=fields,
    )
    here.vcf(
        "b.vcf",
        "b",
        "1 5 A G,<NON_REF> . GT 0/1",
        "1 6 T " + block.format(9),
        "1 10 G C,<NON_REF> . GT 1/1",
        fields=fields,
    )
    here.write("w.tsv", COLUMNS, "1 5 A G 1", "1 9 T C 0.5", "1 10 G C 10")
    here.shell("genomdb load a.vcf")
    assert scores(here, table) == [20.5]
    assert "do not tell the reference allele: 1" in here.warnings
    assert scores(here, table, "'w.tsv', reference => 'r.fa'") == [22.5]
    here.shell("genomdb load b.vcf")
    assert scores(here, table, "'w.tsv', reference => 'r.fa'") == [22.5, 1]


@pytest.mark.parametrize("table", ["'v.vcf'", "cohort('v.vcf')"])
def test_a_weight_counts_within_an_mnv(here, table):
    here.vcf("v.vcf", "a b", "1 3 CC GT,GC . GT 1/1 0/2")
    here.write("w.tsv", COLUMNS, "1 3 G C 1", "1 4 C T 10")
    assert scores(here, table) == [2, 21]


def test_a_haploid_call_on_contig_23(here):
    here.vcf("v.vcf", "a", "23 1 A G . GT:DS 1:2", fields="FORMAT/DS,A,Float", contigs="23:156040895")
    here.write("w.tsv", COLUMNS, "X 1 G A 1")
    assert "DS 2 does not fit a call of ploidy 1" in here.refusal("FROM polygenic_score('v.vcf', 'w.tsv')")
    assert scores(here, weights="'w.tsv', dosages => false") == [1]


def test_weights_as_pandas_and_people_write_them(here):
    here.vcf("v.vcf", "a b", "1 1 A G . GT 0/1 1/1")
    here.write("w.tsv", COLUMNS, "1.0 1.0 G A 2")
    assert scores(here) == [2, 4]
    here.write("w.tsv", COLUMNS, "1 1 G A 2", "1 7 G A 0.5*")
    error = here.refusal("FROM polygenic_score('v.vcf', 'w.tsv')")
    assert "the column `weight` of the weights has `0.5*` for the variant 1:7" in error
