"""A genome with genes and variants, and spliced pairs of it; and the public files."""

import itertools
import os
import random
from pathlib import Path

import pytest

EXAMPLES = Path(__file__).parents[2] / "examples/data"
EXOME = EXAMPLES / "NA12878.chr11_chr20.bam"
LENGTH, READ = 30_000, 50


def public(name):
    if "GENOMDB_CORPUS" not in os.environ:
        end = pytest.fail if "GENOMDB_SOAK" in os.environ else pytest.skip
        end("GENOMDB_CORPUS does not name the public files")
    return Path(os.environ["GENOMDB_CORPUS"]) / name


def genome(here, rng):
    """Writes genome.fa, and genes.gtf with genes that overlap; returns the bases and the transcripts."""
    contigs = {name: "".join(rng.choices("ACGT", k=LENGTH)) for name in ["chr2", "chr10"]}
    here.write("genome.fa", *(line for name, bases in contigs.items() for line in [f">{name}", bases]))
    transcripts, lines = [], []
    for gene in range(40):
        chrom, strand, start, exons = (
            rng.choice(list(contigs)),
            rng.choice("+-"),
            rng.randrange(LENGTH - 4000),
            [],
        )
        for _ in range(rng.randint(1, 5)):
            exons.append((start, start + rng.randint(60, 250)))
            start = exons[-1][1] + rng.randint(20, 400)
        for number in range(rng.randint(1, 3)):
            own = sorted(rng.sample(exons, rng.randint(1, len(exons))))
            transcripts += [(chrom, strand, own)] * (gene % 8 > 0)
            names = f'gene_id "g{gene}"; transcript_id "g{gene}.{number}";'
            lines += [[chrom, "x", "exon", a + 1, b, ".", strand, ".", names] for a, b in own]
            coding, phase = (
                [(max(a, own[0][0] + 9), min(b, own[-1][1] - 7)) for a, b in own],
                rng.randrange(3),
            )
            for a, b in coding[:: 1 if strand == "+" else -1] * (number % 2):
                lines.append([chrom, "x", "CDS", a + 1, b, ".", strand, phase, names])
                phase = (phase - (b - a)) % 3
    rng.shuffle(lines)
    here.write("genes.gtf", *lines)
    return contigs, transcripts


def alignment(rng, contigs, chrom, positions):
    """Returns POS, CIGAR, SEQ and QUAL of a read at some positions."""
    cigar, run = "", 1
    for before, position in itertools.pairwise(positions):
        gap = position - before - 1
        cigar, run = (f"{cigar}{run}M{gap}{'N' if gap > 9 else 'D'}", 1) if gap else (cigar, run + 1)
    clip = rng.choice([0, 0, 0, 4])
    bases = [
        rng.choice("ACGTN") if rng.random() < 0.05 else contigs[chrom][position] for position in positions
    ]
    qual = "".join(rng.choices("!#5?II", k=len(bases) + clip))
    return (
        positions[0] + 1,
        f"{cigar}{run}M" + (f"{clip}S" if clip else ""),
        "".join(bases) + "G" * clip,
        qual,
    )


def pair(rng, contigs, transcripts, name):
    """Returns the lines of a pair, which may be chimeric, half mapped, or lack a mate."""
    chrom, _, exons = rng.choice(transcripts)
    if rng.random() < 0.2:
        exons = [(start := rng.randrange(LENGTH - 400), start + 400)]
    positions = [position for a, b in exons for position in range(a, b) if rng.random() > 0.003]
    size = rng.randint(READ, min(300, len(positions)))
    positions = positions[rng.randint(0, len(positions) - size) :][:size]
    mates = [[chrom, *alignment(rng, contigs, chrom, own)] for own in [positions[:READ], positions[-READ:]]]
    flags, kind = rng.choice([[0x63, 0x93], [0xA3, 0x53]]), rng.randrange(25)
    sizes = [positions[-1] + 1 - positions[0], positions[0] - positions[-1] - 1]
    if kind == 0:
        other, _, exons = rng.choice(transcripts)
        mates[1] = [other, *alignment(rng, contigs, other, range(exons[0][0], exons[0][0] + READ))]
    if kind == 1:
        flags, mates[1][:3] = [flags[0] & ~0x20 | 8, flags[1] & ~0x10 | 4], [*mates[0][:2], "*"]
    if kind == 2:
        flags, mates = [0x4D, 0x8D], [["*", 0, "*", *own[3:]] for own in mates]
    if kind <= 2:
        flags, sizes = [flag & ~2 for flag in flags], [0, 0]
    hits = rng.choice([1] * 6 + [2])
    more = rng.choice([0] * 9 + [0x400, 0x200]) | rng.choice([0, 0x100]) * (hits > 1 and kind > 2)
    tags = [f"NH:i:{hits}", f"NM:i:{rng.randrange(3)}", f"RG:Z:{rng.choice('ab')}"]
    lines = [
        [
            name,
            flag | more,
            *own[:2],
            0 if flag & 4 else rng.choice([0, 9, 60, 60]),
            own[2],
            *mate[:2],
            size,
            *own[3:],
            *tags,
        ]
        for flag, own, mate, size in zip(flags, mates, mates[::-1], sizes)
    ]
    return [rng.choice(lines)] if kind == 3 else lines


def spliced_pairs(here, seed, count=6000):
    """Writes a genome and rna.bam, which has the samples A and B."""
    rng = random.Random(seed)
    contigs, transcripts = genome(here, rng)
    header = [f"@SQ SN:{name} LN:{LENGTH}" for name in contigs] + ["@RG ID:a SM:A", "@RG ID:b SM:B"]
    here.write(
        "rna.sam", *header, *(line for n in range(count) for line in pair(rng, contigs, transcripts, f"r{n}"))
    )
    here.shell("samtools sort -o rna.bam rna.sam; samtools index rna.bam; samtools faidx genome.fa")
    return contigs
