"""Ploidies, karyotypes, and the account of what an analysis has skipped."""

import pytest

TRIO = "kid dad mum"


def family(here, sex=1):
    here.write("f.ped", f"F kid dad mum {sex} 2", "F dad 0 0 1 1", "F mum 0 0 2 1")


@pytest.mark.parametrize(
    ("contigs", "options", "errors", "is_unclear"),
    [
        ("chrX:156040895", "", [630000, 2700000], False),
        ("X:155270560", "", [630000], False),
        ("NC_060947.1:154259566", "", [630000], False),
        ("X 1", "", [], True),
        ("30 1", ", karyotype => 'XY X=30 PAR=2,700,000-2,800,000'", [2700000], False),
        ("chrX chrIX chrXI", "", [630000, 2700000, 50000000], False),
        ("23 26 X", "", [630000, 2700000, 50000000], False),
        ("23 1", "", [630000, 2700000, 50000000], True),
        ("23 1", ", karyotype => 'GRCh37'", [630000], False),
    ],
)
def test_a_son_has_x_from_his_mother_outside_the_pseudoautosomal_regions(
    here, contigs, options, errors, is_unclear
):
    family(here)
    name = contigs.split()[0].partition(":")[0]
    here.vcf(
        "v.vcf",
        TRIO,
        *(f"{name} {pos} A G . GT 1/1 0/0 0/1" for pos in [630000, 2700000, 50000000]),
        contigs=contigs,
    )
    assert here.values(f"SELECT pos FROM mendel_errors('v.vcf', 'f.ped'{options}) ORDER BY 1") == errors
    assert ("[unclear_karyotype]" in here.warnings) == is_unclear


def test_a_hen_has_z_from_her_father(here):
    family(here, sex=2)
    here.vcf(
        "v.vcf",
        TRIO,
        "1 1 A G . GT 0/1 0/1 0/1",
        "Z 2 A G . GT 1/1 0/1 0/0",
        "Z 3 A G . GT 1 0/0 1",
        "W 4 A G . GT 1 . 1",
        contigs="1 Z W",
    )
    assert here.values("SELECT pos FROM mendel_errors('v.vcf', 'f.ped')") == [3]
    assert here.values("SELECT max(variants) FROM kinship('v.vcf')") == [1]
    assert here.values(
        "SELECT is_autosome(chrom), count(*) FROM 'v.vcf' GROUP BY is_autosome(chrom) ORDER BY 1"
    ) == [False, 3, True, 1]
    assert "`X=Z` does not fit a karyotype" in here.refusal("FROM kinship('v.vcf', karyotype => 'ZW X=Z')")


def test_polyploid_crosses(here):
    family(here)
    calls = [
        "1/1/1/1 0/0/0/0 0/0/0/0",
        "0/1/1/1 0/0/1/1 0/0/1/1",
        "0/1/1/1 1/1/1/1 0/0/0/0",
        "0/1/1 0/0 1/1/1/1",
        "0/1/1 1/1 0/0/0/0",
        "0/0/1/1 0/1 0/1",
    ]
    here.vcf("v.vcf", TRIO, *(f"1 {pos} A G . GT {own}" for pos, own in enumerate(calls, 1)))
    assert here.values("SELECT pos FROM mendel_errors('v.vcf', 'f.ped')") == [1, 3, 5]
    assert "whose ploidy does not fit that of their parents: 1 [" in here.warnings
    here.rows("FROM kinship('v.vcf'); FROM variant_qc('v.vcf')")
    assert "ploidy is above two: 14 [" in here.warnings and "ploidy is not two: 14 [" in here.warnings


def test_linkage_of_tetraploids(here):
    dosages = ["011331", "033113", "033113"]
    calls = [" ".join("/".join(("1" * int(copies)).rjust(4, "0")) for copies in row) for row in dosages]
    here.vcf("v.vcf", "a b c d e f", *(f"1 {pos} A G . GT {own}" for pos, own in enumerate(calls, 1)))
    assert here.values("SELECT round(r2, 2) FROM ld('v.vcf', min_r2 => 0) ORDER BY pos1, pos2") == [
        0.03,
        0.03,
        1,
    ]


@pytest.mark.parametrize("table", ["variants", "(FROM variants WHERE ref = 'A' LIMIT 99)"])
def test_an_absent_sample_has_its_own_ploidy(here, table):
    for pos, (name, usual, on_x) in enumerate(
        [("a", "0/1", "1"), ("b", "0/1", "0/1"), ("c", "0/0/1/1", "0/1"), ("d", "1", "1")], 1
    ):
        here.vcf(f"{name}.vcf", name, f"1 {pos} A G . GT {usual}", f"X {pos} A G . GT {on_x}", contigs="1 X")
    here.shell("genomdb load ?.vcf")
    records = here.export(f"FROM cohort({table}, absent => 'reference') WHERE pos = 1", "out.vcf")
    assert [record.partition("GT ")[2] for record in records] == ["0/1 0/0 0/0/0/0 0", "1 0/0 0/0 0"]
    assert "warning" not in here.warnings


def test_de_novo_counts_the_calls_that_it_cannot_judge(here):
    family(here)
    for name in TRIO.split():
        positions = [1, 2, 3] if name == "kid" else [1]
        here.vcf(
            f"{name}.vcf",
            name,
            *(f"1 {pos} A G . GT:GQ 0/1:99" for pos in positions),
            fields="FORMAT/GQ,1,Integer",
        )
    here.shell("genomdb load *.vcf")
    query = "SELECT pos FROM de_novo(cohort(variants, absent => 'reference'), 'f.ped'{})"
    assert here.values(query.format("")) == []
    assert "fails min_gq or min_depth: 2 [skipped_input]" in here.warnings
    assert here.values(query.format(", min_gq => 0")) == [2, 3]


def test_a_spanning_deletion_is_no_new_allele(here):
    family(here)
    here.vcf("v.vcf", TRIO, "1 1 A G,* . GT 0/2 0/0 0/0", "1 2 A G,T . GT 1/2 0/1 0/0")
    assert here.values("SELECT pos FROM de_novo('v.vcf', 'f.ped')") == [2]
    assert here.values("SELECT singletons FROM sample_qc('v.vcf') WHERE sample = 'kid'") == [1]


def plink(here, variants, people):
    """The first sample is 1/1 everywhere, the second 0/0, the third 0/1."""
    here.write("p.bim", *variants)
    here.write("p.fam", *people)
    (here.path / "p.bed").write_bytes(b"\x6c\x1b\x01" + b"\x2c" * len(variants))
    here.shell("genomdb load p.bed --into chip")


PEOPLE = ["F kid dad mum 1 2 3.5", "F dad 0 0 1 1 0.5", "F mum 0 0 2 -9 NA"]


@pytest.mark.parametrize(("last", "autosomes"), [(300, ["1"]), (30000000, ["1", "23", "26"])])
def test_the_positions_of_plink_tell_a_human_from_a_sheep(here, last, autosomes):
    plink(here, ["1 a 0 9 G A", "23 b 0 50000000 G A", f"26 c 0 {last} G A"], PEOPLE)
    family(here)
    assert here.values("SELECT chrom FROM mendel_errors(chip, 'f.ped')") == autosomes
    assert here.values("SELECT max(variants) FROM kinship(chip)") == [len(autosomes)]


def test_a_plink_round_trip_keeps_families_and_no_vcf_has_them(here):
    """NOTE-1."""
    variants = ["1 a 0.5 9 G A", "1 b 0 19 I D", "1 c 0 29 - A"]
    plink(here, variants, PEOPLE)
    assert here.values("SELECT variant_type(ref, alt) FROM chip") == ["snv", "insertion", "deletion"]
    here.rows("CREATE TABLE copied AS FROM chip WHERE pos > 0")
    for source in ["chip", "copied", "(FROM split_multiallelic(cohort(chip)))"]:
        here.rows(f"COPY {source} TO 'o.bed' (FORMAT plink); COPY {source} TO 'o.vcf'")
        assert (here.records("o.bim"), here.records("o.fam")) == (variants, PEOPLE)
        assert here.text("o.vcf").count("kid") == 1
    here.rows(
        "ALTER TABLE chip RENAME SAMPLE 'mum' TO 'm'; DROP SAMPLE 'dad' FROM chip; COPY chip TO 'o.bed' (FORMAT plink)"
    )
    assert here.records("o.fam") == ["F kid 0 m 1 2 3.5", "F m 0 0 2 -9 NA"]


def test_a_bim_may_exclude_variants_and_lack_centimorgans(here):
    plink(here, ["1 a -5 G A", "1 b 9 G A"], PEOPLE)
    assert "negative position" in here.warnings
    assert here.values("SELECT id, pos FROM chip") == ["b", 9]
    assert here.values("SELECT father FROM 'p.fam'") == ["dad", "0", "0"]
