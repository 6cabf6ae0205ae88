"""Replaces random literals of a query by parameters."""

import random
import re

Value = int | float | str | bool | list["Value"] | None

_STRING = r"'(?:[^']|'')*'"
# A list of whole numbers or of strings, which becomes one parameter.
_LIST = rf"(?<!NOT )IN \((?:\d+(?:, \d+)+|{_STRING}(?:, {_STRING})+)\)"
_TOKEN = re.compile(rf"""{_LIST}|{_STRING}|"[^"]*"|\d+(?:\.\d*)?(?:e[-+]?\d+)?|\w+""")
# The text before a literal that is syntax, and no value: a position, a file, a part of a type or of a typed literal.
_SYNTAX = re.compile(
    r"(\bBY( \d+[A-Z ]*,)*|\b(DATE|TIME|TIMESTAMP|TIMESTAMPTZ|INTERVAL|FROM|JOIN|ESCAPE|IS|IS NOT)|DECIMAL\((\d+,)?) ?$"
)


def with_parameters(rng: random.Random, sql: str, takes_lists: bool) -> tuple[str, list[Value]]:
    """Returns the query with `$1`, `$2`, …, and their values."""
    values: list[Value] = []
    share = rng.choice([0.2, 0.5, 1])

    def parameter(value: Value) -> str:
        values.append(value)
        return f"${len(values)}"

    def replace(token: re.Match[str]) -> str:
        if token[0].startswith("IN ("):
            if not takes_lists or "PIVOT" in sql or rng.random() < 0.5:
                return "IN " + _TOKEN.sub(lambda own: parameter(_value(own[0])), token[0][3:])
            return f"= ANY ({parameter([_value(own) for own in _TOKEN.findall(token[0][3:])])})"
        value = _value(token[0])
        is_key = sql.startswith(": ", token.end())
        if value is None or is_key or rng.random() > share or _SYNTAX.search(sql[: token.start()][-200:]):
            return token[0]
        return parameter(value)

    return _TOKEN.sub(replace, sql), values


def _value(token: str) -> Value:
    if token.startswith("'"):
        return token[1:-1].replace("''", "'")
    if token[0].isdigit():
        return int(token) if token.isdigit() else float(token)
    return {"TRUE": True, "FALSE": False}.get(token.upper())
