//! Reads the archive entries of a store.

use std::{collections::BTreeSet, iter};

use bytes::Bytes;
use genomdb_layout::{
    LayoutError,
    key::{all_archives_prefix, leftovers_prefix},
    pack::ArchiveEntry,
};
use genomdb_storage::{KeyRange, ScanLimit, Storage, StorageError};

/// An entry, with its key and its stored bytes.
pub(super) struct Found {
    pub(super) key: Bytes,
    pub(super) stored: Bytes,
    pub(super) entry: ArchiveEntry,
}

/// Reads keys with a prefix page by page.
fn pages(
    storage: &Storage,
    prefix: Vec<u8>,
) -> impl Iterator<Item = Result<Vec<(Bytes, Bytes)>, StorageError>> {
    let mut next = Some(KeyRange::prefix(prefix));
    iter::from_fn(move || {
        let page = storage.scan_blocking(&next.take()?, ScanLimit::default());
        Some(page.map(|page| {
            next = page.next;
            page.entries
        }))
    })
}

pub(super) fn values(storage: &Storage, prefix: Vec<u8>) -> Result<Vec<(Bytes, Bytes)>, StorageError> {
    Ok(pages(storage, prefix).collect::<Result<Vec<_>, _>>()?.concat())
}

/// Tells whether a target is among the [`targets`].
pub(super) fn uses(storage: &Storage, target: &str) -> Result<bool, StorageError> {
    for page in pages(storage, all_archives_prefix()).chain(pages(storage, leftovers_prefix())) {
        for (_, stored) in page? {
            if ArchiveEntry::from_bytes(&stored).map_err(unreadable)?.target == target {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

pub(super) fn scan(storage: &Storage, prefix: Vec<u8>) -> Result<Vec<Found>, StorageError> {
    let read = |(key, stored): (Bytes, Bytes)| {
        Ok(Found { entry: ArchiveEntry::from_bytes(&stored).map_err(unreadable)?, key, stored })
    };
    values(storage, prefix)?.into_iter().map(read).collect()
}

/// Returns the targets in which the database has packs, also such that it has still to delete.
pub(super) fn targets(storage: &Storage) -> Result<BTreeSet<String>, StorageError> {
    let entries = scan(storage, all_archives_prefix())?.into_iter().chain(scan(storage, leftovers_prefix())?);
    Ok(entries.map(|found| found.entry.target).collect())
}

pub(super) fn unreadable(error: LayoutError) -> StorageError {
    StorageError::Refused { reason: error.to_string().into() }
}
