//! Drives the requests of one connection: they begin in order of arrival, and finish in any.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::{FuturesUnordered, StreamExt};
use tonic::{Status, Streaming};

use super::outbox::Outbox;
use crate::network::frame::{Kind, Message, Messages};
use crate::network::{Handler, Lane, NetworkOptions};

/// Requests begun in one go before other tasks of the runtime have their turn.
const BEGIN_AT_ONCE: usize = 256;

/// The requests of one connection.
pub(super) struct Driver {
    pub(super) handler: Arc<dyn Handler>,
    pub(super) lane: Lane,
    pub(super) options: Arc<NetworkOptions>,
    /// The stream of requests; none once it has ended.
    pub(super) inbound: Option<Streaming<Messages>>,
    /// Ready when the server accepts no more requests.
    pub(super) finishing: BoxFuture<'static, ()>,
    pub(super) outbox: Arc<Outbox>,
    /// The requests of the last frame that have not begun.
    pub(super) frame: Messages,
    pub(super) running: FuturesUnordered<Running>,
    pub(super) running_bytes: usize,
}

/// A request that is being handled.
pub(super) struct Running {
    call: u64,
    request_bytes: usize,
    response: BoxFuture<'static, Bytes>,
}

/// A response, and the size of its request.
pub(super) struct Handled {
    call: u64,
    request_bytes: usize,
    response: Bytes,
}

impl Future for Running {
    type Output = Handled;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Handled> {
        let response = std::task::ready!(self.response.poll_unpin(context));
        Poll::Ready(Handled { call: self.call, request_bytes: self.request_bytes, response })
    }
}

/// The reason for which no more requests were begun.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Begun {
    /// No request can begin; the driver is woken when one can.
    All,
    /// As many requests are handled at once as may be.
    Full,
    /// Other tasks should have their turn.
    Enough,
}

impl Future for Driver {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let this = &mut *self;
        if this.inbound.is_some() && this.finishing.poll_unpin(context).is_ready() {
            this.inbound = None;
        }
        let mut responses = Vec::new();
        this.finish(context, &mut responses);
        let begun = this.begin(context, &mut responses);
        // Requests that have just begun must be polled by their set, which then wakes the driver for them.
        this.finish(context, &mut responses);
        if !responses.is_empty() {
            this.outbox.push(responses.into_iter());
        }
        if this.inbound.is_none() && this.frame.is_empty() && this.running.is_empty() {
            this.outbox.end(Ok(()));
            return Poll::Ready(());
        }
        if begun == Begun::Enough || begun == Begun::Full && !this.is_full() {
            context.waker().wake_by_ref();
        }
        Poll::Pending
    }
}

impl Driver {
    fn finish(&mut self, context: &mut Context<'_>, responses: &mut Vec<Message>) {
        while let Poll::Ready(Some(handled)) = self.running.poll_next_unpin(context) {
            self.running_bytes -= handled.request_bytes;
            responses.push(self.response(handled));
        }
    }

    fn is_full(&self) -> bool {
        self.running.len() >= self.options.requests_in_flight_max
            || self.running_bytes >= self.options.requests_in_flight_bytes_max
    }

    /// Begins requests that have arrived, within the bounds.
    fn begin(&mut self, context: &mut Context<'_>, responses: &mut Vec<Message>) -> Begun {
        let (count, bytes) = (self.options.requests_in_flight_max, self.options.requests_in_flight_bytes_max);
        if !self.outbox.has_room(count, bytes, context.waker()) {
            return Begun::All;
        }
        for _ in 0..BEGIN_AT_ONCE {
            if self.is_full() {
                return Begun::Full;
            }
            match self.next(context) {
                Poll::Ready(Ok(Some(request))) => self.handle(request, context, responses),
                Poll::Ready(Ok(None)) | Poll::Pending => return Begun::All,
                Poll::Ready(Err(status)) => {
                    // The connection is broken, so that no responses are needed.
                    self.inbound = None;
                    self.frame = Messages::default();
                    self.running.clear();
                    self.running_bytes = 0;
                    self.outbox.end(Err(status));
                    return Begun::All;
                }
            }
        }
        Begun::Enough
    }

    fn next(&mut self, context: &mut Context<'_>) -> Poll<Result<Option<Message>, Status>> {
        loop {
            let next = self.frame.next().map_err(|error| Status::invalid_argument(error.to_string()))?;
            if let Some(message) = next {
                return Poll::Ready(Ok(Some(message)));
            }
            let Some(inbound) = &mut self.inbound else { return Poll::Ready(Ok(None)) };
            match std::task::ready!(inbound.poll_next_unpin(context)) {
                Some(Ok(frame)) => self.frame = frame,
                Some(Err(status)) => return Poll::Ready(Err(status)),
                None => self.inbound = None,
            }
        }
    }

    /// Begins a request: polls it once, whatever requests before it still wait.
    fn handle(&mut self, request: Message, context: &mut Context<'_>, responses: &mut Vec<Message>) {
        let request_bytes = request.bytes();
        let response = self.handler.handle(self.lane, request.body);
        let mut running = Running { call: request.call, request_bytes, response };
        match running.poll_unpin(context) {
            Poll::Ready(handled) => responses.push(self.response(handled)),
            Poll::Pending => {
                self.running_bytes += request_bytes;
                self.running.push(running);
            }
        }
    }

    fn response(&self, handled: Handled) -> Message {
        let Handled { call, response, .. } = handled;
        if response.len() > self.options.message_bytes_max {
            let size = response.len() as u64;
            let body = Bytes::copy_from_slice(&size.to_le_bytes());
            return Message { call, kind: Kind::TooLarge, body };
        }
        Message { call, kind: Kind::Body, body: response }
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        // After a panic of the handler nothing else would end the responses.
        self.outbox.end(Err(Status::internal("the connection is no longer served")));
    }
}
