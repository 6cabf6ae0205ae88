//! Reads the catalog, and changes it by compare-and-set.

mod admission;
pub(crate) mod draft;
mod garbage;
pub(crate) mod history;
pub(crate) mod live;
pub(crate) mod names;
pub(crate) mod pins;
pub(crate) mod policy;
pub(crate) mod records;
mod round;
mod summaries;
mod transaction;
pub(crate) mod upgrade;

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use genomdb_layout::{
    catalog::{Catalog, SourceSummary, StoredCatalog},
    key::{Key, SourceId, TableId},
};
use genomdb_storage::{Condition, Storage, StorageError, Transaction};
use parking_lot::Mutex;

use self::{draft::Draft, round::Writers};
use crate::LoadError;

pub use self::{garbage::Garbage, summaries::summarize_indexes, transaction::CatalogTransaction};

/// A change is tried again so often when somebody else was faster.
const ATTEMPTS_MAX: u32 = 100;

/// A change of the catalog, with the writes and conditions that belong to it.
type Change<'a, T, E> = dyn FnMut(&mut Catalog, &mut Transaction) -> Result<T, E> + 'a;

/// The catalog of a store that this process read or wrote last.
#[derive(Debug, Default)]
struct Latest(Mutex<StoredCatalog>);

/// A rule for the catalog before and after each change, which may block.
pub type CheckChange = fn(&Storage, &Catalog, &Catalog) -> Result<(), LoadError>;

/// Sets the rule that each change of the catalog obeys in addition to those of its policy.
pub fn check_changes_with(storage: &Storage, check: CheckChange) {
    storage.companion::<OnceLock<CheckChange>>().get_or_init(|| check);
}

fn check_change(storage: &Storage, before: &Catalog, after: &Catalog) -> Result<(), LoadError> {
    storage.companion::<OnceLock<CheckChange>>().get().map_or(Ok(()), |check| check(storage, before, after))
}

/// Reads the catalog; that of an empty directory is [`Catalog::default`]. Blocks.
///
/// # Errors
///
/// If the storage fails, or the catalog is damaged.
pub fn read_catalog(storage: &Storage) -> Result<Arc<Catalog>, LoadError> {
    read(storage).map(|stored| stored.catalog)
}

/// Returns the catalog that this process read or wrote last, from which a reader can begin.
pub fn latest_catalog(storage: &Storage) -> StoredCatalog {
    Draft::of(storage).map_or_else(|| storage.companion::<Latest>().0.lock().clone(), Draft::read)
}

/// Returns the id of the database in the [latest catalog](latest_catalog), under which it registers in archives.
pub(crate) fn database_id(storage: &Storage) -> u64 {
    latest_catalog(storage).catalog.lifecycle.database
}

/// Notes a catalog that was read or written.
pub fn note_catalog(storage: &Storage, stored: &StoredCatalog) {
    *storage.companion::<Latest>().0.lock() = stored.clone();
}

/// Changes the catalog and returns it with what `change` returned. Blocks.
///
/// `change` sees the newest catalog and is called again when another change came in between; the version
/// is raised for it. What it puts into the transaction is written, and what it demands must hold, in the same
/// moment.
///
/// # Errors
///
/// The error of `change`, after which nothing is written; if one of its conditions does not hold; or if the storage
/// fails.
pub fn change_catalog<T>(
    storage: &Storage,
    mut change: impl FnMut(&mut Catalog, &mut Transaction) -> Result<T, LoadError>,
) -> Result<(Arc<Catalog>, T), LoadError> {
    change_among(&Writers::default(), storage, &mut change)
}

/// Changes the catalog as [`change_catalog`] does, in one transaction with other loads of this process. `change` must
/// not rely on stored keys that these write.
pub(crate) fn change_together<T>(
    storage: &Storage,
    mut change: impl FnMut(&mut Catalog, &mut Transaction) -> Result<T, LoadError>,
) -> Result<(Arc<Catalog>, T), LoadError> {
    try_change_together(storage, &mut change)
}

/// As [`change_together`], for a change with reasons of its own to give up.
pub(crate) fn try_change_together<T, E: From<LoadError>>(
    storage: &Storage,
    change: &mut Change<'_, T, E>,
) -> Result<(Arc<Catalog>, T), E> {
    let writers = if Draft::of(storage).is_some() { Arc::default() } else { storage.companion::<Writers>() };
    change_among(&writers, storage, change)
}

fn change_among<T, E: From<LoadError>>(
    writers: &Writers,
    storage: &Storage,
    change: &mut Change<'_, T, E>,
) -> Result<(Arc<Catalog>, T), E> {
    for _ in 0..ATTEMPTS_MAX {
        if let Some(changed) = writers.attempt(storage, change)? {
            return Ok(changed);
        }
    }
    Err(LoadError::CatalogBusy { attempts: ATTEMPTS_MAX }.into())
}

/// Returns what a change of the catalog gave; if its response was lost, finds out what became of it.
///
/// Such a change may still be on its way. It demands the catalog that it saw: after one more change it has
/// taken effect, and `find` sees that, or it never will.
///
/// # Errors
///
/// That of the change; [`StorageError::Unknown`] only if nothing can be found out now.
pub(crate) fn settled<T>(
    storage: &Storage,
    changed: Result<(Arc<Catalog>, T), LoadError>,
    find: impl FnOnce(&Catalog) -> Option<T>,
) -> Result<(Arc<Catalog>, T), LoadError> {
    let reason = match changed {
        Err(LoadError::Storage(StorageError::Unknown { reason })) => reason,
        known => return known,
    };
    let Ok((catalog, ())) = change_catalog(storage, |_, _| Ok(())) else {
        return Err(StorageError::Unknown { reason }.into());
    };
    match find(&catalog) {
        Some(result) => Ok((catalog, result)),
        None => Err(StorageError::Unavailable { reason }.into()),
    }
}

/// Finds a source by its numbers.
pub(crate) fn source_numbered(catalog: &Catalog, table: TableId, source: SourceId) -> Option<&SourceSummary> {
    let table = catalog.tables.iter().find(|known| known.id == table)?;
    table.sources.iter().find(|known| known.id == source)
}

pub(crate) fn record(
    transaction: &mut Transaction,
    before: &Catalog,
    next: &mut Catalog,
    is_held_back: bool,
) -> Result<(), LoadError> {
    policy::apply(before, next)?;
    if is_held_back {
        return upgrade::record(&mut transaction.batch, before, next);
    }
    history::record(&mut transaction.batch, before, next);
    Ok(())
}

pub(crate) fn swap(
    transaction: &mut Transaction,
    stored: &StoredCatalog,
    next: Catalog,
    is_held_back: bool,
) -> StoredCatalog {
    let change = if is_held_back { stored.replaced_as_released(next) } else { stored.replaced_by(next) };
    for (key, value) in change.puts {
        transaction.batch.put(key.to_bytes(), value);
    }
    for key in change.deletes {
        transaction.batch.delete(key.to_bytes());
    }
    let root = Bytes::from(Key::Catalog.to_bytes());
    transaction.conditions.push(match &stored.root {
        Some(value) => Condition::Equals(root, value.clone()),
        None => Condition::Absent(root),
    });
    change.stored
}

pub(crate) fn read(storage: &Storage) -> Result<StoredCatalog, LoadError> {
    if let Some(draft) = Draft::of(storage) {
        return Ok(draft.read());
    }
    let stored = latest_catalog(storage).reader().read(|keys| {
        let keys: Vec<Bytes> = keys.into_iter().map(|key| key.to_bytes().into()).collect();
        Ok::<_, LoadError>(storage.batch_get_blocking(&keys)?)
    })?;
    note_catalog(storage, &stored);
    Ok(stored)
}

#[cfg(test)]
mod tests {
    use genomdb_layout::catalog::TableKind;
    use genomdb_storage::{Config, testing::SimulatedDisk};

    use super::*;

    #[test]
    fn a_change_whose_response_was_lost() {
        let disk = Arc::new(SimulatedDisk::new());
        let storage = Storage::open("/data", Config { disk, ..Config::default() }).unwrap();
        let lost = || Err(StorageError::Unknown { reason: "no answer".into() }.into());
        let find = |catalog: &Catalog| Some(catalog.table("main", "reads")?.id);
        let stored = read(&storage).unwrap().root;
        let error = settled(&storage, lost(), find).unwrap_err();
        assert!(matches!(error, LoadError::Storage(StorageError::Unavailable { .. })), "{error}");
        // What the lost change demands does not come back.
        assert_ne!(read(&storage).unwrap().root, stored);

        let changed = change_catalog(&storage, |catalog, _| {
            Ok(catalog.add_table("main", "reads", TableKind::Alignments).id)
        });
        let (catalog, id) = changed.unwrap();
        let (newer, found) = settled(&storage, lost(), find).unwrap();
        assert_eq!((found, newer.version), (id, catalog.version + 1));

        storage.close_blocking().unwrap();
        let error = settled(&storage, lost(), find).unwrap_err();
        assert!(matches!(error, LoadError::Storage(StorageError::Unknown { .. })), "{error}");
    }
}
