//! A cluster of processes in a temporary directory, and functions that wait for its state.

use std::{collections::BTreeMap, path::PathBuf, time::Duration};

use genomdb_storage::{
    Admin, Key, RangeId, Storage, StorageError,
    placement::{RangeStatus, Status},
};
use genomdb_test_support::{Wait, reserved_address};
use tempfile::TempDir;

use super::{
    network_namespace::Net,
    node::{NodeOptions, NodeProcess, client_config},
};

/// Calls `probe` again and again until it succeeds; panics if it never does.
#[track_caller]
pub(crate) fn until<T>(what: &str, mut probe: impl FnMut() -> Result<T, String>) -> T {
    let wait = Wait::new();
    loop {
        match probe() {
            Ok(found) => return found,
            Err(reason) => wait.pause(format_args!("waiting until {what}: {reason}")),
        }
    }
}

/// Waits for a while, for tests in which time itself matters.
pub(crate) fn pause(ms: u64) {
    std::thread::sleep(Duration::from_millis(ms));
}

/// Waits for a future on this thread.
pub(crate) fn wait<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(future)
}

/// A cluster of processes.
pub(crate) struct Testbed {
    nodes: BTreeMap<u64, NodeProcess>,
    pub(crate) options: BTreeMap<u64, NodeOptions>,
    pattern: NodeOptions,
    admin: Option<Admin>,
    directory: Option<TempDir>,
    pub(crate) net: Option<Net>,
}

impl Testbed {
    /// Returns a cluster without nodes.
    pub(crate) fn empty(change: impl FnOnce(&mut NodeOptions)) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut pattern = NodeOptions::new(PathBuf::new());
        change(&mut pattern);
        let (nodes, options) = (BTreeMap::new(), BTreeMap::new());
        Self { nodes, options, pattern, admin: None, directory: Some(directory), net: None }
    }

    /// Starts `count` nodes, and waits until all of them are in use.
    pub(crate) fn start(count: u64, change: impl FnOnce(&mut NodeOptions)) -> Self {
        let mut testbed = Self::empty(change);
        testbed.grow(count);
        testbed
    }

    /// Starts `count` nodes, each in a network namespace of its own; `None` where that is not possible.
    pub(crate) fn start_apart(count: u64, change: impl FnOnce(&mut NodeOptions)) -> Option<Self> {
        let mut testbed = Self::empty(change);
        testbed.net = Some(Net::new(count)?);
        testbed.grow(count);
        Some(testbed)
    }

    fn grow(&mut self, count: u64) {
        for node in 1..=count {
            self.add(node);
        }
        self.settled();
    }

    /// The directory of a node.
    pub(crate) fn directory(&self, node: u64) -> PathBuf {
        self.directory.as_ref().unwrap().path().join(format!("node-{node}"))
    }

    /// Starts a new node, the first one as the founder.
    pub(crate) fn add(&mut self, node: u64) {
        let mut options =
            NodeOptions { directory: self.directory(node), node: Some(node), ..self.pattern.clone() };
        (options.join, options.listen) = (self.addresses(), reserved_address().to_string());
        if let Some(net) = &self.net {
            options.namespace = Some(net.namespace(node));
            options.listen = net.address(node);
        }
        self.options.insert(node, options);
        self.restart(node);
    }

    /// Starts the process of a node that has none, at its last address.
    pub(crate) fn restart(&mut self, node: u64) {
        self.try_restart(node).unwrap();
    }

    /// Starts the process like [`Testbed::restart`]; the error is the message of the node.
    pub(crate) fn try_restart(&mut self, node: u64) -> Result<(), String> {
        assert!(!self.nodes.contains_key(&node), "node {node} runs");
        let options = self.options.get_mut(&node).unwrap();
        let process = NodeProcess::start(options)?;
        assert_eq!(process.id, node);
        options.listen = process.address.clone();
        self.nodes.insert(node, process);
        Ok(())
    }

    pub(crate) fn kill(&mut self, node: u64) {
        self.nodes.remove(&node).unwrap().kill();
    }

    pub(crate) fn stop(&mut self, node: u64) {
        self.nodes.remove(&node).unwrap().stop();
    }

    /// Sets how many milliseconds the clock of a node is ahead.
    pub(crate) fn set_clock(&mut self, node: u64, ahead: i64) {
        self.options.get_mut(&node).unwrap().clock_ms = ahead;
        self.nodes.get_mut(&node).unwrap().set_clock(ahead);
    }

    pub(crate) fn pause(&self, node: u64) {
        self.nodes[&node].pause();
    }

    pub(crate) fn resume(&self, node: u64) {
        self.nodes[&node].resume();
    }

    /// Removes the data of a node that does not run, as if its disk were lost.
    pub(crate) fn wipe(&mut self, node: u64) {
        assert!(!self.nodes.contains_key(&node), "node {node} runs");
        std::fs::remove_dir_all(self.directory(node)).unwrap();
        // Like every new node, it must be given the addresses of its cluster.
        let others: Vec<String> = self
            .options
            .iter()
            .filter(|(id, _)| **id != node)
            .map(|(_, other)| other.listen.clone())
            .collect();
        self.options.get_mut(&node).unwrap().join = others;
    }

    /// Whether the process of a node runs.
    pub(crate) fn runs(&self, node: u64) -> bool {
        self.nodes.contains_key(&node)
    }

    /// Returns the addresses at which nodes listen, or last listened.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.options.values().map(|options| options.listen.clone()).collect()
    }

    /// Returns the address at which a node listens.
    pub(crate) fn address(&self, node: u64) -> String {
        self.options[&node].listen.clone()
    }

    /// Returns a store connected to the cluster, with routes of its own.
    pub(crate) fn storage(&self) -> Storage {
        Storage::connect(&self.addresses(), client_config()).unwrap()
    }

    /// Drops the connection to the placement driver, as the nodes have new addresses.
    pub(crate) fn forget_addresses(&mut self) {
        self.admin = None;
    }

    /// Returns the connection to the placement driver.
    pub(crate) fn admin(&mut self) -> &Admin {
        let addresses = self.addresses();
        self.admin.get_or_insert_with(|| Admin::connect(&addresses).unwrap())
    }

    pub(crate) fn status(&mut self) -> Result<Status, String> {
        self.admin().status().map_err(|error| error.to_string())
    }

    /// Gives an order, again and again while the cluster is too busy for it.
    #[track_caller]
    pub(crate) fn order(&mut self, what: &str, order: impl Fn(&Admin) -> Result<(), StorageError>) {
        until(what, || order(self.admin()).map_err(|error| error.to_string()));
    }

    /// Waits until the status of the cluster passes `check`.
    #[track_caller]
    pub(crate) fn wait_for_status(&mut self, what: &str, check: impl Fn(&Status) -> bool) -> Status {
        until(what, || {
            let status = self.status()?;
            if check(&status) { Ok(status) } else { Err(show(&status)) }
        })
    }

    /// Waits until every range has all its voters, healthy, and no task is under way.
    #[track_caller]
    pub(crate) fn settled(&mut self) -> Status {
        let running = self.nodes.len();
        self.wait_for_status("the cluster is settled", |status| {
            let replicas = if running < status.replicas { 1 } else { status.replicas };
            status.nodes.iter().filter(|node| node.live).count() == running
                && status.operators.is_empty()
                && status.unavailable == 0
                && status.ranges.iter().all(|range| range.healthy >= replicas && range.learners.is_empty())
        })
    }

    /// The range that has a key.
    #[track_caller]
    pub(crate) fn range_of(&mut self, key: &'static str) -> RangeStatus {
        until("a key has a range", || find(&self.status()?, key).ok_or_else(|| "none".to_owned()))
    }

    /// The node that leads the range of a key.
    #[track_caller]
    pub(crate) fn leader_of(&mut self, key: &'static str) -> u64 {
        until("the range of a key has a leader that reports", || {
            let range = find(&self.status()?, key).ok_or("no range")?;
            let leader = range.leader.filter(|_| range.available).ok_or("no leader")?;
            Ok(leader.0)
        })
    }

    /// Splits a range at a key, and waits until that is done.
    #[track_caller]
    pub(crate) fn split_at(&mut self, key: &'static str) {
        let range = self.range_of(key).descriptor.id;
        self.order("a range is split", |admin| admin.split(range, Some(Key::from(key))));
        self.wait_for_status("the range is split", |status| {
            status.ranges.iter().any(|range| range.descriptor.keys.start == key.as_bytes() && range.available)
        });
    }

    /// Checks that all replicas of each range have the same content.
    #[track_caller]
    pub(crate) fn replicas_are_equal(&mut self) {
        let ranges: Vec<RangeId> = self.settled().ranges.iter().map(|range| range.descriptor.id).collect();
        for range in ranges {
            until("the replicas of a range answer and agree", || {
                let found = self.admin().check(range).map_err(|error| error.to_string())?;
                let Some(first) = found.first().and_then(|first| first.checksum) else {
                    return Err(format!("{found:?}"));
                };
                if found.iter().any(|replica| replica.checksum.is_none()) {
                    return Err(format!("{found:?}"));
                }
                assert!(
                    found.iter().all(|replica| replica.checksum == Some(first)),
                    "replicas of range {range} differ: {found:?}"
                );
                Ok(())
            });
        }
    }
}

impl Drop for Testbed {
    fn drop(&mut self) {
        // The processes end before the namespaces that they live in.
        self.nodes.clear();
        if std::env::var_os("GENOMDB_KEEP").is_some()
            && let Some(directory) = self.directory.take()
        {
            println!("kept {}", directory.keep().display());
        }
    }
}

fn find(status: &Status, key: &str) -> Option<RangeStatus> {
    let has = |range: &&RangeStatus| {
        range.descriptor.space == genomdb_storage::Space::User
            && range.descriptor.keys.contains(key.as_bytes())
    };
    status.ranges.iter().find(has).cloned()
}

/// Describes a status in few lines.
pub(crate) fn show(status: &Status) -> String {
    let mut lines = Vec::new();
    for node in &status.nodes {
        lines.push(format!(
            "node {} {:?} live {} silent {:?} replicas {} leaders {}",
            node.id, node.state, node.live, node.silent, node.replicas, node.leaders
        ));
    }
    for range in &status.ranges {
        lines.push(format!(
            "range {} {:?} {:?}.. v{} voters {:?} learners {:?} leader {:?} healthy {} available {} bytes {}",
            range.descriptor.id,
            range.descriptor.space,
            range.descriptor.keys.start,
            range.descriptor.version,
            range.voters,
            range.learners,
            range.leader,
            range.healthy,
            range.available,
            range.bytes
        ));
    }
    for operator in &status.operators {
        lines.push(format!("{operator:?}"));
    }
    lines.join("\n")
}
