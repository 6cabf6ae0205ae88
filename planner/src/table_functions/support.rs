//! `allele_support`: the reads of each allele of some variants.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_err},
    functions::expr_fn::character_length,
    functions_nested::expr_fn::string_to_array,
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, cast, lit, when},
};

use super::{
    Arguments, ParameterType, TableFunctionDef,
    coordinates::{column, coordinate_columns, interval, needed, with_coordinates_at},
    list::{FLAGS, MAPQ, parameter, table},
    reads::{KnownSamples, by_key, cigar, is_counted, known_samples, sample_key, template_name},
    variants::named,
};
use crate::{
    functions::call,
    interval_node::{
        computation::Computation,
        intervals::COORDINATE_COLUMNS,
        operator_spec::{Division, OperatorSpec, Shown},
    },
};

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: "allele_support",
    parameters: &[
        table("variants"),
        table("table"),
        MAPQ,
        FLAGS,
        parameter("min_baseq", ParameterType::Number, "1"),
        parameter("orphans", ParameterType::Truth, "false"),
        parameter("by", ParameterType::Key, "sample"),
    ],
    purpose: "Counts the reads of REF and of each ALT, on both strands and on each, as `bcftools mpileup -B` does, at any \
              depth. `reads` are all over the variant: those in `ad`, those with an `other` allele, and the `skipped` ones.",
    columns: "sample, chrom, pos, id, ref, alt, ad, adf, adr, other, skipped, reads",
    example: "allele_support(calls, reads, min_baseq => 20)",
    reads_genotypes: false,
    plan,
};

/// The kernel gets each variant with so many more bases on both sides: the clipped bases of a read there may reach it.
pub const VARIANT_REACH: i64 = 10;

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (variants, reads) = (arguments.table("variants")?, arguments.table("table")?);
    if column(&variants, "flag").is_some() && column(&reads, "flag").is_none() {
        return plan_err!("`allele_support` takes the variants first, and then the reads");
    }
    let (variant, read) =
        (|name| needed(&variants, FUNCTION.name, name), |name| needed(&reads, FUNCTION.name, name));
    let (reference, start) =
        (cast(variant("ref")?, DataType::Utf8), cast(variant("pos")?, DataType::Int64) - lit(1_i64));
    let alternatives = match variant("alt")? {
        list if list.get_type(variants.schema())?.is_list() => list,
        text => string_to_array(cast(text, DataType::Utf8), lit(","), lit(".")),
    };
    let flag = read("flag")?;
    let [chrom, read_start, read_end] = interval(&reads, arguments.function())?;
    let [chrom, contig] = arguments.matched_contigs([(chrom, &reads), (variant("chrom")?, &variants)])?;
    let end = start.clone() + character_length(reference.clone());
    let own = coordinate_columns(&variants, [contig, start - lit(VARIANT_REACH), end + lit(VARIANT_REACH)])?;
    let alleles = [
        reference.alias("__ref"),
        cast(alternatives, DataType::new_list(DataType::Utf8, true)).alias("__alt"),
    ];
    let shown = Vec::from_iter(
        ["chrom", "pos", "id", "ref", "alt"].into_iter().filter_map(|name| column(&variants, name)),
    );

    let has = |flags: &str| call("flags_all", vec![flag.clone(), lit(flags)]);
    let is_wanted = lit(arguments.is("orphans")).or(!has("paired")?).or(has("proper_pair")?);
    let has_mate = has("proper_pair")?.and(!has("munmap")?).and(read("mate_chrom")?.eq(read("chrom")?));
    let samples = known_samples(arguments, &reads)?;
    let others = [
        ("cigar", cast(cigar(arguments, &reads, true)?.map_or_else(|| read("cigar"), Ok)?, DataType::Utf8)),
        ("seq", read("seq")?),
        ("qual", read("qual")?),
        ("qname", template_name(arguments, &reads)?),
        ("mate_start", when(has_mate, cast(read("mate_start")?, DataType::Int64)).end()?),
        ("reverse", has("reverse")?),
        ("counted", is_counted(arguments, &reads)?.into_iter().fold(is_wanted, Expr::and)),
    ];
    let own_columns = [COORDINATE_COLUMNS.len() + others.len(), COORDINATE_COLUMNS.len() + alleles.len()];
    let others = others.into_iter().chain(arguments.key().map(|key| ("key", key))).collect();
    let mapped = LogicalPlanBuilder::from(reads.clone()).filter(!has("unmap")?)?.build()?;
    let inputs = [
        with_coordinates_at(mapped, [chrom, read_start, read_end], others, false)?,
        LogicalPlanBuilder::from(variants.clone())
            .project(own.into_iter().chain(alleles).chain(shown))?
            .build()?,
    ];
    let keys = sample_key(arguments).map(|key| sample_rows(key, reads, samples.as_ref())).transpose()?;
    let (is_by_sample, inputs) = (keys.is_some(), inputs.into_iter().chain(keys).collect());
    let computation = Computation::Support { quality_min: arguments.number("min_baseq", 0)? };
    let rows = by_key(arguments, spec(computation, own_columns), inputs)?;
    // Only reads near the variants are read, so it depends on their blocks which keys are seen besides the given ones.
    let has_reads = named("reads").gt(lit(0_i64));
    let is_shown = match samples {
        Some(KnownSamples { unnamed: 0, .. }) => named("sample").is_not_null().or(has_reads),
        _ if is_by_sample || arguments.key().is_none() => return Ok(rows),
        _ => has_reads,
    };
    LogicalPlanBuilder::from(rows).filter(is_shown)?.build()
}

fn spec(computation: Computation, own_columns: [usize; 2]) -> OperatorSpec {
    let lists = ["ad", "adf", "adr"].map(|name| (name, DataType::new_list(DataType::Int64, true)));
    let columns = lists.into_iter().chain(["other", "skipped", "reads"].map(|name| (name, DataType::Int64)));
    OperatorSpec {
        own_columns,
        shown: [Shown::No, Shown::Unchanged],
        needs_order: true,
        division: Division::ByTarget,
        takes_keys: true,
        ..OperatorSpec::new("AlleleSupport", computation, 0, columns)
    }
}

/// Returns the samples of some reads as a third input: those that are `known`, with NULL if a header has none.
fn sample_rows(key: Expr, reads: LogicalPlan, known: Option<&KnownSamples>) -> Result<LogicalPlan> {
    let Some(known) = known else {
        return LogicalPlanBuilder::from(reads).aggregate([key.alias("__key")], Vec::<Expr>::new())?.build();
    };
    let names =
        known.names.iter().map(lit).chain((known.unnamed > 0 || known.names.is_empty()).then(Expr::default));
    let key = cast(named("column1"), key.get_type(reads.schema())?).alias("__key");
    LogicalPlanBuilder::values(names.map(|name| vec![name]).collect())?.project([key])?.build()
}
