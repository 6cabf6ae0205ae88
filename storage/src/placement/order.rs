//! The driver's orders to nodes: small steps, safe to lose, to delay and to repeat.

use std::{collections::BTreeSet, time::Duration};

use super::report::RangeReport;
use crate::{
    kv::Key,
    range::{NodeId, RangeDescriptor, RangeId},
};

/// One step, given to a node in the response to its report; a later report shows whether it is done.
///
/// An order is never acknowledged and may be dropped for any reason; it is given again while it is needed.
/// Its guards (`incarnation`, `configuration`, `term`, `version`) name the state that the driver knew: a
/// node in another state must refuse. So an order that comes late does nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Order {
    /// To the node: make an empty replica that has no membership, never votes for itself, and waits for a
    /// leader's snapshot; store `configuration` with it. If there is an empty replica already, raise its
    /// stored `configuration`; do nothing if there is a replica with data.
    ///
    /// The order must be refused under another incarnation: a node that lost its disk may still be a voter,
    /// and an empty replica must not use that vote. For the same reason a message of Raft never makes a
    /// replica.
    CreateReplica {
        /// The range, as its leader knows it.
        descriptor: RangeDescriptor,
        /// The node's incarnation.
        incarnation: u64,
        /// Index of the entry of the membership, which does not name the node yet.
        configuration: u64,
    },
    /// To the node: remove the replica, as a committed membership does not name the node. [`may_drop`] tells
    /// when the order must be refused.
    DropReplica {
        /// The range.
        range: RangeId,
        /// The node's incarnation.
        incarnation: u64,
        /// Index of the entry of the membership without the node.
        configuration: u64,
        /// The settled term of the range; see [`RangeReport::settled_term`].
        settled_term: u64,
    },
    /// To the leader: send the log to a node that does not vote.
    AddLearner {
        /// The range.
        range: RangeId,
        /// The membership to change; the order is refused if another one is committed or pending.
        configuration: u64,
        /// The node to add.
        node: NodeId,
        /// Address of the node.
        address: String,
    },
    /// To the leader: send the log no more to a node that does not vote.
    RemoveLearner {
        /// The range.
        range: RangeId,
        /// The membership to change.
        configuration: u64,
        /// The node to remove.
        node: NodeId,
    },
    /// To the leader: make these nodes, and no others, the voters, by a joint membership; voters that
    /// are not among them leave altogether, not as learners. Also finishes a joint membership.
    ///
    /// The leader must call [`voters_are_safe`] with its own report of that moment, and refuse if the result
    /// is no: a node may have died since the driver decided.
    ChangeVoters {
        /// The range.
        range: RangeId,
        /// The membership to change.
        configuration: u64,
        /// The new voters; each is a voter or a learner now.
        voters: BTreeSet<NodeId>,
    },
    /// To the leader: let another voter lead. The order does nothing in another term.
    TransferLeader {
        /// The range.
        range: RangeId,
        /// Term of the leader.
        term: u64,
        /// The new leader.
        to: NodeId,
    },
    /// To the leader: cut the range in two. The order does nothing at another version.
    Split {
        /// The range.
        range: RangeId,
        /// Version of the range.
        version: u64,
        /// First key of the new range; without one, the leader chooses, so that both have about half.
        at: Option<Key>,
        /// Number of the new range.
        child: RangeId,
    },
}

impl Order {
    /// Returns the range of the order.
    pub const fn range(&self) -> RangeId {
        match self {
            Self::CreateReplica { descriptor, .. } => descriptor.id,
            Self::DropReplica { range, .. }
            | Self::AddLearner { range, .. }
            | Self::RemoveLearner { range, .. }
            | Self::ChangeVoters { range, .. }
            | Self::TransferLeader { range, .. }
            | Self::Split { range, .. } => *range,
        }
    }
}

/// Returns whether a range keeps a quorum of voters that are heard and up to date, before, during and after
/// its voters become `voters`; `report` is the present knowledge of its leader `leader`.
///
/// The driver checks before it gives [`Order::ChangeVoters`], the leader before it obeys.
pub fn voters_are_safe(
    report: &RangeReport,
    leader: NodeId,
    voters: &BTreeSet<NodeId>,
    lag_max: u64,
    silent_max: Duration,
) -> bool {
    let has_quorum = |nodes: &BTreeSet<NodeId>| {
        let current = nodes.iter().filter(|node| report.is_current(leader, **node, lag_max, silent_max));
        nodes.is_empty() || current.count() >= quorum(nodes.len())
    };
    !voters.is_empty()
        && voters.iter().all(|node| report.names(*node))
        && has_quorum(voters)
        && has_quorum(&report.voters)
        && has_quorum(&report.outgoing)
}

/// Returns the order to remove a replica that the membership does not name.
pub(crate) const fn drop_replica(report: &RangeReport, incarnation: u64) -> Order {
    let (range, configuration) = (report.descriptor.id, report.configuration);
    Order::DropReplica { range, incarnation, configuration, settled_term: report.settled_term() }
}

/// The knowledge of a replica that may have to be dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Knowledge {
    /// Index of the newest membership in its log or snapshot.
    pub configuration: u64,
    /// The `configuration` of its [`Order::CreateReplica`], or 0 for a replica that was born with its range.
    pub made_under: u64,
    /// Newest term in which the replica has voted or heard of a leader.
    pub term: u64,
    /// Whether the replica has no data yet.
    pub is_empty: bool,
}

/// Returns whether a replica may obey an [`Order::DropReplica`] with this `configuration` and `settled_term`.
///
/// An order from before the node was added again names at most `made_under`: it may still remove an empty
/// replica, but never a replica that has acknowledged entries.
///
/// A replica may know a newer membership that was never committed, as the leader that was adding the node
/// lost the lead in between. Then the replica has not heard a leader of the settled term or a newer one. If
/// such a leader adds the node again, the replica hears it, and an older order does nothing.
pub const fn may_drop(configuration: u64, settled_term: u64, replica: Knowledge) -> bool {
    let Knowledge { configuration: known, made_under, term, is_empty } = replica;
    let is_past = made_under < configuration || (made_under == configuration && is_empty);
    (known <= configuration && is_past) || (!is_empty && term < settled_term)
}

/// Returns how many of `voters` must agree.
pub const fn quorum(voters: usize) -> usize {
    voters / 2 + 1
}
