//! The running queries of the whole cluster.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use futures::future::join_all;
use prost::Message;
use tonic::codegen::http::uri::PathAndQuery;
use tonic_prost::ProstCodec;

use super::{
    DistributionCounts, Peers,
    protocol::{self, CANCEL, LIST, Listing, Request},
};
use crate::{Node, Principal, QueryId, Role, RunningQuery, is_of, milliseconds};

/// The longest wait for a node; the queries of one that is silent are left out.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// A running query, as other nodes see it.
#[derive(Clone, PartialEq, Eq, Message)]
#[non_exhaustive]
pub struct QuerySummary {
    /// The number of its [`QueryId`].
    #[prost(uint64, tag = "1")]
    pub id: u64,
    /// The node that coordinates the query; `None` without other nodes, or outside a node.
    #[prost(uint64, optional, tag = "2")]
    pub node: Option<u64>,
    /// The name of its user.
    #[prost(string, tag = "3")]
    pub user: String,
    /// Its text.
    #[prost(string, tag = "4")]
    pub text: String,
    /// The name of its state.
    #[prost(string, tag = "5")]
    pub state: String,
    /// The name of its priority.
    #[prost(string, tag = "6")]
    pub priority: String,
    /// Its start, in milliseconds since 1970.
    #[prost(uint64, tag = "7")]
    pub began_ms: u64,
    /// The time since then.
    #[prost(uint64, tag = "8")]
    pub elapsed_ms: u64,
    /// The part of that time which it waited for its turn.
    #[prost(uint64, tag = "9")]
    pub queued_ms: u64,
    /// The rows that it has returned.
    #[prost(uint64, tag = "10")]
    pub rows: u64,
    /// The rows that it has read, on all nodes.
    #[prost(uint64, tag = "11")]
    pub rows_read: u64,
    /// The bytes that it has read.
    #[prost(uint64, tag = "12")]
    pub bytes_read: u64,
    /// The blocks that it has read.
    #[prost(uint64, tag = "13")]
    pub blocks_read: u64,
    /// The blocks that it skips.
    #[prost(uint64, tag = "14")]
    pub blocks_pruned: u64,
    /// The memory that it holds, on all nodes.
    #[prost(uint64, tag = "15")]
    pub memory_bytes: u64,
}

impl From<&RunningQuery> for QuerySummary {
    fn from(query: &RunningQuery) -> Self {
        let used = query.used();
        Self {
            id: query.id.number(),
            node: None,
            user: query.principal.name.to_string(),
            text: query.text.to_string(),
            state: query.state().name().to_owned(),
            priority: query.priority().to_string(),
            began_ms: milliseconds::since_1970(query.began),
            elapsed_ms: milliseconds::of(query.elapsed()),
            queued_ms: milliseconds::of(query.queued()),
            rows: query.rows(),
            rows_read: used.rows_read,
            bytes_read: used.bytes_read,
            blocks_read: used.blocks_read,
            blocks_pruned: used.blocks_pruned(),
            memory_bytes: used.memory,
        }
    }
}

impl Request {
    fn new(principal: &Principal, query: u64) -> Self {
        Self { user: principal.name.to_string(), is_admin: principal.role == Role::Admin, query }
    }

    fn principal(&self) -> Principal {
        Principal {
            name: self.user.as_str().into(),
            role: if self.is_admin { Role::Admin } else { Role::Reader },
        }
    }
}

impl Node {
    /// Returns the running queries of all nodes that `principal` may see, the oldest first.
    pub async fn queries_of_cluster(&self, principal: &Principal) -> Vec<QuerySummary> {
        let request = Request::new(principal, 0);
        let mut queries = self.listing(&request).queries;
        if let Some(others) = self.ask_others::<Listing>(LIST, &request).await {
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
            || self.ask_others(CANCEL, &request).await.into_iter().flatten().any(|(_, is_stopped)| is_stopped)
    }

    pub(super) fn listing(&self, request: &Request) -> Listing {
        let (principal, all) = (request.principal(), self.queries().list());
        Listing {
            queries: all
                .iter()
                .filter(|query| is_of(query, &principal))
                .map(|query| query.as_ref().into())
                .collect(),
        }
    }

    pub(super) fn cancel_for(&self, request: &Request) -> bool {
        self.queries().cancel(QueryId::from_number(request.query), &request.principal())
    }

    /// Returns the answers of the other nodes; `None` if there are no others.
    async fn ask_others<A: Message + Default + 'static>(
        &self,
        method: &'static str,
        request: &Request,
    ) -> Option<Vec<(u64, A)>> {
        let peers = self.peers()?;
        let status = peers.status().await?;
        let others: Vec<_> = status.nodes.iter().filter(|node| Some(node.id) != peers.own).collect();
        let asked = others
            .iter()
            .filter(|node| node.live)
            .map(|node| (node.id.0, peers.channel(&node.address), request.clone()));
        let answers = asked.map(|(node, channel, request)| async move {
            let call = async {
                let (mut client, method) =
                    (protocol::client(channel).await?, PathAndQuery::from_static(method));
                client.unary(tonic::Request::new(request), method, ProstCodec::default()).await
            };
            Some((node, tokio::time::timeout(ANSWER_WITHIN, call).await.ok()?.ok()?.into_inner()))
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
