//! A running query in the form that other nodes get.

use prost::Message;

use super::protocol::Request;
use crate::{Principal, Role, RunningQuery, runtime::milliseconds};

/// A running query, as other nodes see it.
#[derive(Clone, PartialEq, Eq, Message)]
#[non_exhaustive]
pub struct QuerySummary {
    /// The number of its [`QueryId`](crate::QueryId).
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
    pub(crate) fn new(principal: &Principal, query: u64) -> Self {
        Self { user: principal.name.to_string(), is_admin: principal.role == Role::Admin, query }
    }

    pub(crate) fn principal(&self) -> Principal {
        Principal {
            name: self.user.as_str().into(),
            role: if self.is_admin { Role::Admin } else { Role::Reader },
        }
    }
}
