//! Binding a client to one cluster: an address may pass to a node of another.

use std::{collections::BTreeMap, time::Duration};

use futures_util::{FutureExt as _, StreamExt as _, stream::FuturesUnordered};

use super::{Client, call::decode};
use crate::{
    network::Lane,
    placement::quorum,
    rpc::{Reply, Request},
};

impl Client {
    /// Binds a client with several addresses to the cluster of most of them, or of all that respond.
    pub(super) async fn choose_cluster(&self, timeout: Duration) -> Result<(), String> {
        if self.seeds.len() < 2 || self.transport.identity().is_none_or(|identity| identity.cluster() != 0) {
            return Ok(());
        }
        let mut replies = FuturesUnordered::new();
        for seed in &self.seeds {
            let reply = self.transport.call_address(seed, Lane::Client, Request::Identify.encode(), timeout);
            replies.push(reply.map(move |reply| (seed.as_str(), reply)));
        }
        let (mut clusters, mut reason) = (BTreeMap::<u64, Vec<&str>>::new(), String::new());
        while let Some((seed, reply)) = replies.next().await {
            match reply.map(decode) {
                Ok(Ok(Reply::Identity(identity))) => {
                    let seeds = clusters.entry(identity.cluster).or_default();
                    seeds.push(seed);
                    if seeds.len() >= quorum(self.seeds.len()) {
                        return self.bind(identity.cluster);
                    }
                }
                Ok(other) => reason = format!("an unexpected response: {other:?}"),
                Err(error) => reason = error.to_string(),
            }
        }
        if clusters.len() > 1 {
            let parts =
                clusters.iter().map(|(cluster, seeds)| format!("{} to {cluster:016x}", seeds.join(", ")));
            return Err(format!(
                "the addresses belong to different clusters: {}",
                Vec::from_iter(parts).join("; ")
            ));
        }
        clusters.into_keys().next().ok_or(reason).and_then(|cluster| self.bind(cluster))
    }

    /// Returns the cluster of the client; 0 if it has connected to none.
    pub(crate) fn cluster(&self) -> u64 {
        let own = self.local.as_ref().map(|node| node.identity.cluster);
        own.or_else(|| Some(self.transport.identity()?.cluster())).unwrap_or(0)
    }

    /// Binds the client to a cluster; an error if it is bound to another.
    pub(super) fn bind(&self, cluster: u64) -> Result<(), String> {
        match self.transport.identity().map(|identity| identity.bind(cluster)) {
            Some(ours) if ours != cluster => {
                Err(format!("a node is of cluster {cluster:016x}, not {ours:016x}"))
            }
            _ => Ok(()),
        }
    }
}
