//! One partition of a scan as a stream: some blocks are read ahead, off the reactor, and leave in order.
//!
//! Blocks read ahead are bounded by bytes and counted in the query's memory. No task is detached: dropping
//! the stream stops reads that have not begun, and a read that has begun ends with its few blocks.

use std::{ops::Range, sync::Arc, time::Instant};

use arrow::{
    array::{Array as _, ArrayData, RecordBatch},
    compute::concat_batches,
    datatypes::DataType,
};
use datafusion::{
    common::{Result, exec_datafusion_err, runtime::SpawnedTask},
    execution::{
        SendableRecordBatchStream, TaskContext,
        memory_pool::{MemoryConsumer, MemoryLimit, MemoryReservation},
    },
    physical_plan::{
        ExecutionPlan,
        coop::make_cooperative,
        limit::LimitStream,
        metrics::{BaselineMetrics, RecordOutput as _},
        stream::RecordBatchStreamAdapter,
    },
};
use futures::{Stream, StreamExt, TryStreamExt, stream::BoxStream};
use genomdb_genome::RegionSet;
use genomdb_planner::BlockGet;

use super::{
    TableScanExec,
    merge::merged,
    parts::Part,
    read::{BlockRows, ReadPlan},
    read_metrics::ReadMetrics,
    selection::BlockCursor,
};
use crate::resources::{slices, usage::Usage};

/// The most blocks of a unit of work.
const UNIT_BLOCKS_MAX: usize = 16;
/// Bytes of values of a unit of work: one block may exceed it.
const UNIT_BYTES_MAX: u64 = 1 << 20;
/// Decoded rows take up to about this many times their values' bytes, until they are counted.
const DECODED_FACTOR: usize = 4;

/// Blocks that are read ahead may take one part in this many of the memory.
const AHEAD_PART: usize = 4;

/// Some blocks that are read in one go, and the regions to which their rows are narrowed.
struct Unit {
    blocks: Vec<BlockGet>,
    regions: Option<Arc<RegionSet>>,
}

/// The blocks of a partition, some at a time.
type Blocks = BoxStream<'static, Result<Vec<BlockGet>>>;

pub(super) fn execute(
    scan: &TableScanExec,
    partition: usize,
    context: &Arc<TaskContext>,
) -> Result<SendableRecordBatchStream> {
    let blocks = read(scan, partition, context)?;
    let rows = if scan.merges() {
        merged(scan.schema(), blocks, scan.limit, Arc::clone(context)).boxed()
    } else {
        joined(blocks, context.session_config().batch_size()).boxed()
    };
    Ok(limited(scan, partition, rows, BaselineMetrics::new(&scan.metrics, partition)))
}

/// Reads the blocks of a partition, in their order.
pub(super) fn read(
    scan: &TableScanExec,
    partition: usize,
    context: &Arc<TaskContext>,
) -> Result<BoxStream<'static, Result<UnitRows>>> {
    let plan = Arc::new(scan.read_plan()?);
    let metrics = ReadMetrics::new(&scan.metrics, partition, Usage::from_context(context));
    let memory = MemoryConsumer::new("scan").register(context.memory_pool());
    let depth = if scan.ordered { scan.target_partitions + 1 } else { 2 };
    // A limit is met by the first blocks as a rule: nothing is read ahead for it.
    let depth = if scan.limit.is_some() { 1 } else { depth };
    let depth = match context.memory_pool().memory_limit() {
        MemoryLimit::Finite(bytes) => {
            let unit = usize::try_from(plan.block_bytes).unwrap_or(usize::MAX).saturating_mul(DECODED_FACTOR);
            depth.min(bytes / AHEAD_PART / unit.max(1)).max(1)
        }
        _ => depth,
    };
    let fitting = usize::try_from(UNIT_BYTES_MAX / plan.block_bytes.max(1)).unwrap_or(UNIT_BLOCKS_MAX);
    let unit_blocks = if scan.limit.is_some() { 1 } else { fitting.clamp(1, UNIT_BLOCKS_MAX) };
    let units =
        futures::stream::once(units(scan.clone(), partition, unit_blocks, memory.new_empty())).try_flatten();
    let phases = scan.is_progress.then(|| Arc::clone(&metrics.usage.phases));
    let units = units.inspect_ok(move |unit| {
        let rows = unit.blocks.iter().map(|block| u64::from(block.records)).sum();
        phases.iter().for_each(|phases| phases.read_rows(rows, Instant::now()));
    });
    Ok(Reading { plan, metrics, memory: Arc::new(memory) }.read(units, depth).boxed())
}

/// Counts the rows of a partition, and ends it at the limit of the scan.
pub(super) fn limited(
    scan: &TableScanExec,
    partition: usize,
    rows: impl Stream<Item = Result<RecordBatch>> + Send + 'static,
    baseline: BaselineMetrics,
) -> SendableRecordBatchStream {
    let counted = rows.map_ok(move |batch| batch.record_output(&baseline));
    let stream = make_cooperative(Box::pin(RecordBatchStreamAdapter::new(scan.schema(), counted)));
    match scan.limit {
        None => stream,
        Some(limit) => {
            let metrics = BaselineMetrics::new(&scan.metrics, partition);
            Box::pin(LimitStream::new(stream, 0, Some(limit), metrics))
        }
    }
}

/// Decides which blocks a partition reads. This happens at the first poll, when joins above have set their regions and
/// names.
async fn units(
    scan: TableScanExec,
    partition: usize,
    unit_blocks: usize,
    memory: MemoryReservation,
) -> Result<impl Stream<Item = Result<Unit>> + Send> {
    let partitions = scan.properties().output_partitioning().partition_count();
    let (mut selection, regions) = scan.running_selection();
    for (column, names) in &scan.join_names {
        if let (column, Some(names)) = (column.clone(), names.get()) {
            let named = SpawnedTask::spawn_blocking(move || selection.named(&column, &names)).await;
            selection = named.map_err(|error| exec_datafusion_err!("{error}"))??;
        }
    }
    let listed = |blocks: &[BlockGet]| {
        let blocks: Vec<_> =
            blocks.iter().filter(|block| scan.selection.is_in_share(block)).cloned().collect();
        let own = blocks.get(share(&blocks, partition, partitions)).unwrap_or_default();
        futures::stream::iter([Ok(own.to_vec())]).boxed()
    };
    let streamed = |selection| match scan.merges() {
        true => streamed(BlockCursor::in_coordinate_order(selection), memory),
        false => streamed(BlockCursor::by_source(selection, (partition, partitions)), memory),
    };
    // Partitions may see the names or not, so that only a cursor divides the blocks alike for all of them.
    let blocks = if !scan.join_names.is_empty() {
        streamed(selection)
    } else if regions.is_some() && scan.part != Some(Part::Listed) {
        let surveyed =
            SpawnedTask::spawn_blocking(move || selection.survey().map(|survey| (survey, selection))).await;
        let (survey, selection) = surveyed.map_err(|error| exec_datafusion_err!("{error}"))??;
        if survey.is_complete { listed(&survey.blocks) } else { streamed(selection) }
    } else if scan.is_listed() {
        listed(scan.blocks())
    } else {
        streamed(selection)
    };
    let regions = regions.map(Arc::new);
    let units = blocks.map_ok(move |blocks| {
        let units = blocks
            .chunks(unit_blocks)
            .map(|blocks| Ok(Unit { blocks: blocks.to_vec(), regions: regions.clone() }));
        futures::stream::iter(units.collect::<Vec<_>>())
    });
    Ok(units.try_flatten())
}

/// Reads the index off the reactor, as far as blocks are requested.
pub(super) fn streamed(cursor: BlockCursor, memory: MemoryReservation) -> Blocks {
    let blocks = futures::stream::try_unfold((cursor, memory), |(mut cursor, memory)| async move {
        let next = SpawnedTask::spawn_blocking(move || (cursor.next_blocks(), cursor)).await;
        let (blocks, cursor) = next.map_err(|error| exec_datafusion_err!("{error}"))?;
        memory.resize(cursor.memory_bytes());
        Ok(blocks?.map(|blocks| (blocks, (cursor, memory))))
    });
    blocks.boxed()
}

/// The blocks of a partition: an interval of the genome with about as many records as any other's.
fn share(blocks: &[BlockGet], partition: usize, partitions: usize) -> Range<usize> {
    let total: u64 = blocks.iter().map(|block| u64::from(block.records)).sum();
    let bound = |part: usize| total * part as u64 / partitions as u64;
    let (from, to) = (bound(partition), bound(partition + 1));
    let mut before = 0;
    let mut first = None;
    let mut end = 0;
    for (index, block) in blocks.iter().enumerate() {
        if from <= before && before < to {
            first.get_or_insert(index);
            end = index + 1;
        }
        before += u64::from(block.records);
    }
    first.unwrap_or(0)..end
}

struct Reading {
    plan: Arc<ReadPlan>,
    metrics: ReadMetrics,
    memory: Arc<MemoryReservation>,
}

/// The rows that a unit of work found, with their memory.
pub(super) struct UnitRows {
    pub(super) blocks: Vec<BlockRows>,
    pub(super) memory: MemoryReservation,
}

impl Reading {
    fn read(
        self,
        units: impl Stream<Item = Result<Unit>> + Send + 'static,
        depth: usize,
    ) -> impl Stream<Item = Result<UnitRows>> + Send + 'static {
        let Self { plan, metrics, memory } = self;
        let tasks = units.map(move |unit| {
            let (plan, metrics, memory) = (Arc::clone(&plan), metrics.clone(), memory.new_empty());
            async move {
                let Unit { blocks, regions } = unit?;
                let bytes =
                    usize::try_from(plan.block_bytes).unwrap_or(usize::MAX).saturating_mul(blocks.len());
                // The query cannot go on without this memory: operators that spill give way.
                memory.grow(bytes.saturating_mul(DECODED_FACTOR));
                let task = SpawnedTask::spawn_blocking(move || {
                    let rows = plan.read(&blocks, regions.as_deref(), &metrics)?;
                    memory.resize(rows.iter().map(|rows| rows.batch.get_array_memory_size()).sum());
                    Ok(UnitRows { blocks: rows, memory })
                });
                task.await.map_err(|error| exec_datafusion_err!("{error}"))?
            }
        });
        tasks.buffered(depth)
    }
}

/// The rows of each unit in batches of about `rows_max` rows; memory is given back when the last batch leaves.
pub(super) fn joined(
    units: impl Stream<Item = Result<UnitRows>> + Send + 'static,
    rows_max: usize,
) -> impl Stream<Item = Result<RecordBatch>> + Send {
    let batches = units.map_ok(move |UnitRows { blocks, memory }| {
        let batches = join(blocks).into_iter().flat_map(move |batch| match batch {
            Ok(batch) if batch.num_rows() > rows_max.max(JOINED_ROWS_MAX) => {
                slices(batch, rows_max).collect()
            }
            Ok(batch) => vec![Ok(batch)],
            Err(error) => vec![Err(error)],
        });
        futures::stream::iter(batches.inspect(move |_| {
            let _counted = &memory;
        }))
    });
    batches.try_flatten()
}

/// Joins batches where most rows were filtered out: operators work better on full ones.
fn join(blocks: Vec<BlockRows>) -> Vec<Result<RecordBatch>> {
    let rows: usize = blocks.iter().map(|block| block.batch.num_rows()).sum();
    let many = blocks.len() > 1;
    let are_small = || {
        let columns = blocks.iter().flat_map(|block| block.batch.columns());
        columns.map(|column| own_bytes(&column.to_data())).sum::<usize>() < blocks.len() * JOINED_BYTES_MAX
    };
    match blocks.first().map(|block| block.batch.schema()) {
        Some(schema) if many && schema.fields().is_empty() => vec![counted(schema, rows)],
        Some(schema) if many && rows <= JOINED_ROWS_MAX && are_small() => {
            vec![concat_batches(&schema, blocks.iter().map(|block| &block.batch)).map_err(Into::into)]
        }
        _ => blocks.into_iter().map(|block| Ok(block.batch)).collect(),
    }
}

const JOINED_ROWS_MAX: usize = 8192;
/// Batches with more bytes take longer to copy than to pass on.
const JOINED_BYTES_MAX: usize = 16 << 10;

/// Returns the bytes of an array without those of dictionaries, which batches share.
fn own_bytes(array: &ArrayData) -> usize {
    let children = if let DataType::Dictionary(..) = array.data_type() { &[] } else { array.child_data() };
    array.buffers().iter().map(|buffer| buffer.len()).chain(children.iter().map(own_bytes)).sum()
}

fn counted(schema: arrow::datatypes::SchemaRef, rows: usize) -> Result<RecordBatch> {
    let options = arrow::array::RecordBatchOptions::new().with_row_count(Some(rows));
    Ok(RecordBatch::try_new_with_options(schema, Vec::new(), &options)?)
}
