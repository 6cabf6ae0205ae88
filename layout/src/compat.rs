//! The names that earlier releases used, and the entry points that only their programs call.

use arrow_array::StringArray;

pub use crate::pack::BackupLineage as Standing;
use crate::{
    LayoutError,
    access::{Grant, Grantee},
    block::{BlockReader, Column, RowRanges},
};

impl BlockReader {
    /// The former name of [`BlockReader::strings`].
    #[deprecated(note = "renamed to `strings`")]
    pub fn texts(&self, column: Column, rows: &RowRanges) -> Result<StringArray, LayoutError> {
        self.strings(column, rows)
    }

    /// The former name of [`BlockReader::masked_bases`].
    #[deprecated(note = "renamed to `masked_bases`")]
    pub fn letters(&self, index: u16, rows: &RowRanges) -> Result<StringArray, LayoutError> {
        self.masked_bases(index, rows)
    }
}

impl Grant {
    /// The former name of [`Grant::grantee`].
    #[deprecated(note = "renamed to `grantee`")]
    pub fn holder(&self) -> (Grantee, Option<u64>) {
        self.grantee()
    }
}

impl RowRanges {
    /// The rows whose mask is true; the mask has one item a row.
    pub fn from_mask(mask: impl IntoIterator<Item = bool>) -> Self {
        let mask = Vec::from_iter(mask);
        let rows = mask.iter().enumerate().filter(|(_, is_selected)| **is_selected);
        Self::from_ranges(mask.len(), rows.map(|(row, _)| row..row + 1))
    }
}
