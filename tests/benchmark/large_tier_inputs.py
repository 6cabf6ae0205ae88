"""Makes the inputs of the large tier from real records.

Each function of `INPUTS` writes GenomDB's tables and the peers' files into the working directory, and returns their
size in words. GenomDB writes none of the peers' files, so a wrong load shows as a different result.
"""

import gzip
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from itertools import islice, pairwise
from pathlib import Path

import duckdb
import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from inputs import REPEATED, find
from large_inputs import MEGABASES, Genome
from local_cluster import LocalCluster
from measuring import WorkloadError, run

BAM = "CEUTrio.HiSeq.WGS.b37.NA12878.20.first.8000.bam"
# A third of a genome: the spills of both sides fit on the disk beside it.
PART_READS = 175_000_000
# This many copies of the reads make a row group of about the size that DuckDB writes.
COPIES_IN_ROW_GROUP = 16
BIOBANK_SAMPLES, BIOBANK_SITES = 500_000, 20_000
# The number of consecutive sites that a sample of the biobank takes from one real person.
MOSAIC_SITES = 100
GVCFS, GVCF_SITES = 5_000, 16_000
PAIRS = 10_000_000
SITES = 100_000_000
SITES_HEADER = """##fileformat=VCFv4.3
##INFO=<ID=AC,Number=A,Type=Integer,Description="Count of the allele">
##INFO=<ID=AF,Number=A,Type=Float,Description="Frequency of the allele">
{}#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO
"""


def write_reads(sources: Path, database: list[str], count: Callable[[Genome], float]) -> str:
    """Loads the table `reads`, and writes six of its columns as Parquet."""
    genome = Genome(find(sources, BAM))
    copies = max(1, round(count(genome) / genome.reads_per_copy))
    command = ["genomdb", "load", "-q", *database, "--into", "reads", "--name", "S", "-"]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as load:
        assert load.stdin
        load.stdin.writelines(genome.bam("S", copies))
    if load.returncode:
        raise WorkloadError("the load of the reads has failed")
    batches = genome.batches("S", copies)
    schema = next(genome.batches("S", 1)).schema
    with pq.ParquetWriter("reads.parquet", schema, compression="zstd") as writer:
        while group := list(islice(batches, COPIES_IN_ROW_GROUP)):
            writer.write_table(pa.Table.from_batches(group))
    return f"{copies * genome.reads_per_copy:,} reads"


def whole_genome(sources: Path, scale: float) -> str:
    return write_reads(sources, [], lambda genome: genome.copies * genome.reads_per_copy * scale)


def part_of_genome(sources: Path, scale: float) -> str:
    return write_reads(sources, [], lambda _: PART_READS * scale)


def cluster(sources: Path, scale: float) -> str:
    with LocalCluster() as nodes:
        size = write_reads(sources, nodes.connect, lambda _: PART_READS * scale)
        nodes.settle()
    return f"{size} on three nodes"


def biobank(sources: Path, scale: float) -> str:
    """Each sample is a mosaic of real people, so allele frequencies and missing calls are the real ones."""
    run(f"plink2 --pfile '{find(sources, '1kg.pgen').with_suffix('')}' --make-bed --out real")
    alleles = [line.split()[4:] for line in Path("real.bim").read_text().splitlines()]
    people = len(Path("real.fam").read_text().splitlines())
    packed = np.fromfile("real.bed", np.uint8, offset=3).reshape(len(alleles), -1, 1)
    real = (packed >> np.arange(0, 8, 2, dtype=np.uint8) & 3).reshape(len(alleles), -1)
    sites, random = round(BIOBANK_SITES * scale), np.random.default_rng(1)
    with open("array.bed", "wb") as bed, open("array.bim", "w") as bim:
        bed.write(b"\x6c\x1b\x01")
        for start in range(0, sites, MOSAIC_SITES):
            donors = random.integers(0, people, (4, BIOBANK_SAMPLES // 4))
            for site in range(start, min(start + MOSAIC_SITES, sites)):
                codes = real[site % len(alleles)].take(donors)
                bed.write((codes[0] | codes[1] << 2 | codes[2] << 4 | codes[3] << 6).tobytes())
                print(1, f"v{site}", 0, 5000 * (site + 1), *alleles[site % len(alleles)], sep="\t", file=bim)
    Path("array.fam").write_text("".join(f"0\tS{n}\t0\t0\t0\t-9\n" for n in range(BIOBANK_SAMPLES)))
    for name, count in {"tenth": BIOBANK_SAMPLES // 10, "hundred": 100}.items():
        chosen = np.sort(random.choice(BIOBANK_SAMPLES, count, replace=False))
        Path(f"{name}.tsv").write_text("IID\n" + "".join(f"S{n}\n" for n in chosen))
        run(f"genomdb load {name}.tsv --header yes --into {name}")
    run("plink2 --bfile array --make-pgen --out array; genomdb load array.bed --into biobank; rm array.bed")
    return f"{BIOBANK_SAMPLES:,} samples at {sites:,} sites"


@dataclass(frozen=True)
class GvcfSite:
    """A variant record and the reference block after it, both without their contig."""

    position: int
    variant: str
    # The block has `{}` for the value of END.
    block: str


def gvcf_sites(lines: list[str], contig: str) -> list[GvcfSite]:
    """Returns the variants of a contig that have a block before and after them, and overlap neither."""
    records = [line.split("\t") for line in lines if line.startswith(f"{contig}\t")]
    sites = []
    for before, own, after in zip(records, records[1:], records[2:], strict=False):
        position = int(own[1])
        is_isolated = before[7] == f"END={position - 1}" and int(after[1]) == position + len(own[3])
        # bcftools keeps a call of <NON_REF> itself, and `cohort` makes it missing.
        is_called = str(own[4].count(",") + 1) not in own[9].partition(":")[0]
        if own[4] != "<NON_REF>" and is_called and after[4] == "<NON_REF>" and is_isolated:
            block = "\t".join([*after[1:7], "END={}", *after[8:]])
            sites.append(GvcfSite(position, "\t".join(own[1:]), block))
    return sites


def gvcfs(sources: Path, scale: float) -> str:
    """Each sample has some variants of one real gVCF, with one reference block between each two of them.

    The share of the samples that have a variant is between 0.1 % and 50 %, evenly spread on a log scale.
    """
    with gzip.open(find(sources, "HG00268.g.vcf.gz"), "rt") as file:
        lines = file.readlines()
    random, contigs, missing = np.random.default_rng(1), [], GVCF_SITES
    for name in ["chr20", "chr21", "chr20_2", "chr21_2"]:
        if missing > 0:
            # The first site gives only its block, and the last one only the end of the last block.
            sites = gvcf_sites(lines, name.removesuffix("_2"))[: missing + 2]
            contigs.append((name, sites, np.exp(random.uniform(np.log(0.001), np.log(0.5), len(sites) - 2))))
            missing -= len(sites) - 2
    *kept, columns = (line for line in lines if line.startswith("#") and not line.startswith("##contig"))
    header = "".join([*kept, *(f"##contig=<ID={name}>\n" for name, _, _ in contigs), columns])
    samples, carried = [f"S{n:04}" for n in range(max(2, round(GVCFS * scale)))], set[tuple[str, int]]()
    Path("gvcfs").mkdir()
    for sample in samples:
        parts = [header.replace("\tHG00268\n", f"\t{sample}\n")]
        for name, sites, shares in contigs:
            own = (np.flatnonzero(random.random(len(shares)) < shares) + 1).tolist()
            carried.update((name, index) for index in own)
            for index, following in pairwise([0, *own, len(sites) - 1]):
                parts += [name, "\t", sites[index].variant] * (index > 0)
                parts += [name, "\t", sites[index].block.format(sites[following].position - 1)]
        Path(f"gvcfs/{sample}.g.vcf").write_text("".join(parts))
    run("""
        find gvcfs -name '*.vcf' | xargs -P2 -I{} sh -c 'bgzip {} && tabix {}.gz'
        find gvcfs -name '*.vcf.gz' | sort > gvcfs.txt
        genomdb load -q --into gvcfs $(cat gvcfs.txt)
    """)
    return f"{len(samples):,} gVCFs with {len(carried):,} sites"


def sites(sources: Path, scale: float) -> str:
    """The biallelic sites of a real region, moved closer together and repeated along the contigs, and real exons."""
    run(f"""
        bcftools view -G -M2 -v snps,indels '{find(sources, REPEATED["phased.vcf.gz"][0])}' |
            bcftools query -f '%POS\\t%REF\\t%ALT\\t%AC\\t%AF\\n' > real.tsv
        zcat '{find(sources, REPEATED["exons.bed"][0])}' | sort -k2,2n | bedtools merge > real.bed
    """)
    lengths = {f"chr{number}": length * 10**6 for number, length in enumerate(MEGABASES, 1)}
    Path("part.vcf").write_text(
        SITES_HEADER.format("".join(f"##contig=<ID={name},length={n}>\n" for name, n in lengths.items()))
    )
    run("bgzip < part.vcf > sites.vcf.gz; mkdir sites")
    with duckdb.connect() as connection:
        connection.execute("CREATE TABLE real AS FROM 'real.tsv' AS real (pos, ref, alt, ac, af)")
        # Sites that move onto each other become one, so the genome has room for a few percent more.
        period = int(len(connection.table("real")) * sum(lengths.values()) / SITES * 0.95)
        connection.execute(f"""
            CREATE TABLE one AS SELECT DISTINCT ON (pos, ref, alt) * FROM (
                SELECT * REPLACE (1 + (pos - min(pos) OVER ()) * {period - 100} // (max(pos) OVER () - min(pos) OVER ()) AS pos)
                FROM real) ORDER BY pos, ref, alt, ac
        """)
        each = len(connection.table("one"))
        copies = left = -(-round(SITES * scale) // each)
        for number, (name, length) in enumerate(lengths.items()):
            count = min(left, length // period)
            left -= count
            connection.execute(f"""
                COPY (SELECT '{name}' AS chrom, (pos + range * {period})::INT AS pos, ref, alt, ac::INT AS ac, af::FLOAT AS af
                      FROM range({count}), one ORDER BY pos) TO 'sites/{number:02}.parquet' (COMPRESSION zstd);
                COPY (SELECT chrom, pos, '.', ref, alt, '.', 'PASS', concat('AC=', ac, ';AF=', af)
                      FROM 'sites/{number:02}.parquet') TO 'part.vcf' (FORMAT csv, DELIMITER '\t', HEADER false)
            """)
            run(f"""
                bgzip -@2 -l1 < part.vcf >> sites.vcf.gz
                awk -v OFS='\\t' '$3 < {length} {{print "{name}", $2, $3}}' real.bed >> exons.bed
            """)
    run(
        "genomdb load sites.vcf.gz --into sites; genomdb load exons.bed --into exons; rm sites.vcf.gz part.vcf"
    )
    return f"{(copies - left) * each:,} sites"


def pairs(sources: Path, scale: float) -> str:
    """The real pairs lose their ends of the lowest quality, as by trimming. Each copy has names of its own."""
    run(
        f"samtools sort -n '{find(sources, BAM)}' | samtools fastq -n -1 1.fq -2 2.fq -s /dev/null -0 /dev/null"
    )
    count = round(PAIRS * scale)
    for mate in 1, 2:
        lines = Path(f"{mate}.fq").read_text().splitlines()
        records = []
        for name, bases, qualities in zip(lines[::4], lines[1::4], lines[3::4], strict=True):
            length = max(1, len(qualities.rstrip("#")))
            records.append(f"{name[1:]}\n{bases[:length]}\n+\n{qualities[:length]}\n")
        with open(f"R{mate}.fq", "w") as file:
            file.writelines(
                f"@{number // len(records)}:{records[number % len(records)]}" for number in range(count)
            )
    run("gzip -1 R1.fq & gzip -1 R2.fq; wait $!")
    return f"{count:,} pairs of reads"


# The inputs, by the topics of `large_workloads.toml`.
INPUTS: dict[str, Callable[[Path, float], str]] = {
    "sites": sites,
    "biobank": biobank,
    "gvcfs": gvcfs,
    "pairs": pairs,
    "reads": part_of_genome,
    "cluster": cluster,
    "genome": whole_genome,
}
