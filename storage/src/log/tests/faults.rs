//! One fault at a time.

use std::{path::PathBuf, sync::Arc};

use parking_lot::Mutex;

use super::{
    super::{Entry, Log, LogOptions, Vote, memory::Request, open::Tail, writer::Writer},
    Completion, DIRECTORY, Running, completion, entry, id, names, options,
};
use crate::{
    error::StorageError,
    log_id::LogId,
    range::{NodeId, RangeId},
    testing::{Fault, SimulatedDisk},
};

const RANGE: RangeId = RangeId(7);
const FLOOR: Option<LogId> = Some(LogId::BIRTH);

fn entries(from: u64, to: u64) -> Vec<Entry> {
    (from..to).map(|index| entry(1, index, 100)).collect()
}

/// Appends entries, and has them made durable.
fn append(running: &mut Running, range: RangeId, from: u64, to: u64) {
    for index in from..to {
        let (completion, done) = completion();
        running.log.group(range, FLOOR).append(entries(index, index + 1), done);
        assert!(running.work().is_pending());
        assert!(matches!(*completion.lock(), Some(Ok(()))));
    }
}

#[test]
fn opening_writes_nothing_and_a_closed_log_is_small() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    append(&mut running, RANGE, 6, 300);
    let group = running.log.group(RANGE, None);
    let vote = Vote { term: 3, node: NodeId(2), committed: true };
    let (saved, done) = completion();
    group.save_vote(vote, done);
    group.save_committed(id(1, 299));
    assert_eq!(running.log.pinned(), [RANGE]);
    group.purge(id(1, 299)).unwrap();
    assert_eq!(running.log.pinned(), []);
    let state = group.state();
    drop(group);
    running.close().unwrap();
    assert!(matches!(*saved.lock(), Some(Ok(()))));
    let files = disk.files();
    assert!(files.len() == 1 && files[0].1 < 1024, "{files:?}");

    let before = disk.operations();
    let running = Running::open(&disk, 2).unwrap();
    assert_eq!(running.log.group(RANGE, None).state(), state);
    assert_eq!((running.log.groups(), disk.operations()), (vec![RANGE], before));
    let read_only = running.close();
    assert!(read_only.is_ok() && disk.operations() == before);
}

#[test]
fn segments_go_when_nothing_lives_in_them() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    append(&mut running, RANGE, 6, 7);
    append(&mut running, RangeId(8), 6, 500);
    assert!(names(&disk).len() > 5);
    running.log.group(RangeId(8), None).purge(id(1, 499)).unwrap();
    append(&mut running, RangeId(8), 500, 501);
    assert_eq!(running.log.pinned(), [RANGE]);
    running.log.group(RANGE, None).purge(id(1, 6)).unwrap();
    append(&mut running, RangeId(8), 501, 502);
    let left = names(&disk);
    assert!(left.len() <= 3, "{left:?}");
    assert!(left.iter().any(|name| name.ends_with(".spare")), "{left:?}");
}

#[test]
fn a_group_born_again_has_nothing_of_its_earlier_life() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    append(&mut running, RANGE, 6, 20);
    let old = running.log.group(RANGE, None);
    let (_removed, done) = completion();
    old.remove(done);
    let (refused, done) = completion();
    old.append(entries(20, 21), done);
    assert!(matches!(*refused.lock(), Some(Err(StorageError::Closed))));
    append(&mut running, RANGE, 6, 8);
    assert!(old.entries(0, 100, 100).is_err());
    for salt in 2..4 {
        let running = Running::open(&disk, salt).unwrap();
        assert_eq!(running.log.group(RANGE, None).entries(0, 100, u64::MAX).unwrap(), entries(6, 8));
    }
}

/// Under relaxed durability, records wait for their fsync while later ones are written.
#[test]
fn records_are_durable_before_the_next_segment_declares_it() {
    for operation in 0..10 {
        let disk = SimulatedDisk::new();
        Running::open(&disk, 1).unwrap().close().unwrap();
        let tail = Tail { next_segment: 1, previous_end: 0, spares: Vec::new() };
        let mut writer = Writer::new(options(&disk, 1), tail, Default::default());
        let append =
            Request::Append { range: RANGE, sequence: 0, entries: entries(6, 40), done: Box::new(drop) };
        writer.write([Request::Born { range: RANGE, floor: FLOOR }, append].iter(), false).unwrap();
        disk.inject(Fault::Crash(operation));
        let is_begun = writer.begin_segment(0).is_ok();
        assert!(is_begun || operation < 9, "the last crash comes after the segment has begun");
        for seed in 0..16 {
            let running = Running::open(&disk.after_power_cut(seed), 2).unwrap();
            if is_begun {
                assert_eq!(running.log.group(RANGE, None).entries(0, 100, u64::MAX).unwrap(), entries(6, 40));
            }
        }
    }
}

#[test]
fn a_failed_fsync_stops_the_log() {
    for number in 0..2 {
        let disk = SimulatedDisk::new();
        let mut running = Running::open(&disk, 1).unwrap();
        if number == 1 {
            append(&mut running, RANGE, 6, 7);
        }
        disk.inject(Fault::FailSync(0));
        let group = running.log.group(RANGE, FLOOR);
        let (first, done) = completion();
        group.append(entries(6 + number, 7 + number), done);
        assert!(running.work().is_pending());
        assert!(matches!(*first.lock(), Some(Err(StorageError::Io { .. }))));
        let (later, done) = completion();
        group.save_vote(Vote { term: 1, node: NodeId(1), committed: false }, done);
        assert!(matches!(*later.lock(), Some(Err(StorageError::Poisoned { .. }))));
        assert!(group.purge(id(1, 6)).is_err());
        assert!(running.close().is_err());
    }
}

#[test]
fn a_full_disk_keeps_everything_and_loses_nothing() {
    for honest in [false, true] {
        // The space ends at each block in turn.
        for blocks in 0..9 {
            let disk = SimulatedDisk::new();
            disk.set_capacity(blocks * 4096, honest);
            let mut running = Running::open(&disk, 1).unwrap();
            let group = running.log.group(RANGE, FLOOR);
            let mut completions = Vec::new();
            for index in 6..200 {
                let (completion, done) = completion();
                group.append(entries(index, index + 1), done);
                completions.push(completion);
                assert!(running.work().is_pending());
                let given = completions.iter().all(|completion| matches!(*completion.lock(), Some(Ok(()))));
                assert_eq!(given, running.log.full().is_none(), "{blocks}, {index}");
            }
            assert!(running.log.full().is_some());
            assert_eq!(group.entries(0, 300, u64::MAX).unwrap(), entries(6, 200));
            // Acknowledged entries are there even if the power goes now.
            let acknowledged = completions.iter().filter(|completion| completion.lock().is_some()).count();
            let cut = Running::open(&disk.after_power_cut(blocks), 2).unwrap();
            let found = cut.log.group(RANGE, FLOOR).entries(0, 300, u64::MAX).unwrap();
            assert!(found.len() >= acknowledged && entries(6, 200).starts_with(&found));
            disk.set_capacity(1 << 40, true);
            running.log.retry();
            assert!(running.work().is_pending());
            assert!(completions.iter().all(|completion| matches!(*completion.lock(), Some(Ok(())))));
            assert_eq!(running.log.full(), None);
            let again = Running::open(&disk.after_power_cut(blocks), 3).unwrap();
            let found = again.log.group(RANGE, FLOOR).entries(0, 300, u64::MAX).unwrap();
            assert_eq!(found, entries(6, 200));
        }
    }
}

#[test]
fn a_purge_frees_a_full_disk_though_it_is_queued_after_what_does_not_fit() {
    let disk = SimulatedDisk::new();
    disk.set_capacity(10 * 4096, true);
    let mut running = Running::open(&disk, 1).unwrap();
    let group = running.log.group(RANGE, FLOOR);
    let length = 900 - running.log.options().trailer_bytes() as usize;
    let mut index = 6;
    let mut appended = Vec::new();
    while running.log.full().is_none() {
        let (completion, done) = completion();
        // The entry is so large that there is room for a purge after the last one that fitted.
        group.append(vec![entry(1, index, length)], done);
        appended.push(completion);
        assert!(running.work().is_pending());
        index += 1;
    }
    group.purge(id(1, index - 3)).unwrap();
    assert!(running.work().is_pending());
    assert_eq!(running.log.full(), None);
    assert!(appended.iter().all(|completion| matches!(*completion.lock(), Some(Ok(())))));
    let again = Running::open(&disk.after_power_cut(5), 2).unwrap();
    let found = again.log.group(RANGE, FLOOR).entries(0, 300, u64::MAX).unwrap();
    assert_eq!(found, [entry(1, index - 2, length), entry(1, index - 1, length)]);
}

/// The process that read the entries may have applied them, or informed a leader that they are there.
#[test]
fn what_a_killed_process_left_is_durable_once_it_was_read() {
    // Killed between the write and its fsync, or ended by an fsync that failed: after that the system takes
    // the pages for clean.
    for fault in [Fault::Crash(1), Fault::FailSync(0)] {
        let disk = SimulatedDisk::new();
        let mut running = Running::open(&disk, 1).unwrap();
        append(&mut running, RANGE, 6, 9);
        disk.inject(fault);
        running.log.group(RANGE, FLOOR).append(entries(9, 20), completion().1);
        assert!(running.work().is_pending());
        let killed = disk.after_kill();
        let found = |disk: &SimulatedDisk| {
            let log = Running::open(disk, 2).unwrap().log;
            log.group(RANGE, FLOOR).entries(0, 300, u64::MAX).unwrap().len()
        };
        assert_eq!(found(&killed), 14);
        for seed in 0..8 {
            assert_eq!(found(&killed.after_power_cut(seed)), 14, "{fault:?}, seed {seed}");
        }
    }
}

/// Appends an entry for which there is no space.
fn append_without_space(running: &mut Running, entry: Entry) -> Completion {
    let (completion, done) = completion();
    running.log.group(RANGE, FLOOR).append(vec![entry], done);
    assert!(running.work().is_pending());
    assert!(running.log.full().is_some());
    completion
}

#[test]
fn a_segment_whose_first_batch_did_not_fit_goes_in_its_turn() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    append(&mut running, RANGE, 6, 50);
    let group = running.log.group(RANGE, FLOOR);
    // The disk has space for a segment, but the entry is larger.
    disk.set_capacity(disk.used_bytes() + (8 << 10), false);
    let large = append_without_space(&mut running, entry(1, 50, 12 << 10));
    disk.set_capacity(1 << 40, true);
    running.log.retry();
    assert!(running.work().is_pending());
    assert!(matches!(*large.lock(), Some(Ok(()))));
    group.purge(id(1, 50)).unwrap();
    append(&mut running, RANGE, 51, 200);
    let again = Running::open(&disk, 2).unwrap();
    assert_eq!(again.log.group(RANGE, FLOOR).entries(0, 300, u64::MAX).unwrap(), entries(51, 200));
}

#[test]
fn a_full_disk_is_known_to_be_full_while_anything_waits() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    append(&mut running, RangeId(8), 6, 7);
    append(&mut running, RANGE, 6, 20);
    disk.set_capacity(disk.used_bytes(), true);
    let group = running.log.group(RANGE, FLOOR);
    let large = append_without_space(&mut running, entry(1, 20, 8 << 10));
    // The purge has room, but gives no segment back.
    group.purge(id(1, 10)).unwrap();
    assert!(running.work().is_pending());
    assert!(large.lock().is_none() && running.log.full().is_some());
}

#[test]
fn every_flipped_bit_is_named_or_without_effect() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    append(&mut running, RANGE, 6, 120);
    let files = disk.files();
    assert!(files.len() >= 3);
    let mut named = 0;
    for (path, length) in files {
        for offset in (0..length).step_by(13) {
            let damaged = disk.after_kill();
            assert!(damaged.flip(&path, offset, 1 << (offset % 8)));
            match Running::open(&damaged, 2) {
                Ok(opened) => {
                    let found = opened.log.group(RANGE, FLOOR).entries(0, 300, u64::MAX);
                    assert_eq!(found.unwrap(), entries(6, 120), "{} {offset}", path.display());
                }
                Err(StorageError::Corrupt { path: named_path, offset: named_offset, .. }) => {
                    assert!(named_path == path && named_offset <= offset, "{} {offset}", path.display());
                    named += 1;
                }
                Err(error) => panic!("{error}"),
            }
        }
    }
    assert!(named > 1000, "{named}");
}

#[test]
fn damage_under_an_open_log_is_named_when_it_is_read() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    append(&mut running, RANGE, 6, 120);
    let first = PathBuf::from(DIRECTORY).join(&names(&disk)[0]);
    assert!(disk.flip(&first, 2000, 4));
    let group = running.log.group(RANGE, None);
    let error = group.entries(6, 120, u64::MAX).unwrap_err();
    assert!(matches!(error, StorageError::Corrupt { path, .. } if path == first));
    // The newest entries are in memory.
    assert_eq!(group.entries(115, 120, u64::MAX).unwrap(), entries(115, 120));
}

#[test]
fn a_missing_segment_is_named() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    append(&mut running, RANGE, 6, 120);
    let files = names(&disk);
    for name in &files[..files.len() - 1] {
        let less = disk.after_kill();
        let path = PathBuf::from(DIRECTORY).join(name);
        crate::disk::Disk::remove(&less, &path).unwrap();
        let opened = Running::open(&less, 2);
        assert!(matches!(opened.err(), Some(StorageError::Corrupt { .. })), "{name}");
    }
}

#[test]
fn a_purge_beyond_what_the_state_holds_is_refused() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    append(&mut running, RANGE, 6, 10);
    running.log.group(RANGE, None).purge(id(1, 8)).unwrap();
    running.close().unwrap();
    let open = |applied| {
        let options: LogOptions = options(&disk, 2);
        super::super::Log::open(options, &[(RANGE, applied)].into()).map(|_| ())
    };
    assert!(open(id(1, 8)).is_ok());
    assert!(matches!(open(id(1, 7)), Err(StorageError::Corrupt { .. })));
}

/// The caller may write again as soon as it has its acknowledgement, before the worker goes on.
#[test]
fn the_room_that_a_write_took_is_gone_when_it_completes() {
    let disk = SimulatedDisk::new();
    let mut running = Running::open(&disk, 1).unwrap();
    let group = running.log.group(RangeId(1), None);
    assert!(running.work().is_pending());
    let has_room = |log: &Log| log.has_room(2000, || 0);
    assert!(has_room(&running.log));
    let seen = Arc::new(Mutex::new(None));
    let (log, given) = (running.log.clone(), Arc::clone(&seen));
    group.append(vec![entry(1, 1, 3000)], Box::new(move |_| *given.lock() = Some(has_room(&log))));
    assert!(running.work().is_pending());
    assert_eq!(*seen.lock(), Some(false));
}
