//! Cuts a batch so that its reader's batches stay small. For UNNEST, a row with a long list becomes several rows.

use std::sync::Arc;

use arrow::{
    array::{Array as _, AsArray as _, ListArray, RecordBatch},
    buffer::OffsetBuffer,
};
use datafusion::common::Result;

use super::Bounds;
use crate::resources::row_bytes::{largest_row, row_bytes};

pub(super) struct Pieces {
    batch: RecordBatch,
    /// The columns that are repeated for each element.
    repeated: RecordBatch,
    /// The lists to be unnested, with their indexes; none unless their rows are large.
    lists: Vec<(usize, ListArray)>,
    bounds: Arc<Bounds>,
    /// The next row, and its next element.
    row: usize,
    element: usize,
}

impl Pieces {
    pub(super) fn new(
        batch: RecordBatch,
        repeated: RecordBatch,
        lists: &[usize],
        bounds: &Arc<Bounds>,
    ) -> Self {
        let lists =
            lists.iter().map(|index| Some((*index, batch.column(*index).as_list_opt::<i32>()?.clone())));
        let mut lists = lists.collect::<Option<Vec<_>>>().unwrap_or_default();
        let longest = lists.iter().flat_map(|(_, list)| list.offsets().lengths()).max();
        let small = longest.map(|longest| bounds.batch_bytes / longest.max(bounds.batch_rows));
        if small.is_some_and(|small| largest_row(repeated.columns(), 0..batch.num_rows(), small).is_none()) {
            lists.clear();
        }
        Self { batch, repeated, lists, bounds: Arc::clone(bounds), row: 0, element: 0 }
    }

    /// Returns the bytes that a row repeats, and how often.
    fn size(&self, row: usize) -> (usize, usize) {
        let lengths =
            self.lists.iter().filter(|(_, list)| list.is_valid(row)).map(|(_, list)| list.value_length(row));
        (row_bytes(self.repeated.columns(), &(row..row + 1)).max(1), lengths.max().unwrap_or(0) as usize)
    }

    /// Returns the next row with only the next elements of its lists.
    fn part_of_row(&mut self) -> Result<RecordBatch> {
        let (bytes, length) = self.size(self.row);
        let end = length.min(self.element + (self.bounds.batch_bytes / bytes).max(1));
        let mut columns = self.batch.slice(self.row, 1).columns().to_vec();
        for (index, list) in &self.lists {
            let (values, (item, .., nulls)) = (list.value(self.row), list.slice(self.row, 1).into_parts());
            let part = self.element.min(values.len())..end.min(values.len());
            let part = ListArray::try_new(
                item,
                OffsetBuffer::from_lengths([part.len()]),
                values.slice(part.start, part.len()),
                nulls,
            )?;
            columns.splice(*index..=*index, [Arc::new(part) as _]);
        }
        (self.row, self.element) = if end == length { (self.row + 1, 0) } else { (self.row, end) };
        Ok(RecordBatch::try_new(self.batch.schema(), columns)?)
    }
}

impl Iterator for Pieces {
    type Item = Result<RecordBatch>;

    fn next(&mut self) -> Option<Self::Item> {
        let left = Some(self.batch.num_rows() - self.row).filter(|left| *left > 0)?;
        // Scans join blocks up to somewhat more than a batch.
        let mut rows = if left < 2 * self.bounds.batch_rows { left } else { self.bounds.batch_rows };
        if !self.lists.is_empty() {
            let sizes = (self.row..self.row + rows).map(|row| self.size(row));
            let fit = |room: &mut usize, (bytes, length): (usize, usize)| {
                room.checked_sub(bytes.saturating_mul(length)).map(|rest| *room = rest)
            };
            rows = sizes.scan(self.bounds.batch_bytes, fit).count();
        }
        if rows == 0 {
            return Some(self.part_of_row());
        }
        self.row += rows;
        Some(Ok(self.batch.slice(self.row - rows, rows)))
    }
}
