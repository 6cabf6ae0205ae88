//! A local client: a process that sends its requests to the owner of the directory.

use std::{
    path::Path,
    sync::{Arc, Weak},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::shared::SharedDirectory;
use crate::{
    client::Client,
    config::Config,
    data_directory::socket::SocketPath,
    error::StorageError,
    network::{AddressBook, CallError, Identity, Lane, NetworkOptions, TcpTransport, Transport},
    node::NodeIdentity,
    range::NodeId,
    rpc::Peer,
    runtime::{Threads, Timers},
};

/// The longest pause before the next owner is looked for, once one is gone.
const BACKOFF_MAX: Duration = Duration::from_millis(100);

/// The connection to the owner of a directory.
pub(super) struct LocalClient {
    client: Arc<Client>,
    threads: Threads,
    /// The path to the socket, which is valid as long as this value lives.
    _socket_path: SocketPath,
}

impl LocalClient {
    pub(super) fn new(
        directory: &Arc<SharedDirectory>,
        path: &Path,
        config: &Config,
    ) -> Result<Self, StorageError> {
        let identity = NodeIdentity::read(path, config.disk.as_ref())?;
        let identity =
            identity.ok_or_else(|| StorageError::corrupt(path.join("NODE"), 0, "the file is missing"))?;
        let socket_path =
            SocketPath::to(path).map_err(|error| StorageError::io("connect to", path, error))?;
        let threads = Threads::start("storage")?;
        let book = AddressBook::new();
        book.set(identity.node, &format!("unix:{}", socket_path.socket().display()));
        let options = NetworkOptions { backoff_max: BACKOFF_MAX, ..NetworkOptions::from_config(config) };
        let stranger = Identity::new(NodeId(0), identity.cluster);
        let socket = TcpTransport::new(book, stranger, options, threads.handle());
        let transport = OwnerTransport { socket, owner: identity.node, directory: Arc::downgrade(directory) };
        let client = Client::new(None, Arc::new(transport), Vec::new(), config.clone());
        client.suppose_all_at(identity.node);
        Ok(Self { client: Arc::new(client), threads, _socket_path: socket_path })
    }

    pub(super) fn client(&self) -> (Arc<Client>, Timers) {
        (Arc::clone(&self.client), self.threads.timers())
    }
}

/// Calls the owner by its socket, whichever process that is, and other nodes of its cluster by address.
struct OwnerTransport {
    socket: TcpTransport,
    /// The node that the directory belongs to.
    owner: NodeId,
    directory: Weak<SharedDirectory>,
}

impl Transport for OwnerTransport {
    fn call(
        &self,
        to: NodeId,
        lane: Lane,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        let reply = self.socket.call(to, lane, request, timeout);
        if to != self.owner {
            return reply;
        }
        let directory = self.directory.clone();
        Box::pin(async move {
            let reply = reply.await;
            if matches!(reply, Err(CallError::Unreachable { .. }))
                && let Some(directory) = directory.upgrade()
            {
                // The caller tries again: by then this process may be the one that responds.
                directory.find_owner().await;
            }
            reply
        })
    }

    fn call_address(
        &self,
        address: &str,
        lane: Lane,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        self.socket.call_address(address, lane, request, timeout)
    }

    fn peers(&self) -> Vec<Peer> {
        self.socket.peers()
    }

    fn learn(&self, peers: &[Peer]) {
        // The owner is called by its socket alone: its address may be behind a firewall, or gone.
        let others: Vec<Peer> = peers.iter().filter(|peer| peer.node != self.owner).cloned().collect();
        self.socket.learn(&others);
    }
}
