"""Queries over any scope: projections, aggregates, windows, DISTINCT and top-N. None depends on ties."""

from dataclasses import replace

import differences
from dialect import either
from expressions import LIST_TYPES, SCALAR_TYPES, expand, expression, item, predicate
from scope import Choices, Item, Query, Scope

# No production takes the type `inexact`, so rounding errors do not reach comparisons or sums.
_WINDOW_AGGREGATES = {
    "count(*)": "int",
    "count({text})": "int",
    "count({int})": "int",
    "sum({int})": "int",
    "min({int})": "int",
    "max({int})": "int",
    "sum({float})": "float",
    "max({float})": "float",
    "min({text})": "text",
    "avg({int})": "inexact",
    "avg({float})": "inexact",
    "stddev({int})": "inexact",
}
_AGGREGATES = _WINDOW_AGGREGATES | {
    "count(DISTINCT {text})": "int",
    "count(DISTINCT {int})": "int",
    "count(DISTINCT ({text}, {int}))": "int",
    "sum(DISTINCT {int})": "int",
    "bool_or({bool})": "bool",
    "bool_and({bool})": "bool",
    "median({float})": "float",
    either("approx_quantile", "quantile_cont") + "(CAST({int} AS DOUBLE), 0.25)": "inexact",
    "arg_max({int1} + 1, {int1})": "int",
    "string_agg({text1}, ',' ORDER BY {text1} || '')": "text",
}
_DIRECTIONS = ["", "", " DESC", " NULLS FIRST", " DESC NULLS LAST"]
_PEER_FRAMES = [
    "",
    " RANGE BETWEEN 5 PRECEDING AND 5 FOLLOWING",
    " RANGE BETWEEN 300 PRECEDING AND 1 PRECEDING",
    " RANGE BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING",
]
_ROW_WINDOWS = [
    "row_number() OVER ({window})",
    "ntile(3) OVER ({window})",
    "lag({key}) OVER ({window})",
    "lead({key}, 2) OVER ({window})",
    "first_value(({key}) IGNORE NULLS) OVER ({window})",
    "sum({key}) OVER ({window} ROWS BETWEEN 2 PRECEDING AND 1 FOLLOWING)",
]


def select(rng: Choices, scope: Scope) -> Query:
    shape = rng.choices([projection, grouping, distinct, top, window], [10, 5, 1, 2, 1])[0]
    return shape(rng, filtered(rng, scope))


def filtered(rng: Choices, scope: Scope) -> Scope:
    if rng.percent(4):
        free = ["1 {compare} 2", "(SELECT count(*) FROM @numbers) {compare} {int_literal}", "random() < 2"]
        scope = scope.where(expand(rng, scope, rng.choice(free)))
    return scope.where(predicate(rng, scope)) if rng.percent(40) else scope


def projection(rng: Choices, scope: Scope) -> Query:
    return Query(_items(rng, scope, [*SCALAR_TYPES, *LIST_TYPES, "inexact"]), scope, row_wise=True)


def distinct(rng: Choices, scope: Scope) -> Query:
    return Query(_items(rng, scope, SCALAR_TYPES), scope, modifier="DISTINCT ")


def top(rng: Choices, scope: Scope) -> Query:
    items = _items(rng, scope, SCALAR_TYPES)
    keys = ", ".join(f"{index + 1}{rng.choice(_DIRECTIONS)}" for index in range(len(items)))
    limit = rng.choice(["", " LIMIT 1", " LIMIT 7", " LIMIT 5 OFFSET 3"])
    return Query(items, scope, suffix=f" ORDER BY {keys}{limit}", ordered=True)


def aggregate(rng: Choices, scope: Scope, productions: dict[str, str] = _AGGREGATES) -> Item:
    production = "count(*)" if rng.percent(15) else rng.choice(list(productions))
    condition = " FILTER (WHERE {bool})" if rng.percent(6 * rng.depth) else ""
    return Item(
        expand(rng, scope, production + condition, rng.randint(0, rng.depth)), productions[production]
    )


def grouping(rng: Choices, scope: Scope) -> Query:
    keys = _keys(rng, scope, rng.choice([0, 1, 1, 2]))
    aggregates = [aggregate(rng, scope) for _ in range(rng.randint(1, 2))]
    if rng.percent(8):
        # Aggregates that differ only in a cast get the same default name.
        value = expression(rng, scope, "int")
        aggregates += [Item(f"max({value})", "int"), Item(f"max(CAST({value} AS TEXT))", "text")]
    groups = rng.choice(["{}"] * 10 + ["ROLLUP ({})", "CUBE ({})"]).format(", ".join(key.sql for key in keys))
    suffix = f" GROUP BY {groups}" if keys else ""
    if rng.percent(15):
        suffix += expand(rng, scope, " HAVING count({int}) {compare} {positive}")
    return Query(keys + aggregates, scope, suffix=suffix)


def window(rng: Choices, scope: Scope) -> Query:
    """Selects only the keys of the window beside its value, so that peers are interchangeable."""
    partition, key = _keys(rng, scope, rng.randrange(2)), expression(rng, scope, "int")
    over = (
        "".join(f"PARTITION BY {part.sql} " for part in partition)
        + f"ORDER BY {key}{rng.choice(_DIRECTIONS)}"
    )
    function = aggregate(rng, scope, _WINDOW_AGGREGATES)
    values = [
        Item(f"{function.sql} OVER ({over}{rng.choice(_PEER_FRAMES)})", function.type),
        Item(differences.signed(rng.choice(_ROW_WINDOWS).format(window=over, key=key)), "int"),
        Item(differences.signed(f"{rng.choice(['rank', 'dense_rank'])}() OVER ({over})"), "int"),
        Item(f"{rng.choice(['percent_rank', 'cume_dist'])}() OVER ({over})", "float"),
    ]
    values = rng.choices(values, [3, 2, 1, 1])
    if rng.percent(30):
        peers = ", ".join([*(part.sql for part in partition), key])
        values.append(Item(f"count(*) OVER (PARTITION BY {peers})", "int"))
    query = Query([*partition, Item(key, "int"), *values], scope)
    return replace(query, suffix=f" QUALIFY rank() OVER ({over}) <= 3") if rng.percent(20) else query


def _items(rng: Choices, scope: Scope, types: list[str]) -> list[Item]:
    return [item(rng, scope, types) for _ in range(rng.randint(1, 3))]


def _keys(rng: Choices, scope: Scope, count: int) -> list[Item]:
    return list(dict.fromkeys(item(rng, scope) for _ in range(count)))
