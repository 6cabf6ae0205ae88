//! The keys of history, snapshots, archives and indexes of values.

use super::{SourceId, TableId, array};
use crate::LayoutError;

const HISTORY: u8 = 12;
const RETIRED: u8 = 13;
const SNAPSHOT: u8 = 14;
const ARCHIVE: u8 = 15;
const READER: u8 = 18;
const RESTORE: u8 = 19;
const VALUE_INDEX: u8 = 20;

/// The kinds of structures that are stored in pieces under a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Record {
    /// A [`HistoryEntry`](crate::history::HistoryEntry), under its catalog version.
    History,
    /// The [`Retired`](crate::history::Retired) sources that a catalog version removed, under that version.
    Retired,
    /// The catalog of a snapshot, under its version.
    Snapshot,
}

impl Record {
    const fn kind(self) -> u8 {
        match self {
            Self::History => HISTORY,
            Self::Retired => RETIRED,
            Self::Snapshot => SNAPSHOT,
        }
    }

    /// Returns the bytes with which the keys of a number's pieces begin.
    pub fn prefix(self, number: u64) -> Vec<u8> {
        [&[self.kind()][..], &number.to_be_bytes()].concat()
    }

    /// Returns the key of a piece.
    pub fn key(self, number: u64, piece: u16) -> Vec<u8> {
        [self.prefix(number), piece.to_be_bytes().to_vec()].concat()
    }

    /// Returns the number of a piece's key.
    ///
    /// # Errors
    ///
    /// If the key is of another form.
    pub fn number(self, key: &[u8]) -> Result<u64, LayoutError> {
        let number = key.strip_prefix(&[self.kind()]).and_then(|mut rest| array(&mut rest));
        number.map(u64::from_be_bytes).ok_or_else(|| LayoutError::CorruptKey(key.to_vec()))
    }
}

/// Returns the key of a source's [`ArchiveEntry`](crate::pack::ArchiveEntry).
pub fn archive_key(table: TableId, source: SourceId) -> Vec<u8> {
    [archives_prefix(table), source.0.to_be_bytes().to_vec()].concat()
}

/// Returns the bytes with which the keys of a table's archive entries begin.
pub fn archives_prefix(table: TableId) -> Vec<u8> {
    [&[ARCHIVE][..], &table.0.to_be_bytes()].concat()
}

/// Returns the bytes with which the keys of all archive entries begin.
pub fn all_archives_prefix() -> Vec<u8> {
    vec![ARCHIVE]
}

/// Returns the table and the source of an [`archive_key`].
///
/// # Errors
///
/// If the key is of another form.
pub fn archive_of_key(key: &[u8]) -> Result<(TableId, SourceId), LayoutError> {
    let ids = key.strip_prefix(&[ARCHIVE]).and_then(|mut rest| array(&mut rest).zip(array(&mut rest)));
    let (table, source) = ids.ok_or_else(|| LayoutError::CorruptKey(key.to_vec()))?;
    Ok((TableId(u32::from_be_bytes(table)), SourceId(u32::from_be_bytes(source))))
}

/// Returns the bytes with which the keys of all [indexes of values](crate::value_index) of a source begin.
pub fn value_indexes_prefix(table: TableId, source: SourceId) -> Vec<u8> {
    [&[VALUE_INDEX][..], &table.0.to_be_bytes(), &source.0.to_be_bytes()].concat()
}

/// Returns the key of the lease by which a process keeps the catalog version that is its value.
pub fn reader_key(process: u64) -> Vec<u8> {
    [readers_prefix(), process.to_be_bytes().to_vec()].concat()
}

/// Returns the bytes with which the keys of all readers' leases begin.
pub fn readers_prefix() -> Vec<u8> {
    vec![READER]
}

/// Returns the key whose value names the backup of an unfinished restore.
pub fn restore_key() -> Vec<u8> {
    vec![RESTORE]
}
