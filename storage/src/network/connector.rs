//! Opens the connections of a gRPC channel: over TCP, with TLS if there are certificates, or to a socket of this machine.

use std::{
    io,
    sync::Arc,
    task::{Context, Poll},
};

use futures_util::future::BoxFuture;
use hyper_util::rt::TokioIo;
use tokio::net::{TcpStream, UnixStream};
use tonic::{
    codegen::{Service, http::Uri},
    transport::Endpoint,
};

use super::{ClusterTls, NetworkOptions, Stream};

/// DATA frames of HTTP/2 are cut at this; a few large ones cost less than many of 16 KiB.
pub(super) const HTTP2_FRAME_BYTES: u32 = 256 << 10;

/// The way to one address: "host:port", or "unix:path".
#[derive(Clone)]
pub(super) struct Connector {
    address: Arc<str>,
    tls: Option<ClusterTls>,
}

/// Returns the settings of a channel to an address, and its connector.
pub(super) fn endpoint(address: Arc<str>, options: &NetworkOptions) -> (Endpoint, Connector) {
    let endpoint = Endpoint::from_static("http://genomdb-cluster")
        .http2_keep_alive_interval(options.keepalive_interval)
        .keep_alive_timeout(options.keepalive_timeout)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(options.window_bytes)
        .initial_connection_window_size(options.window_bytes)
        .max_frame_size(HTTP2_FRAME_BYTES);
    (endpoint, Connector { address, tls: options.tls.clone() })
}

impl Connector {
    async fn connect(self) -> io::Result<Box<dyn Stream>> {
        if let Some(path) = self.address.strip_prefix("unix:") {
            return Ok(Box::new(UnixStream::connect(path.strip_prefix("//").unwrap_or(path)).await?));
        }
        let plain = async || {
            let stream = TcpStream::connect(&*self.address).await?;
            stream.set_nodelay(true).map(|()| stream)
        };
        if let Some(tls) = &self.tls
            && let Some(stream) = tls.connect(plain().await?).await?
        {
            return Ok(stream);
        }
        Ok(Box::new(plain().await?))
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Box<dyn Stream>>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let connecting = self.clone().connect();
        Box::pin(async { connecting.await.map(TokioIo::new) })
    }
}
