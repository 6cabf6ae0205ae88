//! One request to one range, until it gets a response.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use openraft::{AsyncRuntime as _, Instant as _};

use super::{Client, Instant, RetryPolicy};
use crate::{
    error::StorageError,
    network::{CallError, Lane},
    range::{NodeId, RangeId, Space},
    rpc::{Failure, ReadMode, Reply, Request, Route, decode_result},
    runtime::Runtime,
};

/// The time for which reads that any replica can serve go to others, after that of this process failed.
const AVOID_LOCAL: Duration = Duration::from_secs(1);

/// The outcome of an attempt.
pub(super) enum Attempt {
    Replied(Reply),
    /// The range has another version, and neither did nor will do anything: the ranges must be located anew.
    Split(String),
    /// The range is not on the node that was called; nothing was done.
    Moved(String),
    /// Nothing was done; try again.
    Again(String),
    /// The request may have taken effect; try again only with a session.
    Unknown(String),
    Failed(StorageError),
}

impl Client {
    /// Returns the range that has `key`, and looks it up if it is not known.
    pub(super) async fn locate(
        &self,
        space: Space,
        key: &[u8],
        retry: &mut RetryPolicy,
    ) -> Result<Route, StorageError> {
        loop {
            let found = self.routes.read().find(space, key).cloned();
            if let Some(route) = found {
                if !self.routes.write().resolve_doubt(route.descriptor.id) {
                    return Ok(route);
                }
                // The known route is kept if no newer one is found.
                self.refresh(space, retry.left()).await;
                continue;
            }
            if let Err(reason) = self.discover(space, key, retry.left()).await {
                if let (Space::User, Some(node)) = (space, self.fallback.get()) {
                    self.suppose_all_at(*node);
                }
                retry.wait(reason).await?;
            }
        }
    }

    /// Sends a request to a node and decodes its response.
    ///
    /// Boxed, so that the futures of other crates do not contain those of the node and of Raft.
    pub(super) fn send(
        &self,
        node: NodeId,
        request: Request,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Result<Reply, Failure>, CallError>> {
        Box::pin(async move {
            if let Some(local) = self.local.as_ref().filter(|local| local.id() == node) {
                let reply = local.respond(request);
                if local.is_single() {
                    // A node without others waits for itself, however long that takes.
                    return Ok(reply.await);
                }
                let replied = Runtime::timeout(timeout, reply).await;
                let address = "this node".to_owned();
                return replied.map_err(|_| CallError::TimedOut { address, timeout, maybe_sent: true });
            }
            let reply = self.transport.call(node, Lane::Client, request.encode(), timeout).await?;
            Ok(decode(reply))
        })
    }

    /// Sends a request to the replica of `route` that should serve it.
    pub(super) async fn attempt(&self, route: &Route, request: Request, left: Duration) -> Attempt {
        let range = route.descriptor.id;
        let Some(node) = self.choose(route, &request) else {
            self.routes.write().forget(range);
            return Attempt::Moved(format!("no node is known to have range {range}"));
        };
        let timeout = left.min(self.config.attempt_timeout);
        let writes = matches!(request, Request::Propose { .. } | Request::ProposeToDelete { .. });
        let anyone = any_replica_serves(&request);
        let reply = self.send(node, request, timeout).await;
        if anyone && self.is_local(node) && !matches!(reply, Ok(Ok(_) | Err(Failure::Version { .. }))) {
            *self.turned_away.lock() = Some(Instant::now());
        }
        let reply = match reply {
            Ok(reply) => reply,
            // The message would be as large the next time.
            Err(error @ CallError::TooLarge { maybe_sent, .. }) => {
                let reason = format!("range {range}: {error}").into();
                return Attempt::Failed(if writes && maybe_sent {
                    StorageError::Unknown { reason }
                } else {
                    StorageError::Refused { reason }
                });
            }
            Err(error) => {
                // Another node may lead by now, and another one have the replica.
                let mut routes = self.routes.write();
                if route.leader.is_none() {
                    routes.doubt(range);
                }
                routes.leader(range, None);
                drop(routes);
                let reason = format!("range {range}: {error}");
                return if error.maybe_sent() { Attempt::Unknown(reason) } else { Attempt::Again(reason) };
            }
        };
        match reply {
            Ok(reply) => {
                if !matches!(reply, Reply::Index(_)) && route.leader.is_none() {
                    self.routes.write().leader(range, Some(node));
                }
                Attempt::Replied(reply)
            }
            Err(failure) => self.learn_from(node, range, failure),
        }
    }

    /// Returns the node to call: the leader, or, for reads that any replica can serve, that of this process,
    /// unless it lately failed one.
    fn choose(&self, route: &Route, request: &Request) -> Option<NodeId> {
        if any_replica_serves(request)
            && self.turned_away.lock().is_none_or(|then| then.elapsed() > AVOID_LOCAL)
            && let Some(local) = &self.local
            // A route stays as it is while its leader responds, and so lacks replicas that came later.
            && (route.nodes.contains(&local.id()) || local.is_member(route.descriptor.id))
        {
            return Some(local.id());
        }
        if let Some(leader) = route.leader {
            return Some(leader);
        }
        let count = u64::try_from(route.nodes.len()).ok().filter(|count| *count > 0)?;
        route.nodes.get(usize::try_from(self.next_turn() % count).ok()?).copied()
    }

    fn learn_from(&self, node: NodeId, range: RangeId, failure: Failure) -> Attempt {
        if let Failure::Broken(_) | Failure::DiskFull { .. } | Failure::Stalled = failure {
            // Such a node lets another one lead, and may be unable to learn which.
            self.routes.write().leader(range, None);
        }
        match failure {
            Failure::NotLeader { range, leader } => {
                self.routes.write().leader(range, leader);
                Attempt::Again(format!("node {node} does not lead range {range}"))
            }
            Failure::LeaderChanged { range, leader } => {
                self.routes.write().leader(range, leader);
                Attempt::Unknown(format!("the leader of range {range} changed"))
            }
            Failure::NotHere { range } => {
                self.routes.write().forget(range);
                Attempt::Moved(format!("range {range} is not on node {node}"))
            }
            Failure::Version { range, routes } => {
                let mut known = self.routes.write();
                known.forget(range);
                routes.into_iter().for_each(|route| known.learn(route));
                Attempt::Split(format!("range {range} was split or merged"))
            }
            Failure::TooStale { range } => {
                self.routes.write().leader(range, None);
                Attempt::Again(format!("node {node} has not heard from the leader of range {range}"))
            }
            Failure::Busy(reason) => Attempt::Again(reason),
            Failure::Broken(reason) => self.broken(node, reason),
            Failure::DiskFull { node, available, needed } => Attempt::Failed(match &self.local {
                Some(local) if local.id() == node && local.is_single() => {
                    let path = local.shared.health.directory().to_owned();
                    StorageError::DiskFull { path, available, needed }
                }
                _ => StorageError::NodeFull { node, available, needed },
            }),
            Failure::Stalled => Attempt::Failed(StorageError::Unknown {
                reason: format!("the disk of node {node} is full; it may be written when there is space")
                    .into(),
            }),
            Failure::Invalid(reason) => Attempt::Failed(StorageError::Refused { reason: reason.into() }),
            Failure::Compacted { range, oldest } => {
                Attempt::Failed(StorageError::Compacted { range, oldest })
            }
        }
    }

    /// Returns the outcome after a node's storage failed: another node may lead soon, unless there is none.
    fn broken(&self, node: NodeId, reason: String) -> Attempt {
        match &self.local {
            Some(local) if local.id() == node && local.is_single() => Attempt::Failed(
                local
                    .shared
                    .health
                    .stopped(&local.shared.log)
                    .unwrap_or(StorageError::Refused { reason: reason.into() }),
            ),
            _ => Attempt::Unknown(reason),
        }
    }
}

fn any_replica_serves(request: &Request) -> bool {
    matches!(request, Request::Read { mode: ReadMode::Follower | ReadMode::Stale(_), .. })
}

/// Decodes a response; malformed bytes are a failure of the node that sent them.
pub(super) fn decode(reply: Bytes) -> Result<Reply, Failure> {
    decode_result(reply)
        .unwrap_or_else(|reason| Err(Failure::Broken(format!("a malformed response: {reason}"))))
}
