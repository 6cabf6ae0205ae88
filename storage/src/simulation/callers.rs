//! The callers, which use the cluster and note their calls.

mod bank;
mod keys;
mod ttl;
mod watcher;

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use futures_util::FutureExt as _;
use openraft::AsyncRuntime;
use parking_lot::Mutex;
use rand::RngExt as _;
use tokio::sync::Semaphore;

pub(super) use self::{
    bank::{BALANCES, open_bank},
    keys::{LastRead, read_all},
    watcher::{begin_watch, watched},
};
use super::{records::Ended, world::World};
use crate::{client::Client, client::Position, error::StorageError, range::NodeId, runtime::Runtime};

/// Number of callers of keys, of the bank, and of values that expire; without the watcher.
pub(super) const PROCESSES: u64 = 11;

/// Number of callers of keys.
const KEY_PROCESSES: u64 = 7;
/// Number of callers of the bank.
const BANK_PROCESSES: u64 = 3;

/// A task that can be stopped.
pub(super) struct Task {
    stop: Arc<AtomicBool>,
    handle: <Runtime as AsyncRuntime>::JoinHandle<()>,
}

impl Task {
    fn spawn<F: Future<Output = ()> + Send + 'static>(run: impl FnOnce(Arc<AtomicBool>) -> F) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        Self { handle: Runtime::spawn(run(Arc::clone(&stop))), stop }
    }

    /// Tells the task to end, and waits until it has ended.
    pub(super) async fn stop(self) {
        self.stop.store(true, Ordering::Relaxed);
        // A panic is noted.
        let _panicked = self.handle.await;
    }
}

/// The client that a caller uses: that of the node on its machine, or one outside of the cluster.
struct Seat {
    client: Arc<Client>,
    /// Closed when the process dies that has the caller and its client.
    dead: Arc<Semaphore>,
}

/// The location of a caller: a machine, or outside of the cluster.
struct Home {
    machine: Option<NodeId>,
    process: u64,
    outside: Mutex<Arc<Client>>,
    forever: Arc<Semaphore>,
}

impl Home {
    fn new(world: &World, process: u64) -> Self {
        let nodes = world.options.nodes as u64;
        let machine = (process % 3 != 2).then_some(NodeId(process % nodes + 1));
        let outside = Mutex::new(world.outside(process));
        Self { machine, process, outside, forever: Arc::new(Semaphore::new(0)) }
    }

    /// Returns the client to use now; `None` during a lull, and while the machine's process is down.
    fn seat(&self, world: &World) -> Option<Seat> {
        if super::trace::now() < *world.lull_until.lock() {
            return None;
        }
        let Some(machine) = self.machine else {
            if world.draw(|random| random.random_bool(0.05)) {
                *self.outside.lock() = world.outside(self.process);
            }
            return Some(Seat { client: Arc::clone(&self.outside.lock()), dead: Arc::clone(&self.forever) });
        };
        let running = world.machine(machine)?.running()?;
        Some(Seat { client: running.client, dead: running.dead })
    }
}

impl Seat {
    /// Waits for a call; returns `None` if the process dies first.
    async fn call<T>(&self, call: impl Future<Output = T>) -> Option<T> {
        let mut died = std::pin::pin!(self.dead.acquire().fuse());
        let mut call = std::pin::pin!(call.fuse());
        futures_util::select_biased! {
            _dead = died => None,
            done = call => Some(done),
        }
    }
}

/// Returns the outcome of a call, by its response or the lack of one.
///
/// With `copies`, the network may deliver a request twice: a refused request may still be done later.
fn ended<R>(response: Option<Result<R, StorageError>>, copies: bool) -> Ended<R> {
    match response {
        Some(Ok(response)) => Ended::Ok(response),
        // The client promises that the request was not done and never will be.
        Some(Err(
            StorageError::Unavailable { .. } | StorageError::NodeFull { .. } | StorageError::DiskFull { .. },
        )) if !copies => Ended::Failed,
        Some(Err(_)) | None => Ended::Unknown,
    }
}

/// Starts all callers.
pub(super) fn spawn(world: &Arc<World>, positions: Vec<Position>) -> Vec<Task> {
    let mut tasks = keys::spawn(world, 0..KEY_PROCESSES);
    for process in KEY_PROCESSES..KEY_PROCESSES + BANK_PROCESSES {
        tasks.push(bank::spawn(world, process));
    }
    tasks.push(ttl::spawn(world, PROCESSES - 1));
    // The watcher is stopped last, so that it sees the last changes by the others.
    tasks.push(watcher::spawn(world, positions));
    tasks
}
