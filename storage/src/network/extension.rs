//! Further gRPC services on the port of a node, behind the same certificates.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::RwLock;
use tonic::{body::Body, codegen::http, transport::Channel};

use super::{NetworkOptions, connector::endpoint};

/// Serves the requests for all methods that the store does not have. It is called on the store's threads, and must move
/// long work elsewhere.
pub type Extension =
    Arc<dyn Fn(http::Request<Body>) -> BoxFuture<'static, http::Response<Body>> + Send + Sync>;

/// The extension of a node, once it has one.
pub(crate) type ExtensionSlot = Arc<RwLock<Option<Extension>>>;

/// The host of a request is the id of its cluster, followed by this.
const DOMAIN: &str = ".genomdb-cluster";

/// Whether a request is meant for another cluster; those of earlier releases name none.
pub(super) fn is_misdirected(request: &http::Request<Body>, cluster: u64) -> bool {
    let named = request.uri().host().and_then(|host| host.strip_suffix(DOMAIN)?.parse::<u64>().ok());
    named.is_some_and(|named| named != cluster && named != 0)
}

/// Returns a channel to the extension of a node; it connects when it is used. To be called within a runtime.
pub(crate) fn channel(address: &str, cluster: u64, options: &NetworkOptions) -> Channel {
    /// The bytes that one response may have under way.
    const STREAM_WINDOW_BYTES: u32 = 2 << 20;
    /// The largest window of HTTP/2: responses that nobody reads must not hold up the others.
    const CONNECTION_WINDOW_BYTES: u32 = u32::MAX / 2;
    let (endpoint, connector) = endpoint(address.into(), options);
    endpoint
        .origin(format!("http://{cluster}{DOMAIN}").parse().unwrap_or_default())
        .connect_timeout(options.connect_timeout)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .connect_with_connector_lazy(connector)
}
