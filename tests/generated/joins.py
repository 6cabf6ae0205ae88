"""FROM clauses of several tables: every join type, UNNEST, and LATERAL `nearest`."""

from dataclasses import replace

from dialect import either, gql_only
from expressions import LIST_TYPES, expand, predicate, term
from interval_predicates import overlap_predicate
from relations import FEATURE_TABLES, table
from scope import Choices, Relation, Scope
from table_functions import arguments, intervals, options
from tables import KNOWN, READS, VARIANTS, merged
from variants import variant_records

_JOIN_TYPES = ["INNER", "INNER", "LEFT", "LEFT", "RIGHT", "FULL", "SEMI", "ANTI", "RIGHT SEMI", "RIGHT ANTI"]


def join(rng: Choices, left: Scope, right: Scope, condition: str) -> Scope:
    kind = rng.choice(_JOIN_TYPES)
    if rng.percent(15 * rng.depth):
        extra = predicate(rng, rng.choice([left, right, left.joined(right)]))
        condition += f" {'OR' if rng.percent(10) else 'AND'} {extra}"
    sql = f"{left.sql} {kind} JOIN {right.sql} ON {condition}"
    if kind in ("SEMI", "ANTI"):
        return replace(left, sql=sql)
    if kind in ("RIGHT SEMI", "RIGHT ANTI"):
        mirrored = f"{right.sql} {kind.removeprefix('RIGHT ')} JOIN {left.sql} ON {condition}"
        return replace(right, sql=either(sql, mirrored))
    return left.joined(right, sql)


def key_predicate(rng: Choices, left: Scope, right: Scope) -> str:
    type_ = rng.choice(["int", "int", "text"])
    operator = rng.choice(["="] * 8 + ["IS NOT DISTINCT FROM", "<"])
    return f"({term(rng, left, type_)} {operator} {term(rng, right, type_)})"


def key_join(rng: Choices) -> Scope:
    left, right = table(rng).scope(rng), table(rng).scope(rng)
    return join(rng, left, right, key_predicate(rng, left, right))


def using_join(rng: Choices) -> Scope:
    """Joins two or three tables whose one common column is `k`."""
    type_, sql = rng.choice(["int", "text"]), ""
    terms = {type_: ["k"] * 4}
    for _ in range(rng.choice([2, 2, 3])):
        inner, alias = table(rng).scope(rng), rng.alias()
        side = f"(SELECT DISTINCT {term(rng, inner, type_)} AS k, 1 AS of_{alias} {inner.clauses()}) {alias}"
        kind = rng.choice(["INNER", "LEFT", "RIGHT", "FULL"])
        sql += rng.choice([f" {kind} JOIN {side} USING (k)", f" NATURAL {kind} JOIN {side}"]) if sql else side
        terms = merged(terms, {type_: [f"{alias}.k"]}, {"int": [f"of_{alias}"]})
    return Scope(sql, terms)


def interval_join(rng: Choices) -> Scope:
    left, right = intervals(rng).scope(rng), intervals(rng).scope(rng)
    condition = overlap_predicate(rng, left, right)
    if rng.percent(10):
        return left.joined(right, f"{left.sql} CROSS JOIN {right.sql}").where(condition)
    scope = join(rng, left, right, condition)
    if rng.percent(8 * rng.depth):
        third = table(rng, FEATURE_TABLES).scope(rng)
        scope = join(rng, scope, third, overlap_predicate(rng, scope, third))
    return scope


def variant_join(rng: Choices) -> Scope:
    left, right = variant_records(rng).scope(rng), table(rng, [VARIANTS, KNOWN]).scope(rng)
    return join(rng, left, right, gql_only(f"{left.alias}.variant MATCHES {right.alias}.variant"))


def block_join(rng: Choices) -> Scope:
    left, right = table(rng, [READS]).scope(rng), table(rng, FEATURE_TABLES).scope(rng)
    a, b = left.alias, right.alias
    definition = f"""contig({a}.chrom) = contig({b}.chrom)
        AND list_has_any({a}.oracle_covered, range({b}.start, {b}.end))"""
    return join(rng, left, right, either(f"{a}.aligned_blocks INTERSECTS {b}.interval", definition))


def unnest(rng: Choices) -> Scope:
    alias = rng.alias()
    if rng.percent(25):
        left = table(rng, [READS]).scope(rng)
        call = gql_only(f"UNNEST({rng.choice(['introns', 'aligned_blocks'])}({left.alias})) AS {alias}")
        elements = {"int": [f"{alias}.start", f"{alias}.end"] * 4}
    else:
        left, type_ = variant_records(rng).scope(rng), rng.choice(LIST_TYPES)
        call = f"UNNEST({term(rng, left, type_)}) AS {alias} (element)"
        elements = {type_.removesuffix("s"): [f"{alias}.element"] * 8}
    return left.joined(Scope("", elements), left.sql + rng.choice([", ", " CROSS JOIN "]) + call)


def unnest_structs(rng: Choices, left: Scope) -> Scope:
    """Joins each row with structs of its own values, and sometimes with the items of their lists."""
    outer, inner = rng.alias(), rng.alias()
    struct = "{{'N': {int}, 'word': {text}, 'Items': [{{'DP': {int_term}}}, {{'DP': {int_literal}}}]}}"
    structs = ", ".join(expand(rng, left, struct) for _ in range(2))
    sql = f"{left.sql}, UNNEST([{structs}]) AS {outer} (entry)"
    terms = {
        "int": [f"{outer}.entry.N", f"{outer}.entry.items[1].dp"] * 2,
        "text": [f"{outer}.entry.word"] * 2,
    }
    if rng.percent(50):
        sql += f", UNNEST({outer}.entry.Items) AS {inner} (item)"
        terms["int"] += [f"{inner}.item.DP"] * 4
    return left.joined(Scope("", terms), sql)


def nearest(rng: Choices) -> Scope:
    left, candidates = table(rng, FEATURE_TABLES).scope(rng), table(rng, FEATURE_TABLES)
    a = left.alias
    chosen = options(
        rng, k=[2, 3], max_distance=[0, 10], overlapping=[False], strand=["same"], side=["upstream", "after"]
    )
    call = f"nearest({candidates.sql}, {a}.interval{arguments(chosen)})"
    # An overlap, with a gap of -1, is nearer than a neighbour that only touches.
    gap = f"greatest(n.start - {a}.end, {a}.start - n.end, -1)"
    definition = f"""(SELECT n.*, greatest({gap}, 0) * sign(n.start - {a}.start) AS distance
        FROM {candidates.sql} n WHERE contig(n.chrom) = contig({a}.chrom)
        AND {gap} BETWEEN {0 if "overlapping" in chosen else -1} AND {chosen.get("max_distance", 1000)}
        QUALIFY rank() OVER (ORDER BY {gap}) <= {chosen.get("k", 1)})"""
    sql = gql_only(call) if chosen.keys() & {"strand", "side"} else either(call, definition)
    right = Relation(sql, merged(candidates.terms, {"int": ["$.distance"] * 3}), candidates.contigs).scope(
        rng
    )
    clause = rng.choice([f"CROSS JOIN LATERAL {right.sql}", f"LEFT JOIN LATERAL {right.sql} ON TRUE"])
    return left.joined(right, f"{left.sql} {clause}")
