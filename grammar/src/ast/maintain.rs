//! Statements about history, erasure, samples, archives and indexes, and the moments of the history.

use super::{AccessControl, Ident, Name, Text};
use crate::span::At;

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

/// A statement that changes how long data is kept, where, or for whom.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Maintain {
    /// The action.
    pub kind: MaintainKind,
    /// The place in the text.
    pub at: At,
}

/// The actions of [`Maintain`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MaintainKind {
    /// `VACUUM`
    Vacuum,
    /// `UNDROP TABLE t`, `UNDROP SOURCE 'a.bam' FROM t`
    Undrop(TableOrSource),
    /// `UNDROP VIEW v`
    UndropView(Name),
    /// `CREATE SNAPSHOT name`; with `IF NOT EXISTS`.
    CreateSnapshot(Text, bool),
    /// `DROP SNAPSHOT name`; with `IF EXISTS`.
    DropSnapshot(Text, bool),
    /// `ALTER DATABASE SET retention = '7d'`
    SetRetention(Text),
    /// `ARCHIVE TABLE t TO 's3://bucket/cold' AFTER '30d'`
    Archive {
        /// The data to move.
        what: TableOrSource,
        /// The path or URL.
        target: Text,
        /// The age from which sources are moved, also those of later loads.
        after: Option<Text>,
    },
    /// `UNARCHIVE TABLE t`
    Unarchive(TableOrSource),
    /// `DROP SAMPLE 'a', 'b' FROM t KEEP ALLELES`
    DropSamples {
        /// The samples.
        samples: Vec<Text>,
        /// Their table.
        table: Name,
        /// Whether the alleles stay that only these samples have.
        keeps_alleles: bool,
    },
    /// `ALTER TABLE t RENAME SAMPLE 'a' TO 'b', 'c' TO 'd'`
    RenameSamples(Name, Vec<[Text; 2]>),
    /// `ALTER TABLE t RENAME TO u`, also of a view or a reference.
    Rename(Name, Ident),
    /// `CREATE INDEX ON reads (qname)`
    CreateIndex(CreateIndex),
    /// `DROP INDEX name`; with `IF EXISTS`.
    DropIndex(Name, bool),
    /// `GRANT …`, and the statements of users, tenants and quotas.
    Access(AccessControl),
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
