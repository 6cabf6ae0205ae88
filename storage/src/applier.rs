//! The one writer of the state: applies committed entries, of many groups at once, and makes checkpoints.
//!
//! The worker is one async function: a thread of its own runs it, or a task of the simulation. While nobody
//! else writes, a few small entries are applied on the caller's thread: handing them to the worker, and the
//! result back, would take longer than applying them.

mod cadence;

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use futures_util::future::{Either, select};
use openraft::{AsyncRuntime as _, Instant as _};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

use self::cadence::Cadence;
use crate::{
    action::{Action, Proposal, Response},
    error::StorageError,
    health::Health,
    kv::Operation,
    log::Log,
    log_id::LogId,
    range::RangeId,
    runtime::{Instant, Runtime},
    state::{Group, GroupEntries, Payload, Store},
};

/// Bytes that one transaction applies at most, unless one entry alone is larger.
const TRANSACTION_BYTES: usize = 8 << 20;

/// The most entries, and bytes, that are applied on the caller's thread: well below a millisecond of work.
const DIRECT_ENTRIES: usize = 8;
const DIRECT_BYTES: usize = 16 << 10;

/// The free space below which large values may stay in the state file.
const SHORT_DISK_BYTES: u64 = 1 << 30;

type Reply<T> = oneshot::Sender<Result<T, StorageError>>;

/// A request to the writer.
enum Work {
    Apply {
        entries: GroupEntries,
        bytes: usize,
        reply: Reply<Vec<Option<Response>>>,
    },
    /// Make everything applied durable, and return the groups as of then.
    Checkpoint(Reply<BTreeMap<RangeId, Group>>),
    /// Give space back to the file system.
    Compact(Reply<()>),
    /// Another write, between two transactions.
    Run(Box<dyn FnOnce(&Store) + Send>),
    /// Wake the worker, to make a checkpoint of entries that were applied directly.
    Due,
    Stop(oneshot::Sender<()>),
}

/// The handle of the writer; cheap to clone.
#[derive(Clone)]
pub(crate) struct Applier {
    work: mpsc::UnboundedSender<Work>,
    /// Whether requests no longer wait for space, as the node stops.
    stopping: Arc<AtomicBool>,
    /// Whether the group that this handle is for may write no more.
    retired: Arc<AtomicBool>,
    writer: Arc<Mutex<Writer>>,
    spaced: Spaced,
}

/// The groups as of the last checkpoint, while checkpoints are spaced by their cost: shortening a log then waits for
/// the next one.
type Spaced = Arc<Mutex<Option<Arc<BTreeMap<RangeId, Group>>>>>;

/// The writer's worker, not yet running.
pub(crate) struct Worker {
    inbox: mpsc::UnboundedReceiver<Work>,
    /// Held while the state is written, never over a wait for anything else.
    writer: Arc<Mutex<Writer>>,
}

/// The writer, and the changes that are not durable yet.
struct Writer {
    store: Arc<Store>,
    health: Arc<Health>,
    log: Log,
    configured: Cadence,
    cadence: Cadence,
    spaced: Spaced,
    /// Bytes applied since the last checkpoint.
    dirty_bytes: u64,
    /// The time at which a checkpoint is due; none while everything applied is durable.
    due: Option<Instant>,
    /// The groups as of the last checkpoint.
    durable: Option<BTreeMap<RangeId, Group>>,
    /// Set when the worker ended: then nothing is applied any more.
    stopped: bool,
}

impl Applier {
    /// A writer for `store`, whose worker the caller starts.
    pub(crate) fn new(
        store: Arc<Store>,
        health: Arc<Health>,
        log: Log,
        checkpoint_bytes: u64,
        checkpoint_interval: Duration,
    ) -> (Self, Worker) {
        let (work, inbox) = mpsc::unbounded_channel();
        let (cadence, spaced) =
            (Cadence { bytes: checkpoint_bytes, interval: checkpoint_interval }, Spaced::default());
        let mut writer = Writer {
            store,
            health,
            log,
            configured: cadence,
            cadence,
            spaced: Arc::clone(&spaced),
            dirty_bytes: 0,
            due: None,
            durable: None,
            stopped: false,
        };
        writer.fit_cadence();
        writer.count_free_pages();
        let writer = Arc::new(Mutex::new(writer));
        let (stopping, retired) = (Arc::default(), Arc::default());
        let applier = Self { work, stopping, retired, writer: Arc::clone(&writer), spaced };
        (applier, Worker { inbox, writer })
    }

    /// A handle for one group, whose clones [`Applier::retire`] ends together.
    pub(crate) fn for_group(&self) -> Self {
        Self { retired: Arc::default(), ..self.clone() }
    }

    /// Refuses all later requests of the group that this handle is for.
    pub(crate) fn retire(&self) {
        self.retired.store(true, Ordering::Release);
    }

    /// Returns the groups as of the last checkpoint, if checkpoints cost too much to make one for a log's sake.
    pub(crate) fn spaced(&self) -> Option<Arc<BTreeMap<RangeId, Group>>> {
        self.spaced.lock().clone()
    }

    fn check_in_use(&self) -> Result<(), StorageError> {
        if self.retired.load(Ordering::Acquire) { Err(StorageError::Closed) } else { Ok(()) }
    }

    /// Applies the next entries of a group; their effect is visible when it returns.
    pub(crate) async fn apply(
        &self,
        range: RangeId,
        entries: Vec<(LogId, Payload)>,
    ) -> Result<Vec<Option<Response>>, StorageError> {
        self.check_in_use()?;
        let bytes = entries.iter().map(|(_, payload)| payload.len()).sum();
        let entries = GroupEntries { range, entries };
        if is_short(&entries, bytes) {
            // A checkpoint holds the writer while it waits for the disk: then the worker waits, not this
            // thread.
            if let Some(mut writer) = self.writer.try_lock()
                && writer.takes_more()
            {
                return writer.apply_directly(&entries, bytes, &self.work);
            }
        }
        self.submit(|reply| Work::Apply { entries, bytes, reply }).await
    }

    /// Makes everything applied durable; returns the groups as of then.
    pub(crate) async fn checkpoint(&self) -> Result<BTreeMap<RangeId, Group>, StorageError> {
        self.submit(Work::Checkpoint).await
    }

    pub(crate) async fn compact(&self) -> Result<(), StorageError> {
        self.submit(Work::Compact).await
    }

    /// Runs a function that writes to the state, alone.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        run: impl FnOnce(&Store) -> Result<T, StorageError> + Send + 'static,
    ) -> Result<T, StorageError> {
        self.submit(|reply: Reply<T>| {
            Work::Run(Box::new(move |store| {
                let _gone = reply.send(run(store));
            }))
        })
        .await
    }

    /// Runs a function that writes to the state, again and again while the disk is full: for callers that an
    /// error would end for good.
    pub(crate) async fn run_when_space<T: Send + 'static>(
        &self,
        run: impl Fn(&Store) -> Result<T, StorageError> + Clone + Send + 'static,
    ) -> Result<T, StorageError> {
        loop {
            match self.run(run.clone()).await {
                Err(error) if error.is_full() => self.wait_for_space().await?,
                done => return done,
            }
        }
    }

    /// As [`Applier::checkpoint`], for callers that an error would end for good.
    pub(crate) async fn checkpoint_when_space(&self) -> Result<BTreeMap<RangeId, Group>, StorageError> {
        loop {
            match self.checkpoint().await {
                Err(error) if error.is_full() => self.wait_for_space().await?,
                done => return done,
            }
        }
    }

    /// Waits for a while, unless the node is stopping.
    pub(crate) async fn wait_for_space(&self) -> Result<(), StorageError> {
        const TRY_EVERY: Duration = Duration::from_millis(250);
        Runtime::sleep(TRY_EVERY).await;
        if self.stopping.load(Ordering::Acquire) { Err(StorageError::Closed) } else { Ok(()) }
    }

    /// Ends all waiting for space.
    pub(crate) fn give_up(&self) {
        self.stopping.store(true, Ordering::Release);
    }

    /// Stops the writer after all earlier requests.
    pub(crate) async fn stop(&self) {
        let (done, stopped) = oneshot::channel();
        if self.work.send(Work::Stop(done)).is_ok() {
            let _gone = stopped.await;
        }
    }

    async fn submit<T>(&self, work: impl FnOnce(Reply<T>) -> Work) -> Result<T, StorageError> {
        self.check_in_use()?;
        let (reply, result) = oneshot::channel();
        self.work.send(work(reply)).map_err(|_| StorageError::Closed)?;
        // A request that is sent while the worker ends can stay in its channel, where nothing drops it.
        let result = match select(result, std::pin::pin!(self.work.closed())).await {
            Either::Left((result, _)) => result.ok(),
            Either::Right(((), mut result)) => result.try_recv().ok(),
        };
        result.unwrap_or(Err(StorageError::Closed))
    }
}

/// Whether applying is so quick that the caller's own thread can do it.
///
/// A short entry may need much work: to remove a span or a long deque, to sum up a range, to split it.
fn is_short(entries: &GroupEntries, bytes: usize) -> bool {
    let short = |payload: &Payload| match payload {
        Payload::Blank | Payload::Membership(_) => true,
        Payload::Command(proposal) => match Proposal::decode(proposal.clone()) {
            Ok(Proposal { action: Action::Transact(transaction), .. }) => {
                let mut operations = transaction.batch.operations().iter();
                operations
                    .all(|operation| !matches!(operation, Operation::Delete(_) | Operation::DeleteRange(_)))
            }
            Ok(_) | Err(_) => false,
        },
    };
    entries.entries.len() <= DIRECT_ENTRIES
        && bytes <= DIRECT_BYTES
        && entries.entries.iter().all(|(_, payload)| short(payload))
}

/// Entries that wait to be applied in one transaction.
#[derive(Default)]
struct Batch {
    entries: Vec<GroupEntries>,
    replies: Vec<Reply<Vec<Option<Response>>>>,
    bytes: usize,
}

impl Worker {
    /// Runs until stopped or until every handle is gone.
    pub(crate) async fn run(mut self) {
        let mut stopped = None;
        while let Some(work) = self.next().await {
            let mut batch = Batch::default();
            let mut other = Some(work);
            // All entries that wait share a transaction; order within a group is kept, as a group requests
            // one application at a time.
            while let Some(work) = other.take() {
                match work {
                    Work::Apply { entries, bytes, reply } => {
                        batch.entries.push(entries);
                        batch.replies.push(reply);
                        batch.bytes += bytes;
                        if batch.bytes < TRANSACTION_BYTES {
                            other = self.inbox.try_recv().ok();
                        }
                    }
                    work => {
                        let mut writer = self.writer.lock();
                        writer.apply(&mut batch);
                        stopped = writer.other(work);
                    }
                }
            }
            let mut writer = self.writer.lock();
            writer.apply(&mut batch);
            if stopped.is_some() {
                break;
            }
            // On a full disk, the next checkpoint comes by the clock alone.
            if !writer.takes_more() && !writer.health.is_full() {
                let _ignored = writer.checkpoint();
            }
        }
        drop(self);
        if let Some(stopped) = stopped {
            let _gone = stopped.send(());
        }
    }

    /// Returns the next request; makes a checkpoint when one is due.
    async fn next(&mut self) -> Option<Work> {
        loop {
            let due = self.writer.lock().checkpoint_if_due();
            let Some(due) = due else { return self.inbox.recv().await };
            // The next checkpoint may be due at another time by then, so that time is read again.
            if let Ok(work) = Runtime::timeout_at(due, self.inbox.recv()).await {
                return work;
            }
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // However the worker ended: nobody would make a checkpoint of later entries.
        self.writer.lock().stopped = true;
    }
}

impl Writer {
    fn count_free_pages(&self) {
        // Free pages that cannot be counted are taken for none.
        let reusable = self.store.reusable_bytes().unwrap_or(0);
        self.health.reusable(reusable);
        // Writes are accepted for the sake of these pages, which a blob file cannot use.
        let free = self.health.free_bytes();
        self.store.blobs.set_disk_short(free < reusable.min(SHORT_DISK_BYTES));
    }

    fn fit_cadence(&mut self) {
        let spaced = self.configured.spaced_for(self.store.pages().seen_len().unwrap_or(0));
        self.cadence = spaced.unwrap_or(self.configured);
        *self.spaced.lock() = spaced.map(|_| Arc::new(self.durable.clone().unwrap_or_default()));
    }

    /// Whether more entries may be applied before the next checkpoint.
    fn takes_more(&self) -> bool {
        self.dirty_bytes < self.cadence.bytes && !self.stopped
    }

    /// Applies entries of one group at once, and has the worker see to a checkpoint.
    fn apply_directly(
        &mut self,
        entries: &GroupEntries,
        bytes: usize,
        worker: &mpsc::UnboundedSender<Work>,
    ) -> Result<Vec<Option<Response>>, StorageError> {
        let applied = self.store.apply(std::slice::from_ref(entries));
        let mut responses = applied.map_err(|error| self.failed(&error))?;
        let was_due = self.due.is_some();
        self.changed(bytes);
        if !was_due || !self.takes_more() {
            // A worker that is gone made its last checkpoint, and the log has these entries.
            let _gone = worker.send(Work::Due);
        }
        Ok(responses.pop().unwrap_or_default())
    }

    /// Makes a checkpoint if one is due; returns the time at which the next one is.
    fn checkpoint_if_due(&mut self) -> Option<Instant> {
        if self.due.is_some_and(|due| due <= Instant::now()) {
            drop(self.checkpoint());
        }
        self.due
    }

    /// Makes everything applied durable in the state file.
    fn checkpoint(&mut self) -> Result<BTreeMap<RangeId, Group>, StorageError> {
        if let (None, Some(durable)) = (self.due, &self.durable) {
            return Ok(durable.clone());
        }
        match self.store.checkpoint() {
            Ok(Some(durable)) => {
                self.health.not_full();
                self.count_free_pages();
                durable.iter().for_each(|(range, group)| self.log.flushed(*range, group.applied.index));
                (self.due, self.dirty_bytes) = (None, 0);
                self.durable = Some(durable.clone());
                self.fit_cadence();
                Ok(durable)
            }
            Ok(None) => {
                // The disk is full; the log keeps the entries.
                self.postpone();
                Err(self.health.disk_full(0))
            }
            Err(error) => {
                self.postpone();
                Err(self.failed(&error))
            }
        }
    }

    /// Puts off a checkpoint that failed by an interval: it is not tried again at once and for ever.
    fn postpone(&mut self) {
        self.due = Some(Instant::now() + self.configured.interval);
    }

    fn failed(&self, error: &StorageError) -> StorageError {
        if error.is_damage() {
            self.health.damaged(error);
        }
        self.health.poison(error)
    }

    fn changed(&mut self, bytes: usize) {
        self.dirty_bytes += bytes as u64;
        let interval = self.cadence.interval;
        self.due.get_or_insert_with(|| Instant::now() + interval);
    }

    fn apply(&mut self, batch: &mut Batch) {
        let Batch { entries, replies, bytes } = std::mem::take(batch);
        if entries.is_empty() {
            return;
        }
        match self.store.apply(&entries) {
            Ok(responses) => {
                self.changed(bytes);
                for (reply, responses) in replies.into_iter().zip(responses) {
                    let _gone = reply.send(Ok(responses));
                }
            }
            Err(error) => {
                let error = self.failed(&error);
                for reply in replies {
                    let _gone = reply.send(Err(error.clone()));
                }
            }
        }
    }

    fn other(&mut self, work: Work) -> Option<oneshot::Sender<()>> {
        match work {
            Work::Checkpoint(reply) => {
                let _gone = reply.send(self.checkpoint());
            }
            Work::Compact(reply) => {
                let done = self.checkpoint().and_then(|_| self.store.compact());
                let _gone = reply.send(done);
            }
            Work::Run(run) => {
                run(&self.store);
                self.changed(0);
            }
            Work::Stop(done) => return Some(done),
            Work::Apply { .. } | Work::Due => {}
        }
        None
    }
}

#[cfg(all(test, not(simulation)))]
mod tests;
