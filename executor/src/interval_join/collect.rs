//! Collects and indexes one side of an interval join, with every core.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicUsize, Ordering},
};

use arrow::array::{Array, RecordBatch};
use datafusion::{
    common::{Result, exec_datafusion_err, runtime::SpawnedTask, tree_node::TreeNode as _},
    execution::{
        SendableRecordBatchStream, TaskContext,
        memory_pool::{MemoryConsumer, MemoryLimit, MemoryReservation},
    },
    physical_plan::{ExecutionPlanProperties, SpillManager, repartition::RepartitionExec},
};
use futures::TryStreamExt;
use parking_lot::Mutex;

use super::{
    IntervalJoinExec,
    condition::IntervalExprs,
    keys::Keys,
    part::Part,
    probe_regions::probe_regions,
    rounds::{Rounds, Store, Stored, with_match_counts},
};
use crate::resources::spill::files;

/// The collected side.
pub(super) struct Built {
    /// The rows that fit into memory, until every stream has looked for matches in them.
    pub(super) parts: Mutex<Arc<Vec<Part>>>,
    /// The other rows.
    pub(super) rounds: Rounds,
    /// The number of streams that still look for matches.
    pub(super) searching: AtomicUsize,
    pub(super) memory: Arc<MemoryReservation>,
}

/// Bytes of the rows that are put in order together: a column of strings has at most 2^31.
const PART_BYTES_MAX: usize = 512 << 20;
/// Fewer rows than this are quicker in one part than in several.
const PART_ROWS_MIN: usize = 1 << 16;
/// A round takes at least one part in this many of the query's memory, which each operator may have.
const ROUND_PART: usize = 16;
/// The memory of a query without a limit, when the node is short of it.
const QUERY_BYTES: usize = 128 << 20;

/// The room for the collected side, which its streams share.
struct Room {
    memory: Arc<MemoryReservation>,
    is_full: AtomicBool,
    round_bytes_min: usize,
    files: SpillManager,
    interval_exprs: IntervalExprs,
}

/// Reads the side and puts it in order. Each of its streams is an interval of the genome as a rule, and becomes a part
/// or several.
pub(super) async fn collect(join: &IntervalJoinExec, context: &Arc<TaskContext>) -> Result<Built> {
    let memory = MemoryConsumer::new("IntervalJoin build side").register(context.memory_pool());
    let memory = Arc::new(memory);
    let ((input, interval_exprs), (other, _)) = (join.side(join.kind.build), join.side(join.probe()));
    let query_bytes = match context.memory_pool().memory_limit() {
        MemoryLimit::Finite(bytes) => bytes,
        _ => QUERY_BYTES,
    };
    let room = Arc::new(Room {
        memory: Arc::clone(&memory),
        is_full: AtomicBool::new(false),
        round_bytes_min: query_bytes / ROUND_PART,
        files: files(input.schema(), &join.metrics, context),
        interval_exprs: interval_exprs.clone(),
    });
    let streams = (0..input.output_partitioning().partition_count()).map(|partition| {
        let stream = input.execute(partition, Arc::clone(context))?;
        Ok(SpawnedTask::spawn(read(stream, Arc::clone(&room))))
    });
    let (mut batches, mut stored) = (Vec::new(), Vec::new());
    for stream in streams.collect::<Result<Vec<_>>>()? {
        let (held, more) = stream.await.map_err(|error| exec_datafusion_err!("{error}"))??;
        batches.push(held);
        stored.extend(more);
    }
    // Repartitioned streams each cover the whole genome, and would each cost every row a full search.
    if input.exists(|plan| Ok(plan.is::<RepartitionExec>()))? {
        batches = vec![batches.concat()];
    }
    let round_bytes = memory.size().max(room.round_bytes_min);
    let probe_files = files(with_match_counts(&other.schema()), &join.metrics, context);
    let rounds = Rounds::new(stored, round_bytes, (room.files.clone(), probe_files));
    let parts = parts(join, batches).await?;
    memory.resize(parts.iter().map(Part::bytes).sum());
    if let Some(regions) = &join.regions {
        regions.set(probe_regions(&parts, &rounds, join.kind.gap_max));
    }
    let searching = AtomicUsize::new(other.output_partitioning().partition_count());
    Ok(Built { parts: Mutex::new(Arc::new(parts)), rounds, searching, memory })
}

/// Reads a stream of the side: rows that fit into memory, and files with the others.
async fn read(
    mut stream: SendableRecordBatchStream,
    room: Arc<Room>,
) -> Result<(Vec<RecordBatch>, Vec<Stored>)> {
    let (mut batches, mut store) = (Vec::new(), None);
    while let Some(batch) = stream.try_next().await? {
        // Rows are copied when they are put in order.
        let bytes = 2 * bytes(&batch)? + batch.num_rows() * Part::INDEX_ROW_BYTES;
        if !room.is_full.load(Ordering::Relaxed) {
            if room.memory.try_grow(bytes).is_ok() {
                batches.push(batch);
                continue;
            }
            room.is_full.store(true, Ordering::Relaxed);
        }
        let round_bytes = room.memory.size().max(room.round_bytes_min);
        let store = store.get_or_insert_with(|| Store::new(room.files.clone(), round_bytes));
        store.push(&batch, bytes, &Keys::from_batch(&batch, &room.interval_exprs)?)?;
    }
    Ok((batches, store.map(Store::finish).transpose()?.unwrap_or_default()))
}

/// Puts the batches of each stream in order.
pub(super) async fn parts(join: &IntervalJoinExec, streams: Vec<Vec<RecordBatch>>) -> Result<Vec<Part>> {
    let (input, interval_exprs) = join.side(join.kind.build);
    let tasks = divided(streams).into_iter().map(|batches| {
        let (schema, interval_exprs, wanted) = (input.schema(), interval_exprs.clone(), join.usage.clone());
        SpawnedTask::spawn_blocking(move || Part::new(&schema, batches, &interval_exprs, &wanted))
    });
    let mut parts = Vec::new();
    for part in tasks.collect::<Vec<_>>() {
        parts.push(part.await.map_err(|error| exec_datafusion_err!("{error}"))??);
    }
    Ok(parts)
}

/// The bytes of a batch, without those of the batch of which it is a slice.
fn bytes(batch: &RecordBatch) -> Result<usize> {
    let columns = batch.columns().iter().map(|column| Ok(column.to_data().get_slice_memory_size()?));
    columns.sum()
}

/// Divides the batches of each stream into parts.
fn divided(streams: Vec<Vec<RecordBatch>>) -> Vec<Vec<RecordBatch>> {
    let rows: usize = streams.iter().flatten().map(RecordBatch::num_rows).sum();
    let streams = if rows < PART_ROWS_MIN { vec![streams.concat()] } else { streams };
    let mut parts = Vec::new();
    for stream in streams {
        let (mut part, mut part_bytes) = (Vec::new(), 0_usize);
        for batch in stream {
            let bytes = bytes(&batch).unwrap_or(PART_BYTES_MAX);
            if part_bytes.saturating_add(bytes) > PART_BYTES_MAX && !part.is_empty() {
                parts.push(std::mem::take(&mut part));
                part_bytes = 0;
            }
            part_bytes += bytes;
            part.push(batch);
        }
        parts.push(part);
    }
    parts.retain(|part| !part.is_empty());
    parts
}
