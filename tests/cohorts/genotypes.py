"""Comparisons of VCF records, and of the analyses of their genotypes."""

import re
import statistics
from collections import defaultdict
from collections.abc import Iterable
from itertools import combinations
from typing import Any

from comparisons import Sides, same, same_table
from programs import Shell
from reports import same_as_plink_report

PLACEHOLDERS = ("<NON_REF>", "<*>", ".")


def records(text: str) -> Iterable[tuple[list[str], dict[str, dict[str, str]]]]:
    """Yields the fixed columns of each line of a VCF, and the fields of each sample that are not missing."""
    lines = [line.split("\t") for line in text.splitlines() if not line.startswith("##")]
    for line in lines[1:]:
        calls = (zip(line[8].split(":"), call.split(":"), strict=False) for call in line[9:])
        known = ({name: value for name, value in call if value.strip(".,") or name == "GT"} for call in calls)
        yield line[:8], dict(zip(lines[0][9:], known, strict=True))


def both_vcfs(sides: Sides) -> tuple[str, str]:
    """Returns GenomDB's VCF and the tool's, both as bcftools prints them."""
    theirs = sides.printed(" | bcftools view")
    return sides.shell.run(f"bcftools view {sides.written('vcf')}"), theirs


def same_vcf(sides: Sides, is_phased: bool = True) -> int:
    """Compares records, whatever their order and that of their INFO and FORMAT fields."""

    def read(text: str) -> Iterable[list[Any]]:
        for line, calls in records(text):
            for call in [] if is_phased else calls.values():
                call["GT"] = "/".join(sorted(re.split("[/|]", call["GT"])))
            fields = ((name, sorted(call.items())) for name, call in calls.items())
            yield [*line[:7], sorted(line[7].split(";")), *fields]

    ours, theirs = both_vcfs(sides)
    return same_table(read(ours), read(theirs))


def same_alleles(sides: Sides) -> int:
    """Compares the called alleles at variants, whatever the index of <NON_REF> and the limits of blocks are."""

    def read(text: str) -> dict[Any, Any]:
        found = {}
        for line, calls in records(text):
            alleles = [line[3], *line[4].split(",")]
            if real := sorted(set(alleles[1:]) - set(PLACEHOLDERS)):
                names = {str(number): allele for number, allele in enumerate(alleles)}
                spelled = (
                    [names.get(part, part) for part in re.split("([/|])", call["GT"])]
                    for call in calls.values()
                )
                found[(*line[:2], *real)] = list(zip(calls, spelled, strict=True))
        return found

    return same(*map(read, both_vcfs(sides)))


def same_kinship(sides: Sides) -> int:
    """Counts the variants of each pair from the calls: the NSNP of plink2 2.00a3.5 can be too high."""
    called: dict[str, set[int]] = defaultdict(set)
    autosomes = sides.shell.run("bcftools view -t ^X,Y,MT,chrX,chrY,chrM joint.vcf.gz")
    for number, (_, calls) in enumerate(records(autosomes)):
        for sample, call in calls.items():
            if "." not in call["GT"]:
                called[sample].add(number)
    rows = sides.rows()
    for row in rows:
        counted = len(called[row["sample1"]] & called[row["sample2"]])
        assert row.pop("variants") == counted, f"{row} does not have {counted} variants"
    return same_as_plink_report(sides, rows, "kin0", 2, "IID1 IID2 HETHET IBS0 KINSHIP", omitted="nan")


def same_association(sides: Sides) -> int:
    tests = ((line[2], re.search("PASSOC=([^;]+)", line[7])) for line, _ in records(sides.printed()))
    theirs = {name: [test[1]] for name, test in tests if test}
    return same({row["id"]: [row["p"]] for row in sides.rows() if row["id"] in theirs}, theirs)


def same_plink_files(sides: Sides) -> int:
    sides.printed()
    sides.written("bed")
    sides.shell.run(
        "test -s out.bim; for extension in bed bim fam; do cmp plink2.$extension out.$extension; done"
    )
    return (sides.shell.directory / "out.bed").stat().st_size


def same_genotypes(sides: Sides) -> int:
    sides.printed()
    theirs = records((sides.shell.directory / "plink2.vcf").read_text())
    return same(
        {
            row["id"]: [row["ref"], *row["alt"], *(call["GT"] for call in row["genotypes"].values())]
            for row in sides.rows()
        },
        {line[2]: [*line[3:5], *(call["GT"] for call in calls.values())] for line, calls in theirs},
    )


def same_linkage(shell: Shell) -> int:
    """Compares r² with the correlation of the dosages that bcftools reads."""
    variants = []
    for line, calls in records(shell.run("bcftools view joint.vcf.gz | awk '/^#/ || ++count <= 300'")):
        variants.append(
            (line, [None if "." in call["GT"] else call["GT"].count("1") for call in calls.values()])
        )
    expected = {}
    for (first, own), (second, other) in combinations(variants, 2):
        if first[0] == second[0] and int(second[1]) - int(first[1]) <= 500:
            both = [(a, b) for a, b in zip(own, other, strict=True) if a is not None and b is not None]
            columns = list(zip(*both, strict=True))
            if (
                all(len(set(column)) > 1 for column in columns)
                and (r2 := statistics.correlation(*columns) ** 2) >= 0.0101
            ):
                expected[tuple(sorted([first[2], second[2]]))] = [len(both), r2]
    names = {line[2] for line, _ in variants}
    rows = (
        row
        for row in shell.query("FROM ld(joint, distance => 500, min_r2 => 0.0101)")
        if {row["id1"], row["id2"]} <= names
    )
    return same(
        {tuple(sorted([row["id1"], row["id2"]])): [row["samples"], row["r2"]] for row in rows}, expected
    )
