"""Writes the files that the commands of the page name, and loads each into the table of its name."""

from collections.abc import Iterable
from pathlib import Path
from random import Random

import genome
import simulate
from programs import Shell

EXOME = Path(__file__).parents[2] / "examples/data/NA12878.chr11_chr20.bam"


def write(shell: Shell, name: str, lines: Iterable[str]) -> None:
    (shell.directory / name).write_text("".join(lines))


def load(shell: Shell, *files: str) -> None:
    """Loads a file, or the files of a directory, into the table of its name."""
    for name in files:
        shell.run(f"genomdb load {name} --into {name.split('/')[0].split('.')[0]}")


def reads(shell: Shell, rng: Random) -> None:
    """Gives the reads of the example two read groups and cell barcodes, so that a filter has a choice."""
    lines = []
    for line in shell.run(f"samtools view -h --no-PG '{EXOME}'").splitlines():
        if line.startswith("@RG"):
            lines += [line.replace("ID:SRR098401", f"ID:lane{number}") + "\n" for number in (1, 2)]
        elif line.startswith("@"):
            lines.append(line + "\n")
        else:
            tags = f"RG:Z:lane{rng.randint(1, 2)}\tCB:Z:{rng.choice(['AAAC-1', 'CCGT-1', 'TTGA-1'])}"
            lines.append(line.replace("RG:Z:SRR098401", tags) + "\n")
    write(shell, "reads.sam", lines)
    write(shell, "names.txt", (line.split()[0] + "\n" for line in rng.sample(lines[-3000:], 50)))
    starts = [
        (contig, first + offset)
        for contig, first in (("11", 5_011_000), ("20", 6_027_000))
        for offset in sorted(rng.sample(range(6000), 15))
    ]
    write(
        shell, "targets.bed", (f"{name}\t{start}\t{start + rng.randint(1, 400)}\n" for name, start in starts)
    )
    shell.run("""
        samtools view --no-PG -b -o reads.bam reads.sam; samtools index reads.bam; rm reads.sam
        samtools sort -n -o unsorted.bam reads.bam
        samtools idxstats reads.bam | grep -v '^[*]' | bedtools makewindows -w 10000 -g - > windows.bed
        mkdir lanes; samtools split -f 'lanes/%!.bam' reads.bam
    """)
    load(shell, "reads.bam", "unsorted.bam", "lanes/*.bam", "targets.bed")


def variants_and_intervals(shell: Shell, rng: Random) -> None:
    sequences = genome.sequences(rng)
    write(shell, "ref.fa", genome.fasta(sequences))
    write(shell, "genome.txt", (f"{name}\t{len(bases)}\n" for name, bases in sequences.items()))
    write(shell, "variants.vcf", genome.variants(rng, sequences, ["S0", "S1", "S2", "S3"]))
    write(shell, "other.vcf", genome.variants(rng, sequences, ["K"]))
    write(shell, "peaks.bed", genome.intervals(rng, "peak", 200, 300))
    write(shell, "genes.bed", genome.intervals(rng, "gene", 60, 900))
    shell.run(r"""
        bgzip variants.vcf; tabix variants.vcf.gz; samtools faidx ref.fa
        bcftools norm -m- variants.vcf.gz | bcftools annotate -x ID,INFO/AF -Oz -o split.vcf.gz; tabix split.vcf.gz
        bcftools view -v snps split.vcf.gz | bcftools annotate -x INFO,^FORMAT/GT |
            awk -v OFS='\t' '!/^#/ && NR % 3 == 0 {ref = $4; $4 = $5; $5 = ref} 1' | bgzip > flipped.vcf.gz
        bcftools view -G -M2 other.vcf -Oz -o known.vcf.gz; tabix known.vcf.gz
        mkdir parts; for contig in 1 2; do bcftools view -r $contig variants.vcf.gz -Oz -o parts/$contig.vcf.gz; done
        tac peaks.bed > shuffled.bed
    """)
    load(shell, "variants.vcf.gz", "split.vcf.gz", "flipped.vcf.gz", "known.vcf.gz", "parts/*.gz")
    load(shell, "peaks.bed", "genes.bed", "shuffled.bed")


def cohorts(shell: Shell, rng: Random, joint: Path | None, gvcfs: list[Path]) -> None:
    """Simulates the joint VCF and the gVCFs, unless they are given."""
    known = simulate.sites(rng, 1500, 0.02)
    for kind in ("singles", "gvcfs"):
        (shell.directory / kind).mkdir()
        for index in range(12):
            write(shell, f"{kind}/{index:02}.vcf", simulate.single(rng, f"S{index}", known, kind == "gvcfs"))
    if gvcfs:
        shell.run("rm gvcfs/*")
        for index, file in enumerate(gvcfs):
            shell.run(f"bcftools view '{file.resolve()}' -o gvcfs/{index:02}.vcf")
    shell.run("for file in {singles,gvcfs}/*.vcf; do bgzip $file; tabix $file.gz; done")
    write(shell, "simulated.vcf", simulate.joint(rng, 301, known))
    source = joint.resolve() if joint else "simulated.vcf"
    shell.run(f"""
        bcftools query -l '{source}' | awk '{{print "S" NR - 1}}' > samples.txt
        bcftools view -m2 -M2 -v snps,indels '{source}' | bcftools norm -d exact | bcftools annotate -x INFO -I '%CHROM:%POS:%REF:%ALT' |
            bcftools reheader -s samples.txt | bcftools +fill-tags -- -t AC,AN | bgzip > joint.vcf.gz
        rm simulated.vcf
        awk 'NR % 3 == 0' samples.txt > cases.txt; awk 'NR % 3' samples.txt > controls.txt
        (echo sample,status; sed 's/$/,case/' cases.txt; sed 's/$/,control/' controls.txt) > sheet.csv
        printf 'F S0 S1 S2 2 2\\nF S1 0 0 1 1\\nF S2 0 0 2 1\\n' > pedigree.ped
        plink2 --vcf joint.vcf.gz --make-bed --out chip
    """)
    sites = [
        line.split() for line in shell.run("bcftools query -f '%ID %REF %ALT\\n' joint.vcf.gz").splitlines()
    ]
    weights = (f"{name}\t{rng.choice(alleles)}\t{rng.random():.4f}\n" for name, *alleles in sites[::3])
    write(shell, "weights.tsv", ["id\teffect_allele\tweight\n", *weights])
    load(shell, "joint.vcf.gz", "sheet.csv", "pedigree.ped", "weights.tsv", "singles/*.gz", "gvcfs/*.gz")


def tabular_files(shell: Shell, rng: Random) -> None:
    """Writes the counts of genes in samples. No two counts are equal, so that each ranking is unique."""
    counts = iter(rng.sample(range(1000), 60))
    rows = (f"G{gene},S{sample},{next(counts)}\n" for gene in range(20) for sample in range(3))
    write(shell, "counts.csv", ["gene,sample,n\n", *rows])
    shell.run("tr , ';' < counts.csv > counts.txt")
    shell.duckdb("""
        COPY (FROM 'counts.csv') TO 'counts.parquet';
        COPY (PIVOT 'counts.csv' ON sample USING first(n)) TO 'matrix.csv'
    """)
