//! The options of CSV and TSV.

/// The options for a file of CSV or TSV; each that is `None` follows from the format.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Dialect {
    /// Whether the first line has the names of the columns.
    pub(crate) header: Option<bool>,
    /// The byte between cells.
    pub(crate) delimiter: Option<u8>,
    /// The text of NULL.
    pub(crate) null: Option<String>,
}
