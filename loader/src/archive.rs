//! Moving the blocks of a source into packs, and back. The source keeps its id and its index, so that no catalog
//! version and no reader notices.
//!
//! ```text
//! archive     Uploading → packs written and read back → Uploaded → blocks deleted → Archived
//! unarchive   Restoring → blocks written → Restored → packs deleted → no entry
//! ```
//! ARCHIVE-1: each step begins by replacing the entry, and blocks are deleted only on the condition that it is unchanged.

mod direct;
mod tiered;

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
pub(crate) use direct::DirectUpload;
use genomdb_layout::{
    catalog::{SourceSummary, TableEntry},
    key::{SourceId, TableId, archive_key, archives_prefix},
    pack::{ArchiveEntry, ArchiveState, PackManifest},
};
use genomdb_storage::{
    Condition, KeyError, KeyRange, Outcome, ScanLimit, Storage, StorageError, Transaction, WriteBatch,
};
pub use tiered::TieredStore;

use crate::{
    CancelToken, LoadError, Target, VersionPin,
    drop::{find_source, unknown_table},
    history::write_reclaiming,
    lease::random,
    packs::{PackFolder, PackWriter, Tiers},
    publish::now_ms,
    stored::Stored,
};

/// The most keys that one transaction deletes.
const DELETES_MAX: usize = 1024;
/// The bytes of one write that brings blocks back.
const WRITE_BYTES: u64 = 4 << 20;

/// The file that tells a target from the empty directory of a volume that is not mounted.
const MARKER: &str = "archive/GENOMDB";
/// The last line of the marker once a process with keys has archived there.
const ENCRYPTED: &str = "They are encrypted.\n";

/// A table, or one source of it.
#[derive(Clone, Debug)]
pub struct Sources {
    /// The dataset.
    pub dataset: String,
    /// The table.
    pub table: String,
    /// The source; `None` for all.
    pub source: Option<String>,
}

/// Archives sources to a path or URL; returns how many were not archived before. Blocks.
///
/// # Errors
///
/// If the storage or the target fails; all rows stay readable, and the next call goes on.
pub fn archive(
    storage: &Storage,
    sources: &Sources,
    target: &str,
    cancel: &CancelToken,
) -> Result<u64, LoadError> {
    if crate::upgrade::is_held_back_now(storage)? {
        return Err(crate::upgrade::refusal("archives"));
    }
    create_archive(storage, target)?;
    each(storage, sources, cancel, |step| step.archive(target))
}

/// Makes a path or URL a target of archives. Blocks.
///
/// # Errors
///
/// If it cannot be written.
pub fn create_archive(storage: &Storage, target: &str) -> Result<(), StorageError> {
    let target = storage.companion::<Tiers>().target(storage, target)?;
    if let Ok(marker) = target.get(MARKER) {
        check_keys(&target, &marker)?;
    }
    let last_line = target.keys().map_or("", |_| ENCRYPTED);
    target.put_raw(MARKER, format!("This directory holds the only copy of archived rows.\n{last_line}"))
}

/// Keeps a client of a cluster that has no key from adding plain packs to an encrypted archive.
fn check_keys(target: &Target, marker: &[u8]) -> Result<(), StorageError> {
    if target.keys().is_none() && marker.ends_with(ENCRYPTED.as_bytes()) {
        return Err(StorageError::from_key_error(target.address(), KeyError::Missing));
    }
    Ok(())
}

/// Brings archived sources back and deletes their packs; returns their number. Blocks.
///
/// # Errors
///
/// As [`archive`].
pub fn unarchive(storage: &Storage, sources: &Sources, cancel: &CancelToken) -> Result<u64, LoadError> {
    each(storage, sources, cancel, |step| step.unarchive())
}

/// Archives the sources that have reached the age of their table's rule; returns their number. Blocks.
///
/// # Errors
///
/// As [`archive`].
pub fn apply_archive_rules(storage: &Storage, cancel: &CancelToken) -> Result<u64, LoadError> {
    let (catalog, mut count) = (crate::read_catalog(storage)?, 0);
    for rule in &catalog.lifecycle.archive_rules {
        let Some(table) = catalog.tables.iter().find(|table| table.id == rule.table) else { continue };
        let entries = archives(storage, table.id)?;
        let is_due = |source: &&SourceSummary| {
            let is_pending = |entry: &ArchiveEntry| {
                matches!(entry.state, ArchiveState::Uploading | ArchiveState::Uploaded)
            };
            source.loaded_at_ms.saturating_add(rule.after_ms) <= now_ms()
                && entries.get(&source.id).is_none_or(is_pending)
        };
        for source in table.sources.iter().filter(is_due) {
            let sources = Sources {
                dataset: table.dataset.clone(),
                table: table.name.clone(),
                source: Some(source.name.clone()),
            };
            let target = entries.get(&source.id).map_or(&rule.target, |entry| &entry.target);
            count += each(storage, &sources, cancel, |step| step.archive(target))?;
        }
    }
    Ok(count)
}

/// Returns the archive entries of a table, by source; also those of dropped sources. Blocks.
///
/// # Errors
///
/// If the storage fails, or an entry is damaged.
pub fn archives(storage: &Storage, table: TableId) -> Result<HashMap<SourceId, ArchiveEntry>, LoadError> {
    let (mut next, mut found) = (Some(KeyRange::prefix(archives_prefix(table))), HashMap::new());
    while let Some(range) = next {
        let page = storage.scan_blocking(&range, ScanLimit::default())?;
        for (key, value) in page.entries {
            let source = key.last_chunk().copied().map_or(0, u32::from_be_bytes);
            found.insert(SourceId(source), ArchiveEntry::from_bytes(&value)?);
        }
        next = page.next;
    }
    Ok(found)
}

/// Deletes the packs and the entries of sources that are being erased; returns those whose target failed.
pub(crate) fn discard(
    storage: &Storage,
    table: TableId,
    sources: &[SourceId],
) -> Result<Vec<(SourceId, StorageError)>, LoadError> {
    let keys: Vec<Bytes> = sources.iter().map(|source| archive_key(table, *source).into()).collect();
    let (mut failed, mut batch) = (Vec::new(), WriteBatch::new());
    for ((source, key), value) in sources.iter().zip(&keys).zip(storage.batch_get_blocking(&keys)?) {
        let Some(value) = value else { continue };
        match folder_to_change(storage, &ArchiveEntry::from_bytes(&value)?).and_then(|folder| folder.clear())
        {
            Ok(()) => drop(batch.delete(key.clone())),
            Err(error) => failed.push((*source, error)),
        }
    }
    storage.write_blocking(batch)?;
    Ok(failed)
}

fn folder_of(storage: &Storage, entry: &ArchiveEntry) -> Result<PackFolder, StorageError> {
    Ok(PackFolder {
        target: storage.companion::<Tiers>().target(storage, &entry.target)?,
        path: entry.path(),
    })
}

/// Returns the folder of an entry if its target is there: in an absent one, writes and deletes would seem to succeed.
fn folder_to_change(storage: &Storage, entry: &ArchiveEntry) -> Result<PackFolder, StorageError> {
    let folder = folder_of(storage, entry)?;
    check_keys(&folder.target, &folder.target.get(MARKER)?).map(|()| folder)
}

fn new_entry(target: &str) -> ArchiveEntry {
    let (target, packs) = (target.to_owned(), PackManifest::default());
    ArchiveEntry { target, directory: random(), token: 0, state: ArchiveState::Uploading, packs }
}

fn each(
    storage: &Storage,
    Sources { dataset, table, source }: &Sources,
    cancel: &CancelToken,
    run: impl Fn(&mut Step<'_>) -> Result<bool, LoadError>,
) -> Result<u64, LoadError> {
    // A source that is dropped meanwhile must not be erased before its keys are written.
    let (_pin, catalog) = VersionPin::newest(storage)?;
    let table = catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
    let sources = match source {
        Some(name) => std::slice::from_ref(find_source(&catalog, dataset, &table.name, name)?.1),
        None => &table.sources,
    };
    let step = |source: &SourceSummary| {
        let key = Bytes::from(archive_key(table.id, source.id));
        let stored = storage.batch_get_blocking(std::slice::from_ref(&key))?.pop().flatten();
        run(&mut Step { storage, table, source, key, stored, cancel }).map(u64::from)
    };
    sources.iter().map(step).sum()
}

/// The move of one source.
struct Step<'a> {
    storage: &'a Storage,
    table: &'a TableEntry,
    source: &'a SourceSummary,
    key: Bytes,
    /// The entry as this process read or wrote it last.
    stored: Option<Bytes>,
    cancel: &'a CancelToken,
}

impl Step<'_> {
    fn entry(&self) -> Result<Option<ArchiveEntry>, LoadError> {
        Ok(self.stored.as_deref().map(ArchiveEntry::from_bytes).transpose()?)
    }

    fn archive(&mut self, target: &str) -> Result<bool, LoadError> {
        let mut entry = match self.entry()? {
            Some(entry) if entry.target != target && entry.state.needs_packs() => {
                let (name, other) = (&self.source.name, entry.target);
                return Err(LoadError::refused(format!(
                    "source '{name}' is archived in {other}; UNARCHIVE it first"
                )));
            }
            Some(entry) if entry.state == ArchiveState::Archived => return Ok(false),
            Some(entry) if entry.target == target && entry.state != ArchiveState::Restored => entry,
            Some(_) => self.unarchive().map(|_| new_entry(target))?,
            None => new_entry(target),
        };
        let stored = Stored { storage: self.storage.clone(), table: self.table.id, source: self.source.id };
        if entry.state == ArchiveState::Uploading {
            let mut writer = PackWriter::begin(folder_to_change(self.storage, &entry)?, true)?;
            self.advance(&mut entry, ArchiveState::Uploading)?;
            stored.copy_blocks(self.table.kind, self.source, &mut |key, value| {
                self.cancel.check()?;
                Ok(writer.push(key, value)?)
            })?;
            entry.packs = writer.finish()?.0;
        }
        self.advance(&mut entry, ArchiveState::Uploaded)?;
        let mut batch = WriteBatch::new();
        stored.each_block(self.table.kind, self.source, &mut |block| {
            stored.keys_of(&block).for_each(|key| _ = batch.delete(key.to_bytes()));
            if batch.operations().len() < DELETES_MAX {
                Ok(())
            } else {
                self.write_if_own(std::mem::take(&mut batch))
            }
        })?;
        self.write_if_own(batch)?;
        self.advance(&mut entry, ArchiveState::Archived).map(|()| true)
    }

    fn unarchive(&mut self) -> Result<bool, LoadError> {
        let Some(mut entry) = self.entry()? else { return Ok(false) };
        let folder = folder_to_change(self.storage, &entry)?;
        if entry.state.needs_packs() {
            self.advance(&mut entry, ArchiveState::Restoring)?;
            let mut batch = WriteBatch::new();
            for pack in &entry.packs.0 {
                self.cancel.check()?;
                for (key, value) in folder.read(pack, (self.table.id, self.source.id))? {
                    if batch.put(key.to_bytes(), value).bytes() >= WRITE_BYTES {
                        write_reclaiming(self.storage, std::mem::take(&mut batch))?;
                    }
                }
            }
            write_reclaiming(self.storage, batch)?;
        }
        self.advance(&mut entry, ArchiveState::Restored)?;
        folder.clear()?;
        let mut batch = WriteBatch::new();
        batch.delete(self.key.clone());
        self.write_if_own(batch)?;
        self.stored = None;
        Ok(true)
    }

    fn advance(&mut self, entry: &mut ArchiveEntry, state: ArchiveState) -> Result<(), LoadError> {
        (entry.state, entry.token) = (state, random());
        let (value, mut batch) = (Bytes::from(entry.to_bytes()), WriteBatch::new());
        batch.put(self.key.clone(), value.clone());
        self.write_if_own(batch)?;
        self.stored = Some(value);
        Ok(())
    }

    /// Writes if no other process has changed the entry; also to a full disk, which archiving frees.
    fn write_if_own(&self, mut batch: WriteBatch) -> Result<(), LoadError> {
        self.cancel.check()?;
        batch.for_deleting();
        let key = self.key.clone();
        let condition =
            self.stored.clone().map_or(Condition::Absent(key.clone()), |value| Condition::Equals(key, value));
        match self.storage.transact_blocking(Transaction { conditions: vec![condition], batch })? {
            Outcome::Committed => Ok(()),
            Outcome::ConditionFailed { .. } => {
                Err(LoadError::refused(format!("another process is moving source '{}'", self.source.name)))
            }
        }
    }
}

/// Lets a store reach archives in object stores, and cache their segments in a folder.
pub fn configure_archives(storage: &Storage, open_url: crate::OpenUrl, cache: Option<std::path::PathBuf>) {
    let tiers: Arc<Tiers> = storage.companion();
    tiers.configure(open_url, cache, storage.config().disk.keys());
}
