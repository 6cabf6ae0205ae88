//! Changes of the catalog that wait at the same time share one read and one transaction.
//!
//! The first writer of a round leads it. When the round before has ended, it reads the catalog, each member makes its
//! change on its own thread, and the leader commits all of them.

use std::{
    ops::Range,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::Arc,
    thread,
    time::Duration,
};

use genomdb_layout::catalog::{Catalog, StoredCatalog};
use genomdb_storage::{Outcome, Storage, StorageError, Transaction};
use parking_lot::{Condvar, Mutex};

use super::{Change, note_catalog, read, record, swap};
use crate::{LoadError, is_held_back, journal::lease::random};

/// The most changes of one transaction.
const MEMBERS_MAX: usize = 64;

/// The writers that take turns.
#[derive(Default)]
pub(super) struct Writers {
    /// The round that still takes members.
    open: Mutex<Option<Arc<Round>>>,
    /// Held by the leader of a round; counts the rounds in a row that another writer came before.
    turn: Mutex<u32>,
}

#[derive(Default)]
struct Round {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    /// The members that have not made their change yet.
    waiting: usize,
    draft: Option<Draft>,
    end: Option<End>,
}

/// The catalog with the changes so far.
struct Draft {
    catalog: Arc<Catalog>,
    transaction: Transaction,
    is_held_back: bool,
}

#[derive(Clone)]
enum End {
    /// All changes took effect.
    Committed,
    /// Nothing took effect; the condition with this number failed, if it is known.
    Refused(Option<usize>),
    Failed(StorageError),
}

/// The catalog after a member's change, its result, and the numbers of its conditions.
type Made<T> = (Arc<Catalog>, T, Range<usize>);

impl Writers {
    /// Tries a change once; `None` if another change came in between.
    pub(super) fn attempt<T>(
        &self,
        storage: &Storage,
        change: &mut Change<'_, T>,
    ) -> Result<Option<(Arc<Catalog>, T)>, LoadError> {
        let (round, leads) = self.join();
        let mut turn = leads.then(|| self.turn.lock());
        if let Some(refusals @ 1..) = turn.as_deref() {
            // Writers that try again at the same moment would meet again. The members wait together.
            thread::sleep(Duration::from_micros(random() % (1000 << (refusals / 4).min(7))));
        }
        let stored = leads.then(|| self.begin(storage, &round)).transpose()?;
        let made = round.make(change);
        if let Some((stored, refusals)) = stored.zip(turn.as_deref_mut()) {
            round.commit(storage, &stored);
            *refusals = if matches!(round.wait(), End::Refused(_)) { refusals.saturating_add(1) } else { 0 };
        }
        drop(turn);
        match (round.wait(), made.transpose().unwrap_or_else(|panic| resume_unwind(panic))) {
            (End::Failed(error), _) => Err(error.into()),
            // The error of a change may follow from another one, so it counts only if that took effect.
            (End::Committed, made) => Ok(made.transpose()?.map(|(catalog, answer, _)| (catalog, answer))),
            // The conditions of a change are leases, and a lost lease does not come back.
            (End::Refused(Some(failed)), Some(Ok((.., own)))) if own.contains(&failed) => {
                Err(LoadError::LeaseLost)
            }
            (End::Refused(_), _) => Ok(None),
        }
    }

    /// Returns the round of the caller, and whether it leads that.
    fn join(&self) -> (Arc<Round>, bool) {
        let mut open = self.open.lock();
        let round = Arc::clone(open.get_or_insert_default());
        let members = {
            let mut state = round.state.lock();
            state.waiting += 1;
            state.waiting
        };
        if members == MEMBERS_MAX {
            *open = None;
        }
        (round, members == 1)
    }

    /// Closes the round and then reads the catalog, so that each member sees all changes from before its call.
    fn begin(&self, storage: &Storage, round: &Arc<Round>) -> Result<StoredCatalog, LoadError> {
        self.open.lock().take_if(|open| Arc::ptr_eq(open, round));
        let stored = read(storage);
        let is_held_back = stored.as_ref().is_ok_and(|stored| is_held_back(storage, stored));
        let mut state = round.state.lock();
        match &stored {
            Ok(stored) => {
                state.draft = Some(Draft {
                    catalog: Arc::clone(&stored.catalog),
                    transaction: Transaction::default(),
                    is_held_back,
                });
            }
            Err(LoadError::Storage(error)) => state.end = Some(End::Failed(error.clone())),
            Err(_) => state.end = Some(End::Refused(None)),
        }
        round.changed.notify_all();
        stored
    }
}

impl Round {
    /// Adds a member's change to the draft; `None` if the round has ended without one.
    fn make<T>(&self, change: &mut Change<'_, T>) -> Option<thread::Result<Result<Made<T>, LoadError>>> {
        let mut state = self.state.lock();
        self.changed.wait_while(&mut state, |state| state.draft.is_none() && state.end.is_none());
        let made = state.draft.as_mut().map(|draft| catch_unwind(AssertUnwindSafe(|| draft.add(change))));
        state.waiting -= 1;
        if state.waiting == 0 {
            self.changed.notify_all();
        }
        made
    }

    fn commit(&self, storage: &Storage, stored: &StoredCatalog) {
        let draft = {
            let mut state = self.state.lock();
            self.changed.wait_while(&mut state, |state| state.waiting > 0);
            state.draft.take().filter(|draft| !Arc::ptr_eq(&draft.catalog, &stored.catalog))
        };
        let end = draft.map_or(End::Committed, |Draft { catalog, mut transaction, is_held_back }| {
            let next = swap(&mut transaction, stored, Arc::unwrap_or_clone(catalog), is_held_back);
            match storage.transact_blocking(transaction) {
                Ok(Outcome::Committed) => {
                    note_catalog(storage, &next);
                    End::Committed
                }
                Ok(Outcome::ConditionFailed { condition, .. }) => End::Refused(Some(condition)),
                Err(error) => End::Failed(error),
            }
        });
        self.state.lock().end = Some(end);
        self.changed.notify_all();
    }

    fn wait(&self) -> End {
        let mut state = self.state.lock();
        self.changed.wait_while(&mut state, |state| state.end.is_none());
        state.end.clone().unwrap_or(End::Refused(None))
    }
}

impl Draft {
    /// Makes a change as a version of its own; after an error the draft is as it was.
    fn add<T>(&mut self, change: &mut Change<'_, T>) -> Result<Made<T>, LoadError> {
        let (mut next, mut own) = (Catalog::clone(&self.catalog), Transaction::default());
        let answer = change(&mut next, &mut own)?;
        next.version += 1;
        record(&mut own, &self.catalog, &mut next, self.is_held_back)?;
        let first = self.transaction.conditions.len();
        self.transaction.conditions.append(&mut own.conditions);
        self.transaction.batch.append(own.batch);
        self.catalog = Arc::new(next);
        Ok((Arc::clone(&self.catalog), answer, first..self.transaction.conditions.len()))
    }
}
