//! The labels of a node that the cluster sets. The node's reports do not change them, and every release shows them.

use std::collections::BTreeMap;

use super::{NodeRecord, NodeState, NodeStatus};

type Labels = BTreeMap<String, String>;

/// The label of a read replica. A node that joins with it becomes one, whatever its value.
pub const READ_REPLICA: &str = "genomdb/read-replica";
/// The label of a node with a replica that differs from the others; its value is the range.
pub(super) const DIFFERS: &str = "genomdb/differs";

/// Returns the labels that a node has given, with those that the cluster has set.
pub(super) fn merge(mut given: Labels, known: &Labels) -> Labels {
    for key in [READ_REPLICA, DIFFERS] {
        given.remove(key);
        given.extend(known.get(key).map(|value| (key.to_owned(), value.clone())));
    }
    given
}

impl NodeRecord {
    pub(super) fn is_read_replica(&self) -> bool {
        self.labels.contains_key(READ_REPLICA)
    }

    /// Whether the node may become a voter of a range.
    pub(super) fn takes_voters(&self) -> bool {
        self.state == NodeState::Active && !self.is_read_replica()
    }
}

impl NodeStatus {
    /// Whether the node gets all ranges, and votes in none.
    pub fn is_read_replica(&self) -> bool {
        self.labels.contains_key(READ_REPLICA)
    }

    /// Whether the node may become a voter of a range.
    pub fn takes_voters(&self) -> bool {
        self.state == NodeState::Active && !self.is_read_replica()
    }

    /// Returns the range of which the node's replica was found to differ from the others.
    pub fn differing_range(&self) -> Option<&str> {
        self.labels.get(DIFFERS).map(String::as_str)
    }
}
