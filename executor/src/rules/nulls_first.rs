//! Warns when a descending sort yields NULL, which comes first here and in PostgreSQL, but last in DuckDB.

use std::sync::Arc;

use arrow::array::{Array as _, RecordBatch};
use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TransformedResult, TreeNode},
    },
    physical_expr::{PhysicalExpr, PhysicalSortExpr},
    physical_plan::{
        ExecutionPlan,
        aggregates::{AggregateExec, AggregateInputMode},
        sorts::sort::SortExec,
    },
};
use futures::StreamExt as _;
use genomdb_planner::{Warning, WarningCode, Warnings};

use super::adapter::adapted;
use crate::scan::narrowing::with_input;

/// Returns a plan whose descending sorts report NULL.
pub(crate) fn watched(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    plan.transform_up(|plan| {
        if let Some(sort) = plan.downcast_ref::<SortExec>() {
            return Ok(watching(Arc::clone(&plan), sort.expr().iter()));
        }
        // `first(x ORDER BY y DESC)` and DISTINCT ON compare rows without a sort.
        let first = plan
            .downcast_ref::<AggregateExec>()
            .filter(|own| own.mode().input_mode() == AggregateInputMode::Raw);
        let Some(aggregate) = first else { return Ok(Transformed::no(plan)) };
        let input = watching(
            Arc::clone(aggregate.input()),
            aggregate.aggr_expr().iter().flat_map(|call| call.order_bys()),
        );
        if input.transformed {
            with_input(&plan, input.data).map(Transformed::yes)
        } else {
            Ok(Transformed::no(plan))
        }
    })
    .data()
}

fn watching<'k>(
    input: Arc<dyn ExecutionPlan>,
    keys: impl Iterator<Item = &'k PhysicalSortExpr>,
) -> Transformed<Arc<dyn ExecutionPlan>> {
    let keys =
        keys.filter(|key| key.options.descending && key.options.nulls_first).map(|key| Arc::clone(&key.expr));
    let keys: Vec<_> = keys.filter(|key| key.nullable(&input.schema()).unwrap_or(true)).collect();
    if keys.is_empty() {
        Transformed::no(input)
    } else {
        Transformed::yes(adapted("NullsFirstExec", input, move |rows, context| {
            let (keys, warnings) = (keys.clone(), Warnings::from_options(context.session_config().options()));
            rows.map(move |batch| batch.and_then(|batch| check(&batch, &keys, &warnings).map(|()| batch)))
                .boxed()
        }))
    }
}

fn check(batch: &RecordBatch, keys: &[Arc<dyn PhysicalExpr>], warnings: &Warnings) -> Result<()> {
    for key in keys {
        if key.evaluate(batch)?.into_array(batch.num_rows())?.logical_null_count() > 0 {
            let warning =
                Warning::new(WarningCode::NullsFirst, "DESC puts rows with NULL before the largest value");
            return warnings
                .report(warning.with_hint("write DESC NULLS LAST, or DESC NULLS FIRST if that is meant"));
        }
    }
    Ok(())
}
