//! `ORDER BY … LIMIT n` right above a scan: only rows that may be among the first get their other columns decoded.
//!
//! The sort still runs. The scan leaves out a row only if it knows `n` rows that come strictly before it, or `n` earlier
//! rows of its block that do not come after it.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{
    array::{Array as _, ArrayRef, BooleanArray, BooleanBufferBuilder, Datum, Scalar, UInt32Array},
    compute::{SortOptions, kernels::cmp, take_arrays},
    row::RowConverter,
};
use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    logical_expr::Operator,
    physical_expr::{PhysicalExpr, expressions::Column},
    physical_optimizer::PhysicalOptimizerRule,
    physical_plan::{ExecutionPlan, sorts::sort::SortExec},
    scalar::ScalarValue,
};
use genomdb_layout::{
    block::{Field, RowRanges},
    rows::{ColumnZones, KeepBlocks},
};
use genomdb_planner::BlockGet;
use parking_lot::Mutex;

use super::{ReadColumns, TableScanExec, narrowing::with_input, selection::bounds};
use crate::{columns::Origin, settings::pushdown, sort::key_converter};

/// With more rows, most blocks have one of them.
const ROWS_MAX: usize = 4096;

/// The source, the number and the part of a block.
type BlockId = (usize, u32, Option<u16>);

/// A first key whose zones tell which blocks have no row among the first.
#[derive(Clone, Copy, Debug)]
enum Zoned {
    /// A field of genomic records, with its zones in the directory of each block.
    Field(Field),
    /// A column of a plain table or a tabular file.
    Column(u16),
}

/// The first rows of a sort so far, among those of all partitions.
#[derive(Debug)]
pub(super) struct Top {
    /// The keys, as expressions over the table's schema.
    pub(super) keys: Vec<Arc<dyn PhysicalExpr>>,
    pub(super) count: usize,
    first_order: SortOptions,
    zoned: Option<Zoned>,
    converter: RowConverter,
    /// The keys, the block and the row of each. A row that is offered twice is here once.
    best: Mutex<BTreeSet<(Vec<u8>, BlockId, usize)>>,
}

impl Top {
    /// Takes the keys of some `rows` of a block; returns which of these may be among the first.
    pub(super) fn add_candidates(
        &self,
        keys: &[ArrayRef],
        block: BlockId,
        rows: &RowRanges,
    ) -> Result<BooleanArray> {
        let candidates = self.candidates(keys, rows.len())?;
        let mut mask = BooleanBufferBuilder::new(rows.len());
        mask.append_n(rows.len(), false);
        if !candidates.is_empty() {
            let converted = self.converter.convert_columns(&take_arrays(keys, &candidates, None)?)?;
            let mut own: Vec<_> = converted.iter().map(|row| row.data()).zip(candidates.values()).collect();
            if own.len() > self.count {
                own.select_nth_unstable(self.count);
                own.truncate(self.count);
            }
            let (numbers, mut best) = (Vec::from_iter(rows.iter()), self.best.lock());
            for (key, index) in &own {
                best.extend(numbers.get(**index as usize).map(|row| (key.to_vec(), block, *row)));
                if best.len() > self.count {
                    best.pop_last();
                }
            }
            let kept =
                own.iter().filter(|(key, _)| best.last().is_none_or(|(last, ..)| *key <= last.as_slice()));
            kept.for_each(|(_, index)| mask.set_bit(**index as usize, true));
        }
        Ok(BooleanArray::new(mask.finish(), None))
    }

    /// Returns the first key of the last row among the first, once there are enough, unless it is NULL.
    fn bound(&self) -> Result<Option<ArrayRef>> {
        let last = Some(self.best.lock())
            .filter(|best| best.len() >= self.count)
            .and_then(|best| best.last().cloned());
        let Some((last, ..)) = last else { return Ok(None) };
        let keys = self.converter.convert_rows([self.converter.parser().parse(&last)])?;
        Ok(keys.into_iter().next().filter(|key| key.is_valid(0)))
    }

    /// Leaves out the blocks whose zones are after the first rows so far.
    pub(super) fn retain(&self, blocks: &mut Vec<&BlockGet>) -> Result<()> {
        let Some(zoned) = self.zoned else { return Ok(()) };
        let Some(bound) = self.bound()? else { return Ok(()) };
        match zoned {
            Zoned::Column(column) => {
                blocks.retain(|block| self.may_reach(&bound, (block.page.zones(), column), block.index));
            }
            Zoned::Field(field) => {
                let Some(bound) = bounds::number(&ScalarValue::try_from_array(&bound, 0)?) else {
                    return Ok(());
                };
                let operator = if self.first_order.descending { Operator::GtEq } else { Operator::LtEq };
                let test = bounds::Test::Compare(field, operator, bound);
                blocks.retain(|block| {
                    block.page.directories().get(block.index).is_none_or(|block| test.may_hold(block))
                });
            }
        }
        Ok(())
    }

    /// Returns a test for the row groups of files that asks another one too. Its answers change as rows are found.
    pub(super) fn with_row_groups(self: &Arc<Self>, other: Option<KeepBlocks>) -> Option<KeepBlocks> {
        let Some(Zoned::Column(column)) = self.zoned else { return other };
        let top = Arc::clone(self);
        Some(Arc::new(move |zones, rows| {
            let kept = other.as_ref().map_or_else(|| vec![true; rows.len()], |keep| keep(zones, rows));
            let Ok(Some(bound)) = top.bound() else { return kept };
            let may_reach = |index| top.may_reach(&bound, (zones, column), index);
            (0..).zip(kept).map(|(index, is_kept)| is_kept && may_reach(index)).collect()
        }))
    }

    /// Whether the block with an index in the zones of a column may have a row that is not after the `bound`.
    fn may_reach(&self, bound: &ArrayRef, (zones, column): (&[ColumnZones], u16), index: usize) -> bool {
        let SortOptions { descending, nulls_first } = self.first_order;
        let is_after = || {
            let own = zones.iter().find(|own| own.column == column)?;
            let has_first_nulls = nulls_first && *own.nulls.get(index)? > 0;
            let (best, compare): (_, fn(&dyn Datum, &dyn Datum) -> _) =
                if descending { (&own.largest, cmp::lt) } else { (&own.smallest, cmp::gt) };
            let best = (index < best.len() && best.is_valid(index)).then(|| best.slice(index, 1))?;
            Some(!has_first_nulls && compare(&best, bound).ok()?.value(0))
        };
        is_after() != Some(true)
    }

    /// Returns the rows that one comparison of their first key cannot rule out.
    fn candidates(&self, keys: &[ArrayRef], rows: usize) -> Result<UInt32Array> {
        if let Some(first) = keys.first().filter(|key| key.data_type().is_integer())
            && let Some(bound) = self.bound()?
        {
            let compare = if self.first_order.descending { cmp::gt_eq } else { cmp::lt_eq };
            let (passed, nulls) = compare(first, &Scalar::new(bound))?.into_parts();
            let passed = nulls.map_or_else(|| passed.clone(), |nulls| &passed | &!nulls.inner());
            return Ok(UInt32Array::from_iter_values(passed.set_indices_u32()));
        }
        Ok(UInt32Array::from_iter_values(0..rows as u32))
    }
}

impl TableScanExec {
    /// Returns the scan for a sort that keeps few rows, if it has columns or blocks that it may then skip.
    fn below(&self, sort: &SortExec) -> Result<Option<Self>> {
        let count = sort.fetch().filter(|count| (1..=ROWS_MAX).contains(count));
        let Some(count) = count.filter(|_| self.limit.is_none() && !self.is_dynamic()) else {
            return Ok(None);
        };
        let keys = sort.expr().iter().map(|key| self.substituted_key(&key.expr));
        let Some(keys) = keys.collect::<Result<Option<Vec<_>>>>()? else { return Ok(None) };
        let Some(converter) = key_converter(sort.expr(), &self.schema()) else { return Ok(None) };
        let tested = ReadColumns::from_exprs(self.filters.iter().chain(&keys), &self.dataset.columns)?;
        let first_order = sort.expr().first().options;
        let zoned = keys.first().and_then(|key| self.zoned(key, first_order));
        let skips_blocks_of_rows = matches!(zoned, Some(Zoned::Column(_)));
        if !skips_blocks_of_rows && self.read_columns()?.fields.is_subset(&tested.fields) {
            return Ok(None);
        }
        let top = Top { keys, count, first_order, zoned, converter, best: Mutex::default() };
        Ok(Some(Self { top: Some(Arc::new(top)), ..self.fresh() }))
    }

    /// Returns where the zones of a key are, if they have the order of a sort.
    fn zoned(&self, key: &Arc<dyn PhysicalExpr>, order: SortOptions) -> Option<Zoned> {
        let columns = &self.dataset.columns;
        if self.has_coordinates() {
            // These zones do not tell whether there are NULLs; TLEN has none.
            let is_known = |field: &Field| !order.nulls_first || *field == Field::Tlen;
            return bounds::zoned_field(key, columns).filter(is_known).map(Zoned::Field);
        }
        // The zones of floats leave out NaN.
        key.data_type(&columns.schema).ok().filter(|own| own.is_integer() || own.is_string())?;
        match columns.origin(key.downcast_ref::<Column>()?.index())? {
            Origin::Stored(Field::Value(column)) => Some(Zoned::Column(*column)),
            _ => None,
        }
    }

    /// Returns the expression over the table of a key that is an output column, or is computed from such.
    fn substituted_key(&self, key: &Arc<dyn PhysicalExpr>) -> Result<Option<Arc<dyn PhysicalExpr>>> {
        match key.downcast_ref::<Column>() {
            Some(column) => Ok(self.output.get(column.index()).map(|output| Arc::clone(&output.expr))),
            None => self.substituted(key, &mut (0..self.output.len()).collect()),
        }
    }
}

/// Tells scans about the sorts with a limit right above them.
#[derive(Debug)]
pub(crate) struct TopRowsRule;

impl PhysicalOptimizerRule for TopRowsRule {
    fn optimize(
        &self,
        plan: Arc<dyn ExecutionPlan>,
        config: &ConfigOptions,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        plan.transform_up(|plan| {
            let sort = plan.downcast_ref::<SortExec>().filter(|_| pushdown(config));
            let scan = sort.and_then(|sort| Some(sort.input().downcast_ref::<TableScanExec>()?.below(sort)));
            match scan.transpose()?.flatten() {
                Some(scan) => with_input(&plan, Arc::new(scan)).map(Transformed::yes),
                None => Ok(Transformed::no(plan)),
            }
        })
        .data()
    }

    fn name(&self) -> &str {
        "TopRows"
    }

    fn schema_check(&self) -> bool {
        true
    }
}
