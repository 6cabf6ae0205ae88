//! The coordinates of the rows of a batch, as the planner puts them first.

use std::ops::Range;

use arrow::{
    array::{Array, ArrayAccessor, AsArray, Int32Array, Int64Array, RecordBatch, StringArray},
    compute::cast,
    datatypes::{DataType, Int32Type, Int64Type},
};
use datafusion::common::{Result, exec_err, internal_datafusion_err};

/// Contig, start and end of each row.
pub(crate) struct IntervalColumns {
    names: StringArray,
    keys: Int32Array,
    starts: Int64Array,
    ends: Int64Array,
}

impl IntervalColumns {
    /// Reads the coordinates.
    ///
    /// # Errors
    ///
    /// If a row ends before it starts.
    pub(crate) fn from_batch(batch: &RecordBatch) -> Result<Self> {
        let [_, chrom, start, end, ..] = batch.columns() else {
            return Err(internal_datafusion_err!("rows have no coordinates"));
        };
        let chrom = chrom.as_dictionary::<Int32Type>();
        let coordinates = Self {
            names: cast(chrom.values(), &DataType::Utf8)?.as_string::<i32>().clone(),
            keys: chrom.keys().clone(),
            starts: start.as_primitive::<Int64Type>().clone(),
            ends: end.as_primitive::<Int64Type>().clone(),
        };
        let mut pairs = coordinates.starts.values().iter().zip(coordinates.ends.values());
        if coordinates.is_whole() && pairs.all(|(start, end)| start <= end) {
            return Ok(coordinates);
        }
        let mut pairs = coordinates.starts.iter().zip(&coordinates.ends);
        match pairs.find(|(start, end)| end < start && end.is_some()) {
            Some((Some(start), Some(end))) => {
                exec_err!("an interval ends before it starts: from {start} to {end} (0-based)")
            }
            _ => Ok(coordinates),
        }
    }

    /// Returns neighbouring rows of one contig, contig by contig; the rows without coordinates have no name.
    pub(crate) fn contigs(&self) -> impl Iterator<Item = (Option<&str>, Range<usize>)> {
        let (mut from, is_whole) = (0, self.is_whole());
        std::iter::from_fn(move || {
            let key = self.key(from)?;
            // Rows that were merged from several batches have several keys for a name.
            let is_same = |other: Option<i32>| other == key || self.name(other) == self.name(key);
            let rows = if is_whole {
                let keys = self.keys.values().get(from..).unwrap_or_default();
                keys.iter().take_while(|other| is_same(Some(**other))).count()
            } else {
                (from..self.keys.len()).take_while(|row| self.key(*row).is_some_and(is_same)).count()
            };
            let range = from..from + rows;
            from = range.end;
            Some((self.name(key), range))
        })
    }

    fn name(&self, key: Option<i32>) -> Option<&str> {
        Some(self.names.value(usize::try_from(key?).ok()?))
    }

    /// Whether every row has coordinates.
    fn is_whole(&self) -> bool {
        self.keys.null_count() + self.starts.null_count() + self.ends.null_count() == 0
    }

    /// Returns the key of a row's contig; `None` after the last row.
    fn key(&self, row: usize) -> Option<Option<i32>> {
        let has_interval = || self.keys.is_valid(row) && self.starts.is_valid(row) && self.ends.is_valid(row);
        (row < self.keys.len()).then(|| has_interval().then(|| self.keys.value(row)))
    }

    /// Returns start and end of a row that has coordinates.
    pub(crate) fn interval(&self, row: usize) -> (i64, i64) {
        (self.starts.value(row), self.ends.value(row))
    }
}

/// Returns the value of a row, unless it is NULL.
#[inline]
pub(super) fn value<A: ArrayAccessor>(column: A, row: usize) -> Option<A::Item> {
    column.is_valid(row).then(|| column.value(row))
}

/// Returns a column of text.
pub(super) fn text(batch: &RecordBatch, column: usize) -> Result<StringArray> {
    match batch.columns().get(column) {
        Some(column) => Ok(cast(column, &DataType::Utf8)?.as_string::<i32>().clone()),
        None => Err(internal_datafusion_err!("column {column} is missing")),
    }
}

/// Sorts intervals, and joins those within `gap` bases of each other.
pub(crate) fn merge_intervals(intervals: &mut Vec<(i64, i64)>, gap: i64) {
    intervals.sort_unstable();
    intervals.dedup_by(|next, last| {
        let is_near = next.0.saturating_sub(gap) <= last.1;
        last.1 = if is_near { last.1.max(next.1) } else { last.1 };
        is_near
    });
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, DictionaryArray};

    use super::*;

    #[test]
    fn a_contig_with_several_keys_is_one_run() {
        for last in [Some(2), None] {
            let keys = Int32Array::from(vec![Some(0), Some(1), Some(0), last]);
            let chrom = DictionaryArray::new(keys, Arc::new(StringArray::from(vec!["a", "a", "b"])));
            let (chrom, numbers): (ArrayRef, ArrayRef) =
                (Arc::new(chrom), Arc::new(Int64Array::from(vec![1; 4])));
            let columns = [&numbers, &chrom, &numbers, &numbers].map(|column| ("", Arc::clone(column)));
            let coordinates =
                IntervalColumns::from_batch(&RecordBatch::try_from_iter(columns).unwrap()).unwrap();
            assert_eq!(Vec::from_iter(coordinates.contigs()), [(Some("a"), 0..3), (last.map(|_| "b"), 3..4)]);
        }
    }
}
