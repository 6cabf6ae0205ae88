"""Calls of the table functions on reads and signals. The oracle's definitions enumerate the bases."""

from dialect import either, gql_only
from relations import FEATURE_TABLES, table
from scope import Choices, Relation
from tables import GENES, READS, VARIANTS, Terms, merged


def count_reads(rng: Choices) -> Relation:
    features, reads = table(rng, FEATURE_TABLES), table(rng, [READS])
    genes = f"""(SELECT chrom, start, "end", concat('g', start % 7) AS gene FROM {features.sql})"""
    definition = f"""(SELECT gene, count(hit.gene) AS count FROM (SELECT DISTINCT gene FROM {genes} WHERE chrom IS NOT NULL)
        LEFT JOIN (SELECT min(gene) AS gene FROM (
            SELECT chrom, row_number() OVER () AS record, unnest(oracle_aligned) AS base FROM {reads.sql} WHERE flag & 4 = 0) b
            JOIN {genes} g ON contig(g.chrom) = contig(b.chrom) AND g.start <= base AND base < g.end
            GROUP BY record HAVING count(DISTINCT gene) = 1) hit USING (gene) GROUP BY gene)"""
    return Relation(
        either(f"count_reads({genes}, {reads.sql})", definition), {"int": ["$.count"], "text": ["$.gene"]}
    )


def signal_by(rng: Choices) -> Relation:
    regions, signal = table(rng, FEATURE_TABLES), table(rng, [READS])
    definition = f"""(SELECT * FROM {regions.sql} i, LATERAL (
        SELECT count(*) AS covered, sum(mapq)::DOUBLE AS sum, max(mapq)::DOUBLE AS max
        FROM (SELECT chrom, mapq, unnest(range(start, "end")) AS base FROM {signal.sql}) b
        WHERE contig(b.chrom) = contig(i.chrom) AND i.start <= base AND base < i.end))"""
    sql = either(f"signal_by({signal.sql}, {regions.sql}, value => mapq)", definition)
    return Relation(
        sql,
        merged(regions.terms, {"int": ["$.covered"] * 2, "float": ["$.sum", "$.max"] * 2}),
        regions.contigs,
    )


def other(rng: Choices) -> Relation:
    """The forms of a query are compared with each other; `tests/genetics` has the oracles."""
    reads, key = table(rng, [READS]).sql, rng.choice(["", ", by => source", ", by => mapq > 20"])
    genes = f"(SELECT *, type AS gene FROM {table(rng, [GENES]).sql})"
    mates = f"(SELECT qname, mapq, pos, seq FROM {reads} ORDER BY ALL)"
    calls: list[tuple[str, Terms]] = [
        (f"read_stats({reads}{key})", {"text": ["$.name"], "inexact": ["$.value"]}),
        (f"read_stats({reads}, 'qualities'{key})", {"int": ["$.cycle", "$.quality", "$.count"]}),
        (f"fragments({reads}{key})", {"int": ["$.start", "$.length"], "text": ["$.chrom", "$.name"]}),
        (f"methylation({reads}{key})", {"int": ["$.start", "$.coverage"]}),
        (
            f"allele_support({table(rng, [VARIANTS]).sql}, {reads}{key})",
            {"int": ["$.pos", "$.ad[1]", "$.reads"], "ints": ["$.adf"]},
        ),
        (f"transcripts({genes})", {"int": ["$.tss", "$.length"], "text": ["$.transcript"]}),
        (
            f"count_reads((SELECT * EXCLUDE (type) FROM {genes}), {reads}, pairs => true, summary => true{key})",
            {"int": ["$.count"], "text": ["$.status"]},
        ),
        (
            f"count_reads((SELECT * EXCLUDE (type) FROM {genes}), {reads}, pairs => true{key})",
            {"int": ["$.count"], "text": ["$.gene"]},
        ),
        (
            f"count_reads((SELECT * EXCLUDE (type) FROM {genes}), {reads}, details => true{key})",
            {"int": ["$.count", "$.length"], "text": ["$.gene", "$.gene_name"]},
        ),
        (
            f"transcripts({genes}, details => true)",
            {"int": ["$.coding_length", "$.utr5[1].start"], "text": ["$.gene"]},
        ),
        (
            f"signal_by({reads}, slop({table(rng, FEATURE_TABLES).sql}, 40), bins => 3, value => mapq)",
            {"int": ["$.bin", "$.bin_start", "$.covered"]},
        ),
        (f"read_pairs({mates}, {mates})", {"int": ["$.pos1", "$.mapq2"], "text": ["$.qname1", "$.seq2"]}),
    ]
    call, terms = rng.choice(calls)
    return Relation(gql_only(call), terms)
