//! Merges by the placement driver and by an operator, under writers and watchers.

use super::*;
use crate::WatchEvent;

fn ranges(cluster: &Cluster) -> Vec<RangeId> {
    let status = wait_for("the status", || cluster.admin().status().ok());
    status.ranges.iter().map(|range| range.descriptor.id).filter(|id| *id != RangeId::PLACEMENT).collect()
}

fn merge(cluster: &Cluster, range: RangeId) {
    wait_for("a merge", || {
        let _busy = cluster.admin().merge(range);
        (1..=3).all(|number| !cluster.running(number).has_replica(range)).then_some(())
    });
}

#[test]
fn ranges_that_were_emptied_merge_by_themselves() {
    let cluster = Cluster::start();
    let (storage, admin) = (cluster.node(1).storage(), cluster.admin());
    let split = cluster.split([20, 40, 60, 80]);
    fill(&storage, 0..100);
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange { start: key(41), end: None });
    storage.write_blocking(batch).unwrap();
    let mut settings = admin.settings().unwrap();
    (settings.load_split_after, settings.range_bytes_max) = (Duration::from_millis(50), 1 << 20);
    admin.set_settings(&settings).unwrap();
    // The second range has more than an eighth of the size of a range.
    wait_for("merges", || (ranges(&cluster) == [RangeId::FIRST_USER, split[0]]).then_some(()));
    wait_for("removals", || (1..=3).all(|number| cluster.running(number).ranges().len() == 3).then_some(()));
    cluster.wait_healthy();
    read_all(&storage, 41).unwrap();
    assert!(std::fs::read_to_string(cluster.path(2).join("FORMAT")).unwrap().contains("format 7"));
    let refused = admin.merge(RangeId::FIRST_USER).unwrap_err().to_string();
    assert!(refused.contains("there is no range before it"), "{refused}");
}

#[test]
fn a_writer_counts_once_through_merges() {
    let cluster = Cluster::start();
    let storage = Storage::connect(&[cluster.node(2).address().to_string()], Config::default()).unwrap();
    let count = std::thread::scope(|scope| {
        let merger = scope.spawn(|| {
            for _ in 0..3 {
                cluster.split([5, 7]).into_iter().for_each(|range| merge(&cluster, range));
            }
        });
        let rounds = (0..).take_while(|_| !merger.is_finished());
        rounds.map(|_: u64| storage.write_blocking(WriteBatch::new().add(key(9), 1).clone()).unwrap()).count()
    });
    let page = storage.scan_blocking(&KeyRange::all(), ScanLimit::default()).unwrap();
    assert_eq!(page.entries, [(key(9), count.to_string().into())]);
}

#[test]
fn a_watcher_sees_each_change_once_or_learns_that_it_missed_some() {
    let cluster = Cluster::start();
    let (storage, right) = (cluster.node(1).storage(), cluster.split([5])[0]);
    let late = storage.block_on(storage.watch_from_now(KeyRange::all())).unwrap();
    fill(&storage, 6..7);
    let mut positions = storage.block_on(storage.watch_from_now(KeyRange::all())).unwrap();
    merge(&cluster, right);
    // The client learns of the merge, and does not cut the span.
    storage.scan_blocking(&KeyRange::all(), ScanLimit::default()).unwrap();
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange::new(key(1), key(9))).put(key(2), "a").put(key(8), "b");
    storage.write_blocking(batch).unwrap();
    let mut events = Vec::new();
    for _ in 0..4 {
        let page = storage.block_on(storage.watch(positions, Duration::ZERO)).unwrap();
        events.extend(page.events);
        positions = page.positions;
    }
    let deleted = |start, end| WatchEvent::DeletedRange { keys: KeyRange::new(key(start), key(end)) };
    let put = |number, value: &'static str| WatchEvent::Put { key: key(number), value: Some(value.into()) };
    assert_eq!(events, [deleted(1, 5), put(2, "a"), deleted(5, 9), put(8, "b")]);
    let missed = storage.block_on(storage.watch(late, Duration::ZERO));
    assert!(matches!(missed, Err(StorageError::Compacted { .. })), "{missed:?}");
}
