//! The choice of the next tasks, the most urgent first: each rule checks one range and returns a task.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Driver,
    choice::{Load, with, without},
    memory::{Health, RangeMemory, since},
    operator::{Operator, Task},
    order::quorum,
    record::NodeState,
    status::Reason,
};
use crate::{
    kv::Timestamp,
    range::{NodeId, RangeId},
};

/// A rule for one range.
type Rule = fn(&Driver, &RangeMemory, &BTreeMap<NodeId, Load>, Timestamp) -> Option<Task>;

/// Returns the number of voters to which a range grows on so many nodes. It is odd, since an even number survives no
/// more failures than one fewer.
pub(crate) fn target_voters(replicas: usize, nodes: usize) -> usize {
    let possible = replicas.min(nodes);
    if possible.is_multiple_of(2) { possible.saturating_sub(1) } else { possible }
}

impl Driver {
    /// Starts the tasks that are needed, as far as the limits allow.
    pub(crate) fn schedule(&mut self, now: Timestamp) {
        let rules: [(Reason, Rule); 8] = [
            (Reason::Repair, Self::repair),
            (Reason::Drain, Self::drain_leader),
            (Reason::Drain, Self::drain_replica),
            (Reason::Repair, Self::tidy),
            (Reason::Domains, Self::spread),
            (Reason::Split, Self::split_by_need),
            (Reason::Balance, Self::follow),
            (Reason::Balance, Self::merge_by_need),
        ];
        let ranges: Vec<RangeId> = self.memory.ranges.keys().copied().collect();
        let mut loads = self.loads();
        for (reason, rule) in rules {
            for id in ranges.iter().copied() {
                let Some(range) = self.idle(id, now) else { continue };
                if self.backs_off(id, reason, now) {
                    continue;
                }
                if let Some(task) = rule(self, range, &loads, now) {
                    let moves_load = matches!(task, Task::Voters(_) | Task::Follow(_) | Task::Leader { .. });
                    self.start(id, Operator { task, reason, started: now });
                    if moves_load {
                        loads = self.loads();
                    }
                }
            }
        }
        self.balance(now);
    }

    /// Returns the report of the range, if it is new and the range is not being changed.
    pub(crate) fn idle(&self, id: RangeId, now: Timestamp) -> Option<&RangeMemory> {
        let range = self.memory.fresh(id, &self.registry.settings, now)?;
        let busy = self.operators.contains_key(&id) || range.report.changing || range.report.is_joint();
        (!busy).then_some(range)
    }

    /// Returns whether a task of this reason failed for the range a short while ago.
    pub(crate) fn backs_off(&self, range: RangeId, reason: Reason, now: Timestamp) -> bool {
        let timeout = self.registry.settings.step_timeout;
        self.failed.get(&(range, reason)).is_some_and(|failed| since(now, *failed) < timeout)
    }

    pub(crate) fn start(&mut self, range: RangeId, mut operator: Operator) {
        if let Task::Split { child, .. } = &mut operator.task {
            *child = self.registry.allocate();
        }
        if let (Task::Voters(goal), Some(memory)) = (&operator.task, self.memory.ranges.get(&range)) {
            let added = goal.difference(&memory.report.voters).count();
            self.moves.extend(std::iter::repeat_n(operator.started, added));
            for node in goal.intersection(&memory.report.learners) {
                self.promoted.entry(*node).and_modify(|time| *time = operator.started);
            }
        }
        if matches!(operator.task, Task::Merge { .. }) {
            // Removing its replicas costs each node checkpoints, as a move does.
            self.moves.push_back(operator.started);
        }
        debug_assert!(!self.operators.contains_key(&range), "one operator at a time");
        self.operators.insert(range, operator);
    }

    pub(crate) fn health(&self, range: &RangeMemory, node: NodeId, now: Timestamp) -> Health {
        self.memory.health(range, node, &self.registry, now)
    }

    /// Returns whether enough of `voters` are heard and up to date to decide.
    fn has_quorum(&self, range: &RangeMemory, voters: &BTreeSet<NodeId>, now: Timestamp) -> bool {
        self.memory.healthy(range, voters, &self.registry, now) >= quorum(voters.len())
    }

    /// Returns whether all of `voters` are heard and up to date.
    pub(crate) fn all_healthy(&self, range: &RangeMemory, voters: &BTreeSet<NodeId>, now: Timestamp) -> bool {
        self.memory.healthy(range, voters, &self.registry, now) == voters.len()
    }

    /// Replaces voters that are lost or down, adds missing ones, and removes surplus ones.
    fn repair(&self, range: &RangeMemory, loads: &BTreeMap<NodeId, Load>, now: Timestamp) -> Option<Task> {
        let (voters, settings) = (&range.report.voters, &self.registry.settings);
        if !self.has_quorum(range, voters, now) {
            return None;
        }
        let health = |node: &NodeId| self.health(range, *node, now);
        // A lost voter only weakens its range: without it, fewer voters must agree, and the same ones can.
        let stays =
            |node: &NodeId| health(node) != Health::Lost && self.registry.state(*node) != NodeState::Removed;
        let remaining: BTreeSet<NodeId> = voters.iter().copied().filter(stays).collect();
        if remaining.len() < voters.len() {
            return self.has_quorum(range, &remaining, now).then_some(Task::Voters(remaining));
        }
        if voters.len() > settings.replicas {
            return self.remove_surplus(range, loads, now);
        }
        let is_down =
            |node: &&NodeId| matches!(health(node), Health::Silent(silent) if silent >= settings.down_after);
        // A voter that is only down stays until another is ready: it may come back.
        if let Some(down) = voters.iter().find(is_down)
            && let Some(goal) = self.choose(range, &without(voters, *down), 1, loads, now)
        {
            return Some(Task::Voters(goal));
        }
        // A range grows at once, and is never shrunk for this: one with two voters keeps both.
        let target = target_voters(settings.replicas, voters.len() + self.candidates(range, now).len());
        let missing = target.checked_sub(voters.len()).filter(|missing| *missing > 0)?;
        self.choose(range, voters, missing, loads, now).map(Task::Voters)
    }

    /// Removes one voter: the least healthy, then the one whose absence spreads the others best.
    fn remove_surplus(
        &self,
        range: &RangeMemory,
        loads: &BTreeMap<NodeId, Load>,
        now: Timestamp,
    ) -> Option<Task> {
        let voters = &range.report.voters;
        let worst = voters.iter().copied().min_by_key(|node| {
            let is_current = self.health(range, *node, now) == Health::Current;
            let is_active = self.registry.takes_voters(*node);
            let weight = loads.get(node).map_or(0, |load| load.weight);
            let conflicts = self.conflicts(without(voters, *node));
            (is_current, is_active, *node == range.leader, conflicts, std::cmp::Reverse(weight), *node)
        })?;
        let goal = without(voters, worst);
        self.has_quorum(range, &goal, now).then_some(Task::Voters(goal))
    }

    /// Moves the lead away from a node that is drained, before its replicas: that is quick.
    fn drain_leader(
        &self,
        range: &RangeMemory,
        loads: &BTreeMap<NodeId, Load>,
        now: Timestamp,
    ) -> Option<Task> {
        if self.registry.state(range.leader) != NodeState::Draining || self.transfers_free() == 0 {
            return None;
        }
        let to = self
            .heirs(range, now)
            .into_iter()
            .min_by_key(|node| (loads.get(node).map_or(0, |load| load.leaders), *node))?;
        Some(Task::Leader { from: range.leader, to })
    }

    /// Returns the voters that could lead as well as the leader does.
    pub(crate) fn heirs(&self, range: &RangeMemory, now: Timestamp) -> Vec<NodeId> {
        let voters = range.report.voters.iter().copied().filter(|node| *node != range.leader);
        voters
            .filter(|node| self.registry.takes_voters(*node))
            // A node that has no space for a write would refuse all of them.
            .filter(|node| self.memory.nodes.get(node).is_some_and(|memory| memory.report.free_bytes > 0))
            .filter(|node| self.health(range, *node, now) == Health::Current)
            .collect()
    }

    /// Returns how many more leaders may change now.
    pub(crate) fn transfers_free(&self) -> usize {
        let transfers =
            self.operators.values().filter(|operator| matches!(operator.task, Task::Leader { .. }));
        self.registry.settings.transfers_max.saturating_sub(transfers.count())
    }

    /// Moves a voter away from a node that is drained, or from a read replica: an older driver knows none.
    fn drain_replica(
        &self,
        range: &RangeMemory,
        loads: &BTreeMap<NodeId, Load>,
        now: Timestamp,
    ) -> Option<Task> {
        let voters = &range.report.voters;
        let drained = *voters.iter().find(|node| {
            !self.registry.takes_voters(**node) && self.registry.state(**node) != NodeState::Removed
        })?;
        let rest = without(voters, drained);
        if let Some(goal) = self.choose(range, &rest, 1, loads, now) {
            return self.has_quorum(range, voters, now).then_some(Task::Voters(goal));
        }
        // The range goes on with one voter fewer only if no other node can take the replica or may come back.
        let down_after = self.registry.settings.down_after;
        let has_other = self.registry.nodes.values().any(|record| {
            record.takes_voters()
                && !voters.contains(&record.id)
                && self.memory.silent(record.id, now) < down_after
        });
        let is_enough = !rest.is_empty() && self.all_healthy(range, &rest, now);
        (!has_other && is_enough).then_some(Task::Voters(rest))
    }

    /// Removes a learner that no operator is making a voter, and that is not to stay.
    fn tidy(&self, range: &RangeMemory, _: &BTreeMap<NodeId, Load>, now: Timestamp) -> Option<Task> {
        range
            .report
            .learners
            .iter()
            .copied()
            .find(|node| !self.keeps_learner(range, *node, now))
            .map(Task::Tidy)
    }

    /// Moves a voter if that spreads the range over more failure domains.
    fn spread(&self, range: &RangeMemory, loads: &BTreeMap<NodeId, Load>, now: Timestamp) -> Option<Task> {
        let voters = &range.report.voters;
        if self.registry.nodes.len() <= voters.len() {
            return None;
        }
        let conflicts = self.conflicts(voters.iter().copied());
        if conflicts.iter().all(|pairs| *pairs == 0) || !self.all_healthy(range, voters, now) {
            return None;
        }
        let best = |voter: &NodeId| {
            let rest = without(voters, *voter);
            let nodes = self.candidates(range, now);
            nodes.into_iter().map(|node| self.conflicts(with(&rest, node))).min()
        };
        let moved = *voters.iter().min_by_key(|voter| {
            // If this voter has no candidate, the others have none either.
            (best(voter).unwrap_or_else(|| conflicts.clone()), **voter == range.leader, **voter)
        })?;
        if best(&moved)? >= conflicts {
            return None;
        }
        let goal = self.choose(range, &without(voters, moved), 1, loads, now)?;
        (self.conflicts(goal.iter().copied()) < conflicts).then_some(Task::Voters(goal))
    }

    /// Splits a range that is large, or has been under load for a while.
    fn split_by_need(&self, range: &RangeMemory, _: &BTreeMap<NodeId, Load>, now: Timestamp) -> Option<Task> {
        let (report, settings) = (&range.report, &self.registry.settings);
        let is_hot =
            range.hot_since.is_some_and(|hot_since| since(now, hot_since) >= settings.load_split_after);
        let is_needed = report.bytes >= settings.range_bytes_max || is_hot;
        if report.descriptor.id == RangeId::PLACEMENT || !is_needed {
            return None;
        }
        Some(Task::Split { version: report.descriptor.version, at: None, child: None })
    }
}
