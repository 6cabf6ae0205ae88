//! `allele_support`: the reads of each allele of some variants.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_err},
    functions::expr_fn::character_length,
    functions_nested::expr_fn::string_to_array,
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, cast, lit, when},
};

use super::{
    Arguments, Descriptor, Division, Kernel, PLACE_COLUMNS, ParameterKind, TableFunction,
    descriptor::Shown,
    list::{FLAGS, MAPQ, parameter, table},
    places::{column, interval, place_columns, placed_at},
    reads::{by_key, cigar, known_samples, sample_key, template_name},
    variants::named,
};
use crate::functions::call;

pub(super) const FUNCTION: TableFunction = TableFunction {
    name: "allele_support",
    parameters: &[
        table("variants"),
        table("table"),
        MAPQ,
        FLAGS,
        parameter("min_baseq", ParameterKind::Number, "1"),
        parameter("orphans", ParameterKind::Truth, "false"),
        parameter("by", ParameterKind::Key, "sample"),
    ],
    purpose: "Counts the reads of REF and of each ALT, on both strands and on each, as `bcftools mpileup -B` does, at any \
              depth. `reads` are all over the variant: those in `ad`, those with an `other` allele, and the `skipped` ones.",
    columns: "sample, chrom, pos, id, ref, alt, ad, adf, adr, other, skipped, reads",
    example: "allele_support(calls, reads, min_baseq => 20)",
    reads_genotypes: false,
    plan,
};

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (variants, reads) = (arguments.table("variants")?, arguments.table("table")?);
    let of = |table: &LogicalPlan, what: &str, name| match column(table, name) {
        Some(column) => Ok(column),
        None => plan_err!("`allele_support` needs {what} with the column `{name}`; the variants come first"),
    };
    let (variant, read) = (|name| of(&variants, "variants", name), |name| of(&reads, "alignments", name));
    let (reference, start) =
        (cast(variant("ref")?, DataType::Utf8), cast(variant("pos")?, DataType::Int64) - lit(1_i64));
    let alternatives = match variant("alt")? {
        list if list.get_type(variants.schema())?.is_list() => list,
        text => string_to_array(cast(text, DataType::Utf8), lit(","), lit(".")),
    };
    let flag = read("flag")?;
    let [chrom, read_start, read_end] = interval(&reads, arguments.function())?;
    let [chrom, contig] = arguments.matched_contigs([(chrom, &reads), (variant("chrom")?, &variants)])?;
    let own = place_columns(&variants, [contig, start.clone(), start + character_length(reference.clone())])?;
    let alleles = [
        reference.alias("__ref"),
        cast(alternatives, DataType::new_list(DataType::Utf8, true)).alias("__alt"),
    ];
    let shown = Vec::from_iter(
        ["chrom", "pos", "id", "ref", "alt"].into_iter().filter_map(|name| column(&variants, name)),
    );

    let has = |flags: &str| call("flags_all", vec![flag.clone(), lit(flags)]);
    let excluded = lit(arguments.text("exclude_flags").unwrap_or_default());
    let is_counted = call("flags_none", vec![flag.clone(), excluded])?;
    let is_counted = is_counted.and(read("mapq")?.gt_eq(lit(arguments.number("min_mapq", 0)?)));
    let is_counted = is_counted.and(lit(arguments.is("orphans")).or(!has("paired")?).or(has("proper_pair")?));
    let has_mate = has("proper_pair")?.and(!has("munmap")?).and(read("mate_chrom")?.eq(read("chrom")?));
    arguments.key = arguments.key.take().or_else(|| column(&reads, "sample"));
    let samples = known_samples(arguments, &reads)?;
    let keys = samples.clone().unwrap_or_default();
    let other_keys = sample_key(arguments).filter(|_| keys.is_empty());
    let other_keys =
        other_keys.map(|key| sample_rows(key.clone(), reads.clone(), samples.is_some())).transpose()?;
    let others = [
        ("cigar", cast(cigar(arguments, &reads, true)?.map_or_else(|| read("cigar"), Ok)?, DataType::Utf8)),
        ("seq", read("seq")?),
        ("qual", read("qual")?),
        ("qname", template_name(arguments, &reads)?),
        ("mate_start", when(has_mate, cast(read("mate_start")?, DataType::Int64)).end()?),
        ("reverse", has("reverse")?),
        ("counted", is_counted),
    ];
    let own_columns = [PLACE_COLUMNS.len() + others.len(), PLACE_COLUMNS.len() + alleles.len()];
    let others = others.into_iter().chain(arguments.key.clone().map(|key| ("key", key))).collect();
    let mapped = LogicalPlanBuilder::from(reads.clone()).filter(!has("unmap")?)?.build()?;
    let inputs = [
        placed_at(mapped, [chrom, read_start, read_end], others, false)?,
        LogicalPlanBuilder::from(variants.clone())
            .project(own.into_iter().chain(alleles).chain(shown))?
            .build()?,
    ];
    let (has_all_keys, inputs) = (other_keys.is_some(), inputs.into_iter().chain(other_keys).collect());
    let kernel = Kernel::Support { quality_min: arguments.number("min_baseq", 0)? };
    let rows = by_key(arguments, descriptor(kernel, own_columns, Arc::clone(&keys)), inputs)?;
    let key = rows.schema().columns().into_iter().next().filter(|_| arguments.key.is_some() && !has_all_keys);
    let Some(key) = key else { return Ok(rows) };
    // Only reads near the variants are read, so it depends on their blocks which other keys are seen.
    let has_reads = named("reads").gt(lit(0_i64));
    let is_shown = if keys.is_empty() { has_reads } else { Expr::Column(key).is_not_null().or(has_reads) };
    LogicalPlanBuilder::from(rows).filter(is_shown)?.build()
}

fn descriptor(kernel: Kernel, own_columns: [usize; 2], keys: Arc<[String]>) -> Descriptor {
    let lists = ["ad", "adf", "adr"].map(|name| (name, DataType::new_list(DataType::Int64, true)));
    let columns = lists.into_iter().chain(["other", "skipped", "reads"].map(|name| (name, DataType::Int64)));
    Descriptor {
        own_columns,
        shown: [Shown::No, Shown::Unchanged],
        needs_order: true,
        division: Division::ByTarget,
        keys: Some(keys),
        ..Descriptor::new("AlleleSupport", kernel, 0, columns)
    }
}

/// Returns the samples of some reads, as a third input. `are_unnamed` if their headers have none.
fn sample_rows(key: Expr, reads: LogicalPlan, are_unnamed: bool) -> Result<LogicalPlan> {
    if are_unnamed {
        let nothing = cast(Expr::default(), key.get_type(reads.schema())?);
        return LogicalPlanBuilder::empty(true).project([nothing.alias("__key")])?.build();
    }
    LogicalPlanBuilder::from(reads).aggregate([key.alias("__key")], Vec::<Expr>::new())?.build()
}
