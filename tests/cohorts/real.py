"""Compares a cohort of gVCFs and Mendel errors with bcftools, and polygenic scores with plink2, on given files."""

import argparse
import shlex
import sys
import tempfile
from collections import Counter
from pathlib import Path
from random import Random

from programs import Shell

Allele = tuple[str, str, str, str]


def calls_by_allele(shell: Shell, file: str) -> dict[Allele, list[list[str]]]:
    """Returns, for each record that has an allele, its copies in each sample, with their depths."""
    found: dict[Allele, list[list[str]]] = {}
    for line in shell.run(
        rf"bcftools query -f '%CHROM %POS %REF %ALT[ %GT:%DP:%GQ:%AD]\n' {file}"
    ).splitlines():
        contig, pos, ref, alts, *calls = line.split()
        for number, alt in enumerate(alts.split(","), 1):
            short = ref
            while len(short) > 1 and len(alt) > 1 and short[-1] == alt[-1]:
                short, alt = short[:-1], alt[:-1]
            if alt != "<NON_REF>":
                found.setdefault((contig, pos, short, alt), []).append(
                    [describe(call, number) for call in calls]
                )
    return found


def describe(call: str, number: int) -> str:
    genotype, depth, quality, depths = call.split(":")
    alleles = genotype.replace("|", "/").split("/")
    own = (depths.split(",")[number : number + 1] or ["."])[0]
    return "." if "." in alleles else f"{alleles.count(str(number))}:{depth}:{quality}:{own}"


def cohort(shell: Shell, files: list[str]) -> Counter[str]:
    for index, file in enumerate(files):
        shell.run(f"bcftools view -Oz -o g{index:04}.vcf.gz {file}; tabix g{index:04}.vcf.gz")
    shell.run(
        "bcftools merge --gvcf - g*.vcf.gz | bcftools view -m3 -o theirs.vcf; genomdb load g*.vcf.gz --into g"
    )
    shell.query("COPY (FROM cohort(g)) TO 'ours.vcf'")
    ours, theirs = calls_by_allele(shell, "ours.vcf"), calls_by_allele(shell, "theirs.vcf")
    counts = Counter({"alleles": len(ours), "differ": len(ours.keys() ^ theirs.keys())})
    for allele in ours.keys() & theirs.keys():
        (own,) = ours[allele]
        counts["alleles in several records of bcftools"] += len(theirs[allele]) > 1
        for call, *others in zip(own, *theirs[allele], strict=True):
            other = max(others)
            kind = "only we call" if other == "." else "only bcftools calls" if call == "." else "differ"
            counts["equal calls" if call == other else kind] += 1
    return counts


def mendel_errors(shell: Shell, file: str, pedigree: str) -> Counter[str]:
    (trio,) = shell.query(
        f"SELECT mother, father, sample FROM '{pedigree}' WHERE father IN (SELECT sample FROM '{pedigree}')"
    )
    theirs = shell.run(
        rf"bcftools +mendelian {file} -t {','.join(trio.values())} -m x | bcftools query -f '%CHROM:%POS\n'"
    ).split()
    ours = [
        f"{row['chrom']}:{row['pos']}"
        for row in shell.query(f"SELECT chrom, pos FROM mendel_errors('{file}', '{pedigree}')")
    ]
    return Counter({"ours": len(ours), "theirs": len(theirs), "differ": len(set(ours) ^ set(theirs))})


def scores(shell: Shell, file: str, rng: Random) -> Counter[str]:
    """Gives each biallelic record a weight, for either allele."""
    shell.run(f"cp -f {file} j.vcf.gz; tabix -f j.vcf.gz")
    shell.run(
        "bcftools norm -m- j.vcf.gz | bcftools annotate -I '%CHROM:%POS:%REF:%ALT' | bcftools norm -d exact -Oz -o s.vcf.gz"
    )
    lines = ["id\teffect_allele\tweight\tother_allele\tchrom\tpos"]
    for name in shell.run(r"bcftools query -f '%ID\n' s.vcf.gz").split():
        contig, pos, *alleles = name.split(":", 3)
        rng.shuffle(alleles)
        lines.append("\t".join([name, alleles[0], f"{rng.gauss(0, 1):.2f}", alleles[1], contig, pos]))
    (shell.directory / "w.tsv").write_text("\n".join(lines))
    shell.run("plink2 --vcf s.vcf.gz --score w.tsv header cols=scoresums --out s")
    theirs = {row["IID"]: float(row["SCORE1_SUM"]) for row in shell.table("s.sscore")}
    ours = {row["sample"]: row["score"] for row in shell.query("FROM polygenic_score('s.vcf.gz', 'w.tsv')")}
    differ = sum(abs(ours[name] - score) > 1e-3 for name, score in theirs.items())
    return Counter({"weights": len(lines) - 1, "samples": len(ours), "differ": differ})


def main() -> int:
    def path(name: str) -> str:
        return shlex.quote(str(Path(name).resolve()))

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--genomdb", type=Path, required=True)
    parser.add_argument("--gvcfs", type=path, nargs="+", required=True)
    parser.add_argument("--trio", type=path, nargs=2, metavar=("VCF", "PED"), required=True)
    parser.add_argument("--joint", type=path, nargs="+", required=True)
    parser.add_argument("--keep", type=Path, metavar="DIRECTORY")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="genomdb-real-") as temporary:
        shell = Shell(options.genomdb, options.keep or Path(temporary))
        results = {
            "cohort": cohort(shell, options.gvcfs),
            "Mendel errors": mendel_errors(shell, *options.trio),
        }
        results |= {f"scores of {Path(file).name}": scores(shell, file, Random(1)) for file in options.joint}
    for task, counts in results.items():
        print(f"{task}: {dict(counts)}")
    return int(any(counts["differ"] for counts in results.values()))


if __name__ == "__main__":
    sys.exit(main())
