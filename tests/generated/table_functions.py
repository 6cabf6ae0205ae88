"""Calls of the table functions on intervals. The oracle's definitions enumerate the bases."""

from dataclasses import replace
from typing import Any

from dialect import either, gql_only, table_names
from interval_predicates import region
from records import CONTIG_LENGTH, UCSC
from relations import FEATURE_TABLES, INTERVAL_TABLES, sometimes_filtered, table
from scope import Choices, Relation
from tables import GENES, INTERVAL, PEAKS, READS, SPANS, VARIANTS, Terms, merged

Options = dict[str, Any]

_FLAG_MASKS = {"unmap": 4, "unmap,reverse": 20, None: 1796}
_CONTIGS = f'(SELECT unnest({list(UCSC)}) AS chrom, 0 AS start, {CONTIG_LENGTH} AS "end", "end" AS length)'


def intervals(rng: Choices) -> Relation:
    """Returns a table with intervals, or sometimes a table function."""
    if rng.percent(5 * rng.depth):
        return sometimes_filtered(rng, rng.choice([merge, merge, disjoin, cover, subtract, complement])(rng))
    return table(rng, INTERVAL_TABLES)


def options(rng: Choices, **candidates: list[Any]) -> Options:
    return {name: rng.choice(values) for name, values in candidates.items() if rng.percent(25)}


def arguments(chosen: Options) -> str:
    return "".join(f", {name} => {value!r}" for name, value in chosen.items())


def depth(rng: Choices) -> Relation:
    source, chosen = _depth_input(rng)
    chosen |= options(rng, per_base=[True])
    bases = _depths(source, chosen)
    # `region` needs a list of contigs, which a plain table lacks.
    if rng.percent(30) and SPANS.name not in table_names(source.sql):
        literal, chrom, start, end = region(rng, source.contigs)
        chosen |= {"region": literal.strip("'")} | (options(rng, zeros=[True]) if ":" in literal else {})
        bases = f"""(SELECT chrom, base, coalesce(depth, 0) AS depth
            FROM (SELECT '{chrom}' AS chrom, unnest(range({start}, {end})) AS base)
            {"LEFT" if "zeros" in chosen else ""} JOIN {bases} USING (chrom, base))"""
    per_base = f'(SELECT chrom, base AS start, base + 1 AS "end", depth FROM {bases})'
    definition = per_base if "per_base" in chosen else _runs(bases, "chrom, depth")
    return Relation(
        either(f"depth({source.sql}{arguments(chosen)})", definition), _with("depth"), source.contigs
    )


def slop(rng: Choices) -> Relation:
    source, bases = table(rng, FEATURE_TABLES), rng.choice([0, 7, 500])
    definition = f"""(SELECT chrom, start - least(start, {bases}) AS start, "end" FROM {source.sql})"""
    return Relation(either(f"slop({source.sql}, left => {bases})", definition), INTERVAL, source.contigs)


def flank(rng: Choices) -> Relation:
    source, bases = table(rng, FEATURE_TABLES), rng.choice([1, 7, 500])
    definition = f"""(SELECT chrom, start - least(start, {bases}) AS start, start AS "end" FROM {source.sql}
        WHERE start > 0)"""
    return Relation(either(f"flank({source.sql}, left => {bases})", definition), INTERVAL, source.contigs)


def liftover(rng: Choices) -> Relation:
    source, chosen = table(rng, FEATURE_TABLES), options(rng, min_match=[0.1, 1.0])
    terms = merged(source.terms, {"text": ["$.original", "$.unmapped"]})
    return Relation(gql_only(f"liftover({source.sql}, chains{arguments(chosen)})"), terms, source.contigs)


def series(rng: Choices) -> Relation:
    name, step = rng.choice(["range", "generate_series"]), rng.choice([1, 7])
    call = f"{name}({rng.randrange(3)}, {rng.choice([0, 50, 20_000])}, {step})"
    return Relation(f"(SELECT * FROM {call} s (i))", {"int": ["$.i"]})


def depth_by_sample(rng: Choices) -> Relation:
    source = table(rng, [READS])
    bases = f"""(SELECT sample, chrom, base, count(*) AS depth FROM (
        SELECT sample, chrom, unnest(oracle_aligned) AS base FROM {source.sql} WHERE flag & 1796 = 0) GROUP BY ALL)"""
    sql = either(f"depth({source.sql}, by => sample)", _runs(bases, "sample, chrom, depth"))
    return Relation(sql, merged(_with("depth"), {"text": ["$.sample"]}), source.contigs)


def coverage(rng: Choices) -> Relation:
    targets = contigs(rng) if rng.percent(10) else table(rng, FEATURE_TABLES)
    source, chosen = _depth_input(rng)
    inputs = rng.choice([f"coverage({targets.sql}, {source.sql}", f"depth_by({source.sql}, {targets.sql}"])
    inside = "contig(b.chrom) = contig(i.chrom) AND i.start <= b.base AND b.base < i.end"
    definition = f"""(SELECT * FROM {targets.sql} i,
        LATERAL (SELECT count(*) AS covered, coalesce(max(depth), 0) AS max_depth,
            count(*) FILTER (depth >= 2) AS bases_2x,
            coalesce(sum(depth), 0)::DOUBLE / (i.end - i.start) AS mean_depth
            FROM {_depths(source, chosen)} b WHERE {inside}),
        LATERAL (SELECT count(DISTINCT record) AS count
            FROM {_bases(source, chosen | {"deletions": True, "mates": "twice"})} b WHERE {inside}))"""
    added = {"int": ["$.count", "$.covered", "$.max_depth", "$.bases_2x"] * 2, "inexact": ["$.mean_depth"]}
    sql = either(f"{inputs}, thresholds => [2]{arguments(chosen)})", definition)
    return Relation(sql, merged(targets.terms, added), targets.contigs)


def merge(rng: Choices) -> Relation:
    source, chosen = intervals(rng), options(rng, distance=[1, 5, 20])
    chosen |= options(rng, strand=["same"]) if source.has("strand") else {}
    keys = "chrom, strand" if "strand" in chosen else "chrom"
    order = f"PARTITION BY {keys} ORDER BY start"
    definition = f"""(SELECT chrom, min(start) AS start, max("end") AS "end", count(*) AS count FROM (
        SELECT *, count(*) FILTER (start > reach + {chosen.get("distance", 0)}) OVER ({order}) AS run FROM (
            SELECT *, max("end") OVER ({order} ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS reach
            FROM {source.sql} WHERE chrom IS NOT NULL)) GROUP BY {keys}, run)"""
    return Relation(
        either(f"merge({source.sql}{arguments(chosen)})", definition), _with("count"), source.contigs
    )


def cluster(rng: Choices) -> Relation:
    source = intervals(rng)
    sql = gql_only(f"cluster({source.sql}{arguments(options(rng, distance=[1, 5]))})")
    return Relation(sql, merged(source.terms, {"int": ["$.cluster"] * 4}), source.contigs)


def cover(rng: Choices) -> Relation:
    source = intervals(rng)
    chosen = options(rng, min=[2, 3], max=[3, 5], mode=["flat", "summit", "histogram"])
    return Relation(gql_only(f"cover({source.sql}{arguments(chosen)})"), _with("count"), source.contigs)


def disjoin(rng: Choices) -> Relation:
    source = intervals(rng)
    definition = f"""(SELECT p.*, count(*) AS count FROM (
        SELECT chrom, cut AS start, lead(cut) OVER (PARTITION BY chrom ORDER BY cut) AS "end"
        FROM (SELECT DISTINCT chrom, unnest([start, "end"]) AS cut FROM {source.sql})) p
        JOIN {source.sql} i ON i.chrom = p.chrom AND i.start <= p.start AND p.end <= i.end GROUP BY ALL)"""
    return Relation(either(f"disjoin({source.sql})", definition), _with("count"), source.contigs)


def subtract(rng: Choices) -> Relation:
    source, other = table(rng, FEATURE_TABLES), intervals(rng)
    definition = _with_unplaced(_uncovered(source.sql, other.sql, _in_frame(source)), source)
    return replace(source, sql=either(f"subtract({source.sql}, {other.sql})", definition))


def complement(rng: Choices) -> Relation:
    if rng.percent(30):
        source, genome = table(rng, [READS, VARIANTS]), ""
    else:
        source, genome = table(rng, [PEAKS, GENES, SPANS]), ", genome => @reads"
    return Relation(
        either(f"complement({source.sql}{genome})", _uncovered(_CONTIGS, source.sql)), INTERVAL, UCSC
    )


def tile(rng: Choices) -> Relation:
    source = contigs(rng) if rng.percent(20) else table(rng, FEATURE_TABLES)
    size, chosen = rng.choice([7, 10, 50]), options(rng, step=[5, 20])
    definition = f"""(SELECT whole.* REPLACE (start AS start, "end" AS "end"{_in_frame(source)}) FROM (
        SELECT whole, cut AS start, least(cut + {size}, whole.end) AS "end" FROM (
        SELECT i AS whole, unnest(range(start, "end", {chosen.get("step", size)})) AS cut FROM {source.sql} i)))"""
    definition = _with_unplaced(definition, source)
    return replace(source, sql=either(f"tile({source.sql}, {size}{arguments(chosen)})", definition))


def contigs(rng: Choices) -> Relation:
    return Relation(either(f"contigs(@{rng.choice(['reads', 'variants'])})", _CONTIGS), _with("length"), UCSC)


def pileup(rng: Choices) -> Relation:
    chosen = options(rng, region=[region(rng, UCSC)[0].strip("'")], min_mapq=[20], min_baseq=[20, 30])
    sql = gql_only(f"pileup({table(rng, [READS]).sql}{arguments(chosen)})")
    return Relation(sql, _with("depth", "a", "t", "deletions", "insertions", "forward"), UCSC)


def flagstat(rng: Choices) -> Relation:
    key = rng.choice(["", "", ", by => sample", ", by => mapq > 20"])
    sql = gql_only(f"flagstat({table(rng, [READS]).sql}{key})")
    return Relation(sql, {"int": ["$.passed", "$.failed"], "text": ["$.name"]})


def header(rng: Choices) -> Relation:
    if rng.percent(40):
        return contigs(rng)
    # Views and queries have no headers, so these tables are not replaced by other forms.
    calls = {"read_groups(reads)": "sample", "samples(variants)": "sample", "programs(reads)": "source"}
    call = rng.choice(list(calls))
    return Relation(gql_only(call), {"text": [f"$.{calls[call]}"]})


def _with(*counts: str) -> Terms:
    return merged(INTERVAL, {"int": [f"$.{name}" for name in counts] * 2})


def _with_unplaced(definition: str, source: Relation) -> str:
    """A function that keeps the columns of its input also keeps the rows without an interval."""
    return f"({definition} UNION ALL BY NAME SELECT * FROM {source.sql} WHERE chrom IS NULL)"


def _depth_input(rng: Choices) -> tuple[Relation, Options]:
    source = table(rng, [READS]) if rng.percent(50) else intervals(rng)
    if not source.has("cigar"):
        return source, {}
    flags = list(filter(None, _FLAG_MASKS))
    return source, options(rng, min_mapq=[1, 30], exclude_flags=flags, deletions=[True], mates=["once"])


def _bases(source: Relation, chosen: Options) -> str:
    """Returns SQL for a row per base and record; mates that count once are one record."""
    record = "source || qname" if chosen.get("mates") == "once" else "row_number() OVER ()"
    bases, condition = 'range(start, "end")', "true"
    if source.has("cigar"):
        bases = "oracle_covered" if "deletions" in chosen else "oracle_aligned"
        condition = (
            f"flag & {_FLAG_MASKS[chosen.get('exclude_flags')]} = 0 AND mapq >= {chosen.get('min_mapq', 0)}"
        )
    return f"(SELECT chrom, {record} AS record, unnest({bases}) AS base FROM {source.sql} WHERE {condition})"


def _depths(source: Relation, chosen: Options) -> str:
    return f"(SELECT chrom, base, count(DISTINCT record) AS depth FROM {_bases(source, chosen)} GROUP BY ALL)"


def _runs(bases: str, keys: str) -> str:
    """Returns SQL that joins adjacent bases with equal `keys` into intervals."""
    return f"""(SELECT * EXCLUDE (run, base), min(base) AS start, max(base) + 1 AS "end" FROM (
        SELECT *, base - row_number() OVER (PARTITION BY {keys} ORDER BY base) AS run FROM {bases})
        GROUP BY run, {keys})"""


def _in_frame(source: Relation) -> str:
    """Replaces the phase of the row `whole`, if it has one, by that of its part from `start` to `end`."""
    cut = "if(whole.strand = '-', whole.end - \"end\", start - whole.start)"
    return f", ((whole.phase - {cut}) % 3 + 3) % 3 AS phase" if source.has("phase") else ""


def _uncovered(source: str, other: str, replaced: str = "") -> str:
    bases = f"""(SELECT * FROM (
        SELECT i AS whole, row_number() OVER () AS record, unnest(range(start, "end")) AS base FROM {source} i)
        ANTI JOIN {other} o ON contig(o.chrom) = contig(whole.chrom) AND o.start <= base AND base < o.end)"""
    return f'(SELECT whole.* REPLACE (start AS start, "end" AS "end"{replaced}) FROM {_runs(bases, "record, whole")})'
