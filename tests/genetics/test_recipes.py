"""Each statement of docs/tutorials/recipes.md, without its LIMIT, against samtools, bedtools or pysam."""

import re
from collections import Counter
from statistics import mean

import pysam
import pytest
from simulated import EXAMPLES, EXOME, public

PAGE = (EXAMPLES / "../../docs/tutorials/recipes.md").read_text()
RECIPES = re.findall(r"^-- (.*?\?).*\n((?:.*\n)*?.*?;)", PAGE, re.MULTILINE)
POSITION = 5012592
# Stretches that the reads cover, and the middle of each intron.
EXONS = """
    bedtools bamtobed -split -i rna.bam | sort -k1,1 -k2,2n | bedtools merge > stretches.bed
    bedtools bamtobed -i rna.bam | awk -v OFS='\\t' '$3 - $2 > 60 {m = int(($2 + $3) / 2); print $1, m, m + 5}' |
        sort -u - stretches.bed | awk '{print $0 "\\te" NR}' > exons.bed
"""


def reads(here, name="NA12878.bam"):
    return list(pysam.AlignmentFile(str(here.path / name)))


def counted(keys):
    return [[*key, count] for key, count in Counter(keys).items()]


def fields(here, command):
    return [line.split("\t") for line in here.shell(command).splitlines()]


def pileup(here, options):
    command = f"samtools mpileup -A -B -x -Q0 -d0 --no-output-ins --no-output-ins --no-output-ends {options}"
    return fields(here, f"{command} -r 11:{POSITION}-{POSITION} NA12878.bam")[0]


def bases(here):
    return counted((base,) for base in pileup(here, "")[4].upper())


def carriers(here):
    own = pileup(here, "--ff UNMAP --output-QNAME")
    return [
        [name, "+" if base == "T" else "-", ord(quality) - 33]
        for base, quality, name in zip(own[4], own[5], own[6].split(","), strict=True)
        if base in "Tt"
    ]


def exon_counts(here):
    return [
        [own[3], int(own[4])] for own in fields(here, "bedtools intersect -c -split -a exons.bed -b rna.bam")
    ]


def introns(here):
    return [
        [chrom, start + 1, end, count]
        for chrom in {read.reference_name for read in reads(here, "rna.bam")} - {None}
        for file in [pysam.AlignmentFile(str(here.path / "rna.bam"))]
        for (start, end), count in file.find_introns(file.fetch(chrom)).items()
    ]


def skipped_exons(here):
    def pairs(options):
        command = (
            f"bedtools bamtobed -bed12 -i rna.bam | bedtools intersect -wa -wb {options} -a - -b exons.bed"
        )
        return Counter(map(tuple, fields(here, command)))

    return [[own[3], own[15]] for own in (pairs("-F 1") - pairs("-split")).elements()]


def clips(here):
    mapped = [read for read in reads(here) if not read.is_unmapped]
    left = [(own.reference_name, own.reference_start, "left") for own in mapped if own.query_alignment_start]
    right = [
        (own.reference_name, own.reference_end, "right")
        for own in mapped
        if own.query_alignment_end < own.query_length
    ]
    return counted(left + right)


def connections(here):
    return counted(
        (own[2], own[6]) for own in fields(here, "samtools view NA12878.bam") if own[6] not in "=*"
    )


def subsample(here):
    names = [own[0] for own in fields(here, "samtools view -s 42.1 NA12878.bam")]
    return [[len(names), len(set(names))]]


def methylated(here):
    def count(read):
        own = (calls for (_, _, code), calls in read.modified_bases.items() if code == "m")
        return sum((value + 0.5) / 256 >= 0.8 for calls in own for _, value in calls)

    return [
        [read.query_name, count(read) if read.modified_bases else None]
        for read in reads(here, "nanopore.bam")
    ]


def fractions(here):
    total, mapped, duplicates = (
        int(here.shell(f"samtools view -c {own} NA12878.bam")) for own in ["", "-F 4", "-f 1024"]
    )
    return [[round(mapped / total, 3), round(duplicates / total, 3)]]


def qualities(here):
    def identity(read):
        bases, operations = read.get_cigar_stats()
        gaps = operations[1] + operations[2]
        return 1 - (read.get_tag("NM") - bases[1] - bases[2] + gaps) / (bases[0] + gaps)

    identities = (identity(read) for read in reads(here) if not read.is_unmapped and read.has_tag("NM"))
    return [[round(mean(identities), 4), round(mean(mean(read.query_qualities) for read in reads(here)), 1)]]


def gc(here):
    sequences = [own[9] for own in fields(here, "samtools view NA12878.bam") if "N" not in own[9]]
    return [[round(mean((own.count("G") + own.count("C")) / len(own) for own in sequences), 3)]]


def depths(here):
    own = fields(here, "samtools coverage -H NA12878.bam")
    return [[line[0], round(float(line[6]), 5)] for line in own if line[3] != "0"]


def libraries(here):
    names = {group["LB"] for group in pysam.AlignmentFile(str(EXOME)).header["RG"]}
    return [[name, int(here.shell(f"samtools view -c -l {name} NA12878.bam"))] for name in names]


def programs(here):
    own = pysam.AlignmentFile(str(EXOME)).header["PG"]
    return [[program.get("PN"), program.get("VN")] for program in own if program["ID"].startswith("bwa")]


def samples(here):
    groups = {group["ID"]: group["SM"] for group in pysam.AlignmentFile(str(EXOME)).header["RG"]}
    counts = Counter(groups[read.get_tag("RG")] for read in reads(here))
    return [[name, counts[name]] for name in ["NA12878", "NA12891"]]


ORACLES = {
    "Which bases": bases,
    "Which reads carry": carriers,
    "How many reads overlap": exon_counts,
    "Which introns": introns,
    "Which reads skip": skipped_exons,
    "Where are many": clips,
    "Which contigs": connections,
    "How do I subsample": subsample,
    "How many cytosines": methylated,
    "What fractions": fractions,
    "How well": qualities,
    "What is the GC": gc,
    "What is the mean depth": depths,
    "How many reads does each library": libraries,
    "Which programs": programs,
    "How many reads does each sample": samples,
}


def test_the_manual_names_the_options_for_the_coverage_of_bedtools(here):
    page = (EXAMPLES / "../../docs/guides/coming-from.md").read_text()
    options = re.search(r"`(exclude_flags => .*?)`", page)[1]
    here.shell("printf '11\\t5011000\\t5017000\\n' | bedtools makewindows -b - -w 300 > windows.bed")
    expected = fields(here, f"bedtools coverage -a windows.bed -b {EXOME}")
    found = here.rows(f"SELECT count, covered FROM coverage('windows.bed', '{EXOME}', {options})")
    assert found == [[int(own[3]), int(own[4])] for own in expected]


@pytest.mark.parametrize("is_real", [False, True])
def test_each_recipe_equals_another_tool(here, is_real):
    inputs = {"rna": "rna.sam", "nanopore": "methylation.sam", "cells": "cells.sam"}
    inputs = {table: EXAMPLES / name for table, name in inputs.items()}
    if is_real:
        inputs = {
            "rna": public("real/dm3_x.bam"),
            "nanopore": public("genetics/long_reads/NA12878_ont_methylation.bam"),
            "cells": public("real/10X_RNA_chr1_3073253_4526737.bam"),
        }
    for table, path in inputs.items():
        here.shell(
            f"samtools sort --write-index -o {table}.bam {path}; genomdb load {table}.bam --into {table}"
        )
    here.shell(f"cp {EXOME} NA12878.bam; samtools index NA12878.bam; genomdb load NA12878.bam")
    here.shell(f"{EXONS if is_real else f'cp {EXAMPLES}/exons.bed .'}\ngenomdb load exons.bed --into exons")
    assert len(RECIPES) == PAGE.count("\n-- ")
    for question, statement in RECIPES:
        if statement.startswith("COPY"):
            cell = next(read.get_tag("CB") for read in reads(here, "cells.bam") if read.has_tag("CB"))
            here.rows(statement.replace("AAAC-1", cell))
            assert here.shell("samtools view cell.bam") == here.shell(f"samtools view -d CB:{cell} cells.bam")
            continue
        (oracle,) = (own for start, own in ORACLES.items() if question.startswith(start))
        rows = here.run("genomdb", "query", "--format", "tsv", re.sub(r" LIMIT \d+", "", statement))
        expected = ("\t".join("" if value is None else str(value) for value in row) for row in oracle(here))
        assert rows.count("\n") > 1 and sorted(rows.splitlines()[1:]) == sorted(expected), question
