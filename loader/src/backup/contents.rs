//! The packs of a source, which are the identity of its content.
//!
//! BACKUP-1: a source is taken to be in a target only if its packs are, whose names are checksums of their content.
//! The values of a source never change, so the store notes its packs, and the next backup need not read it again.

use std::{collections::HashSet, sync::Arc};

use bytes::Bytes;
use genomdb_layout::{
    block::cut,
    catalog::{SourceSummary, TableEntry},
    key::{Key, packs_key, packs_prefix},
    pack::{Backup, PackManifest, PackSummary, source_identity},
};
use genomdb_storage::{KeyRange, StorageError, WriteBatch};
use xxhash_rust::xxh3::xxh3_128;

use crate::{
    Database, LoadError, Target,
    packs::{PackDirectory, PackFiles, Packer, hexadecimal, split},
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
    Ok(PackFiles::new(PackDirectory { target: Arc::clone(target), path: PACKS.to_owned() }, files))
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

/// A stored source, as it goes into packs.
#[derive(Clone, Copy)]
pub(crate) struct Packed<'a> {
    pub(crate) table: &'a TableEntry,
    pub(crate) source: &'a SourceSummary,
    /// The entry that replaces the stored one.
    pub(crate) entry: Option<&'a Bytes>,
}

impl<'a> Packed<'a> {
    pub(crate) const fn whole(table: &'a TableEntry, source: &'a SourceSummary) -> Self {
        Self { table, source, entry: None }
    }

    /// Gives all values to `sink`, in the order of the packs.
    pub(crate) fn each_value(
        self,
        database: &Database,
        sink: &mut dyn FnMut(Key, Bytes) -> Result<(), LoadError>,
    ) -> Result<(), LoadError> {
        let Self { table, source, entry } = self;
        let stored = database.source(table.id, source.id);
        stored.copy_blocks(table.kind, source, sink)?;
        let Some(entry) = entry else { return stored.copy_index(table.kind, source, sink) };
        stored.copy_index(table.kind, &SourceSummary { entry_bytes: 0, ..source.clone() }, sink)?;
        source
            .entry_keys(table.id)
            .into_iter()
            .zip(cut(entry.clone()))
            .try_for_each(|(key, piece)| sink(key, piece))
    }

    fn key(self) -> Vec<u8> {
        let of_entry = self.entry.into_iter().flat_map(|entry| xxh3_128(entry).to_be_bytes());
        packs_key(self.table.id, self.source.id).into_iter().chain(of_entry).collect()
    }

    /// Notes the packs; a directory that is read-only or full is read again by its next backup.
    pub(super) fn note(self, database: &Database, packs: &PackManifest) {
        let mut batch = WriteBatch::new();
        batch.put(self.key(), packs.to_bytes());
        if let Err(error) = database.write_blocking(batch) {
            tracing::debug!(%error, "the packs of a source were not noted");
        }
    }
}

/// Returns the packs of each stored source, if a backup or a restore has noted them.
pub(super) fn noted(
    database: &Database,
    sources: &[Packed<'_>],
) -> Result<Vec<Option<PackManifest>>, StorageError> {
    let mut noted = Vec::with_capacity(sources.len());
    for sources in sources.chunks(KEYS_PER_READ) {
        let keys = Vec::from_iter(sources.iter().map(|source| source.key().into()));
        let stored = database.batch_get_blocking(&keys)?.into_iter();
        noted.extend(stored.map(|stored| PackManifest::from_bytes(&stored?).ok()));
    }
    Ok(noted)
}

/// Forgets the packs of all sources. After a recovery from an older catalog, their numbers are given out again. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn forget_packs(database: &Database) -> Result<(), StorageError> {
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange::prefix(packs_prefix()));
    database.write_blocking(batch)
}

/// Tells whether a stored source has the content of packs.
pub(super) fn has_content(
    database: &Database,
    table: &TableEntry,
    source: &SourceSummary,
    packs: &PackManifest,
) -> Result<bool, LoadError> {
    let (mut packer, source) = (Packer::default(), Packed::whole(table, source));
    if let Some(own) = noted(database, &[source])?.pop().flatten() {
        packer.manifest = own;
    } else {
        source.each_value(database, &mut |key, value| {
            packer.push(key, value);
            Ok(())
        })?;
        packer.end_pack();
    }
    Ok(packer.manifest.0.iter().map(|pack| pack.checksum).eq(packs.0.iter().map(|pack| pack.checksum)))
}
