//! Keeps filters above the nodes whose result they would change.
//!
//! An extension node can only name columns whose filters must stay above it. DataFusion pushes every other filter
//! into its inputs, such as `random() < 0.1`, which would thin out the reads of `depth` instead of its rows. It does
//! the same to aggregates, windows and UNNEST.

use datafusion::{
    common::{Result, tree_node::Transformed},
    logical_expr::{
        Expr, Filter, LogicalPlan,
        utils::{conjunction, split_conjunction},
    },
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule, push_down_filter::PushDownFilter},
};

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
        if !terms.iter().any(|term| term.is_volatile()) {
            return self.0.rewrite(plan, config);
        }
        // The lower filter is the next node that the rule visits.
        let (volatile, stable): (Vec<_>, Vec<_>) = terms.into_iter().cloned().partition(Expr::is_volatile);
        let mut split = below.clone();
        for predicate in [stable, volatile].into_iter().filter_map(conjunction) {
            split = LogicalPlan::Filter(Filter::try_new(predicate, split.into())?);
        }
        Ok(Transformed::yes(split))
    }
}
