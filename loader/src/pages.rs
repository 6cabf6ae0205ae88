//! Reads a range of keys page by page.

use std::iter;

use bytes::Bytes;
use genomdb_storage::{KeyRange, ScanLimit, ScanPage, Storage, StorageError};

/// Returns the entries of each page of a scan, with the range that the page covers.
pub(crate) fn pages<E>(
    keys: KeyRange,
    scan: impl Fn(KeyRange) -> Result<ScanPage<E>, StorageError>,
) -> impl Iterator<Item = Result<(KeyRange, Vec<E>), StorageError>> {
    let mut next = Some(keys);
    iter::from_fn(move || {
        let keys = next.take()?;
        Some(scan(keys.clone()).map(|page| {
            let end = page.next.as_ref().map_or(keys.end, |next| Some(next.start.clone()));
            next = page.next;
            (KeyRange { start: keys.start, end }, page.entries)
        }))
    })
}

/// Returns the keys that have a prefix, with their values. Blocks.
pub fn values_with_prefix(
    storage: &Storage,
    prefix: Vec<u8>,
) -> impl Iterator<Item = Result<(Bytes, Bytes), StorageError>> {
    let scan = |keys| storage.scan_blocking(&keys, ScanLimit::default());
    pages(KeyRange::prefix(prefix), scan).flat_map(|page| match page {
        Ok((_, entries)) => entries.into_iter().map(Ok).collect(),
        Err(error) => vec![Err(error)],
    })
}
