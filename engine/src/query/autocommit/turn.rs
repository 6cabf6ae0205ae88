//! The changes of one table in one process wait for each other; those of several processes begin again.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use genomdb_planner::TableName;
use genomdb_storage::Storage;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// The lock of each table that is being changed.
#[derive(Default)]
struct Locks(parking_lot::Mutex<HashMap<TableName, Weak<Mutex<()>>>>);

/// Waits until the earlier changes of a table have ended.
pub(super) async fn take(storage: &Storage, table: &TableName) -> OwnedMutexGuard<()> {
    let lock = {
        let locks: Arc<Locks> = storage.companion();
        let mut locks = locks.0.lock();
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = locks.get(table).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(table.clone(), Arc::downgrade(&lock));
        lock
    };
    lock.lock_owned().await
}
