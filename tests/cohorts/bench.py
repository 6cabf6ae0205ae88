"""Times GenomDB beside plink2 on a joint VCF, or beside bcftools on simulated gVCFs. Prints a Markdown table."""

import argparse
import os
import statistics
import tempfile
import time
from pathlib import Path
from random import Random

import simulate
from comparisons import same
from programs import Shell

PLINK = f"plink2 --threads {os.cpu_count()} --memory 8000"
QUERIES = {
    "allele frequencies": ("SELECT pos, allele_frequency(genotypes) FROM variants{}", "--freq"),
    "heterozygotes by site": ("SELECT pos, count_samples(is_het(GT)) FROM variants{}", "--geno-counts"),
    "heterozygotes by sample": (
        "SELECT sample, count(*) FROM variants_calls{} WHERE is_het(format.GT) GROUP BY 1",
        "--sample-counts",
    ),
}


def ask(statement: str) -> str:
    return f'genomdb query --format tsv "{statement}" > ours.tsv'


def pair(shell: Shell, name: str, commands: tuple[str, str], runs: int) -> None:
    """Prints the medians of our command and the peer's, which take turns. Slow ones run once."""
    seconds: tuple[list[float], list[float]] = ([], [])
    while len(seconds[0]) < runs and sum(map(sum, seconds)) < 10:
        for command, times in zip(commands, seconds, strict=True):
            start = time.perf_counter()
            shell.run(command)
            times.append(time.perf_counter() - start)
    ours, theirs = map(statistics.median, seconds)
    print(f"| {name} | {ours:.3g} s | {theirs:.3g} s | {ours / theirs:.2g} |", flush=True)


def beside_plink(shell: Shell, vcf: Path, runs: int) -> None:
    rng, peer = Random(1), f"{PLINK} --pfile p"
    load = f"{PLINK} --vcf '{vcf}' --make-pgen --out p"
    pair(shell, "load", (f"rm -rf data; genomdb load '{vcf}'", load), runs)
    ours = shell.query("SHOW SOURCES")[0]["bytes"]
    theirs = sum(file.stat().st_size for file in shell.directory.glob("p.p*"))
    print(f"| stored | {ours / 1e6:.1f} MB | {theirs / 1e6:.1f} MB | {ours / theirs:.2g} |")
    samples = [row["IID"] for row in shell.table("p.psam")]
    for name, count in {"half": len(samples) // 2, "some": min(len(samples), 2000)}.items():
        (shell.directory / f"{name}.tsv").write_text("\n".join(["IID", *rng.sample(samples, count), ""]))
        shell.run(f"genomdb load {name}.tsv --into {name} --header yes")
    for name, (statement, option) in QUERIES.items():
        pair(shell, name, (ask(statement.format("")), f"{peer} {option}"), runs)
        half = ask(statement.format(" SAMPLES (FROM half)"))
        pair(shell, f"{name}, half of the samples", (half, f"{peer} --keep half.tsv {option}"), runs)
    shell.run("""
        (printf 'id\\teffect_allele\\tweight\\n'; awk -v OFS='\\t' '!/^#/ && $5 !~ /,/ {print $3, $5, rand()}' p.pvar) > weights.tsv
        genomdb load weights.tsv --into weights
    """)
    score = f"{peer} --score weights.tsv 1 2 3 header cols=+scoresums"
    pair(shell, "polygenic score", (ask("FROM polygenic_score(variants, weights)"), score), runs)
    sums = {row["IID"]: [row["SCORE1_SUM"]] for row in shell.table("plink2.sscore")}
    same({row["sample"]: [float(row["score"])] for row in shell.table("ours.tsv")}, sums)
    kinship = ask("FROM kinship((FROM variants SAMPLES (FROM some)), min => 0.05)")
    table = f"{peer} --keep some.tsv --make-king-table --king-table-filter 0.05"
    pair(shell, "kinship of 2,000 samples", (kinship, table), runs)
    pair(
        shell,
        "export as `.vcf.gz`",
        ("genomdb export variants ours.vcf.gz", f"{peer} --export vcf bgz"),
        runs,
    )


def beside_bcftools(shell: Shell, count: int, region: str, runs: int) -> None:
    rng = Random(1)
    known = simulate.sites(rng, 20_000, 0.0001)
    for index in range(count):
        (shell.directory / f"{index:04}.vcf").write_text(
            "".join(simulate.single(rng, f"S{index}", known, True))
        )
    shell.run("for file in *.vcf; do bgzip $file; tabix $file.gz; done; genomdb load *.vcf.gz")
    merge = f"ulimit -n $(ulimit -Hn); bcftools merge --gvcf - -r {region} -Ou *.vcf.gz | bcftools +fill-tags -Ou -- -t AF"
    frequencies = f"{merge} | bcftools query -i 'N_ALT > 1' -f '%CHROM\\t%POS\\t%AF\\n' > theirs.tsv"
    ours = ask(
        f"SELECT chrom, pos, allele_frequency(genotypes) FROM cohort(variants) WHERE interval INTERSECTS '{region}'"
    )
    pair(shell, f"allele frequencies of {count:,} gVCFs", (ours, frequencies), runs)
    gene = "1:500001-530000"
    carriers = f"for file in *.vcf.gz; do bcftools query -r {gene} -i 'GT=\"alt\"' -f '[%POS\\t%SAMPLE\\n]' $file; done > theirs.tsv"
    ours = ask(
        f"SELECT pos, sample FROM variants_calls WHERE interval INTERSECTS '{gene}' AND (is_het(format.GT) OR is_hom_alt(format.GT))"
    )
    pair(shell, f"carriers in 30 kb of {count:,} gVCFs", (ours, carriers), runs)
    shell.run("cmp <(tail -n +2 ours.tsv | sort) <(sort theirs.tsv)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--genomdb", type=Path, required=True)
    inputs = parser.add_mutually_exclusive_group(required=True)
    inputs.add_argument("--vcf", type=Path)
    inputs.add_argument("--gvcfs", type=int, metavar="COUNT")
    parser.add_argument("--region", default="1", help="where the gVCFs are merged")
    parser.add_argument("--runs", type=int, default=7)
    parser.add_argument("--keep", type=Path, metavar="DIRECTORY")
    options = parser.parse_args()
    print("| workload | GenomDB | peer | ratio |\n|---|---|---|---|")
    with tempfile.TemporaryDirectory(prefix="genomdb-cohorts-") as temporary:
        shell = Shell(options.genomdb, options.keep or Path(temporary))
        if options.vcf:
            beside_plink(shell, options.vcf.resolve(), options.runs)
        else:
            beside_bcftools(shell, options.gvcfs, options.region, options.runs)


if __name__ == "__main__":
    main()
