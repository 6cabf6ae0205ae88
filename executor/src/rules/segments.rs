//! Cuts ordered rows into short *segments* that an operator can take alone, on any core. Its memory then does not grow
//! with its input.

use arrow::array::RecordBatch;
use datafusion::{
    common::{
        Result, exec_datafusion_err, runtime::SpawnedTask, utils::memory::get_record_batch_memory_size,
    },
    execution::{
        TaskContext,
        memory_pool::{MemoryConsumer, MemoryReservation},
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use crate::resources::{Batches, memory::limit_bytes};

/// The rows of a segment, in batches of the session's size. Its hash table should fit into the cache of a core.
pub(super) const SEGMENT_BATCHES: usize = 4;
/// The segments of all cores take one part in so many of the query's memory.
const MEMORY_PARTS: usize = 32;
/// For an operator that can spill, a segment that has no end at so many times its usual size takes all remaining rows.
const GROWTH_MAX: usize = 8;

/// Returns a row of a batch that may begin a new segment, given the earlier batches of the current one.
type Cut = Box<dyn Fn(&[RecordBatch], &RecordBatch) -> Result<Option<usize>> + Send>;

/// Rows that are still to be cut.
pub(super) struct Segments {
    rows: Batches,
    cut: Cut,
    rows_min: usize,
    bytes_min: usize,
    growth_max: usize,
    /// The first rows of the next segment.
    rest: Option<RecordBatch>,
    memory: MemoryReservation,
}

struct Segment {
    rows: Batches,
    /// The memory of the rows; `None` for the last segment.
    memory: Option<MemoryReservation>,
}

impl Segments {
    pub(super) fn new(
        rows: Batches,
        cut: impl Fn(&[RecordBatch], &RecordBatch) -> Result<Option<usize>> + Send + 'static,
        context: &TaskContext,
    ) -> Self {
        let (config, pool) = (context.session_config(), context.memory_pool());
        Self {
            rows: rows.fuse().boxed(),
            cut: Box::new(cut),
            rows_min: SEGMENT_BATCHES * config.batch_size(),
            bytes_min: limit_bytes(pool.as_ref()) / MEMORY_PARTS / config.target_partitions(),
            growth_max: GROWTH_MAX,
            rest: None,
            memory: MemoryConsumer::new("Segments").register(pool),
        }
    }

    /// Lets a segment grow until it can be cut, for an operator that cannot spill.
    pub(super) fn of_any_size(self) -> Self {
        Self { growth_max: usize::MAX, ..self }
    }

    /// Returns the results of all segments in their order, and computes them on so many cores.
    pub(super) fn map(
        self,
        cores: usize,
        mut operator: impl FnMut(Batches) -> Result<Batches> + Send + 'static,
    ) -> Batches {
        let started = stream::try_unfold(Some(self), Self::next).map_ok(move |Segment { rows, memory }| {
            let results = operator(rows);
            async move {
                // The last segment may have any size, so its results are not collected.
                let Some(memory) = memory else { return results };
                let task = SpawnedTask::spawn(results?.try_collect::<Vec<_>>());
                let results = task.await.map_err(|error| exec_datafusion_err!("{error}"))??;
                memory.resize(results.first().map_or(0, get_record_batch_memory_size).min(memory.size()));
                let held = move |batch| {
                    let _until_the_last = &memory;
                    Ok(batch)
                };
                Ok(stream::iter(results).map(held).boxed())
            }
        });
        started.try_buffered(cores + 1).try_flatten().boxed()
    }

    async fn next(segments: Option<Self>) -> Result<Option<(Segment, Option<Self>)>> {
        let Some(mut own) = segments else { return Ok(None) };
        let mut batches = Vec::from_iter(own.rest.take());
        let (mut rows, mut bytes) = (0, 0);
        while rows / own.growth_max <= own.rows_min
            && bytes / own.growth_max <= own.bytes_min
            && let Some(batch) = own.rows.try_next().await?
        {
            rows += batch.num_rows();
            bytes += get_record_batch_memory_size(&batch);
            let is_full = rows >= own.rows_min || bytes >= own.bytes_min;
            let Some(cut) = is_full.then(|| (own.cut)(&batches, &batch)).transpose()?.flatten() else {
                batches.push(batch);
                continue;
            };
            batches.push(batch.slice(0, cut));
            own.rest = Some(batch.slice(cut, batch.num_rows() - cut));
            // A segment of any size must not make the other operators of its query fail.
            let memory = own.memory.new_empty();
            memory.grow(bytes.min(own.bytes_min.saturating_mul(GROWTH_MAX)));
            let segment = Segment { rows: stream::iter(batches).map(Ok).boxed(), memory: Some(memory) };
            return Ok(Some((segment, Some(own))));
        }
        let rows = stream::iter(batches).map(Ok).chain(own.rows).boxed();
        Ok(Some((Segment { rows, memory: None }, None)))
    }
}
