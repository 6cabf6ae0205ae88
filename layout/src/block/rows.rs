//! The rows of a block that a reader selects: ranges, ascending and disjoint.

use std::ops::Range;

use arrow_buffer::BooleanBuffer;

/// Ranges of the rows of a block, ascending and disjoint.
///
/// # Examples
///
/// ```
/// use genomdb_layout::block::RowRanges;
///
/// let rows = RowRanges::from_ranges(5, [1..2, 2..3, 4..5]);
/// assert_eq!(rows.ranges(), [1..3, 4..5]);
/// assert_eq!(rows.len(), 3);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RowRanges {
    total: usize,
    selected: usize,
    ranges: Vec<Range<usize>>,
}

impl RowRanges {
    /// Every row of a block of `total` rows.
    pub fn all(total: usize) -> Self {
        Self {
            total,
            selected: total,
            ranges: std::iter::once(0..total).filter(|rows| !rows.is_empty()).collect(),
        }
    }

    /// The rows of `ranges`, which must ascend and not overlap, in a block of `total` rows.
    ///
    /// # Panics
    ///
    /// If a range starts before the previous one's end, or ends after `total`.
    pub fn from_ranges(total: usize, ranges: impl IntoIterator<Item = Range<usize>>) -> Self {
        let mut rows = Self { total, selected: 0, ranges: Vec::new() };
        for range in ranges {
            assert!(rows.ranges.last().is_none_or(|last| last.end <= range.start), "row ranges ascend");
            assert!(range.end <= total, "rows lie inside the block");
            if range.start < range.end {
                rows.push(range);
            }
        }
        rows
    }

    /// The rows whose bit is set in a mask of all rows of a block.
    #[doc(hidden)]
    pub fn from_bits(mask: &BooleanBuffer) -> Self {
        // A range begins or ends wherever a bit differs from the one before it. The mask is followed by zeros.
        let (mut bounds, mut last) = (Vec::with_capacity(mask.len() / 2 + 2), 0);
        for (word, first) in mask.bit_chunks().iter_padded().chain([0]).zip((0..).step_by(64)) {
            let mut changes = word ^ (word << 1 | last);
            bounds.extend((0..changes.count_ones()).map(|_| {
                let bit = changes.trailing_zeros() as usize;
                changes &= changes - 1;
                first + bit
            }));
            last = word >> 63;
        }
        let ranges = bounds.as_chunks().0.iter().map(|&[start, end]| start..end).collect();
        Self { total: mask.len(), selected: mask.count_set_bits(), ranges }
    }

    #[inline]
    fn push(&mut self, range: Range<usize>) {
        self.selected += range.len();
        match self.ranges.last_mut() {
            Some(last) if last.end == range.start => last.end = range.end,
            _ => self.ranges.push(range),
        }
    }

    /// Returns the number of rows of the block.
    pub fn total(&self) -> usize {
        self.total
    }

    /// Returns the number of rows that are selected.
    pub fn len(&self) -> usize {
        self.selected
    }

    /// Returns whether no row is selected.
    pub fn is_empty(&self) -> bool {
        self.selected == 0
    }

    /// Returns whether every row is selected.
    pub fn is_all(&self) -> bool {
        self.selected == self.total
    }

    /// Returns the ranges, ascending and disjoint.
    pub fn ranges(&self) -> &[Range<usize>] {
        &self.ranges
    }

    /// Iterates over the selected rows.
    pub fn iter(&self) -> impl Iterator<Item = usize> + '_ {
        self.ranges.iter().flat_map(Clone::clone)
    }

    /// Returns the selected items of a column.
    ///
    /// # Panics
    ///
    /// If the column has fewer rows than the block.
    pub fn select<T: Copy>(&self, values: Vec<T>) -> Vec<T> {
        if self.is_all() && values.len() == self.total { values } else { self.copy(&values) }
    }

    /// As [`RowRanges::select`], of a column that is kept.
    #[expect(
        clippy::indexing_slicing,
        reason = "ranges lie inside the block, whose row count each page is checked against"
    )]
    pub(crate) fn copy<T: Copy>(&self, values: &[T]) -> Vec<T> {
        assert_eq!(values.len(), self.total, "a column has a value for each row");
        let mut selected = Vec::with_capacity(self.selected + 8);
        for range in &self.ranges {
            // The ranges that a filter leaves are mostly short, and of no length that a branch could predict.
            let end = selected.len() + range.len();
            match values[range.start..].first_chunk::<8>() {
                Some(short) if range.len() <= 8 => selected.extend_from_slice(short),
                _ => selected.extend_from_slice(&values[range.clone()]),
            }
            selected.truncate(end);
        }
        selected
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_mask_gives_the_ranges_of_its_set_bits(runs in prop::collection::vec((any::<bool>(), 1..70_usize), 1..12)) {
            let mask: BooleanBuffer = runs.iter().flat_map(|(bit, length)| std::iter::repeat_n(*bit, *length)).collect();
            let mask = mask.slice(1, mask.len() - 1);
            let ranges = mask.set_slices().map(|(start, end)| start..end);
            prop_assert_eq!(RowRanges::from_bits(&mask), RowRanges::from_ranges(mask.len(), ranges));
        }
    }
}
