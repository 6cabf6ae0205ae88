//! The ways in which new rows or records contradict their table.

use genomdb_layout::catalog::ContigConflict;

/// The columns of rows contradict their table's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ColumnMismatch {
    /// A column has another type.
    #[error("column `{column}` is of type {found}, in the table of type {known}")]
    Type {
        /// The column.
        column: String,
        /// The type in the rows.
        found: String,
        /// The type in the table.
        known: String,
    },
    /// At one position there are columns of different names.
    #[error("column {position} is named `{found}`, in the table `{known}`")]
    Name {
        /// The position, from 1.
        position: usize,
        /// The name in the rows.
        found: String,
        /// The name in the table.
        known: String,
    },
    /// The table has more columns.
    #[error("column `{column}` of type {known} is missing")]
    Missing {
        /// The first column that is missing.
        column: String,
        /// Its type.
        known: String,
    },
    /// The rows have more columns.
    #[error("the table has no column `{column}`, which is of type {found}")]
    Unknown {
        /// The first column that the table does not have.
        column: String,
        /// Its type.
        found: String,
    },
    /// A column has a NULL that the table does not allow.
    #[error("column `{column}` has a NULL, which the table does not allow there")]
    Null {
        /// The column.
        column: String,
    },
}

/// A file's contigs contradict its table's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ContigMismatch {
    /// A contig has another length, sequence or position in the file than in the table.
    #[error(transparent)]
    Conflict(#[from] ContigConflict),
    /// The same contig under two names, as `chr1` and `1`.
    #[error("the file calls `{file}` what the table calls `{table}`")]
    Spelling {
        /// The name in the file.
        file: String,
        /// The name in the table.
        table: String,
    },
    /// No contig in common.
    #[error(
        "the file and the table have no contig in common; the file's first is `{file}`, the table's `{table}`"
    )]
    Disjoint {
        /// The first contig of the file.
        file: String,
        /// The first contig of the table.
        table: String,
    },
}
