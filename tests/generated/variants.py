"""Variants by allele and by sample: `split_multiallelic`, `normalize`, SAMPLES, calls, sample conditions."""

from dataclasses import replace

from dialect import either, gql_only
from expressions import item, predicate
from relations import sometimes_filtered, table
from scope import Choices, Item, Query, Relation, Scope
from selects import select
from tables import COHORT, SITE, VARIANTS, Terms, call_terms, merged


def variant_records(rng: Choices) -> Relation:
    if rng.percent(10 * rng.depth):
        return sometimes_filtered(
            rng, rng.choice([split_multiallelic, join_multiallelic, samples, masked])(rng)
        )
    return table(rng, [VARIANTS])


def split_multiallelic(rng: Choices) -> Relation:
    source = rng.choice([samples, normalize, trim_alleles])(rng) if rng.percent(5 * rng.depth) else None
    if source:
        return replace(source, sql=gql_only(f"split_multiallelic({source.sql})"))
    source = table(rng, [VARIANTS])
    definition = f"(SELECT allele.* FROM (SELECT unnest(oracle_split) AS allele FROM {source.sql}))"
    return replace(source, sql=either(f"split_multiallelic({source.sql})", definition))


def join_multiallelic(rng: Choices) -> Relation:
    source, mixed = rng.choice([split_multiallelic, variant_records])(rng), rng.choice(["true", "false"])
    return replace(source, sql=gql_only(f"join_multiallelic({source.sql}, mixed => {mixed})"))


def normalize(rng: Choices) -> Relation:
    source = variant_records(rng)
    splits, action = rng.choice(["true", "false"]), rng.choice(["error", "warn", "skip", "swap"])
    options = f"reference => 'genome', split_mnvs => {splits}, check_ref => '{action}'"
    return replace(source, sql=gql_only(f"normalize({source.sql}, {options})"))


def trim_alleles(rng: Choices) -> Relation:
    source = variant_records(rng)
    return replace(source, sql=gql_only(f"trim_alleles({source.sql})"))


def samples(rng: Choices) -> Relation:
    names = rng.sample("ABC", rng.randint(1, 2))
    kept = f"map_from_entries([s FOR s IN map_entries(genotypes) IF s.key IN {names}])"
    listed = rng.choice([", ".join(map(repr, names)), f"SELECT unnest({names})"])
    sql = either(
        f"(SELECT * FROM @variants SAMPLES ({listed}))",
        f"""(SELECT * REPLACE ({kept} AS genotypes) FROM variants
        WHERE list_has_any(map_keys(genotypes), {names}))""",
    )
    return Relation(sql, merged(SITE, COHORT, call_terms(f"$.genotypes['{names[0]}'].")), VARIANTS.contigs)


def masked(rng: Choices) -> Relation:
    source = table(rng, [VARIANTS])
    condition = predicate(rng, Scope("", call_terms(either("", "s.value."))))
    call = f"struct_update(s.value, GT := CASE WHEN {condition} THEN './.' ELSE s.value.GT END)"
    genotypes = either(
        f"mask_calls({condition})",
        f"map_from_entries([struct_pack(k := s.key, v := {call}) FOR s IN map_entries(genotypes)])",
    )
    return replace(source, sql=f"(SELECT * REPLACE ({genotypes} AS genotypes) FROM {source.sql})")


def cohort(rng: Choices) -> Relation:
    """Merges samples that only one source has each."""
    options = f"absent => '{rng.choice(['missing', 'reference'])}', blocks => {rng.choice(['true', 'false'])}"
    options += rng.choice(["", ", multiallelic => false"])
    sql = gql_only(f"cohort((SELECT * FROM @variants SAMPLES ('A', 'C')), {options})")
    terms = merged(SITE, COHORT, call_terms("$.genotypes['C']."))
    return sometimes_filtered(rng, Relation(sql, terms, VARIANTS.contigs))


def analysis(rng: Choices) -> Relation:
    name, texts, numbers = rng.choice(
        [
            ("variant_qc", "ref", "pos ac an het missing"),
            ("sample_qc", "sample", "variants het singletons transitions"),
            ("kinship", "sample1", "variants het_het ibs0"),
            ("polygenic_score", "sample", "variants missing"),
        ]
    )
    source = rng.choice([variant_records, cohort])(rng)
    terms = {"text": [f"$.{texts}"], "int": [f"$.{column}" for column in numbers.split()]}
    weights = "SELECT chrom, pos, alt[1] AS effect_allele, ref AS other_allele, 1 AS weight FROM @variants"
    more = {
        "kinship": rng.choice(["", ", karyotype => 'none'"]),
        "polygenic_score": f", ({weights} WHERE pos % {rng.randint(1, 4)} = 0), reference => 'genome'",
    }
    if name == "polygenic_score":
        source = cohort(rng)
    return Relation(gql_only(f"{name}({source.sql}{more.get(name, '')})"), terms)


def comparison(rng: Choices) -> Relation:
    """Compares the calls of several samples, or of several variants."""
    source = table(rng, [VARIANTS]).sql
    # A condition on `source` could leave out the samples that these functions need.
    source = f"@{VARIANTS.name}" if ".source" in source else source
    trio = "(SELECT 'B' AS sample, 'A' AS father, 'C' AS mother)"
    child: Terms = {"int": ["$.pos", "$.info.DP"], "text": ["$.child_gt", "$.father_gt"], "texts": ["$.alt"]}
    choices: list[tuple[str, Terms]] = [
        (f"mendel_errors({source}, {trio})", child),
        (f"de_novo({source}, {trio}, min_gq => 0, min_depth => 0)", child),
        (
            f"compound_hets((SELECT *, concat('g', pos // 40) AS gene FROM {source}), {trio})",
            {"text": ["$.gene", "$.child"], "ints": ["$.paternal", "$.maternal"]},
        ),
        (
            f"case_control({source}, cases => (SELECT 'B'), controls => (SELECT unnest(['A', 'C'])))",
            {"int": ["$.pos", "$.case_ac", "$.control_an"], "texts": ["$.alt"], "inexact": ["$.p"]},
        ),
        (
            f"ld({source}, distance => 5, min_r2 => 0)",
            {"int": ["$.pos1", "$.pos2", "$.samples"], "text": ["$.chrom"]},
        ),
    ]
    call, terms = rng.choice(choices)
    return Relation(gql_only(call), terms)


def consequences(rng: Choices) -> Relation:
    sql = gql_only("(SELECT v.pos, c FROM annotated v, UNNEST(consequences(v)) AS c)")
    return Relation(sql, {"int": ["$.pos"], "text": ["$.c.SYMBOL", "$.c.Consequence", "$.c.alt"]})


def consensus(rng: Choices) -> Relation:
    source = rng.choice(["@variants", "split_multiallelic(@variants)"])
    whose = rng.choice(["", ", sample => 'A'", ", sample => 'B', haplotype => 2"])
    sql = gql_only(f"consensus({source}, 'genome', 'chr1:1-{rng.randint(1, 200)}'{whose})")
    return Relation(sql, {"text": ["$.name", "$.seq"]})


def calls(rng: Choices) -> Relation:
    definition = """(SELECT *, unnest(map_keys(genotypes)) AS sample, unnest(map_values(genotypes)) AS format
        FROM variants)"""
    terms = merged(SITE, call_terms("$.format."), {"text": ["$.sample"] * 4})
    terms = merged(terms, {"text": [gql_only("genotype_bases($.format.GT, $.ref, $.alt)")]})
    others = "SELECT sample FROM samples(variants) WHERE sample <> 'A'"
    halves = f"FROM @variants SAMPLES ('A') UNION ALL FROM @variants SAMPLES ({others})"
    sql = rng.choice(["@variants_calls", "@variants_calls", "calls(@variants)", f"calls(({halves}))"])
    return sometimes_filtered(rng, Relation(either(sql, definition), terms, VARIANTS.contigs))


def sample_condition(rng: Choices) -> Query:
    scope = variant_records(rng).scope(rng)
    alias = scope.alias
    site = {"int": [f"{alias}.info.DP"], "float": [f"{alias}.qual"], "text": [either("sample", "s.key")]}
    condition = predicate(rng, Scope("", merged(call_terms(either("", "s.value.")), site)))
    count = f"len([1 FOR s IN map_entries({alias}.genotypes) IF {condition}])"
    value = rng.choice(
        [
            Item(
                either(f"ANY SAMPLE {rng.choice(['', f'OF {alias} '])}({condition})", f"{count} > 0"), "bool"
            ),
            Item(either(f"ALL SAMPLES ({condition})", f"{count} = cardinality({alias}.genotypes)"), "bool"),
            Item(either(f"count_samples({condition})", count), "int"),
        ]
    )
    if rng.percent(50):
        return Query([item(rng, scope), value], scope, row_wise=True)
    return select(rng, scope.where(value.sql if value.type == "bool" else f"{value.sql} = 1"))
