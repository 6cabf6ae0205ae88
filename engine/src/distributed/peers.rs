//! The other nodes of the cluster, as this process knows them.

use std::{
    collections::HashMap,
    sync::{Arc, atomic::AtomicU64},
    time::{Duration, Instant},
};

use genomdb_storage::{Admin, NodeId, placement::Status};
use parking_lot::Mutex;
use tonic::transport::Channel;

#[cfg(feature = "distributed")]
use datafusion_distributed::Worker;

#[cfg(not(feature = "distributed"))]
type Worker = std::convert::Infallible;

/// The age up to which the state of the cluster is used without a request.
const STATUS_AGE_MAX: Duration = Duration::from_secs(1);
/// The longest wait for that state; an older one serves as well.
const STATUS_WITHIN: Duration = Duration::from_secs(2);
/// The time for which a node that failed, or runs another build, gets no tasks.
const AVOIDED_FOR: Duration = Duration::from_secs(10);

#[derive(derive_more::Debug)]
#[debug("Peers {{ own: {own:?}, .. }}")]
pub(crate) struct Peers {
    admin: Admin,
    /// The id of this process, if it is a node.
    pub(crate) own: Option<NodeId>,
    status: tokio::sync::Mutex<Option<(Instant, Option<Arc<Status>>)>>,
    channels: Mutex<HashMap<String, Channel>>,
    avoided: Mutex<HashMap<u64, Instant>>,
    /// The queries for which this node is a worker, by their runs.
    pub(crate) runs: Mutex<HashMap<u64, Worker>>,
    pub(crate) coordinated: AtomicU64,
    pub(crate) restarted: AtomicU64,
}

/// The work of a node on queries that run on several.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct DistributionCounts {
    /// Times that it started a query on several nodes.
    pub coordinated: u64,
    /// Times that it started a query again, having lost a node.
    pub restarted: u64,
    /// Queries for which it is a worker now.
    pub working: usize,
    /// Bytes of memory that all its queries and tasks hold now.
    pub memory: usize,
}

impl Peers {
    pub(crate) fn own_id(&self) -> Option<u64> {
        self.own.map(|own| own.0)
    }

    pub(crate) fn new(admin: Admin, own: Option<NodeId>) -> Self {
        let (status, channels, avoided, runs, coordinated, restarted) = Default::default();
        Self { admin, own, status, channels, avoided, runs, coordinated, restarted }
    }

    /// Returns the nodes and ranges as they were a moment ago; `None` if the placement driver has never responded.
    pub(crate) async fn status(&self) -> Option<Arc<Status>> {
        let mut known = self.status.lock().await;
        if known.as_ref().is_none_or(|(since, _)| since.elapsed() > STATUS_AGE_MAX) {
            let (admin, (sender, receiver)) = (self.admin.clone(), tokio::sync::oneshot::channel());
            // A runtime that ends would wait for a blocking task.
            let _detached = std::thread::Builder::new().spawn(move || drop(sender.send(admin.status())));
            let status =
                tokio::time::timeout(STATUS_WITHIN, receiver).await.ok().and_then(|status| status.ok()?.ok());
            *known = Some((Instant::now(), status.map(Arc::new).or_else(|| known.take()?.1)));
        }
        known.as_ref()?.1.clone()
    }

    pub(crate) fn channel(&self, address: &str) -> Channel {
        self.channels.lock().entry(address.to_owned()).or_insert_with(|| self.admin.channel(address)).clone()
    }

    pub(crate) fn avoid(&self, node: u64) {
        self.avoided.lock().insert(node, Instant::now());
    }

    pub(crate) fn is_avoided(&self, node: u64) -> bool {
        self.avoided.lock().get(&node).is_some_and(|since| since.elapsed() < AVOIDED_FOR)
    }
}
