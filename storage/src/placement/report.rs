//! The reports of nodes about themselves and about the ranges that they lead.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use crate::range::{NodeId, RangeDescriptor, RangeId};

/// The report that a node sends each second.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeReport {
    /// Number of the node.
    pub node: NodeId,
    /// Number of the data directory: it grows when the node begins with an empty directory (say, the time when the
    /// directory was made), and stays through restarts.
    pub incarnation: u64,
    /// Grows with each report, also through restarts of the process (say, milliseconds since 1970, or
    /// one more than the last if the clock has not advanced). A report that comes late is refused.
    pub sequence: u64,
    /// The address at which other nodes reach the node.
    pub address: String,
    /// Labels of the node's location, such as `zone=a`.
    pub labels: BTreeMap<String, String>,
    /// Size of its disk.
    pub capacity_bytes: u64,
    /// Free bytes of the disk; 0 while the node refuses writes for lack of space.
    pub free_bytes: u64,
    /// Every replica on the node.
    pub replicas: BTreeMap<RangeId, ReplicaReport>,
    /// The ranges that the node leads.
    pub led: Vec<RangeReport>,
}

/// A report that leaves out the replicas which have slept since an earlier one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Update {
    pub(crate) report: NodeReport,
    /// The sequence number of that earlier report; `None` if nothing is left out.
    pub(crate) base: Option<u64>,
    /// The replicas of the report that sleep. What it reports of them holds until a later one names them.
    pub(crate) asleep: Vec<RangeId>,
    /// The replicas that were removed since the earlier report.
    pub(crate) removed: Vec<RangeId>,
    /// The descriptors that the running replicas have.
    pub(crate) descriptors: Vec<RangeDescriptor>,
}

/// One replica on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaReport {
    /// Index of the entry of the newest membership that the replica knows; for an empty replica, of the
    /// membership under which it was made.
    pub configuration: u64,
    /// Newest term in which the replica has voted or heard of a leader.
    pub term: u64,
    /// Whether the replica has the data.
    pub phase: ReplicaPhase,
}

/// Whether a replica has data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaPhase {
    /// The replica was made by an order and has no data yet, or receives a snapshot.
    Empty,
    /// The replica has data and takes part.
    Live,
}

/// The report of a range by its leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RangeReport {
    /// Keys and version of the range, as its leader has applied them.
    pub descriptor: RangeDescriptor,
    /// Voters by the newest **committed** membership; if it is joint, the voters of its newer half.
    pub voters: BTreeSet<NodeId>,
    /// If that membership is joint, the voters of its older half; otherwise empty.
    pub outgoing: BTreeSet<NodeId>,
    /// Nodes that receive the log and do not vote.
    pub learners: BTreeSet<NodeId>,
    /// Index of the entry of that membership.
    pub configuration: u64,
    /// Whether a newer membership is in the log and not committed.
    pub changing: bool,
    /// Term of the leader.
    pub term: u64,
    /// Whether an entry of this term is committed: then no entry of an older term that the leader lacks will
    /// ever be committed.
    pub established: bool,
    /// Index of the last entry of the leader's log.
    pub last_index: u64,
    /// Approximate bytes of the range's keys and values.
    pub bytes: u64,
    /// Writes each second, over some seconds.
    pub writes_per_second: u64,
    /// Reads each second, over some seconds.
    pub reads_per_second: u64,
    /// Progress of the other voters and learners, without the leader itself.
    pub followers: BTreeMap<NodeId, Follower>,
}

impl RangeReport {
    /// Returns whether the range is between two sets of voters.
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns whether the membership names `node`.
    pub fn names(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.outgoing.contains(&node) || self.learners.contains(&node)
    }

    /// Returns the leader's term, if only nodes that the membership names can have entries of this term or an
    /// older one that still count; 0 while that is open.
    pub const fn settled_term(&self) -> u64 {
        if self.established && !self.changing { self.term } else { 0 }
    }

    /// Returns whether `node` was heard lately and is up to date, as far as the leader `leader` knows.
    pub(crate) fn is_current(
        &self,
        leader: NodeId,
        node: NodeId,
        lag_max: u64,
        silent_max: Duration,
    ) -> bool {
        node == leader
            || self.followers.get(&node).is_some_and(|follower| {
                // A replica counts only if it has acknowledged the entry of the present membership: a
                // replica without that entry could still be ordered to drop itself.
                follower.silent.is_some_and(|silent| silent <= silent_max)
                    && follower.matched >= self.configuration
                    && follower.matched.saturating_add(lag_max) >= self.last_index
            })
    }
}

/// The progress of a follower or learner, as the leader knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Follower {
    /// Index of the last entry that the replica is known to have.
    pub matched: u64,
    /// Time since its last response; `None` if the replica never responded to this leader.
    pub silent: Option<Duration>,
}
