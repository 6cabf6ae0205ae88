//! Encrypted directories: keys, conversion, rotation, and a cluster that repairs and recovers them.

use std::fs;

use super::*;
use crate::{
    Disk as _, KeyError, Space, Timestamp, Transaction,
    action::{Action, Proposal},
    encrypt,
    log_id::LogId,
    raft::{message::SnapshotMeta, snapshot::Incoming},
    recover,
    state::{GroupEntries, Payload},
    testing::Fault,
};

const DIRECTORY: &str = "/data";
const SECRET: &str = "patient-4711-GATTACA";

/// Returns a keyring with one key for each digit.
fn keys(digits: &str) -> Keyring {
    let lines: Vec<_> = digits.chars().map(|digit| digit.to_string().repeat(64)).collect();
    Keyring::parse(&lines.join("\n")).unwrap()
}

fn config(disk: &SimulatedDisk, digits: &str) -> Config {
    let (segment_bytes, checkpoint_interval) = (64 << 10, Duration::from_hours(1));
    let config =
        Config { segment_bytes, checkpoint_interval, disk: Arc::new(disk.clone()), ..Config::default() };
    if digits.is_empty() { config } else { config.with_encryption(keys(digits)) }
}

fn open(disk: &SimulatedDisk, digits: &str) -> Result<Storage, StorageError> {
    Storage::open(DIRECTORY, config(disk, digits))
}

/// Returns the disk of a killed process, with secrets in the state file, in a blob file, and only in the log.
fn killed(digits: &str) -> SimulatedDisk {
    let disk = SimulatedDisk::plain();
    let storage = open(&disk, digits).unwrap();
    storage.block_on(storage.put("in the state", SECRET)).unwrap();
    storage.block_on(storage.put("in a blob file", SECRET.repeat(100))).unwrap();
    storage.block_on(storage.checkpoint()).unwrap();
    storage.block_on(storage.put("in the log", SECRET)).unwrap();
    disk.after_kill()
}

#[track_caller]
fn expect_secrets(storage: &Storage) {
    let found =
        storage.batch_get_blocking(&["in the state", "in a blob file", "in the log"].map(Key::from)).unwrap();
    assert_eq!(found, [1, 100, 1].map(|count| Some(SECRET.repeat(count).into())));
}

/// Returns the extensions of the files that have the secret.
fn leaks(disk: &SimulatedDisk) -> String {
    let files = disk.files().into_iter().filter(|(path, length)| {
        let mut bytes = vec![0; *length as usize];
        disk.open(path, false).unwrap().read_exact_at(&mut bytes, 0).unwrap();
        String::from_utf8_lossy(&bytes).contains(SECRET)
    });
    files.map(|(path, _)| path.extension().unwrap().display().to_string()).collect::<Vec<_>>().join(" ")
}

/// CRYPT-1.
#[test]
fn a_wrong_key_is_not_damage() {
    assert_eq!((leaks(&killed("")).as_str(), leaks(&killed("a")).as_str()), ("redb blob log", ""));
    for (written, given, message) in
        [("a", "", "no key"), ("a", "b", "wrong encryption key"), ("", "a", "not encrypted")]
    {
        let disk = killed(written);
        let files = disk.files();
        let node =
            ClusterNode::start(NodeConfig { storage: config(&disk, given), ..NodeConfig::new(DIRECTORY) });
        for error in [node.unwrap_err(), open(&disk, given).unwrap_err()] {
            assert!(
                error.key_error().is_some() && !error.is_damage() && error.to_string().contains(message),
                "{error}"
            );
        }
        assert_eq!(disk.files(), files);
        disk.remove(Path::new("/data/FORMAT")).unwrap();
        assert!(open(&disk, given).unwrap_err().key_error().is_some());
        expect_secrets(&open(&disk, written).unwrap());
    }
}

/// CRYPT-2.
#[test]
fn a_crash_at_any_step_of_a_conversion_loses_nothing() {
    let (plain, mut outcomes) = (killed(""), [0, 0]);
    for step in 0.. {
        eprintln!("crash at {step}");
        let disk = plain.after_kill();
        disk.inject(Fault::Crash(step));
        let is_done = encrypt(Path::new(DIRECTORY), &config(&disk, "a")).is_ok();
        let disk = disk.after_power_cut(step);
        let is_plain = open(&disk.after_kill(), "").inspect(expect_secrets).is_ok();
        outcomes[usize::from(is_plain)] += 1;
        assert_eq!(encrypt(Path::new(DIRECTORY), &config(&disk, "a")).unwrap(), is_plain);
        assert_eq!(leaks(&disk), "");
        expect_secrets(&open(&disk, "a").unwrap());
        if is_done {
            assert!(!is_plain && outcomes.iter().all(|count| *count > 10), "{outcomes:?}");
            break;
        }
    }
}

#[test]
fn a_conversion_without_room_leaves_the_plain_directory() {
    let disk = killed("");
    let files = disk.files();
    disk.set_capacity(disk.used_bytes() + (16 << 10), true);
    assert!(encrypt(Path::new(DIRECTORY), &config(&disk, "a")).unwrap_err().is_full());
    assert_eq!(disk.files(), files);
    expect_secrets(&open(&disk, "").unwrap());
}

#[test]
fn the_former_key_is_needed_until_a_vacuum_has_ended() {
    let old = killed("a");
    for step in (0..).step_by(5) {
        eprintln!("crash at {step}");
        let disk = old.after_kill();
        let storage = open(&disk, "ba").unwrap();
        storage.block_on(storage.put("new", SECRET)).unwrap();
        disk.inject(Fault::Crash(step));
        let is_done = storage.block_on(storage.vacuum()).is_ok_and(|nodes| nodes[0].bytes.is_ok());
        let disk = disk.after_power_cut(step);
        assert!(matches!(open(&disk, "a").unwrap_err().key_error(), Some(KeyError::Wrong { .. })));
        let storage = open(&disk, "b").or_else(|error| {
            assert!(!is_done && error.key_error().is_some(), "{error}");
            open(&disk, "ba")
        });
        expect_secrets(&storage.unwrap());
        if is_done {
            break;
        }
    }
}

#[test]
fn held_pages_are_encrypted() {
    let leaks_of = |digits| {
        let with_held_file = (0..100).find_map(|step| {
            let disk = killed(digits);
            disk.set_capacity(disk.used_bytes(), true);
            let store =
                crate::state::Store::open("/data/state/0.redb".into(), config(&disk, digits).disk, 1 << 20);
            let store = store.unwrap().unwrap();
            let mut batch = WriteBatch::new();
            batch.put("held", SECRET.repeat(5000));
            let action = Action::Transact(Transaction { conditions: Vec::new(), batch });
            let proposal = Proposal { version: 1, session: None, now: Timestamp(0), action };
            let applied = store.group(RangeId::FIRST_USER).unwrap().unwrap().applied;
            let entries =
                vec![(LogId { index: applied.index + 1, ..applied }, Payload::Command(proposal.encode()))];
            store.apply(&[GroupEntries { range: RangeId::FIRST_USER, entries }]).unwrap();
            assert!(store.checkpoint().unwrap().is_none());
            disk.set_capacity(1 << 30, true);
            disk.inject(Fault::Crash(step));
            let _crashed = store.attach();
            disk.open(Path::new("/data/state/0.held"), false).is_ok().then_some(disk)
        });
        leaks(&with_held_file.unwrap())
    };
    assert_eq!([leaks_of(""), leaks_of("a")], ["held redb blob log", ""]);
}

#[test]
fn incoming_snapshots_are_encrypted() {
    for (disk, expected) in [(SimulatedDisk::plain(), "whole"), (SimulatedDisk::encrypted(), "")] {
        let group = crate::node::sole_group(NodeId(1), RangeId(2), Space::User, KeyRange::prefix(SECRET));
        let (applied, membership, merging) = (group.applied, group.membership.bytes.clone(), group.merging);
        let meta = SnapshotMeta { applied, membership_id: None, membership, merging };
        let (shared, directory) = (config(&disk, "").disk, Path::new(DIRECTORY));
        let mut incoming =
            Incoming::create(Arc::clone(&shared), directory, 1, group.descriptor.clone(), meta).unwrap();
        incoming.push(&SECRET.into()).and_then(|()| incoming.keep()).unwrap();
        assert_eq!(leaks(&disk), expected);
        assert_eq!(Incoming::find(&shared, directory, &group).unwrap().unwrap().descriptor, group.descriptor);
    }
}

#[test]
fn a_cluster_is_encrypted_node_by_node_then_repaired_and_recovered() {
    let mut cluster = Cluster::start();
    let config = Config::default().with_encryption(keys("a"));
    cluster.keys = Some(keys("a"));
    for number in 1..=3 {
        fill(&cluster.node(number).storage(), 0..5 * number as u32);
        assert!(matches!(encrypt(&cluster.path(number), &config), Err(StorageError::InUse { .. })));
        cluster.restart(number, |directory| assert!(encrypt(directory, &config).unwrap()));
        cluster.wait_healthy();
        assert!(cluster.node(number).damage().is_none());
    }
    cluster.restart(3, |directory| fs::write(directory.join("state/0.sums"), "damaged").unwrap());
    cluster.wait_healthy();
    assert!(cluster.node(3).damage().is_some());
    cluster.nodes.clear();
    let survivors = [cluster.path(3)];
    assert!(recover(&survivors, &Config::default()).unwrap_err().key_error().is_some());
    recover(&survivors, &config).unwrap();
    read_all(&Storage::open(&survivors[0], config).unwrap(), 15).unwrap();
}
