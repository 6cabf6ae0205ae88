"""Scalar, EXISTS and IN subqueries in the select list and in WHERE, correlated by a key or an overlap."""

from dataclasses import replace

from expressions import expand, item, predicate, term
from interval_predicates import overlap_predicate
from joins import join, key_predicate
from relations import table
from scope import Choices, Item, Query, Scope
from selects import aggregate, filtered, select
from table_functions import intervals


def uncorrelated(rng: Choices) -> Query:
    return _query(rng, table(rng).scope(rng), table(rng).scope(rng))


def by_key(rng: Choices) -> Query:
    outer, inner = table(rng).scope(rng), table(rng).scope(rng)
    return _query(rng, outer, inner.where(key_predicate(rng, outer, inner)))


def by_overlap(rng: Choices) -> Query:
    outer, inner = intervals(rng).scope(rng), intervals(rng).scope(rng)
    if rng.percent(20):
        other = intervals(rng).scope(rng)
        inner = join(rng, inner, other, rng.choice([key_predicate, overlap_predicate])(rng, inner, other))
    return _query(rng, outer, inner.where(overlap_predicate(rng, outer, inner)))


def _query(rng: Choices, outer: Scope, inner: Scope) -> Query:
    if rng.percent(30):
        inner = inner.where(predicate(rng, inner))
    value = rng.choice([_count, _count, _scalar, _scalar, _exists, _membership])(rng, outer, inner)
    if value.type == "text" or rng.percent(50):
        return Query([item(rng, outer), value], filtered(rng, outer), row_wise=True)
    condition = value.sql + ("" if value.type == "bool" else expand(rng, outer, " {compare} {int_literal}"))
    if rng.percent(15):
        condition = f"({condition} OR {predicate(rng, outer)})"
    return select(rng, outer.where(condition))


def _count(rng: Choices, _outer: Scope, inner: Scope) -> Item:
    rows = Query([item(rng, inner)], inner)
    if rng.percent(30):
        inner = (
            rng.choice([replace(rows, modifier="DISTINCT "), replace(rows, suffix=" LIMIT 2")])
            .relation()
            .scope(rng)
        )
    suffix = rng.choice([" LIMIT 1", " LIMIT 0", " HAVING count(*) > 1"]) if rng.percent(15) else ""
    return Item(f"(SELECT count(*) {inner.clauses()}{suffix})", "int")


def _scalar(rng: Choices, _outer: Scope, inner: Scope) -> Item:
    value, suffix = (
        (item(rng, inner), " ORDER BY 1 LIMIT 1") if rng.percent(15) else (aggregate(rng, inner), "")
    )
    return Item(f"(SELECT {value.sql} {inner.clauses()}{suffix})", value.type)


def _exists(rng: Choices, _outer: Scope, inner: Scope) -> Item:
    suffix = rng.choice([" LIMIT 1", " LIMIT 1 OFFSET 1"]) if rng.percent(15) else ""
    return Item(f"({rng.choice(['', 'NOT '])}EXISTS (SELECT 1 {inner.clauses()}{suffix}))", "bool")


def _membership(rng: Choices, outer: Scope, inner: Scope) -> Item:
    type_ = rng.choice(["int", "text"])
    operator = rng.choice(["IN", "IN", "NOT IN", "NOT IN", "= ANY", "> ALL"])
    return Item(
        f"({term(rng, outer, type_)} {operator} (SELECT {term(rng, inner, type_)} {inner.clauses()}))", "bool"
    )
