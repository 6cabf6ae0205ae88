//! The INSERTs that a merged source consists of, so that `DROP SOURCE` can still remove one of them.

use bytes::Bytes;
use genomdb_layout::{
    block::cut,
    catalog::{SourceEntry, SourceSummary, TableEntry},
    key::{Key, SourceId, TableId},
};
use genomdb_storage::WriteBatch;

use crate::{Database, LoadError};

/// The former sources in a merged one, in the order of their rows; none if they are not known.
#[derive(Debug, Default)]
pub(crate) struct MergedInserts(Vec<Insert>);

#[derive(Debug)]
struct Insert {
    name: String,
    /// Its rows in the merged source.
    rows: std::ops::Range<u64>,
    deleted: u64,
}

impl MergedInserts {
    /// Reads the list, which is the header of the source: a line of name, tab and number of rows for each.
    pub(super) fn read(
        database: &Database,
        table: &TableEntry,
        source: &SourceSummary,
    ) -> Result<Self, LoadError> {
        let mut inserts = Self::default();
        if source.entry_bytes > 0 {
            let entry = database.source(table.id, source.id).entry(source)?;
            for (name, rows) in
                String::from_utf8_lossy(&entry.header).lines().filter_map(|line| line.split_once('\t'))
            {
                inserts.push(name, rows.parse().unwrap_or(0));
            }
        }
        Ok(inserts)
    }

    /// Returns the list for the merge of sources.
    pub(super) fn for_merge(
        database: &Database,
        table: &TableEntry,
        sources: &[SourceSummary],
    ) -> Result<Self, LoadError> {
        let mut inserts = Self::default();
        for source in sources {
            match Self::read(database, table, source)?.0.as_slice() {
                [] => inserts.push(&source.name, source.records),
                own => own.iter().for_each(|insert| inserts.push(&insert.name, insert.remaining())),
            }
        }
        Ok(inserts)
    }

    fn push(&mut self, name: &str, rows: u64) {
        let start = self.0.last().map_or(0, |last| last.rows.end);
        self.0.push(Insert { name: name.to_owned(), rows: start..start.saturating_add(rows), deleted: 0 });
    }

    /// Returns the rows of a former source.
    pub(super) fn rows_of(&self, name: &str) -> Option<std::ops::Range<u64>> {
        self.0.iter().find(|insert| insert.name == name).map(|insert| insert.rows.clone())
    }

    /// Notes that rows of the merged source are deleted.
    pub(super) fn delete(&mut self, rows: impl Iterator<Item = u64>) {
        if self.0.is_empty() {
            return;
        }
        for row in rows {
            let index = self.0.partition_point(|insert| insert.rows.end <= row);
            self.0.get_mut(index).into_iter().for_each(|insert| insert.deleted += 1);
        }
    }

    /// Writes the list for a new source; returns the bytes of its entry.
    pub(super) fn put(&self, batch: &mut WriteBatch, table: TableId, source: SourceId) -> u32 {
        let remaining = self.0.iter().filter(|insert| insert.remaining() > 0);
        let header: String =
            remaining.map(|insert| format!("{}\t{}\n", insert.name, insert.remaining())).collect();
        if header.is_empty() {
            return 0;
        }
        let stored = Bytes::from(SourceEntry { header: header.into(), ..SourceEntry::default() }.to_bytes());
        for (piece, value) in (0..).zip(cut(stored.clone())) {
            batch.put(Key::Source { table, source, piece }.to_bytes(), value);
        }
        u32::try_from(stored.len()).unwrap_or(u32::MAX)
    }
}

impl Insert {
    const fn remaining(&self) -> u64 {
        self.rows.end - self.rows.start - self.deleted
    }
}
