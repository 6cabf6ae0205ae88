//! Keeps filters above the nodes whose result they would change.
//!
//! An extension node can only name columns whose filters must stay above it. DataFusion pushes every other filter
//! into its inputs, such as `random() < 0.1`, which would thin out the reads of `depth` instead of its rows. It does
//! the same to aggregates, windows and UNNEST. And it copies a condition on a join key to the other input, where the
//! condition may fail for a row that has no partner.

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TreeNode as _},
    },
    logical_expr::{
        Expr, Filter, LogicalPlan,
        utils::{conjunction, split_conjunction},
    },
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule, push_down_filter::PushDownFilter},
};

use crate::{can_fail, functions::Call};

/// DataFusion's filter pushdown, which stops at extension nodes and leaves volatile conditions where they are.
#[derive(Debug, Default)]
pub struct FilterPushdownRule(PushDownFilter);

impl OptimizerRule for FilterPushdownRule {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        let (mut below, mut terms) = (&plan, Vec::new());
        while let LogicalPlan::Filter(filter) = below {
            terms.splice(..0, split_conjunction(&filter.predicate));
            below = &filter.input;
        }
        let is_global = matches!(below, LogicalPlan::Aggregate(aggregate) if aggregate.group_expr.is_empty());
        if is_global || matches!(below, LogicalPlan::Extension(_)) {
            return Ok(Transformed::no(plan));
        }
        let stays = |term: &Expr| term.is_volatile() || fails_on_keys(term, below);
        if !terms.iter().any(|term| stays(term)) {
            return self.0.rewrite(plan, config);
        }
        // The lower filter is the next node that the rule visits.
        let (staying, moving): (Vec<_>, Vec<_>) = terms.into_iter().cloned().partition(stays);
        let mut split = below.clone();
        for predicate in [moving, staying].into_iter().filter_map(conjunction) {
            split = LogicalPlan::Filter(Filter::try_new(predicate, split.into())?);
        }
        Ok(Transformed::yes(split))
    }
}

/// Whether a condition can fail, and reads nothing but keys of the join below it.
fn fails_on_keys(term: &Expr, below: &LogicalPlan) -> bool {
    let LogicalPlan::Join(join) = below else { return false };
    let keys = || join.on.iter().flat_map(|(left, right)| [left, right]).filter_map(Expr::try_as_col);
    // Functions of GQL parse their strings, such as CIGARs.
    let parses =
        |expr: &Expr| Ok(matches!(expr, Expr::ScalarFunction(call) if call.func.inner().is::<Call>()));
    term.column_refs().into_iter().all(|column| keys().any(|key| key == column))
        && (can_fail(term, &join.schema) || term.exists(parses).unwrap_or(true))
}
