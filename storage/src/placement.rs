//! The placement driver: it decides where the replicas and leaders of ranges are, and when ranges split and merge.
//!
//! ```text
//! node, each second → NodeReport ─▶ Driver::report ─▶ orders for that node, in the response
//! clock, each second ─────────────▶ Driver::tick   ─▶ what to do next
//! registry, Space::Placement ◀── Driver::change, a transaction; Driver::saved when it is committed
//! ```
//! The driver is pure: no I/O, no clock, no randomness. It runs on the leader of range 1. Data that must
//! survive is in the registry; reports are in memory and come back with the next reports. The truth about a
//! range is in its Raft group: every order names the state that the driver knew, so that the group can
//! refuse. These rules hold at every step:
//!
//! - A replica is made only on a node that the range's committed membership does not name, and votes
//!   only after it has caught up with the membership that made it a learner.
//! - Voters change only if a quorum of the old and of the new ones is heard and up to date.
//! - A range has at most one operator, and at most one change of membership on its way.

mod admin;
mod balance;
mod choice;
mod codec;
mod error;
mod labels;
mod memory;
mod merge;
mod operator;
mod order;
mod read_replicas;
mod record;
mod registry;
mod report;
mod schedule;
mod settings;
mod status;
mod supervision;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

pub use admin::Join;
pub(crate) use codec::{decode_range_record, range_keys};
pub use error::PlacementError;
pub use labels::READ_REPLICA;
pub use order::{Knowledge, Order, may_drop, quorum, voters_are_safe};
pub use record::{ClusterId, NodeRecord, NodeState, RangeRecord};
pub use registry::Change;
pub(crate) use report::Update;
pub use report::{Follower, NodeReport, RangeReport, ReplicaPhase, ReplicaReport};
pub(crate) use schedule::target_voters;
pub use settings::Settings;
pub use status::{Lag, NodeStatus, OperatorStatus, RangeStatus, Reason, Status};
pub(crate) use supervision::Supervision;

use self::{
    memory::{Memory, since},
    operator::{Operator, Progress, Task, finish_joint},
    registry::Registry,
};
use crate::{
    kv::{Key, Timestamp, Value},
    range::{NodeId, RangeId},
};

/// The placement driver, while its node leads range 1.
#[derive(Debug)]
pub struct Driver {
    registry: Registry,
    memory: Memory,
    operators: BTreeMap<RangeId, Operator>,
    /// Voters that leaders were ordered to set, and the time of the last such order: reports may not show
    /// them yet.
    ordered: BTreeMap<(RangeId, BTreeSet<NodeId>), Timestamp>,
    /// Start times of the replicas that began to be built in the last minute.
    moves: VecDeque<Timestamp>,
    /// The last time at which a task was given up, by range and reason.
    failed: BTreeMap<(RangeId, Reason), Timestamp>,
    /// The last time at which building a replica on a node failed.
    failed_builds: BTreeMap<(RangeId, NodeId), Timestamp>,
    /// The read replicas that were promoted lately, each with the time of that, or of its last new voter.
    promoted: BTreeMap<NodeId, Timestamp>,
    /// The last time at which all ranges were checked for tasks, and whether any were under way afterwards.
    scheduled: (Timestamp, bool),
}

impl Driver {
    /// The keys of the registry of a new cluster, for [`Space::Placement`](crate::Space::Placement).
    pub fn first(
        cluster: ClusterId,
        settings: &Settings,
        node: &NodeRecord,
        ranges: &[RangeRecord],
    ) -> Vec<(Key, Value)> {
        Registry::first(cluster, settings, node, ranges)
    }

    /// Begins with every key of [`Space::Placement`](crate::Space::Placement), read linearizably after
    /// this node became the leader of range 1 in `term`.
    ///
    /// The driver decides and orders nothing before its first [`Self::change`] is committed. That change
    /// shuts out the driver before it, which can write nothing any more.
    ///
    /// # Errors
    ///
    /// The error names the key that is missing or malformed.
    pub fn load(
        entries: impl IntoIterator<Item = (Key, Value)>,
        term: u64,
        now: Timestamp,
    ) -> Result<Self, PlacementError> {
        Ok(Self {
            registry: Registry::load(entries, term)?,
            memory: Memory::new(now),
            operators: BTreeMap::new(),
            ordered: BTreeMap::new(),
            moves: VecDeque::new(),
            failed: BTreeMap::new(),
            failed_builds: BTreeMap::new(),
            promoted: BTreeMap::new(),
            scheduled: (Timestamp(0), true),
        })
    }

    /// Takes a node's report; returns the orders for that node.
    ///
    /// # Errors
    ///
    /// If the node is no member or comes with an older data directory, or if the report is older than its last.
    pub fn report(&mut self, report: NodeReport, now: Timestamp) -> Result<Vec<Order>, PlacementError> {
        let update =
            Update { report, base: None, asleep: Vec::new(), removed: Vec::new(), descriptors: Vec::new() };
        self.take(update, false, now).map(|(orders, _)| orders)
    }

    /// As [`Self::report`], from a node whose replicas may sleep and merge; `None` if the update builds on a report
    /// that this driver lacks.
    pub(crate) fn update(
        &mut self,
        update: Update,
        now: Timestamp,
    ) -> Result<Option<(Vec<Order>, Supervision)>, PlacementError> {
        let last = self.memory.nodes.get(&update.report.node).filter(|memory| memory.sends_updates);
        let has_base = |base| {
            last.is_some_and(|last| {
                last.report.sequence >= base && last.report.incarnation == update.report.incarnation
            })
        };
        if update.base.is_none_or(has_base) { self.take(update, true, now).map(Some) } else { Ok(None) }
    }

    fn take(
        &mut self,
        mut update: Update,
        sends_updates: bool,
        now: Timestamp,
    ) -> Result<(Vec<Order>, Supervision), PlacementError> {
        let (report, node) = (&update.report, update.report.node);
        let known = self.registry.nodes.get(&node).ok_or(PlacementError::UnknownNode { node })?;
        if known.state == NodeState::Removed {
            return Err(PlacementError::NodeRemoved { node });
        }
        if report.incarnation < known.incarnation {
            return Err(PlacementError::OldIncarnation { node });
        }
        let emptied = report.incarnation > known.incarnation;
        let last = self.memory.nodes.get(&node).map(|memory| &memory.report);
        if last.is_some_and(|last| !emptied && report.sequence <= last.sequence) {
            return Err(PlacementError::LateReport { node });
        }
        admin::check_fields(&report.address, &report.labels)?;
        let (address, mut labels) =
            (report.address.clone(), labels::merge(report.labels.clone(), &known.labels));
        if emptied || last.is_some_and(|last| last.replicas.is_empty()) {
            labels.remove(labels::DIFFERS);
        }
        let record = NodeRecord { address, labels, incarnation: report.incarnation, ..known.clone() };
        self.registry.set_node(record);
        self.memory.forget_sleep(&update);
        let (mut led, asleep) = (Vec::new(), BTreeSet::from_iter(update.asleep.iter().copied()));
        for range in std::mem::take(&mut update.report.led) {
            let id = range.descriptor.id;
            if self.registry.observe(node, &range) {
                led.push(id);
                self.memory.observe_range(node, range, asleep.contains(&id), &self.registry.settings, now);
            }
        }
        for absorbed in self.registry.take_absorbed() {
            self.memory.ranges.remove(&absorbed);
            self.operators.remove(&absorbed);
        }
        let absorbed = self.absorbed(&update.descriptors);
        // The replicas that the update leaves out sleep, and are looked at only now and then.
        let mut replicas: Vec<RangeId> = update.report.replicas.keys().copied().collect();
        let is_surveyed = self.memory.observe_node(update, (emptied, sends_updates), &self.registry, now);
        if let Some(memory) = self.memory.nodes.get(&node).filter(|_| is_surveyed) {
            replicas = memory.report.replicas.keys().copied().collect();
        }
        self.settle(now);
        let orders = self.orders(node, &led, &replicas, now);
        let supervision = self.supervise(node, is_surveyed, absorbed, now);
        for order in &orders {
            if let Order::ChangeVoters { range, voters, .. } = order {
                self.ordered.insert((*range, voters.clone()), now);
            }
        }
        Ok((orders, supervision))
    }

    /// Ends operators that are done or late, and starts new ones; to be called about each second.
    pub fn tick(&mut self, now: Timestamp) {
        self.settle(now);
        while self.moves.front().is_some_and(|moved| since(now, *moved).as_secs() >= 60) {
            self.moves.pop_front();
        }
        let settings = &self.registry.settings;
        self.ordered.retain(|_, ordered| since(now, *ordered) <= settings.shown_after());
        self.promoted.retain(|_, promoted| since(now, *promoted) < settings.move_timeout);
        let forgotten = settings.move_timeout.max(settings.step_timeout);
        self.failed.retain(|_, failed| since(now, *failed) < forgotten);
        self.failed_builds.retain(|_, failed| since(now, *failed) < forgotten);
        for operator in self.operators.values_mut() {
            if let Task::Split { child: child @ None, .. } = &mut operator.task {
                *child = self.registry.allocate();
            }
        }
        // With many ranges, the rules are applied less often; more often while there is work.
        let (scheduled, is_busy) = self.scheduled;
        let pause = self.registry.survey_pause() / if is_busy { 8 } else { 1 };
        if self.saved_number() > 0 && self.is_warm(now) && since(now, scheduled) >= pause {
            self.schedule(now);
            self.scheduled = (now, !self.operators.is_empty());
        }
    }

    /// Returns the next change of the registry, if there is one and no other is on its way.
    pub fn change(&mut self) -> Option<Change> {
        self.registry.change()
    }

    /// Notes that a change is committed.
    pub fn saved(&mut self, number: u64) {
        self.registry.saved(number);
    }

    /// Number of the last change that is committed.
    pub fn saved_number(&self) -> u64 {
        self.registry.saved_number()
    }

    /// Returns the number of the cluster.
    pub fn cluster(&self) -> ClusterId {
        self.registry.cluster
    }

    /// The settings.
    pub fn settings(&self) -> &Settings {
        &self.registry.settings
    }

    /// Every node that ever joined.
    pub fn nodes(&self) -> impl Iterator<Item = &NodeRecord> {
        self.registry.nodes.values()
    }

    /// The range map, by space and first key.
    pub fn ranges(&self) -> Vec<&RangeRecord> {
        self.registry.by_keys()
    }

    /// Returns whether every node had time to report: before that, a missing report means nothing.
    fn is_warm(&self, now: Timestamp) -> bool {
        let mut members = self.registry.nodes.values().filter(|node| node.state != NodeState::Removed);
        since(now, self.memory.started) > self.registry.settings.suspect_after
            || members.all(|node| self.memory.nodes.contains_key(&node.id))
    }

    /// Ends operators that are done, void or late.
    fn settle(&mut self, now: Timestamp) {
        let (memory, registry) = (&self.memory, &self.registry);
        let ended: Vec<(RangeId, Progress)> = self
            .operators
            .iter()
            .map(|(id, operator)| (*id, operator.progress(memory.ranges.get(id), memory, registry, now)))
            .filter(|(_, progress)| *progress != Progress::UnderWay)
            .collect();
        for (id, progress) in ended {
            let Some(operator) = self.operators.remove(&id) else { continue };
            if progress != Progress::TimedOut {
                continue;
            }
            self.failed.insert((id, operator.reason), now);
            if let (Task::Voters(goal), Some(range)) = (&operator.task, self.memory.ranges.get(&id)) {
                let unbuilt = goal.difference(&range.report.voters);
                self.failed_builds.extend(unbuilt.map(|node| ((id, *node), now)));
            }
        }
    }

    /// Returns the orders for `node`, which has just reported the ranges `led`, and has these `replicas`.
    fn orders(&self, node: NodeId, led: &[RangeId], replicas: &[RangeId], now: Timestamp) -> Vec<Order> {
        let settings = &self.registry.settings;
        let mut orders = Vec::new();
        if self.saved_number() == 0 {
            return orders;
        }
        for (id, operator) in &self.operators {
            let Some(range) = self.memory.fresh(*id, settings, now) else { continue };
            let steps = operator.steps(range, &self.memory, &self.registry, now);
            orders.extend(steps.into_iter().filter(|(to, _)| *to == node).map(|(_, order)| order));
        }
        for id in led.iter().filter(|id| !self.operators.contains_key(id)) {
            let joint = self.memory.ranges.get(id);
            let joint = joint.filter(|range| range.report.is_joint() && !range.report.changing);
            orders.extend(joint.and_then(|range| finish_joint(range, settings)).map(|(_, order)| order));
        }
        let Some(memory) = self.memory.nodes.get(&node) else { return orders };
        for id in replicas {
            let Some(range) = self.memory.fresh(*id, settings, now).filter(|range| !range.report.names(node))
            else {
                continue;
            };
            let (report, Some(replica)) = (&range.report, memory.report.replicas.get(id)) else { continue };
            let is_needed = self.operators.get(id).is_some_and(|operator| operator.targets(node));
            if !is_needed
                && !report.changing
                && (replica.configuration <= report.configuration || replica.term < report.settled_term())
            {
                orders.push(order::drop_replica(report, memory.report.incarnation));
            }
        }
        orders
    }
}

#[cfg(test)]
mod model_cluster;
#[cfg(test)]
mod rules_tests;
#[cfg(test)]
mod simulation_tests;
