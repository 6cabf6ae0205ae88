//! `signal_by`: the values of a signal in regions, or in their bins.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_err},
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, cast},
};

use super::{
    Arguments, ParameterType, TableFunctionDef,
    coordinates::{coordinate_columns, interval, optional, strand, with_coordinates_at},
    list::{BY, parameter, table},
    reads::{by_key, have_format, is_signal, warn_of_order},
    resize::with_uncut,
    variants::named,
};
use crate::{
    functions::attribute_access::make_number,
    interval_node::{
        computation::Computation,
        intervals::COORDINATE_COLUMNS,
        operator_spec::{Division, OperatorSpec, Shown},
    },
};

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: "signal_by",
    parameters: &[
        table("table"),
        table("regions"),
        parameter("bins", ParameterType::Number, "NULL"),
        parameter("value", ParameterType::Key, "score"),
        BY,
    ],
    purpose: "Summarizes a signal in each region over the bases that have a value, as pyBigWig does; `bins` divides each \
              region into equal parts, which are numbered along its strand.",
    columns: "all of the regions, covered, mean, min, max, sum; with `bins`, before these: bin, bin_start, bin_end",
    example: "signal_by(depth(reads), peaks, bins => 10, value => depth)",
    reads_genotypes: false,
    plan,
};

/// More bins than any plot has.
const BINS_MAX: i64 = 100_000;

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (signal, regions) = (arguments.table("table")?, arguments.table("regions")?);
    let bins = arguments.gives("bins").then(|| arguments.number("bins", 1)).transpose()?;
    if bins > Some(BINS_MAX) {
        return plan_err!("`signal_by` makes at most {BINS_MAX} bins of a region");
    }
    let mut value = arguments.column("value");
    value.iter_mut().for_each(|value| make_number(value, signal.schema()));
    let Some(value) = value.filter(|value| value.get_type(signal.schema()).is_ok_and(|own| own.is_numeric()))
    else {
        return plan_err!(
            "`signal_by` needs a signal with numbers in `score`, or in the column of value => …"
        );
    };
    let function = arguments.function();
    let [own, targets] = arguments.matched_intervals((&signal, interval(&signal, function)?), &regions)?;
    if have_format(arguments, &regions, is_signal) && !have_format(arguments, &signal, is_signal) {
        warn_of_order(arguments, "the signal first, and then the regions")?;
    }
    let strand = strand(&regions, function).unwrap_or_else(|_| optional(&regions, "strand", DataType::Utf8));
    let others = [("value", Some(cast(value, DataType::Float64))), ("key", arguments.key())];
    let others = others.into_iter().filter_map(|(name, own)| Some((name, own?))).collect();
    let of_bins = ["bin", "bin_start", "bin_end"].into_iter().filter(|_| bins.is_some());
    let columns = of_bins.chain(["covered"]).map(|name| (name, DataType::Int64));
    let columns = columns.chain(["mean", "min", "max", "sum"].map(|name| (name, DataType::Float64)));
    let spec = OperatorSpec {
        own_columns: [COORDINATE_COLUMNS.len() + 1; 2],
        shown: [Shown::No, Shown::Unchanged],
        // The kernel takes any order, but only one order gives the same last digits of a sum in every run.
        needs_order: true,
        division: Division::ByTarget,
        ..OperatorSpec::new("Signal", Computation::Signal { bins }, 0, columns)
    };
    let inputs = vec![
        with_coordinates_at(signal, own, others, false)?,
        region_rows(regions, targets, strand, bins.is_some())?,
    ];
    by_key(arguments, spec, inputs)
}

/// Returns the second input. Bins divide the whole window of `slop` or `flank`, even if it passes the end of a contig.
fn region_rows(
    mut regions: LogicalPlan,
    mut interval: [Expr; 3],
    strand: Expr,
    has_bins: bool,
) -> Result<LogicalPlan> {
    let shown = regions.schema().columns().into_iter().map(Expr::Column);
    let bounds = interval.iter_mut().skip(1).zip([("start", "__uncut_start"), ("end", "__uncut_end")]);
    for (bound, (name, uncut)) in bounds.filter(|_| has_bins) {
        if let Some(rows) = with_uncut(&regions, name, uncut)? {
            (regions, *bound) = (rows, named(uncut));
        }
    }
    let own = coordinate_columns(&regions, interval)?.into_iter().chain([strand.alias("__strand")]);
    LogicalPlanBuilder::from(regions).project(own.chain(shown))?.build()
}
