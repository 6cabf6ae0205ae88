"""General ways to compare what a tool and GenomDB return for a task. Each returns how many items were equal."""

import math
import shlex
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from page import Task
from programs import Row, Shell


@dataclass(frozen=True)
class Sides:
    """Runs either side of a task."""

    shell: Shell
    task: Task

    def printed(self, pipe: str = "") -> str:
        """Runs the tool, and returns its output, which may first go through a pipe."""
        return self.shell.run(self.task.command + pipe)

    def rows(self) -> list[Row]:
        """Runs GenomDB, and returns the rows of the result."""
        return self.shell.query(self.task.equivalent)

    def written(self, extension: str) -> str:
        """Runs GenomDB, and returns the name of a file that holds the result, or that the statement wrote."""
        name, equivalent = f"out.{extension}", self.task.equivalent
        if equivalent.startswith("genomdb "):
            self.shell.run(equivalent if name in equivalent else f"{equivalent} > {name}")
        elif f"'{name}'" in equivalent:
            self.shell.query(equivalent)
        else:
            self.shell.run(f"genomdb query --output {name} {shlex.quote(equivalent)}")
        return name


Comparison = Callable[[Sides], int]


def is_same(own: Any, other: Any) -> bool:
    """Compares a value with a peer's, and numbers to the six digits that the peers print."""
    if own is None:
        return other in (None, ".", "nan", "NA", "-inf")
    if isinstance(own, float) and other not in (None, "."):
        return math.isclose(own, float(other), rel_tol=2e-5, abs_tol=1e-300)
    return str(own) == str(other)


def is_same_row(own: Sequence[Any], other: Sequence[Any]) -> bool:
    return len(own) == len(other) and all(map(is_same, own, other))


def same(ours: dict[Any, Any], theirs: dict[Any, Any]) -> int:
    """Compares rows by their keys."""
    assert theirs, "the peer has found nothing"
    assert ours.keys() == theirs.keys(), f"only one has {sorted(ours.keys() ^ theirs.keys())[:5]}"
    for key, expected in theirs.items():
        assert is_same_row(ours[key], expected), f"{key}: {ours[key]} is not {expected}"
    return len(theirs)


def same_table(
    ours: Iterable[Sequence[Any]], theirs: Iterable[Sequence[Any]], is_ordered: bool = False
) -> int:
    """Compares rows without keys, so that a repeated row is compared each time."""

    def order(row: Sequence[Any]) -> list[str]:
        return [
            "." if cell is None else f"{cell:g}" if isinstance(cell, float) else str(cell) for cell in row
        ]

    own, other = (list(rows) if is_ordered else sorted(rows, key=order) for rows in (ours, theirs))
    assert any(cell not in ("", "0", 0) for row in other for cell in row), "the peer has found nothing"
    assert len(own) == len(other), f"{len(own)} rows are not {len(other)}"
    return same(dict(enumerate(own)), dict(enumerate(other)))


def same_rows(pipe: str = "cat", columns: str = "") -> Comparison:
    """Compares the rows with the tab-separated lines that the tool prints.

    Where a side has further columns, `pipe` extracts those of the tool, and `columns` names those of GenomDB.
    """

    def compare(sides: Sides) -> int:
        theirs = (line.split("\t") for line in sides.printed(f" | {pipe}").splitlines())
        ours = ([row[name] for name in columns.split() or row] for row in sides.rows())
        return same_table(ours, theirs)

    return compare


def same_file(extension: str, reader: str = "cat {}") -> Comparison:
    """Compares the lines that a command prints of the tool's file and of GenomDB's, which `{}` stands for."""

    def compare(sides: Sides) -> int:
        def read(name: str) -> list[list[str]]:
            return [[line] for line in sides.shell.run(reader.replace("{}", name)).splitlines()]

        name = f"out.{extension}"
        sides.printed("" if name in sides.task.command else f" > {name}")
        theirs = read(name)
        sides.shell.run("rm out.*")
        return same_table(read(sides.written(extension)), theirs, is_ordered=True)

    return compare


def same_as_duckdb(width: int | None = None) -> Comparison:
    """Compares the rows with those of DuckDB, or only their first columns."""

    def compare(sides: Sides) -> int:
        theirs = (row[:width] for row in sides.shell.duckdb(sides.task.command))
        return same_table((list(row.values())[:width] for row in sides.rows()), theirs)

    return compare


def same_file_as_duckdb(extension: str) -> Comparison:
    """Compares the files that both sides write, as DuckDB reads them."""

    def compare(sides: Sides) -> int:
        theirs = sides.shell.duckdb(f"{sides.task.command}; FROM 'out.{extension}'")
        sides.shell.run("rm out.*")
        return same_table(sides.shell.duckdb(f"FROM '{sides.written(extension)}'"), theirs, is_ordered=True)

    return compare
