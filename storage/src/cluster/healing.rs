//! Healing a node whose stored bytes are damaged: it never serves them, and the other nodes repair it, if
//! they have the data that it gives up for that: the ranges of damaged values, or else everything.

use std::{
    sync::{Arc, mpsc},
    thread,
    time::Duration,
};

use super::{NodeConfig, neighbours::Neighbours, peers::PeersFile, scrub::Scrub, start::Current};
use crate::{
    block_on::block_on,
    client::Client,
    config::Config,
    data_directory::DataDirectory,
    error::StorageError,
    kv::Timestamp,
    node::{Node, NodeIdentity, Opened},
    quarantine::Quarantine,
    range::NodeId,
    rpc::{Request, is_unknown_request},
    runtime::InRuntime,
    state::{Excision, Loss},
};

/// The time between two checks of a running node for damage.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The most checks that wait for the thread which has met the damage.
const LOOKS_MAX: u32 = 600;
/// The time in which a node reads all its values once.
const SCRUB_PERIOD: Duration = Duration::from_hours(7 * 24);
/// The time for which a running node asks whether it may give up its data; the next check asks again.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// The message to the operator of a node that may not.
const NEEDED: &str = "\
    damaged; the repair waits until the cluster can do without the damaged data. If that lasts, start the nodes \
    that are down; if none is, save what can still be read";

/// The same message for a node that has forgotten votes or entries.
const OUTDATED: &str = "\
    an outdated directory has no vote. Start the nodes that are down and then this one, or start it with its newest \
    directory. If most directories are old copies, stop all nodes and run `genomdb cluster recover`";
/// The pause before a node is started again after a failure.
const RESTART_PAUSE: Duration = Duration::from_secs(1);

/// Watches a node for damage.
#[derive(Debug)]
pub(super) struct Watcher {
    stop: mpsc::Sender<()>,
    thread: thread::JoinHandle<()>,
}

impl Watcher {
    pub(super) fn start(current: &Arc<Current>) -> Result<Self, StorageError> {
        let (stop, stopped) = mpsc::channel();
        let current = Arc::clone(current);
        let thread = thread::Builder::new().name("storage-healing".to_owned());
        let thread = thread.spawn(move || watch(&current, &stopped));
        let thread = thread.map_err(|error| StorageError::io("start a thread of", "storage", error))?;
        Ok(Self { stop, thread })
    }

    pub(super) fn stop(self) {
        // Sending fails if the thread has ended by itself.
        let _ended = self.stop.send(());
        let _panicked = self.thread.join();
    }
}

fn watch(current: &Current, stopped: &mpsc::Receiver<()>) {
    let (mut diagnosis, mut scrub) = (Diagnosis::default(), Scrub::new(SCRUB_PERIOD));
    let pause = || current.running().map_or(RESTART_PAUSE, |_| LOOK_EVERY);
    while stopped.recv_timeout(pause()) == Err(mpsc::RecvTimeoutError::Timeout) {
        current.running().into_iter().for_each(|running| scrub.step(running.node.store()));
        look(current, &mut diagnosis);
    }
}

/// The data that a damaged node has to give up.
#[derive(Clone, Debug)]
pub(crate) enum Repair {
    /// Some replicas.
    Ranges(Loss),
    /// Its log and state.
    Node,
}

/// The planned repair of a running node that is damaged.
#[derive(Debug, Default)]
pub(crate) struct Diagnosis {
    pub(super) repair: Option<Repair>,
    /// The checks that have waited for the location of the damage.
    looks: u32,
    /// Whether the log reports why it cannot be repaired.
    pub(super) is_reported: bool,
}

impl Diagnosis {
    /// Returns the repair of a damaged node, once the placement driver permits it.
    pub(crate) async fn permitted(&mut self, node: &Node, client: &Client) -> Result<Repair, StorageError> {
        // A damaged node can no longer report on ranges that it leads, and the driver needs these reports.
        node.hand_over().await;
        let repair = match self.repair.take() {
            Some(planned) => self.repair.insert(planned),
            None => self.repair.insert(Repair::plan(node).await?),
        };
        if let Repair::Ranges(loss) = repair {
            let request =
                Request::GiveUpRanges { node: node.id(), ranges: loss.ranges.keys().copied().collect() };
            match client.call_placement(request, REQUEST_TIMEOUT).await {
                Err(error) if is_unknown_request(&error) => *repair = Repair::Node,
                permitted => return permitted.map(|_| repair.clone()),
            }
        }
        is_spared(client, node.id(), REQUEST_TIMEOUT).await.map(|()| Repair::Node)
    }
}

impl Repair {
    pub(super) async fn plan(node: &Node) -> Result<Self, StorageError> {
        if node.shared.log.damage().is_some() {
            return Ok(Self::Node);
        }
        let (disk, replicas) = (Arc::clone(&node.shared.config.disk), node.ranges());
        // The plan reads the state file itself, so no checkpoint may run meanwhile.
        let loss = node.shared.applier.run(move |store| Ok(Excision::plan(store, &disk, &replicas))).await?;
        Ok(loss.map_or(Self::Node, Self::Ranges))
    }

    /// Gives up the data of a node that does not run; its next start removes or quarantines it.
    pub(crate) fn begin(
        &self,
        config: &NodeConfig,
        damage: &StorageError,
    ) -> Result<DataDirectory, StorageError> {
        let Config { disk, clock, .. } = &config.storage;
        let directory = DataDirectory::open(&config.folder, disk.as_ref())?;
        match self {
            Self::Ranges(loss) => {
                Excision::carry_out(&directory.state(), disk, loss)?;
                let ranges: Vec<u64> = loss.ranges.keys().map(|range| range.0).collect();
                tracing::error!(%damage, ?ranges, "damaged: the node starts again, without its replicas of these ranges");
            }
            Self::Node => {
                // The time becomes the incarnation, and this clock may be slow.
                let earliest = PeersFile::open(directory.path(), NodeId(0), disk)?.next_incarnation();
                let now = clock.wall().max(Timestamp(earliest));
                let target =
                    Quarantine::begin(directory.path(), now, disk.as_ref())?.target(directory.path());
                tracing::error!(%damage, kept = %target.display(), "damaged: the node starts again, and gets all its replicas anew");
            }
        }
        Ok(directory)
    }
}

/// Heals the node if it has met damage, is outdated, or has stopped writing.
pub(super) fn look(current: &Current, diagnosis: &mut Diagnosis) {
    let Some(running) = current.running() else {
        // The node could not start again: the reason may be gone by now.
        if let Err(error) = current.start() {
            tracing::error!(%error, "the node cannot start yet, and tries again");
        }
        return;
    };
    let (health, damage) = (&running.node.shared.health, running.node.damage());
    let outdated = health.fence.outdated();
    let outdated = outdated.inspect(|_| running.peers.mark_outdated(running.node.identity.incarnation));
    let stopped = || health.stopped(&running.node.shared.log).filter(|_| running.node.damage().is_none());
    if let Some(reason) = outdated.or_else(stopped) {
        tracing::error!(%reason, "the node stops, and starts again");
        drop(running);
        let _same_reason = current.end();
        return;
    }
    let Some(damage) = damage else { return };
    // Without the key of the read that failed, one damaged value would cost all replicas of the node (HEAL-4).
    if running.node.store().is_damage_being_located() && diagnosis.looks < LOOKS_MAX {
        diagnosis.looks += 1;
        return;
    }
    let permitted = diagnosis.permitted(&running.node, &running.client);
    let repair = match block_on(InRuntime::new(current.threads.handle(), permitted)) {
        Ok(repair) => repair,
        Err(reason) => {
            if !std::mem::replace(&mut diagnosis.is_reported, true) {
                tracing::error!(%damage, %reason, "{NEEDED}");
            }
            return;
        }
    };
    *diagnosis = Diagnosis::default();
    // Before the node ends, so that its damage is reported while it restarts.
    current.set_last_damage(damage.clone());
    drop(running);
    if let Err(error) = current.end() {
        tracing::warn!(%error, "the damaged node did not stop cleanly");
    }
    if let Err(error) = repair.begin(&current.config, &damage).map(drop).and_then(|()| current.start()) {
        tracing::error!(%error, "the node cannot start yet, and tries again");
    }
}

/// Asks the placement driver whether every range can do without the data of a node (HEAL-2); an error if not,
/// or if there is no driver: then the driver's own range is one of those that cannot.
async fn is_spared(client: &Client, node: NodeId, timeout: Duration) -> Result<(), StorageError> {
    client.call_placement(Request::GiveUp { node }, timeout).await.map(drop)
}

/// Quarantines the files of a node that does not run, if it may give them up; else the damage is the error.
async fn give_up(
    config: &NodeConfig,
    node: NodeId,
    damage: StorageError,
    neighbours: &Neighbours,
    note_damage: &NoteDamage<'_>,
) -> Result<DataDirectory, StorageError> {
    let (NodeConfig { join, storage, .. }, transport) = (config, &neighbours.transport);
    if transport.peers().is_empty() && join.is_empty() {
        return Err(damage);
    }
    tracing::warn!(%damage, "damaged: checking whether the cluster needs this node's data");
    let is_outdated = damage.is_old_copy();
    if is_outdated {
        // A clone may advertise the address of its original.
        neighbours.expect_vacant(node, &neighbours.address).await?;
    }
    let client = Client::new(None, Arc::clone(transport), join.clone(), storage.clone());
    if let Err(reason) = is_spared(&client, node, storage.request_timeout).await {
        tracing::error!(%damage, %reason, "{}", if is_outdated { OUTDATED } else { NEEDED });
        return Err(damage);
    }
    note_damage(damage.clone());
    Repair::Node.begin(config, &damage)
}

/// Opens the directory of a node that is about to take part, and checks that it has all that others know of it.
async fn open(
    directory: DataDirectory,
    config: &Config,
    (who, founds): (NodeIdentity, bool),
    neighbours: &Neighbours,
) -> Result<Opened, StorageError> {
    let mut opened = Opened::open(directory, config.clone(), who, founds)?;
    neighbours.introduce(&mut opened).await.inspect_err(|_| opened.close())?;
    Ok(opened)
}

/// Takes the damage whose repair is permitted.
type NoteDamage<'a> = dyn Fn(StorageError) + Sync + 'a;

/// Opens the directory and starts the node; damaged files are quarantined, if they may be.
pub(crate) async fn start_node(
    config: &NodeConfig,
    directory: DataDirectory,
    (who, founds): (NodeIdentity, bool),
    neighbours: &Neighbours,
    note_damage: &NoteDamage<'_>,
) -> Result<Arc<Node>, StorageError> {
    neighbours.expect_no_original(who.node).await?;
    let transport = Arc::clone(&neighbours.transport);
    let damage = match open(directory, &config.storage, (who, founds), neighbours).await {
        Ok(opened) => {
            let store = Arc::clone(&opened.store);
            let error = match Node::start(opened, Arc::clone(&transport)).await {
                Ok(node) => return Ok(node),
                Err(error) => error,
            };
            // The groups may have met damage while they started.
            let damage = store.damage().ok_or(error)?;
            store.close();
            damage
        }
        Err(damage) if damage.is_damage() => damage,
        Err(error) => return Err(error),
    };
    let directory = give_up(config, who.node, damage, neighbours, note_damage).await?;
    Node::start(open(directory, &config.storage, (who, founds), neighbours).await?, transport).await
}
