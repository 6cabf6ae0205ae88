//! Moving the blocks of a source into packs, and back. The source keeps its id and its index, so that no catalog
//! version and no reader notices.
//!
//! ```text
//! archive     Uploading → packs written and read back → Uploaded → blocks deleted → Archived
//! unarchive   Restoring → blocks written → Restored → packs deleted → no entry
//! ```
//! ARCHIVE-1: each step begins by replacing the entry, and blocks are deleted only on the condition that it is unchanged.

mod relocate;
mod takeover;

use std::collections::BTreeSet;

use bytes::Bytes;
use genomdb_layout::{
    catalog::{Catalog, SourceSummary, TableEntry},
    key::archive_key,
    pack::{ArchiveEntry, ArchiveState},
};
use genomdb_storage::{StorageError, WriteBatch};

use crate::{
    CancelToken, Database, LoadError,
    archives::{
        DELETES_MAX, archives, directory_of, directory_to_write, entries,
        marker::{self, create_archive},
        new_entry, owner,
    },
    catalog::{
        database_id,
        names::{find_source, unknown_table},
    },
    clock::now_ms,
    history::write_reclaiming,
    packs::PackWriter,
    random::random,
};

pub use takeover::{clean_archives, note_directory, take_over_archive};

/// The bytes of one write that brings blocks back.
const WRITE_BYTES: u64 = 4 << 20;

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

/// Archives sources to a path or URL, also those that are archived elsewhere; returns how many were not there before.
/// Blocks.
///
/// # Errors
///
/// If the storage or the target fails; all rows stay readable, and the next call goes on.
pub fn archive(
    database: &Database,
    sources: &Sources,
    target: &str,
    cancel: &CancelToken,
) -> Result<u64, LoadError> {
    if crate::catalog::upgrade::is_held_back_now(database)? {
        return Err(crate::catalog::upgrade::refusal("archives"));
    }
    let catalog = crate::catalog::read_catalog(database)?;
    let (table, selected) = select(&catalog, sources)?;
    crate::expect_stored(table, "be archived")?;
    let source = sources.source.as_ref().and(selected.first()).map(|source| source.id);
    create_archive(database, target)?;
    let moved = relocate::relocate(database, (table.id, source), target, cancel)?;
    each(database, sources, cancel, |step| Ok(step.archive(target)? || moved.contains(&step.source.id)))
}

/// Returns a warning if another directory of the database uses an archive in which this one has packs. Blocks.
///
/// # Errors
///
/// If the storage or the target fails.
pub fn shared_archive_warning(database: &Database, target: &str) -> Result<Option<String>, StorageError> {
    let is_shared =
        entries::uses(database, target)? && owner::register(database, database_id(database), target)?;
    Ok(is_shared.then(|| owner::shared_warning(target)))
}

/// Brings archived sources back and deletes their packs; returns their number. Blocks.
///
/// # Errors
///
/// As [`archive`].
pub fn unarchive(database: &Database, sources: &Sources, cancel: &CancelToken) -> Result<u64, LoadError> {
    each(database, sources, cancel, |step| step.unarchive())
}

/// Archives the sources that have reached the age of their table's rule; returns their number. Blocks.
///
/// # Errors
///
/// As [`archive`].
pub fn apply_archive_rules(database: &Database, cancel: &CancelToken) -> Result<u64, LoadError> {
    let (catalog, mut count) = (crate::catalog::read_catalog(database)?, 0);
    for rule in &catalog.lifecycle.archive_rules {
        let Some(table) = catalog.tables.iter().find(|table| table.id == rule.table) else { continue };
        let entries = archives(database, table.id)?;
        let is_due = |source: &&SourceSummary| {
            source.loaded_at_ms.saturating_add(rule.after_ms) <= now_ms()
                && !source.is_linked()
                && entries.get(&source.id).is_none_or(is_pending)
        };
        for source in table.sources.iter().filter(is_due) {
            let sources = Sources {
                dataset: table.dataset.clone(),
                table: table.name.clone(),
                source: Some(source.name.clone()),
            };
            let target = entries.get(&source.id).map_or(&rule.target, |entry| &entry.target);
            count += each(database, &sources, cancel, |step| step.archive(target))?;
        }
    }
    Ok(count)
}

const fn is_pending(entry: &ArchiveEntry) -> bool {
    matches!(entry.state, ArchiveState::Uploading | ArchiveState::Uploaded)
}

/// Completes the archiving that has begun for sources of a table, unless another process takes that over. Blocks.
///
/// # Errors
///
/// As [`archive`].
pub fn finish_archiving(
    database: &Database,
    table: &TableEntry,
    cancel: &CancelToken,
) -> Result<(), LoadError> {
    let sources = Sources { dataset: table.dataset.clone(), table: table.name.clone(), source: None };
    if !archives(database, table.id)?.values().any(is_pending) {
        return Ok(());
    }
    let finish = |step: &mut Step<'_>| match step
        .entry()?
        .filter(is_pending)
        .map_or(Ok(false), |entry| step.archive(&entry.target))
    {
        Err(_) if step.is_taken_over()? => Ok(false),
        finished => finished,
    };
    each(database, &sources, cancel, finish).map(drop)
}

fn select<'a>(
    catalog: &'a Catalog,
    Sources { dataset, table, source }: &Sources,
) -> Result<(&'a TableEntry, &'a [SourceSummary]), LoadError> {
    let table = catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
    match source {
        Some(name) => Ok((table, std::slice::from_ref(find_source(catalog, dataset, &table.name, name)?.1))),
        None => Ok((table, &table.sources)),
    }
}

fn each(
    database: &Database,
    sources: &Sources,
    cancel: &CancelToken,
    run: impl Fn(&mut Step<'_>) -> Result<bool, LoadError>,
) -> Result<u64, LoadError> {
    // A source that is dropped meanwhile must not be erased before its keys are written.
    let (_pin, catalog) = database.pin_newest()?;
    let (table, sources) = select(&catalog, sources)?;
    let mut left = BTreeSet::new();
    let step = |source: &SourceSummary| {
        let key = Bytes::from(archive_key(table.id, source.id));
        let stored = database.batch_get_blocking(std::slice::from_ref(&key))?.pop().flatten();
        run(&mut Step { database, table, source, key, stored, cancel, left: &mut left }).map(u64::from)
    };
    let count = sources.iter().map(step).sum();
    left.iter().for_each(|target| owner::leave_if_unused(database, database_id(database), target));
    count
}

/// The move of one source.
struct Step<'a> {
    database: &'a Database,
    table: &'a TableEntry,
    source: &'a SourceSummary,
    key: Bytes,
    /// The entry as this process read or wrote it last.
    stored: Option<Bytes>,
    cancel: &'a CancelToken,
    /// The targets from which sources were brought back.
    left: &'a mut BTreeSet<String>,
}

impl Step<'_> {
    fn entry(&self) -> Result<Option<ArchiveEntry>, LoadError> {
        Ok(self.stored.as_deref().map(ArchiveEntry::from_bytes).transpose()?)
    }

    fn archive(&mut self, target: &str) -> Result<bool, LoadError> {
        let mut entry = match self.entry()? {
            Some(entry) if entry.target != target && entry.state.needs_packs() => {
                return Err(self.contended());
            }
            Some(entry) if entry.state == ArchiveState::Archived => return Ok(false),
            Some(entry) if entry.target == target && entry.state != ArchiveState::Restored => {
                // The packs of an interrupted move may be gone, and the blocks are about to be deleted.
                let directory = directory_of(self.database, &entry)?;
                let checked = entry.packs.0.iter().try_for_each(|pack| directory.check(pack));
                checked.map_err(|error| marker::explained(&directory.target, error))?;
                entry
            }
            Some(_) => self.unarchive().map(|_| new_entry(target))?,
            None => new_entry(target),
        };
        let stored = self.database.source(self.table.id, self.source.id);
        if entry.state == ArchiveState::Uploading {
            // For each source: the target may be unmounted during a long statement.
            let mut writer = PackWriter::new(
                directory_to_write(self.database, database_id(self.database), &entry)?.list()?,
                true,
            );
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
        let directory = marker::expect_marker(self.database, &entry.target)
            .and_then(|_| directory_of(self.database, &entry))?;
        if entry.state.needs_packs() {
            self.advance(&mut entry, ArchiveState::Restoring)?;
            let mut batch = WriteBatch::new();
            for pack in &entry.packs.0 {
                self.cancel.check()?;
                for (key, value) in directory.read(pack, (self.table.id, self.source.id))? {
                    if batch.put(key.to_bytes(), value).bytes() >= WRITE_BYTES {
                        write_reclaiming(self.database, std::mem::take(&mut batch))?;
                    }
                }
            }
            write_reclaiming(self.database, batch)?;
        }
        self.advance(&mut entry, ArchiveState::Restored)?;
        let mut batch = WriteBatch::new();
        owner::release(self.database, database_id(self.database), &entry.target, &[&entry], &mut batch)?;
        batch.delete(self.key.clone());
        self.write_if_own(batch)?;
        self.left.insert(entry.target);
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

    fn write_if_own(&self, batch: WriteBatch) -> Result<(), LoadError> {
        self.cancel.check()?;
        match entries::write_if_unchanged(self.database, (self.key.clone(), self.stored.clone()), batch)? {
            true => Ok(()),
            false => Err(self.contended()),
        }
    }

    fn is_taken_over(&self) -> Result<bool, StorageError> {
        Ok(self.database.block_on(self.database.get(self.key.clone()))? != self.stored)
    }

    fn contended(&self) -> LoadError {
        LoadError::refused(format!("another process is moving source '{}'", self.source.name))
    }
}
