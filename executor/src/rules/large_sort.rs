//! Replaces DataFusion's sorts by [`Sort`].

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    physical_plan::{ExecutionPlan, ExecutionPlanProperties as _, sorts::sort::SortExec},
};
use futures::StreamExt as _;

use super::adapter::shown_as;
use crate::sort::Sort;

/// Returns the plan with the sorts replaced. Other rules do not recognise them afterwards.
pub(crate) fn apply(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    plan.transform_up(|plan| {
        let Some(sort) = plan.downcast_ref::<SortExec>().filter(|sort| sort.fetch().is_none()) else {
            return Ok(Transformed::no(plan));
        };
        let (input, order) = (Arc::clone(sort.input()), sort.expr().clone());
        if input.equivalence_properties().ordering_satisfy(order.clone())? {
            return Ok(Transformed::no(plan));
        }
        Ok(Transformed::yes(shown_as(&plan, input, move |rows, metrics, context| {
            let (sort, schema) = (Sort { order: order.clone(), metrics: metrics.clone() }, rows.schema());
            sort.of(rows.boxed(), schema, Arc::clone(context))
        })))
    })
    .data()
}
