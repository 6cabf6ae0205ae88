//! Nodes that others can reach, and connections to clusters for processes that are no nodes.

mod addresses;
mod admin;
mod comparison;
mod healing;
mod host;
mod neighbours;
mod orders;
mod peers;
mod readiness;
mod reporter;
mod restore;
mod scrub;
mod start;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use parking_lot::Mutex;

pub use admin::{Admin, ReplicaChecksum};
pub(crate) use peers::PeersFile;

use self::{
    healing::Watcher,
    start::{Current, listen},
};
#[cfg(all(test, simulation))]
pub(crate) use self::{
    healing::{Diagnosis, Repair, start_node},
    neighbours::Neighbours,
    start::{identity, join, take_part},
};
use crate::{
    block_on::block_on,
    client::Client,
    config::Config,
    durability::RelaxedDurability,
    error::StorageError,
    network::{self, AddressBook, ClusterTls, Extension, NetworkOptions, TcpTransport},
    placement::Settings,
    range::{NodeId, RangeId, Space},
    runtime::{InRuntime, Threads, Timers},
    storage::{Stats, Storage},
};

/// The settings with which a node takes part in a cluster.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The data directory; one that was used embedded goes on as the first node of a cluster.
    pub folder: PathBuf,
    /// The number of the node, if it is to have a certain one. A directory keeps its own.
    pub node: Option<NodeId>,
    /// The address at which the node listens, "host:port"; port 0 takes a free one.
    pub listen: String,
    /// The address at which others reach the node, if it is another one.
    pub advertise: Option<String>,
    /// Addresses of the cluster to join; without any, the node founds one, unless its directory belongs to one.
    pub join: Vec<String>,
    /// Labels for the location of the node, such as `zone=a`.
    pub labels: BTreeMap<String, String>,
    /// The time between two reports to the placement driver.
    ///
    /// Default: 1 s.
    pub report_every: Duration,
    /// The store's settings.
    pub storage: Config,
    /// The settings of placement, if the node founds a cluster.
    pub placement: Settings,
}

impl NodeConfig {
    /// Returns the settings of a node at a free port of the loopback, which founds a cluster.
    pub fn new(directory: impl Into<PathBuf>) -> Self {
        Self {
            folder: directory.into(),
            node: None,
            listen: "127.0.0.1:0".to_owned(),
            advertise: None,
            join: Vec::new(),
            labels: BTreeMap::new(),
            report_every: reporter::REPORT_EVERY,
            storage: Config::default(),
            placement: Settings::default(),
        }
    }
}

/// Further settings of a node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NodeOptions {
    /// The certificates for mutual TLS. Default: none.
    pub tls: Option<ClusterTls>,
    /// The version that [`Admin::versions`] shows. Default: that of this crate.
    pub version: String,
    /// The writes that are acknowledged before they are durable. A node with such a policy does not start in a
    /// cluster of several, and lets no other join. Default: none.
    pub relaxed_durability: Option<RelaxedDurability>,
}

impl Default for NodeOptions {
    fn default() -> Self {
        Self { tls: None, version: env!("CARGO_PKG_VERSION").to_owned(), relaxed_durability: None }
    }
}

/// A running node of a cluster.
///
/// When stored bytes turn out to be damaged, it starts again without the damaged replicas, to
/// be given new ones, if the other nodes can do without its data. If not, it goes on with what is whole.
#[derive(Debug)]
pub struct ClusterNode {
    current: Arc<Current>,
    address: SocketAddr,
    config: Config,
    watcher: Mutex<Option<Watcher>>,
}

/// A way to a cluster.
#[derive(Clone, derive_more::Debug)]
pub(crate) enum ClusterConnection {
    /// A client of this process alone.
    #[debug("Own")]
    Own { client: Arc<Client>, threads: Arc<Threads>, network: Arc<NetworkOptions> },
    /// The client of a node of this process, also after the node has started again.
    Node(Arc<Current>),
}

impl ClusterConnection {
    pub(crate) fn client(&self) -> Result<(Arc<Client>, Timers), StorageError> {
        match self {
            Self::Own { client, threads, .. } => Ok((Arc::clone(client), threads.timers())),
            Self::Node(current) => {
                let running = current.running().ok_or(StorageError::Closed)?;
                Ok((Arc::clone(&running.client), current.threads.timers()))
            }
        }
    }

    fn channel(&self, address: &str) -> tonic::transport::Channel {
        let (threads, options) = match self {
            Self::Own { threads, network, .. } => (threads, network.as_ref()),
            Self::Node(current) => (&current.threads, &current.network),
        };
        let runtime = threads.handle();
        let _entered = runtime.enter();
        let cluster = self.client().map_or(0, |(client, _)| client.cluster());
        network::channel(address, cluster, options)
    }

    pub(crate) async fn check_ready(&self) -> Result<(), StorageError> {
        let Self::Node(current) = self else { return Ok(()) };
        let restarting = || StorageError::Unavailable { reason: "the node restarts; see its log".into() };
        let running = current.running().ok_or_else(restarting)?;
        current.threads.timers().run(running.check_ready()).await?
    }

    pub(crate) fn stats(&self) -> Result<Stats, StorageError> {
        let (client, _) = self.client()?;
        let node = client.node()?;
        let view = node.store().view()?;
        let first = view.group(RangeId::FIRST_USER)?;
        Ok(Stats {
            keys: view.keys(Space::User)?,
            state_bytes: node.store().allocated_bytes()?,
            log_bytes: node.shared.log.bytes(),
            applied_index: first.map_or(0, |group| group.applied.index),
        })
    }

    pub(crate) fn close(&self) -> Result<(), StorageError> {
        // The node, if there is one, is stopped by its owner.
        Ok(())
    }
}

/// Returns a connection to the cluster that has a node at one of these addresses.
fn connect(
    addresses: &[String],
    config: &Config,
    tls: Option<ClusterTls>,
) -> Result<ClusterConnection, StorageError> {
    config.validate()?;
    let threads = Arc::new(Threads::start("storage")?);
    let identity = network::Identity::new(NodeId(0), 0);
    let (book, options) = (AddressBook::new(), NetworkOptions { tls, ..NetworkOptions::from_config(config) });
    let network = Arc::new(options.clone());
    let transport = Arc::new(TcpTransport::new(book, identity, options, threads.handle()));
    let client = Arc::new(Client::new(None, transport, addresses.to_vec(), config.clone()));
    let acquainted = Client::stay_acquainted(Arc::downgrade(&client));
    drop(threads.handle().spawn(acquainted));
    Ok(ClusterConnection::Own { client, threads, network })
}

impl Storage {
    /// Returns the store of the cluster that has a node at one of `addresses` ("host:port").
    ///
    /// No node is contacted yet: a cluster that does not respond is an error of the first request.
    pub fn connect(addresses: &[String], config: Config) -> Result<Self, StorageError> {
        Self::connect_with(addresses, config, None)
    }

    /// As [`Storage::connect`], with the certificates that the nodes require.
    pub fn connect_with(
        addresses: &[String],
        config: Config,
        tls: Option<ClusterTls>,
    ) -> Result<Self, StorageError> {
        let connection = connect(addresses, &config, tls)?;
        Ok(Self::from_connection(config, connection))
    }
}

impl ClusterNode {
    /// Starts a node: joins the cluster if its directory does not belong to one yet, and serves.
    ///
    /// Blocks until it listens.
    ///
    /// # Errors
    ///
    /// As [`Storage::open`]; [`StorageError::Refused`] if the cluster does not take it. Damaged files are an
    /// error only if the other nodes cannot do without them, or do not respond within
    /// [`Config::request_timeout`]: else the node is healed.
    pub fn start(config: NodeConfig) -> Result<Self, StorageError> {
        Self::start_with(config, NodeOptions::default())
    }

    /// As [`ClusterNode::start`], with further settings.
    pub fn start_with(config: NodeConfig, options: NodeOptions) -> Result<Self, StorageError> {
        config.storage.validate()?;
        let (listener, address) = listen(&config.listen)?;
        let storage = config.storage.clone();
        let current = Arc::new(Current::new(config, options, listener, address)?);
        let watcher = current.start().and_then(|()| Watcher::start(&current));
        let watcher = watcher.inspect_err(|_| drop(current.stop()))?;
        Ok(Self { current, address, config: storage, watcher: Mutex::new(Some(watcher)) })
    }

    /// Returns the address at which the node listens.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the number of the node.
    pub fn id(&self) -> NodeId {
        self.current.id()
    }

    /// Returns the number of the cluster: random, the same for all of its nodes and for ever; 0 while the
    /// node begins again with an empty directory.
    pub fn cluster(&self) -> u64 {
        self.current.running().map_or(0, |running| running.node.identity.cluster)
    }

    /// Whether the node knows of other nodes of its cluster.
    pub fn has_others(&self) -> bool {
        self.current.running().is_some_and(|running| running.has_others())
    }

    /// Returns the store of the cluster; requests to ranges that this node leads stay in this process.
    pub fn storage(&self) -> Storage {
        Storage::from_connection(self.config.clone(), ClusterConnection::Node(Arc::clone(&self.current)))
    }

    /// Has `extension` serve the other gRPC methods at the node's address, until the node stops.
    pub fn extend(&self, extension: Extension) {
        *self.current.extension.write() = Some(extension);
    }

    /// Hands the lead of ranges over to others, so that no request waits for an election when the node stops.
    pub fn hand_over(&self) {
        if let Some(running) = self.current.running() {
            block_on(InRuntime::new(self.current.threads.handle(), running.node.hand_over()));
        }
    }

    /// Returns the last damage to stored bytes that was found since the start. They are given up, or about
    /// to be, or the other nodes cannot do without them.
    pub fn damage(&self) -> Option<StorageError> {
        let damage = self.current.running().and_then(|running| running.node.damage());
        damage.or_else(|| self.current.last_damage())
    }

    /// Stops the node: completes open requests, makes a checkpoint, releases the directory.
    pub fn stop(&self) -> Result<(), StorageError> {
        let Some(watcher) = self.watcher.lock().take() else { return Ok(()) };
        watcher.stop();
        self.current.stop()
    }
}

impl Drop for ClusterNode {
    fn drop(&mut self) {
        if let Err(error) = self.stop() {
            tracing::warn!(%error, "the node was not stopped cleanly; its log has what is missing");
        }
    }
}
