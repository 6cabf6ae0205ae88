//! A connection that breaks when the server has ended, and counts among its connections until then.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::future::{BoxFuture, FutureExt};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};
use tokio::sync::{OwnedSemaphorePermit, watch};
use tonic::transport::server::Connected;

use super::Stage;
use crate::network::{ClusterTls, Stream};

/// The socket at which connections arrive.
#[derive(Debug)]
pub(super) enum Listener {
    /// Connections from any machine.
    Tcp(TcpListener),
    /// Connections from this machine.
    Unix(UnixListener),
}

/// A connection whose peer is not checked yet.
pub(super) enum Arrival {
    Tcp(TcpStream),
    Unix(UnixStream),
}

impl Listener {
    /// Waits for a connection.
    pub(super) async fn accept(&self) -> io::Result<Arrival> {
        match self {
            Self::Tcp(listener) => Ok(Arrival::Tcp(listener.accept().await?.0)),
            Self::Unix(listener) => Ok(Arrival::Unix(listener.accept().await?.0)),
        }
    }
}

impl Arrival {
    /// Returns the connection if its peer may use it.
    pub(super) async fn admit(self, tls: Option<&ClusterTls>) -> io::Result<Box<dyn Stream>> {
        match self {
            Self::Tcp(stream) => {
                stream.set_nodelay(true)?;
                match tls {
                    Some(tls) => tls.accept(stream).await,
                    None => Ok(Box::new(stream)),
                }
            }
            // For a moment, before its permissions were set, the socket was open to other users.
            Self::Unix(stream) => match stream.peer_cred()?.uid() {
                user if user == 0 || user == rustix::process::geteuid().as_raw() => Ok(Box::new(stream)),
                _ => Err(io::ErrorKind::PermissionDenied.into()),
            },
        }
    }
}

/// An accepted connection.
pub(super) struct Socket {
    stream: Box<dyn Stream>,
    ended: BoxFuture<'static, ()>,
    _permit: OwnedSemaphorePermit,
}

impl Socket {
    /// A connection that breaks once the stage is [`Stage::Ended`].
    pub(super) fn new(
        stream: Box<dyn Stream>,
        permit: OwnedSemaphorePermit,
        mut stage: watch::Receiver<Stage>,
    ) -> Self {
        let ended = async move {
            // An error means that the sender is gone, and with it the server.
            let _ = stage.wait_for(|stage| *stage == Stage::Ended).await;
        };
        Self { stream, ended: ended.boxed(), _permit: permit }
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // Every connection is always being read, so that it is enough to check for the end here, and only
        // when there is nothing to read.
        match Pin::new(&mut self.stream).poll_read(context, buffer) {
            Poll::Pending if self.ended.poll_unpin(context).is_ready() => {
                self.ended = std::future::ready(()).boxed();
                Poll::Ready(Err(io::Error::new(io::ErrorKind::ConnectionAborted, "the server has ended")))
            }
            other => other,
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl Connected for Socket {
    type ConnectInfo = ();

    fn connect_info(&self) {}
}
