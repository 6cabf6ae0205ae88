//! A node: one log, one state, and the replicas that it has of ranges.
//!
//! ```text
//! open    lock the directory, state at its last checkpoint, log scanned; nothing runs yet
//!         alone: all durable entries of the log are committed, so they are applied at once
//! start   log thread, state thread, a Raft group for each replica that is awake
//! handle  requests of clients and nodes → group → response
//! stop    groups, state (last checkpoint), log
//! ```

mod finish;
mod heartbeats;
mod identity;
mod leader_transfer;
mod metrics;
mod open;
mod read;
mod reclaim;
mod replicas;
mod run;
mod service;
mod sleep;
mod split;
#[cfg(test)]
mod tests;
mod upkeep;
mod vacuum;

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, AtomicU64},
    },
    time::Duration,
};

use openraft::AsyncRuntime as _;
use parking_lot::{Mutex, RwLock};
use tokio::sync::mpsc;

pub(crate) use identity::NodeIdentity;
pub use metrics::NodeMetrics;
pub use open::encrypt;
pub(crate) use open::{Opened, has_all_alone, sole_group};
pub(crate) use replicas::Listed;
pub(crate) use service::NodeHandler;
pub(crate) use sleep::WAKES_MAX;

use self::replicas::Replicas;

use crate::{
    clock::ClusterClock,
    data_directory::{DataDirectory, socket::OwnerSocket},
    error::StorageError,
    fence::LastEntries,
    network::Transport,
    raft::{
        group::{Members, Shared},
        state_machine::Event,
    },
    range::{NodeId, RangeId},
    rpc::{Failure, Route},
    runtime::Runtime,
    state::{self, Store},
};

/// The time between two checks whether a full disk still holds something up.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// A running node.
pub(crate) struct Node {
    this: Weak<Self>,
    vacuums: vacuum::Vacuums,
    pub(crate) identity: NodeIdentity,
    /// The version of the program, if that has one of its own.
    pub(crate) version: std::sync::OnceLock<String>,
    /// The clock for all work of this node.
    pub(crate) clock: Arc<ClusterClock>,
    pub(crate) shared: Shared,
    replicas: RwLock<Replicas>,
    changing: replicas::Changing,
    /// Whether idle replicas fall asleep: only while a placement driver watches over them.
    pub(crate) may_sleep: AtomicBool,
    /// Set once the node stops: then no group is started any more.
    stopping: AtomicBool,
    directory: Mutex<Option<DataDirectory>>,
    workers: Mutex<Vec<run::WorkerHandle>>,
    events: Mutex<Option<mpsc::UnboundedReceiver<Event>>>,
    /// The leader of each range at the last check, and the number of changes so far.
    leaders: Mutex<BTreeMap<RangeId, NodeId>>,
    leader_changes: AtomicU64,
    /// Whether this node has heard the time from others, or waited for it in vain.
    has_time: AtomicBool,
    /// Held while room is made in the log.
    making_room: tokio::sync::Mutex<()>,
    /// The membership under which each replica was ordered.
    made_under: Mutex<BTreeMap<RangeId, u64>>,
    /// The moment of the node's start on its monotonic clock, and the last entry of each replica then.
    start: std::sync::OnceLock<(Duration, LastEntries)>,
    /// The newest checksum of each range, and the entry as of which it is.
    checksums: Mutex<BTreeMap<RangeId, (u64, u64)>>,
    /// The placement driver's part of this node; none on a node that is alone.
    ///
    /// Weak, as it holds a client, which holds the node: its own task keeps it until the node stops.
    pub(crate) placement: RwLock<Option<Weak<dyn PlacementService>>>,
}

/// The placement driver's part of a node.
pub(crate) trait PlacementService: Send + Sync {
    /// Handles a request that is about the cluster and not about a range.
    fn respond(
        self: Arc<Self>,
        request: crate::rpc::Request,
    ) -> futures_util::future::BoxFuture<'static, Result<crate::rpc::Reply, Failure>>;

    /// Returns the other members of the cluster.
    fn other_nodes(&self) -> Vec<NodeId>;

    /// Whether another cluster was met at the address of a member.
    fn is_displaced(&self, node: NodeId) -> bool;
}

impl Node {
    pub(crate) const fn id(&self) -> NodeId {
        self.identity.node
    }

    /// Whether the node is used by its own process alone.
    pub(crate) fn is_single(&self) -> bool {
        self.placement.read().is_none()
    }

    /// Whether the node was ordered to stop.
    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping.load(std::sync::atomic::Ordering::Acquire)
    }

    /// Waits, then returns the node for the next turn of a repeated task; `None` once the node stops.
    pub(crate) async fn next_turn(node: &Weak<Self>, pause: Duration) -> Option<Arc<Self>> {
        Runtime::sleep(pause).await;
        // A client may hold the node longer than it runs.
        node.upgrade().filter(|node| !node.is_stopping())
    }

    /// Returns the socket of the directory for other processes, until the node has stopped.
    pub(crate) fn owner_socket(&self) -> Option<Arc<OwnerSocket>> {
        self.directory.lock().as_mut().map(DataDirectory::owner_socket)
    }

    pub(crate) fn store(&self) -> &Arc<Store> {
        &self.shared.store
    }

    /// Stored bytes that were found to be damaged, in state or log.
    pub(crate) fn damage(&self) -> Option<StorageError> {
        let Shared { health, store, log, .. } = &self.shared;
        health.damage().or_else(|| store.damage()).or_else(|| log.damage())
    }

    pub(crate) fn transport(&self) -> &Arc<dyn Transport> {
        &self.shared.transport
    }

    /// Returns the descriptor that this node has of a range.
    #[cfg(all(test, simulation))]
    pub(crate) fn descriptor(&self, range: RangeId) -> Option<crate::range::RangeDescriptor> {
        self.store().group(range).ok()?.filter(state::Group::is_serving).map(|group| group.descriptor)
    }

    /// Whether the replica of a range is still empty.
    pub(crate) fn is_empty_replica(&self, range: RangeId) -> Result<bool, Failure> {
        let group = self.store().group(range).map_err(|error| self.failure(error))?;
        group.map(|group| group.is_empty()).ok_or(Failure::NotHere { range })
    }

    /// The membership under which the replica of a range was ordered; 0 if it was born here, or had data when
    /// this process began: then no order from before its making can still be on its way.
    pub(crate) fn made_under(&self, range: RangeId) -> Result<u64, Failure> {
        let ordered = self.made_under.lock().get(&range).copied();
        let stored = self.store().group(range).map_err(|error| self.failure(error))?;
        Ok(ordered.unwrap_or(0).max(stored.map_or(0, |group| group.made_under())))
    }

    /// Notes that the replica of a range is, or will be, made under this membership.
    pub(crate) fn make_under(&self, range: RangeId, configuration: u64) {
        let mut made_under = self.made_under.lock();
        let known = made_under.entry(range).or_default();
        *known = configuration.max(*known);
    }

    /// Returns the last entry of each replica that has data.
    pub(crate) fn last_entries(&self) -> Result<LastEntries, StorageError> {
        let last_entries = self.store().groups()?.into_iter().filter(state::Group::is_serving).map(|group| {
            let last = self.shared.log.last_of(group.descriptor.id);
            (group.descriptor.id, last.unwrap_or_default().max(group.applied))
        });
        Ok(last_entries.collect())
    }

    /// Returns the ranges of this node, with their nodes and leaders as far as it knows them.
    pub(crate) fn routes(&self) -> Result<Vec<Route>, Failure> {
        let groups = self.store().groups().map_err(|error| Failure::Broken(error.to_string()))?;
        let replicas = self.replicas.read();
        Ok(groups
            .into_iter()
            .filter(state::Group::is_serving)
            .map(|group| {
                let (Members { voters, .. }, leader) = match replicas.running.get(&group.descriptor.id) {
                    Some(replica) => (replica.members(), replica.leader()),
                    None => {
                        let sleeper = replicas.asleep.get(&group.descriptor.id);
                        (Members::applied(&group), sleeper.and_then(|sleeper| sleeper.leader))
                    }
                };
                let nodes = if voters.is_empty() { vec![self.id()] } else { voters.into_iter().collect() };
                Route { descriptor: group.descriptor, nodes, leader }
            })
            .collect())
    }

    /// Returns the refusal of a request for another version of a range, with the ranges that are there now.
    pub(crate) fn other_version(&self, range: RangeId) -> Failure {
        /// The most ranges in one refusal; the parts of a range that was split come after it.
        const ROUTES_MAX: usize = 32;
        let routes = match self.routes() {
            Ok(routes) => routes,
            Err(failure) => return failure,
        };
        let Some(own) = routes.iter().find(|route| route.descriptor.id == range).cloned() else {
            return Failure::NotHere { range };
        };
        let (space, start) = (own.descriptor.space, own.descriptor.keys.start.clone());
        let mut routes: Vec<Route> = routes
            .into_iter()
            .filter(|route| route.descriptor.space == space && route.descriptor.keys.start >= start)
            .collect();
        routes.sort_by(|a, b| a.descriptor.keys.start.cmp(&b.descriptor.keys.start));
        routes.truncate(ROUTES_MAX);
        Failure::Version { range, routes }
    }
}
