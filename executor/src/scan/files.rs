//! The scan of files that are outside of the store: one thread reads their records, others filter them, and the rows
//! leave in the order of the files.

use std::{sync::Arc, time::Instant};

use arrow::{
    array::{Array, AsArray as _, UInt32Array},
    compute::{concat, concat_batches, take_record_batch},
    datatypes::Int64Type,
};
use datafusion::{
    common::{Result, exec_datafusion_err, runtime::SpawnedTask},
    execution::{SendableRecordBatchStream, TaskContext, memory_pool::MemoryConsumer},
    physical_plan::metrics::BaselineMetrics,
};
use futures::{Stream, StreamExt, TryStreamExt};
use genomdb_genome::RegionSet;
use genomdb_layout::block::Field;
use genomdb_planner::Warnings;

use super::{
    ReadColumns, TableScanExec,
    read::BlockRows,
    read_metrics::ReadMetrics,
    stream::{UnitRows, joined, limited},
    zones::keep_blocks,
};
use crate::{
    dataset::files::{FilePart, FileParts, FileTable},
    resources::{phase::FILE_ROW_BYTES, usage::Usage},
};

/// The memory of a part while it is filtered: its records, and their columns.
const PART_BYTES: usize = 8 << 20;

/// The parts that a scan reads, and the regions to which a join narrows its rows.
struct Work {
    parts: FileParts,
    regions: Option<Arc<RegionSet>>,
}

pub(super) fn execute(
    scan: &TableScanExec,
    (files, partition): (&Arc<dyn FileTable>, usize),
    context: &Arc<TaskContext>,
) -> Result<SendableRecordBatchStream> {
    let mut plan = scan.read_plan()?;
    // Records of an unsorted file are filtered in coordinate order.
    plan.keys = (scan.ordered && scan.has_coordinates()).then_some(Field::Ordinal);
    let plan = Arc::new(plan);
    let metrics = ReadMetrics::new(&scan.metrics, partition, Usage::from_context(context));
    let baseline = BaselineMetrics::new(&scan.metrics, partition);
    let memory = MemoryConsumer::new("scan").register(context.memory_pool());
    let memory = Arc::new(memory);
    let partitions = scan.properties.output_partitioning().partition_count();
    let depth = if scan.limit.is_some() { 1 } else { scan.target_partitions / partitions + 1 };
    let own = TableScanExec { selection: scan.selection.files_of(partition, partitions), ..scan.clone() };
    let phases = Arc::clone(&metrics.usage.phases);
    let reporting =
        files.reporting(Arc::new(move |bytes| phases.read_rows(bytes / FILE_ROW_BYTES, Instant::now())));
    let files = reporting.unwrap_or_else(|| Arc::clone(files));
    let parts = futures::stream::once(begin(own, files, metrics.usage.warnings().clone()))
        .map_ok(parts)
        .try_flatten();
    let units = parts.map(move |part| {
        let (plan, metrics, memory) = (Arc::clone(&plan), metrics.clone(), memory.new_empty());
        async move {
            let (source, part, regions) = part?;
            memory.grow(PART_BYTES);
            let task = SpawnedTask::spawn_blocking(move || {
                let rows = plan.read_part(source, part()?, regions.as_deref(), &metrics)?;
                let blocks = if plan.keys.is_some() { in_file_order(rows)? } else { rows };
                memory.resize(blocks.iter().map(|rows| rows.batch.get_array_memory_size()).sum());
                Ok(UnitRows { blocks, memory })
            });
            task.await.map_err(|error| exec_datafusion_err!("{error}"))?
        }
    });
    let rows = joined(units.buffered(depth), context.session_config().batch_size());
    Ok(limited(scan, partition, rows, baseline))
}

/// Begins to read. This happens at the first poll, when a join above has set its regions.
async fn begin(scan: TableScanExec, files: Arc<dyn FileTable>, warnings: Warnings) -> Result<Work> {
    let regions = scan.dynamic.as_ref().and_then(|regions| regions.regions(&scan.dataset.entry.contigs));
    let ReadColumns { mut fields, has_all_tags, .. } = scan.read_columns()?;
    if regions.is_some() {
        fields.extend([Field::Start, Field::End]);
    }
    if scan.ordered {
        fields.insert(Field::Ordinal);
    }
    let wanted = match &regions {
        Some(regions) => scan.selection.pruning.narrowed(regions.clone()).regions,
        None => scan.selection.pruning.regions.clone(),
    };
    let filters =
        scan.filters.get(..scan.safe_filters).filter(|_| !scan.has_coordinates()).unwrap_or_default();
    let keep = keep_blocks(&scan.dataset.columns.schema, filters)?;
    let keep = match &scan.top {
        Some(top) => top.with_row_groups(keep),
        None => keep,
    };
    let parts = SpawnedTask::spawn_blocking(move || {
        let mut known = scan.join_names.iter().filter_map(|(column, names)| Some((column, names.get()?)));
        let selection =
            known.try_fold(scan.selection.clone(), |own, (column, names)| own.named(column, &names));
        selection.map(|own| {
            files.read_sources(
                own.names().0.to_vec(),
                (&fields, has_all_tags),
                (wanted.as_ref(), keep),
                warnings,
            )
        })
    })
    .await;
    let parts = parts.map_err(|error| exec_datafusion_err!("{error}"))??;
    Ok(Work { parts, regions: regions.map(Arc::new) })
}

/// The parts, each read off the reactor while those before it are filtered.
fn parts(
    work: Work,
) -> impl Stream<Item = Result<(usize, FilePart, Option<Arc<RegionSet>>)>> + Send + 'static {
    futures::stream::try_unfold(work, |Work { mut parts, regions }| async move {
        let next = SpawnedTask::spawn_blocking(move || (parts.next(), parts)).await;
        let (part, parts) = next.map_err(|error| exec_datafusion_err!("{error}"))?;
        let Some((source, part)) = part.transpose()? else { return Ok(None) };
        Ok(Some(((source, part, regions.clone()), Work { parts, regions })))
    })
}

/// Joins the rows of a part, and puts them into the order in which they appear in the file.
fn in_file_order(blocks: Vec<BlockRows>) -> Result<Vec<BlockRows>> {
    let ordinals: Vec<&dyn Array> =
        blocks.iter().filter_map(|block| Some(block.keys.as_ref()? as &dyn Array)).collect();
    let Some(first) = blocks.first() else { return Ok(blocks) };
    let ordinals = concat(&ordinals)?;
    let ordinals = ordinals.as_primitive::<Int64Type>().values();
    if ordinals.is_sorted() {
        return Ok(blocks);
    }
    // Several rows may be the calls of one record, whose order stays.
    let mut order: Vec<(i64, u32)> = ordinals.iter().copied().zip(0..).collect();
    order.sort_unstable();
    let batch = concat_batches(&first.batch.schema(), blocks.iter().map(|block| &block.batch))?;
    let batch = take_record_batch(&batch, &UInt32Array::from_iter_values(order.iter().map(|(_, row)| *row)))?;
    let BlockRows { contig, source, start, .. } = *first;
    Ok(vec![BlockRows { batch, contig, source, start, keys: None }])
}
