//! Requests of the cluster's operators.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Driver,
    choice::without,
    error::PlacementError,
    labels::{self, DIFFERS},
    memory::{Health, RangeMemory, since},
    operator::{Operator, Task},
    order::quorum,
    record::{NodeRecord, NodeState},
    settings::Settings,
    status::{Lag, NodeStatus, OperatorStatus, RangeStatus, Reason, Status},
};
use crate::{
    kv::{Key, Timestamp},
    range::{NodeId, RangeId},
};

const ADDRESS_BYTES_MAX: usize = 1024;
const LABELS_MAX: usize = 64;
const LABEL_BYTES_MAX: usize = 256;

/// The request of a node to join.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Join {
    /// The node's number; without one, the node gets the next number that was never used.
    pub node: Option<NodeId>,
    /// The address at which other nodes reach the node.
    pub address: String,
    /// Labels of the node's location, such as `zone=a`.
    pub labels: BTreeMap<String, String>,
    /// Number of the data directory; see [`NodeReport::incarnation`](super::NodeReport::incarnation).
    pub incarnation: u64,
}

impl Driver {
    /// Admits a new node, or a known one that begins again, perhaps at another address or with an empty disk.
    ///
    /// Returns the node's number, and the number of the change that must be saved before the node is notified.
    ///
    /// # Errors
    ///
    /// If the number or the address is that of another node that is alive, or may be, if the node was
    /// removed, or if its data directory is older than its last one.
    pub fn join(&mut self, join: Join, now: Timestamp) -> Result<(NodeId, u64), PlacementError> {
        check_fields(&join.address, &join.labels)?;
        let id = join.node.unwrap_or_else(|| self.number(&join, now));
        let mut state = NodeState::Active;
        if let Some(known) = self.registry.nodes.get(&id) {
            if known.state == NodeState::Removed {
                return Err(PlacementError::NodeRemoved { node: id });
            }
            if known.address != join.address && self.lives(id, now)? {
                return Err(PlacementError::NodeInUse { node: id, address: known.address.clone() });
            }
            if join.incarnation < known.incarnation {
                return Err(PlacementError::OldIncarnation { node: id });
            }
            state = known.state;
        }
        let others = self.registry.nodes.values().filter(|other| other.id != id);
        for other in others.filter(|other| other.address == join.address) {
            if other.state != NodeState::Removed && self.lives(other.id, now)? {
                return Err(PlacementError::AddressInUse { node: other.id, address: join.address });
            }
        }
        let known = self.registry.nodes.get(&id).map(|known| known.incarnation);
        if known.is_some_and(|known| known < join.incarnation) {
            // The node's replicas are gone, and must not count as healthy until its first report shows that.
            self.memory.observe_loss(id, now);
        }
        // The new incarnation is stored with the first report, which shows the lost replicas.
        let incarnation = known.unwrap_or(join.incarnation);
        let Join { address, mut labels, .. } = join;
        // A node that replaces a lost directory keeps the role of that.
        if let Some(known) = self.registry.nodes.get(&id).filter(|_| join.node.is_some()) {
            labels = labels::merge(labels, &known.labels);
        }
        self.registry.set_node(NodeRecord { id, address, labels, state, incarnation });
        Ok((id, self.registry.next_number()))
    }

    /// Returns whether a node is alive; an error as long as live nodes may not have reported yet.
    fn lives(&self, node: NodeId, now: Timestamp) -> Result<bool, PlacementError> {
        let is_live = self.memory.is_live(node, &self.registry.settings, now);
        if is_live || self.is_warm(now) { Ok(is_live) } else { Err(PlacementError::JustBegun) }
    }

    /// Returns the number for a node without one: the next, or its earlier number if the response was lost or its
    /// join was interrupted.
    fn number(&self, join: &Join, now: Timestamp) -> NodeId {
        let mut members = self.registry.nodes.values().filter(|node| node.state != NodeState::Removed);
        let is_unused = |node: &NodeRecord| {
            node.state == NodeState::Active
                && !self.memory.nodes.contains_key(&node.id)
                && self.replicas_of(node.id, now) == 0
        };
        let known = members
            .find(|node| {
                node.address == join.address && (node.incarnation == join.incarnation || is_unused(node))
            })
            .map(|node| node.id);
        let last = self.registry.nodes.last_key_value().map_or(0, |(id, _)| id.0);
        known.unwrap_or(NodeId(last.saturating_add(1)))
    }

    /// Moves everything away from a node, which stays a member. Returns the number of the change.
    ///
    /// # Errors
    ///
    /// If the node is not a member, or is the only active one.
    pub fn drain(&mut self, node: NodeId) -> Result<u64, PlacementError> {
        self.set_state(node, NodeState::Draining)
    }

    /// Uses a node again that was to be drained. Returns the number of the change.
    ///
    /// # Errors
    ///
    /// If the node is not a member.
    pub fn activate(&mut self, node: NodeId) -> Result<u64, PlacementError> {
        self.set_state(node, NodeState::Active)
    }

    /// Ends the membership of a node for ever. Returns the number of the change.
    ///
    /// # Errors
    ///
    /// If no other active node is left, a range has not reported, or the node holds replicas or is to get
    /// one. With `force`, its replicas are counted as lost instead. `force` does not work while the node is
    /// alive or may be, as it can then be drained.
    pub fn remove(&mut self, node: NodeId, force: bool, now: Timestamp) -> Result<u64, PlacementError> {
        let is_live = self.lives(node, now)?;
        let replicas = self.replicas_of(node, now);
        if replicas > 0 && (is_live || !force) {
            return Err(PlacementError::HoldsReplicas { node, replicas });
        }
        if !force {
            // The registry's record of a range may be older than the last report to the driver before.
            let settings = &self.registry.settings;
            let mut ranges = self.registry.ranges.keys();
            if let Some(range) = ranges.find(|range| self.memory.fresh(**range, settings, now).is_none()) {
                return Err(PlacementError::NoLeader { range: *range });
            }
            let mut operators = self.operators.iter();
            if let Some((range, _)) = operators.find(|(_, operator)| operator.targets(node)) {
                return Err(PlacementError::RangeBusy { range: *range });
            }
        }
        self.set_state(node, NodeState::Removed)
    }

    /// Lets a node give up all of its replicas, because it is damaged: from now on they count as lost.
    ///
    /// # Errors
    ///
    /// If a range that names the node would not keep a quorum of voters that are heard and up to date
    /// (HEAL-2), a range has not reported, or the driver has only just begun.
    pub fn give_up(&mut self, node: NodeId, now: Timestamp) -> Result<(), PlacementError> {
        self.check_spared(node, self.registry.ranges.keys(), now)?;
        // From now on no replica is built on the node, and the other nodes that its ranges need must stay.
        self.memory.observe_loss(node, now);
        Ok(())
    }

    /// As [`Self::give_up`], for some replicas.
    pub(crate) fn give_up_ranges(
        &mut self,
        node: NodeId,
        ranges: &[RangeId],
        now: Timestamp,
    ) -> Result<(), PlacementError> {
        match ranges.iter().all(|range| self.registry.ranges.contains_key(range)) {
            true => self.check_spared(node, ranges.iter(), now)?,
            // Any range may have the keys of one that was absorbed, or is new.
            false => self.check_spared(node, self.registry.ranges.keys(), now)?,
        }
        self.memory.observe_lost_replicas(node, ranges, now);
        Ok(())
    }

    fn check_spared<'r>(
        &self,
        node: NodeId,
        ranges: impl Iterator<Item = &'r RangeId>,
        now: Timestamp,
    ) -> Result<(), PlacementError> {
        let (registry, memory) = (&self.registry, &self.memory);
        // Reports may not yet show the orders of the driver before, and the nodes that it let give up.
        if since(now, memory.started) <= registry.settings.shown_after() {
            return Err(PlacementError::JustBegun);
        }
        for id in ranges {
            // The registry's record of a range may be older than the last report to the driver before.
            let range = memory.fresh(*id, &registry.settings, now);
            let range = range.ok_or(PlacementError::NoLeader { range: *id })?;
            let report = &range.report;
            let others_decide = |voters: &BTreeSet<NodeId>| {
                let others = without(voters, node);
                voters.is_empty() || memory.healthy(range, &others, registry, now) >= quorum(voters.len())
            };
            // A membership that is on its way may need the node, also a membership that was only ordered.
            let ordered = self.ordered.keys().filter(|(range, _)| range == id).map(|(_, voters)| voters);
            let is_spared = !report.changing
                && [&report.voters, &report.outgoing].into_iter().chain(ordered).all(others_decide);
            if report.names(node) && !is_spared {
                return Err(PlacementError::Needed { node, range: *id });
            }
        }
        Ok(())
    }

    /// Notes that a replica differs from the others, until its node has given up all replicas: a split or a merge
    /// may carry the difference into another range. Returns the number of the change.
    pub(crate) fn note_difference(&mut self, range: RangeId, node: NodeId) -> Result<u64, PlacementError> {
        let mut record = self.member(node)?.clone();
        record.labels.insert(DIFFERS.to_owned(), range.to_string());
        self.registry.set_node(record);
        Ok(self.registry.next_number())
    }

    fn differs(&self, node: NodeId) -> bool {
        self.registry.nodes.get(&node).is_some_and(|record| record.labels.contains_key(DIFFERS))
    }

    pub(super) fn member(&self, node: NodeId) -> Result<&NodeRecord, PlacementError> {
        let record = self.registry.nodes.get(&node).ok_or(PlacementError::UnknownNode { node })?;
        if record.state == NodeState::Removed {
            return Err(PlacementError::NodeRemoved { node });
        }
        Ok(record)
    }

    fn set_state(&mut self, node: NodeId, state: NodeState) -> Result<u64, PlacementError> {
        let record = self.member(node)?;
        let mut others = self.registry.nodes.values().filter(|other| other.id != node);
        if state != NodeState::Active && !others.any(NodeRecord::takes_voters) {
            return Err(PlacementError::LastNode { node });
        }
        let record = NodeRecord { state, ..record.clone() };
        self.registry.set_node(record);
        Ok(self.registry.next_number())
    }

    /// Changes the settings. Returns the number of the change.
    ///
    /// # Errors
    ///
    /// If a setting is out of its bounds.
    pub fn set_settings(&mut self, settings: Settings) -> Result<u64, PlacementError> {
        settings.check()?;
        self.registry.set_settings(settings);
        Ok(self.registry.next_number())
    }

    /// Cuts a range in two, at a key or where its leader finds the middle.
    ///
    /// # Errors
    ///
    /// If the range is range 1, is not ready for a split, or does not contain the key.
    pub fn split(&mut self, id: RangeId, at: Option<Key>, now: Timestamp) -> Result<(), PlacementError> {
        if id == RangeId::PLACEMENT {
            return Err(PlacementError::NeverSplits { range: id });
        }
        let descriptor = &self.ready(id, now)?.report.descriptor;
        if let Some(key) =
            at.as_ref().filter(|at| !descriptor.keys.contains(at) || **at == descriptor.keys.start)
        {
            return Err(PlacementError::NotInside { range: id, key: key.clone() });
        }
        let task = Task::Split { version: descriptor.version, at, child: None };
        self.start(id, Operator { task, reason: Reason::Manual, started: now });
        Ok(())
    }

    /// Lets another voter lead a range. The balancing of leaders may later move the lead again.
    ///
    /// # Errors
    ///
    /// If the node is no healthy voter, or the range is not ready for a change of leader.
    pub fn transfer_leader(&mut self, id: RangeId, to: NodeId, now: Timestamp) -> Result<(), PlacementError> {
        let range = self.ready(id, now)?;
        let is_healthy = self.health(range, to, now) == Health::Current;
        if !range.report.voters.contains(&to) || !is_healthy {
            return Err(PlacementError::NotAVoter { range: id, node: to });
        }
        if range.leader != to {
            let task = Task::Leader { from: range.leader, to };
            self.start(id, Operator { task, reason: Reason::Manual, started: now });
        }
        Ok(())
    }

    pub(super) fn ready(&self, id: RangeId, now: Timestamp) -> Result<&RangeMemory, PlacementError> {
        if !self.registry.ranges.contains_key(&id) {
            return Err(PlacementError::UnknownRange { range: id });
        }
        let fresh = self.memory.fresh(id, &self.registry.settings, now);
        fresh.ok_or(PlacementError::NoLeader { range: id })?;
        self.idle(id, now).ok_or(PlacementError::RangeBusy { range: id })
    }

    /// Returns the state of the cluster.
    pub fn status(&self, now: Timestamp) -> Status {
        let (registry, memory) = (&self.registry, &self.memory);
        let loads = self.loads();
        let members = registry.nodes.values().filter(|node| node.state != NodeState::Removed);
        let nodes: Vec<NodeStatus> = members
            .map(|node| {
                let report = memory.nodes.get(&node.id).map(|memory| &memory.report);
                NodeStatus {
                    id: node.id,
                    address: node.address.clone(),
                    labels: node.labels.clone(),
                    state: node.state,
                    live: memory.is_live(node.id, &registry.settings, now),
                    silent: memory.silent(node.id, now),
                    capacity_bytes: report.map_or(0, |report| report.capacity_bytes),
                    free_bytes: report.map_or(0, |report| report.free_bytes),
                    replicas: self.replicas_of(node.id, now),
                    leaders: loads.get(&node.id).map_or(0, |load| load.leaders),
                }
            })
            .collect();
        let ranges: Vec<RangeStatus> =
            registry.by_keys().into_iter().map(|record| self.range_status(record, now)).collect();
        Status {
            cluster: registry.cluster,
            replicas: registry.settings.replicas,
            under_replicated: ranges
                .iter()
                .filter(|range| {
                    range.healthy < registry.settings.replicas
                        || range.voters.union(&range.learners).any(|node| self.differs(*node))
                })
                .count(),
            unavailable: ranges.iter().filter(|range| !range.available).count(),
            down: nodes.iter().filter(|node| !node.live).map(|node| node.id).collect(),
            operators: self
                .operators
                .iter()
                .map(|(range, operator)| OperatorStatus {
                    range: *range,
                    reason: operator.reason,
                    what: operator.describe(),
                    age: since(now, operator.started),
                })
                .collect(),
            nodes,
            ranges,
        }
    }

    /// Returns the replicas that lag, of all ranges whose leaders report.
    pub fn lags(&self, now: Timestamp) -> Vec<Lag> {
        let ranges = self.registry.ranges.keys();
        let reported = ranges.filter_map(|range| self.memory.fresh(*range, &self.registry.settings, now));
        let lags = reported.flat_map(|RangeMemory { report, .. }| {
            report.followers.iter().map(|(node, follower)| Lag {
                range: report.descriptor.id,
                node: *node,
                entries: report.last_index.saturating_sub(follower.matched),
            })
        });
        lags.filter(|lag| lag.entries > 0).collect()
    }

    /// Returns the number of replicas that memberships name at a node, or that the node reports, if it is
    /// alive and reports more.
    fn replicas_of(&self, node: NodeId, now: Timestamp) -> usize {
        let named = self.registry.ranges.values();
        let named = named.filter(|range| range.voters.contains(&node) || range.learners.contains(&node));
        let is_live = self.memory.is_live(node, &self.registry.settings, now);
        let held = self.memory.nodes.get(&node).filter(|_| is_live);
        named.count().max(held.map_or(0, |memory| memory.report.replicas.len()))
    }

    fn range_status(&self, record: &super::RangeRecord, now: Timestamp) -> RangeStatus {
        let range = self.memory.fresh(record.descriptor.id, &self.registry.settings, now);
        let healthy = |nodes: &BTreeSet<NodeId>| {
            range.map_or(0, |range| self.memory.healthy(range, nodes, &self.registry, now))
        };
        let report = range.map(|range| &range.report);
        let available = report.is_some_and(|report| {
            [&report.voters, &report.outgoing]
                .into_iter()
                .all(|voters| voters.is_empty() || healthy(voters) >= quorum(voters.len()))
        });
        RangeStatus {
            descriptor: record.descriptor.clone(),
            voters: record.voters.clone(),
            learners: record.learners.clone(),
            leader: record.leader,
            healthy: report.map_or(0, |report| {
                healthy(&report.voters.iter().copied().filter(|node| !self.differs(*node)).collect())
            }),
            available,
            bytes: report.map_or(0, |report| report.bytes),
            writes_per_second: report.map_or(0, |report| report.writes_per_second),
            reads_per_second: report.map_or(0, |report| report.reads_per_second),
        }
    }
}

/// Checks the address and labels of a node before they are stored.
pub(crate) fn check_fields(address: &str, labels: &BTreeMap<String, String>) -> Result<(), PlacementError> {
    if address.is_empty() || address.len() > ADDRESS_BYTES_MAX {
        return Err(PlacementError::NodeField { field: "address", bounds: "1 to 1,024 bytes" });
    }
    let is_long = |text: &String| text.len() > LABEL_BYTES_MAX;
    if labels.len() > LABELS_MAX || labels.iter().any(|(key, value)| is_long(key) || is_long(value)) {
        let bounds = "at most 64 entries, each key and value of at most 256 bytes";
        return Err(PlacementError::NodeField { field: "labels", bounds });
    }
    Ok(())
}
