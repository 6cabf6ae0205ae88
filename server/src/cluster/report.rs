//! A cluster as data for programs: the output of `genomdb cluster --json` and the responses of `/v1/cluster`.

use std::collections::BTreeMap;

use serde::Serialize;
use utoipa::ToSchema;

use super::{
    Admin, NodeId, NodeState, NodeStatus, OperatorStatus, RangeId, RangeStatus, Reason, ReplicaChecksum,
    Space, Status, key_text,
};

/// The state of a cluster.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Cluster {
    /// Id of the cluster: 16 hexadecimal digits.
    pub cluster: String,
    /// Number of voters that each range should have.
    pub replicas: usize,
    /// Number of ranges with fewer healthy voters than they should have.
    pub under_replicated: usize,
    /// Number of ranges without a leader or a quorum.
    pub unavailable: usize,
    /// Ids of the nodes that do not report.
    pub down: Vec<u64>,
    /// All nodes that were not removed.
    pub nodes: Vec<Node>,
    /// Number of ranges.
    pub ranges: usize,
    /// Tasks in progress.
    pub operators: Vec<Operator>,
}

/// The state of a node.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Node {
    /// Id of the node.
    pub id: u64,
    /// Address at which other nodes reach the node.
    pub address: String,
    /// Labels of the node's location.
    pub labels: BTreeMap<String, String>,
    /// State of the node: active, draining or removed.
    pub state: &'static str,
    /// Whether the node reported recently.
    pub live: bool,
    /// Time since the last report of the node, in milliseconds.
    pub silent_ms: u64,
    /// Size of the node's disk; 0 if it is not known.
    pub capacity_bytes: u64,
    /// Free bytes of the disk.
    pub free_bytes: u64,
    /// Number of replicas on the node.
    pub replicas: usize,
    /// Number of ranges that the node leads.
    pub leaders: usize,
    /// Version and build id of the node's program; null if the node did not respond.
    pub version: Option<String>,
}

/// A task in progress for a range.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Operator {
    /// Id of the range.
    pub range: u64,
    /// Reason for the task.
    pub reason: &'static str,
    /// Description of the task.
    pub what: String,
    /// Time since the task began, in milliseconds.
    pub age_ms: u64,
}

/// The ranges of a cluster.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Ranges {
    /// The ranges, ordered by their keys.
    pub ranges: Vec<Range>,
}

/// The state of a range.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Range {
    /// Id of the range.
    pub id: u64,
    /// Space of the keys: data, or placement for the cluster's own keys.
    pub space: &'static str,
    /// First key of the range: printable bytes as they are, others as `\\x1F`.
    pub start: String,
    /// First key after the range; null if the range has no end.
    pub end: Option<String>,
    /// Version of the range, which grows by one with each split.
    pub version: u64,
    /// Id of the node that leads the range, or last led it.
    pub leader: Option<u64>,
    /// Ids of the nodes that vote.
    pub voters: Vec<u64>,
    /// Ids of the nodes that receive the log and do not vote.
    pub learners: Vec<u64>,
    /// Number of voters that are reachable and up to date.
    pub healthy: usize,
    /// Whether the range has a leader that reports, and a quorum.
    pub available: bool,
    /// Approximate bytes of keys and values.
    pub bytes: u64,
    /// Writes per second.
    pub writes_per_second: u64,
    /// Reads per second.
    pub reads_per_second: u64,
}

/// The results of comparing the replicas of ranges.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Checks {
    /// The compared ranges.
    pub ranges: Vec<Check>,
}

/// The result of comparing the replicas of a range.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Check {
    /// Id of the range.
    pub range: u64,
    /// Whether all replicas returned the same checksum.
    pub equal: bool,
    /// The replicas.
    pub replicas: Vec<Replica>,
}

/// One replica of a range.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Replica {
    /// Id of the node that has the replica.
    pub node: u64,
    /// Checksum in hexadecimal, as 64-bit integers are not safe in JSON; null if the replica did not respond.
    pub checksum: Option<String>,
}

impl From<&Status> for Cluster {
    fn from(status: &Status) -> Self {
        Self {
            cluster: format!("{:016x}", status.cluster.0),
            replicas: status.replicas,
            under_replicated: status.under_replicated,
            unavailable: status.unavailable,
            down: numbers(&status.down),
            nodes: status.nodes.iter().map(Node::from).collect(),
            ranges: status.ranges.len(),
            operators: status.operators.iter().map(Operator::from).collect(),
        }
    }
}

impl Cluster {
    /// Describes a state of the cluster, and asks its live nodes for their versions. Blocks.
    pub fn with_versions(status: &Status, admin: &Admin) -> Self {
        let live: Vec<_> = status.nodes.iter().filter(|node| node.live).map(|node| node.id).collect();
        let (mut cluster, mut versions) = (Self::from(status), admin.versions(&live).unwrap_or_default());
        cluster.nodes.iter_mut().for_each(|node| node.version = versions.remove(&NodeId(node.id)));
        cluster
    }
}

impl From<&NodeStatus> for Node {
    fn from(node: &NodeStatus) -> Self {
        Self {
            id: node.id.0,
            address: node.address.clone(),
            labels: node.labels.clone(),
            state: state(node.state),
            live: node.live,
            silent_ms: genomdb_engine::milliseconds::of(node.silent),
            capacity_bytes: node.capacity_bytes,
            free_bytes: node.free_bytes,
            replicas: node.replicas,
            leaders: node.leaders,
            version: None,
        }
    }
}

impl From<&OperatorStatus> for Operator {
    fn from(operator: &OperatorStatus) -> Self {
        Self {
            range: operator.range.0,
            reason: reason(operator.reason),
            what: operator.what.clone(),
            age_ms: genomdb_engine::milliseconds::of(operator.age),
        }
    }
}

impl From<&Status> for Ranges {
    fn from(status: &Status) -> Self {
        Self { ranges: status.ranges.iter().map(Range::from).collect() }
    }
}

impl From<&RangeStatus> for Range {
    fn from(range: &RangeStatus) -> Self {
        Self {
            id: range.descriptor.id.0,
            space: space(range.descriptor.space),
            start: key_text::write(&range.descriptor.keys.start),
            end: range.descriptor.keys.end.as_deref().map(key_text::write),
            version: range.descriptor.version,
            leader: range.leader.map(|leader| leader.0),
            voters: numbers(&range.voters),
            learners: numbers(&range.learners),
            healthy: range.healthy,
            available: range.available,
            bytes: range.bytes,
            writes_per_second: range.writes_per_second,
            reads_per_second: range.reads_per_second,
        }
    }
}

impl From<&[(RangeId, Vec<ReplicaChecksum>)]> for Checks {
    fn from(checked: &[(RangeId, Vec<ReplicaChecksum>)]) -> Self {
        Self { ranges: checked.iter().map(Check::from).collect() }
    }
}

impl From<&(RangeId, Vec<ReplicaChecksum>)> for Check {
    fn from((range, replicas): &(RangeId, Vec<ReplicaChecksum>)) -> Self {
        let replica = |replica: &ReplicaChecksum| Replica {
            node: replica.node.0,
            checksum: replica.checksum.map(|sum| format!("{sum:016x}")),
        };
        Self { range: range.0, equal: are_equal(replicas), replicas: replicas.iter().map(replica).collect() }
    }
}

/// Returns whether all replicas responded with the same checksum.
pub fn are_equal(replicas: &[ReplicaChecksum]) -> bool {
    let first = replicas.first().and_then(|replica| replica.checksum);
    first.is_some() && replicas.iter().all(|replica| replica.checksum == first)
}

/// Returns the word for a space of keys.
pub const fn space(space: Space) -> &'static str {
    match space {
        Space::User => "data",
        Space::Placement => "placement",
    }
}

/// Returns the word for the state of a node.
pub const fn state(state: NodeState) -> &'static str {
    match state {
        NodeState::Active => "active",
        NodeState::Draining => "draining",
        NodeState::Removed => "removed",
    }
}

/// Returns the words for the reason of a change.
pub const fn reason(reason: Reason) -> &'static str {
    match reason {
        Reason::Manual => "asked for",
        Reason::Repair => "repair",
        Reason::Drain => "drain",
        Reason::Domains => "failure domains",
        Reason::Split => "split",
        Reason::Leaders => "balance of leaders",
        Reason::Balance => "balance",
        Reason::Hot => "load",
    }
}

fn numbers<'a>(nodes: impl IntoIterator<Item = &'a NodeId>) -> Vec<u64> {
    nodes.into_iter().map(|node| node.0).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_are_equal_only_if_all_say_the_same() {
        let replicas = |checksums: &[Option<u64>]| -> Vec<ReplicaChecksum> {
            let numbered = (1..).zip(checksums);
            numbered.map(|(node, &checksum)| ReplicaChecksum { node: NodeId(node), checksum }).collect()
        };
        for (checksums, expected) in [
            (&[Some(1), Some(1), Some(1)][..], true),
            (&[Some(1)], true),
            (&[Some(1), Some(2), Some(1)], false),
            (&[Some(1), None], false),
            (&[None, None], false),
            (&[], false),
        ] {
            assert_eq!(are_equal(&replicas(checksums)), expected, "{checksums:?}");
        }
    }
}
