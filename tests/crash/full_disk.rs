//! Loads into a disk of a few megabytes.

use std::io::Cursor;

use genomdb_loader::leftovers::collect_leftovers;
use genomdb_test_support::SmallDisk;

use crate::crash::fixture::{dump, key_count, load_from, load_text, open, sam, sources};

fn check(sorted: bool) {
    let directory = tempfile::tempdir().unwrap();
    let folder = directory.path();
    let Some(disk) = SmallDisk::mount(folder, 6) else { return };
    let database = open(folder);
    let (earlier, late) = (sam(300, true, 1), sam(20_000, sorted, 2));
    load_text(&database, folder, &earlier, "earlier");
    let keys = key_count(&database);
    let reader = Cursor::new(late.clone().into_bytes());
    let error = load_from(&database, folder, reader, "late", &|_| {}).unwrap_err().to_string();
    let says_so = ["full", "No space left"].iter().any(|part| error.contains(part));
    assert!(says_so && error.contains(&*folder.to_string_lossy()), "{error}");
    assert_eq!(sources(&database), ["earlier"]);
    assert!(dump(&database, "earlier") == earlier);

    disk.resize(200);
    collect_leftovers(&database).unwrap();
    assert_eq!(key_count(&database), keys);
    load_text(&database, folder, &late, "late");
    assert!(dump(&database, "late") == late);
    database.close_blocking().unwrap();
}

#[test]
fn a_full_disk_is_an_error_and_then_space_returns() {
    check(true);
}

#[test]
fn a_full_disk_under_a_sort() {
    check(false);
}
