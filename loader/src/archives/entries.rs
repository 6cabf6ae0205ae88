//! Reads and replaces the archive entries of a store.

use std::collections::BTreeSet;

use bytes::Bytes;
use genomdb_layout::{
    LayoutError,
    key::{all_archives_prefix, leftovers_prefix},
    pack::ArchiveEntry,
};
use genomdb_storage::{Condition, Outcome, Storage, StorageError, Transaction, WriteBatch};

use crate::pages::values_with_prefix;

/// An entry, with its key and its stored bytes.
pub(crate) struct StoredEntry {
    pub(crate) key: Bytes,
    pub(crate) stored: Bytes,
    pub(crate) entry: ArchiveEntry,
}

/// Tells whether a target is among the [`targets`].
pub(crate) fn uses(storage: &Storage, target: &str) -> Result<bool, StorageError> {
    let prefixes = [all_archives_prefix(), leftovers_prefix()].into_iter();
    for found in prefixes.flat_map(|prefix| values_with_prefix(storage, prefix)) {
        if ArchiveEntry::from_bytes(&found?.1).map_err(unreadable)?.target == target {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Writes unless another process has changed an entry from `stored` (ARCHIVE-1); returns whether it wrote. A full disk
/// takes this write, since archiving frees it.
pub(crate) fn write_if_unchanged(
    storage: &Storage,
    (key, stored): (Bytes, Option<Bytes>),
    mut batch: WriteBatch,
) -> Result<bool, StorageError> {
    batch.for_deleting();
    let condition = match stored {
        Some(value) => Condition::Equals(key, value),
        None => Condition::Absent(key),
    };
    Ok(storage.transact_blocking(Transaction { conditions: vec![condition], batch })? == Outcome::Committed)
}

pub(crate) fn scan(storage: &Storage, prefix: Vec<u8>) -> Result<Vec<StoredEntry>, StorageError> {
    let read = |(key, stored): (Bytes, Bytes)| {
        Ok(StoredEntry { entry: ArchiveEntry::from_bytes(&stored).map_err(unreadable)?, key, stored })
    };
    values_with_prefix(storage, prefix).map(|found| read(found?)).collect()
}

/// Returns the targets in which the database has packs, also such that it has still to delete.
pub(crate) fn targets(storage: &Storage) -> Result<BTreeSet<String>, StorageError> {
    let entries = scan(storage, all_archives_prefix())?.into_iter().chain(scan(storage, leftovers_prefix())?);
    Ok(entries.map(|found| found.entry.target).collect())
}

pub(crate) fn unreadable(error: LayoutError) -> StorageError {
    StorageError::Refused { reason: error.to_string().into() }
}
