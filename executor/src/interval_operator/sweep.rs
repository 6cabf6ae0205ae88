//! One pass over the rows of a table, and the batches that come of it.

use std::sync::Arc;

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::{
    common::{Result, exec_datafusion_err, internal_err, runtime::SpawnedTask},
    execution::{SendableRecordBatchStream, memory_pool::MemoryReservation},
    physical_plan::metrics::{BaselineMetrics, RecordOutput as _},
};
use futures::{Stream, StreamExt, TryStreamExt};
use genomdb_planner::table_functions::Operation;

use super::{
    by_key::ByKey, cluster::Cluster, cover::Cover, coverage::Coverage, depth::Depth, disjoin::Disjoin,
    flagstat::Flagstat, merge::Merge, nearest::Nearest, pileup::Pileup, subtract::Subtract, tile::Tile,
};
use crate::analysis::{self, SampleClasses};

/// The rows that are finished.
pub(crate) type Finished = Box<dyn Iterator<Item = Result<RecordBatch>> + Send>;

/// An operation in the middle of its work.
pub(crate) trait Sweep: Send {
    /// Takes the next rows, or learns that there are no more; returns the rows that are finished.
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished>;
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
    /// Takes the next rows, or learns that there are no more. Its tasks end before it is called again.
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Vec<Task>>;
}

/// An operation that has begun.
pub(crate) enum Begun {
    Staged(Box<dyn Staged>),
    Sweep(Box<dyn Sweep>),
    Each(Arc<dyn Each>),
    Pileup(Pileup),
}

/// Begins an operation, with the rows of its second table.
pub(super) async fn begin(
    operation: &Operation,
    schema: SchemaRef,
    (other, classes): (&[RecordBatch], Option<Arc<SampleClasses>>),
    memory: MemoryReservation,
) -> Result<Begun> {
    Ok(match operation {
        Operation::Nearest(options) => {
            Begun::Each(Arc::new(Nearest::new(schema, options.clone(), other, memory).await?))
        }
        Operation::Genotypes(analysis) => analysis::begin(analysis, classes, schema, memory)?,
        Operation::Tile { size, step } => Begun::Each(Arc::new(Tile::new(schema, *size, *step))),
        Operation::Pileup { quality_min, within } => {
            Begun::Pileup(Pileup { schema, quality_min: *quality_min, within: within.clone() })
        }
        _ => Begun::Sweep(sweep_of(operation, schema, other, memory)?),
    })
}

/// Begins an operation that takes its rows in one thread.
pub(super) fn sweep_of(
    operation: &Operation,
    schema: SchemaRef,
    other: &[RecordBatch],
    memory: MemoryReservation,
) -> Result<Box<dyn Sweep>> {
    Ok(match operation {
        Operation::Merge { distance, by_strand } => Box::new(Merge::new(schema, *distance, *by_strand)),
        Operation::Cluster { distance, by_strand } => Box::new(Cluster::new(schema, *distance, *by_strand)),
        Operation::Subtract { by_strand } => Box::new(Subtract::new(schema, *by_strand, other, memory)?),
        Operation::Disjoin => Box::new(Disjoin::new(schema)),
        Operation::Flagstat => Box::new(Flagstat::new(schema)),
        Operation::Cover { min, max, mode } => Box::new(Cover::new(schema, (*min, *max), *mode)),
        Operation::Depth(options) => Box::new(Depth::new(schema, options.clone())),
        Operation::Coverage { depth, thresholds } => {
            Box::new(Coverage::new(schema, depth.clone(), thresholds, other, memory)?)
        }
        Operation::ByKey(operation) => Box::new(ByKey::new(operation, schema, other, memory)?),
        Operation::Nearest(_)
        | Operation::Genotypes(_)
        | Operation::Tile { .. }
        | Operation::Pileup { .. } => {
            return internal_err!("{} is not a sweep", operation.name());
        }
    })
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
        Begun::Staged(staged) => in_stages(staged, rows, at_once, metrics.clone()).boxed(),
        Begun::Pileup(pileup) => pileup.batches(rows, at_once, metrics.clone()).boxed(),
        Begun::Each(each) => one_by_one(each, rows, at_once, metrics.clone()).boxed(),
    };
    let counted = finished.map_ok(move |batches| {
        let metrics = metrics.clone();
        futures::stream::iter(batches).map_ok(move |batch| batch.record_output(&metrics))
    });
    counted.try_flatten().map_ok(move |batch| futures::stream::iter(slices(batch, rows_max))).try_flatten()
}

fn swept(
    sweep: Box<dyn Sweep>,
    rows: SendableRecordBatchStream,
    metrics: BaselineMetrics,
) -> impl Stream<Item = Result<Finished>> + Send {
    let all = rows.map_ok(Some).chain(futures::stream::once(async { Ok(None) }));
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
) -> impl Stream<Item = Result<Finished>> + Send {
    let all = rows.map_ok(Some).chain(futures::stream::once(async { Ok(None) }));
    let stages = all.map(move |rows| {
        let (tasks, metrics) = (staged.take(rows?)?, metrics.clone());
        let tasks = futures::stream::iter(tasks).map(move |task| {
            run_blocking(metrics.clone(), || Ok(Box::new(std::iter::once(task())) as Finished))
        });
        Ok::<_, datafusion::common::DataFusionError>(tasks.buffered(at_once).boxed())
    });
    stages.try_flatten()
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

/// Cuts a batch into several; none if it is empty.
fn slices(batch: RecordBatch, rows_max: usize) -> impl Iterator<Item = Result<RecordBatch>> {
    let rows = batch.num_rows();
    (0..rows).step_by(rows_max.max(1)).map(move |from| Ok(batch.slice(from, rows_max.min(rows - from))))
}
