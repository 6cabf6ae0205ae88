//! A network whose responses a test makes up.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::{CallError, Lane, Transport};
use crate::{range::NodeId, rpc::Peer};

/// Handles each request by a function, which also gets the time that the caller waits.
pub(crate) struct MockTransport<F>(pub(crate) F);

impl<F> Transport for MockTransport<F>
where
    F: Fn(NodeId, Lane, Bytes, Duration) -> BoxFuture<'static, Result<Bytes, CallError>>
        + Send
        + Sync
        + 'static,
{
    fn call(
        &self,
        to: NodeId,
        lane: Lane,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        (self.0)(to, lane, request, timeout)
    }

    fn call_address(
        &self,
        _: &str,
        lane: Lane,
        request: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'static, Result<Bytes, CallError>> {
        self.call(NodeId(0), lane, request, timeout)
    }

    fn peers(&self) -> Vec<Peer> {
        Vec::new()
    }

    fn learn(&self, _: &[Peer]) {}
}
