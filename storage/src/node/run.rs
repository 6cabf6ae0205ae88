//! Starting and stopping the workers and groups of a node.

use std::{collections::BTreeSet, sync::Arc, thread, time::Duration};

use futures_util::{StreamExt as _, stream};
use openraft::AsyncRuntime as _;
#[cfg(simulation)]
use tokio::sync::oneshot;

use super::{LOOK_EVERY, Node, Opened, WAKES_MAX};
use crate::{
    applier,
    error::StorageError,
    log,
    network::Transport,
    raft::group::Sleeper,
    range::RangeId,
    rpc::Failure,
    runtime::Runtime,
    state::{Effort, Group, Phase},
};

/// Groups that are started at a time: each waits for the disk, and they share its work.
const STARTING_MAX: usize = 64;
/// The time that a group of one replica may take until that leads.
const LEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// The handle of a worker, to wait for its end.
#[derive(Debug)]
pub(crate) enum WorkerHandle {
    #[cfg(not(simulation))]
    Thread(thread::JoinHandle<()>),
    /// Closed when the task ends.
    #[cfg(simulation)]
    Task(oneshot::Receiver<()>),
}

/// Runs a worker where it may wait for the disk: on a thread of its own, in a simulation as a task.
fn start_worker(
    name: &str,
    worker: impl Future<Output = ()> + Send + 'static,
) -> Result<WorkerHandle, StorageError> {
    #[cfg(simulation)]
    {
        let _ = (name, thread::current());
        let (end, ended) = oneshot::channel();
        drop(Runtime::spawn(async move {
            worker.await;
            drop(end);
        }));
        Ok(WorkerHandle::Task(ended))
    }
    #[cfg(not(simulation))]
    {
        // The worker uses the timers of the runtime that starts it.
        let runtime = tokio::runtime::Handle::current();
        let run = move || {
            let _timers = runtime.enter();
            crate::block_on::block_on(worker);
        };
        let thread = thread::Builder::new().name(name.to_owned()).spawn(run);
        let thread = thread.map_err(|error| StorageError::io("start a thread named", name, error))?;
        Ok(WorkerHandle::Thread(thread))
    }
}

/// Returns the entry up to which a new log of a group counts as purged; `None` for an empty replica.
fn floor(group: &Group) -> Option<crate::log_id::LogId> {
    (group.applied != crate::log_id::LogId::default()).then_some(group.applied)
}

impl Node {
    /// Starts the node of an open directory; if that fails, the directory is released.
    ///
    /// To be called within the runtime that then drives the node.
    pub(crate) async fn start(
        opened: Opened,
        transport: Arc<dyn Transport>,
    ) -> Result<Arc<Self>, StorageError> {
        let (node, log_worker, applier) = opened.into_node(transport);
        if let Err(error) = node.run(log_worker, applier).await {
            // Workers that did start would go on writing to files that the next opening reads.
            let _failed = node.stop().await;
            return Err(error);
        }
        Ok(node)
    }

    /// Starts the workers and the replicas. After an error the state can be read, until
    /// [`Node::stop`].
    pub(crate) async fn run(
        self: &Arc<Self>,
        log_worker: log::Worker,
        applier: applier::Worker,
    ) -> Result<(), StorageError> {
        // While the disk is full, applied entries are held in memory, and writes are refused.
        let _detached = self.store().attach();
        {
            let mut workers = self.workers.lock();
            let health = Arc::clone(&self.shared.health);
            let log = async move {
                if let Err(error) = log_worker.run().await {
                    let _poisoned = health.poison(&error);
                }
            };
            workers.push(start_worker("storage-log", log)?);
            workers.push(start_worker("storage-state", applier.run())?);
        }
        let last_entries = self.last_entries()?;
        self.start.get_or_init(|| (self.shared.config.clock.now(), last_entries));
        self.start_groups().await?;
        self.watch_births();
        self.start_heartbeats();
        self.start_upkeep();
        self.start_reclaiming();
        Ok(())
    }

    async fn start_groups(self: &Arc<Self>) -> Result<(), StorageError> {
        let mut seen = BTreeSet::new();
        loop {
            let groups = self.store().groups()?;
            let new: Vec<_> = groups.into_iter().filter(|group| seen.insert(group.descriptor.id)).collect();
            if new.is_empty() {
                return Ok(());
            }
            let (live, others): (Vec<_>, Vec<_>) =
                new.into_iter().partition(|group| group.phase == Phase::Live);
            others.iter().for_each(|group| self.finish_change(group.descriptor.id));
            let mut running = stream::iter(self.leave_asleep(live)?)
                .map(|group| self.run_group(group.descriptor.id))
                .buffer_unordered(STARTING_MAX);
            while let Some(run) = running.next().await {
                run?;
            }
            // A split that is applied meanwhile makes one more group.
        }
    }

    /// Lets all but a few of the replicas of a node that starts sleep; returns those that have to run.
    fn leave_asleep(&self, mut groups: Vec<Group>) -> Result<Vec<Group>, StorageError> {
        let view = self.store().view()?;
        for group in groups.split_off(WAKES_MAX.min(groups.len())) {
            let (range, log) =
                (group.descriptor.id, self.shared.log.group(group.descriptor.id, floor(&group)));
            let Some(_change) = self.changing.try_begin(range).filter(|_| !self.has_replica(range)) else {
                continue;
            };
            match view.group_and_bytes(range)?.and_then(|row| Sleeper::new(self.id(), row, &log)) {
                Some(sleeper) => self.replicas.write().put_to_sleep(Arc::new(sleeper)),
                None => groups.push(group),
            }
        }
        Ok(groups)
    }

    /// As [`Node::start_group`], for a replica that has to run.
    pub(super) async fn run_group(self: &Arc<Self>, range: RangeId) -> Result<(), StorageError> {
        let started = self.start_group(range).await;
        match started {
            // A merge has removed the replica meanwhile.
            Ok(()) | Err(Failure::NotHere { .. }) => Ok(()),
            Err(failure) => Err(StorageError::Poisoned { reason: format!("{failure:?}").into() }),
        }
    }

    /// Waits until a node that is alone leads its ranges, unless its disk is full: then it cannot vote.
    pub(crate) async fn lead_alone(&self) -> Result<(), StorageError> {
        for group in self.groups() {
            // `is_alone` may wait too: a group does not respond while it waits for its vote to be written.
            let leads = async { !group.is_alone().await || group.wait_leads(LEAD_TIMEOUT).await };
            let mut leading = std::pin::pin!(leads);
            let leads = loop {
                match Runtime::timeout(LOOK_EVERY, &mut leading).await {
                    Ok(leads) => break leads,
                    Err(_) if self.shared.log.full().is_some() => return Ok(()),
                    Err(_) => {}
                }
            };
            if !leads {
                return Err(self.shared.health.poisoned().unwrap_or_else(|| StorageError::Unavailable {
                    reason: format!("range {} found no leader", group.range).into(),
                }));
            }
        }
        Ok(())
    }

    /// Starts the group of a replica that is in the state; does nothing if it runs.
    pub(crate) async fn start_group(self: &Arc<Self>, range: RangeId) -> Result<(), Failure> {
        let _change = self.changing.begin(range).await;
        let slept = self.replicas.read().asleep.get(&range).cloned();
        self.start_changing(range, slept.as_deref()).await
    }

    /// As [`Node::start_group`], for a caller that has the right to change the replica.
    pub(super) async fn start_changing(
        &self,
        range: RangeId,
        slept: Option<&Sleeper>,
    ) -> Result<(), Failure> {
        if self.is_stopping() || self.group(range).is_ok() {
            return Ok(());
        }
        let group = self.store().group(range).map_err(|error| self.failure(error))?;
        let group = group.filter(|group| group.phase == Phase::Live).ok_or(Failure::NotHere { range })?;
        let log = self.shared.log.group(range, floor(&group));
        let applied = group.applied;
        if log.state().last.is_some_and(|last| last < applied && last.index >= applied.index) {
            // A crash came before the log durably dropped the entries that a snapshot contradicts.
            let stored = applied.index.checked_sub(1);
            log.truncate_after(stored).map_err(|error| self.failure(error))?;
        }
        let group =
            crate::raft::group::Group::start(&group.descriptor, log, self.shared.clone(), slept).await?;
        if group.is_alone().await {
            // No other node could lead: there is nothing to wait for.
            group.elect(false).await;
        }
        {
            let mut replicas = self.replicas.write();
            // Stopping first sets `stopping`, and then stops all running groups.
            if !self.is_stopping() {
                replicas.run(group);
                return Ok(());
            }
        }
        group.stop().await;
        Ok(())
    }

    /// Stops everything, with a last checkpoint, and releases the directory.
    pub(crate) async fn stop(&self) -> Result<(), StorageError> {
        if self.stopping.swap(true, std::sync::atomic::Ordering::AcqRel) {
            return Ok(());
        }
        self.shared.applier.give_up();
        // A vacuum ends at its next step; until then it writes to the directory.
        let _ended = self.vacuums.running.lock().await;
        let groups: Vec<_> = std::mem::take(&mut *self.replicas.write()).running.into_values().collect();
        for group in &groups {
            let mut stopped = std::pin::pin!(group.stop());
            while Runtime::timeout(LOOK_EVERY, &mut stopped).await.is_err() {
                if self.shared.log.full().is_some() {
                    // Entries that wait for space keep their group from stopping.
                    self.shared.log.close();
                }
            }
        }
        if let Some(node) = self.this.upgrade().filter(|node| node.store().blobs.take_deletions())
            && let Err(error) = node.reclaim(Effort::Quick).await
        {
            tracing::debug!(%error, "the next process reclaims space");
        }
        let durable = self.shared.applier.checkpoint().await;
        if let Ok(durable) = &durable {
            // LOG-2: the log gives up only what a durable checkpoint covers.
            for (range, group) in durable {
                let Some(applied) = floor(group) else { continue };
                // If the log has stopped, the next opening reads these entries.
                let _stopped = self.shared.log.group(*range, Some(applied)).purge(applied);
            }
        }
        self.shared.applier.stop().await;
        self.shared.log.close();
        self.join_workers().await;
        self.store().close();
        drop(self.directory.lock().take());
        match (self.shared.health.poisoned(), durable) {
            (Some(error), _) => Err(error),
            // The log keeps what the state lacks, and the next opening reads it.
            (None, Err(error)) if error.is_full() => {
                tracing::warn!(%error, "the store was closed without a last checkpoint");
                Ok(())
            }
            (None, durable) => durable.map(drop),
        }
    }

    /// Waits for the workers: until they end, files change that the next opening reads.
    async fn join_workers(&self) {
        let workers = std::mem::take(&mut *self.workers.lock());
        for worker in workers {
            match worker {
                #[cfg(not(simulation))]
                WorkerHandle::Thread(thread) => {
                    // The worker was ordered to stop, and confirmed that it did.
                    let _panicked = thread.join();
                }
                #[cfg(simulation)]
                WorkerHandle::Task(ended) => drop(ended.await),
            }
        }
    }
}
