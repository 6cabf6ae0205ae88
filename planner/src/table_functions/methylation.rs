//! `methylation`: classifies the calls of `base_mods`, and adds them up by position.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, Int64Array, UInt32Array},
    compute::take,
    datatypes::{DataType, Field, Float64Type, Int64Type},
};
use datafusion::{
    common::{Result, internal_err, plan_err},
    functions::core::expr_fn::get_field,
    functions_aggregate::expr_fn::sum,
    logical_expr::{LogicalPlan, LogicalPlanBuilder, lit},
};

use super::{
    Arguments, ParameterType, TableFunctionDef,
    coordinates::needed,
    list::{BY, FLAGS, MAPQ, REGION, parameter, table},
    reads::{counted, in_region, key_name},
    variants::{named, ratio},
};
use crate::functions::{
    call, contig_rank,
    internal::{Batch, Internal, value},
    list::{Lists, list_of},
};

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: "methylation",
    parameters: &[
        table("table"),
        REGION,
        MAPQ,
        FLAGS,
        parameter("min_probability", ParameterType::Fraction, "0"),
        BY,
    ],
    purpose: "Counts the calls of MM and ML at each position, strand and modification, as the rows of a bedMethyl file. A \
              call is of the likeliest state of its base, and is skipped if that has less than `min_probability`.",
    columns: "chrom, start, end, name, score, strand, thick_start, thick_end, color, coverage, percent, modified, canonical, other",
    example: "methylation(reads, min_probability => 0.8)",
    reads_genotypes: false,
    plan,
};

const STATES: [&str; 3] = ["modified", "canonical", "other"];

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let reads = arguments.table("table")?;
    let (reads, within) = in_region(arguments, reads, false)?;
    let reads = counted(arguments, reads)?;
    let of = |name| needed(&reads, FUNCTION.name, name);
    let is_placed = of("chrom")?.is_not_null();
    let calls = call(
        "base_mods",
        ["flag", "start", "cigar", "seq", "tags"].map(of).into_iter().collect::<Result<_>>()?,
    )?;
    let least = arguments.fraction("min_probability")?.unwrap_or_default();
    if !(0.0..=1.0).contains(&least) {
        return plan_err!("`min_probability` of `methylation` must be from 0 to 1, not {least}");
    }
    let positions =
        within.and_then(|all| all.first().map(|(_, start, end)| *start..*end)).unwrap_or(0..i64::MAX);
    let states =
        Internal::new("base_states", move |batch| states(batch, least, &positions)).returning(states_type());
    let key = key_name(arguments, &Vec::from_iter(FUNCTION.columns.split(", ")))?;
    let own_key = arguments.key().zip(key.as_ref()).map(|(key, name)| key.alias(name));
    let columns =
        own_key.into_iter().chain([of("chrom")?.alias("chrom"), states.call([calls]).alias("__call")]);
    let rows =
        LogicalPlanBuilder::from(reads).filter(is_placed)?.project(columns)?.unnest_column("__call")?;

    let (key, field) = (key.as_deref().map(named), |name| get_field(named("__call"), name));
    let site = ["start", "strand", "name"];
    let groups = key.iter().cloned().chain([named("chrom")]).chain(site.map(|name| field(name).alias(name)));
    let rows = rows
        .filter(field("start").is_not_null())?
        .aggregate(groups, STATES.map(|name| sum(field(name)).alias(name)))?;
    let (start, [modified, canonical, other]) = (named("start"), STATES.map(named));
    let (end, coverage) = (start.clone() + lit(1_i64), modified.clone() + canonical.clone() + other.clone());
    let percent = ratio(modified.clone() * lit(100_i64), coverage.clone())?;
    let values = [
        named("chrom"),
        start.clone(),
        end.clone().alias("end"),
        named("name"),
        coverage.clone().alias("score"),
        named("strand"),
        start.alias("thick_start"),
        end.alias("thick_end"),
        lit("255,0,0").alias("color"),
        coverage.alias("coverage"),
        percent.alias("percent"),
        modified,
        canonical,
        other,
    ];
    let order =
        key.iter().cloned().chain([contig_rank(named("chrom")), named("chrom")]).chain(site.map(named));
    rows.sort(order.map(|own| own.sort(true, false)))?.project(key.into_iter().chain(values))?.build()
}

fn states_type() -> DataType {
    let site = [("start", DataType::Int64), ("strand", DataType::Utf8), ("name", DataType::Utf8)].into_iter();
    list_of(
        site.chain(STATES.map(|name| (name, DataType::Int64))).map(|(name, own)| Field::new(name, own, true)),
    )
}

/// Turns the probabilities of each aligned base at some `positions` into its likeliest state.
fn states(batch: &Batch, least: f64, positions: &std::ops::Range<i64>) -> Result<ArrayRef> {
    let reads = batch.column(0)?.as_list::<i32>();
    let [starts, strands, codes, probabilities] = reads.values().as_struct().columns() else {
        return internal_err!("a call has four fields");
    };
    let (start, strand) = (starts.as_primitive::<Int64Type>(), strands.as_string::<i32>());
    let probabilities = probabilities.as_primitive::<Float64Type>();
    let (probability, mut unusable) = (|call: &usize| probabilities.value(*call), reads.null_count() as u64);
    let (mut lists, mut kept, mut states, mut unsure) = (Lists::new(batch.rows), Vec::new(), Vec::new(), 0);
    let mut calls = Vec::new();
    for (first, behind) in reads.value_offsets().iter().zip(reads.value_offsets().iter().skip(1)) {
        let site = |call: &usize| (value(start, *call), strand.value(*call));
        calls.clear();
        let own = *first as usize..*behind as usize;
        match own.clone().all(|call| probabilities.is_valid(call)) {
            true => calls.extend(own.filter(|call| site(call).0.is_some_and(|own| positions.contains(&own)))),
            false => unusable += 1,
        }
        calls.sort_by_key(site);
        for base in calls.chunk_by(|one, other| site(one) == site(other)) {
            let canonical = 1.0 - base.iter().map(probability).sum::<f64>();
            let best = base.iter().rev().max_by(|one, other| probability(one).total_cmp(&probability(other)));
            let best = best.filter(|best| probability(best) > canonical);
            if best.map_or(canonical, probability) < least {
                unsure += 1;
                continue;
            }
            kept.extend(base.iter().map(|call| *call as u32));
            states.extend(base.iter().map(|call| best.map_or(1, |best| if best == call { 0 } else { 2 })));
        }
        lists.end(kept.len(), true)?;
    }
    let lacking = "`methylation` skipped reads whose MM or ML is missing or does not match their bases";
    batch.warnings.skipped(lacking, unusable, None)?;
    batch.warnings.skipped("`methylation` skipped calls below `min_probability`", unsure, None)?;
    let kept = UInt32Array::from(kept);
    let site = [starts, strands, codes].map(|column| take(column, &kept, None));
    let counts = [0, 1, 2]
        .map(|state| Int64Array::from_iter_values(states.iter().map(|own| i64::from(*own == state))));
    let columns = site.into_iter().chain(counts.map(|counts| Ok(Arc::new(counts) as ArrayRef)));
    lists.finish(&states_type(), columns.collect::<Result<_, _>>()?)
}
