//! A load whose blocks go straight into an archive.

use genomdb_layout::{
    block::EncodedBlock,
    catalog::JournalEntry,
    key::{SourceId, TableId, archive_key},
    pack::{ArchiveEntry, ArchiveState},
};
use genomdb_storage::{StorageError, WriteBatch};

use crate::{
    Database,
    archives::{directory_to_write, new_entry},
    catalog::latest_catalog,
    packs::PackWriter,
};

/// The packs of a source that is being loaded.
#[derive(Debug)]
pub(crate) struct DirectUpload {
    ids: (TableId, SourceId),
    entry: ArchiveEntry,
    writer: PackWriter,
}

impl DirectUpload {
    /// Begins the upload if the table's rule requires it. The first part of the journal names the archive.
    pub(crate) fn begin(
        database: &Database,
        table: TableId,
        source: SourceId,
    ) -> Result<Option<Self>, StorageError> {
        let catalog = latest_catalog(database).catalog;
        let mut rules = catalog.lifecycle.archive_rules.iter();
        let Some(rule) = rules.find(|rule| rule.table == table && rule.after_ms == 0) else {
            return Ok(None);
        };
        let (entry, key) = (new_entry(&rule.target), archive_key(table, source));
        let writer =
            PackWriter::new(directory_to_write(database, catalog.lifecycle.database, &entry)?.list()?, true);
        let mut batch = WriteBatch::new();
        batch.put(
            JournalEntry::key(table, source, 0).to_bytes(),
            JournalEntry { prefixes: vec![key.clone()] }.to_bytes(),
        );
        batch.put(key, entry.to_bytes());
        database.write_blocking(batch)?;
        Ok(Some(Self { ids: (table, source), entry, writer }))
    }

    pub(crate) fn push(&mut self, block: &EncodedBlock) -> Result<(), StorageError> {
        block.values(self.ids.0, self.ids.1).try_for_each(|(key, value)| self.writer.push(key, value))
    }

    /// Writes the last pack; returns the write that completes the entry.
    pub(crate) fn finish(mut self) -> Result<WriteBatch, StorageError> {
        (self.entry.packs, self.entry.state) = (self.writer.finish()?.0, ArchiveState::Archived);
        let mut batch = WriteBatch::new();
        batch.put(archive_key(self.ids.0, self.ids.1), self.entry.to_bytes());
        Ok(batch)
    }
}
