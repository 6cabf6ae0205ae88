"""Dates, timestamps with and without a zone, and their arithmetic, computed from the integers of any table."""

import selects
from differences import in_session_zone
from expressions import expand
from relations import table
from scope import Choices, Query, Relation, Scope

# Ends of months, a leap day, and the nights in which Europe and America change their clocks.
_DATES = ["2024-02-29", "2024-01-31", "2023-12-31", "2024-03-31", "2024-10-26", "1969-12-31"]
_TIMESTAMPS = ["2024-01-31 23:59:59.5", "2024-03-30 12:00:00", "2024-03-10 09:30:00", "1969-07-20 20:17:40"]
_ZONED = ["2024-03-31 00:30:00+00:00", "2024-03-31 03:30:00+02:00", "2024-11-03 01:30:00-08:00"]
_TOKENS = {
    "step": [
        "INTERVAL '1 day'",
        "INTERVAL '36 hours'",
        "INTERVAL '1 month'",
        "INTERVAL 1 YEAR",
        "INTERVAL 90 SECOND",
    ],
    "zone": ["'UTC'", "'Europe/Berlin'", "'America/Los_Angeles'", "'Asia/Kolkata'"],
    "unit": ["'year'", "'quarter'", "'month'", "'week'", "'day'", "'hour'"],
    "day_part": ["year", "quarter", "month", "week", "day", "dayofweek", "dayofyear"],
    "sign": ["+", "-"],
    "compare": ["=", "<>", "<", "<=", ">", ">="],
}
_PRODUCTIONS = {
    "date": ["({date} {sign} {days})", "CAST({timestamp} AS DATE)", "greatest({date}, {date})"],
    "timestamp": [
        "({timestamp} {sign} {step})",
        "({date} {sign} INTERVAL ({days}) HOUR)",
        "({timestamp} {sign} {days} * INTERVAL '36 hours')",
        "CAST({date} AS TIMESTAMP)",
        "CAST({date} {sign} {step} AS TIMESTAMP)",
        "({zoned} AT TIME ZONE {zone})",
        "date_trunc({unit}, {timestamp})",
        "coalesce({timestamp}, {timestamp})",
    ],
    "zoned": [
        "least({zoned}, {zoned})",
        in_session_zone("date_trunc('day', {timestamp}) AT TIME ZONE {zone}"),
    ],
    "int": [
        "CAST({day_part}({date}) AS BIGINT)",
        "CAST({day_part}({timestamp}) AS BIGINT)",
        "CAST(hour({timestamp}) AS BIGINT)",
        "CAST(extract(minute FROM {timestamp}) AS BIGINT)",
        "CAST(hour({zoned}) AS BIGINT)",
        "({date} - {date})",
        "date_diff({unit}, {date}, {date})",
        "date_diff({unit}, {timestamp}, {timestamp})",
        "CAST(extract(day FROM {timestamp} - {timestamp}) AS BIGINT)",
        "CAST(hour({timestamp} - {timestamp}) AS BIGINT)",
    ],
    "text": ["CAST({date} AS TEXT)", "strftime({timestamp}, '%Y-%m-%d %H:%M:%S')"],
    "bool": [
        "({date} {compare} {date})",
        "({date} {compare} {timestamp})",
        "({timestamp} {compare} {timestamp})",
        "({zoned} {compare} {zoned})",
        "({zoned} {compare} {timestamp})",
        "({timestamp} - {timestamp} {compare} {step})",
        "({zoned} - {zoned} {compare} {step})",
        "({date} + {step} {compare} {timestamp})",
    ],
}
_LITERALS = {
    "date": ("DATE", _DATES),
    "timestamp": ("TIMESTAMP", _TIMESTAMPS),
    "zoned": ("TIMESTAMPTZ", _ZONED),
}


def query(rng: Choices) -> Query:
    """Selects from a table of values that are computed from times."""
    scope = selects.filtered(rng, table(rng).scope(rng))
    columns = {type_: _Fields(rng, scope, rng.depth + 1)[type_] for type_ in ("int", "text", "bool")}
    items = ", ".join(f"{value} AS {type_}_value" for type_, value in columns.items())
    terms = {type_: [f"$.{type_}_value"] for type_ in columns}
    return selects.select(rng, Relation(f"(SELECT {items} {scope.clauses()})", terms).scope(rng))


def one_of(rng: Choices, scope: Scope, values: list[str]) -> str:
    """Returns an expression that has one of the values in each row, or NULL."""
    branches = " ".join(f"WHEN {index} THEN {value}" for index, value in enumerate(rng.sample(values, 3)))
    return f"(CASE {expand(rng, scope, '{int}')} % 4 {branches} END)"


class _Fields:
    def __init__(self, rng: Choices, scope: Scope, depth: int) -> None:
        self._rng, self._scope, self._depth = rng, scope, depth

    def __getitem__(self, name: str) -> str:
        rng = self._rng
        if name in _TOKENS:
            return rng.choice(_TOKENS[name])
        if name == "days":
            return expand(rng, self._scope, "CAST({int} % 400 AS INT)")
        if name in _LITERALS and (self._depth == 0 or rng.percent(30)):
            type_, texts = _LITERALS[name]
            literals = [f"{type_} '{text}'" for text in texts]
            return rng.choice(literals) if rng.percent(30) else one_of(rng, self._scope, literals)
        return rng.choice(_PRODUCTIONS[name]).format_map(_Fields(rng, self._scope, self._depth - 1))
