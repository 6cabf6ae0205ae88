//! The driver's watch over sleeping replicas, which notice nothing by themselves.

use super::{Driver, memory::Health, operator::Task, record::NodeState};
use crate::{
    kv::Timestamp,
    node::WAKES_MAX,
    range::{NodeId, RangeDescriptor, RangeId},
};

/// The orders for a node whose replicas may sleep and merge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Supervision {
    /// Whether no node is known to be of a version without sleep: its followers would stand for election.
    pub(crate) may_sleep: bool,
    /// Whether all nodes are known to be of a version with merges.
    pub(crate) may_merge: bool,
    /// The replicas to wake.
    pub(crate) wake: Vec<RangeId>,
    /// Ranges that the node leads, each to be merged into the one on its left.
    pub(crate) merge: Vec<RangeId>,
    /// Replicas to remove, each with a range that shows that theirs was absorbed.
    pub(crate) absorbed: Vec<(RangeId, RangeDescriptor)>,
}

impl Driver {
    /// Returns the orders for a node that has just reported; `is_surveyed` says whether it is time to look at all its
    /// replicas.
    pub(super) fn supervise(
        &mut self,
        node: NodeId,
        is_surveyed: bool,
        absorbed: Vec<(RangeId, RangeDescriptor)>,
        now: Timestamp,
    ) -> Supervision {
        let Some(memory) = self.memory.nodes.get_mut(&node) else { return Supervision::default() };
        // A queue is worked off before it is filled again: replicas that find no leader must not hold up the others.
        let mut queue = std::mem::take(&mut memory.to_wake);
        if let Some(memory) = self.memory.nodes.get(&node)
            && is_surveyed
            && queue.is_empty()
            && self.is_warm(now)
        {
            queue.extend(memory.report.replicas.keys().filter(|range| self.needs_waking(node, **range, now)));
        }
        let waiting = std::iter::from_fn(|| queue.pop_front());
        let wake = waiting.filter(|range| self.needs_waking(node, *range, now)).take(WAKES_MAX).collect();
        if let Some(memory) = self.memory.nodes.get_mut(&node) {
            memory.to_wake = queue;
        }
        let leads = |range: &RangeId| self.memory.ranges.get(range).is_some_and(|range| range.leader == node);
        let merges =
            self.operators.iter().filter(|(_, operator)| matches!(operator.task, Task::Merge { .. }));
        let is_member = |node: &NodeId| self.registry.state(*node) != NodeState::Removed;
        Supervision {
            may_sleep: self
                .memory
                .nodes
                .iter()
                .all(|(node, memory)| memory.sends_updates || !is_member(node)),
            may_merge: self.may_merge(),
            wake,
            merge: merges.map(|(range, _)| *range).filter(leads).collect(),
            absorbed,
        }
    }

    /// Whether a range lacks a leader, or this replica's sleep keeps the leader and a live member apart.
    fn needs_waking(&self, node: NodeId, range: RangeId, now: Timestamp) -> bool {
        let settings = &self.registry.settings;
        let Some(range) = self.memory.fresh(range, settings, now) else { return true };
        if !range.is_asleep {
            // A leader that has handed over sends no heartbeats, even if its successor is gone. It waits for an election.
            return matches!(self.health(range, node, now), Health::Silent(_));
        }
        let is_neglected = |member: &NodeId| {
            self.memory.is_live(*member, settings, now) && self.health(range, *member, now) != Health::Current
        };
        range.leader == node && range.report.voters.union(&range.report.learners).any(is_neglected)
    }
}
