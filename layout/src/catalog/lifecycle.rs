//! The parts of a catalog that govern how long data is retained, where, and for whom.

use std::sync::Arc;

use super::{
    Attachment,
    codec::{put_list, read_list, read_text},
    people::People,
};
use crate::{
    LayoutError,
    access::Policy,
    cursor::{Cursor, put_bytes, put_varint},
    envelope::WITH_PUBLICATIONS,
    key::TableId,
    value_index::ValueIndex,
};

/// The retention of a new database: one day.
const RETENTION_MS: u64 = 24 * 60 * 60 * 1000;

/// The first layout with indexes of values.
const FIRST_WITH_INDEXES: u16 = 12;
/// The first layout with users.
const FIRST_WITH_POLICY: u16 = 13;

/// The retained history, the snapshots, and the rules for archiving and indexing sources. Times are in ms since 1970.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Lifecycle {
    /// A random number that distinguishes the backups of databases; 0 before the first change.
    pub database: u64,
    /// The oldest version that can be read.
    pub oldest: u64,
    /// The time from which on all versions can be read; `u64::MAX` before the first change of an older layout.
    pub oldest_ms: u64,
    /// The time of the last change; it never decreases.
    pub changed_ms: u64,
    /// The time for which a version is retained after the next one has replaced it.
    pub retention_ms: u64,
    /// The snapshots, in order of their creation.
    pub snapshots: Vec<SnapshotEntry>,
    /// The tables whose sources are archived by age.
    pub archive_rules: Vec<ArchiveRule>,
    /// The indexes of `CREATE INDEX`, in order of their creation.
    pub value_indexes: Vec<ValueIndex>,
    /// The users, their grants and their quotas.
    pub policy: Arc<Policy>,
    /// The attached datasets, in order of their attachment.
    pub attachments: Vec<Attachment>,
    /// The identities of the samples, which are stored in the pages.
    #[doc(hidden)]
    pub people: Arc<People>,
}

/// A named version, which is retained until it is dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotEntry {
    /// The name.
    pub name: String,
    /// The version.
    pub version: u64,
    /// The time of its creation.
    pub created_ms: u64,
}

/// A table whose sources are archived when they reach an age.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveRule {
    /// The table.
    pub table: TableId,
    /// The path or URL of the archive.
    pub target: String,
    /// The age; with 0, loads write straight into the archive.
    pub after_ms: u64,
}

impl Default for Lifecycle {
    fn default() -> Self {
        let (snapshots, archive_rules) = (Vec::new(), Vec::new());
        Self {
            database: 0,
            oldest: 0,
            oldest_ms: 0,
            changed_ms: 0,
            retention_ms: RETENTION_MS,
            snapshots,
            archive_rules,
            value_indexes: Vec::new(),
            policy: Arc::default(),
            attachments: Vec::new(),
            people: Arc::default(),
        }
    }
}

impl Lifecycle {
    /// Returns that of a catalog which a layout before 10 stored, without history.
    pub(super) fn beginning_at(version: u64) -> Self {
        Self { oldest: version, oldest_ms: u64::MAX, ..Self::default() }
    }

    pub(super) fn put(&self, out: &mut Vec<u8>, version: u16) {
        for number in [self.database, self.oldest, self.oldest_ms, self.changed_ms, self.retention_ms] {
            put_varint(out, number);
        }
        put_list(out, &self.snapshots, |out, snapshot| {
            put_bytes(out, snapshot.name.as_bytes());
            put_varint(out, snapshot.version);
            put_varint(out, snapshot.created_ms);
        });
        put_list(out, &self.archive_rules, |out, rule| {
            put_varint(out, rule.table.0.into());
            put_bytes(out, rule.target.as_bytes());
            put_varint(out, rule.after_ms);
        });
        put_list(out, &self.value_indexes, |out, index| {
            put_varint(out, index.table.0.into());
            put_bytes(out, index.name.as_bytes());
            put_bytes(out, index.column.as_bytes());
            put_list(out, index.field.as_slice(), |out, field| put_bytes(out, field.as_bytes()));
        });
        self.policy.put(out, version);
        if version >= WITH_PUBLICATIONS {
            put_list(out, &self.attachments, |out, attachment| attachment.put(out));
        }
    }

    pub(super) fn read(cursor: &mut Cursor<'_>, version: u16) -> Result<Self, LayoutError> {
        Ok(Self {
            database: cursor.varint()?,
            oldest: cursor.varint()?,
            oldest_ms: cursor.varint()?,
            changed_ms: cursor.varint()?,
            retention_ms: cursor.varint()?,
            snapshots: read_list(cursor, |cursor| {
                Ok(SnapshotEntry {
                    name: read_text(cursor)?,
                    version: cursor.varint()?,
                    created_ms: cursor.varint()?,
                })
            })?,
            archive_rules: read_list(cursor, |cursor| {
                let table = TableId(cursor.number(u32::MAX)?);
                Ok(ArchiveRule { table, target: read_text(cursor)?, after_ms: cursor.varint()? })
            })?,
            value_indexes: match version {
                FIRST_WITH_INDEXES.. => read_list(cursor, |cursor| {
                    let (table, name) = (TableId(cursor.number(u32::MAX)?), read_text(cursor)?);
                    Ok(ValueIndex {
                        table,
                        name,
                        column: read_text(cursor)?,
                        field: read_list(cursor, read_text)?.pop(),
                    })
                })?,
                _ => Vec::new(),
            },
            policy: if version >= FIRST_WITH_POLICY {
                Policy::read(cursor, version)?.into()
            } else {
                Arc::default()
            },
            attachments: match version {
                WITH_PUBLICATIONS.. => read_list(cursor, Attachment::read)?,
                _ => Vec::new(),
            },
            people: Arc::default(),
        })
    }
}
