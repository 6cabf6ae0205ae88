//! A cluster with its callers and its faults.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use openraft::AsyncRuntime as _;
use parking_lot::Mutex;
use rand::{RngExt as _, SeedableRng as _, rngs::SmallRng, seq::SliceRandom as _};

use super::{
    Report, ballast, callers, heal, judge,
    machine::{Death, Machine, Running},
    nemesis::Nemesis,
    network::{OUTSIDE, SimulatedNetwork, address_of},
    options::{Accident, Options},
    records::Records,
    trace::Trace,
};
use crate::{
    client::Client,
    config::Config,
    network::Identity,
    placement::Status,
    raft::group::Members,
    range::{NodeId, RangeDescriptor, RangeId},
    rpc::{Admin, Reply, Request},
    runtime::Runtime,
};

/// The world of a seed.
pub(super) struct World {
    pub(super) options: Options,
    pub(super) trace: Arc<Trace>,
    pub(super) network: Arc<SimulatedNetwork>,
    pub(super) machines: Vec<Arc<Machine>>,
    pub(super) records: Records,
    pub(super) seeds: Vec<String>,
    random: Mutex<SmallRng>,
    /// The failure that ends the run early.
    broken: Mutex<Option<String>>,
    pub(super) faults: Mutex<BTreeMap<&'static str, u32>>,
    /// The time until which the callers make no calls.
    pub(super) lull_until: Mutex<Duration>,
    /// The client of operators.
    pub(super) operator: Arc<Client>,
}

impl World {
    pub(super) fn new(seed: u64, options: Options, trace: Arc<Trace>) -> Arc<Self> {
        let network = SimulatedNetwork::new(seed, options.duplicates, Arc::clone(&trace));
        let nodes = (1..=options.nodes as u64).map(NodeId);
        let seeds: Vec<String> = nodes.clone().map(address_of).collect();
        let machines = nodes.map(|node| Arc::new(Machine::new(node, &options, &network, &trace))).collect();
        let operator = Self::outsider(&network, &options, &seeds, OUTSIDE + 900);
        Arc::new(Self {
            trace,
            machines,
            records: Records::default(),
            random: Mutex::new(SmallRng::seed_from_u64(seed)),
            broken: Mutex::default(),
            faults: Mutex::default(),
            lull_until: Mutex::default(),
            operator,
            network,
            options,
            seeds,
        })
    }

    fn outsider(
        network: &Arc<SimulatedNetwork>,
        options: &Options,
        seeds: &[String],
        endpoint_id: u64,
    ) -> Arc<Client> {
        let clock = Arc::new(super::clock::SimulatedClock::default());
        let config = Config { clock, ..options.config() };
        let endpoint = network.endpoint(endpoint_id, 0, Identity::new(NodeId(0), 0));
        let client = Arc::new(Client::new(None, endpoint, seeds.to_vec(), config));
        drop(Runtime::spawn(Client::stay_acquainted(Arc::downgrade(&client))));
        client
    }

    /// Returns a client that is on no node, and has some of the addresses.
    pub(super) fn outside(&self, process: u64) -> Arc<Client> {
        // A new client that hears only of the second cluster cannot know that it is the wrong one.
        let mut seeds =
            self.seeds[usize::from(self.options.accident == Some(Accident::Reinstall))..].to_vec();
        self.draw(|random| {
            seeds.shuffle(random);
            seeds.truncate(random.random_range(1..=seeds.len()));
        });
        Self::outsider(&self.network, &self.options, &seeds, OUTSIDE + 100 + process)
    }

    /// Draws a random value.
    pub(super) fn draw<T>(&self, draw: impl FnOnce(&mut SmallRng) -> T) -> T {
        draw(&mut self.random.lock())
    }

    /// Draws a time up to `max`.
    pub(super) fn draw_time(&self, max: Duration) -> Duration {
        let max = u64::try_from(max.as_micros()).unwrap_or(u64::MAX).max(1);
        Duration::from_micros(self.draw(|random| random.random_range(0..max)))
    }

    /// Notes a failure from which the run cannot recover.
    pub(super) fn broke(&self, what: String) {
        self.trace.event(format_args!("BROKEN: {what}"));
        self.broken.lock().get_or_insert(what);
    }

    pub(super) fn check_broken(&self) -> Result<(), String> {
        self.broken.lock().clone().map_or(Ok(()), Err)
    }

    pub(super) fn machine(&self, node: NodeId) -> Option<&Arc<Machine>> {
        self.machines.iter().find(|machine| machine.node == node)
    }

    /// Returns all running processes.
    pub(super) fn running(&self) -> Vec<Running> {
        self.machines.iter().filter_map(|machine| machine.running()).collect()
    }

    /// Starts a machine's process, however long that takes.
    pub(super) async fn start(self: &Arc<Self>, node: NodeId) {
        let Some(machine) = self.machine(node) else { return };
        if let Err(error) = machine.start(&self.seeds).await {
            self.broke(format!("node {node} does not open its folder: {error}"));
        }
    }

    pub(super) fn start_in_background(self: &Arc<Self>, node: NodeId) {
        let world = Arc::clone(self);
        drop(Runtime::spawn(async move { world.start(node).await }));
    }

    /// Restarts the nodes that find their directories outdated, as `ClusterNode` does, and checks the read replica.
    async fn supervise(self: Arc<Self>) {
        loop {
            Runtime::sleep(Duration::from_millis(100)).await;
            for machine in &self.machines {
                if self.options.joins_as_read_replica(machine.node)
                    && !self.faults.lock().contains_key("promote")
                    && let Some(Running { node, .. }) = machine.running()
                    && node.groups().iter().any(|group| group.members().voters.contains(&node.id()))
                {
                    self.broke(format!("read replica {} votes", node.id()));
                }
                match machine.running().and_then(|running| running.node.shared.health.fence.outdated()) {
                    Some(_) if machine.is_outdated() => {
                        machine.die(Death::Kill);
                        self.start_in_background(machine.node);
                    }
                    Some(reason) => {
                        self.broke(format!("node {} is taken for outdated: {reason}", machine.node))
                    }
                    None => {}
                }
            }
        }
    }

    /// Sends a request to the placement driver, as an operator.
    pub(super) async fn request(&self, admin: Admin, timeout: Duration) -> Result<Reply, String> {
        let result = self.operator.call_placement(Request::Admin(admin), timeout).await;
        result.map_err(|error| error.to_string())
    }

    pub(super) async fn status(&self) -> Result<Status, String> {
        self.operator.status(Duration::from_secs(2)).await.map_err(|error| error.to_string())
    }

    /// Every range that a living node has.
    pub(super) fn ranges(&self) -> Vec<RangeId> {
        let ranges: BTreeSet<_> =
            self.running().iter().flat_map(|running| running.node.ranges().into_keys()).collect();
        ranges.into_iter().collect()
    }

    /// Returns every range that a living node leads, as that node has it, with its members unless they change.
    pub(super) fn led(&self) -> BTreeMap<RangeId, (RangeDescriptor, Option<Members>)> {
        let mut found = BTreeMap::new();
        for Running { node, .. } in self.running() {
            for sleeper in node.asleep().into_iter().filter(|sleeper| sleeper.lead.is_some()) {
                let members = Some(Members::applied(&sleeper.row));
                found.entry(sleeper.row.descriptor.id).or_insert((sleeper.row.descriptor.clone(), members));
            }
            for group in node.groups().into_iter().filter(|group| group.leads()) {
                let members = Some(group.members()).filter(|members| *members == group.committed_members());
                found.extend(
                    node.descriptor(group.range).map(|descriptor| (group.range, (descriptor, members))),
                );
            }
        }
        found
    }

    /// Returns the descriptor of every range that a living node leads, as that node has it.
    pub(super) fn descriptors(&self) -> Vec<RangeDescriptor> {
        self.led().into_values().map(|(descriptor, _)| descriptor).collect()
    }

    /// Whether every range has three voters that all have it, and none is being changed.
    pub(super) fn every_range_is_whole(&self) -> bool {
        let (running, led) = (self.running(), self.led());
        let having = |node: &NodeId, range| {
            let node = running.iter().find(|running| running.node.id() == *node);
            node.is_some_and(|running| running.node.is_empty_replica(range) == Ok(false))
        };
        running.len() == self.options.nodes
            && self.ranges().into_iter().all(|range| {
                led.get(&range).and_then(|(_, members)| members.as_ref()).is_some_and(|members| {
                    members.voters.len() == 3
                        && members.outgoing.is_empty()
                        && members.voters.iter().all(|node| having(node, range))
                })
            })
    }

    /// Counts a fault, or an effect of one.
    pub(super) fn count(&self, what: &'static str) {
        *self.faults.lock().entry(what).or_default() += 1;
    }

    /// Runs everything, from the start of the first node to the last judgement.
    pub(super) async fn live(self: &Arc<Self>) -> Result<Report, String> {
        for machine in &self.machines {
            self.start(machine.node).await;
            self.check_broken()?;
        }
        heal::wait_well(self, Duration::from_secs(60)).await.map_err(|what| format!("at first: {what}"))?;
        drop(Runtime::spawn(Arc::clone(self).supervise()));
        heal::split_first(self).await?;
        self.trace.event(format_args!("the cluster stands"));
        callers::open_bank(self).await?;
        ballast::write(self).await?;
        let watcher = callers::begin_watch(self).await?;
        let tasks = callers::spawn(self, watcher);
        let mut nemesis = Nemesis::new(Arc::clone(self));
        nemesis.run().await?;
        self.trace.event(format_args!("all is healed from here on"));
        heal::heal(self).await?;
        heal::demand_progress(self).await?;
        for stop in tasks {
            stop.stop().await;
        }
        heal::demand_sleep(self).await?;
        ballast::erase(self).await?;
        let ranges = heal::compare(self).await?;
        ballast::check(self).await?;
        let last = callers::read_all(self).await?;
        self.check_broken()?;
        let mut report = judge::judge(self, &last)?;
        report.ranges = ranges;
        report.faults = self.faults.lock().clone();
        Runtime::sleep(Duration::from_millis(1)).await;
        Ok(report)
    }
}
