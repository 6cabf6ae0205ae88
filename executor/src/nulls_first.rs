//! Warns when a descending sort yields NULL, which comes first here and in PostgreSQL, but last in DuckDB.

use std::{fmt, sync::Arc};

use arrow::array::{Array as _, RecordBatch};
use datafusion::{
    common::{
        Result, internal_err,
        tree_node::{Transformed, TransformedResult, TreeNode, TreeNodeRecursion},
    },
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::PhysicalExpr,
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, analyze::AnalyzeExec,
        sorts::sort::SortExec, stream::RecordBatchStreamAdapter,
    },
};
use futures::StreamExt as _;
use genomdb_planner::{Warning, WarningCode, Warnings};

/// Returns a plan whose descending sorts report NULL, if the statement has one that does not say where NULL goes.
pub(crate) fn watched(plan: Arc<dyn ExecutionPlan>, warnings: &Warnings) -> Result<Arc<dyn ExecutionPlan>> {
    if !warnings.watches(WarningCode::NullsFirst) || plan.is::<AnalyzeExec>() {
        return Ok(plan);
    }
    plan.transform_up(|plan| {
        let keys = plan.downcast_ref::<SortExec>().into_iter().flat_map(|sort| sort.expr().iter());
        let keys = keys
            .filter(|key| key.options.descending && key.options.nulls_first)
            .map(|key| Arc::clone(&key.expr));
        let keys: Vec<_> = keys.filter(|key| key.nullable(&plan.schema()).unwrap_or(true)).collect();
        Ok(match keys.is_empty() {
            true => Transformed::no(plan),
            false => Transformed::yes(Arc::new(NullsFirstExec { sort: plan, keys }) as _),
        })
    })
    .data()
}

#[derive(Debug)]
struct NullsFirstExec {
    sort: Arc<dyn ExecutionPlan>,
    keys: Vec<Arc<dyn PhysicalExpr>>,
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

impl DisplayAs for NullsFirstExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl ExecutionPlan for NullsFirstExec {
    fn name(&self) -> &str {
        "NullsFirstExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.sort.properties()
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.sort]
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(
        self: Arc<Self>,
        mut children: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let Some(sort) = children.pop() else { return internal_err!("one sort is watched") };
        Ok(Arc::new(Self { sort, keys: self.keys.clone() }))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let (keys, warnings) =
            (self.keys.clone(), Warnings::from_options(context.session_config().options()));
        let rows = self.sort.execute(partition, context)?;
        let rows =
            rows.map(move |batch| batch.and_then(|batch| check(&batch, &keys, &warnings).map(|()| batch)));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }
}
