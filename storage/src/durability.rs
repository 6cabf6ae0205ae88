//! Relaxed durability: writes to some keys are acknowledged before their fsync.
//!
//! LOG-3: only a node without peers may do that. A replica that forgets an acknowledged entry can help to elect a
//! leader without it, while others have applied it: the replicas would differ for good.

use std::time::Duration;

use crate::{
    action::{Action, Proposal},
    error::StorageError,
    kv::{KeyRange, Operation},
    log::Entry,
    raft::log_store::COMMAND,
};

/// The reason for which a node with relaxed durability takes no part in a larger cluster.
pub(crate) const ONLY_ALONE: &str =
    "relaxed durability is only for a cluster of one node: after a power cut, replicas could differ";

/// A policy that trades the last writes before a power cut for latency; see
/// [`NodeOptions::relaxed_durability`](crate::NodeOptions::relaxed_durability).
///
/// A write that changes only the policy's keys, within one range and without deleting a span,
/// is acknowledged once the operating system has it.
/// The end of the process loses nothing. A power cut loses at most such writes of the last window, plus the time of
/// one fsync: the newest ones, each as a whole. Every other write is durable when it is acknowledged, with all before it.
#[derive(Clone, Debug)]
pub struct RelaxedDurability {
    window: Duration,
    keys: KeyRange,
}

impl RelaxedDurability {
    /// Returns the policy under which an fsync begins at most `window` after a write to `keys`.
    ///
    /// # Errors
    ///
    /// [`StorageError::InvalidConfig`] unless the window is within 1 ms..=1 min.
    pub fn new(window: Duration, keys: KeyRange) -> Result<Self, StorageError> {
        match u64::try_from(window.as_millis()).unwrap_or(u64::MAX) {
            1..=60_000 => Ok(Self { window, keys }),
            value => Err(StorageError::InvalidConfig {
                field: "relaxed_durability",
                value,
                bounds: "1 ms..=1 min",
            }),
        }
    }

    pub(crate) const fn window(&self) -> Duration {
        self.window
    }

    /// Whether an entry may be acknowledged before its fsync.
    pub(crate) fn covers(&self, entry: &Entry) -> bool {
        let proposal = (entry.tag == COMMAND).then(|| Proposal::decode(entry.payload.clone()));
        let Some(Ok(Proposal { action: Action::Transact(transaction), .. })) = proposal else { return false };
        let is_covered = |operation: &Operation| {
            !matches!(operation, Operation::DeleteRange(_)) && self.keys.contains(operation.key())
        };
        transaction.batch.operations().iter().all(is_covered)
    }
}
