//! The use of a query.

use datafusion::arrow::datatypes::FieldRef;

/// The use of a query, where it matters to its plan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Purpose {
    /// Its rows are returned.
    #[default]
    Rows,
    /// Its values are stored in these columns, by an INSERT or an UPDATE. The cells of its VALUES get their types, not a
    /// common type, in which `'007'` with `8` would be 7.
    Insert(Vec<Option<FieldRef>>),
    /// Its rows become a table, with the metadata of their columns.
    Table,
    /// Only the [meanings](crate::Meanings) of its names are wanted. No rows are read, and the plan cannot run.
    Meanings,
}
