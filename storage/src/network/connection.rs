//! The task of a link: connects, greets, receives, and begins again after a while.

use std::error::Error as _;
use std::sync::Arc;

use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Code, Request, Status, Streaming};
use tracing::{info, warn};

use super::connector::endpoint;
use super::frame::{FrameCodec, Messages};
use super::greeting::{Greeting, PROTOCOL_KEY};
use super::link::{Failure, Shared};
use super::{Identity, Lane, NetworkOptions, SERVICE_PATH};
use crate::range::NodeId;

/// The destination of a link, and the identity with which it greets.
#[derive(Clone, Debug)]
pub(super) struct Destination {
    /// "host:port", or "unix:path" of a socket on this machine.
    pub(super) address: Arc<str>,
    /// The node that should listen there, if it is known.
    pub(super) node: Option<NodeId>,
    /// The lane of the link.
    pub(super) lane: Lane,
    /// The identity of this process.
    pub(super) identity: Arc<Identity>,
    /// The limits of this process.
    pub(super) options: Arc<NetworkOptions>,
}

/// Message for a port that speaks HTTP/2, but not as nodes do.
const NO_NODE: &str = "\
    no node listens at this port; if it is the HTTP port of a server, `--host` takes it, and its node \
    listens 80 ports lower unless `serve` was configured otherwise";

/// Connects when there are requests to send and receives the responses, until the task is dropped.
pub(super) async fn run(shared: Arc<Shared>, destination: Destination) {
    let mut failures = 0_u32;
    loop {
        shared.demand().await;
        let connecting = connect(&shared, &destination);
        let (address, lane) = (&*destination.address, destination.lane);
        let failure = match tokio::time::timeout(destination.options.connect_timeout, connecting).await {
            Ok(Ok(responses)) => {
                if failures > 0 {
                    info!(address, ?lane, "a node responds again");
                }
                failures = 0;
                receive(&shared, responses).await
            }
            Ok(Err(failure)) => failure,
            Err(_) => Failure::Unreachable(format!(
                "no connection within {:?}",
                destination.options.connect_timeout
            )),
        };
        if failures == 0 {
            // Logged once: until the node responds again, every heartbeat would fail in the same way.
            warn!(address, ?lane, ?failure, "a node does not respond");
        }
        shared.fail(&failure);
        tokio::time::sleep(destination.options.backoff(failures)).await;
        failures = failures.saturating_add(1);
        shared.up();
    }
}

async fn connect(shared: &Arc<Shared>, destination: &Destination) -> Result<Streaming<Messages>, Failure> {
    let options = &destination.options;
    let (endpoint, connector) = endpoint(Arc::clone(&destination.address), options);
    let channel = endpoint.connect_with_connector(connector).await.map_err(|error| unreachable(&error))?;
    let mut client = Grpc::new(channel).max_decoding_message_size(options.frame_bytes_max());
    client.ready().await.map_err(|error| unreachable(&error))?;
    let mut request = Request::new(shared.requests());
    Greeting::ours(&destination.identity, destination.lane).write(request.metadata_mut());
    let path = PathAndQuery::from_static(SERVICE_PATH);
    let response = client.streaming(request, path, FrameCodec).await.map_err(|status| refused(&status))?;
    if !response.metadata().contains_key(PROTOCOL_KEY) {
        return Err(Failure::Refused(NO_NODE.to_owned()));
    }
    Greeting::read(response.metadata())
        .and_then(|theirs| {
            theirs.check(&destination.identity)?;
            theirs.check_node(destination.node)
        })
        .map_err(Failure::Refused)?;
    shared.open();
    Ok(response.into_inner())
}

async fn receive(shared: &Shared, mut responses: Streaming<Messages>) -> Failure {
    loop {
        let frame = match responses.message().await {
            Ok(Some(frame)) => frame,
            Ok(None) => return Failure::Unreachable("the connection was closed there".to_owned()),
            Err(status) => return Failure::Unreachable(words(&status)),
        };
        if let Err(reason) = shared.deliver(frame) {
            return Failure::Unreachable(reason);
        }
    }
}

fn unreachable(error: &tonic::transport::Error) -> Failure {
    Failure::Unreachable(cause(error).to_string())
}

/// Returns the innermost error: the outermost one only says "transport error".
fn cause<'a>(error: &'a (dyn std::error::Error + 'static)) -> &'a dyn std::error::Error {
    std::iter::successors(Some(error), |&error| error.source()).last().unwrap_or(error)
}

fn refused(status: &Status) -> Failure {
    match status.code() {
        Code::FailedPrecondition => Failure::Refused(status.message().to_owned()),
        // An HTTP server may not know the method, or request a token first, which nodes do not have.
        Code::Unimplemented | Code::Unauthenticated => Failure::Refused(NO_NODE.to_owned()),
        _ => Failure::Unreachable(words(status)),
    }
}

fn words(status: &Status) -> String {
    match status.source().map(cause) {
        Some(cause) => format!("{}: {cause}", status.message()),
        None => status.message().to_owned(),
    }
}
