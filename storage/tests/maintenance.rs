//! Vacuum, recovery from a lost majority, and the spacing of checkpoints.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test")]

use std::{
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::Duration,
};

use genomdb_storage::{
    Admin, ClusterNode, Config, End, KeyRange, NodeConfig, NodeId, Operation, RangeId, ScanLimit, Storage,
    Timestamp, WriteBatch, recover,
    testing::{Fault, SimulatedDisk},
};
use genomdb_test_support::{Wait, eventually};

const SECRET: &[u8] = b"withdrawn-consent";
const LATER: Timestamp = Timestamp(u64::MAX / 2);

/// Writes values that stay, and `bytes` of others that are deleted again.
fn fill(storage: &Storage, bytes: usize) {
    let mut batch = WriteBatch::new();
    batch.put("kept", "value").put_until("timed", "value", LATER).push("queue", End::Back, "element");
    storage.write_blocking(batch).unwrap();
    for number in 0..20 {
        let value = SECRET.repeat(bytes / 20 / SECRET.len());
        storage.block_on(storage.put(format!("secret/{number}"), value)).unwrap();
    }
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange::prefix("secret/"));
    storage.write_blocking(batch).unwrap();
}

fn check_retained(storage: &Storage) {
    let (all, limit) = (KeyRange::all, ScanLimit::default());
    assert_eq!(storage.block_on(storage.get("kept")).unwrap(), Some("value".into()));
    assert_eq!(storage.block_on(storage.get("secret/1")).unwrap(), None);
    assert_eq!(
        storage.block_on(storage.scan_expiries(all(), limit)).unwrap().entries,
        [("timed".into(), LATER)]
    );
    assert_eq!(storage.block_on(storage.scan_deques(all(), limit)).unwrap().entries, [("queue".into(), 1)]);
}

fn files_with_secret(directory: &Path) -> Vec<PathBuf> {
    let of_entry = |path: PathBuf| match fs::read(&path) {
        Ok(bytes) => Vec::from_iter(bytes.windows(SECRET.len()).any(|part| part == SECRET).then_some(path)),
        Err(_) if path.is_dir() => files_with_secret(&path),
        Err(_) => Vec::new(),
    };
    fs::read_dir(directory).unwrap().flat_map(|entry| of_entry(entry.unwrap().path())).collect()
}

fn small() -> Config {
    Config {
        cache_bytes: 1 << 20,
        segment_bytes: 256 << 10,
        disk_reserve_bytes: 64 << 10,
        ..Config::default()
    }
}

fn vacuum(storage: &Storage) -> Result<(u64, u64), String> {
    storage.block_on(storage.vacuum()).map_err(|error| error.to_string())?.remove(0).bytes
}

#[test]
fn a_vacuum_erases_deleted_values_and_keeps_concurrent_writes() {
    let directory = tempfile::tempdir().unwrap();
    let storage = Storage::open(directory.path(), small()).unwrap();
    fill(&storage, 8 << 20);
    fs::create_dir_all(directory.path().join("damaged-1/wal")).unwrap();
    fs::write(directory.path().join("damaged-1/wal/1.log"), SECRET).unwrap();
    storage.block_on(storage.checkpoint()).unwrap();
    assert!(files_with_secret(directory.path()).len() > 1);
    let is_done = AtomicBool::new(false);
    let (added, (before, after)) = thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let add = || storage.block_on(storage.add("counter", 1)).unwrap();
            add();
            1 + std::iter::repeat_with(add).take_while(|_| !is_done.load(Ordering::Relaxed)).count() + 1
        });
        let bytes = vacuum(&storage);
        is_done.store(true, Ordering::Relaxed);
        (writer.join().unwrap(), bytes.unwrap())
    });
    assert_eq!(files_with_secret(directory.path()), [] as [PathBuf; 0]);
    assert!(after * 4 < before, "{before} bytes became {after}");
    drop(storage);
    let storage = Storage::open(directory.path(), small()).unwrap();
    check_retained(&storage);
    assert_eq!(storage.block_on(storage.get("counter")).unwrap(), Some(added.to_string().into()));
}

fn on(disk: &SimulatedDisk) -> Storage {
    Storage::open("/data", Config { disk: Arc::new(disk.clone()), ..small() }).unwrap()
}

/// STATE-4.
#[test]
fn a_power_cut_at_any_step_of_a_vacuum_loses_nothing() {
    let filled = SimulatedDisk::new();
    fill(&on(&filled), 100 << 10);
    for step in (0..).step_by(genomdb_test_support::sized(11, 3)) {
        let disk = filled.after_kill();
        let storage = on(&disk);
        storage.block_on(storage.put("last", "value")).unwrap();
        disk.inject(Fault::Crash(step));
        let is_done = vacuum(&storage).is_ok();
        let disk = disk.after_power_cut(step);
        let storage = on(&disk);
        check_retained(&storage);
        assert!(storage.block_on(storage.get("last")).unwrap().is_some(), "step {step}");
        assert_eq!(
            disk.files()
                .iter()
                .filter(
                    |(path, _)| path.starts_with("/data/state") && !path.to_string_lossy().ends_with("blob")
                )
                .count(),
            2,
            "step {step}"
        );
        if is_done {
            assert!(step > 20, "{step}");
            break;
        }
    }
}

/// Returns the number of the newest segment of the log.
fn last_segment(disk: &SimulatedDisk) -> u64 {
    let number =
        |path: &Path| u64::from_str_radix(path.file_name()?.to_str()?.strip_suffix(".log")?, 16).ok();
    disk.files().iter().filter_map(|(path, _)| number(path)).max().unwrap()
}

#[test]
fn a_vacuum_without_room_fails_and_can_be_repeated() {
    let disk = SimulatedDisk::new();
    let storage = on(&disk);
    fill(&storage, 100 << 10);
    for part in 0..60 {
        let put = |number| Operation::Put(format!("small/{part}/{number}").into(), vec![7; 1000].into());
        storage.write_blocking((0..60).map(put).collect()).unwrap();
    }
    vacuum(&storage).unwrap();
    disk.set_capacity(disk.used_bytes() + (1 << 20), true);
    let before = last_segment(&disk);
    let error = vacuum(&storage).unwrap_err();
    assert!(error.contains("full"), "{error}");
    // A second renewal of the log would run beside the compaction in place, and make it fail.
    assert_eq!(last_segment(&disk), before + 1);
    check_retained(&storage);
    disk.set_capacity(1 << 30, true);
    vacuum(&storage).unwrap();
    check_retained(&storage);
}

#[test]
fn checkpoints_of_a_long_state_file_do_not_follow_the_log() {
    let directory = tempfile::tempdir().unwrap();
    let mut config =
        Config { checkpoint_bytes: 64 << 10, checkpoint_interval: Duration::from_secs(600), ..small() };
    config.raft.log_bytes_max = 64 << 10;
    fill(&Storage::open(directory.path(), config.clone()).unwrap(), 1000);
    let state = directory.path().join("state/0.redb");
    fs::File::options().write(true).open(&state).unwrap().set_len(64 << 30).unwrap();
    let storage = Storage::open(directory.path(), config.clone()).unwrap();
    let mut batch = WriteBatch::new();
    batch.pop("queue", End::Back);
    storage.write_blocking(batch).unwrap();
    fill(&storage, 4 << 20);
    assert!(storage.stats_blocking().unwrap().log_bytes > 4 << 20);
    // The vacuum needs a checkpoint to purge the log.
    vacuum(&storage).unwrap();
    assert!(storage.stats_blocking().unwrap().log_bytes < 1 << 20);
    drop(storage);
    check_retained(&Storage::open(directory.path(), config).unwrap());
}

fn node(directory: &Path, join: Option<&ClusterNode>) -> ClusterNode {
    let storage = Config { attempt_timeout: Duration::from_secs(3), ..small() };
    let join = join.iter().map(|node| node.address().to_string()).collect();
    let config =
        NodeConfig { join, storage, report_every: Duration::from_millis(100), ..NodeConfig::new(directory) };
    ClusterNode::start(config).unwrap()
}

/// Waits until the cluster has this many ranges, each with this many voters.
fn settle(admin: &Admin, ranges: usize, voters: usize) {
    let wait = Wait::new();
    let is_settled = || {
        admin.status().is_ok_and(|status| {
            status.ranges.len() == ranges && status.ranges.iter().all(|range| range.voters.len() == voters)
        })
    };
    while !is_settled() {
        wait.pause(format_args!("{:?}", admin.status()));
    }
}

fn three_nodes(root: &Path) -> (Vec<ClusterNode>, Vec<PathBuf>) {
    let directories: Vec<_> = ["a", "b", "c"].map(|name| root.join(name)).into();
    let mut nodes = vec![node(&directories[0], None)];
    for directory in &directories[1..] {
        nodes.push(node(directory, nodes.first()));
    }
    let admin = nodes[0].storage().admin().unwrap();
    settle(&admin, 2, 3);
    eventually("the range splits", || admin.split(RangeId::FIRST_USER, Some("r".into())).is_ok());
    settle(&admin, 3, 3);
    (nodes, directories)
}

#[test]
fn a_vacuum_covers_all_live_nodes_and_names_the_others() {
    let root = tempfile::tempdir().unwrap();
    let (mut nodes, directories) = three_nodes(root.path());
    let storage = nodes[0].storage();
    fill(&storage, 1 << 20);
    nodes[2].hand_over();
    drop(nodes.pop());
    let results = storage.block_on(storage.vacuum()).unwrap();
    assert!(results[0].bytes.is_ok() && results[1].bytes.is_ok(), "{results:?}");
    assert!(results[2].bytes.as_ref().is_err_and(|reason| reason.contains("unreachable")), "{results:?}");
    assert!(directories[..2].iter().all(|directory| files_with_secret(directory).is_empty()));
    nodes.push(node(&directories[2], None));
    let client = Storage::connect(&[nodes[1].address().to_string()], small()).unwrap();
    eventually("the other nodes know the new address", || {
        client.block_on(client.vacuum()).unwrap().iter().all(|result| result.bytes.is_ok())
    });
    assert_eq!(files_with_secret(root.path()), [] as [PathBuf; 0]);
    check_retained(&client);

    let admin = client.admin().unwrap();
    let mut settings = admin.settings().unwrap();
    settings.replicas = 2;
    assert!(admin.set_settings(&settings).is_err());
    settings.replicas = 1;
    admin.set_settings(&settings).unwrap();
    assert_eq!(admin.settings().unwrap(), settings);
    settle(&admin, 3, 1);
}

#[test]
fn one_survivor_becomes_a_cluster_that_old_members_cannot_join() {
    let root = tempfile::tempdir().unwrap();
    let (nodes, directories) = three_nodes(root.path());
    let (storage, old_cluster) = (nodes[1].storage(), nodes[1].cluster());
    fill(&storage, 1000);
    // The survivor has applied everything.
    check_retained(&storage.with_freshness(genomdb_storage::Freshness::LinearizableNearby));
    assert!(recover(&directories[1..2], &small()).is_err(), "the directory is in use");
    drop((storage, nodes));
    let ranges = recover(&directories[1..2], &small()).unwrap();
    assert_eq!(ranges.len(), 2);
    assert!(
        ranges
            .iter()
            .all(|range| range.origin.is_some_and(|(_, node)| node == NodeId(2)) && !range.is_complete)
    );
    check_retained(&Storage::open(&directories[1], small()).unwrap());

    let survivor = node(&directories[1], None);
    assert_ne!(survivor.cluster(), old_cluster);
    let _old = node(&directories[0], Some(&survivor));
    let _new = ["d", "e"].map(|name| node(&root.path().join(name), Some(&survivor)));
    let admin = survivor.storage().admin().unwrap();
    settle(&admin, 3, 3);
    assert_eq!(admin.status().unwrap().nodes.len(), 3);
    check_retained(&survivor.storage());
}

#[test]
fn two_survivors_of_three_have_all_acknowledged_writes() {
    let root = tempfile::tempdir().unwrap();
    let (mut nodes, mut directories) = three_nodes(root.path());
    nodes[2].hand_over();
    drop(nodes.pop());
    fill(&nodes[0].storage(), 1000);
    drop(nodes);
    // The first directory missed the writes.
    directories.swap(0, 2);
    let ranges = recover(&directories[..2], &small()).unwrap();
    assert!(ranges.iter().all(|range| range.is_complete), "{ranges:?}");
    check_retained(&Storage::open(&directories[0], small()).unwrap());
    let emptied = Storage::open(&directories[1], small()).unwrap();
    assert_eq!(emptied.stats_blocking().unwrap().keys, 0);
}
