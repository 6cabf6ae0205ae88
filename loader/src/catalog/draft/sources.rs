//! The sources that a draft has written, with the leases and journals that they keep until its end.

use std::collections::{BTreeMap, HashSet};

use bytes::Bytes;
use genomdb_layout::{
    catalog::{Catalog, JournalEntry},
    key::{Key, SourceId, TableId, archive_key, archive_of_key},
    pack::ArchiveEntry,
};
use genomdb_storage::{Operation, Outcome, StorageError, Transaction, WriteBatch};

use super::{Draft, State};
use crate::{
    Database, LoadError,
    catalog::{database_id, live::Live},
    journal,
    lease::Lease,
};

/// The most sources of one transaction; its commit has a condition for each.
const SOURCES_MAX: usize = 10_000;
/// The part of a journal that names the values which came with a change of the catalog.
const LAST_PART: u32 = u32::MAX;

#[derive(Debug, Default)]
pub(super) struct Sources(BTreeMap<SourceId, Source>);

#[derive(Debug)]
struct Source {
    table: TableId,
    live: Live,
    journal: Vec<Bytes>,
    /// The entry that sends a copy of an archived source to its archive after the commit.
    archive: Option<Bytes>,
}

/// Returns the sources of all tables.
pub(super) fn ids(catalog: &Catalog) -> HashSet<SourceId> {
    catalog.tables.iter().flat_map(|table| &table.sources).map(|source| source.id).collect()
}

impl Draft {
    /// Takes over the entry of a new source in the list of the whole store.
    pub(crate) fn hold(&self, table: TableId, source: SourceId, live: Live) -> Result<(), LoadError> {
        let State { sources: Sources(sources), is_of_one_statement, .. } = &mut *self.state.lock();
        if sources.len() >= SOURCES_MAX && !*is_of_one_statement {
            return Err(LoadError::refused(format!(
                "a transaction takes at most {SOURCES_MAX} loads and INSERTs; insert many rows with one statement"
            )));
        }
        sources.insert(source, Source { table, live, journal: Vec::new(), archive: None });
        Ok(())
    }

    /// Returns the archive entry that a source of the draft will get.
    pub(crate) fn archive_of(&self, source: SourceId) -> Option<ArchiveEntry> {
        ArchiveEntry::from_bytes(self.state.lock().sources.0.get(&source)?.archive.as_ref()?).ok()
    }

    /// Erases the sources that the draft has written and no longer has, unless a query may read them.
    pub(crate) fn erase_unused(&self) {
        let mut state = self.state.lock();
        let used = ids(&self.read().catalog);
        if !self.has_readers() {
            state
                .sources
                .erase(&self.database, |source| !used.contains(&source) && !self.running.has(source));
        }
    }
}

impl Sources {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Makes the writes that belong to a change of the draft, but ends no journal.
    pub(super) fn write(
        &mut self,
        database: &Database,
        writes: Transaction,
    ) -> Result<Outcome, StorageError> {
        let (mut batch, mut named) = (WriteBatch::new(), BTreeMap::<_, Vec<_>>::new());
        for operation in writes.batch.operations().iter().cloned() {
            match (Key::from_bytes(operation.key()), operation) {
                (Ok(Key::Journal { source, .. }), Operation::Delete(key)) => self.note_journal(source, key),
                (Ok(Key::Lease { .. }), Operation::PutUntil(key, value, end)) => {
                    _ = batch.put_until(key, value, end)
                }
                (Ok(own), Operation::Put(key, value)) if let Some(source) = own.source() => {
                    named.entry(source).or_default().push(own.journal_name());
                    batch.put(key, value);
                }
                (_, Operation::Put(key, entry)) if let Ok((_, source)) = archive_of_key(&key) => {
                    self.0.entry(source).and_modify(|source| source.archive = Some(entry));
                }
                _ => {
                    return Err(StorageError::Unavailable {
                        reason: "a rollback could not undo this change".into(),
                    });
                }
            }
        }
        for ((table, source), prefixes) in named {
            let key = Bytes::from(JournalEntry::key(table, source, LAST_PART).to_bytes());
            batch.put(key.clone(), JournalEntry { prefixes }.to_bytes());
            self.note_journal(source, key);
        }
        if batch.is_empty() && writes.conditions.is_empty() {
            return Ok(Outcome::Committed);
        }
        database.transact_blocking(Transaction { batch, ..writes })
    }

    fn note_journal(&mut self, source: SourceId, key: Bytes) {
        self.0.entry(source).and_modify(|source| source.journal.push(key));
    }

    /// Adds the conditions and writes that make some sources permanent (LOAD-3).
    pub(super) fn publication(&self, used: &HashSet<SourceId>, mut writes: Transaction) -> Transaction {
        for (id, source) in self.0.iter().filter(|(id, _)| used.contains(id)) {
            source
                .archive
                .iter()
                .for_each(|entry| _ = writes.batch.put(archive_key(source.table, *id), entry.clone()));
            writes.conditions.extend(source.live.lease().map(Lease::is_held));
            source.journal.iter().for_each(|key| _ = writes.batch.delete(key.clone()));
        }
        writes
    }

    /// Gives up the leases of some sources.
    pub(super) fn release(&mut self, released: &HashSet<SourceId>) {
        Live::end(
            self.0.extract_if(.., |id, _| released.contains(id)).map(|(_, source)| source.live).collect(),
        );
    }

    pub(super) fn erase(&mut self, database: &Database, is_unused: impl Fn(SourceId) -> bool) {
        let unused = Vec::from_iter(self.0.extract_if(.., |id, _| is_unused(*id)));
        if !unused.is_empty()
            && let Err(error) = journal::erase(
                database,
                database_id(database),
                unused.iter().map(|(id, source)| (source.table, *id)),
            )
        {
            tracing::warn!(%error, "uncommitted data was not removed; the next load removes it");
        }
        Live::end(unused.into_iter().map(|(_, source)| source.live).collect());
    }
}
