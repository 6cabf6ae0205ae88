//! A guest: a process that asks the one that has the folder open.

use std::{
    path::Path,
    sync::{Arc, Weak},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::shared::SharedFolder;
use crate::{
    client::Client,
    config::Config,
    data_folder::socket::Way,
    error::StorageError,
    network::{AddressBook, CallError, Identity, Lane, NetworkOptions, TcpTransport, Transport},
    node::NodeIdentity,
    range::NodeId,
    rpc::Peer,
    runtime::{Threads, Timers},
};

/// The longest pause before the next holder is looked for, once one is gone.
const BACKOFF_MAX: Duration = Duration::from_millis(100);

/// The way to the holder of a folder.
pub(super) struct Guest {
    client: Arc<Client>,
    threads: Threads,
    /// The path to the socket, which is valid as long as this value lives.
    _way: Way,
}

impl Guest {
    pub(super) fn new(
        folder: &Arc<SharedFolder>,
        path: &Path,
        config: &Config,
    ) -> Result<Self, StorageError> {
        let identity = NodeIdentity::read(path, config.disk.as_ref())?;
        let identity =
            identity.ok_or_else(|| StorageError::corrupt(path.join("NODE"), 0, "the file is missing"))?;
        let way = Way::to(path).map_err(|error| StorageError::io("connect to", path, error))?;
        let threads = Threads::start("storage")?;
        let book = AddressBook::new();
        book.set(identity.node, &format!("unix:{}", way.socket().display()));
        let options = NetworkOptions { backoff_max: BACKOFF_MAX, ..NetworkOptions::of(config) };
        let stranger = Identity::new(NodeId(0), identity.cluster);
        let socket = TcpTransport::new(book, stranger, options, threads.handle());
        let transport = HolderTransport { socket, holder: identity.node, folder: Arc::downgrade(folder) };
        let client = Client::new(None, Arc::new(transport), Vec::new(), config.clone());
        client.suppose_all_at(identity.node);
        Ok(Self { client: Arc::new(client), threads, _way: way })
    }

    pub(super) fn client(&self) -> (Arc<Client>, Timers) {
        (Arc::clone(&self.client), self.threads.timers())
    }
}

/// Calls the holder by its socket, whichever process that is, and other nodes of its cluster by address.
struct HolderTransport {
    socket: TcpTransport,
    /// The node that the folder belongs to.
    holder: NodeId,
    folder: Weak<SharedFolder>,
}

impl Transport for HolderTransport {
    fn call(
        &self,
        to: NodeId,
        lane: Lane,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        let answer = self.socket.call(to, lane, request, timeout);
        if to != self.holder {
            return answer;
        }
        let folder = self.folder.clone();
        Box::pin(async move {
            let answer = answer.await;
            if matches!(answer, Err(CallError::Unreachable { .. }))
                && let Some(folder) = folder.upgrade()
            {
                // The caller tries again: by then this process may be the one that answers.
                folder.look_for_holder().await;
            }
            answer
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
        // The holder is called by its socket alone: its address may be behind a firewall, or gone.
        let others: Vec<Peer> = peers.iter().filter(|peer| peer.node != self.holder).cloned().collect();
        self.socket.learn(&others);
    }
}
