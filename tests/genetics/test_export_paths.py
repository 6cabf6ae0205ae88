"""The same variants give the same VCF, by whichever path a query reaches them."""

from random import Random

import pytest

SAMPLES = ["ann", "bob", "cat"]
HEADER = """##fileformat=VCFv4.2
##FILTER=<ID=PASS,Description="All filters passed">
##reference=file:///genomes/GRCh38.fa
##source=a caller
##FILTER=<ID=low,Description="Low quality, as judged by the caller">
##ALT=<ID=DEL,Description="Deletion">
##INFO=<ID=AC,Number=A,Type=Integer,Description="Copies of each ALT">
##INFO=<ID=AN,Number=1,Type=Integer,Description="Called alleles">
##INFO=<ID=DP,Number=1,Type=Integer,Description="Depth of all samples",Source="a caller">
##INFO=<ID=DB,Number=0,Type=Flag,Description="In a database">
##INFO=<ID=UNUSED,Number=2,Type=Float,Description="No record has it">
##FORMAT=<ID=GT,Number=1,Type=String,Description="Called alleles">
##FORMAT=<ID=AD,Number=R,Type=Integer,Description="Reads of each allele">
##FORMAT=<ID=GQ,Number=1,Type=Integer,Description="Quality of the call">
##contig=<ID=chr2,length=5000,assembly=GRCh38>
##contig=<ID=chr10,length=4000,assembly=GRCh38>
##contig=<ID=chrM,length=3000,assembly=GRCh38>"""

# What a query does to the rows, with what bcftools does to the same end.
CHANGES = {
    "nothing": ("*", "cat"),
    "renamed contigs": (
        "* REPLACE (replace(chrom, 'chr', 'c') AS chrom)",
        "bcftools annotate --no-version --rename-chrs map.txt",
    ),
    "new IDs": (
        "* REPLACE (concat(chrom, '_', pos) AS id)",
        "bcftools annotate --no-version -I '%CHROM\\_%POS'",
    ),
}


def record(rng, contig, pos):
    ref, *alts = rng.sample("ACGT", rng.choice([2, 2, 3]))
    genotypes = [
        rng.choices([*map(str, range(len(alts) + 1)), "."], k=rng.choice([1, 2, 2, 2])) for _ in SAMPLES
    ]
    # A lone dot is NULL, and a plain table cannot tell it from a record without GT.
    genotypes = [own * 2 if own == ["."] else own for own in genotypes]
    called = [allele for genotype in genotypes for allele in genotype if allele != "."]
    counts = ",".join(str(called.count(str(allele + 1))) for allele in range(len(alts)))
    info = f"AC={counts};AN={len(called)};DP={rng.randrange(99)}" + ";DB" * rng.randrange(2)
    calls = (
        f"{rng.choice('/|').join(own)}:{','.join(str(rng.randrange(30)) for _ in [ref, *alts])}:{rng.randrange(99)}"
        for own in genotypes
    )
    site = [contig, pos, rng.choice([".", f"rs{pos}"]), ref, ",".join(alts), rng.choice([".", 7, 99.5])]
    return [*site, rng.choice([".", "PASS", "low"]), info, "GT:AD:GQ", *calls]


def paths(columns, condition, samples):
    """Returns the statements that come first, and the query, of each path."""
    chosen = f"SAMPLES ({', '.join(map(repr, samples))})" * (samples != SAMPLES)
    of_calls = f" AND sample IN ({', '.join(map(repr, samples))})" * (samples != SAMPLES)
    rows = f"FROM variants {chosen} WHERE {condition}"
    return {
        "table": ("", f"SELECT {columns} {rows}"),
        "view": (f"CREATE VIEW v AS {rows};", f"SELECT {columns} FROM v"),
        "changing view": (f"CREATE VIEW w AS SELECT {columns} {rows};", "FROM w"),
        "_calls": ("", f"SELECT {columns} FROM variants_calls WHERE {condition}{of_calls}"),
        "calls": ("", f"SELECT {columns} FROM calls(({rows}))"),
        "CTE": ("", f"WITH c AS ({rows}) SELECT {columns} FROM c"),
        "materialized CTE": ("", f"WITH c AS MATERIALIZED ({rows}) SELECT {columns} FROM c"),
        "changing CTE": ("", f"WITH c AS MATERIALIZED (SELECT {columns} {rows}) FROM c"),
        "copy": (f"CREATE TABLE c AS {rows};", f"SELECT {columns} FROM c"),
        "file": ("", f"SELECT {columns} FROM 'in.vcf' {chosen} WHERE {condition}"),
    }


@pytest.mark.parametrize("is_subset", [False, True])
@pytest.mark.parametrize("change", CHANGES)
def test_every_path_writes_the_same_file(here, seed, change, is_subset):
    extension = ["vcf", "bcf"][(seed + is_subset + list(CHANGES).index(change)) % 2]
    rng = Random(f"{seed} {change} {is_subset} {extension}")
    sites = [
        (contig, pos) for contig in ["chr2", "chr10", "chrM"] for pos in sorted(rng.sample(range(2, 900), 30))
    ]
    names = ["#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT " + " ".join(SAMPLES)]
    here.write(
        "in.vcf", *([line] for line in HEADER.splitlines()), *names, *(record(rng, *own) for own in sites)
    )
    here.write("map.txt", "chr2 c2", "chr10 c10", "chrM cM")
    here.shell("genomdb load in.vcf")
    samples = sorted(rng.sample(SAMPLES, rng.randint(1, 2))) if is_subset else SAMPLES
    (columns, peer), depth = CHANGES[change], rng.randrange(40)
    subset = f"-s {','.join(samples)}" * is_subset
    expected = here.shell(f"bcftools view --no-version -i 'INFO/DP >= {depth}' {subset} in.vcf | {peer}")
    for path, (before, query) in paths(columns, f"info.DP >= {depth}", samples).items():
        here.rows(f"{before} COPY ({query}) TO 'out.{extension}' (PROGRAM FALSE)")
        assert "warning" not in here.warnings, path
        found = here.shell(f"bcftools view --no-version out.{extension}")
        assert not here.warnings, path
        # bcftools moves the lines of renamed contigs to the end of the header.
        lines = (
            sorted(text.splitlines(), key=lambda own: not own.startswith("##contig"))
            for text in (found, expected)
        )
        assert next(lines) == next(lines), path
    # A plain table keeps only the lines that the records need, and the reference.
    rows = paths(columns, f"info.DP >= {depth}", samples)["table"][1]
    here.rows(f"CREATE TABLE plain AS {rows} ORDER BY pos; COPY plain TO 'out.{extension}' (PROGRAM FALSE)")
    found = here.shell(f"bcftools view --no-version out.{extension}")
    kept = (
        {own for own in text.splitlines() if not own.startswith(("##source", "##contig"))}
        for text in (found, expected)
    )
    assert next(kept) == next(kept) and not here.warnings
