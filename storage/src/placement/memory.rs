//! The last reports, and the health of nodes and voters that follows from them.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use super::{
    record::NodeState,
    registry::Registry,
    report::{NodeReport, RangeReport, ReplicaReport, Update},
    settings::Settings,
};
use crate::{
    kv::Timestamp,
    range::{NodeId, RangeId},
};

/// The last reports since the driver began.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    pub(crate) started: Timestamp,
    pub(crate) nodes: BTreeMap<NodeId, NodeMemory>,
    pub(crate) ranges: BTreeMap<RangeId, RangeMemory>,
    /// Nodes that lose all of their replicas and have not reported that, with the time at which the driver
    /// knew.
    losses: BTreeMap<NodeId, Timestamp>,
}

/// The last report of a node.
#[derive(Debug)]
pub(crate) struct NodeMemory {
    pub(crate) seen: Timestamp,
    /// The report with all replicas, also those that updates leave out, and without the ranges that are led.
    pub(crate) report: NodeReport,
    /// Whether the node is of a version with sleep and merges.
    pub(crate) sends_updates: bool,
    /// Replicas that may have to be woken.
    pub(crate) to_wake: VecDeque<RangeId>,
    /// The last time at which all its replicas were looked at.
    surveyed: Timestamp,
    /// Damaged replicas that it may give up and still reports, with the time of the permission.
    given_up: BTreeMap<RangeId, Timestamp>,
    /// Replicas that memberships name here and the node lacks, with the time since when.
    missing: BTreeMap<RangeId, Timestamp>,
    /// The missing replicas that were in the node's former data directory, or were given up.
    lost: BTreeSet<RangeId>,
}

/// The last report of a range.
#[derive(Debug)]
pub(crate) struct RangeMemory {
    pub(crate) leader: NodeId,
    pub(crate) received: Timestamp,
    pub(crate) report: RangeReport,
    /// Time of the first report in its leader's term.
    led_since: Timestamp,
    /// Time since when the range has had too much load.
    pub(crate) hot_since: Option<Timestamp>,
    /// Time since when the range was neither split nor near that load.
    pub(crate) calm_since: Timestamp,
    /// Time of the last report with writes, or of the first report.
    pub(crate) written: Timestamp,
    /// Whether the leader sleeps: then its report holds for as long as its node reports.
    pub(crate) is_asleep: bool,
}

/// The health of a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Health {
    /// The voter is heard and up to date.
    Current,
    /// The voter is heard but lags.
    Behind,
    /// The voter has not been heard for this long.
    Silent(Duration),
    /// The voter will not come back: its node was removed, or no longer has the replica.
    Lost,
}

/// Returns the time from `then` to `now`; zero if the clock went back.
pub(crate) fn since(now: Timestamp, then: Timestamp) -> Duration {
    Duration::from_millis(now.0.saturating_sub(then.0))
}

impl NodeMemory {
    fn new(report: NodeReport, now: Timestamp) -> Self {
        let (to_wake, given_up, missing, lost) = Default::default();
        Self { seen: now, report, sends_updates: false, to_wake, surveyed: now, given_up, missing, lost }
    }
}

impl Memory {
    pub(crate) fn new(started: Timestamp) -> Self {
        Self { started, ..Self::default() }
    }

    /// Returns the time since the node was last heard; for nodes never heard, since the driver began.
    pub(crate) fn silent(&self, node: NodeId, now: Timestamp) -> Duration {
        since(now, self.nodes.get(&node).map_or(self.started, |memory| memory.seen))
    }

    /// Returns whether the node reported lately.
    pub(crate) fn is_live(&self, node: NodeId, settings: &Settings, now: Timestamp) -> bool {
        self.nodes.contains_key(&node) && self.silent(node, now) <= settings.suspect_after
    }

    /// Returns the node's replica of the range, as the node reported it.
    pub(crate) fn replica(&self, node: NodeId, range: RangeId) -> Option<ReplicaReport> {
        let memory = self.nodes.get(&node).filter(|_| !self.losses.contains_key(&node))?;
        memory.report.replicas.get(&range).copied()
    }

    /// Returns the report of the range, if it is new enough to act on.
    pub(crate) fn fresh(&self, range: RangeId, settings: &Settings, now: Timestamp) -> Option<&RangeMemory> {
        self.ranges.get(&range).filter(|memory| match memory.is_asleep {
            true => self.is_live(memory.leader, settings, now),
            false => since(now, memory.received) <= settings.suspect_after,
        })
    }

    /// Notes that the leaders which an update names or replaces no longer sleep as they were reported.
    pub(crate) fn forget_sleep(&mut self, update: &Update) {
        let node = update.report.node;
        let Some(seen) = self.nodes.get(&node).map(|memory| memory.seen) else { return };
        let forget = |range: &mut RangeMemory| {
            if range.leader == node && std::mem::take(&mut range.is_asleep) {
                range.received = seen;
            }
        };
        if update.base.is_none() {
            self.ranges.values_mut().for_each(forget);
        }
        for range in update.report.replicas.keys().chain(&update.removed) {
            self.ranges.get_mut(range).map(forget);
        }
    }

    /// Stores a node's report; `emptied` means that the node has another data directory than before. Returns whether it
    /// was time to look at all its replicas.
    pub(crate) fn observe_node(
        &mut self,
        update: Update,
        (emptied, sends_updates): (bool, bool),
        registry: &Registry,
        now: Timestamp,
    ) -> bool {
        let Update { mut report, base, removed, .. } = update;
        let node = report.node;
        // A report of the same data directory may be from before the loss. If such reports go on, nothing was
        // lost.
        let is_recent = |when: &Timestamp| since(now, *when) <= registry.settings.shown_after();
        self.losses.retain(|lost, when| *lost != node || !emptied && is_recent(when));
        let mut memory = self.nodes.remove(&node).unwrap_or_else(|| NodeMemory::new(report.clone(), now));
        if base.is_some() {
            let named = std::mem::replace(&mut report.replicas, std::mem::take(&mut memory.report.replicas));
            removed.iter().for_each(|range| _ = report.replicas.remove(range));
            report.replicas.extend(named);
        }
        let is_surveyed =
            base.is_none() || !removed.is_empty() || since(now, memory.surveyed) >= registry.survey_pause();
        let absent: BTreeSet<RangeId> = match is_surveyed {
            true => self.absent(registry.ranges.keys(), &report, registry),
            false => self.absent(memory.missing.keys(), &report, registry),
        };
        memory.missing.retain(|range, _| absent.contains(range));
        memory.lost.retain(|range| absent.contains(range));
        for range in absent {
            memory.missing.entry(range).or_insert(now);
            if emptied || memory.given_up.contains_key(&range) {
                memory.lost.insert(range);
            }
        }
        memory.given_up.retain(|range, when| report.replicas.contains_key(range) && is_recent(when));
        let surveyed = if is_surveyed { now } else { memory.surveyed };
        self.nodes.insert(node, NodeMemory { seen: now, report, sends_updates, surveyed, ..memory });
        is_surveyed
    }

    /// Returns those of some ranges whose membership names a node that does not report a replica.
    fn absent<'r>(
        &self,
        ranges: impl Iterator<Item = &'r RangeId>,
        report: &NodeReport,
        registry: &Registry,
    ) -> BTreeSet<RangeId> {
        let node = report.node;
        let names = |range: &RangeId| match self.ranges.get(range) {
            Some(memory) => memory.report.names(node),
            None => registry
                .ranges
                .get(range)
                .is_some_and(|record| record.voters.contains(&node) || record.learners.contains(&node)),
        };
        ranges.filter(|range| !report.replicas.contains_key(range) && names(range)).copied().collect()
    }

    /// Notes that a node loses some of its replicas, whatever it reported.
    pub(crate) fn observe_lost_replicas(&mut self, node: NodeId, ranges: &[RangeId], now: Timestamp) {
        if let Some(memory) = self.nodes.get_mut(&node) {
            memory.given_up.extend(ranges.iter().map(|range| (*range, now)));
        }
    }

    /// Notes that a node loses all of its replicas, whatever it reported.
    pub(crate) fn observe_loss(&mut self, node: NodeId, now: Timestamp) {
        self.losses.insert(node, now);
    }

    /// Stores the report of a range from its leader, which the registry found to be new.
    pub(crate) fn observe_range(
        &mut self,
        leader: NodeId,
        report: RangeReport,
        is_asleep: bool,
        settings: &Settings,
        now: Timestamp,
    ) {
        let is_loaded = |share: u64| {
            report.writes_per_second.saturating_mul(share) >= settings.split_writes_per_second
                || report.reads_per_second.saturating_mul(share) >= settings.split_reads_per_second
        };
        let id = report.descriptor.id;
        // The time under load begins anew after a split, as half of the load is gone.
        let before = self.ranges.get(&id).filter(|memory| {
            memory.report.descriptor.version == report.descriptor.version && memory.leader == leader
        });
        let since = before.and_then(|memory| memory.hot_since).unwrap_or(now);
        let hot_since = is_loaded(1).then_some(since);
        let known = self.ranges.get(&id);
        let is_split = |known: &RangeMemory| {
            report.descriptor.keys.end.as_ref().is_some_and(|end| known.report.descriptor.keys.contains(end))
        };
        let calm_since =
            known.filter(|known| !is_split(known) && !is_loaded(4)).map_or(now, |known| known.calm_since);
        let written = known.filter(|_| report.writes_per_second == 0).map_or(now, |known| known.written);
        let same_term = known.filter(|memory| memory.report.term == report.term);
        let led_since = same_term.map_or(now, |memory| memory.led_since);
        self.ranges.insert(
            id,
            RangeMemory {
                leader,
                received: now,
                report,
                led_since,
                hot_since,
                calm_since,
                written,
                is_asleep,
            },
        );
    }

    /// Returns the health of a voter or learner of the range.
    pub(crate) fn health(
        &self,
        range: &RangeMemory,
        node: NodeId,
        registry: &Registry,
        now: Timestamp,
    ) -> Health {
        let settings = &registry.settings;
        if self.losses.contains_key(&node) {
            return Health::Lost;
        }
        if registry.state(node) == NodeState::Removed {
            // Reports of a removed node are refused. But while it acknowledges entries, its vote counts, also
            // for the change that takes it out.
            let acknowledges = !range.is_asleep
                && range.report.is_current(range.leader, node, settings.lag_max, settings.suspect_after);
            return if acknowledges { Health::Current } else { Health::Lost };
        }
        let id = range.report.descriptor.id;
        let memory = self.nodes.get(&node);
        if memory.is_some_and(|memory| memory.given_up.contains_key(&id)) {
            return Health::Lost;
        }
        if let Some(memory) = memory
            && let Some(missing) = memory.missing.get(&id)
        {
            let gone = memory.lost.contains(&id) || since(now, *missing) >= settings.missing_after;
            return if gone { Health::Lost } else { Health::Behind };
        }
        if !self.is_live(node, settings, now) {
            return Health::Silent(self.silent(node, now));
        }
        if let Some(follower) = range.report.followers.get(&node) {
            // A leader does not know the responses of its followers to the leader before.
            let silent = follower.silent.unwrap_or_else(|| since(now, range.led_since));
            if silent > settings.suspect_after {
                return Health::Silent(silent);
            }
        }
        // A leader that sleeps would not notice that it was replaced.
        let is_led = !range.is_asleep
            || self.replica(node, id).is_some_and(|replica| {
                (replica.term, replica.configuration) == (range.report.term, range.report.configuration)
            });
        if is_led && range.report.is_current(range.leader, node, settings.lag_max, settings.suspect_after) {
            Health::Current
        } else {
            Health::Behind
        }
    }

    /// Returns how many of `nodes` are heard and up to date.
    pub(crate) fn healthy(
        &self,
        range: &RangeMemory,
        nodes: &BTreeSet<NodeId>,
        registry: &Registry,
        now: Timestamp,
    ) -> usize {
        nodes.iter().filter(|node| self.health(range, **node, registry, now) == Health::Current).count()
    }
}
