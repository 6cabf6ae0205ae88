"""The tables of a dataset, and the typed terms that queries use of each. `$` is the table's alias."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from random import Random

import records
from dialect import either, gql_only
from differences import integer_type, numeric_attribute, signed
from file_formats import BAM, BED, CSV, GFF3, VCF, FileFormat

# Columns and calls on columns by type: `int`, `float`, `text`, `bool`, `ints`, `floats` or `texts`.
Terms = dict[str, list[str]]


@dataclass(frozen=True)
class Table:
    name: str
    # The columns in the oracle; also in GenomDB if the table has no file format.
    schema: str
    terms: Terms
    rows: Callable[[Random, tuple[str, ...], int], list[records.Row]]
    file_format: FileFormat | None = None
    contigs: tuple[str, ...] = records.UCSC
    sources: int = 2


def merged(*parts: Terms) -> Terms:
    terms: Terms = {}
    for part in parts:
        for type_, items in part.items():
            terms.setdefault(type_, []).extend(items)
    return terms


def call_terms(prefix: str) -> Terms:
    """Returns the terms of the FORMAT fields of one sample."""
    return {
        "int": [f"{prefix}DP", f"{prefix}AD[1]", f"{prefix}AD[2]"],
        "text": [f"{prefix}GT"],
        "bool": [f"{name}({prefix}GT)" for name in ("is_het", "is_hom_ref", "is_hom_alt", "is_missing")],
        "ints": [f"{prefix}AD"],
    }


INTERVAL = {"int": ["$.start", "$.end"], "text": ["$.chrom"]}
_INTERVAL_SCHEMA = 'chrom TEXT, start BIGINT, "end" BIGINT'

READS = Table(
    "reads",
    f"""{_INTERVAL_SCHEMA}, qname TEXT, flag BIGINT, pos BIGINT, mapq BIGINT, cigar TEXT, mate_chrom TEXT,
    mate_pos BIGINT, tlen BIGINT, seq TEXT, tags STRUCT(NM BIGINT, XW TEXT), sample TEXT, source TEXT,
    oracle_aligned BIGINT[], oracle_covered BIGINT[]""",
    {
        "int": [
            "$.start",
            "$.end",
            "$.pos",
            "$.mapq",
            "$.mapq",
            "$.flag",
            "$.tlen",
            "$.mate_pos",
            "$.tags.NM",
            "CAST(length($.seq) AS BIGINT)",
        ]
        + [either("cigar_aligned_length($.cigar)", "len($.oracle_aligned)"), gql_only("qual_at($, 30)")],
        "text": [
            "$.chrom",
            "$.qname",
            "$.cigar",
            "$.mate_chrom",
            "$.seq",
            "$.tags.XW",
            "$.sample",
            "$.source",
        ]
        + [gql_only("base_at($, 30)")],
        "bool": [
            either("is_reverse($.flag)", "($.flag & 16 > 0)"),
            either("flags_none($.flag, 'unmap,dup')", "($.flag & 1028 = 0)"),
            either("cigar_has($.cigar, 'N')", "contains($.cigar, 'N')"),
        ],
    },
    records.reads,
    BAM,
)

SITE = {
    "int": ["$.start", "$.end", "$.pos", "$.info.DP"],
    "float": ["$.qual", "$.info.AF[1]"],
    "text": ["$.chrom", "$.id", "$.ref", "$.alt[1]", "$.filter", "$.source"],
    "bool": ["$.info.DB", "is_snv($.ref, $.alt)", "is_indel($.ref, $.alt)"],
    "floats": ["$.info.AF"],
    "texts": ["$.alt", "$.info.CSQ"],
}
_CALLS_WITH = "len([1 FOR s IN map_values($.genotypes) IF {}])"
_DOSAGES = "[len(regexp_extract_all(s.GT, '1')) FOR s IN map_values($.genotypes) IF NOT is_missing(s.GT)]"
COHORT = {
    "int": [
        "allele_count($.genotypes)",
        "allele_number($.genotypes)",
        either("genotype_counts($.genotypes).het", _CALLS_WITH.format("is_het(s.GT)")),
        either("array_max(dosages($.genotypes, 1))::BIGINT", f"list_max({_DOSAGES})"),
        either(
            signed("cardinality(array_positions(dosages($.genotypes, 1), 1))"),
            f"len([1 FOR d IN {_DOSAGES} IF d = 1])",
        ),
        either(
            signed("cardinality(carriers($.genotypes))"), _CALLS_WITH.format("regexp_matches(s.GT, '[1-9]')")
        ),
    ],
    "float": [gql_only("hwe($.genotypes)")],
}
_VARIANT_SCHEMA = f"""{_INTERVAL_SCHEMA}, pos BIGINT, id TEXT, ref TEXT, alt TEXT[], qual DOUBLE,
    "filter" TEXT, info STRUCT(DP BIGINT, AF DOUBLE[], CSQ TEXT[], DB BOOLEAN), source TEXT,
    genotypes MAP(TEXT, STRUCT(GT TEXT, DP BIGINT, AD BIGINT[]))"""
VARIANTS = Table(
    "variants",
    f"{_VARIANT_SCHEMA}, oracle_split STRUCT({_VARIANT_SCHEMA})[]",
    merged(SITE, COHORT, call_terms("$.genotypes['A']."), {"int": ["$.genotypes['B'].AD[2]"]}),
    records.variants,
    VCF,
)
KNOWN = replace(VARIANTS, name="known", contigs=records.ENSEMBL, sources=1)

SPANS = Table(
    "spans",
    f"{_INTERVAL_SCHEMA}, name TEXT, score DOUBLE, strand TEXT",
    merged(INTERVAL, {"float": ["$.score"], "text": ["$.name", "$.strand"]}),
    records.spans,
)
PEAKS = Table(
    "peaks",
    f"{SPANS.schema}, source TEXT",
    merged(SPANS.terms, {"text": ["$.source"]}),
    records.features,
    BED,
)
MARKS = replace(PEAKS, name="marks", contigs=records.ENSEMBL, sources=1)
INSERTIONS = replace(PEAKS, name="insertions", rows=records.insertions, sources=1)

_LEVEL = numeric_attribute("$.attributes['level']")
_TPM = numeric_attribute("$.attributes['tpm']")
GENES = Table(
    "genes",
    f"{_INTERVAL_SCHEMA}, score DOUBLE, strand TEXT, type TEXT, phase BIGINT, attributes MAP(TEXT, TEXT)",
    {
        "int": ["$.start", "$.end", "$.phase"],
        "float": ["$.score", "$.score", f"({_TPM} + $.score)"],
        "text": ["$.chrom", "$.strand", "$.type", "$.attributes['ID']", "$.attributes['level']"],
        "bool": ["($.type = 'gene')", f"({_TPM} > 9)", f"(9 >= {_LEVEL})", f"($.start + {_LEVEL} < 50)"],
    },
    records.features,
    GFF3,
    sources=1,
)

NUMBERS = Table(
    "numbers",
    f"""id BIGINT NOT NULL, tiny {integer_type("TINYINT")}, small {integer_type("SMALLINT")},
    medium {integer_type("INT")}, ratio DOUBLE, word TEXT, ok BOOLEAN""",
    {
        "int": ["$.id", "$.tiny", "$.small", "$.medium"],
        "float": ["$.ratio"],
        "text": ["$.word"],
        "bool": ["$.ok"],
    },
    records.numbers,
    contigs=(),
)
PEOPLE = Table(
    "people",
    "Sample TEXT, Age BIGINT, weight DOUBLE",
    {"int": ['$."Age"', "$.age"], "float": ["$.weight"], "text": ['$."Sample"', "$.Sample"]},
    records.people,
    CSV,
    contigs=(),
    sources=1,
)

TABLES = {
    table.name: table
    for table in (READS, VARIANTS, KNOWN, SPANS, PEAKS, MARKS, INSERTIONS, GENES, NUMBERS, PEOPLE)
}
