//! Relaxed durability on a disk that loses what no fsync covers.

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use super::*;
use crate::{NodeOptions, RelaxedDurability, testing::Fault};

const LONG: Duration = Duration::from_mins(1);

fn config(disk: &SimulatedDisk) -> Config {
    let (segment_bytes, checkpoint_interval) = (32 << 10, Duration::from_hours(1));
    Config { segment_bytes, checkpoint_interval, disk: Arc::new(disk.clone()), ..Config::default() }
}

fn start(config: NodeConfig, window: Duration) -> Result<ClusterNode, StorageError> {
    let relaxed_durability = Some(RelaxedDurability::new(window, KeyRange::prefix("relaxed/"))?);
    ClusterNode::start_with(config, NodeOptions { relaxed_durability, ..NodeOptions::default() })
}

/// A node on a simulated disk. Its socket is in a real directory.
struct Machine(tempfile::TempDir);

impl Machine {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn start(&self, disk: &SimulatedDisk, window: Duration) -> ClusterNode {
        start(NodeConfig { storage: config(disk), ..NodeConfig::new(self.0.path()) }, window).unwrap()
    }

    /// Returns the number of writes that a disk has; they must be the first ones, and whole.
    fn count(&self, disk: &SimulatedDisk) -> usize {
        let storage = Storage::open(self.0.path(), config(&disk.after_kill())).unwrap();
        let found =
            storage.scan_keys_blocking(&KeyRange::prefix("relaxed/"), ScanLimit::default()).unwrap().entries;
        assert_eq!(found, (0..found.len() / 2).flat_map(keys_of).collect::<Vec<_>>());
        found.len() / 2
    }
}

fn keys_of(number: usize) -> [Key; 2] {
    ["a", "b"].map(|half| format!("relaxed/{number:04}{half}").into())
}

fn write(storage: &Storage, number: usize) -> Result<(), StorageError> {
    let mut batch = WriteBatch::new();
    keys_of(number).into_iter().for_each(|key| _ = batch.put(key, vec![7; 700]));
    storage.write_blocking(batch)
}

#[test]
fn a_power_cut_loses_only_the_newest_relaxed_writes() {
    let (machine, mut disk, mut count, mut losses) = (Machine::new(), SimulatedDisk::new(), 0, 0);
    for seed in 0..12 {
        eprintln!("seed {seed}");
        let (mut random, node) = (StdRng::seed_from_u64(seed), machine.start(&disk, LONG));
        let (storage, mut durable) = (node.storage(), count);
        for _ in 0..random.random_range(5..40) {
            write(&storage, count).unwrap();
            count += 1;
            match random.random_range(0..16) {
                0 => storage.block_on(storage.put("synchronous", "")).unwrap(),
                // The state gets ahead of the log.
                1 | 2 => storage.block_on(storage.checkpoint()).unwrap(),
                _ => continue,
            }
            durable = count;
            assert_eq!(machine.count(&disk.after_power_cut(random.random())), count);
        }
        assert_eq!(machine.count(&disk.after_kill()), count);
        disk = disk.after_power_cut(random.random());
        let left = machine.count(&disk);
        assert!((durable..=count).contains(&left), "{left} of {durable}..={count}");
        losses += count - left;
        count = left;
    }
    assert!(losses > 0, "no write was acknowledged before its fsync");
}

#[test]
fn a_write_is_synced_when_its_window_ends_and_a_failure_stops_the_log() {
    let (machine, disk) = (Machine::new(), SimulatedDisk::new());
    let node = machine.start(&disk, Duration::from_millis(20));
    let (storage, log) = (node.storage(), node.current.running().unwrap().node.shared.log.clone());
    for number in 0..10 {
        write(&storage, number).unwrap();
        let is_durable = || (0..4).all(|seed| machine.count(&disk.after_power_cut(seed)) > number);
        wait_for("the fsync", || is_durable().then_some(()));
    }
    // The report of the node may take one failure, with the fsync of `PEERS` or `FORMAT`.
    (0..8).for_each(|number| disk.inject(Fault::FailSync(number)));
    let _maybe_acknowledged = write(&storage, 10);
    wait_for("the failure", || log.stopped());
}

/// LOG-3.
#[test]
fn a_relaxed_node_stays_alone() {
    let directory = tempfile::tempdir().unwrap();
    let first = NodeConfig::new(directory.path().join("first"));
    let second = |node: &ClusterNode| NodeConfig {
        join: vec![node.address().to_string()],
        ..NodeConfig::new(directory.path().join("second"))
    };
    let expect_refused = |started: Result<ClusterNode, StorageError>| {
        let error = started.unwrap_err().to_string();
        assert!(error.contains("only for a cluster of one node"), "{error}");
    };
    expect_refused(ClusterNode::start(second(&start(first.clone(), LONG).unwrap())));
    let node = ClusterNode::start(first).unwrap();
    expect_refused(start(second(&node), LONG));
    drop(ClusterNode::start(second(&node)).unwrap());
    expect_refused(start(NodeConfig { join: Vec::new(), ..second(&node) }, LONG));
}
