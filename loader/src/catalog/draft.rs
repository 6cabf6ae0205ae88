//! The private catalog of a transaction of several statements.
//!
//! A handle of the store that has a [`Draft`] attached reads and changes that catalog, so loads, ingests and drops run in
//! a transaction as they do outside of one. Their sources are written at once, but keep their journals and leases until
//! the commit: after a crash, they are leftovers like those of any load (TXN-1).

mod commit;
mod merge;
mod sources;

use std::{collections::HashSet, sync::Arc};

use genomdb_layout::{
    catalog::{Catalog, StoredCatalog},
    key::TableId,
};
use genomdb_storage::{Outcome, Storage, StorageError, Transaction};
use parking_lot::Mutex;

use self::sources::Sources;
use super::{change_together, read};
use crate::{Database, LoadError, VersionPin, catalog::live::Running};

pub use self::commit::CommitError;

/// The most source numbers that are reserved before they are needed.
const SPARE_NUMBERS_MAX: u32 = 64;

/// A catalog that began as the stored one, with changes that nobody else sees yet. All methods may block.
#[derive(Debug)]
pub struct Draft {
    /// The database without the draft.
    pub(crate) database: Database,
    base: StoredCatalog,
    /// Keeps the version of `base`, so that it finds its history.
    catalog: Mutex<Arc<Catalog>>,
    /// The loads that run in the draft.
    pub(crate) running: Arc<Running>,
    /// The tables whose rows were replaced; the sources do not tell that of an empty one.
    pub(crate) replaced: Mutex<HashSet<TableId>>,
    readers: Arc<()>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    is_open: bool,
    /// The first numbers that are not reserved for the draft.
    tables_end: u32,
    sources_end: u32,
    spare_numbers: u32,
    sources: Sources,
    pin: Option<VersionPin>,
    /// The conditions and writes that belong to the commit.
    deferred: Transaction,
    /// Whether it has only one statement, which may write any number of sources.
    is_of_one_statement: bool,
}

/// Keeps the uncommitted sources of a [`Draft`] from being erased.
#[derive(Clone, Debug)]
pub struct DraftReader {
    _counted: Arc<()>,
    _draft: Storage,
}

impl Database {
    /// Takes a snapshot of the catalog; returns the draft, and the handle of the database that works on it.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read.
    pub fn begin_draft(&self) -> Result<(Arc<Draft>, Self), LoadError> {
        let (pin, base) = (self.pin_newest()?.0, read(self)?);
        let Catalog { next_table: tables_end, next_source: sources_end, .. } = *base.catalog;
        let state = State { is_open: true, tables_end, sources_end, pin: Some(pin), ..State::default() };
        let draft = Arc::new(Draft {
            database: self.clone(),
            catalog: Mutex::new(Arc::clone(&base.catalog)),
            base,
            running: Arc::default(),
            replaced: Mutex::default(),
            readers: Arc::default(),
            state: Mutex::new(state),
        });
        Ok((Arc::clone(&draft), self.with_handle(self.with_attachment(Some(draft)))))
    }

    /// Returns the handle that works on the stored catalog. Does not block.
    pub fn outside_draft(&self) -> &Self {
        Draft::of(self).map_or(self, |draft| &draft.database)
    }
}

impl Draft {
    /// Lifts the limit on the number of sources, for the transaction of a single statement.
    #[doc(hidden)]
    pub fn end_with_statement(&self) {
        self.state.lock().is_of_one_statement = true;
    }

    /// Adds conditions and writes to the commit, if that changes the catalog.
    #[doc(hidden)]
    pub fn defer(&self, mut writes: Transaction) {
        let deferred = &mut self.state.lock().deferred;
        deferred.conditions.append(&mut writes.conditions);
        deferred.batch.append(writes.batch);
    }

    /// Returns the draft on which a handle works. Does not block.
    pub fn of(storage: &Storage) -> Option<&Self> {
        storage.attachment()
    }

    /// Registers a query before it reads the catalog of a handle. Does not block.
    pub fn reader(storage: &Storage) -> Option<DraftReader> {
        Self::of(storage)
            .map(|draft| DraftReader { _counted: Arc::clone(&draft.readers), _draft: storage.clone() })
    }

    /// Whether a query reads the draft. Does not block.
    pub fn has_readers(&self) -> bool {
        Arc::strong_count(&self.readers) > 1
    }

    /// Returns the catalog with which the draft began. Does not block.
    pub const fn base(&self) -> &Arc<Catalog> {
        &self.base.catalog
    }

    pub(super) fn read(&self) -> StoredCatalog {
        let mut stored = self.base.clone();
        stored.catalog = Arc::clone(&self.catalog.lock());
        stored
    }

    /// Replaces the catalog that was read. As with the stored one, the last condition fails if the change must be made again.
    pub(super) fn replace(
        &self,
        read: &Arc<Catalog>,
        next: Arc<Catalog>,
        writes: Transaction,
    ) -> Result<Outcome, StorageError> {
        let mut state = self.state.lock();
        if !state.is_open {
            return Err(StorageError::Closed);
        }
        let again = Outcome::ConditionFailed { condition: writes.conditions.len(), found: None };
        if !Arc::ptr_eq(read, &self.catalog.lock()) {
            return Ok(again);
        }
        if next.next_table > state.tables_end || next.next_source > state.sources_end {
            let renumbered = self.reserve_numbers(&mut state, read, &next)?;
            *self.catalog.lock() = Arc::new(renumbered);
            return Ok(again);
        }
        let outcome = state.sources.write(&self.database, writes)?;
        if outcome == Outcome::Committed {
            *self.catalog.lock() = next;
        }
        Ok(outcome)
    }

    /// Takes as many numbers from the stored catalog as a change needs; returns `read` with these as its next ones.
    fn reserve_numbers(
        &self,
        state: &mut State,
        read: &Catalog,
        next: &Catalog,
    ) -> Result<Catalog, StorageError> {
        let (tables, sources) =
            (next.next_table - read.next_table, next.next_source - read.next_source + state.spare_numbers);
        let reserved = change_together(&self.database, |stored, _| {
            stored.next_table += tables;
            stored.next_source += sources;
            Ok((stored.next_table, stored.next_source))
        });
        (_, (state.tables_end, state.sources_end)) = reserved.map_err(|error| match error {
            LoadError::Storage(error) => error,
            other => StorageError::Unavailable { reason: other.to_string().into() },
        })?;
        state.spare_numbers = (2 * state.spare_numbers + 1).min(SPARE_NUMBERS_MAX);
        Ok(Catalog {
            next_table: state.tables_end - tables,
            next_source: state.sources_end - sources,
            ..read.clone()
        })
    }

    /// Discards the changes. Their data is erased now, or when the last reader has ended.
    pub fn roll_back(&self) {
        let mut state = self.state.lock();
        (state.is_open, state.pin) = (false, None);
        *self.catalog.lock() = Arc::clone(self.base());
        drop(state);
        self.erase_unused();
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        let (database, mut state) = (self.database.clone(), std::mem::take(self.state.get_mut()));
        if state.pin.is_some() || !state.sources.is_empty() {
            // The last owner may be a task, which must not block. Without the thread, the sources are leftovers.
            let _detached = std::thread::Builder::new().name("rollback".to_owned()).spawn(move || {
                state.sources.erase(&database, |_| true);
                drop(state);
            });
        }
    }
}
