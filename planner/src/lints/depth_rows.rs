//! A row of `depth` stands for all adjacent bases of its depth, and bases without reads have none. So statistics of its
//! rows are not those of the bases of a region.
//!
//! ```sql
//! SELECT avg(depth) FROM depth(reads, '11:5012500-5012700') -- at avg(depth)
//! SELECT avg(depth) FROM depth(reads, '11:5012500-5012700', per_base => true) -- at avg(depth)
//! SELECT avg(depth) FROM depth(reads, '11:5012500-5012700', per_base => true, zeros => true)
//! SELECT max(depth), sum(depth * ("end" - start)) FROM depth(reads)
//! ```

use datafusion::{
    common::Result,
    logical_expr::{Aggregate, Expr, LogicalPlan},
};

use super::BoundPlan;
use crate::{
    Warning, WarningCode,
    expressions::unaliased,
    interval_node::{IntervalNode, computation::Computation},
};

/// Aggregates whose value does not depend on how often a row occurs.
const OF_DISTINCT_VALUES: [&str; 6] = ["min", "max", "bool_and", "bool_or", "first_value", "last_value"];

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    bound.each_node(&mut |node| {
        let LogicalPlan::Aggregate(Aggregate { aggr_expr: calls, input, .. }) = node else { return Ok(()) };
        let Gaps { has_runs, lacks_zeros } = gaps(input);
        let of_runs = calls.iter().find(|call| has_runs && counts_rows(call) && !calls.iter().any(is_weighted));
        let (call, message, hint) = match (of_runs, calls.iter().find(|call| lacks_zeros && is_average(call))) {
            (Some(call), _) => (
                call,
                "a row of `depth` stands for all adjacent bases of equal depth, but counts once here",
                "write depth(…, per_base => true, zeros => true); coverage(targets, reads) has the mean depth of intervals",
            ),
            (None, Some(call)) => (
                call,
                "this average leaves out the bases without reads, as samtools depth does without -a",
                "add zeros => true to count them, or WHERE depth > 0 if that is meant",
            ),
            (None, None) => return Ok(()),
        };
        bound.report(Some(Warning::new(WarningCode::DepthRows, message).with_hint(hint).at(bound.span_of(call))))
    })
}

fn is_average(aggregate: &Expr) -> bool {
    matches!(aggregate, Expr::AggregateFunction(call) if ["avg", "median"].contains(&call.func.name()))
        && mentions(aggregate, "depth")
}

/// Whether an aggregate counts rows, or computes a statistic of `depth`.
fn counts_rows(aggregate: &Expr) -> bool {
    matches!(unaliased(aggregate), Expr::AggregateFunction(call)
        if !call.params.distinct && !OF_DISTINCT_VALUES.contains(&call.func.name()))
        && (!aggregate.any_column_refs() || mentions(aggregate, "depth"))
}

/// Whether an expression computes with the lengths of rows.
fn is_weighted(expr: &Expr) -> bool {
    unaliased(expr).try_as_col().is_none() && mentions(expr, "end")
}

fn mentions(expr: &Expr, name: &str) -> bool {
    expr.column_refs().iter().any(|column| column.name == name)
}

fn computation(plan: &LogicalPlan) -> Option<&Computation> {
    let LogicalPlan::Extension(extension) = plan else { return None };
    Some(&extension.node.as_any().downcast_ref::<IntervalNode>()?.spec().computation)
}

/// How the rows of a plan differ from one for each base.
#[derive(Clone, Copy, Default)]
struct Gaps {
    has_runs: bool,
    lacks_zeros: bool,
}

fn gaps(plan: &LogicalPlan) -> Gaps {
    // Which of the two pass through the node.
    let (runs, zeros) = match (plan, computation(plan)) {
        (_, Some(Computation::Depth(options))) => {
            return Gaps { has_runs: true, lacks_zeros: !options.zeros };
        }
        (_, Some(Computation::Tile { .. })) => (false, true),
        (LogicalPlan::Filter(own), _) => (true, !mentions(&own.predicate, "depth")),
        (LogicalPlan::Projection(own), _) => (!own.expr.iter().any(is_weighted), true),
        // The depth at each variant is that of one base.
        (LogicalPlan::Join(own), _) => (!own.schema.has_column_with_unqualified_name("ref"), false),
        (LogicalPlan::SubqueryAlias(_) | LogicalPlan::Sort(_), _) => (true, true),
        _ => return Gaps::default(),
    };
    plan.inputs().into_iter().map(gaps).fold(Gaps::default(), |all, own| Gaps {
        has_runs: all.has_runs || runs && own.has_runs,
        lacks_zeros: all.lacks_zeros || zeros && own.lacks_zeros,
    })
}
