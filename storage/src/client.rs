//! Sends requests to ranges: finds the nodes and leader of a range, and tries again when either has changed.
//!
//! A map gives the range of each key, and errors correct it; the registry of the placement driver is read
//! only where the map has a hole or is in doubt. A request that may have been delivered is sent again only
//! with a session, by which the range recognizes it: a retry counts once.

mod bind;
mod call;
mod check;
mod discover;
mod merge;
mod read;
mod routes;
mod sweep;
#[cfg(test)]
mod tests;
mod transaction;
mod vacuum;
mod versions;
mod watch;
mod write;

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use openraft::{AsyncRuntime as _, Instant as _};
use parking_lot::{Mutex, RwLock};

pub(crate) use sweep::sweep;
pub use watch::{Position, WatchEvent, WatchPage, WatchStamp};
pub(crate) use write::Transacted;

use self::routes::Routes;
use crate::{
    action::{Session, TransactionId},
    clock::{Clock, ClusterClock},
    config::Config,
    error::StorageError,
    network::Transport,
    node::Node,
    range::NodeId,
    runtime::{self, Instant, Runtime},
};

/// Sends requests to ranges.
pub(crate) struct Client {
    /// The node of this process, if it has one.
    pub(crate) local: Option<Arc<Node>>,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) config: Config,
    /// The clock, which `config` has too.
    clock: Arc<ClusterClock>,
    routes: RwLock<Routes>,
    /// Addresses to contact while no node is known.
    seeds: Vec<String>,
    /// The node to query for keys that the registry does not know: an embedded node writes no registry.
    fallback: OnceLock<NodeId>,
    sessions: Sessions,
    /// Counts the attempts to find a node, so that they go round.
    turn: AtomicU64,
    /// The time at which the node of this process last turned away a read that others might serve.
    turned_away: Mutex<Option<Instant>>,
}

/// Sessions that have no request on its way.
#[derive(Debug, Default)]
struct Sessions(Mutex<Vec<Session>>);

/// A session in use; given back when its request has a response.
struct Lease<'a> {
    sessions: &'a Sessions,
    session: Session,
}

impl Sessions {
    /// Takes a session for one request.
    fn lease(&self) -> Lease<'_> {
        let free = self.0.lock().pop();
        let session = match free {
            Some(Session { client, sequence }) => Session { client, sequence: sequence + 1 },
            None => Session { client: runtime::random(), sequence: 1 },
        };
        Lease { sessions: self, session }
    }
}

impl Lease<'_> {
    /// Gives the session back for the next request, as the response came.
    fn release(self) {
        self.sessions.0.lock().push(self.session);
    }
}

/// The deadline of a request, and the pause between its attempts.
struct RetryPolicy {
    deadline: Instant,
    pause: Duration,
    /// The failure of the last attempt.
    reason: String,
}

impl RetryPolicy {
    fn new(timeout: Duration) -> Self {
        Self { deadline: Instant::now() + timeout, pause: Duration::from_millis(2), reason: String::new() }
    }

    fn left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Notes why the request has to be tried again, and waits before that.
    async fn wait(&mut self, reason: impl Into<String>) -> Result<(), StorageError> {
        const PAUSE_MAX: Duration = Duration::from_millis(200);
        // An attempt that the deadline cut short says less than the one before it.
        if self.reason.is_empty() || !self.left().is_zero() {
            self.reason = reason.into();
        }
        tracing::debug!(reason = self.reason, "a request is tried again");
        if Instant::now() + self.pause >= self.deadline {
            return Err(self.expired());
        }
        Runtime::sleep(self.pause).await;
        self.pause = (self.pause * 2).min(PAUSE_MAX);
        Ok(())
    }

    fn expired(&self) -> StorageError {
        StorageError::Unavailable { reason: self.reason.as_str().into() }
    }
}

impl Client {
    pub(crate) fn new(
        local: Option<Arc<Node>>,
        transport: Arc<dyn Transport>,
        mut seeds: Vec<String>,
        mut config: Config,
    ) -> Self {
        let mut seen = std::collections::BTreeSet::new();
        seeds.retain(|seed| seen.insert(seed.clone()));
        let clock = match &local {
            Some(node) => Arc::clone(&node.clock),
            None => Arc::new(ClusterClock::for_client(Arc::clone(&config.clock))),
        };
        config.clock = Arc::clone(&clock) as Arc<dyn Clock>;
        Self {
            local,
            transport,
            config,
            clock,
            routes: RwLock::default(),
            seeds,
            fallback: OnceLock::new(),
            sessions: Sessions::default(),
            turn: AtomicU64::new(0),
            turned_away: Mutex::new(None),
        }
    }

    /// The node of this process.
    pub(crate) fn node(&self) -> Result<&Arc<Node>, StorageError> {
        self.local.as_ref().ok_or_else(|| StorageError::Refused {
            reason: "this process has no node: connect to one of the cluster's nodes".into(),
        })
    }

    fn retry(&self) -> RetryPolicy {
        RetryPolicy::new(self.config.request_timeout)
    }

    fn new_transaction_id() -> TransactionId {
        TransactionId(u128::from(runtime::random()) << 64 | u128::from(runtime::random()))
    }

    fn next_turn(&self) -> u64 {
        self.turn.fetch_add(1, Ordering::Relaxed)
    }

    fn is_local(&self, node: NodeId) -> bool {
        self.local.as_ref().is_some_and(|local| local.id() == node)
    }
}
