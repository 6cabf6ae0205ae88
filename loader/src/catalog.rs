//! Reads the catalog, and changes it by compare-and-set.

mod admission;
pub(crate) mod attachments;
pub(crate) mod database;
pub(crate) mod draft;
mod garbage;
pub(crate) mod history;
pub(crate) mod live;
pub(crate) mod names;
pub(crate) mod pins;
pub(crate) mod policy;
mod recent_policy;
pub(crate) mod records;
mod round;
mod summaries;
mod transaction;
pub mod upgrade;

use std::sync::Arc;

use bytes::Bytes;
use genomdb_layout::{
    catalog::{Catalog, SourceSummary, StoredCatalog},
    key::{Key, SourceId, TableId},
};
use genomdb_storage::{Condition, StorageError, Transaction};

use self::{draft::Draft, round::Writers};
use crate::{Database, LoadError};

pub use self::{garbage::Garbage, summaries::summarize_indexes, transaction::CatalogTransaction};

/// A change is tried again so often when somebody else was faster.
const ATTEMPTS_MAX: u32 = 100;

/// A change of the catalog, with the writes and conditions that belong to it.
type Change<'a, T, E> = dyn FnMut(&mut Catalog, &mut Transaction) -> Result<T, E> + 'a;

/// Reads the catalog; that of an empty directory is [`Catalog::default`]. Blocks.
///
/// # Errors
///
/// If the storage fails, or the catalog is damaged.
pub fn read_catalog(database: &Database) -> Result<Arc<Catalog>, LoadError> {
    read(database).map(|stored| stored.catalog)
}

/// Returns the catalog that this process read or wrote last, from which a reader can begin.
pub fn latest_catalog(database: &Database) -> StoredCatalog {
    Draft::of(database).map_or_else(|| database.state.latest.lock().clone(), Draft::read)
}

/// Returns the id of the database in the [latest catalog](latest_catalog), under which it registers in archives.
pub(crate) fn database_id(database: &Database) -> u64 {
    latest_catalog(database).catalog.lifecycle.database
}

/// Notes a catalog that was read or written.
pub fn note_catalog(database: &Database, stored: &StoredCatalog) {
    *database.state.latest.lock() = stored.clone();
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
    database: &Database,
    mut change: impl FnMut(&mut Catalog, &mut Transaction) -> Result<T, LoadError>,
) -> Result<(Arc<Catalog>, T), LoadError> {
    change_among(&Writers::default(), database, &mut change)
}

/// Changes the catalog as [`change_catalog`] does, in one transaction with other loads of this process. `change` must
/// not rely on stored keys that these write.
pub(crate) fn change_together<T>(
    database: &Database,
    mut change: impl FnMut(&mut Catalog, &mut Transaction) -> Result<T, LoadError>,
) -> Result<(Arc<Catalog>, T), LoadError> {
    try_change_together(database, &mut change)
}

/// As [`change_together`], for a change with reasons of its own to give up.
pub(crate) fn try_change_together<T, E: From<LoadError>>(
    database: &Database,
    change: &mut Change<'_, T, E>,
) -> Result<(Arc<Catalog>, T), E> {
    match Draft::of(database) {
        Some(_) => change_among(&Writers::default(), database, change),
        None => change_among(&database.state.writers, database, change),
    }
}

fn change_among<T, E: From<LoadError>>(
    writers: &Writers,
    database: &Database,
    change: &mut Change<'_, T, E>,
) -> Result<(Arc<Catalog>, T), E> {
    for _ in 0..ATTEMPTS_MAX {
        if let Some(changed) = writers.attempt(database, change)? {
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
    database: &Database,
    changed: Result<(Arc<Catalog>, T), LoadError>,
    find: impl FnOnce(&Catalog) -> Option<T>,
) -> Result<(Arc<Catalog>, T), LoadError> {
    let reason = match changed {
        Err(LoadError::Storage(StorageError::Unknown { reason })) => reason,
        known => return known,
    };
    let Ok((catalog, ())) = change_catalog(database, |_, _| Ok(())) else {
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

pub(crate) fn read(database: &Database) -> Result<StoredCatalog, LoadError> {
    if let Some(draft) = Draft::of(database) {
        return Ok(draft.read());
    }
    let stored = latest_catalog(database).reader().read(|keys| {
        let keys: Vec<Bytes> = keys.into_iter().map(|key| key.to_bytes().into()).collect();
        Ok::<_, LoadError>(database.batch_get_blocking(&keys)?)
    })?;
    note_catalog(database, &stored);
    Ok(stored)
}

#[cfg(test)]
mod tests {
    use genomdb_layout::catalog::TableKind;
    use genomdb_storage::{Config, Storage, testing::SimulatedDisk};

    use super::*;

    #[test]
    fn a_change_whose_response_was_lost() {
        let disk = Arc::new(SimulatedDisk::new());
        let database =
            Database::unchecked(Storage::open("/data", Config { disk, ..Config::default() }).unwrap());
        let lost = || Err(StorageError::Unknown { reason: "no answer".into() }.into());
        let find = |catalog: &Catalog| Some(catalog.table("main", "reads")?.id);
        let stored = read(&database).unwrap().root;
        let error = settled(&database, lost(), find).unwrap_err();
        assert!(matches!(error, LoadError::Storage(StorageError::Unavailable { .. })), "{error}");
        // What the lost change demands does not come back.
        assert_ne!(read(&database).unwrap().root, stored);

        let changed = change_catalog(&database, |catalog, _| {
            Ok(catalog.add_table("main", "reads", TableKind::Alignments).id)
        });
        let (catalog, id) = changed.unwrap();
        let (newer, found) = settled(&database, lost(), find).unwrap();
        assert_eq!((found, newer.version), (id, catalog.version + 1));

        database.close_blocking().unwrap();
        let error = settled(&database, lost(), find).unwrap_err();
        assert!(matches!(error, LoadError::Storage(StorageError::Unknown { .. })), "{error}");
    }
}
