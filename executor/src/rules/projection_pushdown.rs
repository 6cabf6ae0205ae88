//! DataFusion's projection pushdown, kept from three mistakes.
//!
//! - It computes those parts of a nested-loop join's condition that read one input before the join. A part within a
//!   CASE must stay there: it may fail for the rows that the CASE keeps from it.
//! - It moves a projection below a filter as if the filter returned all columns of its input, and so reads others.
//! - Where it merges a projection into a filter, it forgets that the filter makes an expression constant. A sort above
//!   may have left that key out, and the plan is then refused.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        tree_node::{Transformed, TransformedResult, TreeNode},
    },
    physical_expr::expressions::{CaseExpr, Column},
    physical_optimizer::{
        PhysicalOptimizerRule, projection_pushdown::ProjectionPushdown,
        sanity_checker::input_requirements_hold,
    },
    physical_plan::{
        ExecutionPlan, Partitioning,
        filter::{FilterExec, FilterExecBuilder},
        joins::NestedLoopJoinExec,
        projection::{ProjectionExec, ProjectionExpr, remove_unnecessary_projections},
        repartition::RepartitionExec,
    },
};

use crate::scan::{TableScanExec, narrowing::with_input};

/// Replaces DataFusion's rule of the same name.
#[derive(Debug, Default)]
pub(crate) struct GuardedProjectionPushdown(ProjectionPushdown);

impl PhysicalOptimizerRule for GuardedProjectionPushdown {
    fn optimize(
        &self,
        plan: Arc<dyn ExecutionPlan>,
        config: &ConfigOptions,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let before = Arc::clone(&plan);
        let plan = plan.transform_up(with_own_projection).data()?.transform_up(into_scan).data()?;
        let has_case = plan.exists(|node| {
            let filter = node.downcast_ref::<NestedLoopJoinExec>().and_then(NestedLoopJoinExec::filter);
            filter.map_or(Ok(false), |filter| filter.expression().exists(|expr| Ok(expr.is::<CaseExpr>())))
        })?;
        let plan = if has_case {
            plan.transform_down(remove_unnecessary_projections).data()?
        } else {
            self.0.optimize(plan, config)?
        };
        Ok(if input_requirements_hold(&plan) || !input_requirements_hold(&before) { plan } else { before })
    }

    fn name(&self) -> &str {
        self.0.name()
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// Takes the projection out of a filter; the pushdown puts it back, merged with those above.
fn with_own_projection(plan: Arc<dyn ExecutionPlan>) -> Result<Transformed<Arc<dyn ExecutionPlan>>> {
    let filter = plan.downcast_ref::<FilterExec>();
    let Some((filter, columns)) = filter.and_then(|filter| Some((filter, filter.projection().as_ref()?)))
    else {
        return Ok(Transformed::no(plan));
    };
    let schema = plan.schema();
    let columns = columns.iter().zip(schema.fields()).map(|(index, field)| ProjectionExpr {
        expr: Arc::new(Column::new(field.name(), *index)),
        alias: field.name().clone(),
    });
    let whole = FilterExecBuilder::from(filter).apply_projection(None)?.build()?;
    Ok(Transformed::yes(Arc::new(ProjectionExec::try_new(columns, Arc::new(whole))?)))
}

/// Moves a projection into a scan whose one stream is dealt out. The scan computes it on several threads too, and reads
/// only the fields and calls that it names.
fn into_scan(plan: Arc<dyn ExecutionPlan>) -> Result<Transformed<Arc<dyn ExecutionPlan>>> {
    if let Some(projection) = plan.downcast_ref::<ProjectionExec>()
        && let Some(dealer) = projection.input().downcast_ref::<RepartitionExec>()
        && matches!(dealer.partitioning(), Partitioning::RoundRobinBatch(_))
        && let Some(scan) = dealer.input().downcast_ref::<TableScanExec>()
        && let Some(below) = with_input(&plan, Arc::clone(dealer.input()))?.downcast_ref::<ProjectionExec>()
        && let Some(projected) = scan.try_swapping_with_projection(below)?
        && decodes_less(&projected, scan)?
    {
        return with_input(projection.input(), projected).map(Transformed::yes);
    }
    Ok(Transformed::no(plan))
}

/// Whether a scan may have less work when it is `projected`: it reads fewer fields, or only parts of nested columns.
fn decodes_less(projected: &Arc<dyn ExecutionPlan>, scan: &TableScanExec) -> Result<bool> {
    let Some(projected) = projected.downcast_ref::<TableScanExec>() else { return Ok(false) };
    Ok(scan.schema().fields().iter().any(|field| field.data_type().is_nested())
        || !scan.read_columns()?.fields.is_subset(&projected.read_columns()?.fields))
}

#[cfg(test)]
mod tests {
    use arrow::array::{ArrayRef, AsArray as _, BooleanArray, RecordBatch};
    use datafusion::{datasource::memory::MemorySourceConfig, physical_plan::collect};

    use super::*;

    #[tokio::test]
    async fn a_projection_reads_the_columns_that_its_filter_returns() -> Result<()> {
        let column = |value| Arc::new(BooleanArray::from(vec![value])) as ArrayRef;
        // The columns of two tables of a join have one name.
        let batch =
            RecordBatch::try_from_iter([("a", column(true)), ("a", column(false)), ("b", column(true))])?;
        let input = MemorySourceConfig::try_new_exec(&[vec![batch.clone()]], batch.schema(), None)?;
        let first = || Arc::new(Column::new("a", 0));
        let filter = FilterExecBuilder::new(first(), input).apply_projection(Some(vec![1, 2]))?.build()?;
        let projection = [ProjectionExpr { expr: first(), alias: "second".to_owned() }];
        let plan = Arc::new(ProjectionExec::try_new(projection, Arc::new(filter))?);
        let plan = GuardedProjectionPushdown::default().optimize(plan, &ConfigOptions::default())?;
        let batches = collect(plan, Arc::default()).await?;
        let values: Vec<_> = batches.iter().flat_map(|batch| batch.column(0).as_boolean()).collect();
        assert_eq!(values, [Some(false)]);
        Ok(())
    }
}
