//! An aggregate whose keys include the contig and the start of a table's records reads these in their order.
//!
//! The rows are cut into short *segments* between two positions. No group reaches into two segments, so each segment is
//! aggregated alone, on any core, and the memory does not grow with the table.

use std::sync::Arc;

use arrow::{
    array::{Array as _, AsArray as _, RecordBatch},
    compute::cast,
    datatypes::{DataType, Int64Type},
};
use datafusion::{
    common::{
        Result, exec_datafusion_err,
        runtime::SpawnedTask,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
        utils::memory::get_record_batch_memory_size,
    },
    execution::{
        TaskContext,
        memory_pool::{MemoryConsumer, MemoryReservation},
    },
    physical_plan::{
        ExecutionPlan, ExecutionPlanProperties as _, Partitioning,
        aggregates::{AggregateExec, AggregateMode, order::GroupClusteringMode},
        analyze::AnalyzeExec,
        coalesce_partitions::CoalescePartitionsExec,
        coop::CooperativeExec,
        filter::FilterExec,
        projection::ProjectionExec,
        repartition::RepartitionExec,
        sorts::{sort::SortExec, sort_preserving_merge::SortPreservingMergeExec},
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use genomdb_layout::block::Field;

use super::{
    adapter::{Batches, replacing, run_on},
    genome_order::ordered,
};
use crate::{
    columns::Origin,
    resources::memory::limit_bytes,
    scan::{TableScanExec, narrowed_below, plain_column},
};

type Plan = Arc<dyn ExecutionPlan>;

/// The rows of a segment, in batches of the session's size. Its hash table should fit into the cache of a core.
const SEGMENT_BATCHES: usize = 4;
/// The segments of all cores take one part in so many of the query's memory.
const MEMORY_PARTS: usize = 32;
/// A segment that has no end at so many times its usual size takes all remaining rows, and can spill.
const GROWTH_MAX: usize = 8;

/// Returns a plan whose aggregates take this shortcut, if their table has more rows than a segment.
pub(crate) fn apply(plan: Plan, batch_rows: usize) -> Result<Plan> {
    // Whether no operator above relies on which partition has a row. Only nodes with one input pass that on.
    let mut is_free = true;
    plan.transform_down(|plan| {
        let was_free = is_free;
        is_free = merges_partitions(&plan) || was_free && ignores_partitions(&plan);
        let Some(groups) = by_segment(&plan, SEGMENT_BATCHES * batch_rows)? else {
            return Ok(Transformed::no(plan));
        };
        let partitioning = match plan.output_partitioning() {
            own if own.partition_count() == 1 => return Ok(Transformed::yes(groups)),
            own @ Partitioning::Hash(..) if !was_free => own.clone(),
            own => Partitioning::RoundRobinBatch(own.partition_count()),
        };
        Ok(Transformed::yes(Arc::new(RepartitionExec::try_new(groups, partitioning)?)))
    })
    .data()
}

fn merges_partitions(plan: &Plan) -> bool {
    plan.is::<RepartitionExec>()
        || plan.is::<CoalescePartitionsExec>()
        || plan.is::<SortPreservingMergeExec>()
        || plan.is::<AnalyzeExec>()
}

fn ignores_partitions(plan: &Plan) -> bool {
    plan.is::<ProjectionExec>()
        || plan.is::<FilterExec>()
        || plan.is::<CooperativeExec>()
        || plan.is::<SortExec>()
        || plan.downcast_ref::<AggregateExec>().is_some_and(|own| *own.mode() == AggregateMode::Partial)
}

/// Returns the step of an aggregate that takes the rows, if `plan` is the step that returns its results.
fn first_step(plan: &Plan) -> Option<&AggregateExec> {
    let is_plain = |own: &&AggregateExec| {
        own.group_expr().is_single()
            && own.limit_options().is_none()
            && *own.group_clustering_mode() == GroupClusteringMode::None
            && own.aggr_expr().iter().all(|call| call.order_bys().is_empty())
    };
    let last = plan.downcast_ref().filter(is_plain).filter(|_| plan.output_ordering().is_none())?;
    match last.mode() {
        AggregateMode::Single => Some(last),
        AggregateMode::Final | AggregateMode::FinalPartitioned => {
            let mut below = last.input();
            while (merges_partitions(below) || below.is::<CooperativeExec>()) && below.fetch().is_none() {
                below = below.children().into_iter().next()?;
            }
            below.downcast_ref().filter(is_plain).filter(|own| *own.mode() == AggregateMode::Partial)
        }
        _ => None,
    }
}

/// Returns the groups of an aggregate as one stream; `None` if it is no aggregate by position.
fn by_segment(plan: &Plan, rows_min: usize) -> Result<Option<Plan>> {
    let Some(first) = first_step(plan) else { return Ok(None) };
    let key_from = |origins: &[Origin]| -> Result<Option<usize>> {
        let test = |scan: &TableScanExec, [origin]: [&Origin; 1]| {
            (origins.contains(origin) && scan.is_worth_ordering(rows_min)).then(|| scan.clone())
        };
        for key in first.group_expr().expr().iter().filter_map(|(key, _)| plain_column(key)) {
            if narrowed_below(first.input(), [key], plain_column, &test)?.is_some() {
                return Ok(Some(key));
            }
        }
        Ok(None)
    };
    let Some(start) = key_from(&[Origin::Stored(Field::Start), Origin::OneBased(Field::Start)])? else {
        return Ok(None);
    };
    let (Some(contig), Some(input)) = (key_from(&[Origin::Contig])?, ordered(first.input())?) else {
        return Ok(None);
    };
    let (keys, calls, filters) =
        (first.group_expr().clone(), first.aggr_expr().to_vec(), first.filter_expr().to_vec());
    let aggregate: Plan = Arc::new(AggregateExec::try_new(
        AggregateMode::Single,
        keys,
        calls,
        filters,
        Arc::clone(&input),
        first.input_schema(),
    )?);
    let properties =
        Arc::new(plan.properties().as_ref().clone().with_partitioning(Partitioning::UnknownPartitioning(1)));
    Ok(Some(replacing(("GroupsByPositionExec", &properties), input, move |rows, context| {
        let cutter = Cutter::new(rows.boxed(), [contig, start], rows_min, context);
        groups(cutter, Arc::clone(&aggregate), Arc::clone(context))
    })))
}

/// Returns the groups of all segments, in their order.
fn groups(cutter: Cutter, aggregate: Plan, context: Arc<TaskContext>) -> Batches {
    let ahead = context.session_config().target_partitions() + 1;
    let started = stream::try_unfold(Some(cutter), Cutter::next).map_ok(move |Segment { rows, memory }| {
        let groups = run_on(&aggregate, rows, Arc::clone(&context));
        async move {
            // The last segment may have any size, so its groups are not collected.
            let Some(memory) = memory else { return groups };
            let task = SpawnedTask::spawn(groups?.try_collect::<Vec<_>>());
            let groups = task.await.map_err(|error| exec_datafusion_err!("{error}"))??;
            memory.resize(groups.first().map_or(0, get_record_batch_memory_size));
            let held = move |batch| {
                let _until_the_last = &memory;
                Ok(batch)
            };
            Ok(stream::iter(groups).map(held).boxed())
        }
    });
    started.try_buffered(ahead).try_flatten().boxed()
}

struct Segment {
    rows: Batches,
    /// The memory of the rows; `None` for the last segment.
    memory: Option<MemoryReservation>,
}

/// Cuts rows into segments.
struct Cutter {
    rows: Batches,
    /// The columns of the contig and the start.
    columns: [usize; 2],
    rows_min: usize,
    bytes_min: usize,
    /// The first rows of the next segment.
    rest: Option<RecordBatch>,
    memory: MemoryReservation,
}

impl Cutter {
    fn new(rows: Batches, columns: [usize; 2], rows_min: usize, context: &TaskContext) -> Self {
        let limit = limit_bytes(context.memory_pool().as_ref());
        let bytes_min = limit / MEMORY_PARTS / context.session_config().target_partitions();
        let memory = MemoryConsumer::new("GroupsByPosition").register(context.memory_pool());
        Self { rows: rows.fuse().boxed(), columns, rows_min, bytes_min, rest: None, memory }
    }

    async fn next(cutter: Option<Self>) -> Result<Option<(Segment, Option<Self>)>> {
        let Some(mut own) = cutter else { return Ok(None) };
        let mut batches = Vec::from_iter(own.rest.take());
        let (mut rows, mut bytes) = (0, 0);
        while rows / GROWTH_MAX <= own.rows_min
            && bytes / GROWTH_MAX <= own.bytes_min
            && let Some(batch) = own.rows.try_next().await?
        {
            rows += batch.num_rows();
            bytes += get_record_batch_memory_size(&batch);
            let is_full = rows >= own.rows_min || bytes >= own.bytes_min;
            let Some(cut) = is_full.then(|| own.last_cut(&batch)).transpose()?.flatten() else {
                batches.push(batch);
                continue;
            };
            batches.push(batch.slice(0, cut));
            own.rest = Some(batch.slice(cut, batch.num_rows() - cut));
            let memory = own.memory.new_empty();
            memory.grow(bytes);
            let segment = Segment { rows: stream::iter(batches).map(Ok).boxed(), memory: Some(memory) };
            return Ok(Some((segment, Some(own))));
        }
        Ok(Some((
            Segment { rows: stream::iter(batches).map(Ok).chain(own.rows).boxed(), memory: None },
            None,
        )))
    }

    /// Returns the last row that begins a new position. Rows without a contig or a start need not be in order.
    fn last_cut(&self, batch: &RecordBatch) -> Result<Option<usize>> {
        let [contigs, starts] = self.columns.map(|column| batch.column(column));
        let (contigs, starts) = (contigs.logical_nulls(), cast(starts, &DataType::Int64)?);
        let starts = starts.as_primitive::<Int64Type>();
        let start = |row| starts.is_valid(row).then(|| starts.value(row));
        let has_contig = |row| contigs.as_ref().is_none_or(|contigs| contigs.is_valid(row));
        Ok((1..batch.num_rows())
            .rfind(|&row| has_contig(row) && start(row) > Some(0) && start(row) != start(row - 1)))
    }
}
