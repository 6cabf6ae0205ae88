//! Warns of statistics that take each row of `depth` for one base, although it stands for all adjacent bases of that depth.

use datafusion::{
    common::{Result, tree_node::TreeNodeRecursion},
    logical_expr::{Expr, LogicalPlan},
};

use super::Binder;
use crate::{
    Warning, WarningCode,
    table_functions::{IntervalNode, Kernel, Operation},
};

/// Aggregates whose value does not depend on how often a row occurs.
const OF_DISTINCT_VALUES: [&str; 6] = ["min", "max", "bool_and", "bool_or", "first_value", "last_value"];

impl Binder {
    pub(super) fn check_depth_runs(&self, plan: &LogicalPlan) -> Result<()> {
        let check = |node: &LogicalPlan| {
            if let LogicalPlan::Aggregate(aggregate) = node
                && aggregate.aggr_expr.iter().any(counts_rows)
                && !aggregate.aggr_expr.iter().any(is_weighted)
                && has_runs(&aggregate.input)
            {
                let message =
                    "a row of `depth` stands for all adjacent bases of equal depth, but counts once here";
                let hint = "write depth(…, per_base => true), and add zeros => true for bases without reads; \
                            coverage(targets, reads) has the mean depth of intervals";
                self.warnings.report(Warning::new(WarningCode::DepthRuns, message).with_hint(hint))?;
            }
            Ok(TreeNodeRecursion::Continue)
        };
        plan.apply_with_subqueries(check).map(drop)
    }
}

/// Whether an aggregate counts rows, or computes a statistic of `depth`.
fn counts_rows(aggregate: &Expr) -> bool {
    match aggregate {
        Expr::Alias(alias) => counts_rows(&alias.expr),
        Expr::AggregateFunction(call) => {
            !call.params.distinct
                && !OF_DISTINCT_VALUES.contains(&call.func.name())
                && (!aggregate.any_column_refs() || mentions(aggregate, "depth"))
        }
        _ => false,
    }
}

/// Whether an expression computes with the lengths of rows.
fn is_weighted(expr: &Expr) -> bool {
    expr.clone().unalias().try_as_col().is_none() && mentions(expr, "end")
}

fn mentions(expr: &Expr, name: &str) -> bool {
    expr.column_refs().iter().any(|column| column.name == name)
}

fn has_runs(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Extension(extension) => {
            let node = extension.node.as_any().downcast_ref::<IntervalNode>();
            node.is_some_and(|node| {
                matches!(node.descriptor().kernel, Kernel::Operation(Operation::Depth(_)))
            })
        }
        LogicalPlan::Projection(own) => !own.expr.iter().any(is_weighted) && has_runs(&own.input),
        // The depth at each variant is that of one base.
        LogicalPlan::Join(own) => {
            !own.schema.has_column_with_unqualified_name("ref")
                && (has_runs(&own.left) || has_runs(&own.right))
        }
        LogicalPlan::Filter(_) | LogicalPlan::SubqueryAlias(_) | LogicalPlan::Sort(_) => {
            plan.inputs().into_iter().any(has_runs)
        }
        _ => false,
    }
}
