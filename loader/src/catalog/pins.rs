//! The catalog versions that are being read. Those of long readers get a lease, which other processes honour.

use std::{
    collections::BTreeMap,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use genomdb_layout::{
    catalog::Catalog,
    key::{reader_key, readers_prefix},
};
use genomdb_storage::{KeyRange, ScanLimit, StorageError, Timestamp, WriteBatch};
use parking_lot::Mutex;

use crate::{
    Database, LoadError,
    catalog::{latest_catalog, read_catalog},
    lease::{LIFETIME, RENEW_EVERY},
    random::random,
};

/// The longest time for which a reader relies on the retention alone.
const UNLEASED_MAX: Duration = Duration::from_secs(30);
const CHECK_EVERY: Duration = Duration::from_millis(200);

/// Keeps the data of a catalog version, and of later ones, from being erased.
#[derive(Debug)]
pub struct VersionPin {
    pins: Arc<Pins>,
    number: u64,
    /// Whether dropping the pin waits until its lease is given back.
    is_blocking: bool,
}

/// The pins of one store in this process.
#[derive(Debug, Default)]
pub(super) struct Pins {
    list: Mutex<List>,
    lease: Mutex<Option<Lease>>,
}

#[derive(Debug, Default)]
struct List {
    entries: BTreeMap<u64, Entry>,
    next: u64,
    /// Whether the thread that keeps the lease runs.
    is_keeping: bool,
}

#[derive(Debug)]
struct Entry {
    version: u64,
    /// The time from which the pin needs a lease, and the database for it.
    due: Option<(Instant, Database)>,
}

#[derive(Debug)]
struct Lease {
    database: Database,
    key: Vec<u8>,
    version: u64,
    written: Instant,
}

impl Database {
    /// Pins the last version that this process has seen, and so the one that it is about to read.
    pub fn pin_before_reading(&self) -> VersionPin {
        VersionPin::add(self, latest_catalog(self).catalog.version, None)
    }

    /// Pins the version of a catalog that a query reads.
    pub fn pin(&self, catalog: &Catalog) -> VersionPin {
        let delay = (Duration::from_millis(catalog.lifecycle.retention_ms) / 4).min(UNLEASED_MAX);
        VersionPin::add(self, catalog.version, (!catalog.tables.is_empty()).then_some(delay))
    }

    /// Reads the catalog, and pins it for all processes. Blocks, also when it is dropped.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read.
    pub fn pin_newest(&self) -> Result<(VersionPin, Arc<Catalog>), LoadError> {
        let mut pin = VersionPin::add(self, read_catalog(self)?.version, Some(Duration::ZERO));
        pin.is_blocking = true;
        pin.pins.keep_lease()?;
        Ok((pin, read_catalog(self)?))
    }

    /// Gives back the lease of readers that have ended, before the store is closed. Blocks.
    pub fn release_pins(&self) {
        self.state.pins.try_keep_lease();
    }
}

impl VersionPin {
    fn add(database: &Database, version: u64, delay: Option<Duration>) -> Self {
        let pins = Arc::clone(&database.state.pins);
        let delay = delay.filter(|_| database.is_shared() && !database.is_read_only());
        let mut list = pins.list.lock();
        if delay.is_some() && !list.is_keeping {
            let kept = Arc::clone(&pins);
            // Without the thread, the retention alone protects readers.
            list.is_keeping =
                thread::Builder::new().name("readers".to_owned()).spawn(move || kept.keep()).is_ok();
        }
        list.next += 1;
        let (number, due) =
            (list.next, delay.map(|delay| (Instant::now() + delay, database.outside_draft().clone())));
        list.entries.insert(number, Entry { version, due });
        drop(list);
        Self { pins, number, is_blocking: false }
    }
}

impl Drop for VersionPin {
    fn drop(&mut self) {
        let entry = self.pins.list.lock().entries.remove(&self.number);
        if self.is_blocking {
            self.pins.try_keep_lease();
        }
        drop(entry);
    }
}

impl Pins {
    fn keep(&self) {
        loop {
            thread::sleep(CHECK_EVERY);
            self.try_keep_lease();
            let (lease, mut list) = (self.lease.lock(), self.list.lock());
            if lease.is_none() && list.entries.is_empty() {
                list.is_keeping = false;
                return;
            }
        }
    }

    fn try_keep_lease(&self) {
        if let Err(error) = self.keep_lease() {
            tracing::debug!(%error, "the lease of readers was not written");
        }
    }

    /// Writes, renews or deletes the lease, as the pins need it.
    fn keep_lease(&self) -> Result<(), StorageError> {
        let (mut lease, now) = (self.lease.lock(), Instant::now());
        let needed = {
            let list = self.list.lock();
            let due = list.entries.values().filter_map(|entry| Some((entry.version, entry.due.as_ref()?)));
            let oldest = due.filter(|(_, (due, _))| *due <= now).min_by_key(|(version, _)| *version);
            oldest.map(|(version, (_, database))| (version, database.clone()))
        };
        let mut batch = WriteBatch::new();
        batch.for_deleting();
        let Some((version, database)) = needed else {
            let Some(Lease { database, key, .. }) = lease.take() else { return Ok(()) };
            batch.delete(key);
            return database.write_blocking(batch);
        };
        if lease
            .as_ref()
            .is_some_and(|lease| lease.version == version && lease.written.elapsed() < RENEW_EVERY)
        {
            return Ok(());
        }
        let key = lease.as_ref().map_or_else(|| reader_key(random()), |lease| lease.key.clone());
        let until = Timestamp(database.now().0.saturating_add(LIFETIME.as_secs() * 1000));
        batch.put_until(key.clone(), version.to_be_bytes().to_vec(), until);
        database.write_blocking(batch)?;
        *lease = Some(Lease { database, key, version, written: now });
        Ok(())
    }
}

/// Returns the oldest version that any process is known to read.
pub(crate) fn oldest_read(database: &Database) -> Result<Option<u64>, StorageError> {
    let pins = &database.state.pins;
    let own = pins.lease.lock().as_ref().map(|lease| lease.key.clone());
    let leases = database.scan_blocking(&KeyRange::prefix(readers_prefix()), ScanLimit::default())?.entries;
    let others = leases.iter().filter(|(key, _)| own.as_deref() != Some(key));
    let leased = others.filter_map(|(_, version)| version.first_chunk().copied().map(u64::from_be_bytes));
    let local = pins.list.lock().entries.values().map(|entry| entry.version).min();
    Ok(leased.chain(local).min())
}
