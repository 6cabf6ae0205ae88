//! Writes of a load that name their keys in the journal, so that a crash leaves no unknown keys.

use bytes::Bytes;
use genomdb_layout::{
    block::EncodedBlock,
    catalog::JournalEntry,
    key::{Key, SourceId, TableId},
};
use genomdb_storage::{StorageError, WriteBatch};

use crate::{
    Database,
    catalog::policy::StorageQuota,
    write::{Failure, direct_upload::DirectUpload},
};

/// Gathers puts into writes; each write names its keys in a journal entry.
pub(crate) struct JournaledWriter<'a> {
    table: TableId,
    source: SourceId,
    write_bytes: u64,
    writes: &'a dyn Fn(WriteBatch),
    failure: &'a Failure,
    /// The archive that takes the blocks, if any does.
    upload: Option<DirectUpload>,
    quota: Option<StorageQuota>,
    batch: WriteBatch,
    prefixes: Vec<Vec<u8>>,
    next_part: u32,
    value_bytes: u64,
}

impl<'a> JournaledWriter<'a> {
    /// Gives each write of about `write_bytes` to `writes`, and errors to `failure`.
    pub(crate) fn new(
        (table, source): (TableId, SourceId),
        write_bytes: usize,
        writes: &'a dyn Fn(WriteBatch),
        failure: &'a Failure,
    ) -> Self {
        Self {
            table,
            source,
            write_bytes: write_bytes as u64,
            writes,
            failure,
            upload: None,
            quota: None,
            batch: WriteBatch::new(),
            prefixes: Vec::new(),
            next_part: 0,
            value_bytes: 0,
        }
    }

    /// Sends blocks straight into the archive of the table, if its rule requires that and is followed.
    pub(crate) fn archiving(self, database: &Database, follows_rule: bool) -> Result<Self, StorageError> {
        let upload =
            if follows_rule { DirectUpload::begin(database, self.table, self.source)? } else { None };
        Ok(Self { next_part: u32::from(upload.is_some()), upload, ..self })
    }

    /// Fails once the values exceed a quota, so that an endless input cannot fill the disk.
    pub(crate) fn within(self, quota: Option<StorageQuota>) -> Self {
        Self { quota, ..self }
    }

    fn count(&mut self, bytes: u64) {
        self.value_bytes += bytes;
        if let Some(Err(error)) = self.quota.as_ref().map(|quota| quota.check(self.value_bytes)) {
            self.failure.set(error.into());
        }
    }

    /// Whether a write has failed, so that further values are in vain.
    pub(crate) fn has_failed(&self) -> bool {
        self.failure.is_set()
    }

    /// Begins a group of keys that one prefix names.
    fn begin(&mut self, prefix: Vec<u8>) {
        if self.prefixes.last() != Some(&prefix) {
            self.prefixes.push(prefix);
        }
    }

    fn put(&mut self, key: Key, value: Bytes) {
        self.count(value.len() as u64);
        self.batch.put(key.to_bytes(), value);
        // A block of long reads may be larger than a write: the next write names the block again.
        if self.batch.bytes() >= self.write_bytes {
            let prefix = self.prefixes.last().cloned();
            self.flush();
            self.prefixes.extend(prefix);
        }
    }

    pub(crate) fn put_block(&mut self, block: &EncodedBlock) {
        if let Some(upload) = &mut self.upload {
            upload.push(block).unwrap_or_else(|error| self.failure.set(error.into()));
            return self.count(block.byte_count());
        }
        self.begin(block.entry.prefix(self.table, self.source));
        block.values(self.table, self.source).for_each(|(key, value)| self.put(key, value));
    }

    pub(crate) fn put_pieces(&mut self, pieces: impl IntoIterator<Item = (Key, Bytes)>) {
        for (key, value) in pieces {
            self.begin(key.journal_name());
            self.put(key, value);
        }
    }

    /// Sends the last write; returns the bytes of all values, and the number of journal entries.
    pub(crate) fn finish(mut self) -> (u64, u32) {
        self.flush();
        match self.upload.take().map(DirectUpload::finish) {
            Some(Ok(batch)) => (self.writes)(batch),
            Some(Err(error)) => self.failure.set(error.into()),
            None => {}
        }
        (self.value_bytes, self.next_part)
    }

    fn flush(&mut self) {
        let puts = std::mem::take(&mut self.batch);
        let prefixes = std::mem::take(&mut self.prefixes);
        if puts.is_empty() {
            return;
        }
        // LOAD-2: each write carries the journal entry that names its keys. The entry comes first: if the
        // keys are in several ranges, the range of the first key is written first.
        let key = JournalEntry::key(self.table, self.source, self.next_part);
        let mut batch = WriteBatch::new();
        batch.put(key.to_bytes(), JournalEntry { prefixes }.to_bytes());
        batch.append(puts);
        self.next_part += 1;
        (self.writes)(batch);
    }
}
