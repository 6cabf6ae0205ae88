//! Removes the leftovers of loads and drops that never ended; the journal names their keys.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use genomdb_layout::{
    catalog::Catalog,
    key::{Key, SourceId, TableId, journals_prefix},
};
use genomdb_storage::{KeyRange, ScanLimit, StorageError};

use crate::{
    Database, LoadError,
    catalog::{change_catalog, database_id, live::Running, source_numbered},
    history::expire_history,
    journal, lease,
};

/// The keys of journals, by table and source.
type Journals = BTreeMap<(TableId, SourceId), Vec<Bytes>>;

/// Removes the leftovers of crashes and failed clean-ups, and returns the number of their loads and drops.
///
/// Loads and drops that run are left alone, also those of other processes that share the store. Each load
/// calls this function first. Blocks.
///
/// # Errors
///
/// If the storage fails, or the journal is damaged.
pub fn collect_leftovers(database: &Database) -> Result<usize, LoadError> {
    let left = dead(database, journals(database)?)?;
    if left.is_empty() { Ok(0) } else { collect(database, left) }
}

/// Returns whether data belongs to a load or a drop of another process, which runs or has died while its lease lasts.
/// Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn has_foreign_journals(database: &Database) -> Result<bool, LoadError> {
    let running = Running::shared(database);
    // A load of this process that ends meanwhile must not count: it is on the list, or else its journal is gone.
    let absent = journals(database)?.into_keys().filter(|(_, source)| !running.has(*source));
    let absent = BTreeSet::from_iter(absent);
    Ok(!absent.is_empty() && journals(database)?.keys().any(|source| absent.contains(source)))
}

/// Removes leftovers and expired history before a load. Neither hinders it: even a full disk may have room for it.
pub(crate) fn tidy(database: &Database) {
    let database = database.outside_draft();
    if Running::shared(database).is_tidying_due()
        && let Err(error) = collect_leftovers(database).and_then(|_| expire_history(database))
    {
        tracing::warn!(%error, "leftovers were not collected");
    }
}

/// Removes the keys that dead journals name; of a source that is in use, only the journal.
fn collect(database: &Database, journals: Journals) -> Result<usize, LoadError> {
    // A load that ran when the journals were read may have ended and be visible by now: the catalog, read
    // after them, shows it. The catalog is changed, not just read: a change whose response was lost may still
    // be on its way, and takes effect before this one or never.
    let (catalog, ()) = change_catalog(database, |catalog, transaction| {
        // The journals of sources in the catalog are of drops by an earlier release that never took effect.
        for (_, keys) in journals.iter().filter(|(source, _)| is_known(catalog, source)) {
            keys.iter().for_each(|key| _ = transaction.batch.delete(key.clone()));
        }
        transaction.batch.for_deleting();
        Ok(())
    })?;
    let (forgotten, gone): (Journals, Journals) =
        journals.into_iter().partition(|(source, _)| is_known(&catalog, source));
    // Another sweep may have begun to erase one of them.
    let gone = dead(database, gone)?;
    for &(table, source) in gone.keys() {
        journal::erase(database, database_id(database), [(table, source)])?;
        tracing::info!(table = table.0, source = source.0, "leftovers collected");
    }
    Ok(forgotten.len() + gone.len())
}

fn is_known(catalog: &Catalog, &(table, source): &(TableId, SourceId)) -> bool {
    source_numbered(catalog, table, source).is_some()
}

/// Leaves out the journals of loads and drops that run.
fn dead(database: &Database, mut journals: Journals) -> Result<Journals, LoadError> {
    let running = Running::shared(database);
    journals.retain(|(_, source), _| !running.has(*source));
    if database.is_shared() {
        // LOAD-3: the loads and drops may run in other processes; if not, their leases cannot be renewed.
        let sources: Vec<_> = journals.keys().copied().collect();
        let buried: BTreeSet<_> = lease::bury(database, &sources)?.into_iter().collect();
        journals.retain(|source, _| buried.contains(source));
    }
    Ok(journals)
}

fn journals(database: &Database) -> Result<Journals, LoadError> {
    let mut found = Journals::new();
    let mut next = Some(KeyRange::prefix(journals_prefix()));
    while let Some(range) = next {
        let page = database.scan_keys_blocking(&range, ScanLimit::default())?;
        for key in page.entries {
            if let Key::Journal { table, source, .. } = Key::from_bytes(&key)? {
                found.entry((table, source)).or_default().push(key);
            }
        }
        next = page.next;
    }
    Ok(found)
}

/// Removes the data of a load that failed with `error`; the next load removes the rest.
pub(crate) fn undo(database: &Database, table: TableId, source: SourceId, error: &LoadError) {
    // The load may yet become visible: the collection of leftovers finds out first.
    if matches!(error, LoadError::Storage(StorageError::Unknown { .. })) {
        return;
    }
    remove(database, table, source);
}

/// Removes what was written of a source that will never be visible.
pub(crate) fn remove(database: &Database, table: TableId, source: SourceId) {
    if let Err(error) = journal::erase(database, database_id(database), [(table, source)]) {
        tracing::warn!(%error, "the data of an unfinished source was not removed; the next load removes it");
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow_array::{ArrayRef, Int64Array, RecordBatch};
    use genomdb_storage::{Config, Storage, testing::SimulatedDisk};

    use super::*;
    use crate::{
        CancelToken, IngestMode, IngestRequest, catalog::read_catalog, history::mark::mark, ingest::ingest,
        stored::check_source,
    };

    #[test]
    fn the_journal_of_a_failed_drop_by_an_earlier_release_is_forgotten() {
        let disk = Arc::new(SimulatedDisk::new());
        let database =
            Database::unchecked(Storage::open("/data", Config { disk, ..Config::default() }).unwrap());
        let numbers: ArrayRef = Arc::new(Int64Array::from(vec![1, 2, 3]));
        let batch = RecordBatch::try_from_iter([("n", numbers)]).unwrap();
        let request = IngestRequest {
            dataset: "main".to_owned(),
            table: "rows".to_owned(),
            mode: IngestMode::Create,
            schema: batch.schema(),
            name: None,
            file: None,
            config: crate::Config::default(),
        };
        let mut batches = vec![batch];
        ingest(&database, &request, &mut || Ok(batches.pop()), &CancelToken::new()).unwrap();
        let table = Arc::clone(&read_catalog(&database).unwrap().tables[0]);
        drop(mark(&database, &table).unwrap());
        assert_eq!(collect_leftovers(&database).unwrap(), 1);
        assert!(journals(&database).unwrap().is_empty());
        check_source(&database, &table, &table.sources[0]).unwrap();
    }
}
