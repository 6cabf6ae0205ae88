//! Chooses the operator of a window: that of [`sliding_frames`], that of [`window_totals`], or else DataFusion's.
//!
//! For a function that needs whole partitions, such as `count(DISTINCT pos) OVER (PARTITION BY qname)`, DataFusion's
//! operator holds all of its input. So it gets a few partitions at a time.

use std::sync::Arc;

use arrow::{array::RecordBatch, compute::partition};
use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    physical_expr::PhysicalExpr,
    physical_expr_common::utils::evaluate_expressions_to_arrays,
    physical_plan::{ExecutionPlan, ExecutionPlanProperties as _, windows::WindowAggExec},
};
use futures::StreamExt as _;

use super::{adapter::replacing, segments::Segments, sliding_frames, window_totals};
use crate::{resources::begun::Begun, scan::narrowing::with_input};

type Plan = Arc<dyn ExecutionPlan>;

/// Returns a plan whose windows have GenomDB's own operators, or work in segments if they have PARTITION BY.
pub(crate) fn apply(plan: Plan) -> Result<Plan> {
    plan.transform_up(|plan| {
        if let Some(frames) = plan.downcast_ref().and_then(sliding_frames::plan) {
            return Ok(Transformed::yes(frames));
        }
        let Some(window) = plan.downcast_ref::<WindowAggExec>() else { return Ok(Transformed::no(plan)) };
        if let Some(totals) = window_totals::plan(window) {
            return Ok(Transformed::yes(totals));
        }
        let keys: Arc<[_]> = window.window_expr().first().map_or(&[][..], |call| call.partition_by()).into();
        if keys.is_empty() {
            return Ok(Transformed::no(plan));
        }
        let (input, operator) = (Arc::clone(window.input()), Arc::clone(&plan));
        let (sorted, partitions) =
            (Arc::clone(input.properties()), input.output_partitioning().partition_count());
        let name = ("WindowAggBySegmentExec", plan.properties());
        Ok(Transformed::yes(replacing(name, input, move |rows, context| {
            let (keys, schema) = (Arc::clone(&keys), rows.schema());
            let segments = Segments::new(rows.boxed(), move |_, batch| last_partition(batch, &keys), context);
            let (operator, sorted, context) =
                (Arc::clone(&operator), Arc::clone(&sorted), Arc::clone(context));
            let cores = context.session_config().target_partitions().div_ceil(partitions);
            segments.of_any_size().map(cores, move |rows| {
                // The operator finds its partitions by the order that its input declares.
                let rows = Begun::plan(rows, Arc::clone(&schema))?;
                let rows = replacing(("SegmentExec", &sorted), rows, |rows, _| rows.boxed());
                Ok(with_input(&operator, rows)?.execute(0, Arc::clone(&context))?.boxed())
            })
        })))
    })
    .data()
}

/// Returns the last row that begins a new partition.
fn last_partition(batch: &RecordBatch, keys: &[Arc<dyn PhysicalExpr>]) -> Result<Option<usize>> {
    let last = partition(&evaluate_expressions_to_arrays(keys, batch)?)?.ranges().pop();
    Ok(last.map(|rows| rows.start).filter(|start| *start > 0))
}
