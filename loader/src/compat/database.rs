//! Finds the database of a store, for the released items that are given only the store.

#![expect(deprecated)]

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use genomdb_layout::catalog::Catalog;
use genomdb_storage::{Storage, StorageError, ValueStore};
use parking_lot::Mutex;

use crate::{CheckNodes, Database, LoadError, TieredStorage};

/// A rule for the catalog before and after each change, which may block.
pub type CheckChange = fn(&Storage, &Catalog, &Catalog) -> Result<(), LoadError>;

/// Makes a handle of the database from a handle of its store. It holds none, which would keep the store open.
type WithHandle = Arc<dyn Fn(Storage) -> Database + Send + Sync>;

#[derive(Default)]
struct Known {
    database: Mutex<Option<WithHandle>>,
    /// Held while a database is made for a store without a node.
    opening: Mutex<()>,
    check_change: OnceLock<CheckChange>,
    check_nodes: OnceLock<CheckNodes>,
}

impl Database {
    /// Returns the database of the node that has a store; without a node, one with the checks that a program sets.
    pub fn in_store(storage: &Storage) -> Self {
        let known = storage.companion::<Known>();
        let _opening = known.opening.lock();
        let with_handle = known.database.lock().clone();
        match with_handle {
            Some(with_handle) => with_handle(storage.clone()),
            None => Self::new(storage.clone(), check_change, check_nodes),
        }
    }

    pub(crate) fn share_with_released_functions(&self) {
        let Self { tiered: TieredStorage { storage, tiers, mounts, site }, state } = self.clone();
        let with_handle = move |storage| Self {
            tiered: TieredStorage {
                storage,
                tiers: tiers.clone(),
                mounts: mounts.clone(),
                site: site.clone(),
            },
            state: state.clone(),
        };
        *storage.companion::<Known>().database.lock() = Some(Arc::new(with_handle));
    }
}

fn check_change(database: &Database, before: &Catalog, after: &Catalog) -> Result<(), LoadError> {
    database.companion::<Known>().check_change.get().map_or(Ok(()), |check| check(database, before, after))
}

fn check_nodes(storage: &Storage, target: &str) -> Result<(), StorageError> {
    storage.companion::<Known>().check_nodes.get().map_or(Ok(()), |check| check(storage, target))
}

/// Sets the rule that each change of the catalog obeys in addition to those of its policy, in a store without a node.
pub fn check_changes_with(storage: &Storage, check: CheckChange) {
    storage.companion::<Known>().check_change.get_or_init(|| check);
}

/// Sets the check that precedes each write to an archive. A node of a cluster keeps its own.
pub fn check_archives_with(storage: &Storage, check: CheckNodes) {
    storage.companion::<Known>().check_nodes.get_or_init(|| check);
    if storage.admin().is_none() {
        *Database::in_store(storage).site.check_nodes.lock() = check_nodes;
    }
}

/// The store with the archives of its sources, and with the sources that are attached to it.
#[derive(Clone, Debug)]
pub struct TieredStore(pub Storage);

impl ValueStore for TieredStore {
    fn values(&self, keys: &[Bytes]) -> Result<Vec<Option<Bytes>>, StorageError> {
        Database::in_store(&self.0).values(keys)
    }
}
