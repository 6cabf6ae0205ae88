"""Seeded VCFs: one for each sample, with or without reference blocks, and a joint one."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import combinations_with_replacement
from random import Random

CONTIGS = ("1", "2")
BLOCK_END = 1_000_000_000
FORMATS = {"GT": "1,String", "AD": "R,Integer", "DP": "1,Integer", "GQ": "1,Integer", "PL": "G,Integer"}


@dataclass(frozen=True)
class Site:
    contig: str
    position: int
    # Pairs of REF and ALT, which agree on the reference.
    changes: list[tuple[str, str]]
    frequency: float


def header(samples: list[str]) -> str:
    lines = ["##fileformat=VCFv4.2", *(f"##contig=<ID={name},length={BLOCK_END}>" for name in CONTIGS)]
    fields = [("INFO", "END", "1,Integer"), *(("FORMAT", name, kind) for name, kind in FORMATS.items())]
    for section, name, kind in fields:
        lines.append(f'##{section}=<ID={name},Number={kind.replace(",", ",Type=")},Description="{name}">')
    lines.append(
        "\t".join(["#CHROM", "POS", "ID", "REF", "ALT", "QUAL", "FILTER", "INFO", "FORMAT", *samples])
    )
    return "\n".join(lines) + "\n"


def base(position: int) -> str:
    return "ACGT"[position * 2654435761 >> 13 & 3]


def sites(rng: Random, count: int, frequency_min: float) -> list[Site]:
    """Returns sites whose deletions do not reach the next one. Most alleles are rare."""
    found = []
    for contig in CONTIGS:
        position = 0
        for _ in range(count // len(CONTIGS)):
            position += rng.randint(5, 200)
            first, second, third = (base(position + offset) for offset in range(3))
            snvs = [(first, other) for other in "ACGT" if other != first]
            indels = [(first + second, first), (first + second + third, first), (first, first + "TG")]
            changes = rng.sample(snvs if rng.random() < 0.8 else indels, rng.choice([1, 1, 1, 2, 3]))
            found.append(Site(contig, position, changes, frequency_min ** rng.random() / 2))
    return found


def single(rng: Random, name: str, known: list[Site], has_blocks: bool) -> Iterator[str]:
    """Yields the lines of one sample's file. Blocks lie between its variants, with a few gaps."""
    yield header([name])
    contig, start = "", 1
    for site in known:
        if site.contig != contig:
            contig, start = site.contig, 1
        if rng.random() > 2 * site.frequency:
            continue
        while has_blocks and start < site.position:
            end = min(start + int(rng.expovariate(1 / 300)), site.position - 1)
            if rng.random() < 0.97:
                call = f"0/0:{rng.randint(0, 50)}:{rng.randint(0, 99)}"
                yield f"{contig}\t{start}\t.\t{base(start)}\t<NON_REF>\t.\t.\tEND={end}\tGT:DP:GQ\t{call}\n"
            start = end + 1
        reference, alternative = rng.choice(site.changes)
        alleles = [reference, alternative, *["<NON_REF>"] * has_blocks]
        depths = [rng.randint(0, 30) for _ in alleles]
        likelihoods = [rng.randint(0, 255) for _ in combinations_with_replacement(alleles, 2)]
        genotype = rng.choice(["0/1", "0/1", "0/1", "1/1", "0|1", "1|0", "./."])
        fields: list[Sequence[str | int]] = [
            [genotype],
            depths,
            [sum(depths)],
            [rng.randint(0, 99)],
            likelihoods,
        ]
        call = ":".join(",".join(map(str, values)) for values in fields)
        columns = [
            contig,
            site.position,
            ".",
            reference,
            ",".join(alleles[1:]),
            rng.randint(1, 99),
            "PASS",
            ".",
        ]
        yield "\t".join(map(str, [*columns, ":".join(FORMATS), call])) + "\n"
        start = site.position + len(reference)


def joint(rng: Random, samples: int, known: list[Site]) -> Iterator[str]:
    """Yields the lines of a biallelic file in which neighbouring sites are linked."""
    yield header([f"S{index}" for index in range(samples)])
    haplotypes = [rng.random() for _ in range(2 * samples)]
    for site in known:
        haplotypes = [value if rng.random() < 0.9 else rng.random() for value in haplotypes]
        frequency = site.frequency if rng.random() < 0.9 else 1 - site.frequency
        missing, separator = rng.choice([0, 0, 0.01, 0.3]), rng.choice("/|")
        alleles = [int(value < frequency) for value in haplotypes]
        pairs = (
            f"{first}{separator}{second}" for first, second in zip(alleles[::2], alleles[1::2], strict=True)
        )
        calls = (f"{'./.' if rng.random() < missing else pair}:{rng.randint(10, 99)}" for pair in pairs)
        columns = [site.contig, site.position, ".", *site.changes[0], ".", ".", ".", "GT:GQ", *calls]
        yield "\t".join(map(str, columns)) + "\n"
