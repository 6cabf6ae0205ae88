//! The running queries of the whole cluster.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use futures::future::join_all;
use prost::Message;
use tonic::codegen::http::uri::PathAndQuery;
use tonic_prost::ProstCodec;

use super::Node;
use crate::{
    DistributionCounts, Principal, QueryId, QuerySummary,
    distributed::{
        Peers,
        protocol::{self, CANCEL, LIST, Listing, Request},
    },
    is_visible_to,
};

/// The longest wait for a node; the queries of one that is silent are left out.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

impl Node {
    /// Returns the running queries of all nodes that `principal` may see, the oldest first.
    pub async fn queries_of_cluster(&self, principal: &Principal) -> Vec<QuerySummary> {
        let request = Request::new(principal, 0);
        let mut queries = self.listing(&request).queries;
        if let Some(others) = self.query_others::<Listing>(LIST, &request).await {
            let own = self.peers().and_then(|peers| peers.own);
            queries.iter_mut().for_each(|query| query.node = own.map(|own| own.0));
            for (node, listing) in others {
                queries.extend(
                    listing.queries.into_iter().map(|query| QuerySummary { node: Some(node), ..query }),
                );
            }
            queries.sort_by_key(|query| std::cmp::Reverse(query.elapsed_ms));
        }
        queries
    }

    /// Stops a query on whichever node it runs; returns false if none with this id runs that `principal` may stop.
    pub async fn cancel_in_cluster(&self, id: QueryId, principal: &Principal) -> bool {
        let request = Request::new(principal, id.number());
        self.cancel_for(&request)
            || self
                .query_others(CANCEL, &request)
                .await
                .into_iter()
                .flatten()
                .any(|(_, is_stopped)| is_stopped)
    }

    pub(crate) fn listing(&self, request: &Request) -> Listing {
        let (principal, all) = (request.principal(), self.queries().list());
        Listing {
            queries: all
                .iter()
                .filter(|query| is_visible_to(query, &principal))
                .map(|query| query.as_ref().into())
                .collect(),
        }
    }

    pub(crate) fn cancel_for(&self, request: &Request) -> bool {
        self.queries().cancel(QueryId::from_number(request.query), &request.principal())
    }

    /// Returns the responses of the other nodes; `None` if there are no others.
    async fn query_others<A: Message + Default + 'static>(
        &self,
        method: &'static str,
        request: &Request,
    ) -> Option<Vec<(u64, A)>> {
        let peers = self.peers()?;
        let status = peers.status().await?;
        let others: Vec<_> = status.nodes.iter().filter(|node| Some(node.id) != peers.own).collect();
        let requested = others
            .iter()
            .filter(|node| node.live)
            .map(|node| (node.id.0, peers.channel(&node.address), request.clone()));
        let answers = requested.map(|(node, channel, request)| async move {
            let call = async {
                let (mut client, method) =
                    (protocol::client(channel).await?, PathAndQuery::from_static(method));
                client.unary(tonic::Request::new(request), method, ProstCodec::default()).await
            };
            Some((node, tokio::time::timeout(RESPONSE_TIMEOUT, call).await.ok()?.ok()?.into_inner()))
        });
        let answers = join_all(answers.collect::<Vec<_>>()).await;
        (!others.is_empty()).then(|| answers.into_iter().flatten().collect())
    }
}

impl Node {
    /// Returns the work of this node on queries that run on several.
    pub fn distribution_counts(&self) -> DistributionCounts {
        let of = |peers: &Arc<Peers>| DistributionCounts {
            coordinated: peers.coordinated.load(Ordering::Relaxed),
            restarted: peers.restarted.load(Ordering::Relaxed),
            working: peers.runs.lock().len(),
            memory: 0,
        };
        DistributionCounts {
            memory: self.executor().memory_held(),
            ..self.peers().map(of).unwrap_or_default()
        }
    }
}
