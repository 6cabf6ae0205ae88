//! One Raft group on this node: start, propose, read barrier, respond to its peers, stop.

mod freshness;
mod members;
mod receive;
mod sleep;
#[cfg(all(test, not(simulation)))]
mod tests;

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::{Either, select};
use openraft::{
    AsyncRuntime as _, Instant as _, Raft, RaftState, ReadPolicy, ServerState, SnapshotPolicy,
    async_runtime::watch::WatchReceiver as _,
    errors::{ClientWriteError, Fatal, ForwardToLeader, LinearizableReadError, RaftError},
};
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};

#[cfg(test)]
pub(crate) use self::members::Progress;
use self::{freshness::Freshness, receive::Arrival, sleep::Activity};
pub(crate) use self::{
    members::{Lead, Members},
    sleep::{InUse, Sleeper},
};
use super::{
    log_store::LogStore,
    message::Confirmed,
    network::{Network, Receivers},
    state_machine::{Event, Machine},
    types::{Command, TypeConfig, from_raft_log_id},
};
use crate::{
    action::Response,
    applier::Applier,
    config::{Config, RaftConfig},
    health::Health,
    kv::{Key, Timestamp},
    log::{GroupLog, Log},
    network::Transport,
    range::{NodeId, RangeDescriptor, RangeId},
    rpc::Failure,
    runtime::Runtime,
    state::{self, Store},
};

/// Time that a write waits before it checks whether the disk is full.
const STALL_TIMEOUT: Duration = Duration::from_secs(1);

/// The parts of a node that its groups share.
#[derive(Clone)]
pub(crate) struct Shared {
    pub(crate) node: NodeId,
    pub(crate) config: Config,
    pub(crate) store: Arc<Store>,
    pub(crate) log: Log,
    pub(crate) applier: Applier,
    pub(crate) health: Arc<Health>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) events: mpsc::UnboundedSender<Event>,
    /// The directory for arriving snapshots.
    pub(crate) incoming: std::path::PathBuf,
}

/// A running group.
pub(crate) struct Group {
    pub(crate) range: RangeId,
    /// The first key of the range, which never changes.
    pub(crate) start: Key,
    raft: Raft<TypeConfig, Machine>,
    log: GroupLog,
    shared: Shared,
    /// Closed when the state machine is gone.
    machine: watch::Sender<()>,
    /// Has strong references for as long as Raft uses the log, or entries wait for the disk.
    log_activity: Weak<()>,
    freshness: Arc<Freshness>,
    activity: Activity,
    /// The confirmation of its lead that is sent to followers, if this replica leads.
    confirmed: Arc<Mutex<Option<Confirmed>>>,
    /// The replicas that take a snapshot from this one, if it leads.
    receivers: Receivers,
    /// The last snapshot that was sent to this replica.
    arrival: Mutex<Option<Arrival>>,
    /// Reads and writes since the last report.
    pub(crate) load: Load,
}

/// Counts requests between two reports.
#[derive(Debug, Default)]
pub(crate) struct Load {
    pub(crate) reads: std::sync::atomic::AtomicU64,
    pub(crate) writes: std::sync::atomic::AtomicU64,
}

fn raft_config(range: RangeId, config: &RaftConfig, resumes_lead: bool) -> openraft::Config {
    let ms = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    openraft::Config {
        cluster_name: format!("range {range}"),
        // The node sends the heartbeats. openraft uses this interval only to check whether the leader is
        // silent, and the longest interval allowed is often enough for that.
        heartbeat_interval: ms(config.election_timeout) - 1,
        enable_heartbeat: false,
        election_timeout_min: ms(config.election_timeout),
        election_timeout_max: ms(config.election_timeout) * 2,
        install_snapshot_timeout: ms(config.snapshot_timeout),
        // `limited_get_log_entries` limits the bytes.
        max_payload_entries: 4096,
        // A short lag is made up from the log, not by a snapshot.
        replication_lag_threshold: 50_000,
        // The node decides when to make a snapshot, by the bytes of the log.
        snapshot_policy: SnapshotPolicy::Never,
        // The node purges the log, by bytes.
        max_in_snapshot_log_to_keep: u64::MAX,
        purge_batch_size: 1,
        enable_pre_vote: Some(true),
        // After a crash, a restored leader could lack entries that it has applied. Not so after a sleep (SLEEP-1).
        enable_leader_restore: Some(resumes_lead),
        quorum_loss_probe_interval: Some(ms(config.election_timeout) * 4),
        ..openraft::Config::default()
    }
}

impl Group {
    /// Starts the replica of a range, whose group is in the state; one that has slept goes on where it was.
    pub(crate) async fn start(
        descriptor: &RangeDescriptor,
        log: GroupLog,
        mut shared: Shared,
        slept: Option<&Sleeper>,
    ) -> Result<Arc<Self>, Failure> {
        let (range, lead) = (descriptor.id, slept.and_then(|slept| slept.lead.clone()));
        shared.applier = shared.applier.for_group();
        let (machine_runs, running) = watch::channel(());
        let config = raft_config(range, &shared.config.raft, lead.is_some());
        let config = config.validate().map_err(|error| Failure::Invalid(error.to_string()))?;
        let machine = Machine {
            range,
            store: Arc::clone(&shared.store),
            log: log.clone(),
            applier: shared.applier.clone(),
            events: shared.events.clone(),
            built: false,
            has_slept: slept.is_some(),
            running,
        };
        let (confirmed, receivers) = (Arc::default(), Receivers::default());
        let network = Network {
            range,
            transport: Arc::clone(&shared.transport),
            fence: Arc::clone(&shared.health.fence),
            confirmed: Arc::clone(&confirmed),
            receivers: receivers.clone(),
            append_timeout: shared.config.raft.heartbeat_interval,
        };
        let log_store = LogStore::new(log.clone());
        let log_activity = log_store.activity();
        let raft = Raft::new(shared.node.0, Arc::new(config), network, log_store, machine)
            .await
            .map_err(|error| Failure::Broken(error.to_string()))?;
        Ok(Arc::new(Self {
            range,
            start: descriptor.keys.start.clone(),
            raft,
            log,
            log_activity,
            freshness: slept.map(|slept| Arc::clone(&slept.freshness)).unwrap_or_default(),
            activity: Activity::new(slept.is_none() || lead.is_some(), lead),
            machine: machine_runs,
            confirmed,
            receivers,
            shared,
            arrival: Mutex::new(None),
            load: Load::default(),
        }))
    }

    /// Tells the followers that this replica leads, if it does. `may_sleep` says whether idle ranges sleep.
    pub(crate) async fn beat(&self, may_sleep: bool) {
        let leads = self.leads();
        // A leader waits for no other leader, so its election clock is stopped. So is that of an idle follower,
        // whose leader may have fallen asleep.
        self.raft.runtime_config().tick(!(leads || (may_sleep && self.is_idle())));
        if leads {
            *self.confirmed.lock() = self.confirmed();
            // A group that stopped has no followers.
            let _stopped = self.raft.trigger().heartbeat().await;
        }
    }

    /// Asks to lead now, without waiting for a timeout.
    pub(crate) async fn elect(&self, pre_vote: bool) {
        // A group that stopped does not lead.
        let _stopped = self.raft.trigger().elect(pre_vote).await;
    }

    /// Proposes an encoded proposal and waits until it is applied here.
    pub(crate) async fn propose(&self, proposal: Bytes) -> Result<(u64, Response), Failure> {
        let mut write = std::pin::pin!(self.wait_for_reply(self.raft.client_write(Command(proposal))));
        let written = loop {
            match Runtime::timeout(STALL_TIMEOUT, &mut write).await {
                Ok(Ok(written)) => break written,
                Ok(Err(RaftError::APIError(error))) => return Err(self.refused(error)),
                Ok(Err(RaftError::Fatal(error))) => return Err(self.stopped(&error)),
                // The proposal is in the log, which waits for space: it may be written later, or never.
                Err(_) if self.shared.log.full().is_some() => return Err(Failure::Stalled),
                // A failed disk never completes a proposal that it has not taken by now.
                Err(_) => {
                    if let Some(error) = self.shared.health.stopped(&self.shared.log) {
                        return Err(Failure::Broken(error.to_string()));
                    }
                }
            }
        };
        let index = written.log_id.index();
        let response =
            written.data.0.ok_or_else(|| Failure::Broken("a command without a response".into()))?;
        Ok((index, response))
    }

    fn refused(&self, error: ClientWriteError<TypeConfig>) -> Failure {
        let range = self.range;
        let leader = |to: &ForwardToLeader<TypeConfig>| self.other(to.leader_id);
        match error {
            ClientWriteError::ForwardToLeader(to) => Failure::NotLeader { range, leader: leader(&to) },
            ClientWriteError::LogEntryDiscarded(to) => Failure::LeaderChanged { range, leader: leader(&to) },
            ClientWriteError::ChangeMembershipError(error) => Failure::Invalid(error.to_string()),
            ClientWriteError::PreconditionFailed(error) => Failure::Busy(error.to_string()),
        }
    }

    /// Returns the failure of a Raft that has stopped.
    fn stopped(&self, error: &dyn std::fmt::Display) -> Failure {
        match self.shared.health.stopped(&self.shared.log) {
            Some(error) => Failure::Broken(error.to_string()),
            None => Failure::Broken(format!("range {}: {error}", self.range)),
        }
    }

    /// Returns when everything acknowledged before the call is applied here; only on the leader.
    pub(crate) async fn barrier(&self) -> Result<(), Failure> {
        if self.shared.config.sabotage.no_read_barrier {
            return Ok(());
        }
        match self.wait_for_reply(self.raft.ensure_linearizable(ReadPolicy::ReadIndex)).await {
            Ok(_) => Ok(()),
            Err(error) => Err(self.not_linearizable(error)),
        }
    }

    /// Returns the index up to which a replica must have applied to serve a read that begins now.
    pub(crate) async fn read_index(&self) -> Result<u64, Failure> {
        match self.wait_for_reply(self.raft.get_read_linearizer(ReadPolicy::ReadIndex)).await {
            Ok(linearizer) => Ok(linearizer.read_log_id().index()),
            Err(error) => Err(self.not_linearizable(error)),
        }
    }

    fn not_linearizable(&self, error: RaftError<TypeConfig, LinearizableReadError<TypeConfig>>) -> Failure {
        let range = self.range;
        match error {
            RaftError::APIError(LinearizableReadError::ForwardToLeader(to)) => {
                Failure::NotLeader { range, leader: self.other(to.leader_id) }
            }
            // The present leader is not known here.
            RaftError::APIError(LinearizableReadError::QuorumNotEnough(_)) => {
                Failure::NotLeader { range, leader: None }
            }
            RaftError::Fatal(error) => self.stopped(&error),
        }
    }

    /// Waits until this replica has applied `index`.
    pub(crate) async fn wait_applied(&self, index: u64, timeout: Duration) -> Result<(), Failure> {
        let applied = self.raft.wait(Some(timeout)).applied_index_at_least(Some(index), "a read").await;
        applied.map(drop).map_err(|error| Failure::Busy(error.to_string()))
    }

    /// Returns whether the applied entries were all of the acknowledged ones at some moment within `bound`.
    pub(crate) fn is_fresh(&self, bound: Duration) -> bool {
        let clock = self.shared.config.clock.as_ref();
        self.freshness.age(self.applied(), clock).is_some_and(|age| age <= bound)
    }

    /// Returns whether this replica led for certain at some moment within `bound`: a quorum confirmed it.
    pub(crate) fn led_within(&self, bound: Duration) -> bool {
        let metrics = self.raft.metrics();
        let acknowledged = metrics.borrow_watched().last_quorum_acked;
        acknowledged.is_some_and(|at| at.into_inner().elapsed() <= bound)
    }

    /// Returns the last moment at which this replica led for certain, and the entries committed by then.
    ///
    /// The present moment would be wrong: a leader that is cut off from the quorum still sends messages to
    /// the followers that it reaches.
    fn confirmed(&self) -> Option<Confirmed> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let ago = metrics.last_quorum_acked?.into_inner().elapsed();
        // Both times are rounded down, and the result must not be later than the true moment.
        let ago_ms = u64::try_from(ago.as_millis() + 1).unwrap_or(u64::MAX);
        let at = Timestamp(self.shared.config.clock.wall().0.saturating_sub(ago_ms));
        // A new leader does not know which entries were committed before it led, until it has committed one.
        let committed = metrics.local_committed.as_ref().map(from_raft_log_id);
        let committed = committed.filter(|id| id.term == metrics.current_term)?.index;
        Some(Confirmed { at, committed })
    }

    /// Index of the last applied entry.
    pub(crate) fn applied(&self) -> u64 {
        let metrics = self.raft.data_metrics();
        let metrics = metrics.borrow_watched();
        metrics.last_applied.as_ref().map_or(0, |id| id.index())
    }

    /// Returns the leader, as far as this replica knows.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        match metrics.state {
            ServerState::Leader => metrics.current_leader.map(NodeId),
            _ => self.other(metrics.current_leader),
        }
    }

    /// Returns the leader, if it is another node. A replica that was taken out of its group while it led goes
    /// on to name itself: a caller that is redirected to it would call it for ever.
    fn other(&self, leader: Option<u64>) -> Option<NodeId> {
        leader.map(NodeId).filter(|leader| *leader != self.shared.node)
    }

    /// Whether this replica leads.
    pub(crate) fn leads(&self) -> bool {
        self.raft.metrics().borrow_watched().state == ServerState::Leader
    }

    /// Returns whether this replica leads and has applied an entry of its own term. It has then also applied
    /// all entries that were acknowledged before it led.
    pub(crate) fn is_leading(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let applied = metrics.last_applied.as_ref().map(|id| id.committed_leader_id().term);
        metrics.state == ServerState::Leader && applied == Some(metrics.current_term)
    }

    /// Returns whether this replica's group has no other voter: then all durable entries of its log are
    /// committed.
    pub(crate) async fn is_alone(&self) -> bool {
        let node = self.shared.node.0;
        // Raft's state is read, since its metrics are still empty just after the start.
        let alone =
            move |state: &RaftState<TypeConfig>| state.membership_state.effective().voter_ids().eq([node]);
        self.wait_for_reply(self.raft.with_raft_state(alone)).await.unwrap_or(false)
    }

    /// Waits until this replica leads; returns false if it does not within `timeout`.
    pub(crate) async fn wait_leads(&self, timeout: Duration) -> bool {
        self.raft.wait(Some(timeout)).state(ServerState::Leader, "to lead").await.is_ok()
    }

    /// Shortens the log, if it is too long or `pinned`, by entries that are durable in the state.
    ///
    /// Entries that a responsive follower still lacks stay as long as possible: without them it would need a
    /// snapshot.
    pub(crate) async fn shorten_log(&self, pinned: bool) {
        /// Number of times its greatest length that the log may reach for the sake of a follower.
        const LOG_LENGTH_FACTOR: u64 = 4;
        let max = self.shared.config.raft.log_bytes_max;
        let bytes = self.log.bytes();
        if bytes == 0 || (bytes <= max && !pinned) {
            return;
        }
        let metrics = self.raft.data_metrics();
        let durable = metrics.borrow_watched().snapshot.as_ref().map_or(0, |id| id.index());
        let surplus = self.log.surplus(if pinned { 0 } else { max / 2 });
        let mut upto = surplus.min(durable);
        if let Some(lead) = self.lead()
            && bytes <= max.saturating_mul(LOG_LENGTH_FACTOR)
        {
            let silent_max = self.shared.config.raft.election_timeout * 4;
            let heard = lead.followers.iter().filter(|(node, progress)| {
                progress.is_heard(silent_max) || self.receivers.is_heard(*node, silent_max)
            });
            upto = heard.map(|(_, progress)| progress.matched).fold(upto, u64::min);
        }
        if upto > 0 {
            let _stopped = self.raft.trigger().purge_log(upto).await;
        }
        let is_newer = |groups: Arc<BTreeMap<_, state::Group>>| {
            groups.get(&self.range).is_some_and(|group| group.applied.index > durable)
        };
        if durable < surplus && self.shared.applier.spaced().is_none_or(is_newer) {
            // The next call purges up to this snapshot.
            let _stopped = self.raft.trigger().snapshot().await;
        }
    }

    /// Waits for Raft's response to a request, unless Raft has stopped.
    ///
    /// A request that is sent while Raft stops can stay in its channel, where nothing completes or drops it.
    fn wait_for_reply<T, E: From<Fatal<TypeConfig>>, R: Future<Output = Result<T, E>>>(
        &self,
        request: R,
    ) -> impl Future<Output = Result<T, E>> + use<T, E, R> {
        let machine = self.machine.clone();
        let stopped = async move {
            machine.closed().await;
            // Raft's own error names the cause, and may come a little later.
            Runtime::sleep(STALL_TIMEOUT).await;
        };
        async move {
            match select(std::pin::pin!(request), std::pin::pin!(stopped)).await {
                Either::Left((reply, _)) => reply,
                Either::Right(_) => Err(Fatal::Stopped.into()),
            }
        }
    }

    /// Stops the replica; its peers find it silent. On return, no task of the replica touches the state any
    /// more.
    pub(crate) async fn stop(&self) {
        let _panicked = self.raft.shutdown().await;
        // The state machine would go on to apply committed entries, or wait for space. Entries that it leaves
        // out are in the log.
        self.shared.applier.retire();
        self.machine.closed().await;
    }
}
