"""Comparisons and orders of times, time intervals, FLOAT and DECIMAL, computed from the integers of any table."""

import selects
from dialect import either
from differences import is_decimal_mean
from expressions import expand
from relations import table
from scope import Choices, Item, Query, Scope
from times import one_of

_INTERVALS = ["1 day", "24 hours", "48 hours", "30 days", "1 month", "45 days", "1000 hours", "90 minutes"]
_TIMES = ["2024-02-29", "2024-02-29 09:00:00", "2024-02-29T08:00:00", "2024-03-01T00:00:00.5", "2024-04-14"]
_ZONED_TIMES = ["2024-02-29T09:00:00+02:00", "2024-02-29 08:00:00Z", "2024-02-28T23:00:00-08:00"]
_FRACTIONS = ["0.05", "0.1", "-0.3", "0.7", "0.5"]


def comparison(rng: Choices) -> Query:
    scope = selects.filtered(rng, table(rng).scope(rng))
    value, constants = rng.choice([_interval, _elapsed, _text_time, _zoned_time, _fraction])(rng, scope)
    first, second = rng.choices(constants, k=2)
    tests = [
        f"{value} {rng.choice(['<', '<=', '=', '<>', '>=', '>'])} {first}",
        f"{first} < {value}",
        f"{value} BETWEEN {first} AND {second}",
        f"{value} IN ({first}, {second})",
        f"{value} IS DISTINCT FROM {first}",
    ]
    test = f"({rng.choice(tests)})"
    if rng.percent(50):
        return selects.select(rng, scope.where(test))
    return Query([Item(test, "bool"), Item(expand(rng, scope, "{int}"), "int")], scope, row_wise=True)


def interval_order(rng: Choices) -> Query:
    scope = selects.filtered(rng, table(rng).scope(rng))
    value, constants = _interval(rng, scope)
    items = [
        Item(f"CAST(rank() OVER (ORDER BY {value}) AS BIGINT)", "int"),
        Item(f"({rng.choice(['min', 'max'])}({value}) > {rng.choice(constants)})", "bool"),
    ]
    return Query([rng.choice(items)], scope)


def decimal_arithmetic(rng: Choices) -> Query:
    """Computes with decimals of two scales, whose sums and products are exact."""
    scope = selects.filtered(rng, table(rng).scope(rng))
    first, second = (f"CAST({one_of(rng, scope, _FRACTIONS)} AS DECIMAL(9, {scale}))" for scale in (2, 4))
    values = [f"({first} {operator} {second})" for operator in "+-*"]
    values += [f"({first} * {expand(rng, scope, '({int} % 100)')})", f"round({first}, 1)", f"abs({second})"]
    value = rng.choice(values)
    function = rng.choice(["sum({})", "max({})", "sum(DISTINCT {})", is_decimal_mean("{0}")])
    if rng.percent(50):
        return Query([Item(value, "inexact"), Item(f"({first} < {value})", "bool")], scope, row_wise=True)
    total = Item(function.format(value), "inexact")
    return Query([Item(first, "inexact"), total], scope, suffix=" GROUP BY 1")


def _literals(type_: str, texts: list[str]) -> list[str]:
    return [f"{type_} '{text}'" for text in texts]


def _interval(rng: Choices, scope: Scope) -> tuple[str, list[str]]:
    constants = _literals("INTERVAL", _INTERVALS)
    return one_of(rng, scope, constants), constants


def _elapsed(rng: Choices, scope: Scope) -> tuple[str, list[str]]:
    value = one_of(rng, scope, _literals("TIMESTAMP", _TIMES))
    return f"({value} - DATE '2024-02-28')", _literals("INTERVAL", _INTERVALS)


def _text_time(rng: Choices, scope: Scope) -> tuple[str, list[str]]:
    """DuckDB loads such a column as TIMESTAMP."""
    value = one_of(rng, scope, _literals("", _TIMES)) + either("", "::TIMESTAMP")
    dates = _literals("DATE", [time[:10] for time in _TIMES])
    return value, rng.choice([_literals("", _TIMES), _literals("TIMESTAMP", _TIMES), dates])


def _zoned_time(rng: Choices, scope: Scope) -> tuple[str, list[str]]:
    value = one_of(rng, scope, _literals("", _ZONED_TIMES)) + either("", "::TIMESTAMPTZ")
    return value, _literals(rng.choice(["", "TIMESTAMPTZ"]), _ZONED_TIMES)


def _fraction(rng: Choices, scope: Scope) -> tuple[str, list[str]]:
    return f"CAST({one_of(rng, scope, _FRACTIONS)} AS {rng.choice(['FLOAT', 'DECIMAL(9, 3)'])})", _FRACTIONS
