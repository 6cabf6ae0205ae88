"""Python values as the parameters of a statement. Values never become a part of its text."""

from __future__ import annotations

import datetime
import json
import math
import os
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, TypeAlias

from . import _native
from .errors import ProgrammingError

Parameters: TypeAlias = Sequence[Any] | Mapping[str, Any]

# The rows of `executemany` that one INSERT takes.
_ROWS_AT_ONCE = 1000


def bind(text: str, parameters: Parameters | None) -> tuple[str, str]:
    """Returns a statement whose parameters are all numbers, strings, booleans or NULL, and these as JSON."""
    if parameters is None:
        return text, "[]"
    values: list[object] = []
    tokens = _native.tokens(text)
    bound = _substitute(text, tokens, parameters, values)
    # Errors show the user's own text where the engine can take that.
    if not isinstance(parameters, Mapping) and all(map(_is_plain, parameters)):
        return text, json.dumps(list(parameters))
    return bound, json.dumps(values)


def bind_many(text: str, rows: Iterable[Parameters]) -> Iterator[tuple[str, str]]:
    """As `bind` for each row; the rows of `INSERT … VALUES (…)` share statements."""
    tokens = _native.tokens(text)
    while tokens and tokens[-1][1] == ";":
        tokens.pop()
    words = [word.upper() for _, word, _ in tokens]
    first = words.index("VALUES") + 1 if "VALUES" in words else 0
    depths = [
        words[first:end].count("(") - words[first:end].count(")") for end in range(first + 1, len(words) + 1)
    ]
    is_one_row = first > 0 and depths[-1:] == [0] and 0 not in depths[:-1]
    if words[:1] != ["INSERT"] or not is_one_row or "SELECT" in words or "WITH" in words:
        yield from (bind(text, row) for row in rows)
        return
    head, group = text[: tokens[first][2]], text[tokens[first][2] : tokens[-1][2] + 1]
    tokens = _native.tokens(group)
    for some in _alike(rows):
        values: list[object] = []
        yield head + ",\n".join([_substitute(group, tokens, row, values) for row in some]), json.dumps(values)


def _alike(rows: Iterable[Parameters]) -> Iterator[list[Parameters]]:
    """Groups consecutive rows with one type in each column: VALUES would convert the others to a common one."""
    some: list[Parameters] = []
    known: dict[object, type] = {}
    for row in rows:
        cells = row.items() if isinstance(row, Mapping) else enumerate(row)
        types: dict[object, type] = {key: type(value) for key, value in cells if value is not None}
        if len(some) == _ROWS_AT_ONCE or any(known.get(key, own) is not own for key, own in types.items()):
            yield some
            some, known = [], {}
        some.append(row)
        known |= types
    if some:
        yield some


def _substitute(
    text: str, tokens: list[tuple[bool, str, int]], parameters: Parameters, values: list[object]
) -> str:
    if isinstance(parameters, str | bytes) or not hasattr(parameters, "__getitem__"):
        raise ProgrammingError("parameters must be a list, a tuple or a dict: [value] for one")
    given: dict[str, Any] = (
        {f"${name}": value for name, value in parameters.items()}
        if isinstance(parameters, Mapping)
        else {f"${number}": value for number, value in enumerate(parameters, 1)}
    )
    pieces, end, questions, before = [], 0, 0, ""
    written: dict[tuple[str, bool], str] = {}
    for is_parameter, word, start in tokens:
        if is_parameter:
            questions += word == "?"
            name = f"${questions}" if word == "?" else word
            if name not in given:
                raise ProgrammingError(f"parameter {name} has no value")
            # A repeated parameter stays one expression, as GROUP BY needs.
            key = name, before.upper() == "IN"
            if key not in written:
                written[key] = _expression(given[name], values, key[1])
            pieces += [text[end:start], written[key].ljust(len(word))]
            end = start + len(word)
        before = word
    used = len({name for name, _ in written})
    if used < len(given) and not isinstance(parameters, Mapping):
        raise ProgrammingError(f"the statement has {used} parameters, and {len(given)} values were given")
    return "".join(pieces) + text[end:]


def _is_plain(value: object) -> bool:
    if type(value) is int:
        return -(2**63) <= value < 2**63
    return (
        math.isfinite(value) if isinstance(value, float) else value is None or isinstance(value, bool | str)
    )


def _expression(value: Any, values: list[object], is_after_in: bool = False) -> str:
    """Appends plain values, and returns the expression that makes `value` of them."""

    def plain(value: object) -> str:
        values.append(value)
        return f"${len(values)}"

    pandas = sys.modules.get("pandas")
    if pandas and (value is pandas.NA or value is pandas.NaT):
        value = None
    if getattr(getattr(value, "dtype", None), "kind", None) == "M" and type(value).__module__ == "numpy":
        # With nanoseconds, NumPy gives its times as integers.
        value = value.astype("datetime64[us]")
    for convert in ("tolist", "to_list", "to_pylist", "as_py"):
        if hasattr(value, convert):
            value = getattr(value, convert)()
    if _is_plain(value):
        return plain(value)
    match value:
        case list() | tuple() | set() | frozenset() | range():
            elements = ", ".join([_expression(element, values) for element in value])
            return f"({elements or 'SELECT NULL WHERE false'})" if is_after_in else f"[{elements}]"
        case bytes() | bytearray() | memoryview():
            return f"decode({plain(value.hex())}, 'hex')"
        case os.PathLike():
            return plain(os.fspath(value))
        case int() if _is_plain(int(value)):
            return plain(int(value))
        case int() | Decimal() if Decimal(value).is_finite():
            digits = f"{Decimal(value):f}"
            return f"CAST({plain(digits)} AS DECIMAL(38, {len(digits.partition('.')[2])}))"
        case float() | Decimal():
            return f"CAST({plain(str(float(value)))} AS DOUBLE)"
        case datetime.datetime():
            return f"CAST({plain(value.isoformat())} AS {'TIMESTAMPTZ' if value.tzinfo else 'TIMESTAMP'})"
        case datetime.date():
            return f"CAST({plain(value.isoformat())} AS DATE)"
        case datetime.time():
            return f"CAST({plain(value.isoformat())} AS TIME)"
    raise ProgrammingError(f"a value of type {type(value).__name__} cannot be a parameter")
