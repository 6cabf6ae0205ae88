//! The CPU time of a query: that of each thread while it works for the query, and for the tasks that the query starts.

use std::{
    any::Any,
    cell::RefCell,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use datafusion::{
    common::runtime::{JoinSetTracer, set_join_set_tracer},
    execution::SendableRecordBatchStream,
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::{StreamExt as _, future::BoxFuture};
use rustix::time::{ClockId, clock_gettime};

thread_local! {
    /// The clock of the query for which this thread works.
    static RUNNING: RefCell<Option<CpuClock>> = const { RefCell::new(None) };
}

/// Counts nanoseconds; clones share them.
#[derive(Clone, Debug)]
pub(crate) struct CpuClock(Arc<AtomicU64>);

/// Stops the clock of this thread, also after a panic.
struct Lap(Duration);

fn thread_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

impl Drop for Lap {
    fn drop(&mut self) {
        let nanoseconds = thread_time().saturating_sub(self.0).as_nanos() as u64;
        RUNNING.take().inspect(|clock| _ = clock.0.fetch_add(nanoseconds, Ordering::Relaxed));
    }
}

impl CpuClock {
    pub(crate) fn new() -> Self {
        let _set_before = set_join_set_tracer(&Inheritance);
        Self(Arc::default())
    }

    pub(crate) fn elapsed(&self) -> Duration {
        Duration::from_nanos(self.0.load(Ordering::Relaxed))
    }

    pub(crate) fn time<T>(&self, work: impl FnOnce() -> T) -> T {
        let _lap = RUNNING.with_borrow(Option::is_none).then(|| {
            RUNNING.set(Some(self.clone()));
            Lap(thread_time())
        });
        work()
    }

    pub(crate) fn time_rows(self, mut rows: SendableRecordBatchStream) -> SendableRecordBatchStream {
        let schema = rows.schema();
        let timed = futures::stream::poll_fn(move |context| self.time(|| rows.poll_next_unpin(context)));
        Box::pin(RecordBatchStreamAdapter::new(schema, timed))
    }
}

/// Polls a future on the clock that `clock` has by then.
pub(crate) async fn timed<'c, T>(
    clock: impl Fn() -> Option<&'c CpuClock>,
    work: impl Future<Output = T>,
) -> T {
    let mut work = pin!(work);
    let poll = std::future::poll_fn(|context| match clock() {
        Some(clock) => clock.time(|| work.as_mut().poll(context)),
        None => work.as_mut().poll(context),
    });
    poll.await
}

/// Gives each task of DataFusion the clock of the thread that starts it.
struct Inheritance;

type Output = Box<dyn Any + Send>;

impl JoinSetTracer for Inheritance {
    fn trace_future(&self, work: BoxFuture<'static, Output>) -> BoxFuture<'static, Output> {
        let Some(clock) = RUNNING.with_borrow(Clone::clone) else { return work };
        Box::pin(async move { timed(|| Some(&clock), work).await })
    }

    fn trace_block(&self, work: Box<dyn FnOnce() -> Output + Send>) -> Box<dyn FnOnce() -> Output + Send> {
        let Some(clock) = RUNNING.with_borrow(Clone::clone) else { return work };
        Box::new(move || clock.time(work))
    }
}
