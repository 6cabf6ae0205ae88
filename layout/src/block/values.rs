//! Columns of the table's schema: arrays of any Arrow type.

use arrow_array::{Array, ArrayRef, BooleanArray, StringArray};
use arrow_buffer::BooleanBufferBuilder;
use arrow_schema::Field;
use arrow_select::filter::filter;
use genomdb_genome::masked;

use super::{BlockReader, Column, RowRanges};
use crate::{
    LayoutError,
    cursor::Cursor,
    page::{Encoding, blob},
    rows::{CHUNK_BYTES_MAX, decode_array, typed},
};

impl BlockReader {
    /// Returns a string of each row, by its index among the strings; NULL where it is empty.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn text(&self, index: u16, rows: &RowRanges) -> Result<StringArray, LayoutError> {
        self.strings(Column::Value(index), rows)
    }

    /// Returns bases that [`masked::put`] stored as a string.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn masked_bases(&self, index: u16, rows: &RowRanges) -> Result<StringArray, LayoutError> {
        let stored = self.text(index, rows)?;
        let bases = stored.iter().map(|stored| masked::decode(stored.unwrap_or_default()).map(Some));
        let bases: Option<StringArray> = bases.collect();
        bases.ok_or_else(|| self.corrupt(Column::Value(index), "the case of its bases does not fit them"))
    }

    /// Returns a column of the table's schema; `index` and `field` are those that it has there.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn value(&self, index: u16, field: &Field, rows: &RowRanges) -> Result<ArrayRef, LayoutError> {
        let (column, total) = (Column::Value(index), self.rows());
        let array = self.decode_column(column, |encoding, cursor| match encoding {
            Encoding::Typed => typed::decode(cursor, field.data_type(), rows),
            Encoding::Array => {
                let plain = blob::decode(cursor, CHUNK_BYTES_MAX)?;
                decode_array(Cursor::new("array", &plain), field.data_type(), total)
            }
            _ => Err(cursor.corrupt("its encoding is not that of an array")),
        })?;
        if !field.is_nullable() && array.null_count() > 0 {
            return Err(
                self.corrupt(column, format_args!("`{}` has a NULL, and may have none", field.name()))
            );
        }
        if array.len() == rows.len() {
            return Ok(array);
        }
        let mut mask = BooleanBufferBuilder::new(total);
        for range in rows.ranges() {
            mask.append_n(range.start - mask.len(), false);
            mask.append_n(range.len(), true);
        }
        mask.append_n(total - mask.len(), false);
        let mask = BooleanArray::new(mask.finish(), None);
        filter(&array, &mask).map_err(|error| self.corrupt(column, error))
    }
}
