//! The locks and values whose time is over, for the leaders of their ranges to remove.

use super::{
    fault::Fault,
    tables::definition,
    view::{ObservedLock, View, find_locks},
};
use crate::{
    error::StorageError,
    kv::{Key, KeyRange, Timestamp},
    range::Space,
};

impl View {
    /// Returns the locks on some keys whose deadline is past. Reads every lock before the returned ones too.
    pub(crate) fn overdue_locks(
        &self,
        space: Space,
        keys: &KeyRange,
        now: Timestamp,
        limit: usize,
    ) -> Result<Vec<ObservedLock>, StorageError> {
        find_locks(&self.reads(space)?, keys, limit, |lock| lock.deadline <= now)
            .map_err(|fault| self.error(fault))
    }

    /// Returns the expired entries among some keys, the oldest first.
    ///
    /// Reads the expired entries of all other keys too, so the cost grows with their number.
    pub(crate) fn due(
        &self,
        space: Space,
        keys: &KeyRange,
        now: Timestamp,
        limit: usize,
    ) -> Result<Vec<(Key, Timestamp)>, StorageError> {
        let find = || {
            let queue = self.transaction.open_table(definition(space).expiry_queue)?;
            let mut due = Vec::new();
            let end = now.0.saturating_add(1);
            for row in queue.range((0, [].as_slice())..(end, [].as_slice()))? {
                if due.len() >= limit {
                    break;
                }
                let (row, _) = row?;
                let (until, key) = row.value();
                if keys.contains(key) {
                    due.push((Key::copy_from_slice(key), Timestamp(until)));
                }
            }
            Ok::<_, Fault>(due)
        };
        find().map_err(|fault| self.error(fault))
    }
}
