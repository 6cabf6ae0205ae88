"""Makes the inputs of the benchmark: public files, repeated along the genome."""

from collections.abc import Callable
from itertools import groupby
from pathlib import Path

# The real file of each input, and the number of its copies, with which a typical peer needs about a second.
REPEATED = {
    "human.bam": ("htsnexus_test_NA12878.bam", 40),
    "yeast.bam": ("yeast_300k_SRR1822137.bam", 24),
    "cells.bam": ("10X_RNA_chr1_3073253_4526737.bam", 4),
    "rna.bam": ("dm3_x.bam", 72),
    "hifi.bam": ("NA12878_hifi.bam", 90),
    "joint.vcf.gz": ("1kg_100_samples.vcf.gz", 80),
    "phased.vcf.gz": ("1kg-phaseIII-v5a.20130502.genotypes.chr22-16-16.5mb.vcf.gz", 16),
    "trio.vcf.gz": ("ashk-trio.vcf.gz", 40),
    "vep.vcf.gz": ("vep115.vcf.gz", 20),
    "sites.vcf.gz": ("annotated.vcf", 20),
    "exons.bed": ("refseq.chr1.exons.bed.gz", 20),
    "repeats.bed": ("simpleRepeats.chr1.bed.gz", 20),
}
CHIP_COPIES = 100

# A VCF of sites with 84 INFO fields: the counts of 12 groups of real samples.
ANNOTATE = """
    bcftools query -l '{0}' | awk '{{print $1 "\\tG" NR % 12}}' > groups.txt
    bcftools +fill-tags -Ou '{0}' -- -S groups.txt -t AN,AC,AF,AC_Hom,AC_Het,HWE | bcftools view -G -o annotated.vcf
"""
CHIP = """
    plink2 --pfile '{0}' --make-bed --out one
    (head -c 3 one.bed; for copy in $(seq {1}); do tail -c +4 one.bed; done) > chip.bed
    for copy in $(seq {1}); do cat one.bim; done | awk -v OFS='\\t' '{{print 1, "v" NR, 0, 500 * NR, $5, $6}}' > chip.bim
    cp one.fam chip.fam
    plink2 --bfile chip --make-pgen --out chip
    awk 'BEGIN {{print "id\\teffect_allele\\tweight"}} {{print $2 "\\t" $5 "\\t" NR % 97 / 100}}' chip.bim > weights.tsv
    awk 'BEGIN {{print "IID"}} NR % 2 {{print $2}}' chip.fam > half.tsv
"""
DERIVE = """
    for name in joint phased; do bcftools view --threads 2 -Ob -o $name.bcf $name.vcf.gz; bcftools index -f $name.bcf; done
    samtools view -@2 -O cram,no_ref -o yeast.cram yeast.bam
    samtools idxstats yeast.bam | cut -f 1,2 | head -n -1 > yeast.sizes
    bedtools makewindows -g yeast.sizes -w 2000 > windows.bed
    cut -f 1 exons.bed | uniq | sed 's/$/\\t250000000/' > bed.sizes
    (echo qname,flag,chrom,pos,mapq,cigar,tlen,seq; samtools view yeast.bam | cut -f 1-6,9,10 | tr '\\t' ,) > alignments.csv
    (echo qname,tlen,qual | tr , '\\t'; samtools view yeast.bam | cut -f 1,9,11) > qualities.tsv
"""
# The real genes of yeast, for each copy; and for the RNA, genes of up to four stretches that its reads cover.
GENES = """
    gffread -T <(zcat '{0}') | grep gene_id > one.gtf
    for copy in $(seq {1}); do sed -E "s/^Mito/M/; s/^[^\\t]*/chr&_$copy/; s/_id \\"/&$copy:/g" one.gtf; done > yeast_genes.gtf
    bedtools genomecov -bg -split -ibam rna.bam | bedtools merge -d 50 | awk -v OFS='\\t' '
        {{print $1, "reads", "exon", $2 + 1, $3, ".", "+", ".", "gene_id \\"" $1 ":" int(NR / 4) "\\";"}}' > rna_genes.gtf
"""
PARQUET = """
    COPY (FROM 'alignments.csv') TO 'alignments.parquet' (COMPRESSION zstd);
    COPY (FROM read_csv('qualities.tsv', quote = '')) TO 'qualities.parquet' (COMPRESSION zstd)
"""
TABLES = [
    *REPEATED,
    "yeast_genes.gtf",
    "rna_genes.gtf",
    "chip.bed",
    "windows.bed",
    "weights.tsv",
    "half.tsv --header yes",
    "alignments.parquet",
]
# Some queries need several times these rows to take DuckDB a second.
COPIES = """
    mkdir -p copies
    for copy in $(seq 8); do ln -f alignments.parquet copies/$copy.parquet; done
    for copy in $(seq 8); do genomdb load yeast.bam --into yeast_8 --name $copy --force --data new; done
    genomdb load copies/[1-4].parquet --into alignments_4 --force --data new
"""

Run = Callable[[str], str]


def find(sources: Path, name: str) -> Path:
    found = min(sources.rglob(name), default=None)
    if found is None:
        raise SystemExit(f"{sources} has no file {name}; docs/reference/benchmarks.md lists the files")
    return found


def repeat_reads(run: Run, source: Path, name: str, copies: int) -> None:
    """Each copy has contigs and read names of its own."""
    run(f"""
        samtools view -u -F 4 '{source}' | samtools sort -O sam -o one.sam
        {{
            grep ^@ one.sam | grep -v ^@SQ
            for copy in $(seq {copies}); do grep ^@SQ one.sam | sed -E "s/SN:[^\\t]*/&_$copy/"; done
            for copy in $(seq {copies}); do
                awk -F '\\t' -v OFS='\\t' -v n=$copy '!/^@/ {{$1 = n ":" $1; $3 = $3 "_" n; if ($7 !~ /^[=*]$/) $7 = $7 "_" n; print}}' one.sam
            done
        }} | samtools view -@2 -b --write-index -o {name}##idx##{name}.bai
    """)


def repeat_lines(text: str, path: Path, copies: int) -> None:
    """Each copy has contigs of its own."""
    lines = text.splitlines(keepends=True)
    header = [line for line in lines if line.startswith("#") and not line.startswith("##contig")]
    records = (line.split("\t", 1) for line in lines if not line.startswith("#"))
    contigs = {name: [rest for _, rest in own] for name, own in groupby(records, lambda record: record[0])}
    names = sorted((f"{contig}_{copy + 1}", contig) for contig in contigs for copy in range(copies))
    with path.open("w") as file:
        file.writelines(
            [*header[:-1], *(f"##contig=<ID={name}>\n" for name, _ in names if header), *header[-1:]]
        )
        file.writelines(f"{name}\t{rest}" for name, contig in names for rest in contigs[contig])


def make_reference(run: Run, sources: Path, directory: Path) -> None:
    """The phased VCF has no reference among the public files, so other real bases get its REFs."""
    chromosome = run(f"zcat '{find(sources, 'GRCh37_chr21.fa.gz')}' | tail -n +2 | tr -d '\\n'")
    bases = bytearray(chromosome[:17_000_000].encode())
    for line in run(r"bcftools query -r 22_1 -f '%POS0 %REF\n' phased.bcf").splitlines():
        start, reference = line.split()
        bases[int(start) : int(start) + len(reference)] = reference.encode()
    lines = b"".join(bases[start : start + 60] + b"\n" for start in range(0, len(bases), 60))
    with (directory / "phased.fa").open("wb") as file:
        file.writelines(b">22_%d\n%s" % (copy + 1, lines) for copy in range(REPEATED["phased.vcf.gz"][1]))
    run("samtools faidx phased.fa")


def make(run: Run, sources: Path, directory: Path) -> None:
    run(ANNOTATE.format(find(sources, REPEATED["phased.vcf.gz"][0])))
    for name, (real, copies) in REPEATED.items():
        source = find(directory if name == "sites.vcf.gz" else sources, real)
        if name.endswith(".bam"):
            repeat_reads(run, source, name, copies)
        elif name.endswith(".bed"):
            repeat_lines(run(f"zcat '{source}' | cut -f 1-4 | sort -k1,1 -k2,2n"), directory / name, copies)
        else:
            repeat_lines(run(f"zcat -f '{source}'"), directory / name.removesuffix(".gz"), copies)
            run(f"bgzip -f -@2 {name.removesuffix('.gz')}; tabix -f {name}")
    run(CHIP.format(find(sources, "1kg.pgen").with_suffix(""), CHIP_COPIES) + DERIVE)
    make_reference(run, sources, directory)
    run(GENES.format(find(sources, "yeast_R64.gff3.gz"), REPEATED["yeast.bam"][1]))
