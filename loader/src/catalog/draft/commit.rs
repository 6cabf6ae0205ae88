//! Makes all changes of a draft one version of the stored catalog (TXN-1).

use std::sync::Arc;

use genomdb_layout::{catalog::Catalog, history::HistoryEntry, key::TableId};
use genomdb_storage::{Outcome, StorageError, Transaction};

use super::{Draft, merge::merge, sources::ids};
use crate::{
    CatalogTransaction, Garbage, LoadError,
    catalog::{ATTEMPTS_MAX, change_catalog, read, round::back_off},
    history_since,
};

/// The reasons for which a draft is not committed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CommitError {
    /// Another change came first; the same statements may succeed in a new transaction.
    #[error("{0} was changed by another transaction")]
    Conflict(String),
    /// These tables would get back samples that were erased.
    #[doc(hidden)]
    #[error("the transaction has copied a sample that was erased")]
    Erased(Vec<TableId>),
    /// A rule refused the changes, or the store failed. After [`StorageError::Unknown`], they may still take effect.
    #[error(transparent)]
    Failed(#[from] LoadError),
}

impl Draft {
    /// Makes the changes visible, all or none, and ends the draft; returns the data that they may have dropped.
    ///
    /// # Errors
    ///
    /// See [`CommitError`].
    pub fn commit(&self) -> Result<Option<Garbage>, CommitError> {
        self.commit_unless_erased().inspect_err(|_| self.roll_back())
    }

    /// As [`Draft::commit`], but the draft stays open after [`CommitError::Erased`], so that the samples can be removed.
    ///
    /// # Errors
    ///
    /// See [`CommitError`].
    #[doc(hidden)]
    pub fn commit_unless_erased(&self) -> Result<Option<Garbage>, CommitError> {
        let mut state = self.state.lock();
        let own = self.read().catalog;
        let used = ids(&own);
        let published = match std::mem::take(&mut state.is_open) {
            false => Err(LoadError::Cancelled.into()),
            true if Arc::ptr_eq(&own, self.base()) => Ok(None),
            true => self.publish(&own, &state.sources.publication(&used, state.deferred.clone())).map(Some),
        };
        if matches!(published, Err(CommitError::Erased(_))) {
            state.is_open = true;
            return published;
        }
        // After an unknown outcome, the collection of leftovers finds out whether the sources are needed.
        if matches!(
            published,
            Ok(_) | Err(CommitError::Failed(LoadError::Storage(StorageError::Unknown { .. })))
        ) {
            state.sources.release(&used);
        }
        drop(state);
        self.roll_back();
        published
    }

    fn publish(&self, own: &Catalog, writes: &Transaction) -> Result<Garbage, CommitError> {
        let _turn = self.database.state.writers.turn.lock();
        for refusals in 0..ATTEMPTS_MAX {
            back_off(refusals);
            let mut transaction = CatalogTransaction::new(&self.database, read(&self.database)?);
            let before = Arc::clone(transaction.catalog());
            let merged = merge([self.base(), own, &before], &self.replaced.lock())?;
            self.check_views(own, &before, &merged)?;
            let leases = match transaction.add_checked(merged, writes.clone()) {
                Err(_) if !transaction.with_erased.is_empty() => {
                    return Err(CommitError::Erased(transaction.with_erased));
                }
                added => added?,
            };
            let after = Arc::clone(transaction.catalog());
            let is_committed = match transaction.commit() {
                Ok(Outcome::ConditionFailed { condition, .. }) if leases.contains(&condition) => {
                    Err(LoadError::LeaseLost)
                }
                Ok(outcome) => Ok(outcome == Outcome::Committed),
                Err(error @ StorageError::Unknown { .. }) => {
                    self.took_effect(&before, &after).ok_or(error.into())
                }
                Err(error) => Err(error.into()),
            };
            if is_committed? {
                return Ok(Garbage::new(&self.database, after.version));
            }
        }
        Err(LoadError::CatalogBusy { attempts: ATTEMPTS_MAX }.into())
    }

    /// Each side has checked its own changes against its own views (VIEW-1), but not against those of the other.
    fn check_views(&self, own: &Catalog, stored: &Catalog, merged: &Catalog) -> Result<(), CommitError> {
        let sides = [Some(own), (stored.views != self.base().views).then_some(stored)];
        match sides
            .into_iter()
            .flatten()
            .try_for_each(|side| (self.database.state.rule)(&self.database, side, merged))
        {
            Err(LoadError::Refused { .. }) => {
                Err(CommitError::Conflict("a view, or a table of it,".to_owned()))
            }
            checked => Ok(checked?),
        }
    }

    /// Looks for a change whose response was lost in the history; `None` if that cannot tell.
    fn took_effect(&self, before: &Catalog, after: &Catalog) -> Option<bool> {
        // After one more change, it has taken effect or never will.
        let (now, ()) = change_catalog(&self.database, |_, _| Ok(())).ok()?;
        let Some((own, _)) = HistoryEntry::between(before, after, after.lifecycle.changed_ms) else {
            return Some(false);
        };
        let entries = history_since(&self.database, &now, before.version).ok()?;
        if entries.first().is_some_and(|first| {
            (first.version, first.time_ms, &first.changes) == (own.version, own.time_ms, &own.changes)
        }) {
            return Some(true);
        }
        (read(&self.database).ok()?.catalog.lifecycle.oldest <= before.version).then_some(false)
    }
}
