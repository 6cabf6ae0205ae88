//! The bytes of the values of single rows.

use std::ops::Range;

use arrow::array::ArrayRef;

use super::bounded_functions::bytes;

/// Returns the bytes of the largest row, if it has more than `least`.
pub(crate) fn largest_row(columns: &[ArrayRef], rows: Range<usize>, least: usize) -> Option<usize> {
    let total = Some(row_bytes(columns, &rows)).filter(|total| *total > least)?;
    if rows.len() == 1 {
        return Some(total);
    }
    let middle = rows.start.midpoint(rows.end);
    largest_row(columns, rows.start..middle, least).max(largest_row(columns, middle..rows.end, least))
}

pub(crate) fn row_bytes(columns: &[ArrayRef], rows: &Range<usize>) -> usize {
    columns.iter().map(|column| bytes(column, rows.start, rows.end)).sum()
}
