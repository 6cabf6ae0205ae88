//! Whether a node can write, and if not, why.

use std::{
    fmt,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use openraft::Instant as _;
use parking_lot::Mutex;

use crate::{disk::Disk, error::StorageError, fence::Fence, log::Log, runtime::Instant};

/// The purpose of a write, which decides whether a full disk takes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    Store,
    /// A step towards deleting: a disk that is full takes it, from half of the reserve.
    Delete,
}

/// The state of a node's disk and stored bytes: writers check before they begin, and report failures.
#[derive(Debug)]
pub(crate) struct Health {
    pub(crate) fence: Arc<Fence>,
    /// Whether the cluster has reported that the node is no member any more.
    pub(crate) is_removed: AtomicBool,
    /// Whether the placement driver has taken a report since the start.
    pub(crate) has_reported: AtomicBool,
    directory: PathBuf,
    disk: Arc<dyn Disk>,
    reserve_bytes: u64,
    /// Bytes in the log that no checkpoint of the state has, when that was last measured.
    unflushed_bytes: AtomicU64,
    /// Bytes in the state file that were freed there and are used again, as of the last checkpoint.
    reusable_bytes: AtomicU64,
    /// Whether the last attempt to write found no space.
    full: AtomicBool,
    /// The time and the size of the last write that was refused.
    refusal: Mutex<Option<(Instant, u64)>>,
    /// The reason for which writing has stopped.
    poison: Mutex<Option<Arc<str>>>,
    /// Stored bytes that were found to be damaged.
    damage: Mutex<Option<StorageError>>,
}

impl Health {
    pub(crate) fn new(directory: PathBuf, disk: Arc<dyn Disk>, reserve_bytes: u64) -> Self {
        Self {
            fence: Arc::default(),
            has_reported: AtomicBool::new(false),
            is_removed: AtomicBool::new(false),
            directory,
            disk,
            reserve_bytes,
            unflushed_bytes: AtomicU64::new(0),
            reusable_bytes: AtomicU64::new(0),
            full: AtomicBool::new(false),
            refusal: Mutex::new(None),
            poison: Mutex::new(None),
            damage: Mutex::new(None),
        }
    }

    /// The error that every write gets, if one failed for good.
    pub(crate) fn poisoned(&self) -> Option<StorageError> {
        let reason = self.poison.lock().clone()?;
        Some(StorageError::Poisoned { reason })
    }

    /// Stops all writing; the first reason stays.
    pub(crate) fn poison(&self, reason: &dyn fmt::Display) -> StorageError {
        tracing::error!(%reason, "writing has stopped");
        let reason = Arc::clone(self.poison.lock().get_or_insert_with(|| Arc::from(reason.to_string())));
        StorageError::Poisoned { reason }
    }

    /// Notes that stored bytes are damaged; other nodes may have them whole.
    pub(crate) fn damaged(&self, error: &StorageError) {
        tracing::error!(%error, "stored bytes are damaged");
        self.damage.lock().get_or_insert_with(|| error.clone());
    }

    /// Returns the first damage that was found.
    pub(crate) fn damage(&self) -> Option<StorageError> {
        self.damage.lock().clone()
    }

    /// The data directory.
    pub(crate) fn directory(&self) -> &std::path::Path {
        &self.directory
    }

    /// The error that every write gets, if the node or its log stopped.
    pub(crate) fn stopped(&self, log: &Log) -> Option<StorageError> {
        self.poisoned().or_else(|| match log.stopped()? {
            // A write that comes while the node stops must not make the stop fail.
            closed @ StorageError::Closed => {
                Some(StorageError::Poisoned { reason: closed.to_string().into() })
            }
            error => Some(self.poison(&error)),
        })
    }

    /// Whether the disk was full when space was last requested.
    pub(crate) fn is_full(&self) -> bool {
        self.full.load(Ordering::Relaxed)
    }

    /// Refuses a write for which there may not be space, before any of it is written.
    ///
    /// The state file grows long after a write is acknowledged, so everything on its way there counts.
    pub(crate) fn check_space(&self, bytes: u64, purpose: Purpose, log: &Log) -> Result<(), StorageError> {
        if let Some(error) = self.poisoned() {
            return Err(error);
        }
        let free = self
            .disk
            .free_bytes(&self.directory)
            .map_err(|error| StorageError::io("measure the disk of", &self.directory, error))?;
        let available = free.saturating_add(self.reusable_bytes.load(Ordering::Relaxed));
        let log_missing = log.full();
        self.unflushed_bytes.store(log.unflushed_bytes(), Ordering::Relaxed);
        let needed = self.needed_bytes(bytes, log_missing.unwrap_or(0));
        let is_full = available < needed || log_missing.is_some();
        self.full.store(is_full, Ordering::Relaxed);
        let is_taken = match purpose {
            Purpose::Store => !is_full,
            Purpose::Delete => log_missing.is_none() && available >= needed - self.reserve_bytes / 2,
        };
        if is_taken {
            return Ok(());
        }
        Err(StorageError::DiskFull { path: self.directory.clone(), available, needed })
    }

    /// Refuses a new write for which the log or the state may not have space.
    pub(crate) fn check_write(&self, bytes: u64, log: &Log) -> Result<(), StorageError> {
        // Free pages of the state are no room for the log, where the write would wait with an unknown outcome.
        if !log.has_room(bytes, || self.free_bytes()) {
            return Err(self.disk_full(bytes));
        }
        self.check_space(bytes, Purpose::Store, log)
    }

    /// Notes that a write of this size was refused.
    pub(crate) fn note_refusal(&self, bytes: u64) {
        *self.refusal.lock() = Some((Instant::now(), bytes));
    }

    /// Whether the disk is too full for any write, or for one that was refused recently. Writes alone never fill a
    /// disk to its last byte.
    pub(crate) fn refuses_writes(&self, log: &Log) -> bool {
        const RECENT: Duration = Duration::from_mins(1);
        let refusal = self.refusal.lock().filter(|(time, _)| time.elapsed() < RECENT);
        let checked = match refusal {
            Some((_, bytes)) => self.check_write(bytes, log),
            // Without a reserve, zero bytes would fit on a disk that has nothing free.
            None => self.check_space(1, Purpose::Store, log),
        };
        checked.is_err_and(|error| error.is_full())
    }

    /// Bytes that the disk has free; of one that does not report it, none.
    pub(crate) fn free_bytes(&self) -> u64 {
        self.disk.free_bytes(&self.directory).unwrap_or(0)
    }

    /// Notes how much of the state file can be used again.
    pub(crate) fn reusable(&self, bytes: u64) {
        self.reusable_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Returns the bytes of the state file that can be used again.
    pub(crate) fn reusable_bytes(&self) -> u64 {
        self.reusable_bytes.load(Ordering::Relaxed)
    }

    /// The error for a write of so many bytes that a full disk refused.
    pub(crate) fn disk_full(&self, bytes: u64) -> StorageError {
        self.full.store(true, Ordering::Relaxed);
        let available = self.disk.free_bytes(&self.directory).unwrap_or(0);
        StorageError::DiskFull {
            path: self.directory.clone(),
            available,
            needed: self.needed_bytes(bytes, 0),
        }
    }

    /// Notes that the state takes writes again.
    pub(crate) fn not_full(&self) {
        self.full.store(false, Ordering::Relaxed);
    }

    fn needed_bytes(&self, bytes: u64, log_bytes: u64) -> u64 {
        /// How much more space a write may take in the state than its bytes: redb's pages are powers
        /// of two, the smallest of which hold keys alone.
        const STATE_FACTOR: u64 = 2;
        let on_the_way = self.unflushed_bytes.load(Ordering::Relaxed) + bytes;
        self.reserve_bytes + on_the_way.saturating_mul(STATE_FACTOR) + log_bytes
    }
}
