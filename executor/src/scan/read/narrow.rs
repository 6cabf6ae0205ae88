//! Narrows the rows of a block, before its output is decoded.

use std::sync::Arc;

use arrow::{
    array::{Array as _, AsArray as _, BooleanArray, Int64Array},
    buffer::BooleanBuffer,
    compute::{and, filter, prep_null_mask_filter},
    datatypes::Int64Type,
};
use datafusion::{
    common::Result, logical_expr::ColumnarValue, physical_expr_common::utils::evaluate_expressions_to_arrays,
};
use genomdb_genome::{Interval, RegionSet};
use genomdb_layout::{
    LayoutError,
    block::{BlockReader, RowRanges},
};

use super::{Block, Part, ReadPlan};

impl ReadPlan {
    /// Narrows the rows of a block to those on which every filter is true.
    pub(super) fn filter(&self, block: &mut Block<'_>, regions: Option<&RegionSet>) -> Result<()> {
        self.trim_to_regions(block)?;
        self.keep_carriers(block);
        if let Some(regions) = regions.filter(|regions| !block.get.is_inside(regions)) {
            let mask = self.in_regions(block, regions)?;
            self.narrow(block, &mask)?;
        }
        for (calls, stage) in &self.stages {
            if block.rows.is_empty() {
                return Ok(());
            }
            let batch = calls.append(self.batch(block, &stage.columns)?)?;
            let mut kept: Option<BooleanArray> = None;
            for expr in &stage.exprs {
                let mask = match expr.evaluate(&batch)? {
                    ColumnarValue::Array(array) => array.as_boolean().clone(),
                    scalar => scalar.into_array(batch.num_rows())?.as_boolean().clone(),
                };
                let mask = if mask.null_count() > 0 { prep_null_mask_filter(&mask) } else { mask };
                kept = Some(match kept {
                    Some(kept) => and(&kept, &mask)?,
                    None => mask,
                });
            }
            if let Some(mask) = kept {
                self.narrow(block, &mask)?;
            }
        }
        for test in &self.named_rows {
            let Some(names) = test.names().filter(|_| !block.rows.is_empty()) else { continue };
            let mask = test.test(self.batch(block, &test.column.columns)?.column(0), &names)?;
            self.narrow(block, &mask)?;
        }
        Ok(())
    }

    /// Leaves out the rows of a block beyond the limit: rows of a block come in their order.
    pub(super) fn cut(&self, block: &mut Block<'_>) -> Result<()> {
        let Some(limit) = self.limit.filter(|limit| *limit < block.rows.len()) else { return Ok(()) };
        let mask = BooleanBuffer::collect_bool(block.rows.len(), |row| row < limit);
        self.narrow(block, &BooleanArray::new(mask, None))
    }

    /// Leaves out the rows of a block that cannot be among the first of the sort above.
    pub(super) fn keep_top(&self, block: &mut Block<'_>) -> Result<()> {
        let Some((top, keys)) = self.top.as_ref().filter(|_| !block.rows.is_empty()) else { return Ok(()) };
        let batch = self.batch(block, &keys.columns)?;
        let keys = evaluate_expressions_to_arrays(&keys.exprs, &batch)?;
        let id = (block.get.source, block.entry.number, block.get.part);
        let mask = top.add_candidates(&keys, id, &block.rows)?;
        self.narrow(block, &mask)
    }

    /// Leaves out the first and the last rows of a block that reaches far beyond the regions of the filters (PLAN-1).
    fn trim_to_regions(&self, block: &mut Block<'_>) -> Result<()> {
        let Some((regions, contig)) = self.regions.as_ref().zip(block.get.contig) else { return Ok(()) };
        let (intervals, position) =
            (regions.intervals(contig), |bases| i64::try_from(bases).unwrap_or(i64::MAX));
        let before = intervals.partition_point(|interval| position(interval.end()) < block.get.start);
        let near = intervals
            .get(before..intervals.partition_point(|interval| position(interval.start()) <= block.get.end));
        let Some((first, last)) = near.and_then(|near| near.first().zip(near.last())) else { return Ok(()) };
        let (from, to) = (position(first.start()), position(last.end()));
        if from <= block.get.start && block.get.end <= to {
            return Ok(());
        }
        let records = block.reader.records_near(from, to).map_err(|error| self.damaged(block, error))?;
        let (total, width) = (block.rows.total(), block.rows.total() / block.reader.rows().max(1));
        block.rows =
            RowRanges::from_ranges(total, std::iter::once(records.start * width..records.end * width));
        Ok(())
    }

    fn in_regions(&self, block: &mut Block<'_>, regions: &RegionSet) -> Result<BooleanArray> {
        let positions = |of: fn(&BlockReader, &RowRanges) -> Result<Int64Array, LayoutError>| {
            self.of_records(block, |rows| Ok(Arc::new(of(&block.reader, rows)?)))
        };
        let (starts, ends) = (positions(BlockReader::start)?, positions(BlockReader::end)?);
        let (starts, ends) = (starts.as_primitive::<Int64Type>(), ends.as_primitive::<Int64Type>());
        let contig = block.get.contig;
        let row = |(start, end): (Option<i64>, Option<i64>)| {
            let (Some(contig), Some(start), Some(end)) = (contig, start, end) else { return Some(false) };
            // A row without bases counts as the base after it, as in the index: none is before the first.
            let end = end.max(start.saturating_add(1));
            let interval = Interval::new(u64::try_from(start).ok()?, u64::try_from(end).ok()?).ok()?;
            Some(regions.overlaps(contig, interval))
        };
        Ok(starts.iter().zip(ends.iter()).map(|pair| Some(row(pair).unwrap_or(true))).collect())
    }

    fn narrow(&self, block: &mut Block<'_>, mask: &BooleanArray) -> Result<()> {
        if mask.true_count() == mask.len() {
            return Ok(());
        }
        let total = block.rows.total();
        block.rows = if block.rows.is_all() {
            RowRanges::from_bits(mask.values())
        } else {
            let kept =
                block.rows.iter().zip(mask.values()).filter(|(_, kept)| *kept).map(|(row, _)| row..row + 1);
            RowRanges::from_ranges(total, kept)
        };
        let last = &self.output.columns;
        let wanted = |part: &Part| match part {
            Part::Column(index) => last.columns.contains(index),
            Part::Field(column, position) => last.struct_fields.contains(&(*column, *position)),
        };
        let has_more_tests = self.stages.len() > 1 || self.top.is_some();
        block.columns.retain(|part, _| has_more_tests || wanted(part));
        for array in block.columns.values_mut() {
            *array = filter(array, mask)?;
        }
        Ok(())
    }
}
