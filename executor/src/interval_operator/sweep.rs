//! One pass over the rows of a table, and the batches that come of it.

use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::{
    common::{DataFusionError, Result, exec_datafusion_err, runtime::SpawnedTask},
    execution::{SendableRecordBatchStream, memory_pool::MemoryReservation},
    physical_plan::metrics::{BaselineMetrics, RecordOutput as _},
};
use futures::{
    FutureExt as _, Stream, StreamExt, TryStreamExt,
    stream::{self, BoxStream},
};

use super::pileup::Pileup;
use crate::resources::slices;

/// The rows that are finished.
pub(crate) type Finished = Box<dyn Iterator<Item = Result<RecordBatch>> + Send>;

/// An operation in the middle of its work.
pub(crate) trait Sweep: Send {
    /// Takes the next rows, or learns that there are no more; returns the rows that are finished.
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished>;

    /// Begins the same operation anew, if the two can share their second table.
    fn for_other_key(&self, _: MemoryReservation) -> Result<Option<Box<dyn Sweep>>> {
        Ok(None)
    }
}

/// An operation on each row alone, so that batches are worked on at once.
pub(crate) trait Each: Send + Sync {
    /// Returns the rows that come of a batch.
    fn rows(&self, batch: &RecordBatch) -> Result<Finished>;
}

/// Long work, which runs off the reactor.
pub(crate) type Task = Box<dyn FnOnce() -> Result<RecordBatch> + Send>;

/// An operation whose rows come of tasks that run side by side.
pub(crate) trait Staged: Send {
    /// Takes the next rows, or learns that there are no more.
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Vec<Task>>;

    /// Whether it may take rows before its earlier tasks have ended.
    fn overlaps(&self) -> bool {
        false
    }
}

/// An operation that has begun.
pub(crate) enum Begun {
    Staged(Box<dyn Staged>),
    Sweep(Box<dyn Sweep>),
    Each(Arc<dyn Each>),
    Pileup(Pileup),
}

/// Returns the batches of an operation, of at most `rows_max` rows. `at_once` batches are worked on at a time, where rows
/// do not depend on each other.
pub(super) fn batches(
    begun: Begun,
    rows: SendableRecordBatchStream,
    (rows_max, at_once): (usize, usize),
    metrics: BaselineMetrics,
) -> impl Stream<Item = Result<RecordBatch>> + Send {
    let finished = match begun {
        Begun::Sweep(sweep) => swept(sweep, rows, metrics.clone()).boxed(),
        Begun::Staged(staged) => in_stages(staged, rows, at_once, metrics.clone()),
        Begun::Pileup(pileup) => pileup.batches(rows, at_once, metrics.clone()).boxed(),
        Begun::Each(each) => one_by_one(each, rows, at_once, metrics.clone()).boxed(),
    };
    let counted = finished.map_ok(move |batches| {
        let metrics = metrics.clone();
        stream::iter(batches).map_ok(move |batch| batch.record_output(&metrics))
    });
    counted.try_flatten().map_ok(move |batch| stream::iter(slices(batch, rows_max))).try_flatten()
}

fn swept(
    sweep: Box<dyn Sweep>,
    rows: SendableRecordBatchStream,
    metrics: BaselineMetrics,
) -> impl Stream<Item = Result<Finished>> + Send {
    let all = rows.map_ok(Some).chain(stream::once(async { Ok(None) }));
    all.scan((sweep, metrics), |(sweep, metrics), rows| {
        let _timer = metrics.elapsed_compute().timer();
        std::future::ready(Some(rows.and_then(|rows| sweep.take(rows))))
    })
}

fn in_stages(
    mut staged: Box<dyn Staged>,
    rows: SendableRecordBatchStream,
    at_once: usize,
    metrics: BaselineMetrics,
) -> BoxStream<'static, Result<Finished>> {
    /// Rows are taken in parts, so that the tasks of one keep the threads busy while the next is taken.
    const OVERLAPPING_ROWS: usize = 512;
    let overlaps = staged.overlaps();
    let rows = match overlaps {
        true => rows.map_ok(|batch| stream::iter(slices(batch, OVERLAPPING_ROWS))).try_flatten().boxed(),
        false => rows.boxed(),
    };
    let all = rows.map_ok(Some).chain(stream::once(async { Ok(None) }));
    let stages = all.map(move |rows| {
        let (tasks, metrics) = (staged.take(rows?)?, metrics.clone());
        let run = move |task: Task| {
            run_blocking(metrics.clone(), || Ok(Box::new(std::iter::once(task())) as Finished)).boxed()
        };
        Ok::<_, DataFusionError>(stream::iter(tasks).map(run))
    });
    match overlaps {
        true => stages
            .map_ok(|tasks| tasks.map(Ok::<_, DataFusionError>))
            .try_flatten()
            .try_buffered(2 * at_once)
            .boxed(),
        false => stages.map_ok(move |tasks| tasks.buffered(at_once)).try_flatten().boxed(),
    }
}

pub(super) async fn run_blocking<T: Send + 'static>(
    metrics: BaselineMetrics,
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let task = SpawnedTask::spawn_blocking(move || {
        let _timer = metrics.elapsed_compute().timer();
        work()
    });
    task.await.map_err(|error| exec_datafusion_err!("{error}"))?
}

fn one_by_one(
    each: Arc<dyn Each>,
    rows: SendableRecordBatchStream,
    at_once: usize,
    metrics: BaselineMetrics,
) -> impl Stream<Item = Result<Finished>> + Send {
    let tasks = rows.map(move |batch| {
        let each = Arc::clone(&each);
        run_blocking(metrics.clone(), move || each.rows(&batch?))
    });
    tasks.buffered(at_once)
}
