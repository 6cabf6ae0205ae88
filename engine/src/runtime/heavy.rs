//! Threads of low priority, for queries that read much or join all rows with all.

use std::io;

use arrow::array::RecordBatch;
use datafusion::{
    error::DataFusionError, execution::SendableRecordBatchStream,
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::{StreamExt as _, stream};
use genomdb_executor::Planned;
use tokio::{
    runtime::{Handle, Runtime},
    sync::mpsc,
};

use super::owned_task::OwnedTask;

/// The most batches that wait for their reader.
const BATCHES_WAITING_MAX: usize = 1;
/// The priority of these threads, as a value of `nice`.
const NICE: i32 = 10;

/// The threads; they end when this is dropped.
#[derive(Debug)]
pub(crate) struct HeavyThreads(Option<Runtime>);

impl HeavyThreads {
    pub(crate) fn start(stack_bytes: Option<usize>) -> io::Result<Self> {
        let mut threads = tokio::runtime::Builder::new_multi_thread();
        if let Some(bytes) = stack_bytes {
            threads.thread_stack_size(bytes);
        }
        threads.thread_name("heavy").on_thread_start(|| {
            // On Linux, this sets the priority of the calling thread alone. Elsewhere, or if refused, it
            // stays normal.
            if cfg!(target_os = "linux") {
                let _alike = rustix::process::setpriority_process(None, NICE);
            }
        });
        Ok(Self(Some(threads.enable_all().build()?)))
    }

    pub(crate) fn handle(&self) -> Option<Handle> {
        self.0.as_ref().map(|runtime| runtime.handle().clone())
    }

    /// Starts a query on such threads, or else on those of the caller; it ends when its rows are dropped.
    pub(crate) fn run_on(
        threads: Option<&Self>,
        planned: Planned,
    ) -> Result<SendableRecordBatchStream, DataFusionError> {
        let Some(Self(Some(runtime))) = threads else { return Ok(planned.start()?.stream) };
        // Tasks that the plan spawns run here as well.
        let entered = runtime.enter();
        let mut rows = planned.start()?.stream;
        drop(entered);
        let schema = rows.schema();
        let (sender, receiver) = mpsc::channel::<Result<RecordBatch, DataFusionError>>(BATCHES_WAITING_MAX);
        let work = OwnedTask::spawn(runtime.handle(), async move {
            while let Some(batch) = rows.next().await {
                if sender.send(batch).await.is_err() {
                    return;
                }
            }
        });
        let rows = stream::unfold((receiver, Some(work)), |(mut receiver, mut work)| async move {
            if let Some(batch) = receiver.recv().await {
                return Some((batch, (receiver, work)));
            }
            // The rows end with their task; if the task panicked, they end with an error.
            let failure = work.take()?.await.err()?;
            Some((Err(DataFusionError::ExecutionJoin(Box::new(failure))), (receiver, work)))
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(schema, rows)))
    }
}

impl Drop for HeavyThreads {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            // An async task may drop this, and must not wait.
            runtime.shutdown_background();
        }
    }
}
