//! Clusters of nodes in this process whose disks fail.

mod checks;
mod damage;
mod durability;
mod encryption;
mod failover;
mod first_start;
mod full_disk;
mod merges;
mod operators;
mod sleep;

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use genomdb_test_support::{PATIENCE, Wait, reserved_address};

use super::{Admin, ClusterNode, NodeConfig};
use crate::{
    Config, Key, KeyRange, Keyring, NodeId, RaftConfig, RangeId, ScanLimit, Storage, StorageError,
    WriteBatch, testing::SimulatedDisk,
};

/// Three nodes.
struct Cluster {
    directory: tempfile::TempDir,
    /// A simulated disk for each node; none if the disks are real.
    disks: Vec<SimulatedDisk>,
    nodes: Vec<Option<ClusterNode>>,
    /// The keys of the nodes that start from now on.
    keys: Option<Keyring>,
}

impl Cluster {
    fn start() -> Self {
        Self::start_on(Vec::new())
    }

    fn on_simulated_disks() -> Self {
        Self::start_on((0..3).map(|_| SimulatedDisk::new()).collect())
    }

    fn start_on(disks: Vec<SimulatedDisk>) -> Self {
        let mut cluster =
            Self { directory: tempfile::tempdir().unwrap(), disks, nodes: Vec::new(), keys: None };
        for number in 1..=3 {
            let node = ClusterNode::start(cluster.config(number)).unwrap();
            cluster.nodes.push(Some(node));
        }
        cluster.wait_healthy();
        cluster
    }

    /// Returns the settings of node `number`: the first one founds the cluster, and the others join it there.
    fn config(&self, number: usize) -> NodeConfig {
        let mut config = NodeConfig::new(self.path(number));
        config.listen = reserved_address().to_string();
        let founder = self.nodes.first().and_then(Option::as_ref);
        config.join = founder.map(|node| node.address().to_string()).into_iter().collect();
        config.report_every = Duration::from_millis(200);
        config.placement.moves_per_minute_max = 1000;
        config.placement.suspect_after = Duration::from_secs(4);
        // A newly elected driver does not know which replicas were given up, and waits for this long.
        config.placement.missing_after = Duration::from_secs(15);
        config.placement.disk_used_percent_max = 99;
        config.storage = Config {
            cache_bytes: 1 << 20,
            checkpoint_bytes: 1 << 20,
            checkpoint_interval: Duration::from_millis(50),
            disk_reserve_bytes: 0,
            raft: RaftConfig {
                // This is also the timeout of an append. With much less, a busy machine does little but retry.
                heartbeat_interval: Duration::from_millis(250),
                election_timeout: Duration::from_millis(750),
                ..RaftConfig::default()
            },
            ..Config::default()
        };
        if let Some(disk) = self.disks.get(number - 1) {
            config.storage.disk = Arc::new(disk.clone());
            config.storage.segment_bytes = 256 << 10;
        }
        if let Some(keys) = &self.keys {
            config.storage = config.storage.with_encryption(keys.clone());
        }
        config
    }

    fn path(&self, number: usize) -> PathBuf {
        self.directory.path().join(format!("node{number}"))
    }

    fn node(&self, number: usize) -> &ClusterNode {
        self.nodes[number - 1].as_ref().unwrap()
    }

    /// Stops a node, changes its directory, and starts it again at its address, without those of other nodes.
    fn restart(&mut self, number: usize, meanwhile: impl FnOnce(&Path)) {
        let node = self.nodes[number - 1].take().unwrap();
        let listen = node.address().to_string();
        node.stop().unwrap();
        drop(node);
        meanwhile(&self.path(number));
        let config = NodeConfig { listen, join: Vec::new(), ..self.config(number) };
        self.nodes[number - 1] = Some(ClusterNode::start(config).unwrap());
    }

    fn admin(&self) -> Admin {
        let running = self.nodes.iter().flatten();
        Admin::connect(&running.map(|node| node.address().to_string()).collect::<Vec<_>>()).unwrap()
    }

    fn running(&self, number: usize) -> Arc<crate::node::Node> {
        Arc::clone(&self.node(number).current.running().unwrap().node)
    }

    /// Splits the keys before each of these numbers; returns the new ranges.
    fn split(&self, numbers: impl IntoIterator<Item = u32>) -> Vec<RangeId> {
        let admin = self.admin();
        let split = |at: Key| {
            wait_for("a split", || {
                let mut ranges = admin.status().ok()?.ranges.into_iter().map(|range| range.descriptor);
                let range =
                    ranges.find(|range| range.id != RangeId::PLACEMENT && range.keys.contains(&at))?;
                let _busy = admin.split(range.id, Some(at.clone()));
                (range.keys.start == at).then_some(range.id)
            })
        };
        numbers.into_iter().map(key).map(split).collect()
    }

    /// Waits until every range has three healthy voters with equal replicas.
    fn wait_healthy(&self) {
        let (admin, wait) = (self.admin(), Wait::new());
        loop {
            let status = admin.status();
            if let Ok(status) = &status
                && status.nodes.len() == 3
                && status.ranges.len() >= 2
                && status.ranges.iter().all(|range| range.voters.len() == 3 && range.healthy == 3)
                && status.ranges.iter().all(|range| {
                    let replicas = admin.check(range.descriptor.id).unwrap_or_default();
                    let first = replicas.first().and_then(|replica| replica.checksum);
                    first.is_some()
                        && replicas.len() == 3
                        && replicas.iter().all(|replica| replica.checksum == first)
                })
            {
                return;
            }
            wait.pause(format_args!("{status:?}"));
        }
    }
}

/// Retries until there is a response.
#[track_caller]
fn wait_for<T>(what: &str, mut send: impl FnMut() -> Option<T>) -> T {
    let wait = Wait::new();
    loop {
        if let Some(reply) = send() {
            return reply;
        }
        wait.pause(format_args!("waiting for {what}"));
    }
}

/// Returns the node that leads the users' first range.
fn leader(cluster: &Cluster) -> usize {
    let (admin, wait) = (cluster.admin(), Wait::new());
    loop {
        let status = admin.status();
        let ranges = status.iter().flat_map(|status| &status.ranges);
        let found = ranges.filter(|range| range.descriptor.id == RangeId(2)).find_map(|range| range.leader);
        if let Some(NodeId(node)) = found {
            return node as usize;
        }
        wait.pause(format_args!("{status:?}"));
    }
}

fn key(number: u32) -> Key {
    format!("{number:06}").into()
}

fn value(number: u32) -> bytes::Bytes {
    // The bytes repeat after 256.
    let period = Vec::from_iter((0..256_u32).map(|i| (number.wrapping_mul(31) ^ i.wrapping_mul(7)) as u8));
    bytes::Bytes::from(period.repeat(80)).slice(..20_000)
}

fn fill(storage: &Storage, numbers: std::ops::Range<u32>) {
    for number in numbers {
        let mut batch = WriteBatch::new();
        batch.put(key(number), value(number));
        // A leader with a full disk refuses writes until it has let another node lead.
        let wait = Wait::new();
        while let Err(error) = storage.write_blocking(batch.clone()) {
            let full = matches!(error, StorageError::NodeFull { .. });
            assert!(full, "{error}");
            wait.pause(&error);
        }
    }
}

/// Reads all keys that are numbers, and checks the values; an error is returned.
fn read_all(storage: &Storage, count: u32) -> Result<(), StorageError> {
    let mut next = Some(KeyRange::prefix("0"));
    let mut found = Vec::new();
    while let Some(range) = next.take() {
        let page = storage.scan_blocking(&range, ScanLimit { entries: 20, ..ScanLimit::default() })?;
        found.extend(page.entries);
        next = page.next;
    }
    assert_eq!(found.len(), count as usize);
    assert!(found.into_iter().zip(0..).all(|(found, n)| found == (key(n), value(n))), "wrong data");
    Ok(())
}
