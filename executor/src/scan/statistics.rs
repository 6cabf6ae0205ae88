//! The estimates of a scan by which joins choose the side that they hold in memory.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Statistics, stats::Precision},
    physical_plan::ExecutionPlan as _,
};
use genomdb_layout::block::{Column, Field};
use genomdb_planner::{BlockGet, Pruning};

use super::{ReadColumns, TableScanExec};
use crate::{
    columns::{Origin, name_selection::NameSelection},
    dataset::Dataset,
};

/// The bytes of a file that count as one row.
const FILE_ROW_BYTES: u64 = 64;

impl TableScanExec {
    /// Returns the statistics of all partitions, or of one.
    pub(super) fn estimates(&self, is_one_partition: bool) -> Statistics {
        let mut statistics = Statistics::new_unknown(&self.schema());
        statistics.num_rows = match self.dataset.files {
            Some(_) => self.rows_of_files(),
            None => self.stored_rows(is_one_partition),
        };
        for (index, column) in statistics.column_statistics.iter_mut().enumerate() {
            let is_string = *self.schema().field(index).data_type() == DataType::Utf8;
            let count = self.origin(index).and_then(|origin| match origin {
                Origin::Stored(Field::Value(column)) if is_string => self.repeated_strings(*column),
                _ => self.distinct_values(origin),
            });
            column.distinct_count =
                count.filter(|count| *count > 0).map_or(Precision::Absent, Precision::Inexact);
        }
        statistics
    }

    fn rows_of_files(&self) -> Precision<usize> {
        // A pipe has no size.
        let sizes = self.selection.source_bytes().map(|bytes| Some(bytes).filter(|bytes| *bytes > 0));
        let Some(bytes) = sizes.sum::<Option<u64>>() else { return Precision::Absent };
        Precision::Inexact(usize::try_from(bytes.div_ceil(FILE_ROW_BYTES)).unwrap_or(usize::MAX))
    }

    fn stored_rows(&self, is_one_partition: bool) -> Precision<usize> {
        let rows = usize::try_from(self.survey.counts.records).unwrap_or(usize::MAX);
        let rows = self.limit.map_or(rows, |limit| rows.min(limit));
        let partitions = if is_one_partition { self.properties.partitioning.partition_count() } else { 1 };
        // Every block was kept, and nothing in it is left out: the catalog knows the count.
        let is_whole = self.filters.is_empty()
            && !self.is_dynamic()
            && self.named_rows.is_empty()
            && self.top.is_none()
            && self.selection.pruning == Pruning::default();
        if is_whole && partitions == 1 {
            Precision::Exact(rows)
        } else {
            Precision::Inexact(rows / partitions)
        }
    }

    /// Estimates the distinct strings of a column from its stored bytes; `None` unless they are few.
    fn repeated_strings(&self, column: u16) -> Option<usize> {
        /// The number of blocks from which the bytes of a row are estimated.
        const SAMPLED: usize = 16;
        /// A further distinct string takes at least about so many stored bytes.
        const STRING_BYTES: u64 = 4;
        /// Strings are few if each has so many rows on average.
        const ROWS_MIN: u64 = 256;
        let (blocks, mut rows, mut bytes) = (&self.survey.blocks, 0, 0);
        for block in blocks.iter().step_by(blocks.len().div_ceil(SAMPLED).max(1)) {
            let page = block.page.directories().get(block.index)?.page(Column::Value(column))?;
            (rows, bytes) = (rows + u64::from(block.records), bytes + u64::from(page.length));
        }
        let rows_of_string = (rows * STRING_BYTES).checked_div(bytes).filter(|rows| *rows >= ROWS_MIN)?;
        usize::try_from(self.survey.counts.records / rows_of_string).ok()
    }

    /// Returns the number of values in a column that has only names of the catalog.
    fn distinct_values(&self, origin: &Origin) -> Option<usize> {
        let table = &self.dataset.entry;
        match origin {
            Origin::Contig => Some(table.contigs.len()),
            Origin::Source => Some(table.sources.len()),
            Origin::Sample | Origin::SampleOfCall => {
                Some(table.sources.iter().map(|source| source.samples.len()).sum())
            }
            _ => None,
        }
    }
}

impl Dataset {
    /// Estimates the bytes of values that calls of variants would take if they were stored as other records are:
    /// most calls are alike, and take next to nothing.
    pub(crate) fn call_bytes(&self, block: &BlockGet, columns: &ReadColumns) -> u64 {
        /// The bytes of a value in a row, of which decoded rows take several times as many.
        const VALUE_BYTES: usize = 4;
        let samples = self.source(block.source).map_or(0, |source| source.samples.len());
        let calls = match &columns.calls.samples {
            NameSelection::All => samples,
            NameSelection::These(names) => names.names().len().min(samples),
        };
        let of_rows =
            if block.part.is_some() { columns.columns.len() + columns.struct_fields.len() } else { 0 };
        let values = block.records as usize * (of_rows + 2 * calls);
        (values * VALUE_BYTES) as u64
    }
}
