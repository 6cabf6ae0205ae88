//! Operators: each has a goal for a range. The next step follows from the goal and the range's last report.
//!
//! An operator remembers no progress. So no harm is done when a step is lost, repeated or seen late, and a
//! new driver goes on from the present state of the ranges.

use std::{collections::BTreeSet, time::Duration};

use super::{
    memory::{Health, Memory, RangeMemory, since},
    order::{Order, drop_replica, voters_are_safe},
    registry::Registry,
    report::ReplicaPhase,
    settings::Settings,
    status::Reason,
};
use crate::{
    kv::{Key, Timestamp},
    range::{NodeId, RangeId},
};

/// A task for a range, under way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Operator {
    pub(crate) task: Task,
    pub(crate) reason: Reason,
    pub(crate) started: Timestamp,
}

/// The goal for a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Task {
    /// These nodes are its voters.
    Voters(BTreeSet<NodeId>),
    /// This read replica is a learner. It catches up afterwards, so that a slow one holds up no other task.
    Follow(NodeId),
    /// This learner receives the log no more.
    Tidy(NodeId),
    /// The node `to` leads, instead of `from`.
    Leader { from: NodeId, to: NodeId },
    /// The range is cut in two; the id of the child is known once its reservation is durable.
    Split { version: u64, at: Option<Key>, child: Option<RangeId> },
    /// The range on its left absorbs it; the operator ends with the range.
    Merge { into: RangeId },
}

/// The progress of an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    UnderWay,
    Done,
    /// The operator cannot reach its goal any more: a node that it needs is not usable.
    Void,
    TimedOut,
}

impl Operator {
    /// Returns the time after which the operator is given up.
    pub(crate) const fn timeout(&self, settings: &Settings) -> Duration {
        match self.task {
            Task::Voters(_) => settings.move_timeout,
            Task::Follow(_)
            | Task::Tidy(_)
            | Task::Leader { .. }
            | Task::Split { .. }
            | Task::Merge { .. } => settings.step_timeout,
        }
    }

    /// Returns whether the operator targets a replica on this node.
    pub(crate) fn targets(&self, node: NodeId) -> bool {
        self.task == Task::Follow(node) || matches!(&self.task, Task::Voters(goal) if goal.contains(&node))
    }

    /// Describes the task in words.
    pub(crate) fn describe(&self) -> String {
        match &self.task {
            Task::Voters(goal) => {
                let goal: Vec<String> = goal.iter().map(ToString::to_string).collect();
                format!("voters become {}", goal.join(", "))
            }
            Task::Follow(node) => format!("read replica {node} gets a copy"),
            Task::Tidy(node) => format!("node {node} receives nothing any more"),
            Task::Leader { from, to } => format!("node {to} leads in place of node {from}"),
            Task::Split { at: Some(at), .. } => format!("split at `{}`", at.escape_ascii()),
            Task::Split { at: None, .. } => "split in half".to_owned(),
            Task::Merge { into } => format!("merge into range {into}"),
        }
    }

    /// Returns the progress by the last report of the range.
    pub(crate) fn progress(
        &self,
        range: Option<&RangeMemory>,
        memory: &Memory,
        registry: &Registry,
        now: Timestamp,
    ) -> Progress {
        let late = since(now, self.started) >= self.timeout(&registry.settings);
        let otherwise = if late { Progress::TimedOut } else { Progress::UnderWay };
        let Some(range) = range else { return otherwise };
        let report = &range.report;
        let done = match &self.task {
            Task::Voters(goal) => !report.is_joint() && !report.changing && report.voters == *goal,
            Task::Follow(node) => report.names(*node),
            Task::Tidy(node) => !report.learners.contains(node),
            Task::Leader { from, .. } => range.leader != *from,
            Task::Split { version, .. } => report.descriptor.version != *version,
            Task::Merge { .. } => false,
        };
        if done {
            return Progress::Done;
        }
        let void = match &self.task {
            // A joint membership is finished first, whatever happened to its nodes. A node may pause for a
            // while: the replica built there is not thrown away at once.
            Task::Voters(goal) => {
                !report.is_joint()
                    && goal.difference(&report.voters).any(|node| {
                        !registry.takes_voters(*node)
                            || memory.silent(*node, now) > registry.settings.suspect_after * 4
                    })
            }
            Task::Follow(node) => !memory.is_live(*node, &registry.settings, now),
            Task::Leader { to, .. } => memory.health(range, *to, registry, now) != Health::Current,
            Task::Tidy(_) | Task::Split { .. } | Task::Merge { .. } => false,
        };
        if void { Progress::Void } else { otherwise }
    }

    /// Returns the next steps, each with the node that takes it.
    pub(crate) fn steps(
        &self,
        range: &RangeMemory,
        memory: &Memory,
        registry: &Registry,
        now: Timestamp,
    ) -> Vec<(NodeId, Order)> {
        let (report, leader) = (&range.report, range.leader);
        let (id, configuration) = (report.descriptor.id, report.configuration);
        if report.changing {
            return Vec::new();
        }
        if report.is_joint() {
            return finish_joint(range, &registry.settings).into_iter().collect();
        }
        match &self.task {
            Task::Voters(goal) => {
                let building = build(goal, range, memory, registry);
                if building.is_empty() { change(goal, range, memory, registry, now) } else { building }
            }
            Task::Follow(node) => build(&BTreeSet::from([*node]), range, memory, registry),
            Task::Tidy(node) => {
                vec![(leader, Order::RemoveLearner { range: id, configuration, node: *node })]
            }
            Task::Leader { from, to } if leader == *from => {
                vec![(leader, Order::TransferLeader { range: id, term: report.term, to: *to })]
            }
            Task::Split { version, at, child: Some(child) } => {
                let (version, at, child) = (*version, at.clone(), *child);
                vec![(leader, Order::Split { range: id, version, at, child })]
            }
            // The order to merge is part of the supervision, which older nodes do not get.
            Task::Leader { .. } | Task::Split { child: None, .. } | Task::Merge { .. } => Vec::new(),
        }
    }
}

/// Finishes a joint membership, towards its newer half.
///
/// The leader that began it may have failed in the middle. A range must not stay joint, as it then needs both
/// halves.
pub(crate) fn finish_joint(range: &RangeMemory, settings: &Settings) -> Option<(NodeId, Order)> {
    let report = &range.report;
    let voters = report.voters.clone();
    let safe = voters_are_safe(report, range.leader, &voters, settings.lag_max, settings.suspect_after);
    safe.then(|| {
        let (range_id, configuration) = (report.descriptor.id, report.configuration);
        (range.leader, Order::ChangeVoters { range: range_id, configuration, voters })
    })
}

/// Returns the steps that give each node of `goal` a replica that receives the log.
fn build(
    goal: &BTreeSet<NodeId>,
    range: &RangeMemory,
    memory: &Memory,
    registry: &Registry,
) -> Vec<(NodeId, Order)> {
    let report = &range.report;
    let (id, configuration) = (report.descriptor.id, report.configuration);
    let mut steps = Vec::new();
    for node in goal.difference(&report.voters).copied() {
        let Some(record) = registry.nodes.get(&node) else { continue };
        let is_learner = report.learners.contains(&node);
        let incarnation = record.incarnation;
        steps.extend(match memory.replica(node, id) {
            Some(_) if is_learner => None,
            // The leader still counts on entries that the lost replica had acknowledged.
            None if is_learner => {
                Some((range.leader, Order::RemoveLearner { range: id, configuration, node }))
            }
            // The replica was made under this very membership, so a late order to drop it does no harm.
            Some(replica)
                if replica.phase == ReplicaPhase::Empty && replica.configuration == configuration =>
            {
                let address = record.address.clone();
                Some((range.leader, Order::AddLearner { range: id, configuration, node, address }))
            }
            // A replica that is left of an earlier membership is made anew.
            Some(replica) if replica.phase == ReplicaPhase::Live => {
                Some((node, drop_replica(report, incarnation)))
            }
            // A replica is never made while the membership names the node: see `Order::CreateReplica`.
            _ => {
                let descriptor = report.descriptor.clone();
                Some((node, Order::CreateReplica { descriptor, incarnation, configuration }))
            }
        });
    }
    steps
}

/// Returns the step that makes the nodes of `goal`, which all receive the log, the voters.
fn change(
    goal: &BTreeSet<NodeId>,
    range: &RangeMemory,
    memory: &Memory,
    registry: &Registry,
    now: Timestamp,
) -> Vec<(NodeId, Order)> {
    let (report, leader) = (&range.report, range.leader);
    let (id, configuration) = (report.descriptor.id, report.configuration);
    let current = |node: &&NodeId| memory.health(range, **node, registry, now) == Health::Current;
    if !goal.difference(&report.voters).all(|node| current(&node)) {
        return Vec::new();
    }
    let mut voters = goal.clone();
    if !goal.contains(&leader) {
        // A leader that removes itself leaves its range without a leader for a while: it hands over first.
        if let Some(to) = goal.intersection(&report.voters).find(current) {
            return vec![(leader, Order::TransferLeader { range: id, term: report.term, to: *to })];
        }
        voters.insert(leader);
        if voters == report.voters {
            return Vec::new();
        }
    }
    let settings = &registry.settings;
    // The leader knows best which voters are heard; the driver also knows of lost replicas.
    let enough = voters.iter().filter(current).count() >= super::quorum(voters.len());
    if enough && voters_are_safe(report, leader, &voters, settings.lag_max, settings.suspect_after) {
        return vec![(leader, Order::ChangeVoters { range: id, configuration, voters })];
    }
    Vec::new()
}
