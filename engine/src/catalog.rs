//! The catalog of the node: which version is read by whom, and what may be deleted when they are done.

mod pinned;

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use genomdb_layout::catalog::{Catalog, StoredCatalog};
use genomdb_loader::{Garbage, LoadError, latest_catalog, note_catalog, replace_catalog};
use genomdb_storage::{Outcome, Storage, Transaction};
use parking_lot::Mutex;
use tokio::runtime::Handle;

use crate::QueryError;

/// Reads and changes the catalog.
#[derive(Debug)]
pub(crate) struct CatalogStore {
    storage: Storage,
    /// The newest version that was read.
    latest: AtomicU64,
    readers: Arc<Readers>,
}

/// Who reads which version, and what waits for them to end.
#[derive(Debug, Default)]
struct Readers {
    /// How many each version has.
    counts: Mutex<BTreeMap<u64, usize>>,
    /// What drops left for readers of older versions.
    garbage: Mutex<Vec<Garbage>>,
    /// Held while some of that is deleted.
    collecting: Mutex<()>,
    /// Whether a reader that ended has asked for it, and is not heard yet.
    is_asked: AtomicBool,
}

impl Readers {
    /// Whether a reader has an older version than the first that does not show this garbage.
    fn is_read(&self, garbage: &Garbage) -> bool {
        let oldest = self.counts.lock().keys().next().copied();
        oldest.is_some_and(|oldest| oldest < garbage.catalog_version())
    }

    /// Deletes what no reader can see any more, and waits for others who do. Blocks.
    fn collect(&self) -> Result<(), LoadError> {
        let _turn = self.collecting.lock();
        self.is_asked.store(false, Ordering::SeqCst);
        let free: Vec<_> = self.garbage.lock().extract_if(.., |garbage| !self.is_read(garbage)).collect();
        free.into_iter().try_for_each(Garbage::collect)
    }
}

/// A catalog version in use: what it shows stays on the disk as long as this value lives.
#[derive(Clone, Debug)]
pub(crate) struct Pin {
    catalog: Arc<Catalog>,
    _reader: Arc<Reader>,
}

/// A reader of a version, or of a later one.
#[derive(Debug)]
struct Reader {
    version: u64,
    readers: Arc<Readers>,
    /// Where threads are that may wait.
    runtime: Handle,
}

impl Reader {
    fn new(version: u64, readers: &Arc<Readers>, runtime: &Handle) -> Self {
        *readers.counts.lock().entry(version).or_default() += 1;
        Self { version, readers: Arc::clone(readers), runtime: runtime.clone() }
    }
}

impl Pin {
    pub(crate) fn catalog(&self) -> &Arc<Catalog> {
        &self.catalog
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        {
            let mut counts = self.readers.counts.lock();
            if let Some(count) = counts.get_mut(&self.version) {
                *count -= 1;
                if *count == 0 {
                    counts.remove(&self.version);
                }
            }
        }
        // The last one that could see what was dropped has it deleted.
        let is_free = self.readers.garbage.lock().iter().any(|garbage| !self.readers.is_read(garbage));
        if is_free && !self.readers.is_asked.swap(true, Ordering::SeqCst) {
            let readers = Arc::clone(&self.readers);
            drop(self.runtime.spawn_blocking(move || {
                if let Err(error) = readers.collect() {
                    // It lies in nobody's way, and the next load looks for it.
                    tracing::warn!(%error, "dropped rows were not deleted");
                }
            }));
        }
    }
}

impl CatalogStore {
    pub(crate) fn new(storage: Storage) -> Self {
        Self { storage, latest: AtomicU64::new(0), readers: Arc::default() }
    }

    /// Returns the catalog as it is now, for a statement that reads no rows.
    pub(crate) async fn current(&self) -> Result<Arc<Catalog>, QueryError> {
        Ok(self.read().await?.catalog)
    }

    /// Returns the catalog as it is now, and keeps its rows from being deleted.
    pub(crate) async fn pin(&self) -> Result<Pin, QueryError> {
        // Between reading and counting, a drop must not find the version unused: counted before, as a reader
        // of the version that is known, which no version to come precedes.
        let (known, runtime) = (self.latest.load(Ordering::SeqCst), Handle::current());
        let _counted = Reader::new(known, &self.readers, &runtime);
        let catalog = self.read().await?.catalog;
        let reader = Reader::new(catalog.version, &self.readers, &runtime);
        Ok(Pin { catalog, _reader: Arc::new(reader) })
    }

    /// Changes the catalog; `change` runs again if another writer came first.
    pub(crate) async fn update<T>(
        &self,
        mut change: impl FnMut(&mut Catalog) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        loop {
            let stored = self.read().await?;
            let mut next = Catalog::clone(&stored.catalog);
            let result = change(&mut next)?;
            if next == *stored.catalog {
                return Ok(result);
            }
            next.version += 1;
            let mut transaction = Transaction::default();
            let next = replace_catalog(&mut transaction, &stored, next);
            if self.storage.transact(transaction).await? == Outcome::Committed {
                note_catalog(&self.storage, &next);
                return Ok(result);
            }
        }
    }

    /// Takes over what a drop has left. It is deleted by [`CatalogStore::collect`], or when the last reader of
    /// an older version ends.
    pub(crate) fn leave(&self, garbage: Garbage) {
        self.readers.garbage.lock().push(garbage);
    }

    /// Deletes dropped data now, or when its last reader ends. Blocks.
    pub(crate) fn delete_when_unread(&self, garbage: Garbage) {
        self.leave(garbage);
        if let Err(error) = self.collect() {
            // It is dropped all the same; the next load looks for what is left.
            tracing::warn!(%error, "dropped rows were not deleted");
        }
    }

    /// Deletes what no reader can see any more, and waits for others who do. Blocks.
    pub(crate) fn collect(&self) -> Result<(), LoadError> {
        self.readers.collect()
    }

    /// Reads the catalog: its root, and more only if that is another. Waits without keeping a thread: its range may
    /// have no leader.
    async fn read(&self) -> Result<StoredCatalog, QueryError> {
        let mut reader = latest_catalog(&self.storage).reader();
        loop {
            let keys = reader.keys().into_iter().map(|key| key.to_bytes().into()).collect();
            let values = self.storage.batch_get(keys).await?;
            if let Some(read) = reader.take(values)? {
                note_catalog(&self.storage, &read);
                self.latest.fetch_max(read.catalog.version, Ordering::SeqCst);
                return Ok(read);
            }
        }
    }
}
