//! The activity of a connection: requests that are being served, and bytes that the client takes.

use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::{Duration, Instant},
};

use axum::body::{Body, Bytes, HttpBody};
use genomdb_engine::{Identity, Pool, Share};
use http_body::{Frame, SizeHint};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};

use super::limits::Limits;

/// The longest time that an unused connection may take to close.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The activity of a connection; clones share it.
#[derive(Clone, Debug)]
pub(super) struct Activity(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    /// The number of requests whose responses are not finished.
    requests: usize,
    /// Whether there was a request.
    asked: bool,
    /// The time of the last event: the beginning, the end of a response, or a write.
    since: Instant,
    /// The time since which the client has taken nothing of the bytes to be written.
    blocked: Option<Instant>,
    /// Whether a response has begun whose end is the end of the connection, and whether all of it was produced.
    unframed: Option<Progress>,
    /// The permit of the connection among those of the user of its latest request, with the id of that user.
    share: Option<(u64, Share)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    Partial,
    Complete,
}

/// The reason why a connection is to end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Late {
    /// The client sends no requests.
    Idle,
    /// The client does not read the response.
    Unread,
}

impl Activity {
    pub(super) fn new(now: Instant) -> Self {
        Self(Arc::new(Mutex::new(State {
            requests: 0,
            asked: false,
            since: now,
            blocked: None,
            unframed: None,
            share: None,
        })))
    }

    /// Returns when the connection has to end, and why; `None` while a request is being served. `closing`
    /// is the time when the server began to close it.
    pub(super) fn deadline(&self, limits: &Limits, closing: Option<Instant>) -> Option<(Instant, Late)> {
        let state = self.0.lock();
        let idle = match closing {
            Some(closing) => closing.max(state.since) + CLOSE_TIMEOUT,
            None if state.asked => state.since + limits.idle_timeout,
            None => state.since + limits.header_timeout,
        };
        match state.blocked {
            Some(blocked) => Some((blocked + limits.write_timeout, Late::Unread)),
            None => (state.requests == 0).then_some((idle, Late::Idle)),
        }
    }

    /// Returns whether the connection had requests, and has served them all.
    pub(super) fn is_spare(&self) -> bool {
        let state = self.0.lock();
        state.asked && state.requests == 0 && state.blocked.is_none()
    }

    /// Counts the connection as one of a user; returns false if that user has too many.
    pub(super) fn claim(&self, connections: &Pool, user: &Identity) -> bool {
        let share = &mut self.0.lock().share;
        if share.as_ref().is_none_or(|(id, _)| *id != user.id()) {
            *share = connections.take_one(user).map(|share| (user.id(), share));
        }
        share.is_some()
    }

    /// Counts a request until its [`ActiveRequest`] is dropped.
    pub(super) fn begin(&self) -> ActiveRequest {
        let mut state = self.0.lock();
        state.requests += 1;
        state.asked = true;
        ActiveRequest(self.clone())
    }

    fn wrote<T>(&self, written: &Poll<T>) {
        let mut state = self.0.lock();
        match written {
            Poll::Ready(_) => {
                state.since = Instant::now();
                state.blocked = None;
            }
            Poll::Pending => {
                state.blocked.get_or_insert_with(Instant::now);
            }
        }
    }
}

/// A request that is being served.
#[derive(Debug)]
pub(super) struct ActiveRequest(Activity);

impl ActiveRequest {
    pub(super) fn activity(&self) -> Activity {
        self.0.clone()
    }
}

impl Drop for ActiveRequest {
    fn drop(&mut self) {
        let mut state = self.0.0.lock();
        state.requests = state.requests.saturating_sub(1);
        state.since = Instant::now();
    }
}

/// The body of a response; the request counts until this is dropped.
pub(super) struct CountedBody {
    pub(super) body: Body,
    pub(super) active: ActiveRequest,
    /// Whether the end of the body is the end of the connection, as in HTTP/1.0.
    pub(super) ends_connection: bool,
}

impl HttpBody for CountedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = Pin::new(&mut self.body).poll_frame(context);
        if self.ends_connection {
            self.active.0.0.lock().unframed = Some(match &frame {
                Poll::Ready(None) => Progress::Complete,
                Poll::Ready(Some(Ok(frame))) if frame.is_trailers() || self.body.is_end_stream() => {
                    Progress::Complete
                }
                _ => Progress::Partial,
            });
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// A TCP connection whose writes are watched.
#[derive(Debug)]
pub(super) struct Watched {
    pub(super) stream: TcpStream,
    pub(super) activity: Activity,
    /// Whether closing the socket resets the connection.
    pub(super) resets: bool,
}

impl Watched {
    /// After an orderly close, a part of a response would look like the whole. So the socket is set to reset its connection,
    /// even if the process is killed, from before the first byte until the system has the last.
    fn guard(&mut self, is_flushed: bool) {
        let Some(progress) = self.activity.0.lock().unframed else { return };
        let resets = progress == Progress::Partial || !is_flushed;
        if std::mem::replace(&mut self.resets, resets) != resets {
            #[expect(deprecated, reason = "only a time above zero would block")]
            let _closed = self.stream.set_linger(resets.then_some(Duration::ZERO));
        }
    }
}

impl AsyncRead for Watched {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Watched {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.guard(false);
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.activity.wrote(&written);
        written
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.guard(false);
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, slices);
        self.activity.wrote(&written);
        written
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.guard(true);
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.guard(true);
        if self.resets {
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deadline_is_there_unless_something_is_being_answered() {
        let began = Instant::now();
        let limits = Limits::default();
        let activity = Activity::new(began);
        assert_eq!(activity.deadline(&limits, None), Some((began + limits.header_timeout, Late::Idle)));
        assert!(!activity.is_spare(), "it was asked nothing");
        let (first, second) = (activity.begin(), activity.begin());
        assert_eq!(activity.deadline(&limits, None), None);
        drop(first);
        assert_eq!(activity.deadline(&limits, None), None);
        drop(second);
        let (deadline, late) = activity.deadline(&limits, None).unwrap();
        assert!(late == Late::Idle && deadline >= began + limits.idle_timeout && activity.is_spare());
        let active = activity.begin();
        activity.wrote(&Poll::<()>::Pending);
        let (deadline, late) = activity.deadline(&limits, None).unwrap();
        assert!(late == Late::Unread && deadline > Instant::now() + limits.write_timeout / 2);
        // The timeout begins with the first write that waits.
        activity.wrote(&Poll::<()>::Pending);
        assert_eq!(activity.deadline(&limits, None), Some((deadline, Late::Unread)));
        activity.wrote(&Poll::Ready(()));
        assert_eq!(activity.deadline(&limits, None), None);
        drop(active);
    }
}
