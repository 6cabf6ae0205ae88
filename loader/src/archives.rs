//! The archives that a database uses: the entries of its archived sources, the markers of targets, and their owners.

pub(crate) mod entries;
pub(crate) mod marker;
pub(crate) mod owner;

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use genomdb_layout::{
    key::{SourceId, TableId, all_archives_prefix, archive_key, archive_of_key, archives_prefix},
    pack::{ArchiveEntry, ArchiveState, PackManifest},
};
use genomdb_storage::{StorageError, WriteBatch};

use crate::{LoadError, TieredStorage, packs::PackDirectory, pages::values_with_prefix, random::random};

pub use marker::{create_archive, expect_archive};

/// The most keys that one transaction deletes.
pub(crate) const DELETES_MAX: usize = 1024;

/// Lets a store reach archives in object stores, and cache their segments in a directory.
pub fn configure_archives(
    storage: &TieredStorage,
    open_url: crate::OpenUrl,
    cache: Option<std::path::PathBuf>,
) {
    storage.tiers.configure(open_url, cache, storage.config().disk.keys());
}

/// Returns the archive entries of a table, by source; also those of dropped sources. Blocks.
///
/// # Errors
///
/// If the storage fails, or an entry is damaged.
pub fn archives(
    storage: &TieredStorage,
    table: TableId,
) -> Result<HashMap<SourceId, ArchiveEntry>, LoadError> {
    by_source(storage, archives_prefix(table))
}

/// As [`archives`], of all tables.
pub(crate) fn all_archives(storage: &TieredStorage) -> Result<HashMap<SourceId, ArchiveEntry>, LoadError> {
    by_source(storage, all_archives_prefix())
}

fn by_source(storage: &TieredStorage, prefix: Vec<u8>) -> Result<HashMap<SourceId, ArchiveEntry>, LoadError> {
    let read =
        |(key, value): (Bytes, Bytes)| Ok((archive_of_key(&key)?.1, ArchiveEntry::from_bytes(&value)?));
    values_with_prefix(storage, prefix).map(|found| read(found?)).collect()
}

/// Gives up the packs and the entries of sources that are being erased; returns those whose target failed.
pub(crate) fn discard(
    storage: &TieredStorage,
    database: u64,
    table: TableId,
    sources: &[SourceId],
) -> Result<Vec<(SourceId, StorageError)>, LoadError> {
    let keys: Vec<Bytes> = sources.iter().map(|source| archive_key(table, *source).into()).collect();
    let (mut failed, mut by_target) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
    for (source, value) in sources.iter().zip(storage.batch_get_blocking(&keys)?) {
        if let Some(entry) = value.as_deref().map(ArchiveEntry::from_bytes).transpose()? {
            by_target.entry(entry.target.clone()).or_default().push((*source, entry));
        }
    }
    for (target, archived) in &by_target {
        for archived in archived.chunks(DELETES_MAX) {
            let (entries, mut batch) =
                (Vec::from_iter(archived.iter().map(|(_, entry)| entry)), WriteBatch::new());
            if let Err(error) = owner::release(storage, database, target, &entries, &mut batch) {
                failed.extend(archived.iter().map(|(source, _)| (*source, error.clone())));
                continue;
            }
            archived.iter().for_each(|(source, _)| _ = batch.delete(archive_key(table, *source)));
            storage.write_blocking(batch)?;
        }
        owner::leave_if_unused(storage, database, target);
    }
    Ok(failed)
}

pub(crate) fn directory_of(
    storage: &TieredStorage,
    entry: &ArchiveEntry,
) -> Result<PackDirectory, StorageError> {
    Ok(PackDirectory { target: marker::open(storage, &entry.target)?, path: entry.path() })
}

/// Returns the directory of an entry, once its target has passed the checks and knows this writer.
pub(crate) fn directory_to_write(
    storage: &TieredStorage,
    database: u64,
    entry: &ArchiveEntry,
) -> Result<PackDirectory, StorageError> {
    marker::check_writable(storage, &entry.target)?;
    owner::register(storage, database, &entry.target)?;
    directory_of(storage, entry)
}

pub(crate) fn new_entry(target: &str) -> ArchiveEntry {
    let (target, packs) = (target.to_owned(), PackManifest::default());
    ArchiveEntry { target, directory: random(), token: 0, state: ArchiveState::Uploading, packs }
}
