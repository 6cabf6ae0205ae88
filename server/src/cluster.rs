//! The types that operators of a cluster need: to run a node, and to see and change the state of the cluster.
//!
//! The store defines these types; the command line gets them here, as it does not use the store itself.

pub mod key_text;
pub mod report;

pub use genomdb_storage::{
    Admin, ClusterNode, ClusterTls, Config as StorageConfig, Key, KeyRange, NodeConfig, NodeId, NodeOptions,
    RangeDescriptor, RangeId, RecoveredRange, ReplicaChecksum, Space, StorageError,
    placement::{NodeState, NodeStatus, OperatorStatus, RangeStatus, Reason, Settings, Status},
    recover,
};
