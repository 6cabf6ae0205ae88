//! Leaves out the blocks whose smallest and largest values say that no row passes the filters.

use std::{collections::HashSet, sync::Arc};

use arrow::{
    array::{ArrayRef, BooleanArray, UInt64Array},
    datatypes::SchemaRef,
};
use datafusion::{
    common::tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    common::{Column, Result, ScalarValue, pruning::PruningStatistics},
    logical_expr::Operator,
    physical_expr::conjunction,
    physical_expr::{ScalarFunctionExpr, expressions::BinaryExpr},
    physical_optimizer::pruning::{PruningPredicate, PruningPredicateBuilder},
    physical_plan::PhysicalExpr,
};
use genomdb_layout::{
    index::IndexPage,
    rows::{ColumnZones, KeepBlocks},
};
use genomdb_planner::{BlockGet, FloatGuard};

/// Keeps the blocks that may hold a row which passes all filters (PLAN-1: the rows are still tested).
pub(crate) fn retain_zones(
    schema: &SchemaRef,
    filters: &[Arc<dyn PhysicalExpr>],
    blocks: &mut Vec<BlockGet>,
) -> Result<()> {
    if filters.is_empty() || blocks.iter().all(|block| block.page.zones().is_empty()) {
        return Ok(());
    }
    let Some(predicate) = predicate(schema, filters)? else { return Ok(()) };
    let mut latest: Option<(Arc<IndexPage>, Vec<bool>)> = None;
    let mut kept = Vec::with_capacity(blocks.len());
    for block in blocks.drain(..) {
        let may_hold = match &latest {
            Some((page, may_hold)) if Arc::ptr_eq(page, &block.page) => may_hold.get(block.index).copied(),
            _ => {
                let may_hold = match block.page.zones().is_empty() {
                    true => Vec::new(),
                    false => {
                        let summaries = (0..block.page.len()).filter_map(|number| block.page.summary(number));
                        let rows: Vec<_> = summaries.map(|summary| summary.records.into()).collect();
                        predicate.prune(&Zones { schema, zones: block.page.zones(), rows: &rows })?
                    }
                };
                let found = may_hold.get(block.index).copied();
                latest = Some((Arc::clone(&block.page), may_hold));
                found
            }
        };
        if may_hold.unwrap_or(true) {
            kept.push(block);
        }
    }
    *blocks = kept;
    Ok(())
}

/// Returns the same test for the row groups of files; `None` if it would keep all.
pub(crate) fn keep_blocks(
    schema: &SchemaRef,
    filters: &[Arc<dyn PhysicalExpr>],
) -> Result<Option<KeepBlocks>> {
    let Some(predicate) = predicate(schema, filters)? else { return Ok(None) };
    let schema = Arc::clone(schema);
    Ok(Some(Arc::new(move |zones, rows| {
        // An expression may fail for a bound, although it is evaluated for no such row.
        predicate.prune(&Zones { schema: &schema, zones, rows }).unwrap_or_else(|_| vec![true; rows.len()])
    })))
}

fn predicate(schema: &SchemaRef, filters: &[Arc<dyn PhysicalExpr>]) -> Result<Option<PruningPredicate>> {
    let predicate = PruningPredicateBuilder::new()
        .with_file_schema(Arc::clone(schema))
        .try_build(comparing_nan(conjunction(filters.iter().cloned()))?)?;
    Ok(Some(predicate).filter(|predicate| !predicate.always_true()))
}

/// The zones of some blocks, as DataFusion asks for them.
struct Zones<'a> {
    schema: &'a SchemaRef,
    zones: &'a [ColumnZones],
    /// The number of rows of each block.
    rows: &'a [u64],
}

impl Zones<'_> {
    fn of(&self, column: &Column) -> Option<&ColumnZones> {
        let place = self.schema.index_of(&column.name).ok()?;
        self.zones.iter().find(|zones| usize::from(zones.column) == place)
    }
}

impl PruningStatistics for Zones<'_> {
    fn min_values(&self, column: &Column) -> Option<ArrayRef> {
        self.of(column).map(|zones| Arc::clone(&zones.smallest))
    }

    fn max_values(&self, column: &Column) -> Option<ArrayRef> {
        self.of(column).map(|zones| Arc::clone(&zones.largest))
    }

    fn num_containers(&self) -> usize {
        self.rows.len()
    }

    fn null_counts(&self, column: &Column) -> Option<ArrayRef> {
        let nulls = self.of(column)?.nulls.iter().map(|count| u64::from(*count));
        Some(Arc::new(UInt64Array::from_iter_values(nulls)))
    }

    fn row_counts(&self) -> Option<ArrayRef> {
        Some(Arc::new(UInt64Array::from(self.rows.to_vec())))
    }

    fn contained(&self, _: &Column, _: &HashSet<ScalarValue>) -> Option<BooleanArray> {
        None
    }
}

/// Lets NaN take part in comparisons, so that they are of plain columns. No block is lost by that: a comparison with
/// NULL holds for no row.
fn comparing_nan(filter: Arc<dyn PhysicalExpr>) -> Result<Arc<dyn PhysicalExpr>> {
    let plain = filter.transform_down(|node| {
        let call = node.downcast_ref::<ScalarFunctionExpr>();
        let call = call.filter(|call| call.fun().inner().downcast_ref() == Some(&FloatGuard::NanToNull));
        if let Some([value]) = call.map(ScalarFunctionExpr::args) {
            return Ok(Transformed::yes(Arc::clone(value)));
        }
        let is_monotone = node.downcast_ref::<BinaryExpr>().is_some_and(|binary| {
            !matches!(binary.op(), Operator::IsDistinctFrom | Operator::IsNotDistinctFrom)
        });
        Ok(Transformed::new(
            node,
            false,
            if is_monotone { TreeNodeRecursion::Continue } else { TreeNodeRecursion::Jump },
        ))
    })?;
    Ok(plain.data)
}
