//! The types that operators of a cluster need: to run a node, and to see and change the state of the cluster.
//!
//! The store defines these types; the command line gets them here, as it does not use the store itself.

pub mod key_text;
pub mod report;

use std::time::Duration;

use genomdb_layout::key::client_prefix;
pub use genomdb_storage::{
    Admin, ClusterNode, ClusterTls, Config as StorageConfig, Key, KeyRange, MemoryDisk, NodeConfig, NodeId,
    NodeOptions, RangeDescriptor, RangeId, RecoveredRange, RelaxedDurability, ReplicaChecksum, Space,
    StorageError,
    placement::{
        Lag, NodeState, NodeStatus, OperatorStatus, READ_REPLICA, RangeStatus, Reason, Settings, Status,
        quorum,
    },
    recover,
};

/// Returns the policy that acknowledges writes to clients' keys up to `window` before their fsync. Tables and tokens
/// stay synchronous: UNARCHIVE, for one, deletes files once its writes are acknowledged.
///
/// # Errors
///
/// As [`RelaxedDurability::new`].
pub fn relaxed_durability(window: Duration) -> Result<RelaxedDurability, StorageError> {
    RelaxedDurability::new(window, KeyRange::prefix(client_prefix()))
}
