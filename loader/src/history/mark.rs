//! Naming the keys of sources in journals, before they are erased.

use genomdb_layout::{
    LayoutError,
    catalog::{JournalEntry, SourceSummary, TableEntry, TableKind},
    index::IndexPage,
    key::{Key, SourceId, TableId, table_prefixes},
};
use genomdb_storage::{KeyRange, ScanLimit, WriteBatch};

use crate::{Database, LoadError, catalog::live::Live, lease::TOGETHER_MAX};

/// Names the keys of all sources of a table, which no version shows any more.
pub(crate) fn mark(database: &Database, table: &TableEntry) -> Result<Vec<Live>, LoadError> {
    let mut marked = Vec::with_capacity(table.sources.len());
    // A table of many inserts has as many sources: few writes must do for all of them.
    for sources in table.sources.chunks(TOGETHER_MAX) {
        let ids: Vec<_> = sources.iter().map(|summary| summary.id).collect();
        // LOAD-3: the leases come before the journals that they protect.
        marked.extend(Live::drops_of(database, table.id, &ids)?);
        let batch = WriteBatch::new();
        let mut marks = Marks { database, table: table.id, source: SourceId(0), parts: 0, batch };
        for summary in sources {
            (marks.source, marks.parts) = (summary.id, 0);
            match marks.write_indexed(table, summary) {
                // A source with a damaged index must be erased as well.
                Err(LoadError::MissingValue { .. } | LoadError::Layout(LayoutError::Corrupt { .. })) => {
                    marks.write_scanned()?;
                }
                written => written?,
            }
        }
        marks.flush()?;
    }
    Ok(marked)
}

/// The journals of drops, one after the other.
struct Marks<'a> {
    database: &'a Database,
    table: TableId,
    source: SourceId,
    /// The number of journal entries of this source.
    parts: u32,
    /// Entries that are not written yet.
    batch: WriteBatch,
}

impl Marks<'_> {
    /// Names the keys to which the index of the source leads, and the keys of the index.
    fn write_indexed(&mut self, table: &TableEntry, summary: &SourceSummary) -> Result<(), LoadError> {
        let (kind, table, source) = (table.kind, table.id, self.source);
        let stored = self.database.source(table, source);
        let mut pages = Vec::new();
        let mut write_blocks =
            |page: &IndexPage| self.write(page.entries().map(|entry| entry.prefix(table, source)));
        if kind == TableKind::Rows {
            write_blocks(&stored.index_of_rows(summary)?)?;
        } else {
            for line in &stored.lines(summary)? {
                write_blocks(&stored.page(line)?)?;
                pages.extend(line.keys(table, source));
            }
        }
        let rest = pages.into_iter().chain(summary.index_root_keys(table)).chain(summary.entry_keys(table));
        self.write(rest.map(Key::to_bytes))
    }

    /// Names the keys of the source that are found by a scan of the whole table.
    fn write_scanned(&mut self) -> Result<(), LoadError> {
        for prefix in table_prefixes(self.table) {
            let mut next = Some(KeyRange::prefix(prefix));
            while let Some(range) = next {
                let page = self.database.scan_keys_blocking(&range, ScanLimit::default())?;
                let mut found: Vec<_> = page.entries.iter().filter_map(|key| self.name_of(key)).collect();
                // The pieces of a block are stored together and have one name.
                found.dedup();
                self.write(found.into_iter())?;
                next = page.next;
            }
        }
        Ok(())
    }

    /// Returns the journal's name for a key; `None` if the key is not of the source.
    fn name_of(&self, key: &[u8]) -> Option<Vec<u8>> {
        let key = Key::from_bytes(key).ok()?;
        (key.source()? == (self.table, self.source)).then(|| key.journal_name())
    }

    fn write(&mut self, prefixes: impl Iterator<Item = Vec<u8>>) -> Result<(), LoadError> {
        /// The most names in one journal entry: their keys are deleted in one write.
        const PREFIXES_MAX: usize = 256;
        /// Bytes of entries that are written together.
        const BATCH_BYTES: u64 = 1 << 20;
        for prefixes in prefixes.collect::<Vec<_>>().chunks(PREFIXES_MAX) {
            let entry = JournalEntry { prefixes: prefixes.to_vec() }.to_bytes();
            let key = JournalEntry::key(self.table, self.source, self.parts);
            self.batch.put(key.to_bytes(), entry);
            self.parts += 1;
            if self.batch.bytes() >= BATCH_BYTES {
                self.flush()?;
            }
        }
        Ok(())
    }

    fn flush(&mut self) -> Result<(), LoadError> {
        // The batch prepares a deletion, which must work on a full disk.
        self.batch.for_deleting();
        Ok(self.database.write_blocking(std::mem::take(&mut self.batch))?)
    }
}
