//! The limits of the network, and the identity of a process in it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::ClusterTls;
use crate::config::Config;
use crate::range::NodeId;

/// Changes a waiting time randomly; the randomness is the caller's, so that a seed decides it.
pub(crate) type Jitter = Arc<dyn Fn(Duration) -> Duration + Send + Sync>;

/// The identity of a process, which it sends to its peers when a connection begins.
#[derive(Debug, Default)]
pub(crate) struct Identity {
    node: NodeId,
    cluster: AtomicU64,
}

impl Identity {
    /// A node of a cluster; node 0 is a client, cluster 0 one that is not known yet.
    pub(crate) fn new(node: NodeId, cluster: u64) -> Arc<Self> {
        Arc::new(Self { node, cluster: AtomicU64::new(cluster) })
    }

    /// Returns the number of the node; 0 for a client.
    pub(crate) fn node(&self) -> NodeId {
        self.node
    }

    /// Returns the number of the cluster; 0 while it is not known.
    pub(crate) fn cluster(&self) -> u64 {
        self.cluster.load(Ordering::Relaxed)
    }

    /// Sets the cluster of all later connections, unless it is known; returns the cluster that holds.
    pub(crate) fn bind(&self, cluster: u64) -> u64 {
        self.cluster
            .compare_exchange(0, cluster, Ordering::Relaxed, Ordering::Relaxed)
            .err()
            .unwrap_or(cluster)
    }
}

/// Limits of the network.
#[derive(Clone, derive_more::Debug)]
#[debug("NetworkOptions {{ message_bytes_max: {message_bytes_max:?}, .. }}")]
pub(crate) struct NetworkOptions {
    /// Bytes of one request or one response; a larger one is refused.
    ///
    /// A peer can make this process allocate that much for one connection.
    ///
    /// Default: 64 MiB. Bounds: below 4 GiB, and the same on all nodes.
    pub(crate) message_bytes_max: usize,
    /// Bytes of requests or responses packed into one frame; a larger one travels in a frame of its own.
    ///
    /// Default: 1 MiB.
    pub(crate) frame_bytes: usize,
    /// Calls that wait for a response on one connection; one more is refused as busy.
    ///
    /// Default: 65 536.
    pub(crate) calls_max: usize,
    /// Bytes of requests that wait to be sent on one connection; more are refused as busy.
    ///
    /// Default: 256 MiB.
    pub(crate) queue_bytes_max: usize,
    /// Requests of one connection that are handled or whose responses wait to be sent; at the bound the
    /// server reads no more of them.
    ///
    /// Default: 4096.
    pub(crate) requests_in_flight_max: usize,
    /// Bytes of those requests; the same number bounds the bytes of those responses.
    ///
    /// Default: 128 MiB.
    pub(crate) requests_in_flight_bytes_max: usize,
    /// Connections a server holds; more wait in the queue of the operating system.
    ///
    /// Default: 1024.
    pub(crate) connections_max: usize,
    /// The time that connecting may take.
    ///
    /// Default: 3 s.
    pub(crate) connect_timeout: Duration,
    /// The time for which a link that failed refuses calls before it tries again; doubled with each failure.
    ///
    /// Default: 20 ms.
    pub(crate) backoff_min: Duration,
    /// The longest such time.
    ///
    /// Default: 1 s.
    pub(crate) backoff_max: Duration,
    /// The function that changes each backoff randomly, if there is one.
    pub(crate) jitter: Option<Jitter>,
    /// The time after which a silent connection is pinged.
    ///
    /// Default: 5 s.
    pub(crate) keepalive_interval: Duration,
    /// The time that the response to a ping may take.
    ///
    /// Default: 5 s.
    pub(crate) keepalive_timeout: Duration,
    /// Bytes that may be under way without being acknowledged, per connection and direction.
    ///
    /// Default: 16 MiB. Bounds: up to 2 GiB - 1.
    pub(crate) window_bytes: u32,
    /// The time that a server that stops waits for requests that are being handled.
    ///
    /// Default: 5 s.
    pub(crate) shutdown_grace: Duration,
    /// The certificates for connections over TCP, if they use TLS.
    pub(crate) tls: Option<ClusterTls>,
}

impl Default for NetworkOptions {
    fn default() -> Self {
        Self {
            message_bytes_max: 64 << 20,
            frame_bytes: 1 << 20,
            calls_max: 65_536,
            queue_bytes_max: 256 << 20,
            requests_in_flight_max: 4096,
            requests_in_flight_bytes_max: 128 << 20,
            connections_max: 1024,
            connect_timeout: Duration::from_secs(3),
            backoff_min: Duration::from_millis(20),
            backoff_max: Duration::from_secs(1),
            jitter: None,
            keepalive_interval: Duration::from_secs(5),
            keepalive_timeout: Duration::from_secs(5),
            window_bytes: 16 << 20,
            shutdown_grace: Duration::from_secs(5),
            tls: None,
        }
    }
}

impl NetworkOptions {
    /// The defaults, for nodes that take the batches that `config` permits.
    pub(crate) fn from_config(config: &Config) -> Self {
        /// Room for the fields before a proposal, in a request and between replicas.
        const HEAD: u64 = 1 << 10;
        let bytes = config.proposal_bytes_max().saturating_add(HEAD);
        Self { message_bytes_max: usize::try_from(bytes).unwrap_or(usize::MAX), ..Self::default() }
    }

    /// Returns the pause of a link after its `failures`th failure in a row, counted from 0.
    pub(super) fn backoff(&self, failures: u32) -> Duration {
        let factor = 1_u32.checked_shl(failures.min(16)).unwrap_or(u32::MAX);
        let backoff = self.backoff_min.saturating_mul(factor).min(self.backoff_max);
        self.jitter.as_ref().map_or(backoff, |jitter| jitter(backoff))
    }

    /// Bytes a frame may have on the wire.
    pub(super) fn frame_bytes_max(&self) -> usize {
        self.message_bytes_max.max(self.frame_bytes).saturating_add(super::frame::HEADER_BYTES)
    }
}
