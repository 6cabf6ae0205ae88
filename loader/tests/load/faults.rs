//! Loads that fail, are stopped, or die: nothing of them is visible, everything earlier is intact, the
//! leftovers are collected, and the next load works.

use std::{
    fs,
    sync::atomic::{AtomicUsize, Ordering},
};

use genomdb_formats::Source;
use genomdb_loader::{CancelToken, LoadError, drop::drop_source, leftovers::collect_leftovers, load};
use genomdb_storage::testing::{Fault, SimulatedDisk};

use crate::fixture::{Order, check_dump, keys, load_text, open, request, sam, shown};

/// Loads of every kind whose third last line is damaged.
#[test]
fn a_damaged_record_late_in_the_file() {
    let database = open(&SimulatedDisk::new());
    for order in [Order::Sorted, Order::Shuffled, Order::LastFirst] {
        let text = sam(400, order, 3);
        let damaged = text.replace("\nr397\t", "\nr397\tx");
        let error = load_text(&database, &damaged, "a.sam").unwrap_err();
        let message = error.to_string();
        assert!(message.starts_with("a.sam: record 398 (read `r397`): FLAG"), "{message}");
        assert_eq!((keys(&database).len(), shown(&database).as_str()), (0, ""));
    }
    load_text(&database, &sam(400, Order::Sorted, 3), "a.sam").unwrap();
}

#[test]
fn a_file_that_changes_between_two_readings() {
    let database = open(&SimulatedDisk::new());
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.sam");
    let text = sam(400, Order::Shuffled, 3);
    fs::write(&path, &text).unwrap();
    // The first batch shows that the file is not sorted, so that it is read again.
    let replace = |_| fs::write(&path, text.replace("chr2", "chr7")).unwrap();
    let mut changing = request("", "");
    changing.source = Source::Path(path.clone());
    let error = load(&database, changing, &replace, &CancelToken::new()).unwrap_err();
    assert_eq!(error.to_string(), format!("{}: its header changed while it was being read", path.display()));
    assert_eq!((keys(&database).len(), shown(&database).as_str()), (0, ""));
}

#[test]
fn a_load_that_is_cancelled() {
    let database = open(&SimulatedDisk::new());
    let earlier = sam(100, Order::Sorted, 1);
    load_text(&database, &earlier, "earlier").unwrap();
    let before = keys(&database);
    for order in [Order::Sorted, Order::Shuffled] {
        // The load is cancelled at each change of phase, the first of which comes after the first batch.
        for stop_at in 0..4 {
            let (cancel, calls) = (CancelToken::new(), AtomicUsize::new(0));
            let on_progress = |_| {
                if calls.fetch_add(1, Ordering::Relaxed) == stop_at {
                    cancel.cancel();
                }
            };
            let text = sam(500, order, 2);
            let result = load(&database, request(&text, "late"), &on_progress, &cancel);
            if calls.load(Ordering::Relaxed) <= stop_at {
                drop_source(&database, "main", "reads", "late").unwrap().collect().unwrap();
            } else {
                assert!(matches!(result, Err(LoadError::Cancelled)), "{order:?} {stop_at}: {result:?}");
            }
            assert_eq!(keys(&database), before, "{order:?} {stop_at}");
            assert_eq!(shown(&database), "reads: earlier");
        }
    }
    check_dump(&database, "earlier", &earlier);
}

/// A power cut, or the end of the process, after any number of disk operations (LOAD-1, LOAD-2).
#[test]
fn a_crash_at_any_moment() {
    check_crashes(SimulatedDisk::new());
}

#[test]
fn a_crash_at_any_moment_with_encryption() {
    check_crashes(SimulatedDisk::encrypted());
}

fn check_crashes(disk: SimulatedDisk) {
    let earlier = sam(60, Order::Sorted, 1);
    let before = {
        let database = open(&disk);
        load_text(&database, &earlier, "earlier").unwrap();
        keys(&database)
    };
    let text = sam(150, Order::Shuffled, 2);
    let (mut crash_at, mut survived) = (0, 0);
    loop {
        let disk = disk.after_kill();
        disk.inject(Fault::Crash(crash_at));
        let database = open(&disk);
        let loaded = load_text(&database, &text, "late").is_ok();
        let cut = if crash_at % 2 == 0 { disk.after_power_cut(crash_at) } else { disk.after_kill() };
        drop(database);

        let database = open(&cut);
        collect_leftovers(&database).unwrap();
        check_dump(&database, "earlier", &earlier);
        match shown(&database).as_str() {
            "reads: earlier" => {
                assert!(!loaded, "a load that was reported is gone; crash at {crash_at}");
                assert_eq!(keys(&database), before, "leftovers; crash at {crash_at}");
                load_text(&database, &text, "late").unwrap();
            }
            other => assert_eq!(other, "reads: earlier late", "crash at {crash_at}"),
        }
        check_dump(&database, "late", &text);
        survived += u32::from(loaded);
        if survived == 2 {
            break;
        }
        crash_at += 1;
    }
    assert!(crash_at > 15, "the loads were over after {crash_at} operations");
}

#[test]
fn a_crash_while_a_source_is_dropped() {
    let disk = SimulatedDisk::new();
    let (kept, dropped) = (sam(60, Order::Sorted, 1), sam(200, Order::Sorted, 2));
    let alone = {
        let database = open(&disk);
        load_text(&database, &kept, "kept").unwrap();
        let alone = keys(&database);
        load_text(&database, &dropped, "dropped").unwrap();
        alone
    };
    for crash_at in 0.. {
        let disk = disk.after_kill();
        disk.inject(Fault::Crash(crash_at));
        let database = open(&disk);
        let gone = drop_source(&database, "main", "reads", "dropped").and_then(|garbage| garbage.collect());
        let cut = disk.after_power_cut(crash_at);
        drop(database);

        let database = open(&cut);
        collect_leftovers(&database).unwrap();
        genomdb_loader::history::purge_history(&database).unwrap();
        check_dump(&database, "kept", &kept);
        if shown(&database) == "reads: kept" {
            assert_eq!(keys(&database), alone, "crash at {crash_at}");
        } else {
            check_dump(&database, "dropped", &dropped);
            assert!(keys(&database).iter().all(|key| key[0] != 3), "a journal is left");
        }
        if gone.is_ok() {
            return;
        }
    }
}

#[test]
fn a_full_disk() {
    for honest in [true, false] {
        let disk = SimulatedDisk::new();
        let database = open(&disk);
        let earlier = sam(60, Order::Sorted, 1);
        load_text(&database, &earlier, "earlier").unwrap();
        let before = keys(&database);
        let text = sam(16_000, Order::Sorted, 2);
        let capacity = disk.used_bytes() + (200 << 10);
        disk.set_capacity(capacity, honest);
        let error = load_text(&database, &text, "late").unwrap_err();
        assert!(matches!(error, LoadError::Storage(_)), "{error}");
        assert_eq!(shown(&database), "reads: earlier");
        check_dump(&database, "earlier", &earlier);

        // The disk has space again; a store that failed for good works once its directory is opened again.
        disk.set_capacity(1 << 40, true);
        drop(database);
        let database = open(&disk);
        collect_leftovers(&database).unwrap();
        assert_eq!(keys(&database), before);
        let stored = load_text(&database, &text, "late").unwrap().stored_bytes;
        assert!(
            stored > capacity,
            "{stored} bytes may fit into {capacity}, once a checkpoint has freed the log"
        );
        check_dump(&database, "late", &text);
    }
}
