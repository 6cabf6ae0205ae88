//! A power cut at any I/O: acknowledged batches are there afterwards, and no batch is there in part.
//!
//! A failure prints its seed; `GENOMDB_SEED=n` begins with that one, and `GENOMDB_SEEDS=n` runs that many. Every third seed
//! runs with encryption.

#![allow(clippy::unwrap_used, reason = "a test")]

use std::{collections::BTreeMap, path::Path, sync::Arc};

use bytes::Bytes;
use genomdb_storage::{
    Config, KeyRange, Sabotage, ScanLimit, Storage, StorageError, WriteBatch,
    testing::{Fault, SimulatedDisk},
};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

type Model = BTreeMap<Bytes, Bytes>;

const DIRECTORY: &str = "/data";

fn config(disk: &SimulatedDisk, sabotage: Sabotage) -> Config {
    Config {
        cache_bytes: 1 << 20,
        segment_bytes: 64 << 10,
        checkpoint_bytes: 100 << 10,
        disk: Arc::new(disk.clone()),
        sabotage,
        ..Config::default()
    }
}

fn random_batch(random: &mut StdRng) -> Vec<(u8, Bytes, Bytes)> {
    let steps = random.random_range(1..8);
    let step = |_| {
        let key = format!("{:02}", random.random_range(0..40_u8));
        let length = *[10, 300, 5000, 20_000].get(random.random_range(0..4)).unwrap();
        let value = vec![random.random(); random.random_range(0..length)];
        (random.random_range(0..8), key.into(), value.into())
    };
    (0..steps).map(step).collect()
}

fn write_batch(steps: &[(u8, Bytes, Bytes)]) -> WriteBatch {
    let mut batch = WriteBatch::new();
    for (kind, key, value) in steps.iter().cloned() {
        match kind {
            0 => batch.delete_range(KeyRange::new(key, "20")),
            1 => batch.delete(key),
            _ => batch.put(key, value),
        };
    }
    batch
}

fn apply(model: &mut Model, steps: &[(u8, Bytes, Bytes)]) {
    for (kind, key, value) in steps {
        match kind {
            0 => model.retain(|other, _| other < key || other.as_ref() >= b"20".as_slice()),
            1 => drop(model.remove(key)),
            _ => drop(model.insert(key.clone(), value.clone())),
        }
    }
}

fn content(storage: &Storage) -> Model {
    let page = storage.scan_blocking(&KeyRange::all(), ScanLimit::default()).unwrap();
    page.entries.into_iter().collect()
}

/// The operations of a batch.
type Steps = Vec<(u8, Bytes, Bytes)>;

/// The content known to be there, and the batches written since: in flight at once, in no order.
struct History {
    known: Model,
    /// Batches in flight, each with whether it was acknowledged.
    in_flight: Vec<(bool, Steps)>,
}

impl History {
    /// Returns whether the store may have this content: all acknowledged batches, and each other one whole or
    /// not at all.
    fn allows(&self, found: &Model) -> bool {
        fn is_outcome(found: &Model, model: &Model, left: &[(bool, Steps)]) -> bool {
            let may_end = left.iter().all(|(acknowledged, _)| !acknowledged);
            (may_end && model == found)
                || (0..left.len()).any(|next| {
                    let (mut model, mut left) = (model.clone(), left.to_vec());
                    apply(&mut model, &left.remove(next).1);
                    is_outcome(found, &model, &left)
                })
        }
        is_outcome(found, &self.known, &self.in_flight)
    }

    fn settle(&mut self, found: Model) {
        self.known = found;
        self.in_flight.clear();
    }
}

/// Writes until the disk is gone or `batches` are written.
fn run(
    storage: &Storage,
    history: &mut History,
    random: &mut StdRng,
    batches: usize,
) -> Result<(), StorageError> {
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    for _ in 0..batches {
        let group: Vec<_> = (0..random.random_range(1..4)).map(|_| random_batch(random)).collect();
        history.in_flight = group.iter().map(|steps| (false, steps.clone())).collect();
        runtime.block_on(async {
            let mut tasks = tokio::task::JoinSet::new();
            for (number, steps) in group.into_iter().enumerate() {
                let storage = storage.clone();
                tasks.spawn(async move { (number, storage.write(write_batch(&steps)).await) });
            }
            let mut result = Ok(());
            while let Some(done) = tasks.join_next().await {
                match done.unwrap() {
                    (number, Ok(())) => history.in_flight.get_mut(number).unwrap().0 = true,
                    (_, Err(error)) => result = Err(error),
                }
            }
            result
        })?;
        let found = content(storage);
        assert!(history.allows(&found), "what was acknowledged is not there at once");
        history.settle(found);
        if random.random_bool(0.1) {
            runtime.block_on(storage.checkpoint())?;
        }
        if random.random_bool(0.05) {
            runtime.block_on(storage.compact())?;
        }
    }
    Ok(())
}

/// Runs one life after another, each ended by a power cut; the error describes what was lost.
fn check(seed: u64, mutation: Option<Fault>, sabotage: Sabotage) -> Result<(), String> {
    let mut random = StdRng::seed_from_u64(seed);
    let mut disk = if seed.is_multiple_of(3) { SimulatedDisk::encrypted() } else { SimulatedDisk::new() };
    let mut history = History { known: Model::new(), in_flight: Vec::new() };
    for life in 0..3 {
        mutation.into_iter().for_each(|fault| disk.inject(fault));
        disk.inject(Fault::Crash(random.random_range(0..120)));
        if let Ok(storage) = Storage::open(DIRECTORY, config(&disk, sabotage)) {
            let found = content(&storage);
            if !history.allows(&found) {
                return Err(format!("life {life}: acknowledged data lost, or half of a batch there"));
            }
            // The content found here stays: it is durable in the state that was opened.
            history.settle(found);
            if run(&storage, &mut history, &mut random, 30).is_ok() && random.random_bool(0.5) {
                storage.close_blocking().unwrap_or(());
            }
        }
        disk = disk.after_power_cut(random.random());
    }
    let storage = Storage::open(Path::new(DIRECTORY), config(&disk, sabotage))
        .map_err(|error| format!("not opened at the end: {error}"))?;
    let found = content(&storage);
    if history.allows(&found) { Ok(()) } else { Err("at the end: acknowledged data lost".to_owned()) }
}

fn seeds() -> std::ops::Range<u64> {
    let first = genomdb_test_support::seed();
    first..first + std::env::var("GENOMDB_SEEDS").map_or(100, |count| count.parse().unwrap())
}

/// LOG-1, LOG-2, STATE-1, STATE-2: this test was seen to fail with each of these rules broken.
#[test]
fn acknowledged_batches_survive_a_power_cut() {
    for seed in seeds() {
        if let Err(lost) = check(seed, None, Sabotage::default()) {
            panic!("GENOMDB_SEED={seed}: {lost}");
        }
    }
}

/// The harness must notice a disk whose fsync does nothing.
#[test]
fn a_dropped_fsync_is_noticed() {
    assert!((0..60).any(|seed| check(seed, Some(Fault::IgnoreSync), Sabotage::default()).is_err()));
}

/// The harness must notice a log that does not call fsync.
#[test]
fn harness_a_log_without_fsync_is_noticed() {
    let sabotage = Sabotage { no_fsync: true, ..Sabotage::default() };
    assert!((0..60).any(|seed| check(seed, None, sabotage).is_err()));
}
