//! Takes sorts away that a scan makes needless: a table has its rows in genome order.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TreeNode},
    },
    physical_expr::{PhysicalExpr, expressions::Column},
    physical_plan::{
        ExecutionPlan,
        coalesce_partitions::CoalescePartitionsExec,
        coop::CooperativeExec,
        execution_plan::{ChildrenPropertiesMode, ReplaceChildrenOptions},
        filter::FilterExec,
        projection::ProjectionExec,
        repartition::RepartitionExec,
        sorts::{sort::SortExec, sort_preserving_merge::SortPreservingMergeExec},
        unnest::UnnestExec,
        windows::{BoundedWindowAggExec, WindowAggExec},
    },
};
use genomdb_planner::{
    alleles::is_new_record,
    table_functions::{COORDINATE_COLUMNS, Computation},
};

use super::IntervalExec;
use crate::scan::TableScanExec;

/// Lets operators of table functions read scans as they are, where `ordered` returns the rows of a plan in the order of
/// its scan.
pub(crate) fn in_genome_order(
    plan: Arc<dyn ExecutionPlan>,
    ordered: impl Fn(&Arc<dyn ExecutionPlan>) -> Result<Option<Arc<dyn ExecutionPlan>>>,
) -> Result<Arc<dyn ExecutionPlan>> {
    let replaced = plan.transform_up(|mut node| {
        // Rows of the second table are shown in its order, however many partitions its scan would have.
        if let (true, [first, second, keys @ ..]) = (node.is::<IntervalExec>(), node.children().as_slice())
            && second.is::<CoalescePartitionsExec>()
            && let Some(second) = ordered(second)?
        {
            let inputs =
                [Arc::clone(first), second].into_iter().chain(keys.iter().copied().cloned()).collect();
            node = node
                .replace_children(inputs, ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute))?;
        }
        let operator = node.downcast_ref::<IntervalExec>();
        let input = operator.and_then(input_to_keep_in_order);
        let input = input.map(|input| ordered(&input)).transpose()?.flatten();
        let (Some(operator), Some(input)) = (operator, input) else { return Ok(Transformed::yes(node)) };
        let inputs = std::iter::once(input).chain(operator.inputs.iter().skip(1).cloned()).collect();
        let operator = IntervalExec::new(operator.spec.clone(), inputs, operator.schema());
        Ok(Transformed::yes(Arc::new(IntervalExec { needs_sort: false, ..operator }) as _))
    })?;
    Ok(replaced.data)
}

/// Returns the first input of an operator, without its sort, if the operator depends on the order of that input.
fn input_to_keep_in_order(operator: &IntervalExec) -> Option<Arc<dyn ExecutionPlan>> {
    let input = operator.inputs.first()?;
    match operator.spec.computation {
        // In a cluster, other operators divide the scan below them, which these further steps do not allow.
        Computation::JoinAlleles(_) if operator.needs_sort => unsorted(input, &|plan| {
            is_split(plan) || is_window_without_keys(plan) || plan.is::<CoalescePartitionsExec>()
        }),
        _ if operator.needs_sort => unsorted(input, &|_| false),
        // These need no order, but their result has the order of their input.
        Computation::Tile { .. } | Computation::Nearest(_) => Some(Arc::clone(input)),
        _ => None,
    }
}

/// Recognises further operators that keep the order of their input, and the indexes of its columns.
type KeepsOrder = dyn Fn(&Arc<dyn ExecutionPlan>) -> bool;

/// Returns the input of a sort by the coordinates of a scan's rows; `None` where the sort is needed.
fn unsorted(plan: &Arc<dyn ExecutionPlan>, keeps_order: &KeepsOrder) -> Option<Arc<dyn ExecutionPlan>> {
    // A sort with a limit chooses the rows.
    if plan.fetch().is_some() {
        return None;
    }
    let plan = plan.downcast_ref::<SortPreservingMergeExec>().map_or(plan, SortPreservingMergeExec::input);
    let input = plan.downcast_ref::<SortExec>().filter(|sort| sort.fetch().is_none())?.input();
    let order: Arc<dyn PhysicalExpr> = Arc::new(Column::new(COORDINATE_COLUMNS[0], 0));
    let start: Arc<dyn PhysicalExpr> = Arc::new(Column::new(COORDINATE_COLUMNS[2], 2));
    are_scan_coordinates(input, order, start, keeps_order).then(|| Arc::clone(input))
}

/// Tells whether `order` is the rank of a scan's contigs, and `start` where its rows start.
fn are_scan_coordinates(
    plan: &Arc<dyn ExecutionPlan>,
    order: Arc<dyn PhysicalExpr>,
    start: Arc<dyn PhysicalExpr>,
    keeps_order: &KeepsOrder,
) -> bool {
    if let Some(scan) = plan.downcast_ref::<TableScanExec>() {
        return scan.sorts_by(&order, &start);
    }
    let below = |expr: &Arc<dyn PhysicalExpr>| -> Option<Arc<dyn PhysicalExpr>> {
        let rewritten = Arc::clone(expr).transform(|node| {
            let Some(column) = node.downcast_ref::<Column>() else { return Ok(Transformed::no(node)) };
            if let Some(projection) = plan.downcast_ref::<ProjectionExec>() {
                let shown = projection.expr().get(column.index());
                return Ok(
                    shown.map_or(Transformed::no(node), |shown| Transformed::yes(Arc::clone(&shown.expr)))
                );
            }
            let projection =
                plan.downcast_ref::<FilterExec>().and_then(|filter| filter.projection().as_ref());
            let index = projection.and_then(|projection| projection.get(column.index()).copied());
            let index = index.unwrap_or(column.index());
            Ok(Transformed::yes(Arc::new(Column::new(column.name(), index)) as _))
        });
        rewritten.ok().map(|rewritten| rewritten.data)
    };
    let keeps = plan.is::<ProjectionExec>()
        || plan.is::<FilterExec>()
        || plan.is::<CooperativeExec>()
        || plan.is::<RepartitionExec>()
        || keeps_order(plan);
    match (plan.children().as_slice(), below(&order), below(&start)) {
        ([input], Some(order), Some(start)) if keeps => {
            are_scan_coordinates(input, order, start, keeps_order)
        }
        _ => false,
    }
}

/// Whether an operator is a window that takes its rows as they come.
pub(crate) fn is_window_without_keys(plan: &Arc<dyn ExecutionPlan>) -> bool {
    let calls = plan.downcast_ref().map(BoundedWindowAggExec::window_expr);
    let calls = calls.or_else(|| plan.downcast_ref().map(WindowAggExec::window_expr));
    calls.is_some_and(|calls| {
        calls.iter().all(|call| call.partition_by().is_empty() && call.order_by().is_empty())
    })
}

/// Whether an operator gives each variant the rows of its parts. In their order, an export needs no sort.
pub(crate) fn is_split(plan: &Arc<dyn ExecutionPlan>) -> bool {
    plan.is::<UnnestExec>() && plan.schema().fields().iter().any(|field| is_new_record(field.data_type()))
}
