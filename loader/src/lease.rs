//! Leases tell other processes that share the store that a load or a drop is alive.
//!
//! A directory of one process needs no lease. In a cluster, a lease is a key that expires; the working process
//! renews it. A lease protects in two ways (LOAD-3):
//! - The collection of leftovers spares sources under a lease, and removes an expired lease in a transaction
//!   before it collects: from then on the lease cannot be renewed, whatever the clocks of nodes show.
//! - A load or drop takes effect only if its lease lives: a process that was asleep for longer than its
//!   lease cannot publish data that others have collected.

use std::{slice, time::Duration};

use bytes::Bytes;
use genomdb_layout::{
    catalog::LeaseEntry,
    key::{SourceId, TableId, leases_prefix},
};
use genomdb_storage::{
    Condition, KeyRange, Outcome, ScanLimit, Storage, StorageError, Timestamp, Transaction, WriteBatch,
};

use crate::{LoadError, random::random};

/// The lifetime of a lease that nobody renews, by the time of the cluster.
pub(crate) const LIFETIME: Duration = Duration::from_secs(60);
/// The time between two renewals of a lease.
pub(crate) const RENEW_EVERY: Duration = Duration::from_secs(15);
/// The lifetime of a new lease, which is renewed at once. If clocks differ so much that a later renewal would
/// come too late, this first renewal fails, before any work is done.
const FIRST_LIFETIME: Duration = LIFETIME.saturating_sub(RENEW_EVERY);
/// The most leases that one write takes, renews, gives back or buries. If one of them is gone, each takes a
/// write of its own, so they are few.
pub(crate) const TOGETHER_MAX: usize = 256;

/// The lease of a source, held by this process.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Lease {
    key: Bytes,
    value: Bytes,
}

impl Lease {
    /// A lease that nobody has yet; `makes` is the table that the load makes.
    pub(crate) fn new(table: TableId, source: SourceId, makes: Option<(String, String)>) -> Self {
        let value = LeaseEntry { holder: random(), makes }.to_bytes().into();
        Self { key: key(&(table, source)), value }
    }

    /// Returns the condition that this process still holds the lease.
    pub(crate) fn is_held(&self) -> Condition {
        Condition::Equals(self.key.clone(), self.value.clone())
    }

    /// Writes a new lease, which must be renewed at once.
    pub(crate) fn put_first(&self, storage: &Storage, batch: &mut WriteBatch) {
        self.put_for(FIRST_LIFETIME, storage, batch);
    }

    /// Writes the lease with its full lifetime.
    pub(crate) fn put(&self, storage: &Storage, batch: &mut WriteBatch) {
        self.put_for(LIFETIME, storage, batch);
    }

    fn put_for(&self, lifetime: Duration, storage: &Storage, batch: &mut WriteBatch) {
        let now = storage.now().0;
        let lifetime = u64::try_from(lifetime.as_millis()).unwrap_or(u64::MAX);
        batch.put_until(self.key.clone(), self.value.clone(), Timestamp(now.saturating_add(lifetime)));
    }

    /// Prolongs the lease; false if it expired, as others may have collected the data that it protected.
    pub(crate) fn renew(&self, storage: &Storage) -> Result<bool, StorageError> {
        write_all(storage, slice::from_ref(self), Self::is_held, |lease, batch| lease.put(storage, batch))
    }
}

/// Takes up to [`TOGETHER_MAX`] leases in one write; none if somebody has one of them.
pub(crate) fn take(storage: &Storage, leases: &[Lease]) -> Result<bool, StorageError> {
    let is_free = |lease: &Lease| Condition::Absent(lease.key.clone());
    write_all(storage, leases, is_free, |lease, batch| lease.put(storage, batch))
}

/// Gives up to [`TOGETHER_MAX`] leases back; leases that somebody else holds by now stay.
pub(crate) fn release(storage: &Storage, leases: &[Lease]) -> Result<(), StorageError> {
    let delete = |lease: &Lease, batch: &mut WriteBatch| _ = batch.delete(lease.key.clone());
    write_each(storage, leases, Lease::is_held, delete).map(drop)
}

/// Prolongs up to [`TOGETHER_MAX`] leases as [`Lease::renew`] does one; tells of each whether it is held.
pub(crate) fn renew(storage: &Storage, leases: &[Lease]) -> Result<Vec<bool>, StorageError> {
    write_each(storage, leases, Lease::is_held, |lease, batch| lease.put(storage, batch))
}

/// Returns the sources that have no lease, and makes sure that none of their expired leases can be renewed.
pub(crate) fn bury(
    storage: &Storage,
    sources: &[(TableId, SourceId)],
) -> Result<Vec<(TableId, SourceId)>, StorageError> {
    let mut buried = Vec::new();
    for sources in sources.chunks(TOGETHER_MAX) {
        let found = storage.batch_get_blocking(&sources.iter().map(key).collect::<Vec<_>>())?;
        // Most sources with a lease are alive: to see that costs no write.
        let free = sources.iter().zip(found).filter(|(_, found)| found.is_none());
        let free: Vec<_> = free.map(|(source, _)| *source).collect();
        let is_free = |source: &_| Condition::Absent(key(source));
        let deleted = write_each(storage, &free, is_free, |source, batch| _ = batch.delete(key(source)))?;
        buried
            .extend(free.into_iter().zip(deleted).filter(|(_, deleted)| *deleted).map(|(source, _)| source));
    }
    Ok(buried)
}

fn key(&(table, source): &(TableId, SourceId)) -> Bytes {
    LeaseEntry::key(table, source).to_bytes().into()
}

/// Writes for each lease whose condition holds, in one write if all do; tells of each whether it did.
fn write_each<L>(
    storage: &Storage,
    leases: &[L],
    condition: impl Fn(&L) -> Condition,
    write: impl Fn(&L, &mut WriteBatch),
) -> Result<Vec<bool>, StorageError> {
    if write_all(storage, leases, &condition, &write)? {
        return Ok(vec![true; leases.len()]);
    }
    leases.chunks(1).map(|lease| write_all(storage, lease, &condition, &write)).collect()
}

/// Writes for all leases if the conditions of all hold.
fn write_all<L>(
    storage: &Storage,
    leases: &[L],
    condition: impl Fn(&L) -> Condition,
    write: impl Fn(&L, &mut WriteBatch),
) -> Result<bool, StorageError> {
    let conditions = leases.iter().map(condition).collect();
    let mut transaction = Transaction { conditions, ..Transaction::default() };
    leases.iter().for_each(|lease| write(lease, &mut transaction.batch));
    // A lease is written even to a full disk: a drop needs one to make space, and it is small, and soon gone.
    transaction.batch.for_deleting();
    Ok(storage.transact_blocking(transaction)? == Outcome::Committed)
}

/// Returns the number of a table that a running load, of any process, is about to create.
pub(crate) fn table_in_the_making(
    storage: &Storage,
    dataset: &str,
    table: &str,
) -> Result<Option<TableId>, LoadError> {
    let mut next = Some(KeyRange::prefix(leases_prefix()));
    while let Some(range) = next {
        let page = storage.scan_blocking(&range, ScanLimit::default())?;
        for (key, value) in page.entries {
            let makes = LeaseEntry::from_bytes(&value)?.makes;
            if let genomdb_layout::key::Key::Lease { table: id, .. } =
                genomdb_layout::key::Key::from_bytes(&key)?
                && makes.is_some_and(|(in_dataset, name)| in_dataset == dataset && name == table)
            {
                return Ok(Some(id));
            }
        }
        next = page.next;
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    };

    use genomdb_storage::{Clock, Config, testing::SimulatedDisk};

    use super::*;

    /// A clock that stands still until it is put forward.
    #[derive(Debug)]
    struct ManualClock(AtomicU64);

    impl Clock for ManualClock {
        fn now(&self) -> Duration {
            Duration::from_millis(self.0.load(Ordering::Relaxed))
        }

        fn wall(&self) -> Timestamp {
            Timestamp(self.0.load(Ordering::Relaxed))
        }
    }

    #[test]
    fn many_leases_are_renewed_in_few_writes() {
        let (disk, clock) = (Arc::new(SimulatedDisk::new()), Arc::new(ManualClock(AtomicU64::new(1))));
        let config = Config { disk, clock: Arc::clone(&clock) as Arc<dyn Clock>, ..Config::default() };
        let storage = Storage::open("/data", config).unwrap();
        let leases: Vec<_> = (0..3 * TOGETHER_MAX as u32)
            .map(|source| Lease::new(TableId(1), SourceId(source), None))
            .collect();
        let mut batch = WriteBatch::new();
        leases.iter().for_each(|lease| lease.put(&storage, &mut batch));
        storage.write_blocking(batch).unwrap();
        // One lease was given back: those that were to be renewed with it must not suffer.
        release(&storage, &leases[5..6]).unwrap();
        clock.0.fetch_add(50_000, Ordering::Relaxed);
        let before = storage.stats_blocking().unwrap().applied_index;
        let renewed =
            leases.chunks(TOGETHER_MAX).map(|leases| renew(&storage, leases).unwrap()).collect::<Vec<_>>();
        let writes = storage.stats_blocking().unwrap().applied_index - before;
        assert!(writes < 2 * TOGETHER_MAX as u64, "{writes} writes");
        clock.0.fetch_add(50_000, Ordering::Relaxed);
        for (number, (lease, renewed)) in leases.iter().zip(renewed.concat()).enumerate() {
            assert_eq!(renewed, number != 5);
            assert_eq!(lease.renew(&storage).unwrap(), renewed);
        }
    }
}
