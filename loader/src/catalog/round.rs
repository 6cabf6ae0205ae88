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

use genomdb_layout::catalog::Catalog;
use genomdb_storage::{Outcome, StorageError, Transaction};
use parking_lot::{Condvar, Mutex};

use super::{CatalogTransaction, Change, read};
use crate::{Database, LoadError, random::random};

/// The most changes of one transaction.
const MEMBERS_MAX: usize = 64;

/// The writers that take turns.
#[derive(Default)]
pub(super) struct Writers {
    /// The round that still takes members.
    open: Mutex<Option<Arc<Round>>>,
    /// Held by the leader of a round; counts the rounds in a row that another writer came before.
    pub(super) turn: Mutex<u32>,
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
    draft: Option<CatalogTransaction>,
    end: Option<End>,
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
    pub(super) fn attempt<T, E: From<LoadError>>(
        &self,
        database: &Database,
        change: &mut Change<'_, T, E>,
    ) -> Result<Option<(Arc<Catalog>, T)>, E> {
        let (round, leads) = self.join();
        let mut turn = leads.then(|| self.turn.lock());
        // The members wait together.
        back_off(turn.as_deref().copied().unwrap_or_default());
        if leads {
            self.begin(database, &round)?;
        }
        let made = round.make(change);
        if let Some(refusals) = turn.as_deref_mut() {
            round.commit();
            *refusals = if matches!(round.wait(), End::Refused(_)) { refusals.saturating_add(1) } else { 0 };
        }
        drop(turn);
        match (round.wait(), made.transpose().unwrap_or_else(|panic| resume_unwind(panic))) {
            (End::Failed(error), _) => Err(LoadError::from(error).into()),
            // The error of a change may follow from another one, so it counts only if that took effect.
            (End::Committed, made) => Ok(made.transpose()?.map(|(catalog, result, _)| (catalog, result))),
            // The conditions of a change are leases, and a lost lease does not come back.
            (End::Refused(Some(failed)), Some(Ok((.., own)))) if own.contains(&failed) => {
                Err(LoadError::LeaseLost.into())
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
    fn begin(&self, database: &Database, round: &Arc<Round>) -> Result<(), LoadError> {
        self.open.lock().take_if(|open| Arc::ptr_eq(open, round));
        let begun = read(database).map(|stored| CatalogTransaction::new(database, stored));
        let mut state = round.state.lock();
        state.end = begun.as_ref().err().map(|error| match error {
            LoadError::Storage(error) => End::Failed(error.clone()),
            _ => End::Refused(None),
        });
        round.changed.notify_all();
        begun.map(|draft| state.draft = Some(draft))
    }
}

impl Round {
    /// Adds a member's change to the draft; `None` if the round has ended without one.
    fn make<T, E: From<LoadError>>(
        &self,
        change: &mut Change<'_, T, E>,
    ) -> Option<thread::Result<Result<Made<T>, E>>> {
        let mut state = self.state.lock();
        self.changed.wait_while(&mut state, |state| state.draft.is_none() && state.end.is_none());
        let made = state.draft.as_mut().map(|draft| catch_unwind(AssertUnwindSafe(|| add(draft, change))));
        state.waiting -= 1;
        if state.waiting == 0 {
            self.changed.notify_all();
        }
        made
    }

    fn commit(&self) {
        let draft = {
            let mut state = self.state.lock();
            self.changed.wait_while(&mut state, |state| state.waiting > 0);
            state.draft.take()
        };
        let end = match draft.map_or(Ok(Outcome::Committed), CatalogTransaction::commit) {
            Ok(Outcome::Committed) => End::Committed,
            Ok(Outcome::ConditionFailed { condition, .. }) => End::Refused(Some(condition)),
            Err(error) => End::Failed(error),
        };
        self.state.lock().end = Some(end);
        self.changed.notify_all();
    }

    fn wait(&self) -> End {
        let mut state = self.state.lock();
        self.changed.wait_while(&mut state, |state| state.end.is_none());
        state.end.clone().unwrap_or(End::Refused(None))
    }
}

/// Makes a change as a version of its own; after an error the draft is as it was.
fn add<T, E: From<LoadError>>(
    draft: &mut CatalogTransaction,
    change: &mut Change<'_, T, E>,
) -> Result<Made<T>, E> {
    let (mut next, mut own) = (Catalog::clone(draft.catalog()), Transaction::default());
    let result = change(&mut next, &mut own)?;
    let conditions = draft.add(next, own)?;
    Ok((Arc::clone(draft.catalog()), result, conditions))
}

/// Pauses after so many refusals in a row: writers that try again at the same moment would meet again.
pub(super) fn back_off(refusals: u32) {
    if refusals > 0 {
        thread::sleep(Duration::from_micros(random() % (1000 << (refusals / 4).min(7))));
    }
}
