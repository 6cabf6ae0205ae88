//! Dropped sources vanish at once from the catalog, and from the disk when nobody reads them any more.

use genomdb_loader::{
    drop::{drop_source, drop_table},
    leftovers::collect_leftovers,
};
use genomdb_storage::{WriteBatch, testing::SimulatedDisk};

use crate::fixture::{Order, check_dump, keys, load_text, open, sam, shown};

#[test]
fn a_source_goes_and_leaves_the_others() {
    let database = open(&SimulatedDisk::new());
    let (a, b) = (sam(300, Order::Sorted, 1), sam(300, Order::Shuffled, 2));
    load_text(&database, &a, "a").unwrap();
    let alone = keys(&database);
    load_text(&database, &b, "b").unwrap();
    let both = keys(&database).len();

    let garbage = drop_source(&database, "main", "reads", "b").unwrap();
    assert_eq!(shown(&database), "reads: a");
    // Readers of the older catalog version may still use the source: nothing is deleted before the garbage is
    // collected, not even when a load looks for leftovers.
    assert_eq!(collect_leftovers(&database).unwrap(), 0);
    assert!(keys(&database).len() > both);
    garbage.collect().unwrap();
    assert_eq!(keys(&database), alone);
    check_dump(&database, "a", &a);

    // The same content is welcome again.
    load_text(&database, &b, "b").unwrap();
    check_dump(&database, "b", &b);
}

#[test]
fn garbage_that_nobody_collects_stays_in_the_history() {
    let database = open(&SimulatedDisk::new());
    load_text(&database, &sam(300, Order::Sorted, 1), "a").unwrap();
    let alone = keys(&database);
    load_text(&database, &sam(300, Order::Sorted, 2), "b").unwrap();
    drop(drop_source(&database, "main", "reads", "b").unwrap());
    assert_eq!(collect_leftovers(&database).unwrap(), 0);
    assert_eq!(genomdb_loader::history::expire_history(&database).unwrap().erased, 0);
    assert_eq!(genomdb_loader::history::purge_history(&database).unwrap().erased, 1);
    assert_eq!(keys(&database), alone);
}

#[test]
fn a_table_goes_with_all_its_sources() {
    let database = open(&SimulatedDisk::new());
    load_text(&database, &sam(100, Order::Sorted, 1), "a").unwrap();
    load_text(&database, &sam(100, Order::Shuffled, 2), "b").unwrap();
    drop_table(&database, "main", "reads").unwrap().collect().unwrap();
    assert_eq!((keys(&database).len(), shown(&database).as_str()), (0, ""));
    let text = sam(50, Order::Sorted, 3);
    load_text(&database, &text, "a").unwrap();
    check_dump(&database, "a", &text);
}

/// Each value that leads to others, missing or damaged in turn.
#[test]
fn a_source_goes_whose_index_is_damaged() {
    let disk = SimulatedDisk::new();
    let (kept, damaged) = (sam(300, Order::Sorted, 1), sam(300, Order::Shuffled, 2));
    let (alone, both) = {
        let database = open(&disk);
        load_text(&database, &kept, "kept").unwrap();
        let alone = keys(&database);
        load_text(&database, &damaged, "damaged").unwrap();
        (alone, keys(&database))
    };
    let is_index = |key: &&Vec<u8>| [4, 5].contains(&key[0]) && !alone.contains(key);
    let index: Vec<_> = both.iter().filter(is_index).collect();
    assert!(index.len() > 3);
    for key in index {
        for value in [None, Some("damaged")] {
            let database = open(&disk.after_kill());
            let mut batch = WriteBatch::new();
            match value {
                None => batch.delete(key.clone()),
                Some(value) => batch.put(key.clone(), value),
            };
            database.write_blocking(batch).unwrap();
            drop_source(&database, "main", "reads", "damaged").unwrap().collect().unwrap();
            assert_eq!(keys(&database), alone, "{key:?} {value:?}");
            check_dump(&database, "kept", &kept);
        }
    }
}

#[test]
fn what_is_not_there_cannot_be_dropped() {
    let database = open(&SimulatedDisk::new());
    let error = drop_table(&database, "main", "reads").unwrap_err();
    assert_eq!(error.to_string(), "there is no table `main.reads`");
    load_text(&database, &sam(10, Order::Sorted, 1), "a").unwrap();
    let error = drop_source(&database, "main", "reads", "b").unwrap_err();
    assert_eq!(error.to_string(), "table `main.reads` has no source `b`; it has `a`");
}

/// A table that was filled by INSERT, row by row, has as many sources.
#[test]
fn a_table_of_many_sources_goes_in_few_writes() {
    const SOURCES: u64 = 300;
    let database = open(&SimulatedDisk::new());
    for number in 0..SOURCES {
        load_text(&database, &sam(1, Order::Sorted, number), &number.to_string()).unwrap();
    }
    let before = database.stats_blocking().unwrap().applied_index;
    drop_table(&database, "main", "reads").unwrap().collect().unwrap();
    let writes = database.stats_blocking().unwrap().applied_index - before;
    assert!(writes < SOURCES / 5, "{writes} writes");
    assert_eq!((keys(&database).len(), shown(&database).as_str()), (0, ""));
}
