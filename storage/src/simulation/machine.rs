//! A machine: a disk, a clock, and a process that lives on it from time to time.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

use openraft::AsyncRuntime as _;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::{
    clock::SimulatedClock,
    network::{OUTSIDE, SimulatedNetwork, address_of},
    options::Options,
    trace::Trace,
};
use crate::{
    client::Client,
    cluster::{self, Diagnosis, Neighbours, NodeConfig, PeersFile, Repair},
    config::Config,
    error::StorageError,
    kv::{KeyRange, ScanLimit, Timestamp},
    network::{Identity, Transport},
    node::{Node, NodeHandler},
    placement::READ_REPLICA,
    range::{NodeId, Space},
    rpc::Peer,
    runtime::Runtime,
    testing::{Fault, SimulatedDisk},
};

/// Size of a disk.
const CAPACITY: u64 = 256 << 20;

/// A machine of the cluster.
pub(super) struct Machine {
    /// The number of the machine, and of its first node.
    pub(super) node: NodeId,
    pub(super) clock: Arc<SimulatedClock>,
    state: Mutex<State>,
    network: Arc<SimulatedNetwork>,
    options: Options,
    trace: Arc<Trace>,
}

struct State {
    /// The id of its node; `None` lets the cluster choose one.
    id: Option<NodeId>,
    disk: SimulatedDisk,
    life: u64,
    /// Number of processes that have died so far, also while they started.
    deaths: u64,
    running: Option<Running>,
    /// Whether a process is starting or stopping.
    busy: bool,
    /// Whether the machine has lost its disk.
    lost: bool,
    /// Whether the power is being cut: the disk takes no writes any more, now or soon.
    dying: bool,
    /// Whether its state file is damaged.
    damaged: bool,
    /// Whether its disk is an old copy.
    outdated: bool,
}

/// A running process.
#[derive(Clone)]
pub(super) struct Running {
    pub(super) node: Arc<Node>,
    pub(super) client: Arc<Client>,
    /// Closed when the process dies.
    pub(super) dead: Arc<Semaphore>,
}

/// The death of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Death {
    /// The process is killed: all of its writes stay.
    Kill,
    /// The power is cut: any part of the writes that are not durable may be lost.
    PowerCut(u64),
    /// The disk is lost too.
    LostDisk,
}

/// Returns whether a disk has a whole data directory: the file with the node's identity is written last.
fn is_made(disk: &SimulatedDisk) -> bool {
    disk.files().iter().any(|(path, _)| path.ends_with("NODE"))
}

/// Ends the tasks that are left of a dead process: they see only its dead disk, and reach no other node.
fn bury(process: Running) {
    process.dead.close();
    drop(Runtime::spawn(async move {
        let _failed = process.node.stop().await;
    }));
}

impl Machine {
    pub(super) fn new(
        node: NodeId,
        options: &Options,
        network: &Arc<SimulatedNetwork>,
        trace: &Arc<Trace>,
    ) -> Self {
        let disk = SimulatedDisk::new();
        disk.set_capacity(CAPACITY, true);
        Self {
            node,
            clock: Arc::default(),
            state: Mutex::new(State {
                disk,
                life: 0,
                deaths: 0,
                running: None,
                busy: false,
                lost: false,
                dying: false,
                damaged: false,
                outdated: false,
                id: Some(node),
            }),
            network: Arc::clone(network),
            options: options.clone(),
            trace: Arc::clone(trace),
        }
    }

    /// Returns the process, if it runs.
    pub(super) fn running(&self) -> Option<Running> {
        self.state.lock().running.clone()
    }

    pub(super) fn is_up(&self) -> bool {
        self.state.lock().running.is_some()
    }

    pub(super) fn disk(&self) -> SimulatedDisk {
        self.state.lock().disk.clone()
    }

    /// Replaces the disk of a machine that is down.
    pub(super) fn set_disk(&self, disk: SimulatedDisk) {
        disk.set_capacity(CAPACITY, true);
        let mut state = self.state.lock();
        (state.disk, state.lost) = (disk, true);
    }

    pub(super) fn id(&self) -> Option<NodeId> {
        self.state.lock().id
    }

    pub(super) fn set_id(&self, id: Option<NodeId>) {
        self.state.lock().id = id;
    }

    pub(super) fn is_outdated(&self) -> bool {
        self.state.lock().outdated
    }

    pub(super) fn set_outdated(&self, outdated: bool) {
        self.state.lock().outdated = outdated;
    }

    /// Settings of this machine's node.
    fn config(&self, disk: SimulatedDisk) -> NodeConfig {
        let clock: Arc<SimulatedClock> = Arc::clone(&self.clock);
        let storage = Config { clock, disk: Arc::new(disk), ..self.options.config() };
        let mut labels = BTreeMap::from([("zone".to_owned(), format!("z{}", self.node.0))]);
        if self.options.joins_as_read_replica(self.node) {
            labels.insert(READ_REPLICA.to_owned(), String::new());
        }
        NodeConfig {
            folder: PathBuf::from("/data"),
            node: self.id(),
            listen: String::new(),
            advertise: None,
            join: if self.id() == Some(NodeId(1)) { Vec::new() } else { vec![address_of(NodeId(1))] },
            labels,
            report_every: Duration::from_millis(300),
            storage,
            placement: self.options.placement(),
        }
    }

    /// Starts a process, unless one runs, and tries until it runs: the cluster may let a node join only
    /// later.
    ///
    /// # Errors
    ///
    /// If the process cannot run with the data on its disk.
    pub(super) async fn start(&self, seeds: &[String]) -> Result<(), StorageError> {
        {
            // A process that is starting or stopping must finish that first.
            while self.state.lock().busy {
                Runtime::sleep(Duration::from_millis(20)).await;
            }
            let mut state = self.state.lock();
            if state.running.is_some() {
                return Ok(());
            }
            state.busy = true;
        }
        let (started, life) = loop {
            let (disk, life, deaths) = {
                let mut state = self.state.lock();
                state.life += 1;
                (state.disk.clone(), state.life, state.deaths)
            };
            let started = self.start_once(disk.clone(), life, seeds).await;
            let (dead, dying) = {
                let state = self.state.lock();
                (state.deaths > deaths, state.dying)
            };
            match started {
                Ok(running) if dead => {
                    self.trace.event(format_args!("node {} died on its way up", self.node));
                    bury(running);
                }
                // The power is being cut, or was.
                Err(error) if dead || dying => {
                    self.trace.event(format_args!("node {} died on its way up: {error}", self.node));
                    Runtime::sleep(Duration::from_millis(20)).await;
                }
                // The cluster does not respond, or not yet.
                Err(StorageError::Unavailable { reason } | StorageError::Refused { reason }) => {
                    self.trace.event(format_args!("node {} does not join: {reason}", self.node));
                    Runtime::sleep(Duration::from_millis(500)).await;
                }
                Err(damage) if damage.is_damage() && self.may_be_damaged() => {
                    self.trace.event(format_args!("node {} does not start: {damage}", self.node));
                    Runtime::sleep(Duration::from_millis(500)).await;
                }
                // On a full disk a data directory can be opened, but not created.
                Err(full) if full.is_full() && !is_made(&disk) => {
                    self.trace.event(format_args!("node {} cannot be made: {full}", self.node));
                    Runtime::sleep(Duration::from_millis(500)).await;
                }
                other => break (other, life),
            }
        };
        let mut state = self.state.lock();
        state.busy = false;
        state.running = Some(started?);
        self.trace.event(format_args!("node {} is up, life {life}", self.node));
        Ok(())
    }

    /// Does the same as `ClusterNode::start`, on a simulated network.
    pub(super) async fn start_once(
        &self,
        disk: SimulatedDisk,
        life: u64,
        seeds: &[String],
    ) -> Result<Running, StorageError> {
        let mut config = self.config(disk);
        let address = self.network.address(self.node);
        if self.state.lock().lost {
            // The operator of a node that lost its disk knows that it must not bootstrap another cluster.
            config.join = seeds.iter().filter(|seed| **seed != address).cloned().collect();
        }
        let (directory, mut who, founds) = cluster::identity(&config)?;
        let path = directory.path().to_owned();
        let mut peers = PeersFile::open(&path, who.node, &config.storage.disk)?;
        if who.cluster == 0 {
            let stranger = self.network.endpoint(OUTSIDE + self.node.0, 0, Identity::new(NodeId(0), 0));
            let others = cluster::join(&config, &mut who, &address, stranger).await?;
            peers = PeersFile::open(&path, who.node, &config.storage.disk)?;
            peers.keep(&others)?;
        }
        let identity = Identity::new(who.node, who.cluster);
        let endpoint = self.network.endpoint(self.node.0, life, Arc::clone(&identity));
        endpoint.learn(&peers.known());
        self.network.open(self.node, life);
        let transport: Arc<dyn Transport> = endpoint;
        let neighbours = Neighbours {
            peers: Arc::new(peers),
            transport: Arc::clone(&transport),
            address: address.clone(),
            seeds: config.join.clone(),
        };
        let expect_damage =
            |damage| assert!(self.may_be_damaged(), "node {} does not open: {damage}", self.node);
        let node =
            cluster::start_node(&config, directory, (who, founds), &neighbours, &expect_damage).await?;
        self.set_id(Some(who.node));
        transport.learn(&[Peer { node: who.node, address }]);
        self.network.serve(self.node, life, identity, Arc::new(NodeHandler(Arc::downgrade(&node))));
        let client = cluster::take_part(&node, &config, neighbours);
        Ok(Running { node, client, dead: Arc::new(Semaphore::new(0)) })
    }

    /// Cuts the power after so many operations of the disk: between two writes, or in the middle of one.
    pub(super) fn cut_power_after(&self, operations: u64) {
        let mut state = self.state.lock();
        state.dying = true;
        state.disk.inject(Fault::Crash(operations));
    }

    /// Returns whether the process runs and its power is not being cut, nor its state damaged.
    pub(super) fn is_well(&self) -> bool {
        let state = self.state.lock();
        state.running.is_some() && !state.dying && !state.damaged
    }

    /// Returns whether a start may find damage: the disk is an old one, or replaying the log reads a damaged page.
    fn may_be_damaged(&self) -> bool {
        self.is_outdated() || self.state.lock().damaged
    }

    pub(super) fn set_damaged(&self, damaged: bool) {
        self.state.lock().damaged = damaged;
    }

    /// Reads all values; returns their damage, if there is any, once its repair is permitted.
    pub(super) async fn diagnose(&self) -> Option<(Repair, StorageError)> {
        let Running { node, client, .. } = self.running()?;
        let (keys, all) = (KeyRange::all(), ScanLimit { entries: usize::MAX, bytes: usize::MAX });
        let _damaged =
            node.store().view().and_then(|view| view.scan_entries(Space::User, &keys, all, Timestamp(0)));
        let (damage, mut diagnosis) = (node.damage()?, Diagnosis::default());
        loop {
            match diagnosis.permitted(&node, &client).await {
                Ok(repair) => return Some((repair, damage)),
                Err(reason) => self.trace.event(format_args!("node {} stays damaged: {reason}", self.node)),
            }
            Runtime::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Ends the process at once.
    pub(super) fn die(&self, death: Death) {
        let mut state = self.state.lock();
        let running = state.running.take();
        if running.is_none() && !state.dying {
            return;
        }
        let old = state.disk.clone();
        state.deaths += 1;
        state.disk = match death {
            Death::Kill => old.after_kill(),
            Death::PowerCut(seed) => old.after_power_cut(seed),
            Death::LostDisk => SimulatedDisk::new(),
        };
        state.disk.set_capacity(CAPACITY, true);
        state.lost |= death == Death::LostDisk;
        state.dying = false;
        drop(state);
        self.trace.event(format_args!("node {} dies: {death:?}", self.node));
        old.inject(Fault::Crash(0));
        self.network.close(self.node);
        // A node that was starting or stopping has no process yet, or none any more.
        running.into_iter().for_each(bury);
    }

    /// Stops the process as an operator would.
    pub(super) async fn stop(&self) {
        self.stop_and(|_, _| ()).await;
    }

    /// Stops the process, and changes its disk before any other one starts.
    pub(super) async fn stop_and(&self, change: impl FnOnce(&SimulatedDisk, &NodeConfig)) {
        let Some(running) = self.running() else { return };
        running.node.hand_over().await;
        let running = {
            let mut state = self.state.lock();
            let Some(running) = state.running.take() else { return };
            state.busy = true;
            running
        };
        self.trace.event(format_args!("node {} stops", self.node));
        running.dead.close();
        self.network.close(self.node);
        let stopped = running.node.stop().await;
        self.trace.event(format_args!("node {} stopped: {stopped:?}", self.node));
        change(&self.disk(), &self.config(self.disk()));
        self.state.lock().busy = false;
    }

    /// Gives the disk all its space, or only `left` bytes more than are in use.
    pub(super) fn set_space(&self, left: Option<u64>) {
        let disk = self.disk();
        disk.set_capacity(left.map_or(CAPACITY, |left| disk.used_bytes() + left), true);
    }
}
