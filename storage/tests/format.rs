//! Directories of earlier formats are read, and converted to the present one.

#![allow(clippy::unwrap_used, reason = "a test")]

use std::{fs, path::Path};

use genomdb_storage::{Config, KeyRange, Keyring, ScanLimit, Storage, WriteBatch};

/// A directory that the last version of format 1 wrote and closed: 20 keys, of which one was deleted.
const FORMAT_1: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/format1");
/// The same keys, on a node that was killed after one merge and within another: the range from `key05` on is expected in
/// the state, and frozen in the log.
const FORMAT_3: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/format3");
/// That directory after `genomdb encrypt`, with the key of 64 times `a`.
const FORMAT_5: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/format5");
/// The same keys with values of ten times the length, of which those from `key11` on are in blob files.
const FORMAT_6: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/format6");
/// The same values, encrypted with the key of 64 times `a`.
const FORMAT_8: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/format8");

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let to = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &to);
        } else {
            fs::copy(entry.path(), to).unwrap();
        }
    }
}

fn expect_all(storage: &Storage) {
    expect_values(storage, 10);
}

fn expect_values(storage: &Storage, step: usize) {
    let page = storage.scan_blocking(&KeyRange::all(), ScanLimit::default()).unwrap();
    let numbers = (0..20_u8).filter(|number| *number != 7);
    let expected = numbers
        .map(|number| (format!("key{number:02}").into(), vec![number; step * usize::from(number)].into()));
    assert!(page.entries.into_iter().eq(expected));
}

#[test]
fn a_directory_of_format_1_becomes_one_of_format_2() {
    let directory = tempfile::tempdir().unwrap();
    copy(Path::new(FORMAT_1), directory.path());
    let format = || fs::read_to_string(directory.path().join("FORMAT")).unwrap();
    assert_eq!(format(), "genomdb data folder, format 1\n");
    let storage = Storage::open(directory.path(), Config::default()).unwrap();
    assert_eq!(format(), "genomdb data folder, format 2\n");
    expect_all(&storage);
    let mut batch = WriteBatch::new();
    batch.put("zkey", "new");
    storage.write_blocking(batch).unwrap();
    storage.close_blocking().unwrap();
    drop(storage);
    let storage = Storage::open(directory.path(), Config::default()).unwrap();
    let page = storage.scan_blocking(&KeyRange::all(), ScanLimit::default()).unwrap();
    assert_eq!(page.entries.len(), 20);
}

#[test]
fn a_directory_of_format_3_finishes_its_merge() {
    check_merge(FORMAT_3, Config::default());
}

#[test]
fn a_directory_of_format_5_is_decrypted() {
    check_merge(FORMAT_5, Config::default().with_encryption(Keyring::parse(&"a".repeat(64)).unwrap()));
}

fn check_merge(fixture: &str, config: Config) {
    let directory = tempfile::tempdir().unwrap();
    copy(Path::new(fixture), directory.path());
    let storage = Storage::open(directory.path(), config.clone()).unwrap();
    expect_all(&storage);
    let mut batch = WriteBatch::new();
    batch.put("key07", "in the frozen range").delete("key07");
    storage.write_blocking(batch).unwrap();
    storage.close_blocking().unwrap();
    drop(storage);
    expect_all(&Storage::open(directory.path(), config).unwrap());
}

#[test]
fn directories_of_formats_6_and_8_have_values_in_blob_files() {
    let encrypted = Config::default().with_encryption(Keyring::parse(&"a".repeat(64)).unwrap());
    for (fixture, config) in [(FORMAT_6, Config::default()), (FORMAT_8, encrypted)] {
        let directory = tempfile::tempdir().unwrap();
        copy(Path::new(fixture), directory.path());
        let storage = Storage::open(directory.path(), config).unwrap();
        expect_values(&storage, 100);
        storage.block_on(storage.vacuum()).unwrap().remove(0).bytes.unwrap();
        expect_values(&storage, 100);
    }
}
