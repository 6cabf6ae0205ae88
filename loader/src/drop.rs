//! `DROP SOURCE` and `DROP TABLE`: first out of sight, then off the disk.

use std::collections::BTreeSet;

use genomdb_layout::{
    LayoutError,
    catalog::{Catalog, JournalEntry, SourceSummary, TableEntry, TableKind},
    index::IndexPage,
    key::{Key, SourceId, TableId, table_prefixes},
};
use genomdb_storage::{Condition, KeyRange, ScanLimit, Storage, WriteBatch};

use crate::{
    LoadError,
    catalog::{change_catalog, read_catalog, settled, source_numbered},
    lease::{Lease, TOGETHER_MAX},
    leftovers,
    live::Live,
    stored::Stored,
};

/// The data of dropped sources, which stays on the disk until nobody reads it any more.
///
/// Readers of an older catalog version may still use the data: the code that serves them calls
/// [`Garbage::collect`] when the last one is gone. If this value is dropped instead, or the process ends, the
/// next load or [`crate::collect_leftovers`] deletes the data.
#[derive(Debug)]
#[must_use = "the dropped sources keep their space until the garbage is collected"]
pub struct Garbage {
    storage: Storage,
    catalog_version: u64,
    sources: Vec<Marked>,
}

impl Garbage {
    pub(crate) fn new(storage: &Storage, catalog_version: u64, sources: Vec<Marked>) -> Self {
        Self { storage: storage.clone(), catalog_version, sources }
    }

    /// Returns the first catalog version that does not show the dropped sources.
    ///
    /// The garbage may be collected as soon as no reader has an older version.
    pub fn catalog_version(&self) -> u64 {
        self.catalog_version
    }

    /// Deletes the garbage. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails; [`crate::collect_leftovers`] then finds the rest.
    pub fn collect(self) -> Result<(), LoadError> {
        let sources = self.sources.iter().map(|marked| (marked.table, marked.source));
        leftovers::erase(&self.storage, sources)?;
        Live::end(self.sources.into_iter().map(|marked| marked.live).collect());
        Ok(())
    }
}

/// Removes a source from its table. Blocks.
///
/// On return no new reader sees its rows.
///
/// # Errors
///
/// If there is no such source, or the storage fails; the source is then still there.
pub fn drop_source(
    storage: &Storage,
    dataset: &str,
    table: &str,
    source: &str,
) -> Result<Garbage, LoadError> {
    let catalog = read_catalog(storage)?;
    let (entry, summary) = find_source(&catalog, dataset, table, source)?;
    let (table_id, source_id) = (entry.id, summary.id);
    let marked = mark(storage, entry, &[summary])?;
    let changed = change_catalog(storage, |catalog, transaction| {
        transaction.conditions.extend(marked.iter().flat_map(Marked::conditions));
        // The source is found by number: another one may have got the name meanwhile.
        let known = catalog.table_mut(dataset, table).filter(|known| known.id == table_id);
        let known = known.ok_or_else(|| unknown_table(dataset, table))?;
        if known.remove_source(source_id) { Ok(()) } else { Err(unknown_source(known, source)) }
    });
    let find = |catalog: &Catalog| source_numbered(catalog, table_id, source_id).is_none().then_some(());
    let (catalog, ()) = settled(storage, changed, find)?;
    Ok(Garbage::new(storage, catalog.version, marked))
}

/// Removes a table with all its sources. Blocks.
///
/// A load into it that is running fails when it wants to become visible.
///
/// # Errors
///
/// If there is no such table, or the storage fails; the table is then still there.
pub fn drop_table(storage: &Storage, dataset: &str, table: &str) -> Result<Garbage, LoadError> {
    let mut marked: Vec<Marked> = Vec::new();
    loop {
        let catalog = read_catalog(storage)?;
        let entry = catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
        let id = entry.id;
        marked.retain(|marked| marked.table == id);
        marked.extend(mark(storage, entry, &without(&entry.sources, &marked))?);
        let changed = change_catalog(storage, |catalog, transaction| {
            let known = catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
            let is_marked = |summary: &SourceSummary| marked.iter().any(|marked| marked.source == summary.id);
            // A load that became visible meanwhile is marked in the next round.
            let all = known.id == id && known.sources.iter().all(is_marked);
            if all {
                transaction.conditions.extend(conditions(&marked, &known.sources));
                catalog.tables.retain(|known| known.id != id);
            }
            Ok(all)
        });
        let find = |catalog: &Catalog| catalog.tables.iter().all(|known| known.id != id).then_some(true);
        let (catalog, dropped) = settled(storage, changed, find)?;
        if dropped {
            return Ok(Garbage::new(storage, catalog.version, marked));
        }
    }
}

/// A source that is being dropped, or was dropped; the journal names its keys.
#[derive(Debug)]
pub(crate) struct Marked {
    pub(crate) table: TableId,
    pub(crate) source: SourceId,
    journal_parts: u32,
    live: Live,
}

impl Marked {
    /// Returns the conditions for the drop to take effect.
    ///
    /// LOAD-3: the lease keeps others from collecting the journal, and all of the journal is there: nobody
    /// has collected it as that of an earlier drop of the source, which failed.
    pub(crate) fn conditions(&self) -> impl Iterator<Item = Condition> {
        let journal =
            (0..self.journal_parts).map(move |part| JournalEntry::key(self.table, self.source, part));
        let journal = journal.map(|key| Condition::Present(key.to_bytes().into()));
        self.live.lease().map(Lease::is_held).into_iter().chain(journal)
    }
}

/// The sources that are not marked yet.
pub(crate) fn without<'s>(sources: &'s [SourceSummary], marked: &[Marked]) -> Vec<&'s SourceSummary> {
    let marked: BTreeSet<_> = marked.iter().map(|marked| marked.source).collect();
    sources.iter().filter(|summary| !marked.contains(&summary.id)).collect()
}

/// Returns the conditions for the drop of `sources`. A marked source that is not among them is gone already,
/// perhaps with its journal, and has no condition.
pub(crate) fn conditions(marked: &[Marked], sources: &[SourceSummary]) -> Vec<Condition> {
    let sources: BTreeSet<_> = sources.iter().map(|summary| summary.id).collect();
    let go = marked.iter().filter(|marked| sources.contains(&marked.source));
    go.flat_map(Marked::conditions).collect()
}

/// Names the keys of sources in journals, before the sources are dropped.
pub(crate) fn mark(
    storage: &Storage,
    table: &TableEntry,
    sources: &[&SourceSummary],
) -> Result<Vec<Marked>, LoadError> {
    let mut marked = Vec::with_capacity(sources.len());
    // A table of many inserts has as many sources: few writes must do for all of them.
    for sources in sources.chunks(TOGETHER_MAX) {
        let ids: Vec<_> = sources.iter().map(|summary| summary.id).collect();
        // LOAD-3: the leases come before the journals that they protect.
        let lives = Live::drops_of(storage, table.id, &ids)?;
        let batch = WriteBatch::new();
        let mut marks = Marks { storage, table: table.id, source: SourceId(0), parts: 0, batch };
        for (summary, live) in sources.iter().zip(lives) {
            (marks.source, marks.parts) = (summary.id, 0);
            match marks.write_indexed(table, summary) {
                // A source with a damaged index must be dropped as well, so that its file can be loaded
                // again.
                Err(LoadError::MissingValue { .. } | LoadError::Layout(LayoutError::Corrupt { .. })) => {
                    marks.write_found()?;
                }
                written => written?,
            }
            marked.push(Marked { table: table.id, source: summary.id, journal_parts: marks.parts, live });
        }
        marks.flush()?;
    }
    Ok(marked)
}

/// The journals of drops, one after the other.
struct Marks<'a> {
    storage: &'a Storage,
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
        let stored = Stored { storage: self.storage.clone(), table, source };
        let mut pages = Vec::new();
        let mut write_blocks =
            |page: &IndexPage| self.write(page.entries().map(|entry| entry.prefix(table, source)));
        if kind == TableKind::Rows {
            write_blocks(&stored.index_of_rows(summary)?)?;
        } else {
            for line in &stored.root(summary)?.lines {
                write_blocks(&stored.page(line)?)?;
                pages.extend(line.keys(table, source));
            }
        }
        let rest = pages.into_iter().chain(summary.index_root_keys(table)).chain(summary.entry_keys(table));
        self.write(rest.map(Key::to_bytes))
    }

    /// Names the keys of the source that are found by a scan of the whole table.
    fn write_found(&mut self) -> Result<(), LoadError> {
        for prefix in table_prefixes(self.table) {
            let mut next = Some(KeyRange::prefix(prefix));
            while let Some(range) = next {
                let page = self.storage.scan_keys_blocking(&range, ScanLimit::default())?;
                let mut found: Vec<_> = page.entries.iter().filter_map(|key| self.name_of(key)).collect();
                // The pieces of a block lie together and have one name.
                found.dedup();
                self.write(found.into_iter())?;
                next = page.next;
            }
        }
        Ok(())
    }

    /// Returns the journal's name for a key; `None` if the key is not of the source.
    fn name_of(&self, key: &[u8]) -> Option<Vec<u8>> {
        let (source, name) = match Key::from_bytes(key).ok()? {
            Key::Block(key) => (key.source, key.prefix()),
            Key::Chunk(key) => (key.source, key.prefix()),
            Key::IndexPage(page) => (page.source, key.to_vec()),
            Key::IndexRoot { source, .. } | Key::Source { source, .. } => (source, key.to_vec()),
            Key::Catalog
            | Key::CatalogTable { .. }
            | Key::CatalogPage { .. }
            | Key::Journal { .. }
            | Key::Lease { .. }
            | Key::Token { .. } => return None,
        };
        (source == self.source).then_some(name)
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
        Ok(self.storage.write_blocking(std::mem::take(&mut self.batch))?)
    }
}

/// Finds a source by name.
pub(crate) fn find_source<'a>(
    catalog: &'a Catalog,
    dataset: &str,
    table: &str,
    source: &str,
) -> Result<(&'a TableEntry, &'a SourceSummary), LoadError> {
    let known = catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
    let summary = known.sources.iter().find(|known| known.name == source);
    summary.map(|summary| (known, summary)).ok_or_else(|| unknown_source(known, source))
}

fn unknown_table(dataset: &str, table: &str) -> LoadError {
    LoadError::UnknownTable { dataset: dataset.to_owned(), table: table.to_owned() }
}

fn unknown_source(table: &TableEntry, name: &str) -> LoadError {
    LoadError::UnknownSource {
        dataset: table.dataset.clone(),
        table: table.name.clone(),
        name: name.to_owned(),
        known: table.sources.iter().map(|source| source.name.clone()).collect(),
    }
}
