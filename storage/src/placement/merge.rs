//! The choice of ranges to merge: a small one that is not written to goes into the one on its left.

use std::collections::BTreeMap;

use super::{
    Driver,
    choice::Load,
    memory::{RangeMemory, since},
    operator::{Operator, Task},
    record::NodeState,
    status::Reason,
};
use crate::{
    kv::Timestamp,
    range::{NodeId, RangeDescriptor, RangeId},
    state::FROZEN_BYTES_MAX,
};

/// The time without a split, load or write before a merge, in units of `load_split_after`.
const CALM_PERIODS: u32 = 10;

impl Driver {
    /// Whether all nodes are known to understand merges.
    pub(super) fn may_merge(&self) -> bool {
        let mut members = self.registry.nodes.values().filter(|node| node.state != NodeState::Removed);
        members.all(|node| self.memory.nodes.get(&node.id).is_some_and(|memory| memory.sends_updates))
    }

    /// Merges a range into the one on its left; the error gives the reason.
    pub(crate) fn merge(&mut self, id: RangeId, now: Timestamp) -> Result<(), String> {
        let range = self.ready(id, now).map_err(|error| error.to_string())?;
        if range.report.bytes > FROZEN_BYTES_MAX {
            return Err(format!(
                "range {id} has more than {} MiB, and cannot be merged",
                FROZEN_BYTES_MAX >> 20
            ));
        }
        let left = self
            .left_neighbour(range, now)
            .map_err(|reason| format!("range {id} cannot be merged: {reason}"))?;
        let task = Task::Merge { into: left.report.descriptor.id };
        self.start(id, Operator { task, reason: Reason::Manual, started: now });
        Ok(())
    }

    /// Returns the range on the left, if a merge with it can end quickly: the other range is unavailable meanwhile.
    fn left_neighbour(&self, right: &RangeMemory, now: Timestamp) -> Result<&RangeMemory, &'static str> {
        let descriptor = &right.report.descriptor;
        if descriptor.keys.start.is_empty() {
            return Err("there is no range before it");
        }
        if !self.may_merge() {
            return Err("a node has not reported, or runs an older version");
        }
        let left = self.registry.left_of(descriptor).and_then(|left| self.idle(left, now));
        let left = left.ok_or("the range before it is being changed; try again")?;
        let is_well = |range: &RangeMemory| {
            let has_space =
                |node| self.memory.nodes.get(node).is_some_and(|memory| memory.report.free_bytes > 0);
            let nodes = &range.report.voters | &range.report.learners;
            nodes.iter().all(has_space) && self.all_healthy(range, &nodes, now)
        };
        if is_well(left) && is_well(right) {
            Ok(left)
        } else {
            Err("a replica is unavailable, or its disk is full")
        }
    }

    /// Merges a range that is small, if neither it nor its neighbour was split or under load lately.
    pub(super) fn merge_by_need(
        &self,
        right: &RangeMemory,
        _: &BTreeMap<NodeId, Load>,
        now: Timestamp,
    ) -> Option<Task> {
        let settings = &self.registry.settings;
        let is_past = |then| since(now, then) >= settings.load_split_after.saturating_mul(CALM_PERIODS);
        let is_small = right.report.bytes <= (FROZEN_BYTES_MAX / 2).min(settings.range_bytes_max / 8);
        if !(is_small && is_past(right.calm_since) && is_past(right.written) && self.may_move(1, now)) {
            return None;
        }
        let (left, id) = (self.left_neighbour(right, now).ok()?, right.report.descriptor.id);
        // Repairs come first: a merge counts as a move.
        let is_in_the_way = |operator: &Operator| {
            operator.reason <= Reason::Domains || operator.task == Task::Merge { into: id }
        };
        let fits = right.report.bytes == 0
            || left.report.bytes.saturating_add(right.report.bytes) <= settings.range_bytes_max / 4 * 3;
        (fits && is_past(left.calm_since) && !self.operators.values().any(is_in_the_way))
            .then_some(Task::Merge { into: left.report.descriptor.id })
    }

    /// Returns those of a node's replicas whose range was absorbed, each with the range that has its first key now.
    pub(super) fn absorbed(&self, replicas: &[RangeDescriptor]) -> Vec<(RangeId, RangeDescriptor)> {
        let unknown = replicas.iter().filter(|replica| !self.registry.ranges.contains_key(&replica.id));
        unknown
            .filter_map(|replica| Some((replica.id, self.registry.absorber_of(replica)?.clone())))
            .collect()
    }
}
