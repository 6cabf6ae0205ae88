//! The network between nodes, and from clients to nodes: opaque requests and their responses.
//!
//! ```text
//! call ─► link (one per node and lane) ─► frames of packed requests ─► driver ─► Handler::handle
//!   ◄─────────── calls, by number ◄────── frames of packed replies ◄── outbox ◄──────┘
//! ```
//! A frame is one message of one bidirectional gRPC stream; messages that wait while one is being sent make
//! up the next, so that under load many requests share the cost of a system call.

mod address_book;
mod call_error;
mod calls;
mod client;
mod connection;
mod connector;
mod extension;
mod frame;
mod greeting;
mod link;
#[cfg(all(test, not(simulation)))]
mod mock;
mod options;
mod outgoing;
mod server;
#[cfg(test)]
mod tests;
mod tls;

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;

pub(crate) use address_book::AddressBook;
pub(crate) use call_error::CallError;
pub(crate) use client::TcpTransport;
pub use extension::Extension;
pub(crate) use extension::{ExtensionSlot, channel};
#[cfg(all(test, simulation))]
pub(crate) use greeting::Greeting;
#[cfg(all(test, not(simulation)))]
pub(crate) use mock::MockTransport;
pub(crate) use options::{Identity, NetworkOptions};
pub(crate) use server::Server;
pub use server::open_files_max;
pub use tls::ClusterTls;
use tokio::io::{AsyncRead, AsyncWrite};

use crate::{range::NodeId, rpc::Peer};

/// The one method of the one service, as gRPC names it.
const SERVICE_PATH: &str = "/genomdb.storage.Peer/Exchange";

/// A connection: TCP with or without TLS, or a socket in the directory.
trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// The kind of a request; each lane of a peer has its own connection, so that none waits for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub(crate) enum Lane {
    /// Votes, heartbeats and short entries of all groups: small, and late is as bad as lost.
    Raft = 0,
    /// Chunks of snapshots and long entries: large, and may wait.
    Snapshot = 1,
    /// Reads and proposals of clients, and all other requests between nodes.
    Client = 2,
}

/// Carries requests to nodes; the real one is over TCP, the one of the simulation is seeded.
pub(crate) trait Transport: Send + Sync + 'static {
    /// Sends `request` to a node and waits for its response, at most `timeout`.
    ///
    /// The request is queued by the call itself, not by the first poll of the future: requests of one
    /// caller to one node and lane arrive in the order of the calls while the connection lives.
    /// Nothing is sent twice; whether an error leaves the request undelivered is shown by
    /// [`CallError::maybe_sent`].
    fn call(
        &self,
        to: NodeId,
        lane: Lane,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>>;

    /// As [`Transport::call`], to an address whose node is not known yet: a seed.
    fn call_address(
        &self,
        address: &str,
        lane: Lane,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>>;

    /// The nodes whose addresses are known.
    fn peers(&self) -> Vec<Peer>;

    /// Learns the addresses of nodes.
    fn learn(&self, peers: &[Peer]);

    /// Returns the identity with which connections begin, if they can lead to another cluster.
    fn identity(&self) -> Option<&Identity> {
        None
    }
}

/// The network of a node that is alone.
#[derive(Debug)]
pub(crate) struct NoTransport;

impl Transport for NoTransport {
    fn call(
        &self,
        to: NodeId,
        _: Lane,
        _: Bytes,
        _: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        Box::pin(std::future::ready(Err(CallError::UnknownNode(to))))
    }

    fn call_address(
        &self,
        address: &str,
        _: Lane,
        _: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        let error = CallError::TimedOut { address: address.to_owned(), timeout, maybe_sent: false };
        Box::pin(std::future::ready(Err(error)))
    }

    fn peers(&self) -> Vec<Peer> {
        Vec::new()
    }

    fn learn(&self, _: &[Peer]) {}
}

/// Handles requests.
pub(crate) trait Handler: Send + Sync + 'static {
    /// Handles one request.
    ///
    /// Called in order of arrival within a connection, and the future is polled once before the next request
    /// is taken: what it queues before its first wait stays in order. From then on the futures run side by
    /// side. A future is dropped when its connection ends, so that work that must not stop half way belongs
    /// in a task of the handler's own.
    fn handle(&self, lane: Lane, request: Bytes) -> BoxFuture<'static, Bytes>;
}
