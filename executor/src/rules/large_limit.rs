//! `ORDER BY … LIMIT n` with a large `n` sorts as if there were no limit: a sort that keeps the first rows alone holds
//! them all in memory, and one that keeps every row spills.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        tree_node::{Transformed, TransformedResult, TreeNode},
    },
    physical_optimizer::PhysicalOptimizerRule,
    physical_plan::{ExecutionPlan, limit::LocalLimitExec, sorts::sort::SortExec},
};

/// The most rows that a sort with a limit keeps in memory.
const ROWS_MAX: usize = 20_000;

/// Takes large limits out of sorts.
#[derive(Debug, Default)]
pub(crate) struct LargeLimitRule;

impl PhysicalOptimizerRule for LargeLimitRule {
    fn optimize(&self, plan: Arc<dyn ExecutionPlan>, _: &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>> {
        plan.transform_up(|plan| {
            let limited = plan.downcast_ref::<SortExec>().and_then(|sort| {
                let limit = sort.fetch().filter(|limit| *limit > ROWS_MAX)?;
                Some(Arc::new(LocalLimitExec::new(Arc::new(sort.with_fetch(None)), limit)))
            });
            Ok(match limited {
                Some(limited) => Transformed::yes(limited as Arc<dyn ExecutionPlan>),
                None => Transformed::no(plan),
            })
        })
        .data()
    }

    fn name(&self) -> &str {
        "LargeLimit"
    }

    fn schema_check(&self) -> bool {
        true
    }
}
