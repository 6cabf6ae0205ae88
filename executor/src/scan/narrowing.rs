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
    if let Some(scan) = plan.downcast_ref::<TableScanExec>().filter(|_| plan.fetch().is_none()) {
        let narrowed = all(columns.map(|index| scan.origin(index))).and_then(|origins| narrow(scan, origins));
        return Ok(narrowed.map(|scan| Arc::new(scan) as _));
    }
    let below = all(columns.map(|index| column_below(plan, index, column)));
    let (Some(below), [input]) = (below, &plan.children()[..]) else { return Ok(None) };
    narrowed_below(input, below, column, narrow)?.map(|input| with_input(plan, input)).transpose()
}

/// Returns the scan from which a column of a plan comes unchanged, and the origin of the column there.
pub(crate) fn origin_below(plan: &Arc<dyn ExecutionPlan>, index: usize) -> Option<(&TableScanExec, &Origin)> {
    match plan.downcast_ref::<TableScanExec>().filter(|_| plan.fetch().is_none()) {
        Some(scan) => Some((scan, scan.origin(index)?)),
        None => origin_below(plan.children().first()?, column_below(plan, index, plain_column)?),
    }
}

/// Returns the column of its input that an operator shows at an `index`, if the operator allows a narrower scan.
fn column_below(
    plan: &Arc<dyn ExecutionPlan>,
    index: usize,
    column: fn(&Arc<dyn PhysicalExpr>) -> Option<usize>,
) -> Option<usize> {
    // A limit counts rows before the join.
    if plan.fetch().is_some() {
        None
    } else if let Some(projection) = plan.downcast_ref::<ProjectionExec>() {
        column(&projection.expr().get(index)?.expr)
    } else if let Some(filter) = plan.downcast_ref::<FilterExec>() {
        filter.projection().as_ref().map_or(Some(index), |projection| projection.get(index).copied())
    } else if let Some(window) = plan.downcast_ref::<BoundedWindowAggExec>() {
        (numbers_table(window) && index < window.input().schema().fields().len()).then_some(index)
    } else {
        (plan.is::<CooperativeExec>() || plan.is::<RepartitionExec>()).then_some(index)
    }
}

impl TableScanExec {
    /// Returns the expression of an output column, for a further filter; `None` unless the table is loaded.
    pub(crate) fn column_of(&self, origin: &Origin) -> Option<&Arc<dyn PhysicalExpr>> {
        let output = (0..self.output.len()).find(|index| self.origin(*index) == Some(origin))?;
        Some(&self.output.get(output).filter(|_| self.dataset.files.is_none())?.expr)
    }

    /// Adds a filter that cannot fail, before all others.
    pub(crate) fn with_safe_filter(mut self, filter: Arc<dyn PhysicalExpr>) -> Self {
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
