//! LOAD-3: loads of processes that share a store, and the end of a load that was asleep for too long.

use std::{
    io::{self, Cursor, Read},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
        mpsc,
    },
    thread,
    time::Duration,
};

use genomdb_formats::Source;
use genomdb_layout::key::journals_prefix;
use genomdb_loader::{CancelToken, Database, LoadError, LoadRequest, leftovers::collect_leftovers, load};
use genomdb_storage::{Clock, ClusterNode, Config, NodeConfig, Storage, SystemClock, Timestamp};

use crate::fixture::{Order, check_dump, keys, load_text, sam, shown, tiny};

/// The system's clock, whose time of day is put forward.
#[derive(Debug, Default)]
struct Forward(SystemClock, AtomicU64);

impl Clock for Forward {
    fn now(&self) -> Duration {
        self.0.now()
    }

    fn wall(&self) -> Timestamp {
        Timestamp(self.0.wall().0 + self.1.load(Ordering::Relaxed))
    }
}

/// Some text, and then nothing until the sender of the rest is dropped.
struct Waiting(Cursor<Vec<u8>>, mpsc::Receiver<()>);

impl Read for Waiting {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let read = self.0.read(out)?;
        if read == 0 {
            let _dropped = self.1.recv();
        }
        Ok(read)
    }
}

struct Shared {
    node: ClusterNode,
    clock: Arc<Forward>,
    _directory: tempfile::TempDir,
}

impl Shared {
    fn start() -> Self {
        let (directory, clock) = (tempfile::tempdir().unwrap(), Arc::new(Forward::default()));
        let config = NodeConfig {
            listen: "127.0.0.1:0".to_owned(),
            storage: Config { clock: Arc::clone(&clock) as Arc<dyn Clock>, ..Config::default() },
            ..NodeConfig::new(directory.path())
        };
        Self { node: ClusterNode::start(config).unwrap(), clock, _directory: directory }
    }

    /// Connects to the store as another process does.
    fn database(&self) -> Database {
        self.storage_with(Arc::clone(&self.clock))
    }

    fn storage_with(&self, clock: Arc<Forward>) -> Database {
        let config = Config { clock, ..Config::default() };
        Database::unchecked(Storage::connect(&[self.node.address().to_string()], config).unwrap())
    }

    /// Begins a load that has written much when this returns, and waits for the end of its input.
    fn begin_load(&self, text: &str) -> (mpsc::Sender<()>, thread::JoinHandle<Result<(), LoadError>>) {
        let (rest, wait) = mpsc::channel();
        let reader = Box::new(Waiting(Cursor::new(text.as_bytes().to_vec()), wait));
        let source = Source::Reader { name: "slow".to_owned(), reader };
        let request = LoadRequest { config: tiny(), ..LoadRequest::new(source, "main", "reads") };
        let database = self.database();
        let loading = thread::spawn(move || load(&database, request, &|_| {}, &CancelToken::new()).map(drop));
        let (database, wait) = (self.database(), genomdb_test_support::Wait::new());
        while !has_journals(&database) {
            assert!(!loading.is_finished(), "the load has ended");
            wait.pause("nothing is written");
        }
        (rest, loading)
    }
}

fn has_journals(database: &Database) -> bool {
    keys(database).iter().any(|key| key.starts_with(&journals_prefix()))
}

#[test]
fn what_another_process_loads_is_left_alone() {
    let shared = Shared::start();
    let text = sam(3000, Order::Sorted, 1);
    let (rest, loading) = shared.begin_load(&text);
    let other = shared.database();
    assert_eq!(collect_leftovers(&other).unwrap(), 0);
    // Another load looks for leftovers, too.
    load_text(&other, &sam(50, Order::Sorted, 2), "other").unwrap();
    drop(rest);
    loading.join().unwrap().unwrap();
    assert_eq!(shown(&other), "reads: other slow");
    check_dump(&other, "slow", &text);
    assert!(!has_journals(&other));
    shared.node.stop().unwrap();
}

#[test]
fn what_a_load_wrote_that_slept_for_too_long_is_collected_and_never_seen() {
    let shared = Shared::start();
    let (rest, loading) = shared.begin_load(&sam(3000, Order::Sorted, 1));
    let other = shared.database();
    shared.clock.1.store(61_000, Ordering::Relaxed);
    assert_eq!(collect_leftovers(&other).unwrap(), 1);
    drop(rest);
    let error = loading.join().unwrap().unwrap_err();
    assert!(matches!(error, LoadError::LeaseLost), "{error}");
    // Data that the load wrote after the collection has a journal again, or the load removed it.
    collect_leftovers(&other).unwrap();
    assert!(!has_journals(&other));
    assert_eq!(shown(&other), "");
    load_text(&other, &sam(50, Order::Sorted, 2), "other").unwrap();
    assert_eq!(shown(&other), "reads: other");
    shared.node.stop().unwrap();
}

#[test]
fn a_process_whose_clock_is_wrong_loads_all_the_same() {
    const HOUR: u64 = 3_600_000;
    let shared = Shared::start();
    shared.clock.1.store(HOUR, Ordering::Relaxed);
    for (number, forward) in [0, HOUR - 50_000, HOUR + 50_000, 2 * HOUR].into_iter().enumerate() {
        let clock = Forward(SystemClock::default(), AtomicU64::new(forward));
        let name = format!("load {number}");
        load_text(&shared.storage_with(Arc::new(clock)), &sam(50, Order::Sorted, number as u64), &name)
            .unwrap();
    }
    shared.node.stop().unwrap();
}
