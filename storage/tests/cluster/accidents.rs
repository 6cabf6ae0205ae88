//! Accidents of three real processes: old copies of directories, wrong clocks, new addresses.

use std::{path::Path, process::Command, time::Duration};

use genomdb_storage::{Config, Key, Storage, Timestamp, WriteBatch};

use super::{
    node::{client_config, skewed},
    testbed::{Testbed, pause, until, wait},
};

const HOUR: i64 = 3_600_000;

fn key(number: u32) -> Key {
    format!("{number:06}").into()
}

fn put_many(storage: &Storage, numbers: std::ops::Range<u32>) {
    for number in numbers {
        let mut batch = WriteBatch::new();
        batch.put(key(number), vec![b'x'; 2000]);
        storage.write_blocking(batch).unwrap();
    }
}

fn expect_all(storage: &Storage, count: u32) {
    let keys: Vec<Key> = (0..count).map(key).collect();
    let found = storage.batch_get_blocking(&keys).unwrap();
    assert_eq!(found.iter().flatten().count(), count as usize);
}

/// Copies a directory as an operator does: with all of its content, as new files.
fn copy(from: &Path, to: &Path) {
    let status = Command::new("cp").arg("-a").arg(from).arg(to).status().unwrap();
    assert!(status.success());
}

/// HEAL-3: a node comes back with an old copy of its directory, made at the end of an earlier life of the node
/// or in the midst of its last one.
fn old_copy(is_running: bool) {
    let mut testbed = Testbed::start(3, |_| {});
    let storage = testbed.storage();
    put_many(&storage, 0..50);
    let (directory, backup) = (testbed.directory(3), testbed.directory(3).with_extension("copy"));
    if is_running {
        copy(&directory, &backup);
    } else {
        testbed.stop(3);
        copy(&directory, &backup);
        testbed.restart(3);
        testbed.settled();
    }
    put_many(&storage, 50..400);
    testbed.replicas_are_equal();
    // The other nodes hear each second how far this node is.
    pause(2500);
    testbed.kill(3);
    std::fs::remove_dir_all(&directory).unwrap();
    std::fs::rename(&backup, &directory).unwrap();
    testbed.restart(3);
    testbed.replicas_are_equal();
    let entries = std::fs::read_dir(&directory).unwrap();
    let mut names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    assert!(names.any(|name| name.starts_with("damaged-")), "the copy was not recognised");
    // The repaired node is as good as the others.
    testbed.kill(1);
    expect_all(&testbed.storage(), 400);
}

#[test]
fn an_old_copy_of_a_directory_is_recognised_and_repaired() {
    old_copy(false);
}

#[test]
fn a_copy_of_a_running_node_is_recognised_and_repaired() {
    old_copy(true);
}

#[test]
fn a_moved_directory_is_no_old_copy() {
    let mut testbed = Testbed::start(3, |_| {});
    put_many(&testbed.storage(), 0..50);
    let (directory, backup) = (testbed.directory(3), testbed.directory(3).with_extension("moved"));
    for is_killed in [false, true] {
        if is_killed {
            testbed.kill(3)
        } else {
            testbed.stop(3)
        }
        copy(&directory, &backup);
        std::fs::remove_dir_all(&directory).unwrap();
        std::fs::rename(&backup, &directory).unwrap();
        testbed.restart(3);
        testbed.replicas_are_equal();
        let entries = std::fs::read_dir(&directory).unwrap();
        let mut names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        assert!(!names.any(|name| name.starts_with("damaged-")));
    }
}

/// The clock of the leader jumps an hour ahead, or back.
#[test]
fn a_clock_that_jumps_ends_nothing_before_its_time() {
    let mut testbed = Testbed::start(3, |_| {});
    let storage = testbed.storage();
    for jump in [HOUR, -HOUR] {
        let leader = testbed.leader_of("long");
        let until_soon = Timestamp(storage.now().0 + 4_000);
        wait(storage.put_until("long", "x", Timestamp(storage.now().0 + 60_000))).unwrap();
        wait(storage.put_until("short", "x", until_soon)).unwrap();
        testbed.set_clock(leader, jump);
        // Expired values would be swept within half a second.
        pause(1500);
        assert!(wait(storage.get("long")).unwrap().is_some(), "gone after a jump of {jump} ms");
        until("a value whose time is over is gone", || match wait(storage.get("short")) {
            Ok(None) => Ok(()),
            other => Err(format!("{other:?}")),
        });
        assert!(storage.now() >= until_soon);
        testbed.set_clock(leader, 0);
    }
}

/// Neither a node whose clock is set back nor one that comes back with a new directory counts as dead or old.
#[test]
fn a_node_whose_clock_is_wrong_stays_a_node() {
    let mut testbed = Testbed::start(3, |_| {});
    put_many(&testbed.storage(), 0..20);
    testbed.stop(2);
    testbed.options.get_mut(&2).unwrap().clock_ms = -HOUR;
    testbed.restart(2);
    testbed.replicas_are_equal();
    // The node starts twice, as its promises from the first life with the wrong clock count too.
    testbed.kill(2);
    testbed.restart(2);
    testbed.replicas_are_equal();
    // The disk of node 2 is lost, and the new directory is older by its own clock.
    testbed.kill(2);
    testbed.wipe(2);
    testbed.restart(2);
    testbed.replicas_are_equal();
    expect_all(&testbed.storage(), 20);
}

#[test]
fn a_client_with_a_wrong_clock_sets_times_and_moves_money() {
    let mut testbed = Testbed::start(3, |_| {});
    testbed.split_at("m");
    for wrong in [-15_000, 15_000, -HOUR, HOUR] {
        let config = Config { clock: skewed(wrong), ..client_config() };
        let storage = Storage::connect(&testbed.addresses(), config).unwrap();
        // The response to its first request gives the client the time.
        assert_eq!(wait(storage.get("lease")).unwrap(), None);
        wait(storage.put_until("lease", "x", Timestamp(storage.now().0 + 10_000))).unwrap();
        assert!(wait(storage.get("lease")).unwrap().is_some(), "{wrong} ms");
        let mut batch = WriteBatch::new();
        batch.put("a", "1").put("z", "1").delete("lease");
        let moved = storage.transact_blocking(genomdb_storage::Transaction { conditions: Vec::new(), batch });
        assert_eq!(moved.unwrap(), genomdb_storage::Outcome::Committed);
    }
}

#[test]
fn a_cluster_that_moved_finds_itself_again() {
    let mut testbed = Testbed::start(3, |_| {});
    put_many(&testbed.storage(), 0..20);
    for node in 1..=3 {
        testbed.stop(node);
    }
    // No node listens at the old addresses any more, and the directories know no others.
    let mut first = None;
    for node in 1..=3 {
        let options = testbed.options.get_mut(&node).unwrap();
        options.listen = genomdb_test_support::reserved_address().to_string();
        options.join = first.iter().cloned().collect();
        testbed.restart(node);
        first.get_or_insert(testbed.address(node));
    }
    testbed.forget_addresses();
    testbed.settled();
    pause(Duration::from_secs(1).as_millis() as u64);
    expect_all(&testbed.storage(), 20);
}
