//! Starting and stopping a node, which may happen several times in one process.

use std::{
    net::{SocketAddr, TcpListener},
    sync::{Arc, Weak, atomic::AtomicBool},
};

use openraft::AsyncRuntime as _;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{oneshot, watch};

use super::{
    NodeConfig, NodeOptions, addresses, comparison, healing, host::Host, neighbours::Neighbours,
    peers::PeersFile, reporter::Reporter, restore,
};
use crate::{
    block_on::block_on,
    client::{Client, sweep},
    data_directory::DataDirectory,
    durability::{ONLY_ALONE, RelaxedDurability},
    error::StorageError,
    network::{self, AddressBook, ExtensionSlot, NetworkOptions, Server, TcpTransport, Transport},
    node::{Node, NodeHandler, NodeIdentity, PlacementService, has_all_alone},
    placement::{Join, NodeRecord, NodeState, READ_REPLICA},
    range::NodeId,
    rpc::{Peer, Reply, Request, decode_joined, encode_join},
    runtime::{self, InRuntime, Runtime, Threads},
};

pub(super) const VOLATILE: &str = "a node that keeps its data in memory cannot be in a cluster with others";

/// A node of this process, with the same address and number in each of its lives.
#[derive(derive_more::Debug)]
#[debug("Current {{ advertised: {advertised:?}, .. }}")]
pub(crate) struct Current {
    pub(super) config: NodeConfig,
    pub(super) threads: Arc<Threads>,
    pub(super) network: NetworkOptions,
    pub(super) extension: ExtensionSlot,
    version: String,
    relaxed_durability: Option<RelaxedDurability>,
    /// Stays open between two lives, so that no other process takes the port.
    pub(super) listener: Mutex<Option<TcpListener>>,
    /// Has a receiver for each server that still has its socket.
    pub(super) servers: watch::Sender<()>,
    /// The address that is advertised to other nodes.
    advertised: String,
    id: RwLock<NodeId>,
    running: RwLock<Option<Arc<Running>>>,
    /// The damage whose repair was permitted last.
    last_damage: Mutex<Option<StorageError>>,
}

/// One life of a node, from a start to the next stop.
pub(super) struct Running {
    pub(super) node: Arc<Node>,
    pub(super) client: Arc<Client>,
    pub(super) peers: Arc<PeersFile>,
    /// Whether the node has had all its replicas.
    pub(super) has_replicas: AtomicBool,
    transport: Arc<TcpTransport>,
    /// The senders that stop the server for other nodes, and that for processes of this machine.
    shutdown: Mutex<Vec<oneshot::Sender<()>>>,
}

impl Running {
    /// Whether the node knows of others.
    pub(super) fn has_others(&self) -> bool {
        self.node.shared.health.fence.is_restoring()
            || self.transport.peers().iter().any(|peer| peer.node != self.node.id())
    }
}

/// Listens at "host:port".
pub(super) fn listen(at: &str) -> Result<(TcpListener, SocketAddr), StorageError> {
    let failed = |error| StorageError::io("listen at", at, error);
    let listener = TcpListener::bind(at).map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    Ok((listener, address))
}

impl Current {
    pub(super) fn new(
        config: NodeConfig,
        NodeOptions { tls, version, relaxed_durability }: NodeOptions,
        listener: TcpListener,
        address: SocketAddr,
    ) -> Result<Self, StorageError> {
        let advertised = config.advertise.clone().unwrap_or_else(|| address.to_string());
        Ok(Self {
            network: NetworkOptions { tls, ..NetworkOptions::from_config(&config.storage) },
            extension: Arc::default(),
            version,
            relaxed_durability,
            config,
            threads: Arc::new(Threads::start("storage")?),
            listener: Mutex::new(Some(listener)),
            servers: watch::Sender::new(()),
            advertised,
            id: RwLock::new(NodeId(0)),
            running: RwLock::new(None),
            last_damage: Mutex::new(None),
        })
    }

    /// The present life, if there is one.
    pub(super) fn running(&self) -> Option<Arc<Running>> {
        self.running.read().clone()
    }

    pub(super) fn id(&self) -> NodeId {
        *self.id.read()
    }

    pub(super) fn last_damage(&self) -> Option<StorageError> {
        self.last_damage.lock().clone()
    }

    pub(super) fn set_last_damage(&self, damage: StorageError) {
        *self.last_damage.lock() = Some(damage);
    }

    /// Begins a life.
    pub(super) fn start(&self) -> Result<(), StorageError> {
        let NodeConfig { folder: directory, storage, .. } = &self.config;
        // A volume that has failed may be unmounted by now, and must not become a new cluster.
        if self.id() != NodeId(0) && NodeIdentity::read(directory, storage.disk.as_ref())?.is_none() {
            return Err(StorageError::NoFolder { path: directory.clone() });
        }
        let running = block_on(InRuntime::new(self.threads.handle(), self.start_in()))?;
        *self.id.write() = running.node.id();
        *self.running.write() = Some(Arc::new(running));
        Ok(())
    }

    /// Ends the present life.
    pub(super) fn end(&self) -> Result<(), StorageError> {
        let Some(running) = self.running.write().take() else { return Ok(()) };
        for shutdown in running.shutdown.lock().drain(..) {
            // The server may have ended by itself.
            let _ended = shutdown.send(());
        }
        running.peers.close();
        let stopped = block_on(InRuntime::new(self.threads.handle(), running.node.stop()));
        running.transport.stop();
        stopped
    }

    /// Stops the node and its threads for good, and releases its port.
    pub(super) fn stop(&self) -> Result<(), StorageError> {
        let stopped = self.end();
        drop(self.listener.lock().take());
        // The extension may hold a handle of this node.
        drop(self.extension.write().take());
        self.threads.stop();
        block_on(self.servers.closed());
        stopped
    }

    async fn start_in(&self) -> Result<Running, StorageError> {
        let config = &self.config;
        let (directory, mut who, founds) = identity(config)?;
        let path = directory.path().to_owned();
        let book = AddressBook::new();
        let mut peers = PeersFile::open(&path, who.node, &config.storage.disk)?;
        if self.relaxed_durability.is_some() && !(config.join.is_empty() && peers.known().is_empty()) {
            return Err(StorageError::Refused { reason: ONLY_ALONE.into() });
        }
        peers.known().iter().for_each(|peer| book.set(peer.node, &peer.address));
        let options = self.network.clone();
        if who.cluster == 0 {
            let stranger = network::Identity::new(NodeId(0), 0);
            let runtime = tokio::runtime::Handle::current();
            let transport = TcpTransport::new(book.clone(), stranger, options.clone(), runtime);
            let others = join(config, &mut who, &self.advertised, Arc::new(transport)).await?;
            others.iter().for_each(|peer| book.set(peer.node, &peer.address));
            // Saved before the directory has an identity: then the node may be started without any address.
            peers = PeersFile::open(&path, who.node, &config.storage.disk)?;
            peers.keep(&others)?;
        }
        let identity = network::Identity::new(who.node, who.cluster);
        let runtime = self.threads.handle();
        let transport = TcpTransport::new(book, Arc::clone(&identity), options.clone(), runtime);
        let transport = Arc::new(transport);
        let neighbours = Neighbours {
            peers: Arc::new(peers),
            transport: Arc::clone(&transport) as Arc<dyn Transport>,
            address: self.advertised.clone(),
            seeds: config.join.clone(),
        };
        let failed = |error| StorageError::io("listen at", &config.listen, error);
        let listener = self.listener.lock().as_ref().map(TcpListener::try_clone);
        let listener = listener.ok_or(StorageError::Closed)?.map_err(failed)?;
        let note_damage = |damage| self.set_last_damage(damage);
        let node = healing::start_node(config, directory, (who, founds), &neighbours, &note_damage).await?;
        node.version.get_or_init(|| self.version.clone());
        // `PEERS` may have been deleted, so the replicas are checked too.
        if let Some(policy) = &self.relaxed_durability
            && has_all_alone(node.store(), who.node).unwrap_or(false)
        {
            node.shared.log.relax(policy);
        }
        // Not before: requests to all peers would wait for this node.
        transport.learn(&[Peer { node: who.node, address: self.advertised.clone() }]);
        let handler = Arc::new(NodeHandler(Arc::downgrade(&node)));
        let (local_handler, ours) = (Arc::clone(&handler), Arc::clone(&identity));
        let server = match Server::new(listener, handler, identity, options.clone()) {
            Ok(server) => server.with_extension(Arc::clone(&self.extension)),
            Err(error) => {
                node.stop().await?;
                return Err(failed(error));
            }
        };
        let peers = Arc::clone(&neighbours.peers);
        let client = take_part(&node, config, neighbours);
        let mut shutdown = vec![serve(server, self.servers.subscribe())];
        let owner_socket = node.owner_socket().ok_or(StorageError::Closed)?;
        match owner_socket.open().and_then(|socket| Server::local(socket, local_handler, ours, options)) {
            Ok(server) => shutdown.push(serve(server, self.servers.subscribe())),
            // The node serves other machines above all, and not every file system has sockets.
            Err(error) => tracing::warn!(%error, "local processes cannot connect to the data directory"),
        }
        let (has_replicas, shutdown) = (AtomicBool::new(false), Mutex::new(shutdown));
        Ok(Running { node, client, peers, has_replicas, transport, shutdown })
    }
}

/// Serves until the sender is used or dropped, and keeps `serving` until the socket is closed.
fn serve(server: Server, serving: watch::Receiver<()>) -> oneshot::Sender<()> {
    let (shutdown, stopping) = oneshot::channel::<()>();
    drop(Runtime::spawn(async move {
        let stopped = async {
            let _dropped = stopping.await;
        };
        if let Err(error) = server.serve(stopped).await {
            tracing::error!(%error, "the network of this node ended");
        }
        drop(serving);
    }));
    shutdown
}

/// Returns the identity of the directory, or that of a new one, and whether the node founds a cluster.
pub(crate) fn identity(config: &NodeConfig) -> Result<(DataDirectory, NodeIdentity, bool), StorageError> {
    let disk = config.storage.disk.as_ref();
    let directory = DataDirectory::open(&config.folder, disk)?;
    let known = NodeIdentity::read(directory.path(), disk)?;
    let now = config.storage.clock.wall().0;
    // A node that was killed while it joined knows its cluster, but has no identity yet: it joins again.
    let begun = PeersFile::open(directory.path(), NodeId(0), &config.storage.disk)?;
    let founds = config.join.is_empty() && begun.known().is_empty();
    match (known, config.node) {
        (Some(known), Some(node)) if known.node != node => Err(StorageError::Refused {
            reason: format!(
                "the directory `{}` belongs to node {}, not to node {node}",
                config.folder.display(),
                known.node
            )
            .into(),
        }),
        (Some(known), _) => Ok((directory, known, false)),
        (None, _) if !founds && disk.is_volatile() => Err(StorageError::Refused { reason: VOLATILE.into() }),
        (None, _) if founds && config.labels.contains_key(READ_REPLICA) => {
            Err(StorageError::Refused { reason: "a new read replica needs a cluster to join".into() })
        }
        (None, node) if founds => {
            let node = node.unwrap_or(NodeId(1));
            let identity = NodeIdentity { node, cluster: runtime::random(), incarnation: now };
            Ok((directory, identity, true))
        }
        (None, node) => {
            // The cluster gives its own number, and that of this node if none was set.
            let identity = NodeIdentity { node: node.unwrap_or(NodeId(0)), cluster: 0, incarnation: now };
            Ok((directory, identity, false))
        }
    }
}

/// Starts the tasks of a node in a cluster: reports, greetings, and the placement driver where it leads.
/// Returns its client.
pub(crate) fn take_part(node: &Arc<Node>, config: &NodeConfig, neighbours: Neighbours) -> Arc<Client> {
    let (transport, neighbours) = (Arc::clone(node.transport()), Arc::new(neighbours));
    let client = Client::new(Some(Arc::clone(node)), transport, config.join.clone(), config.storage.clone());
    let client = Arc::new(client);
    drop(Runtime::spawn(sweep(Arc::downgrade(&client))));
    let (address, peers) = (neighbours.address.clone(), Arc::clone(&neighbours.peers));
    let mut record = NodeRecord {
        id: node.id(),
        address: address.clone(),
        labels: config.labels.clone(),
        state: NodeState::Active,
        incarnation: node.identity.incarnation,
    };
    record.labels.remove(READ_REPLICA);
    let host =
        Host::new(node, Arc::clone(&client), record, config.placement.clone(), Arc::clone(&neighbours));
    *node.placement.write() = Some(Arc::downgrade(&host) as Weak<dyn PlacementService>);
    drop(Runtime::spawn(host.run()));
    let reporter = Reporter {
        node: Arc::downgrade(node),
        client: Arc::clone(&client),
        address,
        labels: config.labels.clone(),
        every: config.report_every,
        busy: Default::default(),
        peers,
    };
    drop(Runtime::spawn(reporter.run()));
    drop(Runtime::spawn(neighbours.keep_in_touch(Arc::downgrade(node))));
    drop(Runtime::spawn(comparison::run(
        Arc::downgrade(node),
        Arc::downgrade(&client),
        comparison::PAUSE_MAX,
    )));
    for seed in &config.join {
        drop(Runtime::spawn(addresses::check_seed(Arc::downgrade(node), seed.clone())));
    }
    if node.shared.health.fence.is_restoring() {
        drop(Runtime::spawn(restore::run(Arc::downgrade(node))));
    }
    client
}

/// Asks the cluster to take this node; sets its identity in `who`, and returns the nodes of the cluster.
pub(crate) async fn join(
    config: &NodeConfig,
    who: &mut NodeIdentity,
    address: &str,
    transport: Arc<dyn Transport>,
) -> Result<Vec<Peer>, StorageError> {
    let client = Client::new(None, transport, config.join.clone(), config.storage.clone());
    client.wait_for_connection(config.storage.request_timeout).await?;
    if config.labels.contains_key(READ_REPLICA) {
        client.expect_read_replicas().await?;
    }
    // The time of the cluster: a directory that replaces a lost one is newer, whatever clock this machine has.
    who.incarnation = client.config.clock.wall().0;
    let join = Join {
        node: (who.node.0 > 0).then_some(who.node),
        address: address.to_owned(),
        labels: config.labels.clone(),
        incarnation: who.incarnation,
    };
    let request = Request::Join(encode_join(&join));
    let Reply::Bytes(bytes) = client.call_placement(request, config.storage.request_timeout).await? else {
        return Err(StorageError::unexpected_reply());
    };
    let joined = decode_joined(bytes).map_err(|reason| StorageError::Refused {
        reason: format!("the cluster's response is malformed: {reason}").into(),
    })?;
    (who.node, who.cluster) = (joined.node, joined.cluster);
    Ok(joined.peers)
}
