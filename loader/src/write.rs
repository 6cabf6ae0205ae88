//! Writes a new source: its numbers are reserved, its values are journaled, and it may replace another one.

pub(crate) mod direct_upload;
pub(crate) mod journaled;
pub(crate) mod replaced;
pub(crate) mod reservation;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc::{self, Receiver, SyncSender},
    },
    thread,
};

use genomdb_layout::{
    key::{SourceId, TableId, archive_key},
    pack::ArchiveState,
};
use genomdb_storage::WriteBatch;
use parking_lot::Mutex;

use self::journaled::JournaledWriter;
use crate::{
    Config, Database, LoadError,
    archives::{archives, new_entry},
    history::write_reclaiming,
};

/// Runs a function with a writer for the values of a source; every write is durable on return.
pub(crate) fn write_source<T>(
    database: &Database,
    ids: (TableId, SourceId),
    config: &Config,
    fill: impl FnOnce(JournaledWriter<'_>) -> Result<T, LoadError>,
) -> Result<T, LoadError> {
    let failure = &Failure::default();
    let (write, writes) = mpsc::sync_channel(1);
    let filled = thread::scope(move |scope| {
        let writes = Arc::new(Mutex::new(writes));
        for _ in 0..config.writes_in_flight.max(1) {
            let writes = Arc::clone(&writes);
            scope.spawn(move || write_batches(&writes, database, failure));
        }
        // From here on only the threads hold the receiver: when they leave, the channel closes.
        drop(writes);
        fill(JournaledWriter::new(ids, config.write_bytes, &sending(&write), failure))
    });
    match failure.take() {
        Some(Stop::Failed(error)) => Err(error),
        Some(Stop::OutOfOrder) => unreachable!("values have no order to be out of"),
        None => filled,
    }
}

pub(crate) fn sending(writes: &SyncSender<WriteBatch>) -> impl Fn(WriteBatch) {
    // A closed channel means that a write has failed, and said so.
    |batch| drop(writes.send(batch))
}

/// Writes the batches of a channel until it closes or anything fails.
pub(crate) fn write_batches(writes: &Mutex<Receiver<WriteBatch>>, database: &Database, failure: &Failure) {
    while let Some(batch) = receive(writes, failure) {
        if let Err(error) = write_reclaiming(database, batch) {
            return failure.set(error.into());
        }
    }
}

/// Returns the next item; `None` at the end, and after a failure of another stage.
pub(crate) fn receive<T>(queue: &Mutex<Receiver<T>>, failure: &Failure) -> Option<T> {
    let item = queue.lock().recv().ok()?;
    (!failure.is_set()).then_some(item)
}

/// The reason why the writing of blocks ended early.
#[derive(Debug)]
pub(crate) enum Stop {
    /// A record is before the one that precedes it in the file.
    OutOfOrder,
    Failed(LoadError),
}

impl<E: Into<LoadError>> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Failed(error.into())
    }
}

/// The first failure of any stage.
#[derive(Debug, Default)]
pub(crate) struct Failure {
    is_set: AtomicBool,
    first: Mutex<Option<Stop>>,
}

impl Failure {
    pub(crate) fn set(&self, stop: Stop) {
        let mut first = self.first.lock();
        first.get_or_insert(stop);
        self.is_set.store(true, Ordering::Release);
    }

    pub(crate) fn is_set(&self) -> bool {
        self.is_set.load(Ordering::Acquire)
    }

    pub(crate) fn take(&self) -> Option<Stop> {
        self.first.lock().take()
    }
}

/// Returns the writes by which the copies of archived sources begin their way to the same targets. Blocks.
///
/// The copies must be in the store, whatever the rule of their table: a trial restore has the rule, but must leave the
/// archive alone.
pub(crate) fn carry_over(
    database: &Database,
    table: TableId,
    copies: impl Iterator<Item = (SourceId, SourceId)>,
) -> Result<WriteBatch, LoadError> {
    let (mut copies, mut batch) = (copies.peekable(), WriteBatch::new());
    let entries = copies.peek().map(|_| archives(database, table)).transpose()?.unwrap_or_default();
    for (old, new) in copies {
        let uncommitted = crate::Draft::of(database).and_then(|draft| draft.archive_of(old));
        let entry = entries
            .get(&old)
            .or(uncommitted.as_ref())
            .filter(|entry| !matches!(entry.state, ArchiveState::Restoring | ArchiveState::Restored));
        entry.inspect(|entry| _ = batch.put(archive_key(table, new), new_entry(&entry.target).to_bytes()));
    }
    Ok(batch)
}
