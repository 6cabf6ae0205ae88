//! Whether a node carries its share of the cluster, so that a supervisor may stop the next one.

use std::sync::atomic::Ordering;

use super::start::Running;
use crate::{
    error::StorageError,
    node::Node,
    placement::{NodeState, RangeStatus, Status, target_voters},
    raft::group::Members,
};

/// The message of a node that was removed.
pub(super) const REMOVED: &str = "this node was removed from its cluster; stop it, or start it with an empty directory to join as a new node";

impl Running {
    /// Returns the reason why the node is not ready, as an error.
    pub(super) async fn check_ready(&self) -> Result<(), StorageError> {
        let unavailable = |reason: &str| Err(StorageError::Unavailable { reason: reason.into() });
        let health = &self.node.shared.health;
        if let Some(error) = health.fence.outdated().or_else(|| health.stopped(&self.node.shared.log)) {
            return Err(error);
        }
        if health.is_removed.load(Ordering::Relaxed) {
            return unavailable(REMOVED);
        }
        health.fence.check_open().or_else(unavailable)?;
        // Later moves leave every range its voters.
        if self.has_replicas.load(Ordering::Relaxed) || !self.has_others() {
            return Ok(());
        }
        let status = self.client.status(self.client.config.request_timeout).await?;
        let awaited = status.ranges.iter().filter(|range| is_awaited(&self.node, range, &status)).count();
        if awaited > 0 {
            return unavailable(&format!("the node waits for the replicas of {awaited} ranges"));
        }
        // Nodes that have just joined count only once they have reported.
        if !status.nodes.iter().any(|member| member.id == self.node.id() && member.live) {
            return unavailable("the node has not reported to its cluster yet");
        }
        self.has_replicas.store(true, Ordering::Relaxed);
        Ok(())
    }
}

/// Returns whether a range counts on a replica that the node lacks, or lacks a member that the node could be.
fn is_awaited(node: &Node, range: &RangeStatus, status: &Status) -> bool {
    let row = node.store().group(range.descriptor.id).ok().flatten().filter(|row| row.is_serving());
    if let Some(own) = status.nodes.iter().find(|own| own.id == node.id() && own.is_read_replica()) {
        return own.state == NodeState::Active && (row.is_none() || !range.learners.contains(&own.id));
    }
    if !range.voters.contains(&node.id()) {
        let active = status.nodes.iter().filter(|member| member.takes_voters());
        let usable = active
            .clone()
            .filter(|member| member.live || member.id == node.id() || range.voters.contains(&member.id));
        return active.clone().any(|member| member.id == node.id())
            && range.voters.len() < target_voters(status.replicas, usable.count());
    }
    // A joint membership needs a majority of its former voters, too.
    row.map(|row| Members::applied(&row))
        .is_none_or(|members| !members.voters.contains(&node.id()) || !members.outgoing.is_empty())
}
