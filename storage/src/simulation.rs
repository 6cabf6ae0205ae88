//! A cluster in one thread, decided by a seed: its nodes, clients, network, disks, clocks and everything
//! that goes wrong with them.
//!
//! ```text
//! callers ─► client::Client ─► SimulatedNetwork ─► NodeHandler ─► Node: groups, log, state
//!    │             the crate's own code, on openraft's simulated runtime      │
//!    ▼                                                                        ▼
//! histories ─► judges            nemesis ─► network, clocks, disks    SimulatedDisk
//! ```
//! One seed is one call of [`run`]. First come faults, under which no response may be wrong. Then all faults
//! end, and the cluster must recover within bounded time. The same seed gives the same run, event by event.
//! Compiled with `RUSTFLAGS="--cfg simulation"` only; `cargo xtask simulate-cluster` does that.

mod ballast;
mod callers;
mod clock;
mod heal;
mod judge;
mod machine;
mod nemesis;
mod network;
mod options;
mod records;
mod tests;
mod trace;
mod world;

use std::{
    cell::RefCell,
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Once},
    time::Duration,
};

use openraft::AsyncRuntime as _;

pub(crate) use self::options::Options;
use self::{trace::Trace, world::World};
use crate::{runtime::Runtime, testing::write_events};

/// Most time for forming the cluster, comparing its replicas and judging the histories.
const MORE_TIME: Duration = Duration::from_secs(300);

/// The result of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Report {
    /// xxh3 over all events, in their order.
    pub(crate) trace: u64,
    /// Number of events.
    pub(crate) events: u64,
    /// Virtual time.
    pub(crate) time: Duration,
    /// Calls of single keys that took effect, and all of them.
    pub(crate) calls: (usize, usize),
    /// Transfers and reads of the bank that took effect, and all of them.
    pub(crate) bank: (usize, usize),
    /// Changes that the watcher saw; `None` if changes were forgotten before it came for them.
    pub(crate) watched: Option<usize>,
    /// Ranges at the end.
    pub(crate) ranges: usize,
    /// Number of keys for which the check of linearizability took too long.
    pub(crate) undecided: usize,
    /// Number of faults, by kind.
    pub(crate) faults: std::collections::BTreeMap<&'static str, u32>,
}

/// A failed run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) seed: u64,
    /// Description of the failure.
    pub(crate) what: String,
    /// xxh3 over all events up to the failure.
    pub(crate) trace: u64,
    pub(crate) time: Duration,
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seed, what, trace, time } = self;
        write!(formatter, "seed {seed} fails after {time:?} of its time, trace {trace:016x}: {what}")
    }
}

thread_local! {
    /// Panics of tasks, which end the task alone.
    static PANICS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Installs a hook that notes the panics of this thread's tasks.
fn note_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            PANICS.with(|panics| panics.borrow_mut().push(panic.to_string()));
            before(panic);
        }));
    });
}

/// Runs one seed.
pub(crate) fn run(seed: u64, options: &Options) -> Result<Report, Box<Failure>> {
    note_panics();
    PANICS.with(|panics| panics.borrow_mut().clear());
    let trace = Arc::new(Trace::new(options.print));
    if options.print {
        write_events(std::io::stderr(), trace::now);
    }
    let ran = catch_unwind(AssertUnwindSafe(|| {
        let mut runtime = Runtime::with_seed(seed);
        let result = runtime.block_on(async {
            let world = World::new(seed, options.clone(), Arc::clone(&trace));
            let bound = options.faults_for + options.heal_within + MORE_TIME;
            match Runtime::timeout(bound, world.live()).await {
                Ok(ended) => ended,
                Err(_) => Err(format!("not over after {bound:?}")),
            }
        });
        // Tasks that still run end within the run of this seed.
        drop(runtime);
        result
    }));
    let (hash, events, time) = trace.finish();
    let panics = PANICS.with(|panics| std::mem::take(&mut *panics.borrow_mut()));
    let what = match ran {
        Ok(_) if !panics.is_empty() => panics.join("\n"),
        Ok(Ok(report)) => return Ok(Report { trace: hash, events, time, ..report }),
        Ok(Err(what)) => what,
        Err(_) => panics.join("\n"),
    };
    Err(Box::new(Failure { seed, what, trace: hash, time }))
}
