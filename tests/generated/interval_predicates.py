"""Predicates on an interval and a region, or on two intervals, each with its definition in plain SQL."""

from dialect import either
from records import COMMON_CONTIGS, CONTIG_LENGTH
from scope import Choices, Scope

# The name of a contig is a region without an end.
_NO_END = 2**40
_OPERATORS = {
    "INTERSECTS": "{a}.start < {end} AND {start} < {a}.end",
    "CONTAINS": "{a}.start <= {start} AND {end} <= {a}.end",
    "WITHIN": "{start} <= {a}.start AND {a}.end <= {end}",
    "WITHIN 0 OF": "{a}.start <= {end} AND {start} <= {a}.end",
    "WITHIN 5 OF": "{a}.start <= {end} + 5 AND {start} <= {a}.end + 5",
}
_SPELLED_OUT = [
    *_OPERATORS.values(),
    "{end} > {a}.start AND {a}.end > {start}",
    "{a}.start BETWEEN {start} AND {end}",
    "{a}.end BETWEEN {start} - 10 AND {start}",
    "NOT ({a}.end <= {start} OR {end} <= {a}.start)",
]


def region(rng: Choices, contigs: tuple[str, ...]) -> tuple[str, str, int, int]:
    """Returns a region literal, with its contig and its 0-based, half-open bounds."""
    chrom = rng.choice([contigs[0], *contigs[:COMMON_CONTIGS]])
    start = rng.randrange(0, 80, 5)
    end = start + rng.choice([1, 10, 40, 80])
    text = rng.choice([f"'{chrom}:{start + 1}-{end}'", f"'{chrom}:[{start},{end})'"])
    return (f"'{chrom}'", chrom, 0, CONTIG_LENGTH) if rng.percent(15) else (text, chrom, start, end)


def region_predicate(rng: Choices, scope: Scope) -> str:
    alias, contigs = rng.choice(list(scope.intervals.items()))
    operator = _operator(rng)
    literals, definitions = [], []
    for _ in range(rng.choice([1, 1, 1, 2])):
        literal, chrom, start, end = region(rng, contigs)
        literals.append(literal)
        bounds = _OPERATORS[operator].format(a=alias, start=start, end=end if ":" in literal else _NO_END)
        definitions.append(f"{alias}.chrom = '{chrom}' AND {bounds}")
    quantifier, connective = rng.choice([("ANY", " OR "), ("ANY", " OR "), ("ALL", " AND ")])
    definition = connective.join(definitions)
    if rng.percent(15):
        return f"({definition})"
    regions = literals[0] if len(literals) == 1 else f"{quantifier} ({', '.join(literals)})"
    negation = "NOT " if rng.percent(20) else ""
    return either(
        f"({alias}.interval {negation}{operator} {regions})", f"({negation}coalesce({definition}, false))"
    )


def overlap_predicate(rng: Choices, left: Scope, right: Scope) -> str:
    """Returns a join condition. Genomic predicates match contig aliases; `=` does not."""
    a, b = rng.sample([rng.choice(list(left.intervals)), rng.choice(list(right.intervals))], 2)
    fields = {"a": a, "start": f"{b}.start", "end": f"{b}.end"}
    if rng.percent(25):
        return f"{a}.chrom = {b}.chrom AND " + rng.choice(_SPELLED_OUT).format_map(fields)
    same_contig = f"contig({a}.chrom) = contig({b}.chrom)"
    if rng.percent(8):
        shared = f"least({a}.end, {b}.end) - greatest({a}.start, {b}.start)"
        function, bound = rng.choice([("overlap_bp({}) >= 5", 5), ("distance({}) <= 5", -5)])
        return either(
            function.format(f"{a}.interval, {b}.interval"), f"{same_contig} AND {shared} >= {bound}"
        )
    operator = _operator(rng)
    bounds = _OPERATORS[operator].format_map(fields)
    return either(f"{a}.interval {operator} {b}.interval", f"{same_contig} AND {bounds}")


def _operator(rng: Choices) -> str:
    return "INTERSECTS" if rng.percent(60) else rng.choice(list(_OPERATORS))
