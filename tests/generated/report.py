"""Counts of a run, and its failures by kind and generator, each kind with its shortest example."""

import re
from collections import Counter
from dataclasses import dataclass, field

from checks import Mismatch, Trial


@dataclass(frozen=True)
class Failure:
    index: int
    generator: str
    check: str
    statement: str
    message: str


@dataclass
class Report:
    queries: int = 0
    statements: int = 0
    non_empty: int = 0
    comparisons: Counter[str] = field(default_factory=Counter)
    failures: dict[str, list[Failure]] = field(default_factory=dict)

    def count(self, trial: Trial, compared: bool) -> None:
        self.queries += 1
        self.statements += len(trial.statements)
        self.non_empty += bool(trial.rows)
        if compared:
            self.comparisons[trial.check] += 1

    def fail(self, index: int, generator: str, trial: Trial, error: Exception) -> None:
        message = " ".join(str(error).split())
        if isinstance(error, Mismatch):
            kind = (
                f"difference in {generator}, {'differential' if trial.check == 'duckdb' else 'equivalence'}"
            )
        else:
            # Without columns, paths and numbers, the messages of one fault begin alike.
            kind = (
                "error " + re.sub(r'".*?"|\(.*|t\d+\.\w+|/\S+|[\d.]+', "_", message).removeprefix("_ ")[:70]
            )
        statement = trial.statements[-1].replace(f"{trial.directory}/", "")
        self.failures.setdefault(kind, []).append(Failure(index, generator, trial.check, statement, message))

    def passed(self) -> bool:
        return bool(self.comparisons) and not self.failures

    def print(self, examples: int) -> None:
        for kind, failures in sorted(self.failures.items()):
            print(f"\n{len(failures)} x {kind}")
            print("  " + _counts(Counter(f"{each.generator}/{each.check}" for each in failures), 6))
            for failure in sorted(failures, key=lambda each: len(each.statement))[:examples]:
                print(f"  query {failure.index}: {failure.statement}\n    {failure.message[:300]}")
        print(f"\n{self.queries} queries, {self.statements} statements, {self.non_empty} non-empty results")
        print(f"{self.comparisons.total()} compared: {_counts(self.comparisons, len(self.comparisons))}")
        print(f"{sum(map(len, self.failures.values()))} failed")


def _counts(counts: Counter[str], shown: int) -> str:
    rest = ", …" if len(counts) > shown else ""
    return ", ".join(f"{name} {count}" for name, count in counts.most_common(shown)) + rest
