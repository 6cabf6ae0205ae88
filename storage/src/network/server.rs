//! The server: accepts connections and has their requests handled.

mod driver;
mod outbox;
mod service;
mod socket;

use std::future::Future;
use std::io;
use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _};
use tokio::net::{TcpListener, UnixListener};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tonic::transport;
use tracing::warn;

use super::connector::HTTP2_FRAME_BYTES;
use super::{ExtensionSlot, Handler, Identity, NetworkOptions};
use service::Service;
use socket::{Arrival, Listener, Socket};

/// Streams of one HTTP/2 connection; the store opens one, and its extension some for each query.
const STREAMS_MAX: u32 = 4096;

/// Returns the number of files and connections that this process may have open.
pub fn open_files_max() -> usize {
    let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX)
}

/// The stage of stopping a server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// Stopping has not begun.
    #[default]
    Serving,
    /// No new requests; those that are being handled are completed.
    Finishing,
    /// Connections break.
    Ended,
}

/// A server that listens and does not serve yet.
pub(crate) struct Server {
    listener: Listener,
    handler: Arc<dyn Handler>,
    identity: Arc<Identity>,
    options: Arc<NetworkOptions>,
    extension: ExtensionSlot,
}

impl Server {
    /// Returns a server on a socket that listens already; to be called within a runtime.
    pub(crate) fn new(
        listener: std::net::TcpListener,
        handler: Arc<dyn Handler>,
        identity: Arc<Identity>,
        options: NetworkOptions,
    ) -> io::Result<Self> {
        listener.set_nonblocking(true)?;
        let listener = Listener::Tcp(TcpListener::from_std(listener)?);
        Ok(Self { listener, handler, identity, options: Arc::new(options), extension: Arc::default() })
    }

    /// As [`Server::new`], on a Unix socket of this machine.
    pub(crate) fn local(
        listener: std::os::unix::net::UnixListener,
        handler: Arc<dyn Handler>,
        identity: Arc<Identity>,
        options: NetworkOptions,
    ) -> io::Result<Self> {
        listener.set_nonblocking(true)?;
        let listener = Listener::Unix(UnixListener::from_std(listener)?);
        Ok(Self { listener, handler, identity, options: Arc::new(options), extension: Arc::default() })
    }

    /// Has the extension, once there is one, serve all other methods.
    pub(crate) fn with_extension(self, extension: ExtensionSlot) -> Self {
        Self { extension, ..self }
    }

    /// Listens at "host:port"; with port 0, at one that is free.
    #[cfg(test)]
    pub(crate) async fn bind(
        address: &str,
        handler: Arc<dyn Handler>,
        identity: Arc<Identity>,
        options: NetworkOptions,
    ) -> io::Result<Self> {
        let listener = Listener::Tcp(TcpListener::bind(address).await?);
        Ok(Self { listener, handler, identity, options: Arc::new(options), extension: Arc::default() })
    }

    /// Returns the address at which the server listens.
    #[cfg(test)]
    pub(crate) fn local_address(&self) -> io::Result<std::net::SocketAddr> {
        match &self.listener {
            Listener::Tcp(listener) => listener.local_addr(),
            Listener::Unix(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    /// Serves until `shutdown`, then completes the requests that are being handled, for at most
    /// [`shutdown_grace`](NetworkOptions::shutdown_grace).
    ///
    /// If the future is dropped before that, all connections break.
    pub(crate) async fn serve(self, shutdown: impl Future<Output = ()>) -> Result<(), transport::Error> {
        let options = self.options.clone();
        let (stage, stage_seen) = watch::channel(Stage::Serving);
        let stage = EndOnDrop(stage);
        let service = Service {
            handler: self.handler,
            identity: self.identity,
            options: options.clone(),
            stage: stage_seen.clone(),
            extension: self.extension,
        };
        // Connections must leave files for the store.
        let share = if matches!(self.listener, Listener::Tcp(_)) { 4 } else { 8 };
        let connections = Arc::new(Semaphore::new(options.connections_max.min(open_files_max() / share)));
        let arrivals = stream::unfold(self.listener, move |listener| {
            let connections = connections.clone();
            async move { Some((accept(&listener, connections).await, listener)) }
        });
        // A peer that is slow in its handshake holds up no other.
        let incoming = arrivals
            .map(|arrival| admit(arrival, Arc::clone(&options), stage_seen.clone()))
            .buffer_unordered(options.connections_max)
            .filter_map(std::future::ready);
        let stopping = async {
            shutdown.await;
            stage.0.send_replace(Stage::Finishing);
        };
        let serving = transport::Server::builder()
            .http2_keepalive_interval(Some(options.keepalive_interval))
            .http2_keepalive_timeout(Some(options.keepalive_timeout))
            .initial_stream_window_size(options.window_bytes)
            .initial_connection_window_size(options.window_bytes)
            .max_frame_size(HTTP2_FRAME_BYTES)
            .max_concurrent_streams(STREAMS_MAX)
            .serve_with_incoming_shutdown(service, incoming, stopping);
        let mut finishing = stage.0.subscribe();
        let too_late = async {
            // Waiting fails only without the sender, which outlives this future.
            let _ = finishing.wait_for(|stage| *stage >= Stage::Finishing).await;
            tokio::time::sleep(options.shutdown_grace).await;
        };
        tokio::select! {
            served = serving => served,
            () = too_late => {
                warn!(grace = ?options.shutdown_grace, "connections are broken: requests took too long");
                Ok(())
            }
        }
    }
}

/// Breaks the connections when serving ends, in whatever way: tonic lets their tasks run on.
struct EndOnDrop(watch::Sender<Stage>);

impl Drop for EndOnDrop {
    fn drop(&mut self) {
        self.0.send_replace(Stage::Ended);
    }
}

type Accepted = io::Result<(Arrival, OwnedSemaphorePermit)>;

async fn accept(listener: &Listener, connections: Arc<Semaphore>) -> Accepted {
    let permit = connections.acquire_owned().await.map_err(io::Error::other)?;
    match listener.accept().await {
        Ok(arrival) => Ok((arrival, permit)),
        Err(error) => {
            warn!(%error, "no connection was accepted");
            // File descriptors may have run out: after an error the server accepts again at once.
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
            Err(error)
        }
    }
}

/// Returns the socket of a peer that may connect.
async fn admit(
    accepted: Accepted,
    options: Arc<NetworkOptions>,
    stage: watch::Receiver<Stage>,
) -> Option<io::Result<Socket>> {
    let (arrival, permit) = accepted.ok()?;
    let admitted = tokio::time::timeout(options.connect_timeout, arrival.admit(options.tls.as_ref())).await;
    let admitted = admitted.unwrap_or_else(|late| Err(late.into()));
    let stream = admitted.inspect_err(|error| warn!(%error, "a connection was refused")).ok()?;
    Some(Ok(Socket::new(stream, permit, stage)))
}
