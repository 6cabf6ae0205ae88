//! Large values: the cost of reclaiming their space follows what was deleted, not what is stored.

#![allow(clippy::unwrap_used, reason = "a test")]

use std::{fs, sync::Arc};

use genomdb_storage::{Config, Disk as _, KeyRange, Storage, Value, WriteBatch, testing::SimulatedDisk};
use genomdb_test_support::eventually;

const VALUE_BYTES: u64 = 50_000;

fn config() -> Config {
    Config {
        cache_bytes: 1 << 20,
        segment_bytes: 128 << 10,
        disk_reserve_bytes: 64 << 10,
        ..Config::default()
    }
}

fn on(disk: &SimulatedDisk) -> Storage {
    Storage::open("/data", Config { disk: Arc::new(disk.clone()), ..config() }).unwrap()
}

fn value(source: char) -> Value {
    vec![source as u8; VALUE_BYTES as usize].into()
}

/// Writes a value for each character, whose key begins with it.
fn write(storage: &Storage, sources: &str) {
    for (number, source) in sources.chars().enumerate() {
        storage.block_on(storage.put(format!("{source}{number:04}"), value(source))).unwrap();
    }
    storage.block_on(storage.checkpoint()).unwrap();
}

fn delete(storage: &Storage, source: char) {
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange::prefix(source.to_string()));
    storage.write_blocking(batch).unwrap();
}

fn check(storage: &Storage, sources: &str, deleted: char) {
    for (number, source) in sources.chars().enumerate() {
        let found = storage.block_on(storage.get(format!("{source}{number:04}"))).unwrap();
        assert!(found == (source != deleted).then(|| value(source)), "{source}{number:04}");
    }
}

fn vacuum(storage: &Storage) {
    storage.block_on(storage.vacuum()).unwrap().remove(0).bytes.unwrap();
}

/// Returns the bytes that the blob files take on the disk.
fn blob_bytes(disk: &SimulatedDisk) -> u64 {
    let files = disk.files().into_iter().filter(|(path, _)| path.to_string_lossy().ends_with("blob"));
    files.filter_map(|(path, _)| disk.open(&path, false).ok()?.allocated_bytes().ok()).sum()
}

#[test]
fn a_vacuum_writes_no_more_in_a_larger_store() {
    let operations = [20, 200].map(|others| {
        let (disk, sources) = (SimulatedDisk::new(), format!("aaaaax{}", "a".repeat(others)));
        let storage = on(&disk);
        write(&storage, &sources);
        vacuum(&storage);
        delete(&storage, 'x');
        // The disk has no room for a copy of the data.
        disk.set_capacity(disk.used_bytes() + (1 << 20), true);
        let before = disk.operations();
        vacuum(&storage);
        let operations = disk.operations() - before;
        check(&storage, &sources, 'x');
        operations
    });
    assert!(operations[1] < operations[0] * 3 / 2, "{operations:?}");
}

#[test]
fn half_of_a_nearly_full_disk_is_returned_without_a_vacuum() {
    // Sources are side by side in the files of a replica that a snapshot has filled.
    for sources in [["a".repeat(100), "x".repeat(100)].concat(), "ax".repeat(100)] {
        let disk = SimulatedDisk::new();
        let storage = on(&disk);
        write(&storage, &sources);
        disk.set_capacity(disk.used_bytes() + (512 << 10), true);
        delete(&storage, 'x');
        eventually("the space is returned", || blob_bytes(&disk) < 112 * VALUE_BYTES);
        write(&storage, &"b".repeat(60));
        check(&storage, &sources, 'x');
    }
}

#[test]
fn a_process_returns_space_before_it_ends() {
    let (disk, sources) = (SimulatedDisk::new(), ["x".repeat(42), "a".repeat(10)].concat());
    write(&on(&disk), &sources);
    delete(&on(&disk), 'x');
    assert!(blob_bytes(&disk) < 11 * VALUE_BYTES, "{}", blob_bytes(&disk));
    check(&on(&disk), &sources, 'x');
}

#[test]
#[cfg(target_os = "linux")]
fn few_of_many_files_are_open() {
    let (directory, sources) = (tempfile::tempdir().unwrap(), "a".repeat(300));
    let storage = Storage::open(directory.path(), Config { segment_bytes: 4 << 10, ..config() }).unwrap();
    write(&storage, &sources);
    check(&storage, &sources, 'x');
    let state = directory.path().canonicalize().unwrap().join("state");
    let open =
        fs::read_dir("/proc/self/fd").unwrap().filter_map(|file| fs::read_link(file.ok()?.path()).ok());
    assert_eq!(fs::read_dir(&state).unwrap().count(), 302);
    assert!((100..150).contains(&open.filter(|path| path.starts_with(&state)).count()));
}
