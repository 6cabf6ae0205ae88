//! The host of the placement driver, which runs on the node that leads range 1, for as long as that leads.

use std::{
    sync::{
        Arc, Weak,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use openraft::AsyncRuntime as _;
use parking_lot::Mutex;

use super::{neighbours::Neighbours, restore, start::VOLATILE};
use crate::{
    client::{Client, Transacted},
    clock::Clock as _,
    durability::ONLY_ALONE,
    kv::{Condition, KeyRange, ScanLimit, Timestamp, Transaction, WriteBatch},
    node::{Node, PlacementService},
    placement::{ClusterId, Driver, NodeRecord, NodeState, Order, PlacementError, RangeRecord, Settings},
    range::{NodeId, RangeId, Space},
    rpc::{
        Admin, Failure, Hello, Joined, Orders, Peer, ReadMode, Reply, Request, Welcome, decode_join,
        decode_report, decode_update, encode_joined, encode_lags, encode_orders, encode_reply, encode_status,
    },
    runtime::Runtime,
};

/// The time between two turns of the driver.
const EVERY: Duration = Duration::from_millis(250);
/// The time that saving a change may take.
const SAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// The driver of this node, while it has one.
pub(crate) struct Host {
    node: Weak<Node>,
    client: Arc<Client>,
    /// The record of this node, for the registry of a new cluster.
    record: NodeRecord,
    settings: Settings,
    neighbours: Arc<Neighbours>,
    driver: Mutex<Option<Running>>,
    /// The number of drivers so far.
    loads: AtomicU64,
}

struct Running {
    driver: Driver,
    term: u64,
    /// The number of the driver: each counts its changes anew, also within a term.
    load: u64,
}

fn refused(error: &PlacementError) -> Failure {
    match error {
        // The sender tries again by itself.
        PlacementError::JustBegun => Failure::Busy(error.to_string()),
        _ => Failure::Invalid(error.to_string()),
    }
}

impl Host {
    pub(crate) fn new(
        node: &Arc<Node>,
        client: Arc<Client>,
        record: NodeRecord,
        settings: Settings,
        neighbours: Arc<Neighbours>,
    ) -> Arc<Self> {
        let (node, driver, loads) = (Arc::downgrade(node), Mutex::new(None), AtomicU64::new(0));
        Arc::new(Self { node, client, record, settings, neighbours, driver, loads })
    }

    /// Runs until the node stops.
    pub(crate) async fn run(self: Arc<Self>) {
        while let Some(node) = Node::next_turn(&self.node, EVERY).await {
            self.turn(&node).await;
        }
    }

    async fn turn(&self, node: &Arc<Node>) {
        let Some(term) = leads(node) else {
            *self.driver.lock() = None;
            return;
        };
        let known = self.driver.lock().as_ref().is_some_and(|running| running.term == term);
        if !known && let Err(reason) = self.load(node, term).await {
            tracing::warn!(%reason, "the placement driver does not begin");
            return;
        }
        if let Some(running) = self.driver.lock().as_mut() {
            running.driver.tick(now(node));
        }
        self.save().await;
    }

    /// Loads the driver from the registry, or writes the first registry.
    async fn load(&self, node: &Arc<Node>, term: u64) -> Result<(), String> {
        let mut entries = Vec::new();
        let mut next = Some(KeyRange::all());
        while let Some(keys) = next.take() {
            let limit = ScanLimit::default();
            let page = self.client.scan(Space::Placement, ReadMode::Linearizable, keys, limit).await;
            let page = page.map_err(|error| error.to_string())?;
            entries.extend(page.entries);
            next = page.next;
        }
        if entries.is_empty() {
            return self.bootstrap(node).await;
        }
        let driver = Driver::load(entries, term, now(node));
        let driver = driver.map_err(|error| error.to_string())?;
        let load = self.loads.fetch_add(1, Ordering::Relaxed);
        *self.driver.lock() = Some(Running { driver, term, load });
        Ok(())
    }

    /// Writes the registry of a new cluster; the next turn loads it.
    async fn bootstrap(&self, node: &Arc<Node>) -> Result<(), String> {
        let routes = node.routes().map_err(|failure| format!("{failure:?}"))?;
        let ranges: Vec<RangeRecord> = routes
            .into_iter()
            .map(|route| RangeRecord {
                descriptor: route.descriptor,
                voters: route.nodes.into_iter().collect(),
                learners: [].into(),
                configuration: 0,
                term: 0,
                leader: route.leader,
            })
            .collect();
        let cluster = ClusterId(u128::from(node.identity.cluster));
        let mut transaction = Transaction::default();
        let mut batch = WriteBatch::new();
        for (key, value) in Driver::first(cluster, &self.settings, &self.record, &ranges) {
            transaction.conditions.push(Condition::Absent(key.clone()));
            batch.put(key, value);
        }
        transaction.batch = batch;
        let written = self.client.transact(Space::Placement, transaction).await;
        written.map(drop).map_err(|error| error.to_string())
    }

    /// Saves the decisions of the driver. A driver that is shut out by another ends.
    async fn save(&self) {
        loop {
            let change = self.driver.lock().as_mut().and_then(|running| running.driver.change());
            let Some(change) = change else { return };
            let saved = self.client.transact(Space::Placement, change.transaction).await;
            let mut driver = self.driver.lock();
            match saved {
                Ok(Transacted::Committed(_)) => {
                    if let Some(running) = driver.as_mut() {
                        running.driver.saved(change.number);
                    }
                }
                // Loading anew shows whether the change was written.
                Ok(Transacted::ConditionFailed { .. }) | Err(_) => {
                    *driver = None;
                    return;
                }
            }
        }
    }

    /// Runs a function on the driver, if this node has it.
    fn with<T>(
        &self,
        node: &Node,
        run: impl FnOnce(&mut Running) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let leader = node.group(RangeId::PLACEMENT).ok().and_then(|group| group.leader());
        match self.driver.lock().as_mut() {
            Some(running) => run(running),
            None if leader == Some(node.id()) => Err(Failure::Busy("the placement driver begins".into())),
            None => Err(Failure::NotLeader { range: RangeId::PLACEMENT, leader }),
        }
    }

    /// Waits until a change of the driver `load` is saved.
    async fn saved(&self, node: &Node, load: u64, number: u64) -> Result<(), Failure> {
        let saved = |running: &mut Running| {
            // The next driver knows only the changes that were saved.
            let is_same = running.load == load;
            let forgotten = || Failure::Busy("the placement driver was replaced".into());
            is_same.then(|| running.driver.saved_number()).ok_or_else(forgotten)
        };
        let mut waited = Duration::ZERO;
        while self.with(node, saved)? < number {
            if waited > SAVE_TIMEOUT {
                return Err(Failure::Busy("the registry takes no changes".into()));
            }
            /// The driver saves at its next turn.
            const LOOK_EVERY: Duration = Duration::from_millis(20);
            Runtime::sleep(LOOK_EVERY).await;
            waited += LOOK_EVERY;
        }
        Ok(())
    }

    async fn respond(&self, request: Request) -> Result<Reply, Failure> {
        let node = self.node.upgrade().ok_or_else(|| Failure::Busy("the node is stopping".into()))?;
        let now = now(&node);
        let malformed = |reason: &str| Failure::Invalid(format!("malformed: {reason}"));
        match request {
            Request::Report(report) => {
                let report = decode_report(report).map_err(malformed)?;
                let orders = self.with(&node, |Running { driver, .. }| {
                    let orders = driver.report(report, now).map_err(|error| refused(&error))?;
                    Ok(with_limits(orders, driver))
                })?;
                Ok(Reply::Bytes(encode_orders(&orders)))
            }
            Request::Update(update) => {
                let update = decode_update(update).map_err(malformed)?;
                let reply = self.with(&node, |Running { driver, .. }| {
                    let reply = driver.update(update, now).map_err(|error| refused(&error))?;
                    Ok(reply.map(|(orders, supervision)| (with_limits(orders, driver), supervision)))
                })?;
                Ok(Reply::Bytes(encode_reply(reply)))
            }
            Request::Join(_) if node.shared.log.is_relaxed() => Err(Failure::Invalid(ONLY_ALONE.into())),
            Request::Join(_) if node.shared.config.disk.is_volatile() => {
                Err(Failure::Invalid(VOLATILE.into()))
            }
            Request::Join(join) => {
                let join = decode_join(join).map_err(malformed)?;
                let (load, (id, number)) = self.with(&node, |Running { driver, load, .. }| {
                    Ok((*load, driver.join(join, now).map_err(|error| refused(&error))?))
                })?;
                self.saved(&node, load, number).await?;
                let peers = self.with(&node, |running| Ok(peers(&running.driver)))?;
                let joined = Joined { node: id, cluster: node.identity.cluster, peers };
                Ok(Reply::Bytes(encode_joined(&joined)))
            }
            Request::GiveUp { node: damaged } => {
                self.permit(&node, |driver| driver.give_up(damaged, now)).await
            }
            Request::GiveUpRanges { node: damaged, ranges } => {
                self.permit(&node, |driver| driver.give_up_ranges(damaged, &ranges, now)).await
            }
            Request::Hello(hello) => Ok(Reply::Bytes(self.welcome(&node, &hello).encode())),
            Request::Inventory => Ok(Reply::Bytes(restore::inventory(&node)?.encode())),
            Request::Admin(admin) => self.admin(&node, admin).await,
            other => Err(Failure::Invalid(format!("not a request to the placement driver: {other:?}"))),
        }
    }

    /// Lets the driver decide whether a damaged node may give up replicas.
    async fn permit(
        &self,
        node: &Node,
        decide: impl FnOnce(&mut Driver) -> Result<(), PlacementError>,
    ) -> Result<Reply, Failure> {
        // A driver that was replaced may think that all is well.
        node.group(RangeId::PLACEMENT)?.barrier().await?;
        // The nodes that are needed may be starting.
        let not_now = |error: PlacementError| Failure::Busy(error.to_string());
        self.with(node, |running| decide(&mut running.driver).map_err(not_now))?;
        Ok(Reply::Done)
    }

    /// Returns the response to the greeting of another node.
    fn welcome(&self, node: &Arc<Node>, hello: &Hello) -> Welcome {
        let last_heard = self.neighbours.peers.heard(hello);
        let mut peers = self.neighbours.peers.announced();
        node.transport().learn(&peers);
        if peers.iter().any(|peer| peer.node == hello.node)
            && !node.shared.health.fence.is_confirmed(hello.node)
        {
            drop(Runtime::spawn(Arc::clone(&self.neighbours).greet_back(Arc::clone(node), hello.node)));
        }
        peers.push(Peer { node: node.id(), address: self.record.address.clone() });
        Welcome { time: node.clock.own(), times: node.clock.others(), peers, last_heard }
    }

    async fn admin(&self, node: &Node, admin: Admin) -> Result<Reply, Failure> {
        let now = now(node);
        let change = self.with(node, |Running { driver, load, .. }| {
            let done = match admin {
                Admin::Status => return Ok(Err(encode_status(&driver.status(now)))),
                Admin::Survey => {
                    driver.tick(now);
                    return Ok(Err(encode_status(&driver.status(now))));
                }
                Admin::Lags => return Ok(Err(encode_lags(&driver.lags(now)))),
                Admin::Settings(None) => return Ok(Err(driver.settings().encode())),
                Admin::Settings(Some(new)) => driver
                    .set_settings(Settings::decode(new).map_err(|reason| Failure::Invalid(reason.into()))?),
                Admin::Drain { node, on: true } => driver.drain(node),
                Admin::Drain { node, on: false } => driver.activate(node),
                Admin::Promote { node } => driver.promote(node, now),
                Admin::Differs { range, node } => {
                    tracing::error!(%range, %node, "a replica differs from the others; see `genomdb cluster status`");
                    driver.note_difference(range, node)
                }
                Admin::Remove { node, force } => driver.remove(node, force, now),
                Admin::Split { range, at } => driver.split(range, at, now).map(|()| 0),
                Admin::Merge { range } => {
                    driver.merge(range, now).map(|()| Ok(0)).map_err(Failure::Invalid)?
                }
                Admin::TransferLeader { range, to } => driver.transfer_leader(range, to, now).map(|()| 0),
            };
            done.map(|number| Ok::<_, Bytes>((*load, number))).map_err(|error| refused(&error))
        })?;
        match change {
            Err(status) => Ok(Reply::Bytes(status)),
            Ok((load, number)) => {
                self.saved(node, load, number).await?;
                Ok(Reply::Done)
            }
        }
    }
}

impl PlacementService for Host {
    fn respond(self: Arc<Self>, request: Request) -> BoxFuture<'static, Result<Reply, Failure>> {
        Box::pin(async move { Self::respond(&self, request).await })
    }

    fn is_displaced(&self, node: NodeId) -> bool {
        self.neighbours.peers.is_displaced(node)
    }

    fn other_nodes(&self) -> Vec<NodeId> {
        self.neighbours.peers.known().iter().map(|peer| peer.node).collect()
    }
}

/// Returns the time for the driver, which only measures durations: this clock is never set.
fn now(node: &Node) -> Timestamp {
    Timestamp(u64::try_from(node.clock.now().as_millis()).unwrap_or(u64::MAX))
}

/// The term in which this node leads range 1.
fn leads(node: &Node) -> Option<u64> {
    let group = node.group(RangeId::PLACEMENT).ok()?;
    if !group.leads() {
        return None;
    }
    group.lead().map(|lead| lead.term)
}

fn with_limits(orders: Vec<Order>, driver: &Driver) -> Orders {
    let (lag_max, silent_max) = (driver.settings().lag_max, driver.settings().suspect_after);
    Orders { orders, peers: peers(driver), lag_max, silent_max }
}

fn peers(driver: &Driver) -> Vec<Peer> {
    driver
        .nodes()
        .filter(|node| node.state != NodeState::Removed)
        .map(|node| Peer { node: node.id, address: node.address.clone() })
        .collect()
}

#[cfg(test)]
mod tests;
