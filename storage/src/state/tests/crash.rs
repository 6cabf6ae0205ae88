//! A power cut at any I/O: the store then has one of its states since the last checkpoint.
//!
//! A failure prints the number of the I/O, which is also the seed.

use std::sync::LazyLock;

use super::*;
use crate::{
    kv::End,
    state::{Effort, page_file::PageFile},
    testing::Fault,
};

/// Live groups and the checksums of their rows.
type Fingerprint = Vec<(Group, u64)>;

#[derive(Default)]
struct History {
    states: Vec<Fingerprint>,
    /// Number of the oldest state that may be there after a crash.
    durable: usize,
}

fn fingerprint(store: &Store) -> Fingerprint {
    let groups = store.groups().unwrap().into_iter().filter(|group| group.phase == Phase::Live);
    groups.map(|group| (group.clone(), checksum(store, group.descriptor.id))).collect()
}

impl History {
    fn note(&mut self, store: &Store, durable: bool) {
        self.states.push(fingerprint(store));
        if durable {
            self.durable = self.states.len() - 1;
        }
    }
}

/// Range 9 on another node, with rows in every table.
static PEER: LazyLock<(Group, Vec<Bytes>)> =
    LazyLock::new(|| super::snapshots::chunks(&super::snapshots::full().store, RangeId(9)));

fn some_writes(bench: &Bench, range: RangeId, prefix: &str, round: u8) {
    let key = |number: u8| k(&format!("{prefix}{number:02}"));
    let put = |number| Operation::Put(key(number), vec![round; 700 * usize::from(number)].into());
    let batch = [
        transaction([], (round..round + 12).map(put)),
        transaction(
            [],
            [
                Operation::Add(k(&format!("{prefix}n")), 3),
                Operation::Push(k(&format!("{prefix}d")), End::Back, vec![round; 3000].into()),
                Operation::PutUntil(key(round), k("x"), Timestamp(9)),
                Operation::Delete(key(round + 1)),
            ],
        ),
    ];
    let session = Some(Session { client: round.into(), sequence: 1 });
    let version = bench.group(range).descriptor.version;
    let now = Timestamp(bench.now);
    let proposal = |part| Proposal { version, session, now, action: Action::Transact(part) };
    let part = transaction([], [Operation::Put(k(&format!("{prefix}{round}lock")), k("x"))]);
    let (id, primary) = (TransactionId(round.into()), k("other"));
    let prepare = Action::Prepare { id, primary, deadline: Timestamp(5000), part };
    let prepare = Proposal { version, session: None, now, action: prepare };
    let proposals: Vec<Proposal> = batch.into_iter().map(proposal).chain([prepare]).collect();
    bench.apply(range, &proposals);
}

/// Runs every kind of change on a store, until a crash stops it.
fn live(bench: &Bench, history: &mut History) {
    let store = &bench.store;
    history.note(store, true);
    let checkpoint = |history: &mut History| {
        // The crash may come in the midst of the checkpoint.
        let durable = store.checkpoint().unwrap_or(None);
        history.note(store, durable.is_some());
    };
    for round in 0..4 {
        some_writes(bench, USER, if round % 2 == 0 { "a" } else { "p" }, round);
        history.note(store, false);
        if round % 2 == 1 {
            checkpoint(history);
        }
    }
    bench.act(Action::Split { at: k("m"), child: RangeId(9) });
    history.note(store, false);
    some_writes(bench, RangeId(9), "q", 5);
    history.note(store, false);
    checkpoint(history);
    some_writes(bench, USER, "c", 6);
    history.note(store, false);
    let removed = store.remove_group(RangeId(9));
    history.note(store, removed.is_ok());
    let (group, chunks) = &*PEER;
    let Ok(mut installer) = store.installer(group) else {
        return history.note(store, false);
    };
    history.note(store, true);
    for chunk in chunks {
        installer.chunk(store, chunk.clone()).unwrap();
        some_writes(bench, USER, "e", 7);
        history.note(store, false);
        checkpoint(history);
    }
    let installed = installer.finish(store);
    history.note(store, installed.is_ok());
    let _crashed = super::blobs::reclaim(store, Effort::Background);
    some_writes(bench, RangeId(9), "s", 8);
    history.note(store, false);
    checkpoint(history);
}

/// Returns the distance between the I/Os that are tested. It keeps the tests short; runs with other strides
/// reach every I/O.
fn stride() -> usize {
    std::env::var("GENOMDB_CRASH_STRIDE")
        .map_or(genomdb_test_support::sized(29, 7), |stride| stride.parse().unwrap())
}

#[test]
fn after_a_power_cut_the_state_is_one_that_it_had() {
    check_power_cut(SimulatedDisk::new);
    check_power_cut(SimulatedDisk::encrypted);
}

fn check_power_cut(new_disk: fn() -> SimulatedDisk) {
    let disk = new_disk();
    let bench = Bench { store: new_store(&disk), now: 1000 };
    let before = disk.operations();
    live(&bench, &mut History::default());
    let operations = disk.operations() - before;
    assert!(operations > 100, "{operations}");
    for number in (0..operations).step_by(stride()) {
        let disk = new_disk();
        let bench = Bench { store: new_store(&disk), now: 1000 };
        let mut history = History::default();
        disk.inject(Fault::Crash(number));
        live(&bench, &mut history);
        let disk = disk.after_power_cut(number);
        drop(bench);
        let store = open(&disk);
        for group in store.groups().unwrap() {
            if group.phase == Phase::Installing {
                assert_eq!(group.descriptor.id, RangeId(9), "crash at {number}");
                store.remove_group(RangeId(9)).unwrap();
                let keys = KeyRange { start: k("m"), end: None };
                let view = store.view().unwrap();
                let left = view.scan_keys(Space::User, &keys, ScanLimit::default(), Timestamp(0)).unwrap();
                assert_eq!((left.result.entries, left.locks), (vec![], vec![]), "crash at {number}");
            }
        }
        let found = fingerprint(&store);
        let possible = &history.states[history.durable..];
        assert!(possible.contains(&found), "crash at {number}: {found:?}\nnone of {possible:?}");
    }
}

/// The process is killed before its writes are durable; the power goes while the next process writes.
#[test]
fn after_a_kill_and_a_power_cut_too() {
    let disk = SimulatedDisk::new();
    let bench = Bench { store: new_store(&disk), now: 1000 };
    let before = disk.operations();
    live(&bench, &mut History::default());
    let operations = disk.operations() - before;
    for number in (0..operations).step_by(stride()) {
        let disk = SimulatedDisk::new();
        let bench = Bench { store: new_store(&disk), now: 1000 };
        let mut history = History::default();
        disk.inject(Fault::Crash(number));
        live(&bench, &mut history);
        let killed = disk.after_kill();
        for later in 0..6 {
            let disk = killed.after_kill();
            let bench = Bench { store: open(&disk), now: 1000 };
            // The state that opens after a kill is durable from here on: the log may be purged.
            let mut history = History::default();
            history.note(&bench.store, true);
            disk.inject(Fault::Crash(later));
            for round in 20..22 {
                some_writes(&bench, USER, "e", round);
                history.note(&bench.store, false);
                let durable = bench.store.checkpoint().unwrap_or(None);
                history.note(&bench.store, durable.is_some());
            }
            let found = fingerprint(&open(&disk.after_power_cut(number)));
            let possible = &history.states[history.durable..];
            assert!(possible.contains(&found), "kill at {number}, cut at {later}: {found:?}");
        }
    }
}

/// Wherever in a checkpoint the process was killed, the header alone gives the current commit: the file need
/// not be read through, unless the header is damaged.
#[test]
fn after_a_kill_the_header_is_beyond_doubt() {
    let run = |disk: &SimulatedDisk, crash: Option<u64>| {
        let bench = Bench { store: new_store(disk), now: 1000 };
        for round in 1..4 {
            some_writes(&bench, USER, "a", round);
            bench.store.checkpoint().unwrap().unwrap();
        }
        some_writes(&bench, USER, "a", 4);
        let before = disk.operations();
        crash.into_iter().for_each(|number| disk.inject(Fault::Crash(number)));
        let _crashed = bench.store.checkpoint();
        disk.operations() - before
    };
    let is_doubtful = |disk: &SimulatedDisk| {
        let pages = PageFile::open(PATH.into(), Arc::new(disk.clone()), blobs(disk)).unwrap().unwrap();
        pages.header().unwrap().unwrap().is_doubtful
    };
    let operations = run(&SimulatedDisk::new(), None);
    let (mut doubtful, mut unnoticed) = (Vec::new(), Vec::new());
    for number in 0..=operations {
        let disk = SimulatedDisk::new();
        run(&disk, Some(number));
        let killed = disk.after_kill();
        doubtful.extend(is_doubtful(&killed).then_some(number));
        // The flag that names the current commit.
        assert!(killed.flip(Path::new(PATH), 9, 1));
        unnoticed.extend((!is_doubtful(&killed)).then_some(number));
    }
    // Doubt arises only between the writes of a header and its seal. A flag that is damaged there leads back
    // to the commit before, which is whole.
    assert!(doubtful.len() <= 3 && unnoticed.len() <= 1, "{doubtful:?}, {unnoticed:?} of {operations}");
}

/// redb moves pages with commits in one phase: a crash may leave the header without all pages, and pages
/// without their checksums.
#[test]
fn compacting_changes_nothing_wherever_it_ends() {
    check_compaction(SimulatedDisk::new);
    check_compaction(SimulatedDisk::encrypted);
}

fn check_compaction(new_disk: fn() -> SimulatedDisk) {
    let run = |disk: &SimulatedDisk, crash: Option<u64>| {
        let bench = Bench { store: new_store(disk), now: 1000 };
        for round in 1..8 {
            some_writes(&bench, USER, &format!("{round}"), round);
        }
        let gone = KeyRange { start: k("1"), end: Some(k("6")) };
        bench.write([Operation::DeleteRange(gone)]);
        bench.store.checkpoint().unwrap().unwrap();
        let before = disk.operations();
        crash.into_iter().for_each(|number| disk.inject(Fault::Crash(number)));
        let _crashed = bench.store.compact();
        (disk.operations() - before, fingerprint(&bench.store))
    };
    let (operations, _) = run(&new_disk(), None);
    assert!(operations > 20, "{operations}");
    for number in (0..operations).step_by(genomdb_test_support::sized(3, 1)) {
        let disk = new_disk();
        let (_, expected) = run(&disk, Some(number));
        for left in [disk.after_kill(), disk.after_power_cut(number), disk.after_power_cut(number + 1000)] {
            assert_eq!(fingerprint(&open(&left)), expected, "crash at {number}");
        }
    }
}

/// Pages were held back while the disk was full, and the crash comes while they are written.
#[test]
fn after_a_full_disk_too() {
    check_full_disk(SimulatedDisk::new);
    check_full_disk(SimulatedDisk::encrypted);
}

fn check_full_disk(new_disk: fn() -> SimulatedDisk) {
    let run = |disk: &SimulatedDisk, free: u64, crash: Option<u64>| {
        let bench = Bench { store: new_store(disk), now: 1000 };
        let mut history = History::default();
        let checkpoint = |history: &mut History| {
            let durable = bench.store.checkpoint().unwrap_or(None).is_some();
            history.note(&bench.store, durable);
            durable
        };
        some_writes(&bench, USER, "a", 1);
        assert!(checkpoint(&mut history));
        // Some pages still fit into the file, but are not made durable.
        disk.set_capacity(disk.used_bytes() + free, true);
        for round in 2..14 {
            some_writes(&bench, USER, if round % 2 == 0 { "a" } else { "p" }, round);
            assert!(!checkpoint(&mut history), "the disk is full");
        }
        disk.set_capacity(1 << 40, true);
        let before = disk.operations();
        crash.into_iter().for_each(|number| disk.inject(Fault::Crash(number)));
        checkpoint(&mut history);
        some_writes(&bench, USER, "b", 14);
        checkpoint(&mut history);
        (disk.operations() - before, history)
    };
    for free in [0, 24 << 10] {
        let (operations, _) = run(&new_disk(), free, None);
        assert!(operations > 20, "{operations}");
        for number in (0..operations).step_by(stride()) {
            for seed in 0..2 {
                let disk = new_disk();
                let (_, history) = run(&disk, free, Some(number));
                // The opened state must survive another crash before anything is written.
                let disk = disk.after_power_cut(number * 2 + seed);
                let store = Store::open(PATH.into(), Arc::new(disk.clone()), 1 << 20).unwrap().unwrap();
                let found = fingerprint(&store);
                drop(store);
                let at = format!("crash at {number}, {free} bytes free");
                let possible = &history.states[history.durable..];
                assert!(possible.contains(&found), "{at}: {found:?}\nnone of {possible:?}");
                let store = open(&disk);
                assert_eq!(fingerprint(&store), found, "{at}");
            }
        }
    }
}

#[test]
fn creating_is_all_or_nothing() {
    for number in 0.. {
        let disk = SimulatedDisk::new();
        disk.inject(Fault::Crash(number));
        let created = Store::create(Path::new(PATH), Arc::new(disk.clone()), &first_groups()).is_ok();
        let after = disk.after_power_cut(number);
        match Store::open(PATH.into(), Arc::new(after.clone()), 1 << 20) {
            Ok(None) => assert!(!created, "crash at {number}"),
            Ok(Some(store)) => assert_eq!(store.groups().unwrap(), first_groups(), "crash at {number}"),
            Err(error) => panic!("crash at {number}: {error}"),
        }
        if created {
            break;
        }
    }
}
