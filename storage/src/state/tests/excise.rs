//! The removal of damaged leaves, for each page of a state file.

use std::collections::BTreeMap;

use super::*;
use crate::{
    disk::Disk,
    state::{Effort, Excision, Loss},
};

/// The first byte of an inner page.
const BRANCH: u8 = 2;
const KEYS: u64 = 240;
const KEYS_OF_A_RANGE: u64 = 30;

/// As those of blocks, keys end in zeros, or differ only in their last byte.
fn key(number: u64) -> Key {
    [b"a long common prefix".as_slice(), &[number as u8 / 2, 0, 0, number as u8 % 2]].concat().into()
}

/// Most values share their leaf with others, also across ranges; some are in blob files.
fn value(number: u64) -> Value {
    vec![number as u8; if number % 17 < 3 { 9000 } else { 500 }].into()
}

fn range_of(number: u64) -> RangeId {
    RangeId(USER.0 + number / KEYS_OF_A_RANGE)
}

fn filled() -> SimulatedDisk {
    let disk = SimulatedDisk::new();
    let bench = Bench { store: new_store(&disk), now: 0 };
    bench.write((0..KEYS).map(|number| Operation::Put(key(number), value(number))));
    for number in (KEYS_OF_A_RANGE..KEYS).step_by(KEYS_OF_A_RANGE as usize) {
        bench.send(range_of(number - 1), None, Action::Split { at: key(number), child: range_of(number) });
    }
    bench.store.checkpoint().unwrap();
    bench.store.compact().unwrap();
    bench.store.close();
    disk
}

fn read(store: &Store, number: u64) -> Result<Option<Value>, crate::StorageError> {
    Ok(store.view()?.batch_get(Space::User, &[key(number)], Timestamp(0))?.result.remove(0))
}

/// Damages pages, and repairs them if the damage is confined; returns the number of lost ranges.
fn damage_and_repair(filled: &SimulatedDisk, pages: &[u64]) -> Option<usize> {
    let (simulated, path) = (filled.after_kill(), Path::new(PATH));
    pages.iter().for_each(|page| _ = simulated.flip(path, page * 4096 + 2, 1));
    let disk: Arc<dyn Disk> = Arc::new(simulated.clone());
    let store = Store::open(PATH.into(), Arc::clone(&disk), 1 << 20).ok()??;
    let first = (0..KEYS).find(|number| read(&store, *number).is_err())?;
    store.damage_near()?;
    let loss = Excision::plan(&store, &disk, &BTreeMap::new());
    let mut kind = [0];
    filled.open(path, false).unwrap().read_exact_at(&mut kind, pages[0] * 4096).unwrap();
    assert!(loss.is_some() || pages.len() > 1 || kind == [BRANCH], "page {pages:?}");
    let loss = loss?;
    Excision::carry_out(path, &disk, &loss).unwrap();
    let store = open(&simulated.after_power_cut(first));
    for range in loss.ranges.keys() {
        assert_eq!(store.group(*range).unwrap().unwrap().phase, Phase::Removing);
        store.remove_group(*range).unwrap();
    }
    assert!(loss.ranges.contains_key(&range_of(first)));
    for number in 0..KEYS {
        let expected = (!loss.ranges.contains_key(&range_of(number))).then(|| value(number));
        assert_eq!(read(&store, number).unwrap(), expected, "key {number}, pages {pages:?}");
    }
    shrink(store, &loss, first);
    Some(loss.ranges.len())
}

/// Removes all values but one, by spans or by keys: redb checks its count of keys only in a table of one leaf.
fn shrink(store: Store, loss: &Loss, seed: u64) {
    let bench = Bench { store, now: 0 };
    let numbers: Vec<u64> =
        (0..KEYS).filter(|number| !loss.ranges.contains_key(&range_of(*number))).collect();
    let last = numbers[numbers.len() - 1];
    // A large value fills its leaf, whose count redb does not check.
    let small = Operation::Put(key(last), value(3));
    bench.send(range_of(last), None, Action::Transact(transaction([], vec![small])));
    for of_range in numbers[..numbers.len() - 1].chunks(KEYS_OF_A_RANGE as usize) {
        let (first, end) = (of_range[0], of_range[of_range.len() - 1]);
        let operations: Vec<_> = match seed % 2 {
            0 => of_range.iter().map(|number| Operation::Delete(key(*number))).collect(),
            _ => vec![Operation::DeleteRange(KeyRange::new(key(first), key(end + 1)))],
        };
        bench.send(range_of(first), None, Action::Transact(transaction([], operations)));
    }
    assert_eq!(read(&bench.store, last).unwrap(), Some(value(3)));
    assert_eq!(bench.store.view().unwrap().keys(Space::User).unwrap(), 1);
    // The large values whose references were in the leaf go too.
    super::blobs::reclaim(&bench.store, Effort::Complete).unwrap();
    assert_eq!(bench.store.allocated_bytes().unwrap(), bench.store.pages().allocated_bytes().unwrap());
}

/// HEAL-4: a range that stays has all its keys.
#[test]
fn a_damaged_leaf_costs_only_the_ranges_that_overlap_it() {
    let disk = filled();
    let bytes = disk.open(Path::new(PATH), false).unwrap().len().unwrap();
    let lost: BTreeMap<u64, usize> =
        (1..bytes / 4096).filter_map(|page| Some((page, damage_and_repair(&disk, &[page])?))).collect();
    assert!(lost.len() as u64 > KEYS / 10, "{lost:?}");
    assert!(lost.values().all(|ranges| (1..=2).contains(ranges)) && lost.values().any(|ranges| *ranges == 2));
    // Leaves that follow each other, as under bad sectors.
    let pages: Vec<u64> = lost.keys().copied().collect();
    let runs = pages.chunks(5).filter_map(|pages| damage_and_repair(&disk, pages)).count();
    assert!(runs > pages.len() / 10, "{runs}");
}
