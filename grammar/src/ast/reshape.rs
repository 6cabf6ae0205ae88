//! Queries whose columns depend on those of their table, or on its values.

use super::{Expr, Ident, SelectItem, TableFactor};
use crate::span::At;

/// `PIVOT`, `UNPIVOT` or `SUMMARIZE` of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reshape {
    /// The table.
    pub table: TableFactor,
    /// The operation.
    pub kind: ReshapeKind,
    /// The span in the text.
    pub at: At,
}

/// The operations of [`Reshape`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReshapeKind {
    /// `PIVOT t ON sample USING sum(n) GROUP BY gene`
    Pivot {
        /// The expressions whose values become columns; `x IN (…)` lists the values.
        on: Vec<Expr>,
        /// The aggregates; without any, the rows are counted.
        using: Vec<SelectItem>,
        /// The keys of the rows; without any, all other columns.
        group_by: Vec<SelectItem>,
    },
    /// `UNPIVOT t ON a, b INTO NAME sample VALUE n`
    Unpivot {
        /// The columns that become rows.
        on: Vec<SelectItem>,
        /// The names of the columns for their names and their values.
        into: Option<[Ident; 2]>,
    },
    /// `SUMMARIZE t`
    Summarize,
}
