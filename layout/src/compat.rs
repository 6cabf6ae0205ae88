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
