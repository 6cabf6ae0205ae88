//! The parts of statements about history, archives and indexes.

use super::{Ident, Name, Text};

/// The version of the database that `AS OF` names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Moment {
    /// `VERSION 12`
    Version(u64),
    /// `TIMESTAMP '2026-01-31 12:00'`
    Timestamp(String),
    /// `SNAPSHOT freeze_1`; a name without quotes is in lower case.
    Snapshot(String),
}

/// `CREATE INDEX IF NOT EXISTS cells ON reads (tags.CB)`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CreateIndex {
    /// Whether the index may exist.
    pub if_not_exists: bool,
    /// Its name, if the statement gives one.
    pub name: Option<Ident>,
    /// The table.
    pub table: Name,
    /// The column.
    pub column: Ident,
    /// The tag, field or attribute within the column, in its own case.
    pub field: Option<Text>,
}

/// `TABLE t`, or `SOURCE 'a.bam' FROM t`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableOrSource {
    /// The table.
    pub table: Name,
    /// The source; `None` for the whole table.
    pub source: Option<Text>,
}
