//! The table functions that count reads: depth, coverage and pileup.

use std::sync::Arc;

use datafusion::{
    arrow::datatypes::DataType,
    common::{Result, ScalarValue, plan_err},
    functions::string::expr_fn::concat_ws,
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, cast, lit, when},
};
use genomdb_genome::feature::FeatureFormat;
use genomdb_layout::catalog::TableKind;

use super::{
    Arguments,
    coordinates::{column, interval, needed, with_coordinates, with_coordinates_at},
    dependents::fitting_cigar,
};
use crate::{
    ContigNames, Warning, WarningCode, deduplicate_names,
    expressions::string_literal,
    functions::call,
    interval_node::{
        IntervalNode,
        intervals::{DepthOptions, SortedIntervals},
        operator_spec::OperatorSpec,
    },
    lineage::is_loaded,
    traversal::has_node,
};

/// Plans an operation, for each value of the argument `by` if there is one. That value is then the first column.
pub(super) fn by_key(
    arguments: &Arguments,
    spec: OperatorSpec,
    inputs: Vec<LogicalPlan>,
) -> Result<LogicalPlan> {
    let coordinates = ["chrom", "start", "end"].into_iter().filter(|_| spec.needs_order);
    let taken = spec.computed.iter().map(|field| field.name().as_str()).chain(coordinates);
    let Some(name) = key_name(arguments, &Vec::from_iter(taken))? else {
        return IntervalNode::plan(spec, inputs);
    };
    let rows = IntervalNode::plan(spec.by_key(), inputs)?;
    let mut columns = rows.schema().columns();
    columns.rotate_right(1);
    // The key keeps its name; a column of the intervals with that name, such as `source`, gets a number.
    let mut names: Vec<_> =
        std::iter::once(name).chain(columns.iter().skip(1).map(|column| column.name.clone())).collect();
    deduplicate_names(&mut names);
    let columns = columns.into_iter().zip(names).map(|(column, name)| match column.name == name {
        true => Expr::Column(column),
        false => Expr::Column(column).alias(name),
    });
    LogicalPlanBuilder::from(rows).project(columns)?.build()
}

/// Returns the argument `by` if it is the column `sample`.
pub(super) fn sample_key(arguments: &Arguments) -> Option<Expr> {
    arguments.key().filter(|key| key.try_as_col().is_some_and(|column| column.name == "sample"))
}

/// The samples in the headers of some reads.
pub(super) struct KnownSamples {
    pub(super) names: Arc<[String]>,
    /// The number of sources that name none.
    pub(super) unnamed: usize,
}

/// Returns the samples of the headers, if they are the key and the query does not choose among them.
pub(super) fn known_samples(arguments: &Arguments, reads: &LogicalPlan) -> Result<Option<KnownSamples>> {
    let metadata = sample_key(arguments).and_then(|key| arguments.metadata(&key, reads));
    let samples = metadata.and_then(|metadata| {
        let unnamed = metadata.samples_by_source().filter(|own| own.is_empty()).count();
        Some(KnownSamples { names: metadata.distinct_samples()?.into(), unnamed })
    });
    Ok(if chooses_samples(reads)? { None } else { samples })
}

/// Whether a query may select only some samples or sources of its table.
pub(super) fn chooses_samples(reads: &LogicalPlan) -> Result<bool> {
    has_node(reads, |node: &LogicalPlan| match node {
        LogicalPlan::Filter(filter) => filter
            .predicate
            .column_refs()
            .iter()
            .any(|column| ["sample", "source"].contains(&column.name.as_str())),
        other => matches!(other, LogicalPlan::Join(_)),
    })
}

/// Returns the stored table of which a plan has the records.
fn loaded(arguments: &Arguments, rows: &LogicalPlan) -> Option<Arc<ContigNames>> {
    arguments.contigs(rows).ok().filter(|contigs| !contigs.is_copy() && is_loaded(rows, &["start", "end"]))
}

pub(super) fn are_alignments(arguments: &Arguments, rows: &LogicalPlan) -> bool {
    column(rows, "flag").is_some()
        || loaded(arguments, rows).is_some_and(|own| own.table().kind == TableKind::Alignments)
}

/// Whether the rows are loaded features, and the format of each source of their table passes a test.
pub(super) fn have_format(
    arguments: &Arguments,
    rows: &LogicalPlan,
    test: fn(FeatureFormat) -> bool,
) -> bool {
    loaded(arguments, rows).is_some_and(|contigs| {
        let sources = &contigs.table().sources;
        !sources.is_empty()
            && sources.iter().all(|source| FeatureFormat::of_name(&source.format).is_some_and(test))
    })
}

pub(super) const fn is_signal(format: FeatureFormat) -> bool {
    matches!(format, FeatureFormat::BedGraph | FeatureFormat::Wiggle)
}

/// Warns that the tables of a call seem to be exchanged; `order` names them as they should be.
pub(super) fn warn_of_order(arguments: &Arguments, order: &str) -> Result<()> {
    let message = format!("`{}` takes {order}, and its tables seem to be exchanged", arguments.function());
    assume(arguments, message, "exchange the first two arguments".to_owned())
}

/// Warns if the key is the sample, and several sources name none.
pub(super) fn check_samples(arguments: &Arguments, reads: &LogicalPlan) -> Result<()> {
    let Some(KnownSamples { unnamed: count @ 2.., .. }) = known_samples(arguments, reads)? else {
        return Ok(());
    };
    let message = format!("{count} sources name no sample, so `{}` takes them for one", arguments.function());
    assume(arguments, message, "write by => source, or load each with --sample".to_owned())
}

/// Warns if alignments lack all of some columns, without which a function does something `instead`.
pub(super) fn check_column(
    arguments: &Arguments,
    reads: &LogicalPlan,
    names: &[&str],
    instead: &str,
) -> Result<()> {
    let is_missing =
        are_alignments(arguments, reads) && names.iter().all(|name| column(reads, name).is_none());
    let Some(name) = names.first().filter(|_| is_missing) else { return Ok(()) };
    let message = format!("`{}` gets alignments without `{name}`, so it {instead}", arguments.function());
    assume(arguments, message, format!("select `{name}` too"))
}

pub(super) fn assume(arguments: &Arguments, message: String, hint: String) -> Result<()> {
    arguments.report(Some(Warning::new(WarningCode::AssumedInput, message).with_hint(hint)))
}

/// Returns the name of the column that the argument `by` adds to some others.
pub(super) fn key_name(arguments: &Arguments, others: &[&str]) -> Result<Option<String>> {
    let (Some(key), function) = (arguments.column("by"), arguments.function()) else { return Ok(None) };
    let name = match key.clone().unalias() {
        Expr::Column(column) => column.name,
        _ if !key.any_column_refs() => {
            return plan_err!("`by` of `{function}` must be a column, as in by => sample");
        }
        Expr::ScalarFunction(call) if call.name() == "get_field" => {
            call.args.last().and_then(string_literal).unwrap_or("key").to_owned()
        }
        _ => "key".to_owned(),
    };
    if others.contains(&name.as_str()) {
        return plan_err!(
            "the result of `{function}` has a column `{name}`: rename the key, as in (SELECT *, {name} AS k FROM …)"
        );
    }
    Ok(Some(name))
}

/// Returns the rows of a table whose depth is counted, with the columns that counting needs.
fn covering(
    arguments: &Arguments,
    table: LogicalPlan,
    interval: [Expr; 3],
) -> Result<(LogicalPlan, DepthOptions)> {
    let function = arguments.function();
    check_signal(arguments, &table)?;
    let (flag, cigar) =
        (column(&table, "flag"), cigar(arguments, &table, arguments.number("min_baseq", 0)? > 0)?);
    let mates_once = arguments.text("mates") == Some("once");
    let mut others = Vec::new();
    others.extend(cigar.clone().map(|cigar| ("cigar", cigar)));
    let quality_min = arguments.number("min_baseq", 0)?;
    if quality_min > 0 {
        if cigar.is_none() {
            return plan_err!("`min_baseq` of `{function}` needs a table of alignments");
        }
        others.push(("qual", needed(&table, function, "qual")?));
    }
    if mates_once {
        let Some(flag) = flag else {
            return plan_err!("`mates => 'once'` of `{function}` needs a table of alignments");
        };
        let of = |name| needed(&table, function, name);
        let has_mate = call("is_paired", vec![flag.clone()])?
            .and(datafusion::logical_expr::not(call("is_mate_unmapped", vec![flag])?))
            .and(of("mate_chrom")?.eq(of("chrom")?));
        others.push(("qname", template_name(arguments, &table)?));
        others.push(("mate_start", when(has_mate, of("mate_start")?).end()?));
    }
    others.extend(arguments.key().map(|key| ("key", key)));
    let options = DepthOptions {
        has_cigar: cigar.is_some(),
        deletions: arguments.is("deletions"),
        quality_min,
        mates_once,
        ..DepthOptions::default()
    };
    let rows = counted(arguments, table)?;
    Ok((with_coordinates_at(rows, interval, others, false)?, options))
}

/// Returns the CIGARs of a table, if it has any, so that they fit its intervals.
pub(super) fn cigar(arguments: &Arguments, table: &LogicalPlan, needs_bases: bool) -> Result<Option<Expr>> {
    let [chrom, start, end] = interval(table, arguments.function())?;
    let is_of_reads = arguments.metadata(&chrom, table).is_some_and(|metadata| metadata.is_complete);
    let fits = is_of_reads && is_loaded(table, &["start", "end", "cigar"]);
    Ok(column(table, "cigar").map(|own| {
        if fits { own } else { fitting_cigar([own, start, end], arguments.function(), needs_bases) }
    }))
}

/// Warns if the rows are those of a bedGraph, a wiggle or a bigWig, whose values are not counted.
fn check_signal(arguments: &Arguments, table: &LogicalPlan) -> Result<()> {
    let Some(contigs) = column(table, "score").and_then(|_| arguments.contigs(table).ok()) else {
        return Ok(());
    };
    let mut formats =
        contigs.table().sources.iter().filter_map(|source| FeatureFormat::of_name(&source.format));
    let is_signal = formats.any(is_signal);
    let message =
        format!("`{}` counts each row of a signal once, whatever its `score`", arguments.function());
    let hint = "write signal_by(signal, regions) for its values; or leave `score` out";
    arguments.report(is_signal.then(|| Warning::new(WarningCode::IgnoredScore, message).with_hint(hint)))
}

/// Returns a name that only mates share: reads of other files or samples may have the same `qname`.
pub(super) fn template_name(arguments: &Arguments, table: &LogicalPlan) -> Result<Expr> {
    let of = |name| needed(table, arguments.function(), name);
    let is_complete = arguments.metadata(&of("chrom")?, table).is_some_and(|metadata| metadata.is_complete);
    let contigs = arguments.contigs(table).ok();
    let sources = contigs.as_ref().map_or(&[][..], |contigs| &contigs.table().sources);
    let may_have_others = !is_complete || contigs.is_none();
    let has_several = may_have_others || sources.len() > 1;
    let source = column(table, "source").filter(|_| has_several);
    let is_merged = may_have_others
        || has_several && source.is_none()
        || sources.iter().any(|source| source.samples.len() > 1);
    let owners: Vec<Expr> = source.into_iter().chain(column(table, "sample").filter(|_| is_merged)).collect();
    let unnamed = sources.iter().filter(|source| source.samples.is_empty()).count();
    if unnamed > 1 || owners.is_empty() && sources.len() > 1 {
        check_column(arguments, table, &["source"], "may take reads of two files for mates")?;
    }
    let name = of("qname")?;
    if owners.is_empty() {
        return Ok(name);
    }
    let parts = owners.into_iter().chain([name.clone()]).map(|part| cast(part, DataType::Utf8));
    when(name.is_not_null(), concat_ws(lit("\t"), parts.collect())).end()
}

pub(super) fn depth(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let zeros = arguments.is("zeros");
    let whole = (zeros && !arguments.gives("region")).then(|| arguments.whole_genome(&table)).transpose()?;
    let (table, region) = in_region(arguments, table, zeros)?;
    let interval = interval(&table, arguments.function())?;
    let (rows, options) = covering(arguments, table, interval)?;
    let within = region.or(whole);
    let options = DepthOptions { within, zeros, ..options };
    let depth = by_key(arguments, OperatorSpec::depth(options), vec![rows])?;
    if !arguments.is("per_base") {
        return Ok(depth);
    }
    let rows = with_coordinates(depth, "depth", Vec::new(), true)?;
    IntervalNode::plan(OperatorSpec::tile(1, 1), vec![rows])
}

/// Returns the rows that overlap the region of a call, and the interval of that region.
pub(super) fn in_region(
    arguments: &Arguments,
    table: LogicalPlan,
    zeros: bool,
) -> Result<(LogicalPlan, Option<SortedIntervals>)> {
    let Some(region) = arguments.text("region") else { return Ok((table, None)) };
    let region_interval = arguments.region_interval(&table, region, zeros)?;
    let [chrom, start, end] = interval(&table, arguments.function())?;
    let overlaps = call("intersects", vec![chrom, start, end, lit(region)])?;
    Ok((LogicalPlanBuilder::from(table).filter(overlaps)?.build()?, Some(region_interval)))
}

/// Returns the condition of the arguments `exclude_flags` and `min_mapq`. Rows without flags are not excluded by them.
pub(super) fn is_counted(arguments: &Arguments, rows: &LogicalPlan) -> Result<Option<Expr>> {
    let excluded = lit(arguments.text("exclude_flags").unwrap_or_default());
    let has_flags = column(rows, "flag").map(|flag| call("flags_none", vec![flag, excluded])).transpose()?;
    let has_quality = match (arguments.number("min_mapq", 0)?, column(rows, "mapq")) {
        (0, _) => None,
        (least, Some(mapq)) => Some(mapq.gt_eq(lit(least))),
        (_, None) => {
            return plan_err!("`min_mapq` of `{}` needs a table with a column `mapq`", arguments.function());
        }
    };
    Ok(has_flags.into_iter().chain(has_quality).reduce(Expr::and))
}

/// Returns the rows that `exclude_flags` and `min_mapq` leave.
pub(super) fn counted(arguments: &Arguments, rows: LogicalPlan) -> Result<LogicalPlan> {
    match is_counted(arguments, &rows)? {
        Some(condition) => LogicalPlanBuilder::from(rows).filter(condition)?.build(),
        None => Ok(rows),
    }
}

pub(super) fn pileup(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let (table, within) = in_region(arguments, table, false)?;
    let of = |name| match column(&table, name) {
        Some(column) => Ok(column),
        None => plan_err!("`pileup` needs a table of alignments"),
    };
    let flag = of("flag")?;
    let (quality_min, qual) = (arguments.number("min_baseq", 0)?, of("qual")?);
    let others = vec![
        ("cigar", cigar(arguments, &table, true)?.map_or_else(|| of("cigar"), Ok)?),
        ("seq", of("seq")?),
        ("qual", if quality_min > 0 { qual } else { lit(ScalarValue::Utf8(None)) }),
        ("reverse", call("is_reverse", vec![flag])?),
    ];
    let rows = counted(arguments, table)?;
    let spec = OperatorSpec::pileup(quality_min, within);
    IntervalNode::plan(spec, vec![with_coordinates(rows, "pileup", others, false)?])
}

pub(super) fn coverage(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (intervals, table) = (arguments.table("intervals")?, arguments.table("table")?);
    let [own, targets] =
        arguments.matched_intervals((&table, interval(&table, arguments.function())?), &intervals)?;
    let (rows, depth) = covering(arguments, table, own)?;
    let spec = OperatorSpec::coverage(depth, arguments.numbers("thresholds")?);
    by_key(arguments, spec, vec![rows, with_coordinates_at(intervals, targets, Vec::new(), true)?])
}
