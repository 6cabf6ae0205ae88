//! The records of nodes and ranges in the registry.

use std::collections::{BTreeMap, BTreeSet};

use crate::range::{NodeId, RangeDescriptor};

/// Number of a cluster: random, the same for all of its nodes and for ever.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(pub u128);

/// A node that joined.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeRecord {
    /// Number of the node.
    pub id: NodeId,
    /// The address at which other nodes reach the node.
    pub address: String,
    /// Labels of the node's location, such as `zone=a`.
    pub labels: BTreeMap<String, String>,
    /// The use of the node.
    pub state: NodeState,
    /// Number of its data directory; see [`NodeReport::incarnation`](super::NodeReport::incarnation).
    pub incarnation: u64,
}

/// The use of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// The node holds replicas.
    Active,
    /// The node's replicas are moved away, and it gets no new ones.
    Draining,
    /// The node is not part of the cluster any more, and its number is never used again.
    Removed,
}

/// A range, as its leader last reported it. The record is a hint for routing: the Raft group has the truth.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RangeRecord {
    /// Keys and version of the range. The keys end before those of a newer range that overlaps them.
    pub descriptor: RangeDescriptor,
    /// The voters, of both halves of a joint membership.
    pub voters: BTreeSet<NodeId>,
    /// Nodes that receive the log and do not vote.
    pub learners: BTreeSet<NodeId>,
    /// Index of the entry of that membership.
    pub configuration: u64,
    /// Term of the leader.
    pub term: u64,
    /// The node that last led the range.
    pub leader: Option<NodeId>,
}
