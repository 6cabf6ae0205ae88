//! A node of three whose files are damaged: named, never served, quarantined, and healed by the others.

use std::{
    fs,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
};

use genomdb_test_support::Wait;

use super::*;
use crate::{
    Freshness,
    client::Client,
    cluster::{healing, scrub::Scrub},
    disk::Disk as _,
};

const KEYS: u32 = 150;

fn flip(path: &Path, offset: u64) {
    let file = fs::File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset).unwrap();
    file.write_all_at(&[byte[0] ^ 0x10], offset).unwrap();
}

/// Writes so many small values that the state file exceeds the cache.
fn fill_state_file(storage: &Storage) {
    let puts =
        (0..3000).map(|number| crate::Operation::Put(format!("small {number}").into(), vec![1; 900].into()));
    storage.write_blocking(puts.collect()).unwrap();
}

/// Reads all values, large and small.
fn read_everything(storage: &Storage) -> Result<(), StorageError> {
    let limit = ScanLimit { entries: usize::MAX, bytes: usize::MAX };
    storage.scan_blocking(&KeyRange::all(), limit).map(drop)
}

/// Flips a bit of a value in each file of a state that has it.
fn flip_value(directory: &Path, value: &[u8]) -> Vec<(PathBuf, u64)> {
    let mut found = Vec::new();
    for path in fs::read_dir(directory.join("state")).unwrap().map(|entry| entry.unwrap().path()) {
        let bytes = fs::read(&path).unwrap();
        let copies = (0..).zip(bytes.windows(value.len())).filter(|(_, bytes)| *bytes == value);
        found.extend(copies.map(|(offset, _)| (path.clone(), offset)));
    }
    found.iter().for_each(|(path, offset)| flip(path, *offset));
    found
}

/// Returns the directories with files that were quarantined.
fn quarantined(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.file_name().unwrap().to_str().unwrap().starts_with("damaged-")).collect()
}

fn expect_healed(cluster: &Cluster, number: usize, named: &str) {
    cluster.wait_healthy();
    let node = cluster.node(number);
    let damage = node.damage().unwrap().to_string();
    assert!(damage.contains(named) && damage.contains("corrupt"), "{damage}");
    assert_eq!(node.id(), NodeId(number as u64));
    let quarantines = quarantined(&cluster.path(number));
    assert_eq!(quarantines.len(), 1, "{quarantines:?}");
    assert!(
        quarantines[0].join("state/0.redb").try_exists().unwrap()
            && quarantines[0].join("state/0.sums").try_exists().unwrap()
    );
    assert!(!cluster.path(number).join("ASIDE").try_exists().unwrap());
    for number in 1..=3 {
        read_all(&cluster.node(number).storage(), KEYS).unwrap();
    }
}

/// HEAL-1, RAFT-1.
#[test]
fn damage_that_is_detected_at_the_start_is_healed_by_the_others() {
    let mut cluster = Cluster::start();
    fill(&cluster.node(1).storage(), 0..KEYS);
    cluster.restart(3, |directory| flip(&directory.join("state/0.redb"), 64 + 9));
    expect_healed(&cluster, 3, "0.redb");
    let newest = |directory: &Path| {
        let logs = fs::read_dir(directory.join("wal")).unwrap().map(|entry| entry.unwrap().path());
        logs.filter(|path| path.extension().is_some_and(|extension| extension == "log")).max().unwrap()
    };
    // The first node finds the others by the addresses that it saved.
    cluster.restart(1, |directory| flip(&newest(directory), 17));
    expect_healed(&cluster, 1, ".log");
}

#[test]
fn damage_that_a_read_meets_is_healed_by_the_others() {
    let cluster = Cluster::start();
    fill(&cluster.node(1).storage(), 0..KEYS);
    fill_state_file(&cluster.node(1).storage());
    cluster.wait_healthy();
    let ClusterNode { current, watcher, .. } = cluster.node(2);
    // The repair must not begin while pages are still being damaged.
    watcher.lock().take().unwrap().stop();
    let path = cluster.path(2).join("state/0.redb");
    let pages = fs::metadata(&path).unwrap().len() / 4096;
    // The header stays whole, and pages in memory are not read again.
    (16..pages).for_each(|page| flip(&path, page * 4096 + 99));
    *watcher.lock() = Some(healing::Watcher::start(current).unwrap());
    let nearby = cluster.node(2).storage().with_freshness(Freshness::Stale(PATIENCE));
    let wait = Wait::new();
    while cluster.node(2).damage().is_none() {
        // The other nodes serve the read, unless the node has met the damage by itself and closes.
        let read = read_everything(&nearby);
        assert!(read.is_ok() || cluster.node(2).damage().is_some(), "{read:?}");
        wait.pause("never met");
    }
    expect_healed(&cluster, 2, "0.redb");
}

#[test]
fn a_node_that_cannot_read_its_state_finds_the_placement_driver() {
    let cluster = Cluster::start();
    let (unreadable, transport) = (cluster.running(2), Arc::clone(cluster.running(1).transport()));
    cluster.node(2).stop().unwrap();
    assert!(unreadable.routes().is_err());
    let client = Client::new(Some(unreadable), transport, Vec::new(), Config::default());
    let status = cluster.node(1).current.threads.handle().block_on(client.status(PATIENCE));
    assert_eq!(status.unwrap().nodes.len(), 3);
}

/// HEAL-4.
#[test]
fn a_damaged_small_value_costs_one_replica() {
    check_damaged_value([b"unique".as_slice(), &[b'!'; 900]].concat(), "redb");
}

/// HEAL-4.
#[test]
fn a_damaged_large_value_costs_one_replica() {
    check_damaged_value([b"unique".as_slice(), &[b'!'; 9000]].concat(), "blob");
}

fn check_damaged_value(value: Vec<u8>, extension: &str) {
    let mut cluster = Cluster::start();
    let ranges = cluster.split([50, 100]);
    fill(&cluster.node(1).storage(), 0..KEYS);
    let storage = cluster.node(1).storage();
    // The neighbours keep other ranges out of the page of a small value.
    let own = |number: u8| Key::from([&key(75)[..], &[number]].concat());
    (0..20).for_each(|number| storage.block_on(storage.put(own(number), vec![number; 900])).unwrap());
    storage.block_on(storage.put(own(10), value.clone())).unwrap();
    cluster.wait_healthy();
    cluster
        .node(2)
        .storage()
        .with_freshness(Freshness::LinearizableNearby)
        .batch_get_blocking(&[own(10)])
        .unwrap();
    let members =
        |cluster: &Cluster, range| cluster.running(3).store().group(range).unwrap().unwrap().membership.id;
    let before: Vec<_> = ranges.iter().map(|range| members(&cluster, *range)).collect();
    let mut damaged = Vec::new();
    cluster.restart(2, |directory| damaged = flip_value(directory, &value));
    assert!(damaged.iter().all(|(path, _)| path.extension().unwrap() == extension), "{damaged:?}");
    // A reader may be descheduled after its page has failed, and before it names its key.
    if let Some(running) = cluster.node(2).current.running().filter(|_| extension == "redb") {
        let _failed = running.node.store().pages().read_verified(damaged[0].1 / 4096 * 4096, &mut [0; 4096]);
        if running.node.store().is_damage_being_located() {
            drop(running);
            let mut diagnosis = healing::Diagnosis::default();
            healing::look(&cluster.node(2).current, &mut diagnosis);
            assert!(diagnosis.repair.is_none() && quarantined(&cluster.path(2)).is_empty(), "{diagnosis:?}");
        }
    }
    let mut scrub = Scrub::new(Duration::ZERO);
    let current = &cluster.node(2).current;
    std::thread::scope(|scope| {
        // A damaged blob file does not stop checkpoints, which must not disturb the search for the damage.
        scope.spawn(|| {
            while let Some(running) = current.running().filter(|_| current.last_damage().is_none()) {
                let checkpoint = running.node.shared.applier.run(|store| store.checkpoint());
                if crate::block_on::block_on(checkpoint).is_err() {
                    break;
                }
            }
        });
        wait_for("the scrub", || {
            current.running().into_iter().for_each(|running| scrub.step(running.node.store()));
            current.last_damage()
        });
    });
    wait_for("a new replica", || (members(&cluster, ranges[0]) != before[0]).then_some(()));
    cluster.wait_healthy();
    assert_eq!((quarantined(&cluster.path(2)), members(&cluster, ranges[1])), (Vec::new(), before[1]));
    let nearby = cluster.node(2).storage().with_freshness(Freshness::Stale(PATIENCE));
    assert_eq!(nearby.batch_get_blocking(&[own(10)]).unwrap(), [Some(value.into())]);
    read_everything(&nearby).unwrap();
}

#[test]
fn damage_that_nobody_reads_is_detected_by_the_scrub() {
    let directory = tempfile::tempdir().unwrap();
    let config = NodeConfig::new(directory.path());
    let node = ClusterNode::start(config.clone()).unwrap();
    let storage = node.storage();
    for number in 0..200 {
        let value = if number == 100 { b'!' } else { b'.' };
        storage.block_on(storage.put(format!("key {number:03}"), vec![value; 60_000])).unwrap();
    }
    node.stop().unwrap();
    drop((storage, node));
    let node = ClusterNode::start(config).unwrap();
    flip_value(directory.path(), &[b'!'; 60_000]);
    let mut scrub = Scrub::new(Duration::ZERO);
    let mut step = || scrub.step(node.current.running().unwrap().node.store());
    step();
    assert!(node.damage().is_none(), "a step reads only a part");
    (0..2).for_each(|_| step());
    assert!(node.damage().unwrap().to_string().contains("00000000.blob"));
}

#[test]
fn a_node_that_is_the_only_one_refuses_to_open_and_names_the_file() {
    let directory = tempfile::tempdir().unwrap();
    let config = NodeConfig::new(directory.path());
    ClusterNode::start(config.clone()).unwrap().stop().unwrap();
    flip(&directory.path().join("state/0.redb"), 64 + 9);
    let error = ClusterNode::start(config).map(drop).unwrap_err();
    assert!(matches!(&error, StorageError::Corrupt { path, .. } if path.ends_with("0.redb")), "{error}");
    assert_eq!(quarantined(directory.path()), [] as [PathBuf; 0]);
}

/// HEAL-2: two other nodes are there, but neither has a copy.
#[test]
fn what_no_other_node_has_is_not_quarantined() {
    let mut cluster =
        Cluster { directory: tempfile::tempdir().unwrap(), disks: Vec::new(), nodes: Vec::new(), keys: None };
    for number in 1..=3 {
        let mut config = cluster.config(number);
        // The disks of the others are too full for a copy, by a file that is not the node's.
        config.placement.disk_used_percent_max = 1;
        if number > 1 {
            let disk = SimulatedDisk::new();
            disk.set_capacity(16 << 20, true);
            let other = disk.open(Path::new("/other"), true).unwrap();
            other.write_all_at(&vec![1; 1 << 20], 0).unwrap();
            config.storage.disk = Arc::new(disk);
        }
        cluster.nodes.push(Some(ClusterNode::start(config).unwrap()));
    }
    fill(&cluster.node(1).storage(), 0..KEYS);
    let status = cluster.admin().status().unwrap();
    assert!(
        status.nodes.len() == 3 && status.ranges.iter().all(|range| range.voters.len() == 1),
        "{status:?}"
    );

    let state = cluster.path(1).join("state/0.redb");
    let node = cluster.nodes[0].take().unwrap();
    let listen = node.address().to_string();
    node.stop().unwrap();
    drop(node);
    flip(&state, 64 + 9);
    let mut config = NodeConfig { listen, join: Vec::new(), ..cluster.config(1) };
    config.storage.request_timeout = Duration::from_millis(500);
    let error = ClusterNode::start(config.clone()).map(drop).unwrap_err();
    assert!(matches!(&error, StorageError::Corrupt { path, .. } if path.ends_with("0.redb")), "{error}");
    flip(&state, 64 + 9);

    config.storage.request_timeout = Config::default().request_timeout;
    cluster.nodes[0] = Some(ClusterNode::start(config).unwrap());
    let node = cluster.node(1);
    read_all(&node.storage(), KEYS).unwrap();
    fill_state_file(&node.storage());
    node.storage().block_on(node.storage().checkpoint()).unwrap();
    let pages = fs::metadata(&state).unwrap().len() / 4096;
    (16..pages).for_each(|page| flip(&state, page * 4096 + 99));
    wait_for("the damage", || {
        let _error_or_all = read_everything(&node.storage());
        node.damage()
    });
    let life = Arc::downgrade(&node.current.running().unwrap());
    let mut diagnosis = healing::Diagnosis::default();
    wait_for("the diagnosis", || {
        healing::look(&node.current, &mut diagnosis);
        diagnosis.is_reported.then_some(())
    });
    assert!(node.current.last_damage().is_none() && life.strong_count() > 0);
    assert_eq!(quarantined(&cluster.path(1)), [] as [PathBuf; 0]);
}

/// An error of the applier says nothing about the damage, and must not cost the node its replicas.
#[test]
fn no_repair_is_planned_for_a_node_that_has_stopped() {
    let directory = tempfile::tempdir().unwrap();
    let cluster_node = ClusterNode::start(NodeConfig::new(directory.path())).unwrap();
    let node = Arc::clone(&cluster_node.current.running().unwrap().node);
    let threads = cluster_node.current.threads.handle();
    threads.block_on(node.stop()).unwrap();
    let planned = threads.block_on(healing::Repair::plan(&node));
    assert!(planned.is_err(), "{planned:?}");
}

#[test]
fn a_node_that_begins_again_leaves_nothing_of_its_former_life_open() {
    let directory = tempfile::tempdir().unwrap();
    let node = ClusterNode::start(NodeConfig::new(directory.path())).unwrap();
    let life = Arc::downgrade(&node.current.running().unwrap().node);
    node.current.end().unwrap();
    let wait = Wait::new();
    while life.strong_count() > 0 {
        wait.pause("something holds it");
    }
    node.stop().unwrap();
}
