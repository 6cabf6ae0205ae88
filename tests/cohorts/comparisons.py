"""For each task of the table in docs/tutorials/cohorts.md: whether the command and the statement have given the same."""

import math
import re
from collections import defaultdict
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from programs import Row, Shell

PLACEHOLDERS = ("<NON_REF>", "<*>", ".")


@dataclass(frozen=True)
class Outcome:
    shell: Shell
    # What the command printed, and the rows of the statement.
    printed: str
    rows: list[Row]


def same(ours: dict[Any, Any], theirs: dict[Any, Any]) -> int:
    """Compares tuples by their keys, and numbers to the six digits that the peers print; returns their count."""
    assert theirs, "the peer has found nothing"
    assert ours.keys() == theirs.keys(), f"only one has {sorted(ours.keys() ^ theirs.keys())[:5]}"
    for key, expected in theirs.items():
        for own, other in zip(ours[key], expected, strict=True):
            if own is None:
                is_same = other in (None, "nan", "NA", "-inf")
            elif isinstance(own, float):
                is_same = math.isclose(own, float(other), rel_tol=2e-5, abs_tol=1e-300)
            else:
                is_same = str(own) == str(other)
            assert is_same, f"{key}: {ours[key]} is not {expected}"
    return len(theirs)


def records(text: str) -> Iterable[tuple[list[str], dict[str, dict[str, str]]]]:
    """Yields the fixed columns of each line of a VCF, and the fields of each sample that are not missing."""
    lines = [line.split("\t") for line in text.splitlines() if not line.startswith("##")]
    for line in lines[1:]:
        calls = (zip(line[8].split(":"), call.split(":"), strict=False) for call in line[9:])
        known = ({name: value for name, value in call if value.strip(".,") or name == "GT"} for call in calls)
        yield line[:8], dict(zip(lines[0][9:], known, strict=True))


def same_vcf(outcome: Outcome) -> int:
    def read(text: str) -> dict[Any, Any]:
        return {
            (*line[:2], *line[3:5]): [
                line[2],
                line[6],
                sorted(line[7].split(";")),
                *((name, sorted(call.items())) for name, call in calls.items()),
            ]
            for line, calls in records(text)
        }

    return same(read(outcome.shell.run("bcftools view out.vcf")), read(outcome.printed))


def same_alleles(outcome: Outcome) -> int:
    """Compares the called alleles at variants, whatever the place of <NON_REF> and the limits of blocks are."""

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

    return same(read(outcome.shell.run("bcftools view out.vcf")), read(outcome.printed))


def same_report(file: str, keys: int, columns: str, omitted: str = "") -> Callable[[Outcome], int]:
    """Compares the rows with these columns of a report of plink2, of which the first are the key.

    The statement has no row where the last column is `omitted`.
    """

    def compare(outcome: Outcome) -> int:
        def keyed(rows: Iterable[list[Any]]) -> dict[Any, Any]:
            return {tuple(sorted(row[:keys])): row[keys:] for row in rows}

        theirs = ([row[name] for name in columns.split()] for row in outcome.shell.table(f"plink2.{file}"))
        return same(
            keyed(list(row.values()) for row in outcome.rows),
            keyed(row for row in theirs if row[-1] != omitted),
        )

    return compare


def same_kinship(outcome: Outcome) -> int:
    """Counts the variants of each pair from the calls: the NSNP of plink2 2.00a3.5 can be too high."""
    called: dict[str, set[int]] = defaultdict(set)
    autosomes = outcome.shell.run("bcftools view -t ^X,Y,MT,chrX,chrY,chrM all.vcf.gz")
    for number, (_, calls) in enumerate(records(autosomes)):
        for sample, call in calls.items():
            if "." not in call["GT"]:
                called[sample].add(number)
    for row in outcome.rows:
        counted = len(called[row["sample1"]] & called[row["sample2"]])
        assert row.pop("variants") == counted, f"{row} does not have {counted} variants"
    return same_report("kin0", 2, "IID1 IID2 HETHET IBS0 KINSHIP", omitted="nan")(outcome)


def same_association(outcome: Outcome) -> int:
    tests = ((line[2], re.search("PASSOC=([^;]+)", line[7])) for line, _ in records(outcome.printed))
    theirs = {name: [test[1]] for name, test in tests if test}
    return same({row["id"]: [row["p"]] for row in outcome.rows if row["id"] in theirs}, theirs)


def same_mendel_errors(outcome: Outcome) -> int:
    return same(
        {row["id"]: [] for row in outcome.rows}, {line[2]: [] for line, _ in records(outcome.printed)}
    )


def same_carriers(outcome: Outcome) -> int:
    theirs: dict[Any, Any] = {tuple(line.split()): [] for line in outcome.printed.splitlines()}
    return same({(row["id"], row["sample"]): [] for row in outcome.rows}, theirs)


def same_plink_files(outcome: Outcome) -> int:
    outcome.shell.run("for extension in bed bim fam; do cmp plink2.$extension out.$extension; done")
    return (outcome.shell.directory / "out.bed").stat().st_size


def same_genotypes(outcome: Outcome) -> int:
    theirs = records((outcome.shell.directory / "plink2.vcf").read_text())
    return same(
        {
            row["id"]: [row["ref"], *row["alt"], *(call["GT"] for call in row["genotypes"].values())]
            for row in outcome.rows
        },
        {line[2]: [*line[3:5], *(call["GT"] for call in calls.values())] for line, calls in theirs},
    )


COMPARISONS: dict[str, Callable[[Outcome], int]] = {
    "merge": same_vcf,
    "merge, absent is reference": same_vcf,
    "merge gVCFs": same_alleles,
    "some samples": same_vcf,
    "mask calls": same_vcf,
    "carriers": same_carriers,
    "allele frequencies": same_report("afreq", 1, "ID ALT_FREQS OBS_CT"),
    "of some samples": same_report("afreq", 1, "ID ALT_FREQS"),
    "genotype counts": same_report("gcount", 1, "ID HOM_REF_CT HET_REF_ALT_CTS TWO_ALT_GENO_CTS MISSING_CT"),
    "Hardy-Weinberg": same_report("hardy", 1, "ID P"),
    "sample counts": same_report(
        "scount", 1, "IID HOM_REF_CT DIPLOID_TRANSITION_CT DIPLOID_TRANSVERSION_CT DIPLOID_SINGLETON_CT"
    ),
    "heterozygous calls": same_report("scount", 1, "IID HET_CT", omitted="0"),
    "missing calls": same_report("smiss", 1, "IID MISSING_CT OBS_CT"),
    "kinship": same_kinship,
    "polygenic score": same_report("sscore", 1, "IID SCORE1_SUM"),
    "cases and controls": same_association,
    "Mendel errors": same_mendel_errors,
    "to PLINK": same_plink_files,
    "from PLINK": same_genotypes,
    "drop a sample": same_vcf,
}
