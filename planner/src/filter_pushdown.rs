//! Keeps filters above table functions.
//!
//! An extension node can only name columns whose filters must stay above it. DataFusion pushes every other filter
//! into its inputs, such as `random() < 0.1`, which would thin out the reads of `depth` instead of its rows.

use datafusion::{
    common::{Result, tree_node::Transformed},
    logical_expr::LogicalPlan,
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule, push_down_filter::PushDownFilter},
};

/// DataFusion's filter pushdown, which stops at extension nodes.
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
        let mut below = &plan;
        while let LogicalPlan::Filter(filter) = below {
            below = &filter.input;
        }
        match below {
            LogicalPlan::Extension(_) => Ok(Transformed::no(plan)),
            _ => self.0.rewrite(plan, config),
        }
    }
}
