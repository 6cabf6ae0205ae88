//! The worker: takes the waiting requests, writes them, makes them durable with one fsync, and acknowledges them.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use openraft::{AsyncRuntime as _, Instant as _};

use super::{
    handle::Shared,
    hard_state::HardState,
    memory::{Request, SegmentFile},
    open::Tail,
    writer::{WriteError, Writer},
};
use crate::{
    error::StorageError,
    range::RangeId,
    runtime::{Instant, Runtime},
};

/// Writes the log. It runs as a task of its own, which blocks while the disk works: in production on
/// a thread of its own.
#[derive(derive_more::Debug)]
#[debug("Worker {{ writer: {writer:?}, .. }}")]
pub(crate) struct Worker {
    shared: Arc<Shared>,
    writer: Writer,
    /// Requests taken from the inbox and not yet written, in order.
    waiting: VecDeque<Request>,
    /// The oldest segment that is still needed when the waiting requests are written.
    oldest_needed: u64,
    wrote: bool,
    /// The time of the next fsync, while acknowledged entries lack one.
    sync_due: Option<Instant>,
}

impl Worker {
    pub(super) fn new(shared: Arc<Shared>, tail: Tail, states: BTreeMap<RangeId, HardState>) -> Self {
        let writer = Writer::new(shared.options.clone(), tail, states);
        Self { shared, writer, waiting: VecDeque::new(), oldest_needed: 0, wrote: false, sync_due: None }
    }

    /// Runs until the log is closed or its last handle is dropped; then everything requested is
    /// durable, and nothing remains that is not needed.
    ///
    /// # Errors
    ///
    /// The error that stopped the log before it was closed; the waiting requests got it too.
    pub(crate) async fn run(mut self) -> Result<(), StorageError> {
        loop {
            let closing = self.take_inbox();
            let written =
                self.write_waiting().and_then(|is_all| self.sync_deferred(closing).map(|()| is_all));
            let attempt = {
                let mut memory = self.shared.memory.lock();
                memory.writing = self.writer.writing();
                memory.attempt
            };
            self.shared.tried.send_replace(attempt);
            match written {
                Ok(true) if closing => return self.close(),
                Ok(false) if closing => {
                    let error = self.disk_full();
                    self.stop(&error);
                    return Err(error);
                }
                Ok(_) => {}
                Err(error) => {
                    self.stop(&error);
                    if closing {
                        return Err(error);
                    }
                }
            }
            if !self.shared.memory.lock().has_inbox() {
                let woken = self.shared.notify.notified();
                match self.sync_due {
                    Some(due) => drop(Runtime::timeout_at(due, woken).await),
                    None => woken.await,
                }
            }
        }
    }

    /// Takes the requests from the inbox; returns whether they are the last ones.
    fn take_inbox(&mut self) -> bool {
        let mut memory = self.shared.memory.lock();
        memory.attempt += 1;
        memory.take_inbox(&mut self.waiting);
        // Entries that are gone in memory were dropped by these requests or earlier ones: once they are
        // written, the entries are gone on the disk too.
        let newest = memory.segments.last_key_value().map_or(0, |(number, _)| *number);
        let written = u64::from(self.writer.current.is_some());
        self.oldest_needed = memory.oldest_live_segment().unwrap_or(newest + 1 - written);
        memory.closing
    }

    /// Writes all waiting requests; returns false if the disk is full.
    fn write_waiting(&mut self) -> Result<bool, StorageError> {
        if let Some(error) = self.shared.memory.lock().stopped.clone() {
            return Err(error);
        }
        self.renew()?;
        while !self.waiting.is_empty() {
            let count = self.batch();
            let batch = self.waiting.iter().take(count);
            match self.writer.write(batch, false) {
                Ok(()) => self.complete(count)?,
                Err(WriteError::Full(needed)) => {
                    // The segment may be a new one: memory must know it, to have it removed in its turn.
                    publish(&self.shared, &self.writer, [].iter());
                    self.shared.memory.lock().full = Some(needed);
                    if !self.purge_ahead()? {
                        return Ok(false);
                    }
                }
                Err(WriteError::Failed(error)) => return Err(error),
            }
        }
        self.shared.memory.lock().full = None;
        self.remove_segments();
        Ok(true)
    }

    /// Begins the segment that [`Log::renew`](super::Log::renew) requests; on a full disk, a later turn does.
    fn renew(&mut self) -> Result<(), StorageError> {
        if self.shared.memory.lock().renew_before < u64::MAX {
            return Ok(());
        }
        self.writer.remove_spares(0);
        match self.writer.begin_unallocated() {
            Ok(()) => publish(&self.shared, &self.writer, [].iter()),
            Err(WriteError::Full(_)) => return Ok(()),
            Err(WriteError::Failed(error)) => return Err(error),
        }
        self.shared.memory.lock().renew_before = self.writer.current.as_ref().map_or(0, |new| new.number);
        Ok(())
    }

    /// Returns the number of requests that the next fsync makes durable.
    fn batch(&self) -> usize {
        let mut bytes = 0;
        let fits = |request: &&Request| {
            bytes += request.bytes();
            bytes <= self.shared.options.batch_bytes_max
        };
        self.waiting.iter().take_while(fits).count().max(1)
    }

    /// Returns the time until which the fsync of the first `count` requests may wait; `None` if it may not.
    fn deferral(&self, count: usize) -> Option<Instant> {
        let policy = self.shared.relaxed.get()?;
        let may_wait = |request: &Request| match request {
            Request::Append { entries, .. } => entries.iter().all(|entry| policy.covers(entry)),
            request => matches!(request, Request::Committed { .. }),
        };
        let now = Instant::now();
        let due = self.sync_due.unwrap_or(now + policy.window());
        (now < due && self.waiting.iter().take(count).all(may_wait)).then_some(due)
    }

    /// Makes acknowledged entries durable when their window ends, or the log closes.
    fn sync_deferred(&mut self, closing: bool) -> Result<(), StorageError> {
        if self.sync_due.take_if(|due| closing || *due <= Instant::now()).is_some() {
            self.writer.sync()?;
            self.writer.mark_durable();
        }
        Ok(())
    }

    /// Makes the first `count` requests, which are written, durable; publishes them, and acknowledges them in order.
    fn complete(&mut self, count: usize) -> Result<(), StorageError> {
        self.sync_due = self.deferral(count);
        if self.sync_due.is_none() {
            self.writer.sync()?;
        }
        self.wrote = true;
        publish(&self.shared, &self.writer, self.waiting.iter().take(count));
        let idle = self.waiting.len() == count && !self.shared.memory.lock().has_inbox();
        if idle && self.sync_due.is_none() {
            // No next batch would record that this one is durable. The mark is written before the acknowledgements, so
            // that acknowledged records are known as such.
            self.writer.mark_durable();
        }
        // LOG-1: acknowledged requests are durable, unless LOG-3 applies.
        for request in self.waiting.drain(..count) {
            request.finish(&Ok(()));
        }
        Ok(())
    }

    /// On a full disk, writes purges ahead of the requests that they were queued after, so that segments go;
    /// returns false if that frees no space.
    fn purge_ahead(&mut self) -> Result<bool, StorageError> {
        let mut ahead = Vec::new();
        let mut held: Vec<RangeId> = Vec::new();
        for (number, request) in self.waiting.iter().enumerate() {
            match request {
                Request::Purge { range, id }
                    // The entries that the purge drops were written, and it overtakes no request of its
                    // group that must come before.
                    if !held.contains(range) && Some(id.index) <= self.writer.last_written(*range) =>
                {
                    ahead.push(number);
                }
                Request::Truncate { range, .. }
                | Request::Born { range, .. }
                | Request::Remove { range, .. }
                | Request::Purge { range, .. } => held.push(*range),
                _ => {}
            }
        }
        if ahead.is_empty() {
            return Ok(false);
        }
        // Taken out from the back, so that the numbers stay true; then put in front, in their order.
        let mut purges: Vec<Request> =
            ahead.iter().rev().filter_map(|number| self.waiting.remove(*number)).collect();
        purges.drain(..).for_each(|purge| self.waiting.push_front(purge));
        let batch = self.waiting.iter().take(ahead.len());
        match self.writer.write(batch, true) {
            Ok(()) => self.complete(ahead.len())?,
            Err(WriteError::Full(_)) => return Ok(false),
            Err(WriteError::Failed(error)) => return Err(error),
        }
        // Requests that were held back may also have emptied segments in memory, but are not durable yet.
        Ok(held.is_empty() && self.remove_segments())
    }

    /// Removes the oldest segments, up to the first with live entries; returns false if there is none.
    fn remove_segments(&mut self) -> bool {
        let Some(current) = self.writer.current.as_ref().map(|segment| segment.number) else { return false };
        let before = self.oldest_needed.min(current);
        let mut removed = false;
        loop {
            let (oldest, renew_before) = {
                let memory = self.shared.memory.lock();
                (memory.segments.first_key_value().map(|(number, _)| *number), memory.renew_before)
            };
            let Some(number) = oldest.filter(|number| *number < before) else { break };
            if let Err(error) = self.writer.remove_segment(number, number >= renew_before) {
                // Only space is lost, and the next time may give it back.
                tracing::warn!(%error, "a log segment could not be removed");
                break;
            }
            self.shared.memory.lock().segments.remove(&number);
            removed = true;
        }
        if removed {
            self.writer.remove_spares(self.shared.options.spare_segments_max);
        }
        removed
    }

    /// Shrinks the log on the disk to what is needed.
    fn close(&mut self) -> Result<(), StorageError> {
        self.writer.remove_spares(0);
        let needed = self.shared.memory.lock().oldest_live_segment().is_some();
        if !self.wrote || needed {
            return Ok(());
        }
        if let Err(error) = self.writer.begin_segment(0) {
            // All records are durable in the old segments.
            tracing::warn!(%error, "the log could not be compacted");
            return Ok(());
        }
        self.writer.mark_durable();
        publish(&self.shared, &self.writer, [].iter());
        self.oldest_needed = u64::MAX;
        self.remove_segments();
        self.writer.remove_spares(0);
        let synced = self.shared.options.disk.sync_dir(&self.shared.options.directory);
        synced.map_err(|error| StorageError::io("sync", &self.shared.options.directory, error))
    }

    fn disk_full(&self) -> StorageError {
        let needed = self.shared.memory.lock().full.unwrap_or(0);
        let path = self.shared.options.directory.clone();
        let available = self.shared.options.disk.free_bytes(&path).unwrap_or(0);
        StorageError::DiskFull { path, available, needed: available.saturating_add(needed) }
    }

    /// Refuses all waiting requests and all later ones.
    fn stop(&mut self, error: &StorageError) {
        self.sync_due = None;
        let reason = match error {
            StorageError::Poisoned { .. } | StorageError::Closed => error.clone(),
            error => StorageError::Poisoned { reason: error.to_string().into() },
        };
        let mut memory = self.shared.memory.lock();
        memory.stopped.get_or_insert(reason);
        memory.take_inbox(&mut self.waiting);
        memory.waiting_bytes = 0;
        drop(memory);
        for request in self.waiting.drain(..) {
            request.finish(&Err(error.clone()));
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // Waiting requests are completed, however the worker ended.
        self.stop(&StorageError::Closed);
        self.shared.tried.send_replace(u64::MAX);
    }
}

/// Notes in memory the end of the log and the locations of the entries of a batch, which is durable.
fn publish<'a>(shared: &Shared, writer: &Writer, batch: impl Iterator<Item = &'a Request>) {
    let Some(current) = &writer.current else { return };
    let mut memory = shared.memory.lock();
    let file = || SegmentFile { file: Arc::clone(&current.file), salt: current.salt, bytes: 0, live: 0 };
    memory.segments.entry(current.number).or_insert_with(file).bytes = current.end;
    // With the bytes that wait no more: else the next write would be admitted to the room that these took.
    memory.writing = writer.writing();
    let mut offsets = writer.offsets().iter();
    for request in batch {
        memory.waiting_bytes -= request.bytes();
        if let Request::Append { range, sequence, entries, .. } = request {
            for ((entry, sequence), offset) in entries.iter().zip(*sequence..).zip(offsets.by_ref()) {
                memory.set_location(*range, entry.id.index, sequence, current.number, *offset);
            }
        }
    }
    memory.evict();
}
