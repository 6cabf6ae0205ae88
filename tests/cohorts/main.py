"""Runs the table "From bcftools and plink2" of docs/tutorials/cohorts.md, and fails unless both sides of each row agree."""

import argparse
import re
import statistics
import sys
import tempfile
from itertools import combinations
from pathlib import Path
from random import Random

import simulate
from comparisons import COMPARISONS, Outcome, records, same
from programs import Shell

MANUAL = Path(__file__).parents[2] / "docs/tutorials/cohorts.md"


def prepare(shell: Shell, rng: Random, options: argparse.Namespace) -> None:
    """Writes and loads the files that the table names."""
    known = simulate.sites(rng, 1500, 0.02)
    for kind in ("singles", "gvcfs"):
        (shell.directory / kind).mkdir()
        for index in range(12):
            lines = simulate.single(rng, f"S{index}", known, kind == "gvcfs")
            (shell.directory / kind / f"{index:02}.vcf").write_text("".join(lines))
    if options.gvcfs:
        shell.run("rm gvcfs/*")
        for index, file in enumerate(options.gvcfs):
            shell.run(f"bcftools view '{file.resolve()}' -o gvcfs/{index:02}.vcf")
    shell.run("for file in {singles,gvcfs}/*.vcf; do bgzip $file; tabix $file.gz; done")
    (shell.directory / "joint.vcf").write_text("".join(simulate.joint(rng, 301, known)))
    joint = options.joint.resolve() if options.joint else "joint.vcf"
    shell.run(f"""
        bcftools query -l '{joint}' | awk '{{print "S" NR - 1}}' > samples.txt
        bcftools view -m2 -M2 -v snps,indels '{joint}' | bcftools norm -d exact | bcftools annotate -x INFO -I '%CHROM:%POS:%REF:%ALT' |
            bcftools reheader -s samples.txt | bcftools +fill-tags -- -t AC,AN | bgzip > all.vcf.gz
        awk 'NR % 3 == 0' samples.txt > cases.txt; awk 'NR % 3' samples.txt > controls.txt
        (echo sample,status; sed 's/$/,case/' cases.txt; sed 's/$/,control/' controls.txt) > sheet.csv
        printf 'F S0 S1 S2 2 2\\nF S1 0 0 1 1\\nF S2 0 0 2 1\\n' > family.ped
    """)
    variants = [
        line.split() for line in shell.run("bcftools query -f '%ID %REF %ALT\\n' all.vcf.gz").splitlines()
    ]
    weights = (f"{name}\t{rng.choice(alleles)}\t{rng.random():.4f}\n" for name, *alleles in variants[::3])
    (shell.directory / "weights.tsv").write_text("id\teffect_allele\tweight\n" + "".join(weights))
    loads = {
        "variants": "all.vcf.gz",
        "sheet": "sheet.csv",
        "pedigree": "family.ped",
        "weights": "weights.tsv",
    }
    for table, files in (loads | {kind: f"{kind}/*.gz" for kind in ("singles", "gvcfs")}).items():
        shell.run(f"genomdb load {files} --into {table}")


def compare_linkage(shell: Shell) -> int:
    """Compares r² with the correlation of the dosages that bcftools reads."""
    variants = []
    for line, calls in records(shell.run("bcftools view all.vcf.gz | awk '/^#/ || ++count <= 300'")):
        variants.append(
            (line, [None if "." in call["GT"] else call["GT"].count("1") for call in calls.values()])
        )
    expected = {}
    for (first, own), (second, other) in combinations(variants, 2):
        if first[0] == second[0] and int(second[1]) - int(first[1]) <= 500:
            both = [(a, b) for a, b in zip(own, other, strict=True) if a is not None and b is not None]
            columns = list(zip(*both, strict=True))
            if (
                all(len(set(column)) > 1 for column in columns)
                and (r2 := statistics.correlation(*columns) ** 2) >= 0.0101
            ):
                expected[tuple(sorted([first[2], second[2]]))] = [len(both), r2]
    names = {line[2] for line, _ in variants}
    rows = (
        row
        for row in shell.query("FROM ld(variants, distance => 500, min_r2 => 0.0101)")
        if {row["id1"], row["id2"]} <= names
    )
    return same(
        {tuple(sorted([row["id1"], row["id2"]])): [row["samples"], row["r2"]] for row in rows}, expected
    )


def compare_task(shell: Shell, task: str, command: str, statement: str) -> int:
    printed = shell.run(command.replace("\\|", "|"))
    return COMPARISONS[task](Outcome(shell, printed, shell.query(statement)))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--genomdb", type=Path, required=True)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--joint", type=Path, help="a VCF of many samples, in place of a simulated one")
    parser.add_argument("--gvcfs", type=Path, nargs="+", help="gVCFs, in place of simulated ones")
    parser.add_argument("--without", action="append", default=[], metavar="TASK")
    parser.add_argument("--keep", type=Path, metavar="DIRECTORY")
    options = parser.parse_args()
    print(f"seed {options.seed}")
    section = MANUAL.read_text().partition("## From bcftools and plink2")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| ([^|`]+) \| `(.+)` \| `(.+)` \|$", section, re.MULTILINE)
    assert [task for task, _, _ in rows] == list(COMPARISONS), "the table and its comparisons differ"
    failures = 0
    with tempfile.TemporaryDirectory(prefix="genomdb-cohorts-") as temporary:
        shell = Shell(options.genomdb, options.keep or Path(temporary))
        prepare(shell, Random(options.seed), options)
        for task, *sides in [("linkage",), *rows]:
            try:
                if task not in options.without:
                    print(
                        f"{task}: {compare_task(shell, task, *sides) if sides else compare_linkage(shell)} equal"
                    )
            except (AssertionError, RuntimeError) as error:
                print(f"{task}: FAILED: {str(error)[:1500]}")
                failures += 1
    return min(failures, 1)


if __name__ == "__main__":
    sys.exit(main())
