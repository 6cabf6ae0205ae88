//! The greeting, with which both sides of a connection name themselves before anything else.
//!
//! The greeting travels as metadata of the stream. A side that does not accept it responds with the reason.
//! Cluster 0 fits every cluster: it is that of a client or a joining node that has reached no node yet.

use tonic::Status;
use tonic::metadata::{MetadataMap, MetadataValue};

use super::{Identity, Lane};
use crate::range::NodeId;

/// Version of the protocol between nodes; raised with every change of greeting or frames.
const PROTOCOL: u64 = 1;

pub(super) const PROTOCOL_KEY: &str = "genomdb-protocol";
/// The words by which a refusal names another cluster, in every release.
pub(super) const OTHER_CLUSTER: &str = "is of cluster";
const CLUSTER_KEY: &str = "genomdb-cluster";
const NODE_KEY: &str = "genomdb-node";
const LANE_KEY: &str = "genomdb-lane";

/// The cluster and node of a side, and the lane of the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Greeting {
    cluster: u64,
    node: NodeId,
    lane: Lane,
}

impl Greeting {
    /// Returns the greeting of this process on a connection of a lane.
    pub(crate) fn ours(identity: &Identity, lane: Lane) -> Self {
        Self { cluster: identity.cluster(), node: identity.node(), lane }
    }

    /// Returns the lane of the connection.
    pub(super) fn lane(self) -> Lane {
        self.lane
    }

    /// Writes the greeting into the metadata of the stream.
    pub(super) fn write(self, metadata: &mut MetadataMap) {
        for (key, value) in [
            (PROTOCOL_KEY, PROTOCOL),
            (CLUSTER_KEY, self.cluster),
            (NODE_KEY, self.node.0),
            (LANE_KEY, u64::from(self.lane as u8)),
        ] {
            metadata.insert(key, MetadataValue::from(value));
        }
    }

    /// Reads the greeting of the other side; the error describes what is wrong with it.
    pub(super) fn read(metadata: &MetadataMap) -> Result<Self, String> {
        let protocol = number(metadata, PROTOCOL_KEY)?;
        if protocol != PROTOCOL {
            return Err(format!("the peer uses protocol {protocol}, this node {PROTOCOL}"));
        }
        let lane = match number(metadata, LANE_KEY)? {
            0 => Lane::Raft,
            1 => Lane::Snapshot,
            2 => Lane::Client,
            other => return Err(format!("lane {other} is not known")),
        };
        Ok(Self { cluster: number(metadata, CLUSTER_KEY)?, node: NodeId(number(metadata, NODE_KEY)?), lane })
    }

    /// Checks that the other side is of the same cluster.
    pub(crate) fn check(self, identity: &Identity) -> Result<(), String> {
        let ours = identity.cluster();
        if self.cluster != ours && self.cluster != 0 && ours != 0 {
            return Err(format!("node {} {OTHER_CLUSTER} {:016x}, not {ours:016x}", self.node, self.cluster));
        }
        Ok(())
    }

    /// Checks that the other side is the node that was called.
    pub(crate) fn check_node(self, expected: Option<NodeId>) -> Result<(), String> {
        match expected {
            Some(expected) if expected != self.node => {
                Err(format!("node {} is there, not node {expected}", self.node))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the status that carries a refusal.
pub(super) fn refusal(reason: String) -> Status {
    Status::failed_precondition(reason)
}

fn number(metadata: &MetadataMap, key: &str) -> Result<u64, String> {
    metadata
        .get(key)
        .and_then(|value| value.to_str().ok())
        .and_then(|value| value.parse().ok())
        .ok_or_else(|| format!("the greeting has no number `{key}`"))
}
