//! Read replicas: nodes that are a learner of every range.

use std::collections::BTreeMap;

use super::{
    Driver,
    choice::Load,
    labels::READ_REPLICA,
    memory::{Health, RangeMemory},
    operator::Task,
    record::NodeState,
};
use crate::{kv::Timestamp, range::NodeId};

impl Driver {
    /// Gives a range to a read replica that lacks it. That is no move: it must not use up the rate of repairs.
    pub(super) fn follow(
        &self,
        range: &RangeMemory,
        loads: &BTreeMap<NodeId, Load>,
        now: Timestamp,
    ) -> Option<Task> {
        let limit = self.registry.settings.snapshots_per_node_max;
        let mut nodes =
            self.registry.nodes.values().filter(|node| node.is_read_replica()).map(|node| node.id);
        let lacks = |node: &NodeId| {
            !range.report.names(*node)
                && self.has_room(*node, now)
                && loads.get(node).is_none_or(|load| load.incoming < limit)
        };
        nodes.find(lacks).map(Task::Follow)
    }

    /// Whether a learner stays. That of a promoted node waits for a while to become a voter.
    pub(super) fn keeps_learner(&self, range: &RangeMemory, node: NodeId, now: Timestamp) -> bool {
        let Some(record) = self.registry.nodes.get(&node) else { return false };
        (record.is_read_replica() || self.promoted.contains_key(&node))
            && record.state == NodeState::Active
            && self.memory.silent(node, now) < self.registry.settings.down_after
            && self.health(range, node, now) != Health::Lost
    }

    /// Makes a read replica a node like the others. Returns the number of the change.
    pub(crate) fn promote(&mut self, node: NodeId, now: Timestamp) -> Result<u64, super::PlacementError> {
        let mut record = self.member(node)?.clone();
        if record.labels.remove(READ_REPLICA).is_some() {
            self.promoted.insert(node, now);
        }
        self.registry.set_node(record);
        Ok(self.registry.next_number())
    }
}
