"""A seeded genome of two short contigs, with variants and intervals on it."""

from collections.abc import Iterator
from random import Random

Genome = dict[str, str]

LENGTH = 20_000
FIELDS = (
    ("INFO", "DP", "1", "Integer"),
    ("INFO", "QD", "1", "Float"),
    ("INFO", "AF", "A", "Float"),
    ("FORMAT", "GT", "1", "String"),
    ("FORMAT", "AD", "R", "Integer"),
    ("FORMAT", "DP", "1", "Integer"),
)


def sequences(rng: Random) -> Genome:
    """Returns contigs with many short repeats, in which an indel can be left-aligned."""

    def contig() -> str:
        return "".join(rng.choice("ACGT") * rng.choice([1, 1, 2, 4]) for _ in range(LENGTH))[:LENGTH]

    return {"1": contig(), "2": contig()}


def fasta(genome: Genome) -> Iterator[str]:
    for name, bases in genome.items():
        yield f">{name}\n"
        yield from (bases[start : start + 60] + "\n" for start in range(0, len(bases), 60))


def alleles(rng: Random, bases: str) -> list[str]:
    """Returns REF and one or two ALTs of a site that begins with these bases."""
    snvs = rng.sample([base for base in "ACGT" if base != bases[0]], 2)
    deletion, insertion = [bases[:2], bases[0]], [bases[0], bases[0] * 2]
    common = [[bases[0], snvs[0]]] * 4
    return rng.choice([*common, [bases[0], *snvs], deletion, insertion, [*insertion, snvs[0]]])


def variants(rng: Random, genome: Genome, samples: list[str]) -> Iterator[str]:
    """Yields the lines of a VCF. Two such files share many positions, and at some of these the alleles."""
    yield '##fileformat=VCFv4.2\n##FILTER=<ID=LowDP,Description="LowDP">\n'
    yield from (f"##contig=<ID={name},length={len(bases)}>\n" for name, bases in genome.items())
    for section, name, number, kind in FIELDS:
        yield f'##{section}=<ID={name},Number={number},Type={kind},Description="{name}">\n'
    yield (
        "\t".join(["#CHROM", "POS", "ID", "REF", "ALT", "QUAL", "FILTER", "INFO", "FORMAT", *samples]) + "\n"
    )
    for contig, bases in genome.items():
        for position in sorted(rng.sample(range(50, len(bases), 50), 250)):
            ref, *alts = alleles(rng, bases[position - 1 : position + 1])
            info = [f"DP={rng.randint(1, 99)}", "AF=" + ",".join(f"{rng.randint(1, 49) / 100}" for _ in alts)]
            info += [f"QD={rng.randint(1, 60) / 10:g}"] * (rng.random() < 0.8)
            columns = [contig, position, f"rs{rng.getrandbits(28)}", ref, ",".join(alts), rng.randint(1, 99)]
            columns += [rng.choice(["PASS", "PASS", "LowDP", "."]), ";".join(info), "GT:AD:DP"]
            yield "\t".join(map(str, [*columns, *(call(rng, len(alts) + 1) for _ in samples)])) + "\n"


def call(rng: Random, count: int) -> str:
    """Returns a sample's fields at a site with this many alleles."""
    genotype = rng.choice("/|").join(str(rng.choice([0, *range(count)])) for _ in range(2))
    depths = [rng.randint(0, 20) for _ in range(count)]
    return f"{genotype if rng.random() < 0.95 else './.'}:{','.join(map(str, depths))}:{sum(depths)}"


def intervals(rng: Random, prefix: str, count: int, length_max: int) -> Iterator[str]:
    """Yields the lines of a sorted BED. Its coordinates are multiples of 10, so that some intervals touch."""
    for contig in ("1", "2"):
        for index, start in enumerate(sorted(rng.choices(range(0, LENGTH, 10), k=count // 2))):
            end = min(start + rng.randrange(10, length_max, 10), LENGTH)
            yield f"{contig}\t{start}\t{end}\t{prefix}{contig}_{index}\t{rng.randint(1, 99)}\t{rng.choice('+-')}\n"
