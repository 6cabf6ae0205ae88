//! The statements of one process that wait for each other; those of several processes begin again.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use genomdb_planner::TableName;
use tokio::sync::{Mutex, OwnedMutexGuard};

#[derive(Debug, Default)]
pub(crate) struct Locks {
    /// The lock of each table that is being changed.
    tables: parking_lot::Mutex<HashMap<TableName, Weak<Mutex<()>>>>,
    /// Held by an erasure, since each would keep the dropped data of another from being erased.
    pub(crate) erasure: Mutex<()>,
}

impl Locks {
    /// Waits until the earlier changes of a table have ended.
    pub(crate) async fn table(&self, table: &TableName) -> OwnedMutexGuard<()> {
        let lock = {
            let mut locks = self.tables.lock();
            locks.retain(|_, lock| lock.strong_count() > 0);
            let lock = locks.get(table).and_then(Weak::upgrade).unwrap_or_default();
            locks.insert(table.clone(), Arc::downgrade(&lock));
            lock
        };
        lock.lock_owned().await
    }
}
