//! Random sequences of operations that change data, against a simple model.
//!
//! After each step, every table, snapshot and retained backup must equal the model, and other people's files in the
//! targets must be untouched; a user must get what the grants allow, and no more; and an erased person must be nowhere that
//! no message has named. A sequence that fails is shrunk, and printed with its seed and its statements.
//!
//! `GENOMDB_MODEL_SEEDS=0..5000` runs other seeds than the fixed ones. A seed decides where its sequence runs: see
//! [`Setting::of`].

mod access;
mod attachments;
mod changes;
mod copies;
mod database;
mod erasure;
mod people;
mod races;
mod shared;
mod standby;
mod state;
mod step;
mod target;
mod transactions;
mod world;

use std::{
    env,
    ops::Range,
    sync::atomic::{AtomicU64, Ordering},
    thread,
};

use genomdb_test_support::{Seaweed, run_in_child};
use step::Step;
use world::{Setting, World};

/// A difference from the model, or an error of the database.
type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

const STEPS: usize = 30;
/// The variable by which the process for S3 gets the address of the server.
const S3_ADDRESS: &str = "GENOMDB_MODEL_S3";

fn seeds() -> Range<u64> {
    let Ok(text) = env::var("GENOMDB_MODEL_SEEDS") else { return 0..12 };
    let (start, end) = text.split_once("..").expect("GENOMDB_MODEL_SEEDS is a range such as 0..100");
    start.parse().unwrap()..end.parse().unwrap()
}

/// Returns the number of the steps that ran, what they did, and the difference.
fn run(setting: Setting, steps: &[Step]) -> Result<(), (usize, String)> {
    let mut world = World::new(setting).map_err(|error| (0, error.to_string()))?;
    let mut count = 0;
    let checked = steps.iter().try_for_each(|step| {
        count += 1;
        world.apply(*step).and_then(|()| world.check()).and_then(|()| world.check_access(*step, false))
    });
    let ended = checked.and_then(|()| world.erase_everything());
    ended.map_err(|error| (count, format!("{}\n{error}", world.log.join("\n"))))
}

/// Removes steps for as long as the sequence fails; returns the last report.
fn shrink(setting: Setting, mut steps: Vec<Step>, (count, mut report): (usize, String)) -> String {
    steps.truncate(count);
    for length in [8, 3, 1] {
        let mut end = steps.len();
        while let Some(start) = end.checked_sub(length) {
            let mut fewer = steps.clone();
            fewer.drain(start..end);
            if let Err((count, shorter)) = run(setting, &fewer) {
                fewer.truncate(count);
                (steps, report) = (fewer, shorter);
            }
            end = start.min(steps.len());
        }
    }
    report
}

/// Runs the sequences of some settings on all processors, until one fails.
fn check(is_wanted: fn(Setting) -> bool) {
    let (seeds, passed) = (seeds(), AtomicU64::new(0));
    let next = AtomicU64::new(seeds.start);
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            let (setting, steps) = (Setting::of(seed), step::sequence(seed, STEPS));
            if seed >= seeds.end {
                return;
            }
            if !is_wanted(setting) {
                continue;
            }
            if let Err(failure) = run(setting, &steps) {
                next.store(seeds.end, Ordering::Relaxed);
                println!("seed {seed} fails at step {}: {}", failure.0, failure.1.lines().last().unwrap());
                panic!(
                    "GENOMDB_MODEL_SEEDS={seed}..{} in {setting:?}:\n{}",
                    seed + 1,
                    shrink(setting, steps, failure)
                );
            }
            passed.fetch_add(1, Ordering::Relaxed);
        }
    };
    thread::scope(|scope| {
        (0..thread::available_parallelism().unwrap().get()).for_each(|_| drop(scope.spawn(work)))
    });
    println!("{} sequences of {STEPS} steps among the seeds {seeds:?} equal the model", passed.into_inner());
}

#[test]
fn in_a_directory() {
    check(|setting| matches!(setting, Setting::Plain | Setting::Encrypted));
}

#[test]
fn on_three_nodes() {
    check(|setting| setting == Setting::ThreeNodes);
}

/// The credentials come from the environment, so this test runs itself in another process.
#[test]
fn with_targets_in_s3() {
    if env::var_os(S3_ADDRESS).is_some() {
        return check(|setting| setting == Setting::S3);
    }
    let directory = tempfile::tempdir().unwrap();
    let Some(server) = Seaweed::start(directory.path()) else { return };
    // The server refuses one of two writes that create the same directory at the same time.
    Seaweed::request(&server.address, &format!("PUT /lab{}/ready", env::temp_dir().display()), "yes")
        .unwrap();
    let kept = env::vars_os().filter(|(name, _)| name == "GENOMDB_MODEL_SEEDS" || name == "TMPDIR");
    let printed = run_in_child(module_path!(), "with_targets_in_s3", |child| {
        child
            .env_clear()
            .envs(kept)
            .envs(Seaweed::environment(&server.address))
            .env(S3_ADDRESS, &server.address)
    });
    println!("{printed}");
    assert!(printed.contains("equal the model"));
}
