//! When a replica is idle, and what remains of it while it sleeps.
//!
//! A sleeping replica has no Raft instance. For Raft that is a pause of any length, so no rule here bears on safety
//! but SLEEP-1: a replica sleeps only with all entries of its log durable and applied. The leader stops first, and
//! notifies nobody: idle followers do not stand for election, and stop when they no longer hear it.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use openraft::{AsyncRuntime as _, Instant as _};
use parking_lot::Mutex;

use super::{Freshness, Group, Lead, Shared, members::Progress};
use crate::{
    log::GroupLog,
    raft::message::RaftRequest,
    range::{NodeId, RangeId},
    runtime::{Instant, Runtime},
    state,
};

/// Election timeouts without a request after which a replica is idle.
const IDLE_TIMEOUTS: u32 = 10;
/// Election timeouts without a message after which an idle follower sleeps.
const SILENT_TIMEOUTS: u32 = 2;

/// The recent use of a replica.
pub(super) struct Activity {
    started: Instant,
    /// The last request, new entry or election; `None` if only a heartbeat has woken the replica.
    used: Mutex<Option<Instant>>,
    /// The last message of another replica.
    heard: Mutex<Instant>,
    users: AtomicUsize,
    /// The leader's state from before its sleep, if this replica led.
    lead: Option<Lead>,
}

impl Activity {
    pub(super) fn new(is_used: bool, lead: Option<Lead>) -> Self {
        let now = Instant::now();
        Self {
            started: now,
            used: Mutex::new(is_used.then_some(now)),
            heard: Mutex::new(now),
            users: 0.into(),
            lead,
        }
    }

    /// Returns the progress of a follower that has not responded since the leader woke. The sleep is no silence.
    pub(super) fn progress_before_sleep(&self, node: NodeId) -> Option<Progress> {
        let (_, before) = self.lead.as_ref()?.followers.iter().find(|(follower, _)| *follower == node)?;
        let since = self.started.elapsed() + Duration::from_millis(1);
        Some(Progress { silent: before.silent.map(|silent| silent + since), ..*before })
    }
}

/// A replica that does not fall asleep for as long as this value lives.
#[derive(derive_more::Deref)]
pub(crate) struct InUse(Arc<Group>);

impl InUse {
    pub(crate) fn new(group: &Arc<Group>) -> Self {
        group.activity.users.fetch_add(1, Ordering::AcqRel);
        Self(Arc::clone(group))
    }
}

impl Drop for InUse {
    fn drop(&mut self) {
        self.0.activity.users.fetch_sub(1, Ordering::AcqRel);
    }
}

/// A replica that sleeps.
pub(crate) struct Sleeper {
    pub(crate) row: state::Group,
    pub(crate) bytes: u64,
    pub(crate) term: u64,
    /// The leader, as far as the replica knows.
    pub(crate) leader: Option<NodeId>,
    /// Its knowledge of the group, if it leads.
    pub(crate) lead: Option<Lead>,
    pub(super) freshness: Arc<Freshness>,
}

impl Sleeper {
    /// Returns a replica that sleeps without leading; `None` unless it serves, and has applied all of its log.
    pub(crate) fn new(node: NodeId, (row, bytes): (state::Group, u64), log: &GroupLog) -> Option<Self> {
        let log = log.state();
        if row.descriptor.id == RangeId::PLACEMENT || !row.is_serving() || log.last != Some(row.applied) {
            return None;
        }
        let leader = log.vote.filter(|vote| vote.committed && vote.node != node).map(|vote| vote.node);
        let term = log.vote.map_or(0, |vote| vote.term);
        Some(Self { row, bytes, term, leader, lead: None, freshness: Arc::default() })
    }
}

impl Group {
    /// Notes that the range is needed: the replica stays awake, and stands for election if it hears no leader.
    pub(crate) fn note_use(&self) {
        *self.activity.used.lock() = Some(Instant::now());
    }

    pub(super) fn note_message(&self, request: &RaftRequest) {
        *self.activity.heard.lock() = Instant::now();
        if !matches!(request, RaftRequest::Append { request, .. } if request.entries.is_empty()) {
            self.note_use();
        }
    }

    fn idle_after(&self) -> Duration {
        self.shared.config.raft.election_timeout * IDLE_TIMEOUTS
    }

    /// Whether the replica was not needed lately, and has applied all of its log. That of the placement driver never is.
    pub(super) fn is_idle(&self) -> bool {
        self.range != RangeId::PLACEMENT
            && self.activity.used.lock().is_none_or(|used| used.elapsed() >= self.idle_after())
            && self.log.state().last.is_some_and(|last| last.index == self.applied())
    }

    /// Whether it is time for the replica to sleep.
    pub(crate) fn is_due_to_sleep(&self) -> bool {
        let silent_max = self.shared.config.raft.election_timeout * SILENT_TIMEOUTS;
        self.is_idle() && self.activity.heard.lock().elapsed() >= silent_max
    }

    pub(crate) fn is_in_use(&self) -> bool {
        self.activity.users.load(Ordering::Acquire) > 0
    }

    /// Returns what would remain of the replica in its sleep; `None` if it has something left to do.
    pub(crate) fn as_sleeper(&self) -> Option<Sleeper> {
        let Shared { node, store, log, config, .. } = &self.shared;
        let row = store.view().and_then(|view| view.group_and_bytes(self.range)).ok()??;
        let sleeper = Sleeper::new(*node, row, &self.log).filter(|_| log.full().is_none())?;
        let sleeper = Sleeper { freshness: Arc::clone(&self.freshness), ..sleeper };
        let Some(lead) = self.lead() else { return Some(sleeper) };
        // A follower that is down is caught up when the placement driver hears of it again.
        let is_done = |(node, progress): &(NodeId, Progress)| {
            (progress.matched == lead.last_index && progress.is_heard(config.raft.election_timeout))
                || !(progress.is_heard(self.idle_after())
                    || self.receivers.is_heard(*node, self.idle_after()))
        };
        let is_settled = lead.established && self.members().outgoing.is_empty();
        (is_settled && lead.followers.iter().all(is_done)).then(|| Sleeper {
            leader: Some(*node),
            lead: Some(lead),
            ..sleeper
        })
    }

    /// Stops the replica; returns whether it is still as it was when [`Group::as_sleeper`] returned `sleeper`.
    pub(crate) async fn stop_to_sleep(&self, sleeper: &Sleeper) -> bool {
        const LOOK_EVERY: Duration = Duration::from_millis(2);
        self.stop().await;
        // The next instance of Raft takes all entries of the log for durable.
        while self.log_activity.strong_count() > 0 && self.shared.log.stopped().is_none() {
            Runtime::sleep(LOOK_EVERY).await;
        }
        let (log, row) = (self.log.state(), self.shared.store.group(self.range));
        log.last == Some(sleeper.row.applied)
            && log.vote.map_or(0, |vote| vote.term) == sleeper.term
            && row.is_ok_and(|row| row.as_ref() == Some(&sleeper.row))
    }
}
