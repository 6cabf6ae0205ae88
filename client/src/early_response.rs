//! The sending side of a connection whose server may respond before the request has ended.

use std::{
    io::{ErrorKind, Result},
    pin::Pin,
    task::{Context, Poll},
};

use tokio::io::AsyncWrite;

/// A writer that stalls where its peer has closed the connection. The reading side then gets the reason for a refused
/// upload, or the end of the connection; an error of the writer would hide that reason.
pub(crate) struct StallWhenClosed<W>(pub(crate) W);

fn unless_closed<T>(written: Poll<Result<T>>) -> Poll<Result<T>> {
    match written {
        Poll::Ready(Err(error))
            if matches!(error.kind(), ErrorKind::BrokenPipe | ErrorKind::ConnectionReset) =>
        {
            Poll::Pending
        }
        other => other,
    }
}

impl<W: AsyncWrite + Unpin> AsyncWrite for StallWhenClosed<W> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<Result<usize>> {
        unless_closed(Pin::new(&mut self.0).poll_write(context, bytes))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<()>> {
        unless_closed(Pin::new(&mut self.0).poll_flush(context))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }
}
