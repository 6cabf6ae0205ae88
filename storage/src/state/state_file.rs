//! The redb database over the state file: transactions, and the mapping of their errors.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, OnceLock},
};

use parking_lot::{MappedRwLockReadGuard, Mutex, RwLock, RwLockReadGuard};
use redb::{Database, Durability, ReadTransaction, ReadableDatabase as _, StorageBackend, WriteTransaction};

use super::{
    blobs::BlobWriter,
    fault::Fault,
    free_space::Peak,
    header::Header,
    page_file::{Backend, PageFile},
};
use crate::{error::StorageError, kv::Key};

/// An open state file.
#[derive(Debug)]
pub(super) struct StateFile {
    pub(super) pages: Arc<PageFile>,
    /// The database, locked for reading to begin a transaction, for writing to compact and to close.
    database: RwLock<Option<Database>>,
    /// A key at or before the first page that could not be read.
    pub(super) unreadable_near: OnceLock<Key>,
    /// Set when the reader that has met a failure has returned, and has noted its key if it had one.
    pub(super) failure_reported: OnceLock<()>,
    /// The most that the file has held, once that was read.
    pub(super) peak: Mutex<Option<Peak>>,
}

impl StateFile {
    /// Opens the database in `pages`, and repairs it if a crash made that necessary.
    pub(super) fn open(pages: Arc<PageFile>, cache_bytes: u64) -> Result<Self, StorageError> {
        Self::open_through(Backend(Arc::clone(&pages)), &pages, cache_bytes)
    }

    /// As [`StateFile::open`], with the backend through which redb reads and writes `pages`.
    pub(super) fn open_through(
        backend: impl StorageBackend,
        pages: &Arc<PageFile>,
        cache_bytes: u64,
    ) -> Result<Self, StorageError> {
        let (database, unreadable_near, failure_reported, peak) = Default::default();
        let file = Self { pages: Arc::clone(pages), database, unreadable_near, failure_reported, peak };
        let header = pages.header()?;
        // Damage that no checksum shows, as in the allocator's own tables, may make redb panic.
        let opened = catch_unwind(AssertUnwindSafe(|| open_database(backend, pages, cache_bytes, header)));
        let database = match opened {
            Ok(opened) => opened.map_err(|fault| file.error(fault))?,
            Err(_) => {
                return Err(pages.read_failure().unwrap_or_else(|| {
                    StorageError::corrupt(pages.path(), 0, "redb cannot make sense of it")
                }));
            }
        };
        file.pages.set_repairing(false);
        *file.database.write() = Some(database);
        pages.blobs.load_marker(&file.read()?).map_err(|fault| file.error(fault))?;
        Ok(file)
    }

    /// Runs `change` in one transaction, which is rolled back after an error. Waits for other writers.
    pub(super) fn write<T>(
        &self,
        durability: Durability,
        change: impl FnOnce(&WriteTransaction) -> Result<T, Fault>,
    ) -> Result<T, StorageError> {
        let database = self.database()?;
        let run = || {
            let mut transaction = database.begin_write()?;
            transaction.set_durability(durability)?;
            // With the allocator's state in the commit, opening after a crash need not walk the file.
            transaction.set_quick_repair(matches!(durability, Durability::Immediate));
            let done = change(&transaction)?;
            transaction.commit()?;
            Ok(done)
        };
        run().map_err(|fault| self.error(fault))
    }

    /// As [`StateFile::write`], for a change that adds or deletes values.
    pub(super) fn write_values<T>(
        &self,
        durability: Durability,
        change: impl for<'t> FnOnce(&'t WriteTransaction, &mut BlobWriter<'t>) -> Result<T, Fault>,
    ) -> Result<T, StorageError> {
        let blobs = &self.pages.blobs;
        let (done, has_deleted) = self.write(durability, |transaction| {
            let mut writer = BlobWriter::new(blobs, transaction);
            Ok((change(transaction, &mut writer)?, writer.finish()?))
        })?;
        if has_deleted {
            blobs.note_deletions();
        }
        Ok(done)
    }

    /// Begins a read transaction, which sees one moment of the state.
    pub(super) fn read(&self) -> Result<ReadTransaction, StorageError> {
        self.database()?.begin_read().map_err(|error| self.error(error.into()))
    }

    /// Rewrites the file to be as small as possible. Waits for transactions that begin or write.
    ///
    /// # Errors
    ///
    /// redb's `TransactionInProgress` while a moment of the state is still being read.
    pub(super) fn compact(&self) -> Result<(), StorageError> {
        let mut database = self.database.write();
        let database = database.as_mut().ok_or(StorageError::Closed)?;
        while database.compact().map_err(|error| self.error(error.into()))? {}
        Ok(())
    }

    /// Closes the file; later calls return [`StorageError::Closed`].
    pub(super) fn close(&self) {
        *self.database.write() = None;
    }

    fn database(&self) -> Result<MappedRwLockReadGuard<'_, Database>, StorageError> {
        RwLockReadGuard::try_map(self.database.read(), Option::as_ref).map_err(|_| StorageError::Closed)
    }

    /// Converts a fault to an error: the first failed read of the file, if there was one.
    pub(super) fn error(&self, fault: Fault) -> StorageError {
        match fault {
            Fault::Redb(source) => {
                let failure = self.pages.read_failure();
                // Other readers get another error from redb.
                if failure.is_some() && matches!(*source, redb::Error::Io(_)) {
                    self.failure_reported.get_or_init(|| ());
                }
                let path = self.pages.path().to_owned();
                failure.unwrap_or_else(|| StorageError::State { path, source: Arc::from(source) })
            }
            Fault::Unreadable(source, key) => {
                self.unreadable_near.get_or_init(|| key);
                self.error(Fault::Redb(source))
            }
            Fault::Corrupt(reason) => StorageError::corrupt(self.pages.path(), 0, reason),
            Fault::Other(error) => error,
        }
    }
}

fn open_database(
    backend: impl StorageBackend,
    pages: &Arc<PageFile>,
    cache_bytes: u64,
    header: Option<Header>,
) -> Result<Database, Fault> {
    let repaired = Arc::clone(pages);
    let mut database = redb::Builder::new()
        .set_cache_size(usize::try_from(cache_bytes).unwrap_or(usize::MAX))
        .set_repair_callback(move |repair| {
            let progress = repair.progress();
            tracing::warn!(path = %repaired.path().display(), progress, "repairing the state file");
            repaired.set_repairing(true);
        })
        .create_with_backend(backend)?;
    // A file to which another process writes is not checked: it is often in the midst of a commit.
    if header.is_some_and(|header| header.is_doubtful) && !pages.is_watched() {
        let _whole = database.check_integrity()?;
    }
    Ok(database)
}
