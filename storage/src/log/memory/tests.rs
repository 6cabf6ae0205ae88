//! Groups and the locations of their entries.

use super::*;

fn slot() -> Slot {
    let location = Location::Waiting { sequence: 0 };
    Slot { term: 1, tag: 0, length: 0, location, payload: Some(Bytes::new()) }
}

#[test]
fn a_group_is_cut_at_both_ends() {
    let mut segments = Segments::new();
    let mut group = Group::born(0, Some(LogId { term: 1, index: 5 }));
    assert_eq!((group.next_index(), group.first_index()), (Some(6), None));
    (6..=10).for_each(|index| group.push(index, slot()));
    group.truncate_after(Some(9), &mut segments);
    assert_eq!(group.last(), Some(LogId { term: 1, index: 9 }));
    group.purge(LogId { term: 1, index: 7 }, &mut segments);
    let indexes = |group: &Group, from, to| group.range(from, to).map(|(index, _)| index).collect();
    let live: Vec<u64> = indexes(&group, 0, u64::MAX);
    assert_eq!(live, [8, 9]);
    let none: Vec<u64> = indexes(&group, 10, 9);
    assert!(none.is_empty());
    assert_eq!(group.unflushed_bytes(), group.bytes());
    group.flushed(8);
    assert_eq!(group.unflushed_bytes(), record_bytes(0));
    group.truncate_after(Some(3), &mut segments);
    assert_eq!((group.next_index(), group.bytes(), group.unflushed_bytes()), (Some(8), 0, 0));
    group.purge(LogId { term: 4, index: 20 }, &mut segments);
    assert_eq!((group.next_index(), group.last()), (Some(21), Some(LogId { term: 4, index: 20 })));
}

#[test]
fn a_location_is_only_for_the_entry_that_was_written_there() {
    let range = RangeId(1);
    let file: Arc<dyn DiskFile> = Arc::new(tempfile::tempfile().unwrap());
    let segments = [(3, SegmentFile { file, salt: 0, bytes: 0, live: 0 })].into();
    let groups = [(range, Group::born(0, None))].into();
    let mut memory = Memory::new(groups, segments, 0);
    let entry = |term| Entry { id: LogId { term, index: 5 }, tag: 0, payload: Bytes::new() };
    memory.append(range, vec![entry(1)], Box::new(|_| {}));
    let Memory { groups, segments, .. } = &mut memory;
    groups.get_mut(&range).unwrap().truncate_after(None, segments);
    memory.append(range, vec![entry(2)], Box::new(|_| {}));
    // The first entry is written and the second is not.
    memory.set_location(range, 5, 0, 3, 64);
    memory.evict();
    let slot = memory.groups[&range].slot(5).unwrap();
    assert!(slot.payload.is_some() && slot.location == Location::Waiting { sequence: 1 });
    assert_eq!(memory.segments[&3].live, 0);
    memory.set_location(range, 5, 1, 3, 128);
    memory.evict();
    assert!(memory.groups[&range].slot(5).unwrap().payload.is_none());
    assert_eq!(memory.oldest_live_segment(), Some(3));
}
