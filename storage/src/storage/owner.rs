//! The owner: the process that has a shared directory open, and serves the others.

use std::{
    path::Path,
    sync::{Arc, Weak},
};

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::embedded::Embedded;
use crate::{
    config::Config,
    data_directory::{DataDirectory, socket::OwnerSocket},
    error::StorageError,
    network::{Handler, Identity, Lane, NetworkOptions, Server},
    node::{NodeHandler, NodeIdentity},
    rpc::{Failure, encode_result},
    runtime::Threads,
};

/// A directory of this process, and the threads that serve clients.
pub(super) struct Owner {
    embedded: Arc<Embedded>,
    /// None where clients cannot connect: not every file system has sockets.
    clients: Option<Threads>,
}

impl Owner {
    /// Opens a directory, and lets clients in when its log is applied.
    pub(super) fn open(path: &Path, config: &Config) -> Result<Self, StorageError> {
        let mut directory = DataDirectory::open(path, config.disk.as_ref())?;
        let owner_socket = directory.owner_socket();
        let (embedded, is_replayed) = Embedded::within(directory, config.clone())?;
        let embedded = Arc::new(embedded);
        if is_replayed && let Err(error) = embedded.checkpoint() {
            tracing::warn!(%error, "what a crash left in the log stays there");
        }
        let clients = serve_clients(&embedded, &owner_socket, path, config);
        let clients =
            clients.inspect_err(|error| tracing::debug!(%error, "other processes cannot connect")).ok();
        Ok(Self { embedded, clients })
    }

    pub(super) const fn embedded(&self) -> &Arc<Embedded> {
        &self.embedded
    }

    /// Releases the directory; clients are served until then. Blocks.
    pub(super) fn close(&self) -> Result<(), StorageError> {
        let closed = self.embedded.close();
        if let Some(threads) = &self.clients {
            threads.stop();
        }
        closed
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        if let Err(error) = self.close() {
            tracing::warn!(%error, "the store was not closed cleanly; the log has what is missing");
        }
    }
}

fn serve_clients(
    embedded: &Arc<Embedded>,
    owner_socket: &OwnerSocket,
    path: &Path,
    config: &Config,
) -> Result<Threads, StorageError> {
    let identity = NodeIdentity::read(path, config.disk.as_ref())?;
    let identity =
        identity.ok_or_else(|| StorageError::corrupt(path.join("NODE"), 0, "the file is missing"))?;
    let threads = Threads::start("guests")?;
    let listener = owner_socket.open().map_err(|error| StorageError::io("listen in", path, error))?;
    let server = {
        let _entered = threads.handle().enter();
        let handler = Arc::new(LocalHandler(Arc::downgrade(embedded)));
        let identity = Identity::new(identity.node, identity.cluster);
        Server::local(listener, handler, identity, NetworkOptions::from_config(config))
    };
    let server = server.map_err(|error| StorageError::io("listen in", path, error))?;
    drop(threads.handle().spawn(async move {
        // The server ends with the threads.
        if let Err(error) = server.serve(std::future::pending()).await {
            tracing::warn!(%error, "local clients are no longer served");
        }
    }));
    Ok(threads)
}

/// Serves clients; the node begins to run with their first request.
struct LocalHandler(Weak<Embedded>);

impl Handler for LocalHandler {
    fn handle(&self, lane: Lane, request: Bytes) -> BoxFuture<'static, Bytes> {
        let embedded = self.0.upgrade();
        Box::pin(async move {
            let busy = |reason: String| encode_result(&Err(Failure::Busy(reason)));
            let Some(embedded) = embedded else { return busy("the directory is being closed".to_owned()) };
            match embedded.node().await {
                Ok(node) => NodeHandler(Arc::downgrade(&node)).handle(lane, request).await,
                Err(error) => busy(error.to_string()),
            }
        })
    }
}
