//! The runtime, which runs the tasks and owns the time: tokio, or, with `--cfg simulation`, a seeded one.
//!
//! Nothing else in this crate may spawn, sleep, read a clock or draw a random number, so that one seed
//! decides a whole simulation.

use std::{
    pin::{Pin, pin},
    sync::Arc,
    task::{Context, Poll},
};

use parking_lot::Mutex;

use crate::error::StorageError;

/// The runtime of this build.
#[cfg(not(simulation))]
pub(crate) type Runtime = openraft_rt_tokio::TokioRuntime;

/// The runtime of this build.
#[cfg(simulation)]
pub(crate) type Runtime = openraft_rt_sim::SimRuntime;

/// A moment on the clock of the runtime.
pub(crate) type Instant = <Runtime as openraft::AsyncRuntime>::Instant;

/// Runs a function that waits for the disk, on a thread where it holds up no other task: on that of a caller
/// who waits for it, so that the work has that thread's priority, or on one for such work.
#[cfg(not(simulation))]
pub(crate) async fn blocking<T: Send + 'static>(
    run: impl FnOnce() -> Result<T, StorageError> + Send + 'static,
) -> Result<T, StorageError> {
    if crate::block_on::is_waiting() {
        return run();
    }
    match tokio::task::spawn_blocking(run).await {
        Ok(result) => result,
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        Err(_) => Err(StorageError::Closed),
    }
}

/// Runs a function that waits for the disk; a simulated disk responds at once.
#[cfg(simulation)]
pub(crate) async fn blocking<T>(run: impl FnOnce() -> Result<T, StorageError>) -> Result<T, StorageError> {
    run()
}

/// A future that uses the timers of a runtime, wherever it is polled.
pub(crate) struct InRuntime<F> {
    #[cfg_attr(simulation, allow(dead_code))]
    runtime: tokio::runtime::Handle,
    future: Pin<Box<F>>,
}

impl<F> InRuntime<F> {
    pub(crate) fn new(runtime: tokio::runtime::Handle, future: F) -> Self {
        Self { runtime, future: Box::pin(future) }
    }
}

impl<F: Future> Future for InRuntime<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let runtime = self.runtime.clone();
        let _timers = runtime.enter();
        self.future.as_mut().poll(context)
    }
}

/// Threads of the store's own, so that nothing that a caller does holds up Raft.
pub(crate) struct Threads(Timers);

/// The timers of some [`Threads`], for requests of callers, which may outlive them.
#[derive(Clone)]
pub(crate) struct Timers {
    handle: tokio::runtime::Handle,
    state: Arc<Mutex<State>>,
}

struct State {
    runtime: Option<tokio::runtime::Runtime>,
    is_stopped: bool,
    /// The requests that are being polled. Polling a timer of a runtime that has shut down would panic.
    polled: usize,
}

/// Counts a request among those that are being polled.
struct Polled<'a>(&'a Timers);

impl Drop for Polled<'_> {
    fn drop(&mut self) {
        self.0.change(|state| state.polled -= 1);
    }
}

impl Timers {
    /// Runs a request in the caller's task; it ends with [`StorageError::Closed`] when the threads stop.
    pub(crate) async fn run<F: Future>(self, request: F) -> Result<F::Output, StorageError> {
        let mut request = pin!(InRuntime::new(self.handle.clone(), request));
        std::future::poll_fn(|context| match self.begin_poll() {
            Some(_polled) => request.as_mut().poll(context).map(Ok),
            None => Poll::Ready(Err(StorageError::Closed)),
        })
        .await
    }

    fn begin_poll(&self) -> Option<Polled<'_>> {
        let mut state = self.state.lock();
        state.polled += usize::from(!state.is_stopped);
        (!state.is_stopped).then(|| Polled(self))
    }

    /// Changes the state, and shuts the runtime down once it is stopped and no request is being polled.
    fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.state.lock();
        change(&mut state);
        let is_over = state.is_stopped && state.polled == 0;
        let runtime = state.runtime.take_if(|_| is_over);
        drop(state);
        runtime.into_iter().for_each(tokio::runtime::Runtime::shutdown_background);
    }
}

impl Threads {
    pub(crate) fn start(name: &str) -> Result<Self, StorageError> {
        const THREADS_MAX: usize = 4;
        let threads = std::thread::available_parallelism().map_or(2, |count| count.get().min(THREADS_MAX));
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(threads)
            .thread_name(name)
            .enable_all()
            .build()
            .map_err(|error| StorageError::io("start threads of", name, error))?;
        let handle = runtime.handle().clone();
        let state = State { runtime: Some(runtime), is_stopped: false, polled: 0 };
        Ok(Self(Timers { handle, state: Arc::new(Mutex::new(state)) }))
    }

    pub(crate) fn handle(&self) -> tokio::runtime::Handle {
        self.0.handle.clone()
    }

    pub(crate) fn timers(&self) -> Timers {
        self.0.clone()
    }

    /// Stops the threads without waiting for the tasks that still run.
    pub(crate) fn stop(&self) {
        self.0.change(|state| state.is_stopped = true);
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        // The last handle may be dropped on a thread of this or another runtime, which must not wait.
        self.stop();
    }
}

/// Returns a random number.
pub(crate) fn random() -> u64 {
    #[cfg(not(simulation))]
    {
        rand::random()
    }
    #[cfg(simulation)]
    {
        use openraft::AsyncRuntime as _;
        use rand::Rng as _;
        Runtime::thread_rng().next_u64()
    }
}

#[cfg(all(test, not(simulation)))]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::block_on::block_on;

    #[test]
    fn a_request_ends_when_its_threads_stop() {
        let threads = Threads::start("test").unwrap();
        let request = threads.timers().run(async {
            threads.stop();
            tokio::time::sleep(Duration::from_secs(3600)).await;
        });
        assert!(matches!(block_on(request), Err(StorageError::Closed)));
    }
}
