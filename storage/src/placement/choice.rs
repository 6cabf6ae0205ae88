//! The choice of the best node for a replica: failure domains first, then load.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Driver,
    memory::{RangeMemory, since},
    operator::Task,
    record::{NodeRecord, NodeState},
    report::ReplicaPhase,
};
use crate::{
    kv::Timestamp,
    range::{NodeId, RangeId},
};

/// Weight of a replica beyond its bytes: empty ranges cost memory and heartbeats too.
const REPLICA_WEIGHT: u64 = 16 << 20;

/// The load of a node, as it will be when all running tasks are done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Load {
    pub(crate) replicas: usize,
    /// Bytes of its replicas, with a constant added for each.
    pub(crate) weight: u64,
    pub(crate) leaders: usize,
    /// Operations each second at the leaders on the node.
    pub(crate) operations: u64,
    /// Replicas being built here.
    pub(crate) incoming: usize,
    /// Replicas being built from the leaders here.
    pub(crate) outgoing: usize,
}

/// Returns the weight of a replica of the range.
pub(crate) fn weight(range: &RangeMemory) -> u64 {
    range.report.bytes.saturating_add(REPLICA_WEIGHT)
}

/// Number of the largest ranges for which a disk that is not full has room, whatever its per cent.
const ROOM_RANGES: u64 = 4;

impl Driver {
    /// Returns the load of each node.
    pub(crate) fn loads(&self) -> BTreeMap<NodeId, Load> {
        let mut loads: BTreeMap<NodeId, Load> =
            self.registry.nodes.keys().map(|node| (*node, Load::default())).collect();
        for (id, range) in &self.memory.ranges {
            let report = &range.report;
            let operator = self.operators.get(id);
            let goal = match operator.map(|operator| &operator.task) {
                Some(Task::Voters(goal)) => goal,
                _ => &report.voters,
            };
            let leader = match operator.map(|operator| &operator.task) {
                Some(Task::Leader { to, .. }) => *to,
                _ => range.leader,
            };
            for node in goal {
                let load = loads.entry(*node).or_default();
                load.replicas += 1;
                load.weight = load.weight.saturating_add(weight(range));
                if !report.voters.contains(node) {
                    load.incoming += 1;
                    loads.entry(range.leader).or_default().outgoing += 1;
                }
            }
            let is_empty = |node: &&NodeId| {
                self.registry.nodes.get(node).is_some_and(NodeRecord::is_read_replica)
                    && self
                        .memory
                        .replica(**node, *id)
                        .is_some_and(|replica| replica.phase == ReplicaPhase::Empty)
            };
            let follower = match operator.map(|operator| &operator.task) {
                Some(Task::Follow(node)) => Some(node),
                _ => None,
            };
            for node in report.learners.iter().filter(is_empty).chain(follower) {
                loads.entry(*node).or_default().incoming += 1;
            }
            let load = loads.entry(leader).or_default();
            load.leaders += 1;
            let operations = report.writes_per_second.saturating_add(report.reads_per_second);
            load.operations = load.operations.saturating_add(operations);
        }
        loads
    }

    /// Returns whether the node can get a voter, apart from the limits on builds at the same time.
    pub(crate) fn is_eligible(&self, node: NodeId, now: Timestamp) -> bool {
        self.registry.takes_voters(node) && self.has_room(node, now)
    }

    /// As [`Self::is_eligible`], for any replica.
    pub(super) fn has_room(&self, node: NodeId, now: Timestamp) -> bool {
        let settings = &self.registry.settings;
        let has_space = self.memory.nodes.get(&node).is_some_and(|memory| {
            let report = &memory.report;
            let used = report.capacity_bytes.saturating_sub(report.free_bytes);
            let limit = u128::from(report.capacity_bytes) * u128::from(settings.disk_used_percent_max);
            // A few per cent of a large disk are still room for many ranges.
            u128::from(used) * 100 <= limit
                || report.free_bytes >= settings.range_bytes_max.saturating_mul(ROOM_RANGES)
        });
        self.registry.state(node) == NodeState::Active
            && self.memory.is_live(node, settings, now)
            && has_space
    }

    /// Returns the nodes that can get a replica of the range, apart from the limits on builds at the same
    /// time.
    pub(crate) fn candidates(&self, range: &RangeMemory, now: Timestamp) -> Vec<NodeId> {
        let id = range.report.descriptor.id;
        self.registry
            .nodes
            .keys()
            .copied()
            .filter(|node| !range.report.voters.contains(node) && self.is_eligible(*node, now))
            .filter(|node| !self.failed_lately(id, *node, now))
            .collect()
    }

    fn failed_lately(&self, range: RangeId, node: NodeId, now: Timestamp) -> bool {
        let timeout = self.registry.settings.move_timeout;
        self.failed_builds.get(&(range, node)).is_some_and(|failed| since(now, *failed) < timeout)
    }

    /// Chooses `count` of the candidates to vote along with `base`, within the limits; all or none.
    pub(crate) fn choose(
        &self,
        range: &RangeMemory,
        base: &BTreeSet<NodeId>,
        count: usize,
        loads: &BTreeMap<NodeId, Load>,
        now: Timestamp,
    ) -> Option<BTreeSet<NodeId>> {
        let limit = self.registry.settings.snapshots_per_node_max;
        let outgoing = loads.get(&range.leader).map_or(0, |load| load.outgoing);
        if outgoing + count > limit.max(count) || !self.may_move(count, now) {
            return None;
        }
        let mut candidates = self.candidates(range, now);
        candidates.retain(|node| loads.get(node).is_none_or(|load| load.incoming < limit));
        let mut chosen = base.clone();
        for _ in 0..count {
            let best = candidates.iter().copied().min_by_key(|node| {
                let load = loads.get(node).cloned().unwrap_or_default();
                let is_new = !range.report.learners.contains(node);
                (self.conflicts(with(&chosen, *node)), is_new, load.weight, load.replicas, *node)
            })?;
            candidates.retain(|node| *node != best);
            chosen.insert(best);
        }
        Some(chosen)
    }

    /// Returns the number of pairs of `nodes` in the same failure domain, for each kind of domain. A node without
    /// the label shares its domain with no other.
    pub(crate) fn conflicts(&self, nodes: impl IntoIterator<Item = NodeId>) -> Vec<usize> {
        let nodes: Vec<NodeId> = nodes.into_iter().collect();
        let domain = |node: &NodeId, key: &String| {
            self.registry.nodes.get(node).and_then(|record| record.labels.get(key)).cloned()
        };
        let pairs = |key: &String| {
            let mut count = BTreeMap::<String, usize>::new();
            nodes
                .iter()
                .filter_map(|node| domain(node, key))
                .for_each(|domain| *count.entry(domain).or_default() += 1);
            count.values().map(|count| count * (count - 1) / 2).sum()
        };
        self.registry.settings.domains.iter().map(pairs).collect()
    }

    /// Returns whether `count` more replicas may begin to be built now.
    pub(crate) fn may_move(&self, count: usize, now: Timestamp) -> bool {
        let minute = std::time::Duration::from_secs(60);
        let lately = self.moves.iter().filter(|moved| since(now, **moved) < minute).count();
        let limit = self.registry.settings.moves_per_minute_max;
        // A range may grow by more replicas at once than the limit allows.
        lately + count <= limit.max(count)
    }
}

/// `nodes` and one more.
pub(crate) fn with(nodes: &BTreeSet<NodeId>, node: NodeId) -> BTreeSet<NodeId> {
    let mut nodes = nodes.clone();
    nodes.insert(node);
    nodes
}

/// `nodes` without one.
pub(crate) fn without(nodes: &BTreeSet<NodeId>, node: NodeId) -> BTreeSet<NodeId> {
    let mut nodes = nodes.clone();
    nodes.remove(&node);
    nodes
}
