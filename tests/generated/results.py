"""Query results and errors, and their comparison."""

from collections import Counter
from collections.abc import Iterable
from decimal import Decimal
from typing import Any

Rows = list[tuple[Any, ...]]


class QueryError(Exception):
    """A statement failed in GenomDB or in the oracle."""

    def __init__(self, message: object, span: range | None = None) -> None:
        super().__init__(message)
        # The offsets of the bytes that the error underlines.
        self.span = span

    def arithmetic_cause(self) -> str | None:
        """Returns the cause if a valid query may fail for it. Neither engine has a code for these."""
        return next((cause for cause in ("overflow", "by zero") if cause in str(self).lower()), None)


def normalized(rows: Iterable[Iterable[Any]]) -> Rows:
    """Returns hashable rows in which numbers compare by value, and fractions to 11 significant digits."""
    return [tuple(map(_value, row)) for row in rows]


def difference(actual: Rows, expected: Rows, ordered: bool = False) -> str | None:
    """Describes how two results differ as multisets or, if `ordered`, as sequences."""
    if actual == expected:
        return None
    surplus, missing = Counter(actual) - Counter(expected), Counter(expected) - Counter(actual)
    if not surplus and not missing:
        return f"order {actual[:4]}, expected {expected[:4]}" if ordered else None
    counts = f"{len(actual)} rows, expected {len(expected)}"
    return f"{counts}; surplus {list(surplus)[:3]}, missing {list(missing)[:3]}"


def _value(value: Any) -> Any:
    if value is None or isinstance(value, (int, str)):
        return value
    if isinstance(value, (float, Decimal)):
        return int(value) if float(value).is_integer() else f"{float(value):.11g}"
    return tuple(map(_value, value.items() if isinstance(value, dict) else value))
