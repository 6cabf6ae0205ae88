"""Random tables, whole or filtered."""

from dataclasses import replace

from dialect import gql_only
from expressions import predicate
from scope import Choices, Relation
from tables import (
    GENES,
    INSERTIONS,
    KNOWN,
    MARKS,
    NUMBERS,
    PEAKS,
    PEOPLE,
    READS,
    SPANS,
    VARIANTS,
    Table,
)

FEATURE_TABLES = [PEAKS, GENES, SPANS] * 3 + [MARKS, INSERTIONS]
INTERVAL_TABLES = FEATURE_TABLES + [READS] * 4 + [VARIANTS] * 3 + [KNOWN]
ALL_TABLES = INTERVAL_TABLES + [NUMBERS] * 5 + [READS, VARIANTS, PEOPLE]


def table(rng: Choices, candidates: list[Table] = ALL_TABLES) -> Relation:
    chosen = rng.choice(candidates)
    # The oracle's definitions do not cover zero-length intervals.
    sql = gql_only(f"@{chosen.name}") if chosen is INSERTIONS else f"@{chosen.name}"
    return sometimes_filtered(rng, Relation(sql, chosen.terms, chosen.contigs))


def sometimes_filtered(rng: Choices, relation: Relation) -> Relation:
    if not rng.percent(10 * rng.depth):
        return relation
    scope = relation.scope(rng)
    return replace(relation, sql=f"(SELECT * {scope.where(predicate(rng, scope)).clauses()})")
