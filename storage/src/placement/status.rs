//! The state of the cluster, as data for people and their tools.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::{ClusterId, NodeState};
use crate::range::{NodeId, RangeDescriptor, RangeId};

/// The state of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// Number of the cluster.
    pub cluster: ClusterId,
    /// Voters that each range shall have.
    pub replicas: usize,
    /// Every node that was not removed, by number.
    pub nodes: Vec<NodeStatus>,
    /// Every range, by space and first key.
    pub ranges: Vec<RangeStatus>,
    /// The tasks under way.
    pub operators: Vec<OperatorStatus>,
    /// Ranges with fewer healthy voters than they shall have.
    pub under_replicated: usize,
    /// Ranges without a leader that reports, or without a quorum of healthy voters.
    pub unavailable: usize,
    /// Nodes that do not report now.
    pub down: Vec<NodeId>,
}

/// The state of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeStatus {
    /// Number of the node.
    pub id: NodeId,
    /// Address of the node.
    pub address: String,
    /// Labels of the node's location.
    pub labels: BTreeMap<String, String>,
    /// The use of the node.
    pub state: NodeState,
    /// Whether the node reported lately.
    pub live: bool,
    /// Time since its last report, or since this driver began.
    pub silent: Duration,
    /// Size of its disk, if the node reported.
    pub capacity_bytes: u64,
    /// Free bytes of the disk.
    pub free_bytes: u64,
    /// Number of replicas that memberships name here, or that the node still has.
    pub replicas: usize,
    /// Number of ranges that the node leads.
    pub leaders: usize,
}

/// The state of a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RangeStatus {
    /// Keys and version of the range.
    pub descriptor: RangeDescriptor,
    /// The voters.
    pub voters: BTreeSet<NodeId>,
    /// Nodes that receive the log and do not vote.
    pub learners: BTreeSet<NodeId>,
    /// The node that leads the range, or last led it.
    pub leader: Option<NodeId>,
    /// Number of voters that are heard and up to date.
    pub healthy: usize,
    /// Whether the range has a leader that reports, and a quorum of healthy voters.
    pub available: bool,
    /// Approximate bytes of keys and values.
    pub bytes: u64,
    /// Writes each second.
    pub writes_per_second: u64,
    /// Reads each second.
    pub reads_per_second: u64,
}

/// A replica that lags behind its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lag {
    /// The range.
    pub range: RangeId,
    /// The node that has the replica.
    pub node: NodeId,
    /// Entries of the leader's log that the replica has not acknowledged to this leader.
    pub entries: u64,
}

/// A task under way for a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperatorStatus {
    /// The range.
    pub range: RangeId,
    /// The reason for the task.
    pub reason: Reason,
    /// The task in words.
    pub what: String,
    /// Time since the task began.
    pub age: Duration,
}

/// The reason for a task, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// An operator of the cluster requested the task.
    Manual,
    /// A voter is lost, or the range has too few or too many voters.
    Repair,
    /// A node is to be emptied.
    Drain,
    /// Voters are in the same failure domain.
    Domains,
    /// The range is large, or under load.
    Split,
    /// A node leads more ranges than another.
    Leaders,
    /// A node holds more data than another, or a range is so small that it is merged.
    Balance,
    /// A node serves more operations than another.
    Hot,
}
