//! Checks of who listens at the addresses that a node is given: its own clone, or another cluster.

use std::sync::Weak;

use bytes::Bytes;
use futures_util::future::join_all;

use super::neighbours::{Neighbours, TIMEOUT};
use crate::{
    error::StorageError,
    network::{CallError, Lane},
    node::Node,
    range::NodeId,
    rpc::{Identity, Reply, Request, decode_result},
};

fn identity(reply: Result<Bytes, CallError>) -> Option<Identity> {
    match decode_result(reply.ok()?) {
        Ok(Ok(Reply::Identity(identity))) => Some(identity),
        _ => None,
    }
}

impl Neighbours {
    /// Refuses to start a node that runs at another address which the others have of it.
    pub(super) async fn expect_no_original(&self, node: NodeId) -> Result<(), StorageError> {
        let send = |node| self.transport.call(node, Lane::Client, Request::Identify.encode(), TIMEOUT);
        let replies = join_all(self.peers.known().iter().map(|peer| send(peer.node))).await;
        let peers = replies.into_iter().filter_map(identity).flat_map(|identity| identity.peers);
        let others = peers.filter(|peer| peer.node == node && peer.address != self.address);
        for address in std::collections::BTreeSet::from_iter(others.map(|peer| peer.address)) {
            self.expect_vacant(node, &address).await?;
        }
        Ok(())
    }

    /// Refuses to start a node that runs at an address. Takes its whole timeout if this process listens there.
    pub(super) async fn expect_vacant(&self, node: NodeId, address: &str) -> Result<(), StorageError> {
        let reply = self.transport.call_address(address, Lane::Client, Request::Identify.encode(), TIMEOUT);
        if identity(reply.await).is_none_or(|found| found.node != node) {
            return Ok(());
        }
        let reason = format!(
            "node {node} already runs at {address}, and `{}` is a copy of its directory; a new node joins with an \
             empty one",
            self.peers.directory().display()
        );
        Err(StorageError::Refused { reason: reason.into() })
    }
}

/// Calls an address to join until it responds, and warns the operator if it belongs to another cluster.
pub(super) async fn check_seed(node: Weak<Node>, seed: String) {
    while let Some(node) = Node::next_turn(&node, TIMEOUT).await {
        match node.transport().call_address(&seed, Lane::Client, Request::Identify.encode(), TIMEOUT).await {
            Ok(_) => return,
            Err(error) if error.is_other_cluster() => {
                return tracing::error!(
                    "this node did not join {seed}, which belongs to another cluster; it stays in cluster {:016x}. \
                     To join, start it with an empty directory",
                    node.identity.cluster
                );
            }
            Err(_) => {}
        }
    }
}
