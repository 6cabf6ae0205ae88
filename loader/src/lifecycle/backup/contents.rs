//! The packs of a source, which are the identity of its content.
//!
//! BACKUP-1: a source is taken to be in a target only if its packs are, whose names are checksums of their content.
//! The values of a source never change, so the store notes its packs, and the next backup need not read it again.

use std::{collections::HashSet, sync::Arc};

use bytes::Bytes;
use genomdb_layout::{
    catalog::{SourceSummary, TableEntry},
    key::{Key, packs_key, packs_prefix},
    pack::{Backup, PackManifest, PackSummary, source_identity},
};
use genomdb_storage::{KeyRange, Storage, StorageError, WriteBatch};

use crate::{
    LoadError, Target,
    lifecycle::packs::{PackFiles, PackFolder, Packer, hexadecimal, split},
    read::stored::Stored,
};

pub(super) const PACKS: &str = "packs";
pub(super) const OLD_PACKS: &str = "sources";
const KEYS_PER_READ: usize = 1024;

/// Returns each source of a backup once: those of its tables, and then those that only snapshots have.
pub(super) fn sources(backup: &Backup) -> Vec<(&TableEntry, &SourceSummary)> {
    let (tables, mut seen) = (backup.catalogs().flat_map(|catalog| &catalog.tables), HashSet::new());
    let sources = tables.flat_map(|table| table.sources.iter().map(move |source| (&**table, source)));
    sources.filter(|(_, source)| seen.insert(source.id)).collect()
}

/// Lists the packs of a target's backups.
pub(super) fn pack_files(target: &Arc<Target>) -> Result<Arc<PackFiles>, StorageError> {
    let mut files = target.list(OLD_PACKS)?;
    files.sort_by(|one, other| one.name.cmp(&other.name));
    files.extend(target.list(PACKS)?);
    files.retain(|file| is_pack(&file.name));
    Ok(PackFiles::new(PackFolder { target: Arc::clone(target), path: PACKS.to_owned() }, files))
}

pub(super) fn is_pack(name: &str) -> bool {
    let (parent, file) = split(name);
    PackSummary::is_name(file) && (parent == PACKS || is_old_directory(parent))
}

pub(super) fn is_old_directory(path: &str) -> bool {
    matches!(split(path), (OLD_PACKS, identity) if hexadecimal(identity, 32).is_some())
}

/// Returns the directory of a source in a backup before layout 14.
pub(super) fn old_directory(table: &TableEntry, source: &SourceSummary) -> String {
    format!("{OLD_PACKS}/{:032x}", source_identity(table, source))
}

/// Returns the packs that a backup has of a source.
pub(super) fn saved(
    target: &Target,
    backup: &Backup,
    table: &TableEntry,
    source: &SourceSummary,
) -> Result<PackManifest, StorageError> {
    match backup.packs.get(&source.id) {
        Some(packs) => Ok(packs.clone()),
        None => {
            target.decode(&format!("{}/manifest", old_directory(table, source)), PackManifest::from_bytes)
        }
    }
}

/// Gives all values of a stored source to `sink`, in the order of its packs.
pub(crate) fn each_value(
    storage: &Storage,
    table: &TableEntry,
    source: &SourceSummary,
    sink: &mut dyn FnMut(Key, Bytes) -> Result<(), LoadError>,
) -> Result<(), LoadError> {
    let stored = Stored { storage: storage.clone(), table: table.id, source: source.id };
    stored.copy_blocks(table.kind, source, sink)?;
    stored.copy_index(table.kind, source, sink)
}

/// Returns the packs of each stored source, if a backup or a restore has noted them.
pub(super) fn noted(
    storage: &Storage,
    sources: &[(&TableEntry, &SourceSummary)],
) -> Result<Vec<Option<PackManifest>>, StorageError> {
    let mut noted = Vec::with_capacity(sources.len());
    for sources in sources.chunks(KEYS_PER_READ) {
        let keys =
            Vec::from_iter(sources.iter().map(|(table, source)| packs_key(table.id, source.id).into()));
        let stored = storage.batch_get_blocking(&keys)?.into_iter();
        noted.extend(stored.map(|stored| PackManifest::from_bytes(&stored?).ok()));
    }
    Ok(noted)
}

/// Notes the packs of a source; a directory that is read-only or full is read again by its next backup.
pub(super) fn note(storage: &Storage, table: &TableEntry, source: &SourceSummary, packs: &PackManifest) {
    let mut batch = WriteBatch::new();
    batch.put(packs_key(table.id, source.id), packs.to_bytes());
    if let Err(error) = storage.write_blocking(batch) {
        tracing::debug!(%error, "the packs of a source were not noted");
    }
}

/// Forgets the packs of all sources. After a recovery from an older catalog, their numbers are given out again. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn forget_packs(storage: &Storage) -> Result<(), StorageError> {
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange::prefix(packs_prefix()));
    storage.write_blocking(batch)
}

/// Tells whether a stored source has the content of packs.
pub(super) fn has_content(
    storage: &Storage,
    table: &TableEntry,
    source: &SourceSummary,
    packs: &PackManifest,
) -> Result<bool, LoadError> {
    let mut packer = Packer::default();
    if let Some(own) = noted(storage, &[(table, source)])?.pop().flatten() {
        packer.manifest = own;
    } else {
        each_value(storage, table, source, &mut |key, value| {
            packer.push(key, value);
            Ok(())
        })?;
        packer.end_pack();
    }
    Ok(packer.manifest.0.iter().map(|pack| pack.checksum).eq(packs.0.iter().map(|pack| pack.checksum)))
}
