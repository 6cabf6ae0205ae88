//! DataFusion computes those parts of a nested-loop join's condition that read one input before the join. A part within a
//! CASE must stay there: it may fail for the rows that the CASE keeps from it.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        tree_node::{TransformedResult, TreeNode},
    },
    physical_expr::expressions::CaseExpr,
    physical_optimizer::{PhysicalOptimizerRule, projection_pushdown::ProjectionPushdown},
    physical_plan::{ExecutionPlan, joins::NestedLoopJoinExec, projection::remove_unnecessary_projections},
};

/// DataFusion's projection pushdown, which leaves the conditions of joins alone if one has a CASE.
#[derive(Debug, Default)]
pub(crate) struct GuardedProjectionPushdown(ProjectionPushdown);

impl PhysicalOptimizerRule for GuardedProjectionPushdown {
    fn optimize(
        &self,
        plan: Arc<dyn ExecutionPlan>,
        config: &ConfigOptions,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let has_case = plan.exists(|node| {
            let filter = node.downcast_ref::<NestedLoopJoinExec>().and_then(NestedLoopJoinExec::filter);
            filter.map_or(Ok(false), |filter| filter.expression().exists(|expr| Ok(expr.is::<CaseExpr>())))
        })?;
        if has_case {
            plan.transform_down(remove_unnecessary_projections).data()
        } else {
            self.0.optimize(plan, config)
        }
    }

    fn name(&self) -> &str {
        self.0.name()
    }

    fn schema_check(&self) -> bool {
        true
    }
}
