//! The store on a failing disk: it reports the failure, keeps reading, and never shows wrong data.

#![allow(clippy::unwrap_used, reason = "a test")]

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use genomdb_storage::{
    Config, Disk as _, Key, KeyRange, ScanLimit, Storage, StorageError, Value, WriteBatch,
    testing::{Fault, SimulatedDisk},
};
use genomdb_test_support::{Wait, eventually, sized};

const DIRECTORY: &str = "/data";
const MIB: u64 = 1 << 20;

fn config(disk: &SimulatedDisk) -> Config {
    Config {
        cache_bytes: 1 << 20,
        segment_bytes: 256 << 10,
        checkpoint_bytes: 400 << 10,
        disk_reserve_bytes: MIB,
        disk: Arc::new(disk.clone()),
        ..Config::default()
    }
}

fn open(disk: &SimulatedDisk) -> Storage {
    Storage::open(DIRECTORY, config(disk)).unwrap()
}

fn key(number: u32) -> Key {
    format!("{number:06}").into()
}

fn value(number: u32) -> Value {
    let byte = |i: u32| (number.wrapping_mul(31) ^ i.wrapping_mul(7)) as u8;
    (0..250).map(byte).collect::<Vec<u8>>().repeat(80).into()
}

fn put(storage: &Storage, number: u32) -> Result<(), StorageError> {
    let mut batch = WriteBatch::new();
    batch.put(key(number), value(number));
    storage.write_blocking(batch)
}

/// Tries one write after the other until there is space again; returns the number of the one that succeeded.
fn put_when_space(storage: &Storage, first: u32) -> u32 {
    let (wait, mut number) = (Wait::new(), first);
    while let Err(error) = put(storage, number) {
        assert!(matches!(error, StorageError::DiskFull { .. }), "{error}");
        wait.pause(error);
        number += 1;
    }
    number
}

fn expect_exactly(storage: &Storage, numbers: impl IntoIterator<Item = u32>) {
    expect(storage, numbers, None);
}

/// Expects these entries, and perhaps one more after them.
fn expect(storage: &Storage, numbers: impl IntoIterator<Item = u32>, perhaps: Option<u32>) {
    let limit = ScanLimit { bytes: usize::MAX, ..ScanLimit::default() };
    let found = storage.scan_blocking(&KeyRange::all(), limit).unwrap().entries;
    let mut expected: Vec<_> = numbers.into_iter().map(|n| (key(n), value(n))).collect();
    if found.len() > expected.len() {
        expected.extend(perhaps.map(|n| (key(n), value(n))));
    }
    assert!(found == expected, "{} entries, not {}", found.len(), expected.len());
}

/// Checks the effect of a failed write or fsync of either file: see `Poisoned`.
fn check_poisoned(fault: impl Fn(u64) -> Fault) {
    let mut met = 0;
    for at in 0..24 {
        let disk = SimulatedDisk::new();
        let storage = open(&disk);
        put(&storage, 0).unwrap();
        disk.inject(fault(at));
        let acknowledged = (1..60).take_while(|number| put(&storage, *number).is_ok()).count() as u32;
        if acknowledged == 59 {
            // The fault hit a durable mark of the log, without which no data is lost.
            continue;
        }
        met += 1;
        let error = put(&storage, 1000).unwrap_err();
        assert!(matches!(error, StorageError::Poisoned { .. }), "{error}");
        let keys: Vec<Key> = (0..=acknowledged).map(key).collect();
        let found = storage.batch_get_blocking(&keys).unwrap();
        assert!(found.iter().zip(0..).all(|(found, n)| *found == Some(value(n))), "fault at {at}");
        drop(storage);
        // The write that failed may be there; the ones before must be, the ones after must not.
        for disk in [disk.after_kill(), disk.after_power_cut(at)] {
            let storage = open(&disk);
            let there = u32::try_from(storage.stats_blocking().unwrap().keys).unwrap();
            assert!((acknowledged + 1..=acknowledged + 2).contains(&there), "fault at {at}");
            expect_exactly(&storage, 0..there);
            put(&storage, there).unwrap();
        }
    }
    assert!(met > 8, "{met}");
}

#[test]
fn a_failed_fsync_stops_writing_and_not_reading() {
    check_poisoned(Fault::FailSync);
}

#[test]
fn a_failed_write_stops_writing_and_not_reading() {
    check_poisoned(Fault::FailWrite);
}

/// Fills the disk; `honest` if the disk reports its free space, else the store learns by failing.
fn check_full_disk(honest: bool) {
    let disk = SimulatedDisk::new();
    disk.set_capacity(8 * MIB, honest);
    let storage = open(&disk);
    let mut written = Vec::new();
    let mut next = 0;
    for round in 1..4 {
        let error = loop {
            match put(&storage, next) {
                Ok(()) => written.push(next),
                Err(error) => break error,
            }
            next += 1;
            assert!(next < 5000, "never full");
        };
        // If the disk does not report its free space, the log takes the write, and may do it once there is
        // space.
        let taken = matches!(error, StorageError::Unknown { .. }) && !honest;
        assert!(taken || matches!(error, StorageError::DiskFull { .. }), "{error}");
        // Entries that the log gives up may make room for the write at once.
        expect(&storage, written.iter().copied(), taken.then_some(next));
        if taken {
            written.push(next);
        }
        next += 1;
        let sure = written.get(..written.len() - usize::from(taken)).unwrap();
        // A process that starts on the full disk can read everything too.
        for disk in [disk.after_kill(), disk.after_power_cut(round)] {
            disk.set_capacity(disk.used_bytes(), honest);
            let storage = open(&disk);
            expect_exactly(&storage, sure.iter().copied());
            // The store also writes into space that its log and state have already.
            match put(&storage, next) {
                Ok(()) | Err(StorageError::DiskFull { .. }) => {}
                other => assert!(!honest, "{other:?}"),
            }
            disk.set_capacity(256 * MIB, honest);
            put_when_space(&storage, next + 1);
            storage.close_blocking().unwrap();
        }
        disk.set_capacity((8 + 8 * round) * MIB, honest);
        // The store notices by itself that there is space, and first does the write that it had taken.
        next = put_when_space(&storage, next);
        written.push(next);
        next += 1;
    }
    assert!(written.len() > 100, "{}", written.len());
    disk.set_capacity(256 * MIB, honest);
    written.push(put_when_space(&storage, next));
    storage.close_blocking().unwrap();
    drop(storage);
    expect_exactly(&open(&disk), written);
}

#[test]
fn a_full_disk_refuses_writes_until_there_is_space() {
    check_full_disk(true);
}

#[test]
fn a_disk_that_is_suddenly_full_refuses_writes_until_there_is_space() {
    check_full_disk(false);
}

/// The log of a process that writes for long gives up the entries that the state has, also those of a range
/// without writes.
#[test]
fn the_log_stays_short() {
    let disk = SimulatedDisk::new();
    let mut config = config(&disk);
    config.raft.log_bytes_max = MIB;
    let storage = Storage::open(DIRECTORY, config).unwrap();
    (0..500).for_each(|number| put(&storage, number).unwrap());
    // The node looks twice a second whether its log is too long.
    eventually("the log is short", || storage.stats_blocking().unwrap().log_bytes < 3 * MIB);
}

/// A full disk takes deletes, and batches marked as a step towards deleting. Then there is space again,
/// though the disk is no larger than before.
#[test]
fn a_full_disk_takes_deletes() {
    let disk = SimulatedDisk::new();
    disk.set_capacity(24 * MIB, true);
    let storage = open(&disk);
    let count = (0..).find(|number| put(&storage, *number).is_err()).unwrap();
    assert!(count > 100, "{count}");
    storage_checkpoint(&storage);
    // The state file is sparse, and at random redb takes pages that were never written before it takes freed ones.
    disk.set_capacity(u64::MAX, true);
    let state = disk.open(&Path::new(DIRECTORY).join("state/0.redb"), false).unwrap();
    state.allocate(state.len().unwrap()).unwrap();
    // Part of the reserve is left.
    let used = disk.used_bytes();
    disk.set_capacity(used + MIB / 4 * 3, true);
    let mut note = WriteBatch::new();
    note.put("note", "all numbers go");
    let error = storage.write_blocking(note.clone()).unwrap_err();
    assert!(matches!(error, StorageError::DiskFull { .. }), "{error}");
    storage.write_blocking(note.for_deleting().clone()).unwrap();
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange::new(key(10), key(count))).delete("note");
    storage.write_blocking(batch).unwrap();
    expect_exactly(&storage, 0..10);
    storage_checkpoint(&storage);
    // New keys take the space of the deleted ones.
    for number in 10..count / 2 {
        put(&storage, number).unwrap_or_else(|error| panic!("number {number} of {count}: {error}"));
    }
    assert!(disk.used_bytes() <= used + MIB / 4 * 3, "{} after {used}", disk.used_bytes());
    storage.close_blocking().unwrap();
    expect_exactly(&open(&disk), 0..count / 2);
}

#[test]
fn a_small_delete_on_a_full_disk_makes_room_for_the_next_process() {
    let disk = SimulatedDisk::new();
    disk.set_capacity(48 * MIB, true);
    let storage = open(&disk);
    let count = (0..).find(|number| put(&storage, *number).is_err()).unwrap();
    storage.close_blocking().unwrap();
    // Other programs have left less than the reserve.
    disk.set_capacity(disk.used_bytes() + MIB / 8 * 7, true);
    let storage = open(&disk);
    assert!(matches!(put(&storage, count), Err(StorageError::DiskFull { .. })));
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange::new(key(0), key(count / 10)));
    storage.write_blocking(batch).unwrap();
    storage.close_blocking().unwrap();
    let storage = open(&disk);
    put(&storage, count).unwrap();
    expect_exactly(&storage, count / 10..=count);
}

/// The log has the entries for which the last checkpoint finds no space.
#[test]
fn a_store_on_a_full_disk_closes_and_opens() {
    let disk = SimulatedDisk::new();
    let storage = open(&disk);
    (0..60).for_each(|number| put(&storage, number).unwrap());
    disk.set_capacity(disk.used_bytes(), true);
    storage.close_blocking().unwrap();
    expect_exactly(&open(&disk), 0..60);
}

fn storage_checkpoint(storage: &Storage) {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(storage.checkpoint()).unwrap();
}

/// The first write begins a new segment of the log, and there is no space for that.
#[test]
fn a_first_write_that_finds_no_space_is_refused_and_the_directory_stays_locked() {
    let disk = SimulatedDisk::new();
    let storage = open(&disk);
    put(&storage, 0).unwrap();
    storage.close_blocking().unwrap();
    let refused = || {
        // Less than the reserve, even if the last close has left a segment that the store now removes.
        disk.set_capacity(disk.used_bytes() + MIB / 8 * 5, true);
        let storage = open(&disk);
        let error = put(&storage, 1).unwrap_err();
        assert!(matches!(error, StorageError::DiskFull { .. }), "{error}");
        let error = Storage::open(DIRECTORY, config(&disk)).map(drop).unwrap_err();
        assert!(matches!(error, StorageError::InUse { .. }), "{error}");
        expect_exactly(&storage, [0]);
        storage
    };
    // The store can be closed while the disk is full.
    drop(refused());
    let storage = refused();
    disk.set_capacity(64 * MIB, true);
    let written = put_when_space(&storage, 2);
    storage.close_blocking().unwrap();
    expect_exactly(&open(&disk), [0, written]);
}

/// A disk after a crash with entries in the log and in the state.
fn crashed_disk() -> (SimulatedDisk, BTreeMap<Bytes, Bytes>) {
    let disk = SimulatedDisk::new();
    let storage = open(&disk);
    for number in 0..45 {
        put(&storage, number).unwrap();
    }
    let crashed = disk.after_kill();
    drop(storage);
    (crashed, (0..45).map(|n| (key(n), value(n))).collect())
}

/// Opens a disk with one damaged byte; returns true if all data is there, false if an error names the damage.
fn check_damage(path: &Path, offset: u64, disk: &SimulatedDisk, model: &BTreeMap<Bytes, Bytes>) -> bool {
    let disk = disk.after_kill();
    assert!(disk.flip(path, offset, 0x10));
    let found = Storage::open(DIRECTORY, config(&disk)).and_then(|storage| {
        let keys: Vec<Key> = model.keys().cloned().collect();
        storage.batch_get_blocking(&keys)
    });
    match found {
        Ok(found) => {
            let same =
                found.iter().eq(model.values().map(|value| Some(value.clone())).collect::<Vec<_>>().iter());
            assert!(same, "wrong data with {path:?} damaged at {offset}");
            true
        }
        Err(StorageError::Corrupt { path: named, .. }) => {
            assert_eq!(named.parent(), path.parent(), "damage at {offset} of {path:?}");
            false
        }
        Err(StorageError::State { path: named, .. }) => {
            assert_eq!(named, path);
            false
        }
        Err(other) => panic!("{path:?} damaged at {offset}: {other}"),
    }
}

fn files(disk: &SimulatedDisk, extension: &str) -> Vec<(PathBuf, u64)> {
    let mut files = disk.files();
    files.retain(|(path, length)| path.to_string_lossy().ends_with(extension) && *length > 0);
    assert!(!files.is_empty());
    files
}

#[test]
fn a_damaged_byte_of_the_log_is_named() {
    let (disk, model) = crashed_disk();
    let mut named = 0;
    for (path, length) in files(&disk, ".log") {
        for offset in (0..length).step_by(sized(7507, 2503)).chain(0..200) {
            named += u32::from(!check_damage(&path, offset, &disk, &model));
        }
    }
    assert!(named > 50, "{named}");
}

/// STATE-2: the pages of the state have their checksums.
#[test]
fn a_damaged_byte_of_the_state_is_named() {
    let (disk, model) = crashed_disk();
    let mut named = 0;
    for (path, length) in files(&disk, ".redb").into_iter().chain(files(&disk, ".sums")) {
        for offset in (0..length).step_by(15_013).chain((0..length.min(400)).step_by(sized(3, 1))) {
            named += u32::from(!check_damage(&path, offset, &disk, &model));
        }
    }
    assert!(named > 20, "{named}");
}

#[test]
fn a_missing_segment_is_named() {
    let (disk, _) = crashed_disk();
    let segments = files(&disk, ".log");
    assert!(segments.len() > 2, "{segments:?}");
    for (path, _) in &segments {
        let disk = disk.after_kill();
        genomdb_storage::Disk::remove(&disk, path).unwrap();
        let error = Storage::open(DIRECTORY, config(&disk)).map(drop).unwrap_err();
        assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
    }
}
