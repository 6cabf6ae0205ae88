//! A process that ingests rows is killed at random moments.

use std::{env, path::PathBuf, sync::Arc};

use arrow_array::{ArrayRef, RecordBatch, StringArray, UInt64Array};
use genomdb_loader::{
    CancelToken, Config, Database, IngestMode, IngestRequest, LoadError, catalog::read_catalog,
    ingest::ingest, leftovers::collect_leftovers,
};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use crate::crash::{
    fixture::{key_count, open},
    killed::{kill_after, start_child, step},
};

/// The variable of a process that shall ingest and be killed: its directory.
const CHILD: &str = "GENOMDB_CRASH_TEST_INGEST";
/// Batches of an ingest.
const BATCHES: u64 = 60;
/// Rows of a batch.
const ROWS: u64 = 200;

/// Rows that compress badly.
fn batch(number: u64) -> RecordBatch {
    let mut random = StdRng::seed_from_u64(number);
    let numbers: ArrayRef = Arc::new(UInt64Array::from_iter_values((0..ROWS).map(|row| number * ROWS + row)));
    let texts = (0..ROWS).map(|_| format!("{:032x}", random.random::<u128>()));
    let texts: ArrayRef = Arc::new(StringArray::from_iter_values(texts));
    RecordBatch::try_from_iter([("n", numbers), ("text", texts)]).unwrap()
}

fn ingest_all(database: &Database, mode: IngestMode, before_each: impl Fn()) -> Result<u64, LoadError> {
    let config = Config { chunk_bytes: 10_000, write_bytes: 20_000, ..Config::default() };
    let (dataset, table) = ("main".to_owned(), "samples".to_owned());
    let request =
        IngestRequest { dataset, table, mode, schema: batch(0).schema(), name: None, file: None, config };
    let mut numbers = 0..BATCHES;
    let mut next = || {
        before_each();
        Ok(numbers.next().map(batch))
    };
    Ok(ingest(database, &request, &mut next, &CancelToken::new())?.rows)
}

/// The process that the other test starts and kills; no test of its own.
#[test]
#[ignore = "child process"]
fn child() {
    let Some(directory) = env::var_os(CHILD).map(PathBuf::from) else { return };
    let database = open(&directory);
    ingest_all(&database, IngestMode::Append, || step(&database)).unwrap();
    println!("loaded");
}

/// Returns the number of rows of each source of the table.
fn sources(database: &Database) -> Vec<u64> {
    let catalog = read_catalog(database).unwrap();
    let table = catalog.table("main", "samples").unwrap();
    table.sources.iter().map(|source| source.records).collect()
}

#[test]
fn a_killed_ingest_leaves_nothing() {
    let mut random = StdRng::seed_from_u64(5);
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    {
        let database = open(directory);
        ingest_all(&database, IngestMode::Create, || {}).unwrap();
    }
    let mut leftovers = 0;
    for round in 0..6 {
        let before = {
            let database = open(directory);
            (sources(&database), key_count(&database))
        };
        let child = start_child(module_path!(), CHILD, directory);
        let steps = if round == 0 { BATCHES as usize } else { random.random_range(1..=BATCHES as usize + 1) };
        let (loaded, seen) = kill_after(child, steps, round == 0);
        let database = open(directory);
        let context = format!("round {round}, killed at step {seen}");
        leftovers += collect_leftovers(&database).unwrap();
        let after = sources(&database);
        if after.len() > before.0.len() {
            assert!(after.iter().all(|rows| *rows == BATCHES * ROWS), "a partial ingest; {context}");
        } else {
            assert!(!loaded, "an ingest that was reported is gone; {context}");
            assert_eq!((after, key_count(&database)), before, "leftovers; {context}");
        }
    }
    assert!(0 < leftovers, "no kill came between two writes");
    let database = open(directory);
    assert_eq!(ingest_all(&database, IngestMode::Append, || {}).unwrap(), BATCHES * ROWS);
}
