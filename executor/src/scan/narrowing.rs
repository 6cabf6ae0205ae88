//! Finds the scan that the key columns of a join come from, and replaces it.

use std::sync::Arc;

use datafusion::{
    common::Result,
    physical_expr::{PhysicalExpr, expressions::Column},
    physical_plan::{
        ExecutionPlan,
        coop::CooperativeExec,
        execution_plan::{ChildrenPropertiesMode, ReplaceChildrenOptions},
        filter::FilterExec,
        projection::ProjectionExec,
        repartition::RepartitionExec,
        windows::BoundedWindowAggExec,
    },
};
use genomdb_planner::TABLE_ORDER;

use super::TableScanExec;
use crate::columns::Origin;

/// A function that returns a scan which reads less, given the origins of some of its columns.
type Narrow<'a, const N: usize> = dyn Fn(&TableScanExec, [&Origin; N]) -> Option<TableScanExec> + 'a;

/// Returns the plan with a narrowed scan, if the `columns` of its output come from one unchanged.
///
/// `column` returns the column that a projected expression leaves unchanged.
pub(crate) fn narrowed_below<const N: usize>(
    plan: &Arc<dyn ExecutionPlan>,
    columns: [usize; N],
    column: fn(&Arc<dyn PhysicalExpr>) -> Option<usize>,
    narrow: &Narrow<'_, N>,
) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    // A limit counts rows before the join.
    if plan.fetch().is_some() {
        return Ok(None);
    }
    if let Some(scan) = plan.downcast_ref::<TableScanExec>() {
        let narrowed = all(columns.map(|index| scan.origin(index))).and_then(|origins| narrow(scan, origins));
        return Ok(narrowed.map(|scan| Arc::new(scan) as _));
    }
    let below = if let Some(projection) = plan.downcast_ref::<ProjectionExec>() {
        columns.map(|index| projection.expr().get(index).and_then(|expr| column(&expr.expr)))
    } else if plan.is::<CooperativeExec>() || plan.is::<RepartitionExec>() {
        columns.map(Some)
    } else if let Some(filter) = plan.downcast_ref::<FilterExec>() {
        columns.map(|index| {
            filter.projection().as_ref().map_or(Some(index), |projection| projection.get(index).copied())
        })
    } else if let Some(window) = plan.downcast_ref::<BoundedWindowAggExec>().filter(|own| numbers_table(own))
    {
        columns.map(|index| (index < window.input().schema().fields().len()).then_some(index))
    } else {
        return Ok(None);
    };
    let inputs = plan.children();
    let (Some(below), [input]) = (all(below), inputs.as_slice()) else { return Ok(None) };
    narrowed_below(input, below, column, narrow)?.map(|input| with_input(plan, input)).transpose()
}

impl TableScanExec {
    /// Returns a scan of a loaded table with a further filter on one column. The filter must not fail.
    pub(crate) fn with_filter(
        &self,
        origin: &Origin,
        filter: impl FnOnce(Arc<dyn PhysicalExpr>) -> Arc<dyn PhysicalExpr>,
    ) -> Option<Self> {
        let output = (0..self.output.len()).find(|index| self.origin(*index) == Some(origin))?;
        let column = &self.output.get(output).filter(|_| self.dataset.files.is_none())?.expr;
        Some(self.clone().with_safe_filter(filter(Arc::clone(column))))
    }

    /// Adds a filter that cannot fail, before all others.
    pub(super) fn with_safe_filter(mut self, filter: Arc<dyn PhysicalExpr>) -> Self {
        self.filters.insert(0, filter);
        self.safe_filters += 1;
        self
    }
}

/// Returns the index of an expression that is a column and nothing more.
pub(crate) fn plain_column(expr: &Arc<dyn PhysicalExpr>) -> Option<usize> {
    expr.downcast_ref().map(Column::index)
}

/// Whether a window only notes the order of its rows, for which the numbers may have gaps.
fn numbers_table(window: &BoundedWindowAggExec) -> bool {
    window.window_expr().iter().all(|call| call.name().starts_with(TABLE_ORDER))
}

fn all<T, const N: usize>(items: [Option<T>; N]) -> Option<[T; N]> {
    items.into_iter().collect::<Option<Vec<T>>>()?.try_into().ok()
}

/// Returns the scan at the bottom of operators that have one input each.
pub(crate) fn scan_below(plan: &Arc<dyn ExecutionPlan>) -> Option<&TableScanExec> {
    match plan.children().as_slice() {
        [input] => scan_below(input),
        _ => plan.downcast_ref(),
    }
}

/// Replaces the only input of a node.
pub(crate) fn with_input(
    plan: &Arc<dyn ExecutionPlan>,
    input: Arc<dyn ExecutionPlan>,
) -> Result<Arc<dyn ExecutionPlan>> {
    let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute);
    Arc::clone(plan).replace_children(vec![input], options)
}
