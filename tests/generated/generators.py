"""The generators by name, each with its share of the queries."""

from collections.abc import Callable
from dataclasses import replace

import joins
import read_jobs
import selects
import subqueries
import table_functions
import times
import typed_values
import variants
from dialect import either
from expressions import expand, expression, item, term
from interval_predicates import overlap_predicate
from relations import table
from scope import Choices, Item, Query, Relation, Scope
from tables import NUMBERS, READS, VARIANTS

Generator = Callable[[Choices], Query]


def _over_table(shape: Callable[[Choices, Scope], Query]) -> Generator:
    return lambda rng: shape(rng, selects.filtered(rng, table(rng).scope(rng)))


def _from_scope(scope: Callable[[Choices], Scope]) -> Generator:
    return lambda rng: selects.select(rng, scope(rng))


def _from_relation(relation: Callable[[Choices], Relation]) -> Generator:
    def generator(rng: Choices) -> Query:
        scope = relation(rng).scope(rng)
        return selects.select(rng, joins.unnest_structs(rng, scope) if rng.percent(15) else scope)

    return generator


def _arithmetic(rng: Choices) -> Query:
    """Evaluates one operator for every row of a table, so that no plan can avoid its error."""
    source = rng.choice([READS, VARIANTS, NUMBERS])
    scope = Relation(source.name, source.terms).scope(rng)
    operand = rng.choice(["{int}", "{int}", "9223372036854775800"])
    value = expand(rng, scope, f"{operand} {rng.choice('+-*/%')} {{int}}")
    return Query([Item(value, "int")], scope, may_fail=True)


def _set_operation(rng: Choices) -> Query:
    first, second = (selects.filtered(rng, table(rng).scope(rng)) for _ in range(2))
    left = Query([item(rng, first) for _ in range(rng.randint(1, 2))], first)
    right = Query([Item(expression(rng, second, each.type), each.type) for each in left.items], second)
    operator = rng.choice(["UNION", "INTERSECT", "EXCEPT"]) + rng.choice(["", " ALL"])
    return replace(left, suffix=f" {operator} {right.sql}")


def _pivot(rng: Choices) -> Query:
    """Makes a column for each of two values, and sometimes rows of these again."""
    scope = selects.filtered(rng, table(rng).scope(rng))
    columns = expand(rng, scope, "{text} AS g, CASE WHEN {bool} THEN 'x' ELSE 'y' END AS k, {int} AS v")
    function = rng.choice(["sum(v)", "max(v)", "count(v)", "coalesce(sum(v), 0)", "count(v) + 1"])
    sql = f"(PIVOT (SELECT {columns} {scope.clauses()}) ON k IN ('x', 'y') USING {function} GROUP BY g)"
    terms = {"text": ["$.g"], "int": ["$.x", "$.y"]}
    if rng.percent(40):
        sql, terms = f"(UNPIVOT {sql} ON x, y)", {"text": ["$.g", "$.name"], "int": ["$.value"]}
    return selects.select(rng, Relation(sql, terms).scope(rng))


def _table_macro(rng: Choices) -> Relation:
    step = rng.choice(["", ", step := 3", ", step := twice(1)"])
    return Relation(f"numbered({rng.randrange(20)}{step})", {"int": ["$.v"], "text": ["$.label"]})


def _ordered_subquery(rng: Choices) -> Query:
    """Filters and limits a sorted query. Only the oracle is told its order again."""
    inner = selects.top(rng, selects.filtered(rng, table(rng).scope(rng)))
    outer = inner.wrapped(rng)
    suffix = either("", inner.suffix.partition(" LIMIT")[0]) + rng.choice(
        ["", " LIMIT 3", " LIMIT 4 OFFSET 2"]
    )
    return Query(outer.items, selects.filtered(rng, outer.scope), suffix=suffix, ordered=True)


def _table_order(rng: Choices) -> Query:
    """Collects values in the order of their table. Only the oracle is told that order."""
    scope = selects.filtered(rng, Relation("@numbers", NUMBERS.terms).scope(rng))
    order = either("", f" ORDER BY {scope.alias}.rowid")
    if rng.percent(40):
        other = table(rng).scope(rng)
        condition = joins.key_predicate(rng, scope, other)
        sides = rng.sample([scope.sql, other.sql], 2)
        scope = replace(scope, sql=f"{sides[0]} JOIN {sides[1]} ON {condition}")
    keys = [item(rng, scope) for _ in range(rng.randrange(2))]
    call, type_ = rng.choice(
        [("string_agg({}, ','{})", "text"), ("first({}{})", "int"), ("last({}{})", "int")]
    )
    value = Item(call.format(term(rng, scope, type_), order), type_)
    return Query([*keys, value], scope, suffix=" GROUP BY 1" if keys else "")


def _overlap_count(rng: Choices) -> Query:
    """Counts the overlaps of each group, which the optimizer does without listing them."""
    left, right = (table_functions.intervals(rng).scope(rng) for _ in range(2))
    condition = overlap_predicate(rng, left, right)
    scope = left.joined(
        right, f"{left.sql} {rng.choice(['INNER', 'LEFT', 'FULL'])} JOIN {right.sql} ON {condition}"
    )
    count = expand(rng, right, rng.choice(["count(*)", "count({int})", "count({text})"]))
    return Query([item(rng, left), Item(count, "int")], selects.filtered(rng, scope), suffix=" GROUP BY 1")


def _nested(rng: Choices) -> Query:
    """Selects from the query of any other generator, sometimes joined with a table."""
    name = rng.choice([name for name in WEIGHTED_NAMES if name not in ("nested", "arithmetic")])
    scope = generate(rng, name).relation().scope(rng)
    if rng.percent(25):
        other = table(rng).scope(rng)
        scope = joins.join(rng, scope, other, joins.key_predicate(rng, scope, other))
    return selects.select(rng, scope)


GENERATORS: dict[str, tuple[int, Generator]] = {
    "projection": (12, _over_table(selects.projection)),
    "aggregate": (6, _over_table(selects.grouping)),
    "window": (3, _over_table(selects.window)),
    "top": (3, _over_table(selects.top)),
    "arithmetic": (2, _arithmetic),
    "set_operation": (3, _set_operation),
    "pivot": (2, _pivot),
    "ordered_subquery": (3, _ordered_subquery),
    "table_order": (2, _table_order),
    "typed_comparison": (4, typed_values.comparison),
    "interval_order": (1, typed_values.interval_order),
    "time": (5, times.query),
    "decimal": (2, typed_values.decimal_arithmetic),
    "table_macro": (1, _from_relation(_table_macro)),
    "nested": (6, _nested),
    "key_join": (4, _from_scope(joins.key_join)),
    "using_join": (2, _from_scope(joins.using_join)),
    "interval_join": (8, _from_scope(joins.interval_join)),
    "overlap_count": (2, _overlap_count),
    "variant_join": (1, _from_scope(joins.variant_join)),
    "block_join": (1, _from_scope(joins.block_join)),
    "unnest": (3, _from_scope(joins.unnest)),
    "nearest": (3, _from_scope(joins.nearest)),
    "subquery": (2, subqueries.uncorrelated),
    "key_subquery": (3, subqueries.by_key),
    "overlap_subquery": (6, subqueries.by_overlap),
    "depth": (4, _from_relation(table_functions.depth)),
    "depth by sample": (1, _from_relation(table_functions.depth_by_sample)),
    "coverage": (3, _from_relation(table_functions.coverage)),
    "merge": (1, _from_relation(table_functions.merge)),
    "slop": (1, _from_relation(table_functions.slop)),
    "flank": (1, _from_relation(table_functions.flank)),
    "liftover": (1, _from_relation(table_functions.liftover)),
    "series": (1, _from_relation(table_functions.series)),
    "cluster": (1, _from_relation(table_functions.cluster)),
    "cover": (1, _from_relation(table_functions.cover)),
    "disjoin": (1, _from_relation(table_functions.disjoin)),
    "subtract": (1, _from_relation(table_functions.subtract)),
    "complement": (1, _from_relation(table_functions.complement)),
    "tile": (1, _from_relation(table_functions.tile)),
    "pileup": (1, _from_relation(table_functions.pileup)),
    "flagstat": (1, _from_relation(table_functions.flagstat)),
    "count_reads": (2, _from_relation(read_jobs.count_reads)),
    "signal_by": (1, _from_relation(read_jobs.signal_by)),
    "read_job": (2, _from_relation(read_jobs.other)),
    "header": (1, _from_relation(table_functions.header)),
    "trim_alleles": (2, _from_relation(variants.trim_alleles)),
    "split_multiallelic": (4, _from_relation(variants.split_multiallelic)),
    "join_multiallelic": (4, _from_relation(variants.join_multiallelic)),
    "normalize": (1, _from_relation(variants.normalize)),
    "samples": (2, _from_relation(variants.samples)),
    "masked": (1, _from_relation(variants.masked)),
    "cohort": (2, _from_relation(variants.cohort)),
    "analysis": (2, _from_relation(variants.analysis)),
    "comparison": (2, _from_relation(variants.comparison)),
    "consensus": (1, _from_relation(variants.consensus)),
    "consequences": (1, _from_relation(variants.consequences)),
    "calls": (3, _from_relation(variants.calls)),
    "sample_condition": (5, variants.sample_condition),
}
WEIGHTED_NAMES = [name for name, (weight, _) in GENERATORS.items() for _ in range(weight)]


def generate(rng: Choices, name: str) -> Query:
    return GENERATORS[name][1](rng)
