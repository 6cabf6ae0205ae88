//! The errors of the driver.

use bytes::Bytes;

use crate::range::{NodeId, RangeId};

/// A request that the placement driver refuses; nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlacementError {
    /// A setting is out of its bounds.
    #[error("placement setting `{field}` is out of bounds")]
    Setting {
        /// Name of the setting.
        field: &'static str,
    },
    /// A stored key of the registry, or its value, is malformed.
    #[error("the registry is corrupt at key `{}`: {reason}", key.escape_ascii())]
    Corrupt {
        /// The key.
        key: Bytes,
        /// The error in the key or its value.
        reason: &'static str,
    },
    /// The registry lacks a key that it always has.
    #[error("the registry has no key `{key}`")]
    Incomplete {
        /// The key.
        key: &'static str,
    },
    /// The node never joined.
    #[error("node {node} is not a member of this cluster")]
    UnknownNode {
        /// The node.
        node: NodeId,
    },
    /// The node was removed; its number is never used again.
    #[error("node {node} was removed from this cluster")]
    NodeRemoved {
        /// The node.
        node: NodeId,
    },
    /// Another live node has this number.
    #[error("node {node} is alive at {address}")]
    NodeInUse {
        /// The number.
        node: NodeId,
        /// Address of the node that has the number.
        address: String,
    },
    /// Another live node has this address.
    #[error("address {address} is that of node {node}, which is alive")]
    AddressInUse {
        /// The node.
        node: NodeId,
        /// The address.
        address: String,
    },
    /// The data directory is older than the one that the node last came with.
    #[error("node {node} comes with a data directory older than its last one")]
    OldIncarnation {
        /// The node.
        node: NodeId,
    },
    /// The report was sent before the last one received.
    #[error("a report of node {node} came late")]
    LateReport {
        /// The node.
        node: NodeId,
    },
    /// The driver still lacks reports of nodes that it needs for a response.
    #[error("the placement driver has only just begun; try again")]
    JustBegun,
    /// The node still holds replicas.
    #[error("node {node} still holds {replicas} replicas; drain it first")]
    HoldsReplicas {
        /// The node.
        node: NodeId,
        /// Number of replicas.
        replicas: usize,
    },
    /// A range could not go on without the node's replica.
    #[error("range {range} cannot do without node {node} now")]
    Needed {
        /// The node.
        node: NodeId,
        /// The range.
        range: RangeId,
    },
    /// No other node is left to hold the data.
    #[error("node {node} is the only active node that may vote")]
    LastNode {
        /// The node.
        node: NodeId,
    },
    /// The range is not known.
    #[error("range {range} is not known")]
    UnknownRange {
        /// The range.
        range: RangeId,
    },
    /// The range is being changed; it takes one change at a time.
    #[error("range {range} is being changed; try again")]
    RangeBusy {
        /// The range.
        range: RangeId,
    },
    /// The range has no leader now, or its leader has not reported.
    #[error("range {range} has no leader now; try again")]
    NoLeader {
        /// The range.
        range: RangeId,
    },
    /// The range of the placement driver never splits.
    #[error("range {range} never splits")]
    NeverSplits {
        /// The range.
        range: RangeId,
    },
    /// The key of the split is not inside the range.
    #[error("key `{}` is not inside range {range}", key.escape_ascii())]
    NotInside {
        /// The range.
        range: RangeId,
        /// The key.
        key: Bytes,
    },
    /// The node is no healthy voter of the range, so it cannot lead it.
    #[error("node {node} is not a healthy voter of range {range}")]
    NotAVoter {
        /// The range.
        range: RangeId,
        /// The node.
        node: NodeId,
    },
    /// An address is empty or too long, or labels are too many or too long.
    #[error("the {field} of a node must have {bounds}")]
    NodeField {
        /// Name of the field.
        field: &'static str,
        /// The permitted values.
        bounds: &'static str,
    },
}
