//! `DROP SOURCE` and `DROP TABLE`: one change of the catalog. The history keeps the data for the retention time.

use genomdb_layout::{
    catalog::{Catalog, SourceSummary, TableEntry},
    key::reader_key,
};
use genomdb_storage::{Storage, StorageError, WriteBatch};

use crate::{
    Draft, LoadError,
    catalog::{change_catalog, read_catalog, settled, source_numbered},
    ingest::drop_merged_insert,
    lifecycle::history::{expire_history, expire_up_to},
};

/// The data of dropped sources, which stays on the disk until their history expires.
#[derive(Debug)]
pub struct Garbage {
    storage: Storage,
    catalog_version: u64,
}

impl Garbage {
    pub(crate) fn new(storage: &Storage, catalog_version: u64) -> Self {
        Self { storage: storage.clone(), catalog_version }
    }

    /// Returns the first catalog version that does not show the dropped sources.
    pub fn catalog_version(&self) -> u64 {
        self.catalog_version
    }

    /// Expires the history before that version now, and deletes the data that no snapshot or pin needs. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails; the next load then deletes the rest.
    pub fn collect(self) -> Result<(), LoadError> {
        expire_up_to(Draft::outside(&self.storage), self.catalog_version).map(drop)
    }

    /// Leaves the data to the retention time, unless the disk is full. Blocks.
    ///
    /// # Errors
    ///
    /// As [`Garbage::collect`].
    pub fn retain(self) -> Result<(), LoadError> {
        if let Some(draft) = Draft::of(&self.storage) {
            draft.erase_unused();
            return Ok(());
        }
        // Only a write tells whether the nodes have space; this one leaves nothing.
        let mut probe = WriteBatch::new();
        probe.put(reader_key(0), "").delete(reader_key(0));
        match self.storage.write_blocking(probe) {
            Err(StorageError::DiskFull { .. } | StorageError::NodeFull { .. }) => self.collect(),
            _ => expire_history(&self.storage).map(drop),
        }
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
    loop {
        let unknown = match drop_whole(storage, dataset, table, source) {
            Err(unknown @ LoadError::UnknownSource { .. }) => unknown,
            dropped => return dropped,
        };
        match drop_merged_insert(storage, (dataset, table), source) {
            Err(LoadError::TableChanged { .. }) => {}
            // An UPDATE may have replaced the source meanwhile.
            Ok(None) if find_source(&*read_catalog(storage)?, dataset, table, source).is_ok() => {}
            dropped => return dropped?.ok_or(unknown),
        }
    }
}

fn drop_whole(storage: &Storage, dataset: &str, table: &str, source: &str) -> Result<Garbage, LoadError> {
    let catalog = read_catalog(storage)?;
    let (entry, summary) = find_source(&catalog, dataset, table, source)?;
    let (table_id, source_id) = (entry.id, summary.id);
    let changed = change_catalog(storage, |catalog, _| {
        // The source is found by number: another one may have got the name meanwhile.
        let known = catalog.table_mut(dataset, table).filter(|known| known.id == table_id);
        let known = known.ok_or_else(|| unknown_table(dataset, table))?;
        if known.remove_source(source_id) { Ok(()) } else { Err(unknown_source(known, source)) }
    });
    let find = |catalog: &Catalog| source_numbered(catalog, table_id, source_id).is_none().then_some(());
    Ok(Garbage::new(storage, settled(storage, changed, find)?.0.version))
}

/// Removes a table with all its sources. Blocks.
///
/// A load into it that is running fails when it wants to become visible.
///
/// # Errors
///
/// If there is no such table, or the storage fails; the table is then still there.
pub fn drop_table(storage: &Storage, dataset: &str, table: &str) -> Result<Garbage, LoadError> {
    let mut dropped = None;
    let changed = change_catalog(storage, |catalog, _| {
        let id =
            *dropped.insert(catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?.id);
        catalog.tables.retain(|known| known.id != id);
        Ok(())
    });
    let find = |catalog: &Catalog| catalog.tables.iter().all(|known| Some(known.id) != dropped).then_some(());
    Ok(Garbage::new(storage, settled(storage, changed, find)?.0.version))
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

pub(crate) fn unknown_table(dataset: &str, table: &str) -> LoadError {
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
