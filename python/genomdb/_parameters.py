"""The parameters of a statement. They become literals, so they may stand wherever a literal may."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from itertools import accumulate
from numbers import Real
from typing import Any, TypeAlias

from ._library import native
from ._text import literal, plain
from .errors import ProgrammingError

Parameters: TypeAlias = Sequence[Any] | Mapping[str, Any]
_Tokens: TypeAlias = list[tuple[bool, str, int]]

# The characters after which `executemany` begins another INSERT; a statement may have 1 MiB.
_LENGTH_MAX = 100_000
# The words after which a list stands in parentheses.
_BEFORE_LISTS = (["IN"], ["SAMPLES"], ["INTERSECTS", "ANY"])


def bind(text: str, parameters: Parameters | None) -> str:
    return text if parameters is None else _substitute(text, native.tokens(text), parameters)


def bind_many(text: str, rows: Iterable[Parameters]) -> Iterator[str]:
    """As `bind` for each row; the rows of `INSERT … VALUES (…)` share statements."""
    rows = _without_gaps(rows)
    tokens = [token for token in native.tokens(text) if token[1] != ";"]
    words = [word.upper() for _, word, _ in tokens]
    first = words.index("VALUES") + 1 if "VALUES" in words else 0
    depths = list(accumulate((word == "(") - (word == ")") for word in words[first:]))
    is_one_row = first > 0 and depths[-1:] == [0] and 0 not in depths[:-1]
    if (
        words[:1] != ["INSERT"]
        or not is_one_row
        or "SELECT" in words
        or "WITH" in words
        or "REPLACE" in words[:3]
    ):
        yield from (bind(text, row) for row in rows)
        return
    head, group = text[: tokens[first][2]], text[tokens[first][2] : tokens[-1][2] + 1]
    tokens, length = native.tokens(group), 0
    groups: list[str] = []
    known: dict[object, type] = {}
    for row in rows:
        bound = _substitute(group, tokens, row)
        # VALUES would convert the values of a column to a common type.
        types: dict[object, type] = {
            name: type(value) for name, value in _named(row).items() if value is not None
        }
        if length > _LENGTH_MAX or any(known.get(name, own) is not own for name, own in types.items()):
            yield head + ",\n".join(groups)
            groups, known, length = [], {}, 0
        groups.append(bound)
        known, length = known | types, length + len(bound)
    if groups:
        yield head + ",\n".join(groups)


def _without_gaps(rows: Iterable[Parameters]) -> Iterator[Parameters]:
    """pandas marks any missing value as NaN. It stays a number only for a parameter that has other numbers."""
    is_numeric: dict[str, bool] = {}
    # A row with a NaN waits until the parameter has had another value.
    waiting: deque[tuple[Parameters, dict[str, Any]]] = deque()

    def take() -> Parameters:
        row, values = waiting.popleft()
        own = {
            name[1:]: None if _is_nan(it) and not is_numeric.get(name) else it for name, it in values.items()
        }
        return own if isinstance(row, Mapping) else list(own.values())

    for row in rows:
        values = _named(row)
        waiting.append((row, values))
        for name, value in values.items():
            if value is not None and not _is_nan(value):
                is_numeric[name] = isinstance(value, Real | Decimal) and not isinstance(value, bool)
        while waiting and all(name in is_numeric for name, it in waiting[0][1].items() if _is_nan(it)):
            yield take()
    while waiting:
        yield take()


def _is_nan(value: object) -> bool:
    return isinstance(value, float) and math.isnan(value)


def _named(parameters: Parameters) -> dict[str, Any]:
    if isinstance(parameters, Mapping):
        return {f"${name}": value for name, value in parameters.items()}
    if isinstance(parameters, str | bytes) or not hasattr(parameters, "__getitem__"):
        raise ProgrammingError("parameters must be a list, a tuple or a dict: [value] for one")
    return {f"${number}": value for number, value in enumerate(parameters, 1)}


def _substitute(text: str, tokens: _Tokens, parameters: Parameters) -> str:
    given, used = _named(parameters), set()
    pieces, end, questions = [], 0, 0
    for index, (is_parameter, word, start) in enumerate(tokens):
        if not is_parameter:
            continue
        questions += word == "?"
        name = f"${questions}" if word == "?" else word
        if name not in given:
            raise ProgrammingError(f"parameter {name} has no value")
        used.add(name)
        before = [word.upper() for _, word, _ in tokens[max(index - 3, 0) : index]]
        # The spaces keep the literal from joining its neighbours, as in E'…'.
        pieces += [text[end:start], f" {_written(plain(given[name]), before)} "]
        end = start + len(word)
    if len(used) < len(given) and not isinstance(parameters, Mapping):
        raise ProgrammingError(
            f"the statement has {len(used)} parameters, and {len(given)} values were given"
        )
    return "".join(pieces) + text[end:]


def _written(value: object, before: list[str]) -> str:
    is_enclosed = before[-1:] == ["("]
    before = before[:-1] if is_enclosed else before
    if not isinstance(value, list) or all(before[-len(words) :] != words for words in _BEFORE_LISTS):
        return literal(value)
    elements = ", ".join(map(literal, value)) or "SELECT NULL WHERE false"
    return elements if is_enclosed else f"({elements})"
