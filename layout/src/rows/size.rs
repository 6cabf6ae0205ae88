//! The memory that rows take.

use arrow_array::{Array, RecordBatch, cast::AsArray as _};
use arrow_schema::DataType;

/// Estimates the bytes of a batch's rows; of buffers that a slice shares with others, only its own part
/// counts.
///
/// # Examples
///
/// ```
/// use std::sync::Arc;
/// use arrow_array::{Int64Array, RecordBatch};
/// use genomdb_layout::rows::rows_bytes;
///
/// let column = Arc::new(Int64Array::from(vec![0; 1000]));
/// let batch = RecordBatch::try_from_iter([("n", column as _)])?;
/// assert_eq!(rows_bytes(&batch.slice(10, 5)), 40);
/// # Ok::<(), arrow_schema::ArrowError>(())
/// ```
pub fn rows_bytes(batch: &RecordBatch) -> usize {
    batch.columns().iter().map(|column| column_bytes(column)).sum()
}

fn column_bytes(column: &dyn Array) -> usize {
    /// The bytes of a view: a short value, or the location of a long one.
    const VIEW_BYTES: usize = 16;
    match column.data_type() {
        // Arrow counts the views, but not the long values that they refer to.
        DataType::Utf8View => VIEW_BYTES * column.len() + column.as_string_view().total_buffer_bytes_used(),
        DataType::BinaryView => VIEW_BYTES * column.len() + column.as_binary_view().total_buffer_bytes_used(),
        // Arrow also counts the values of rows outside the slice.
        DataType::List(_) => {
            let list = column.as_list::<i32>();
            let at = |offset: Option<&i32>| offset.map_or(0, |offset| *offset as usize);
            let (from, to) = (at(list.value_offsets().first()), at(list.value_offsets().last()));
            4 * column.len() + column_bytes(&list.values().slice(from, to - from))
        }
        _ => column.to_data().get_slice_memory_size().unwrap_or_else(|_| column.get_array_memory_size()),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow_array::{ArrayRef, ListArray, StringViewArray, types::Int64Type};

    use super::*;

    #[test]
    fn what_values_take_counts_wherever_they_are_stored() {
        let strings: ArrayRef = Arc::new(StringViewArray::from_iter_values(vec!["x".repeat(1000); 100]));
        let rows = (0..100).map(|_| Some(vec![Some(1); 100]));
        let lists: ArrayRef = Arc::new(ListArray::from_iter_primitive::<Int64Type, _, _>(rows));
        for (column, about) in [(strings, 100_000), (lists, 80_000)] {
            let batch = RecordBatch::try_from_iter([("column", column)]).unwrap();
            let (whole, tenth) = (rows_bytes(&batch), rows_bytes(&batch.slice(30, 10)));
            assert!((about..about * 5 / 4).contains(&whole), "{whole}");
            assert!((about / 10..about / 8).contains(&tenth), "{tenth}");
        }
    }
}
