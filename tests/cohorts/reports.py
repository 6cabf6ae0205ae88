"""Comparisons with the reports of samtools, bcftools and plink2, each of which has a layout of its own."""

import re
from collections.abc import Iterable
from typing import Any

from comparisons import Comparison, Sides, same, same_table


def same_header(sides: Sides) -> int:
    theirs = ([line] for line in sides.printed().splitlines())
    return same_table(([row["line"]] for row in sides.rows()), theirs, is_ordered=True)


def same_flagstat(sides: Sides) -> int:
    lines = (line.split("\t") for line in sides.printed().splitlines() if not line.endswith("%"))
    theirs = ([name.partition(" (QC")[0], passed, failed] for passed, failed, name in lines)
    return same_table((list(row.values()) for row in sides.rows()), theirs, is_ordered=True)


def same_read_stats(sides: Sides) -> int:
    """Compares the section SN, rounded as samtools prints it. Each side has one line that the other lacks."""
    theirs = dict(re.findall(r"^SN\t(.*):\t(\S+)", sides.printed(), re.MULTILINE))
    ours = {row["name"]: row["value"] for row in sides.rows()}
    del theirs["is sorted"], ours["primary reads without bases"]
    for name, value in theirs.items():
        if re.fullmatch(r"\d+\.\d", value):
            ours[name] = round(ours[name], 1)
    return same_table(ours.items(), theirs.items(), is_ordered=True)


def same_pileup(sides: Sides) -> int:
    theirs = []
    for line in sides.printed().splitlines():
        contig, position, _, _, column, _ = line.split("\t")
        # `^` precedes a mapping quality, and a number the bases of an indel.
        first, *indels = re.split(r"[+-](\d+)", re.sub(r"\^.", "", column).upper())
        bases = first + "".join(
            rest[int(size) :] for size, rest in zip(indels[::2], indels[1::2], strict=True)
        )
        theirs.append([contig, position, *map(bases.count, "ACGT")])
    return same_table((list(row.values()) for row in sides.rows()), theirs)


def same_variant_counts(sides: Sides) -> int:
    theirs = re.findall(
        r"^(?:SN\t0\tnumber of (?:records|SNPs|indels):|TSTV\t0)\t(\d+)", sides.printed(), re.MULTILINE
    )
    return same_table((list(row.values()) for row in sides.rows()), [theirs])


def same_as_plink_report(
    sides: Sides, rows: list[dict[str, Any]], file: str, keys: int, columns: str, omitted: str
) -> int:
    def keyed(rows: Iterable[list[Any]]) -> dict[Any, Any]:
        return {tuple(sorted(row[:keys])): row[keys:] for row in rows}

    sides.printed()
    theirs = ([row[name] for name in columns.split()] for row in sides.shell.table(f"plink2.{file}"))
    return same(keyed(list(row.values()) for row in rows), keyed(row for row in theirs if row[-1] != omitted))


def same_report(file: str, columns: str, omitted: str = "") -> Comparison:
    """Compares the rows with these columns of a report of plink2, of which the first is the key.

    The statement has no row where the last column is `omitted`.
    """
    return lambda sides: same_as_plink_report(sides, sides.rows(), file, 1, columns, omitted)
