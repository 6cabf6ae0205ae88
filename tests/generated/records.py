"""Random rows for each kind of table, with the values that GenomDB must show for them.

Keys that begin with `oracle_` exist only in the oracle. Floats are multiples of 1/8, so that sums are exact
in any order. Most coordinates are multiples of 5, so that intervals often touch or coincide.
"""

import re
from random import Random
from typing import Any

Row = dict[str, Any]

UCSC = ("chr1", "chrI", "chrM", "chr2")
ENSEMBL = ("1", "I", "MT", "2")
# Every source has records on this many contigs, so that regions on them are valid; the last is optional.
COMMON_CONTIGS = 3
CONTIG_LENGTH = 160
SEQUENCE = ("ACGTTTGCAAAC" * CONTIG_LENGTH)[:CONTIG_LENGTH]
SAMPLES_BY_SOURCE = (("A", "B"), ("B", "C"))
WORDS = ("A", "B", "C", "ab", "abc", "gene", "x_1")
CIGARS = ("10M", "20M", "15M", "2S8M", "5M2D8M", "4M2I6M", "5M20N5M", "3H10M3S")


def reads(rng: Random, contigs: tuple[str, ...], source: int) -> list[Row]:
    """Returns pairs and single reads. Sources share read names, and the loci of the first reads."""
    rows = []
    for index, chrom in enumerate(_chroms(rng, contigs)):
        start = _start(rng) if index >= COMMON_CONTIGS else 20 + rng.randrange(8)
        if rng.random() < 0.5:
            mate = start + rng.randrange(15)
            fragment = [
                _read(rng, 99, chrom, start) | {"mate_chrom": chrom, "mate_pos": mate + 1, "tlen": 30},
                _read(rng, 147, chrom, mate) | {"mate_chrom": chrom, "mate_pos": start + 1, "tlen": -30},
            ]
        else:
            fragment = [_read(rng, rng.choice([0, 0, 16, 16, 256, 512, 1024, 2064]), chrom, start)]
        rows += [row | {"qname": f"r{index}"} for row in fragment]
    rows = _sorted(rows, contigs)
    unplaced = dict.fromkeys(["chrom", "start", "end", "pos", "cigar", "oracle_aligned", "oracle_covered"])
    rows += [_read(rng, 4, "", 0) | unplaced | {"qname": f"u{n}", "mapq": 0} for n in range(rng.randrange(3))]
    return [row | {"sample": "AB"[source]} for row in rows]


def variants(rng: Random, contigs: tuple[str, ...], source: int) -> list[Row]:
    rows = [_variant(rng, chrom, SAMPLES_BY_SOURCE[source]) for chrom in _chroms(rng, contigs)]
    return _sorted(rows, contigs)


def split_alleles(row: Row) -> list[Row]:
    """Returns a record for each alternate allele, as `bcftools norm -m -` does."""
    records = []
    for number, allele in enumerate(row["alt"] or [], 1):
        renumber = str.maketrans({str(other): str(int(other == number)) for other in range(4)})
        genotypes = {}
        for sample, call in row["genotypes"].items():
            depths = call["AD"][:1] + call["AD"][number : number + 1]
            genotypes[sample] = call | {"GT": call["GT"].translate(renumber), "AD": depths}
        info = row["info"] | {"AF": row["info"]["AF"] and [row["info"]["AF"][number - 1]]}
        records.append(row | {"alt": [allele], "info": info, "genotypes": genotypes})
    return records or [row]


def features(rng: Random, contigs: tuple[str, ...], _source: int) -> list[Row]:
    rows = []
    for index, chrom in enumerate(_chroms(rng, contigs)):
        start = _start(rng)
        attributes = {
            "ID": f"g{index}",
            "level": _nullable(rng, str(rng.choice([1, 2, 9, 10, 100]))),
            "tpm": _nullable(rng, str(_float(rng))),
        }
        rows.append(
            {
                "chrom": chrom,
                "start": start,
                "end": start + rng.choice([1, 5, 10, 10, 20, 40]),
                "name": _nullable(rng, rng.choice(WORDS)),
                "score": _nullable(rng, _float(rng)),
                "strand": _nullable(rng, rng.choice("+-")),
                "type": rng.choice(["gene", "exon"]),
                "phase": _nullable(rng, rng.randrange(3)),
                "attributes": {key: value for key, value in attributes.items() if value},
            }
        )
    return _sorted(rows + rng.sample(rows, 2), contigs)


def insertions(rng: Random, contigs: tuple[str, ...], source: int) -> list[Row]:
    """Returns features of which about half have zero length."""
    return [row | {"end": row[rng.choice(["start", "end"])]} for row in features(rng, contigs, source)]


def spans(rng: Random, contigs: tuple[str, ...], source: int) -> list[Row]:
    """Returns unsorted intervals, of which one is NULL."""
    rows = features(rng, contigs, source)
    rows.append(rows[0] | dict.fromkeys(["chrom", "start", "end"]))
    rng.shuffle(rows)
    return rows


def numbers(rng: Random, _contigs: tuple[str, ...], _source: int) -> list[Row]:
    return [
        {
            "id": index,
            "tiny": _nullable(rng, rng.choice([-127, -1, 0, 1, 2, 100, 127])),
            "small": _nullable(rng, rng.choice([-300, 0, 2, 5, 20, 32767])),
            "medium": _nullable(rng, rng.choice([-7, 0, 1, 10, 60, 100_000])),
            "ratio": _nullable(rng, _float(rng) - 2),
            "word": _nullable(rng, rng.choice([*WORDS, "", "Ünï"])),
            "ok": _nullable(rng, rng.random() < 0.5),
        }
        for index in range(rng.randint(3, 15))
    ]


def people(rng: Random, _contigs: tuple[str, ...], _source: int) -> list[Row]:
    rows = [{"Sample": sample, "Age": rng.randrange(70), "weight": _float(rng)} for sample in "ABC"]
    return [*rows, {"Sample": "D", "Age": None, "weight": None}]


def _read(rng: Random, flag: int, chrom: str, start: int) -> Row:
    cigar = rng.choice(CIGARS)
    end, bases = start, 0
    aligned: list[int] = []
    covered: list[int] = []
    for digits, operation in re.findall(r"(\d+)(\D)", cigar):
        length = int(digits)
        aligned += range(end, end + length) if operation == "M" else []
        covered += range(end, end + length) if operation in "MD" else []
        end += length if operation in "MDN" else 0
        bases += length if operation in "MIS" else 0
    return {
        "flag": flag,
        "chrom": chrom,
        "start": start,
        "end": end,
        "pos": start + 1,
        "mapq": rng.choice([0, 1, 20, 30, 60, 60, 255]),
        "cigar": cigar,
        "mate_chrom": None,
        "mate_pos": None,
        "tlen": 0,
        "seq": "".join(rng.choices("ACGT", k=bases)),
        "qual": "".join(rng.choices("#5I", k=bases)),
        "tags": {"NM": _nullable(rng, rng.randrange(4)), "XW": _nullable(rng, rng.choice(WORDS))},
        "oracle_aligned": aligned,
        "oracle_covered": covered,
    }


def _variant(rng: Random, chrom: str, samples: tuple[str, ...]) -> Row:
    start = _start(rng)
    ref = SEQUENCE[start : start + rng.choice([1, 1, 1, 3])]
    alleles = [base for base in "ACGT" if base != ref] if len(ref) == 1 else [ref[0]]
    alt = rng.sample([*alleles, ref + "T"], rng.choice([0, 1, 1, 1, 1, 2, 2, 2]))
    if alt and rng.random() < 0.2:
        alt.append(rng.choice(["<NON_REF>", "<*>", "*"]))
    return {
        "chrom": chrom,
        "start": start,
        "end": start + len(ref),
        "pos": start + 1,
        "id": _nullable(rng, rng.choice(WORDS)),
        "ref": ref,
        "alt": alt or None,
        "qual": _nullable(rng, _float(rng)),
        "filter": _nullable(rng, rng.choice(["PASS", "low"])),
        "info": {
            "DP": _nullable(rng, rng.choice([0, 5, 30, 100_000])),
            "AF": _nullable(rng, [rng.randrange(9) / 8 for _ in alt] or None),
            "CSQ": _nullable(rng, rng.choices(WORDS, k=rng.randint(1, 3))),
            "DB": rng.random() < 0.5,
        },
        "genotypes": {sample: _call(rng, len(alt) + 1) for sample in samples},
    }


def _call(rng: Random, alleles: int) -> Row:
    depths = rng.choices([0, 0, 2, 5, 20], k=alleles)
    genotype = rng.choice("/|").join(rng.choices("0123"[:alleles] * 3 + ".", k=2))
    # A list field that is `.` has one missing element.
    return {"GT": genotype, "DP": _nullable(rng, sum(depths)), "AD": _nullable(rng, depths) or [None]}


def _chroms(rng: Random, contigs: tuple[str, ...]) -> list[str]:
    weights = [6, 2, 1, rng.choice([0, 0, 2])]
    return [*contigs[:COMMON_CONTIGS], *rng.choices(contigs, weights, k=rng.randint(4, 14))]


def _sorted(rows: list[Row], contigs: tuple[str, ...]) -> list[Row]:
    return sorted(rows, key=lambda row: (contigs.index(row["chrom"]), row["start"]))


def _start(rng: Random) -> int:
    return rng.randrange(0, 100, rng.choice([1, 5, 5]))


def _float(rng: Random) -> float:
    return rng.choice([0.0, 0.25, 1.0, 2.0, 9.5, 20.0, 120.125])


def _nullable(rng: Random, value: Any) -> Any:
    return None if rng.random() < 0.2 else value
