//! Queries nodes for the versions of their programs.

use std::time::Duration;

use futures_util::future::join_all;

use super::Client;
use crate::{
    error::StorageError,
    range::NodeId,
    rpc::{Failure, Reply, Request, Version},
};

const TIMEOUT: Duration = Duration::from_secs(2);

impl Client {
    /// Returns the version of each node, if it responds.
    pub(crate) async fn versions(&self, nodes: &[NodeId]) -> Vec<(NodeId, Option<Version>)> {
        let send = async |node: &NodeId| {
            let version = match self.send(*node, Request::Version, TIMEOUT).await {
                Ok(Ok(Reply::Bytes(bytes))) => Version::decode(bytes).ok(),
                Ok(Err(Failure::Invalid(_))) => Some(Version::unnumbered()),
                _ => None,
            };
            (*node, version)
        };
        join_all(nodes.iter().map(send)).await
    }

    /// Fails if a node runs a release whose placement driver would let a read replica vote.
    pub(crate) async fn expect_read_replicas(&self) -> Result<(), StorageError> {
        let nodes: Vec<NodeId> = self.transport.peers().iter().map(|peer| peer.node).collect();
        for (node, version) in self.versions(&nodes).await {
            if version.is_some_and(|version| !version.knows_read_replicas) {
                let reason = format!("node {node} runs a release without read replicas; upgrade it first");
                return Err(StorageError::Refused { reason: reason.into() });
            }
        }
        Ok(())
    }

    /// Returns the least value of a property among the versions of all nodes; a silent node has the default.
    pub(crate) async fn least_of_versions<T: Ord + Default>(&self, property: fn(&Version) -> T) -> T {
        let nodes: Vec<NodeId> = self.transport.peers().iter().map(|peer| peer.node).collect();
        let versions = self.versions(&nodes).await.into_iter();
        versions.map(|(_, version)| version.as_ref().map(property)).min().flatten().unwrap_or_default()
    }

    /// Returns whether a node may be too old to report its version. One that is silent may be, unless another node
    /// knows that all were upgraded.
    pub(crate) async fn may_have_old_node(&self) -> bool {
        let nodes: Vec<NodeId> = self.transport.peers().iter().map(|peer| peer.node).collect();
        let versions = self.versions(&nodes).await;
        let versions = || versions.iter().map(|(_, version)| version.as_ref());
        let all_are_new =
            versions().all(|version| version.is_some_and(|version| *version != Version::unnumbered()));
        !versions().flatten().any(|version| version.is_cluster_upgraded) && (nodes.is_empty() || !all_are_new)
    }
}
