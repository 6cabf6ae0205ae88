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

/// Keeps the blocks of a page that may hold a row which passes (PLAN-1: the rows are still tested).
pub(crate) fn retain_zones(
    schema: &SchemaRef,
    predicate: &PruningPredicate,
    page: &IndexPage,
    blocks: &mut Vec<BlockGet>,
) -> Result<()> {
    if !page.zones().is_empty() {
        let summaries = (0..page.len()).filter_map(|number| page.summary(number));
        let rows: Vec<_> = summaries.map(|summary| summary.records.into()).collect();
        let may_hold = predicate.prune(&Zones { schema, zones: page.zones(), rows: &rows })?;
        blocks.retain(|block| may_hold.get(block.index).copied().unwrap_or(true));
    }
    Ok(())
}

/// Returns the same test for the row groups of files; `None` if it would keep all.
pub(crate) fn keep_blocks(
    schema: &SchemaRef,
    filters: &[Arc<dyn PhysicalExpr>],
) -> Result<Option<KeepBlocks>> {
    let Some(predicate) = zone_predicate(schema, filters)? else { return Ok(None) };
    let schema = Arc::clone(schema);
    Ok(Some(Arc::new(move |zones, rows| {
        // An expression may fail for a bound, although it is evaluated for no such row.
        predicate.prune(&Zones { schema: &schema, zones, rows }).unwrap_or_else(|_| vec![true; rows.len()])
    })))
}

/// Returns the test of zones for all filters; `None` if it would keep all blocks.
pub(crate) fn zone_predicate(
    schema: &SchemaRef,
    filters: &[Arc<dyn PhysicalExpr>],
) -> Result<Option<PruningPredicate>> {
    let predicate = PruningPredicateBuilder::new()
        .with_file_schema(Arc::clone(schema))
        .try_build(comparing_nan(conjunction(filters.iter().cloned()))?)?;
    Ok(Some(predicate).filter(|predicate| !predicate.always_true()))
}

/// The zones of some blocks, as DataFusion requests them.
struct Zones<'a> {
    schema: &'a SchemaRef,
    zones: &'a [ColumnZones],
    /// The number of rows of each block.
    rows: &'a [u64],
}

impl Zones<'_> {
    fn of(&self, column: &Column) -> Option<&ColumnZones> {
        let index = self.schema.index_of(&column.name).ok()?;
        self.zones.iter().find(|zones| usize::from(zones.column) == index)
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
