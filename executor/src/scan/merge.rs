//! Blocks of several sources, in order of their first starts, merged into rows in order of (contig, start).

use std::{ops::Range, sync::Arc};

use arrow::{
    array::{Array, Int64Array, RecordBatch},
    compute::interleave_record_batch,
    datatypes::SchemaRef,
};
use datafusion::{
    common::Result,
    execution::{
        SendableRecordBatchStream, TaskContext,
        memory_pool::{MemoryLimit, MemoryReservation},
    },
};
use futures::{Stream, StreamExt, TryStreamExt, stream::BoxStream};
use genomdb_genome::ContigId;

use super::{
    read::BlockRows,
    sorted::{Rows, sorted},
    stream::UnitRows,
};

/// The number of rows that are gathered before some leave, as blocks of many sources may have few rows each.
const ROWS_MIN: usize = 8192;

/// Rows that wait because a later block may have rows that belong before them.
struct Pending {
    rows: Rows,
    /// The first row that has not left.
    next: usize,
}

/// A position on the genome: records without a contig come last, those without a position first.
type SortKey = (bool, Option<ContigId>, i64);

/// Merges units whose blocks come in order of their first starts; `limit` is the most rows that are wanted.
///
/// Rows of equal positions come in order of their sources, and as they appear in them. If the waiting rows take
/// too much of the query's memory, they and all later rows are sorted instead, by way of the disk.
pub(super) fn merged(
    schema: SchemaRef,
    units: BoxStream<'static, Result<UnitRows>>,
    limit: Option<usize>,
    context: Arc<TaskContext>,
) -> impl Stream<Item = Result<RecordBatch>> + Send {
    /// Waiting rows may take one part in this many of the memory.
    const WAITING_PART: usize = 4;
    let held_max = match context.memory_pool().memory_limit() {
        // A limit is met before long, and a sort would read everything first.
        MemoryLimit::Finite(bytes) if limit.is_none() && !schema.fields().is_empty() => bytes / WAITING_PART,
        _ => usize::MAX,
    };
    let rows_min = limit.map_or(ROWS_MIN, |limit| limit.min(ROWS_MIN));
    let merging = Merging { schema, units, pending: Vec::new(), came: 0, rows_min, held_max, context };
    let batches = futures::stream::try_unfold(Step::Merging(merging), Step::next);
    batches.map_ok(|batches| futures::stream::iter(batches.into_iter().map(Ok))).try_flatten()
}

/// The way in which the rows are put in order.
enum Step {
    Merging(Merging),
    Sorting(SendableRecordBatchStream),
    Done,
}

impl Step {
    async fn next(self) -> Result<Option<(Vec<RecordBatch>, Self)>> {
        match self {
            Self::Merging(mut merging) => match merging.units.next().await.transpose()? {
                None => Ok(Some((merging.flush(None)?, Self::Done))),
                Some(unit) => {
                    let left = merging.take(unit)?;
                    let held: usize = merging.pending.iter().map(|block| block.rows.memory.size()).sum();
                    let next = if held > merging.held_max {
                        Self::Sorting(merging.sort()?)
                    } else {
                        Self::Merging(merging)
                    };
                    Ok(Some((left, next)))
                }
            },
            Self::Sorting(mut rows) => {
                Ok(rows.next().await.transpose()?.map(|batch| (vec![batch], Self::Sorting(rows))))
            }
            Self::Done => Ok(None),
        }
    }
}

struct Merging {
    schema: SchemaRef,
    units: BoxStream<'static, Result<UnitRows>>,
    pending: Vec<Pending>,
    /// The number of rows that came since some left.
    came: usize,
    rows_min: usize,
    /// Bytes that rows may hold while they wait.
    held_max: usize,
    context: Arc<TaskContext>,
}

impl Merging {
    /// Takes a unit; returns the rows that can leave.
    fn take(&mut self, mut unit: UnitRows) -> Result<Vec<RecordBatch>> {
        let mut left = Vec::new();
        for block in unit.blocks {
            if self.came >= self.rows_min {
                self.came = 0;
                // The bound is the start of the block, not of its first row, which a filter may have left:
                // the next block may begin there.
                left.extend(self.flush(Some((sort_key(block.contig, block.start), block.source)))?);
            }
            self.came += block.batch.num_rows();
            self.pending.extend(hold(block, &mut unit.memory).map(|rows| Pending { rows, next: 0 }));
        }
        Ok(left)
    }

    fn flush(&mut self, bound: Option<(SortKey, usize)>) -> Result<Vec<RecordBatch>> {
        Ok(flush(&mut self.pending, bound, &self.schema)?.into_iter().collect())
    }

    /// Sorts the waiting rows and all later ones; none of them belongs before the rows that have left.
    fn sort(self) -> Result<SendableRecordBatchStream> {
        let waiting = self.pending.into_iter().map(|Pending { rows, next }| {
            let left = rows.starts.len() - next;
            Ok(Rows { batch: rows.batch.slice(next, left), starts: rows.starts.slice(next, left), ..rows })
        });
        let to_come = self.units.map_ok(|mut unit| {
            let blocks = unit.blocks.into_iter().filter_map(|block| hold(block, &mut unit.memory));
            futures::stream::iter(blocks.map(Ok).collect::<Vec<_>>())
        });
        let rows = futures::stream::iter(waiting.collect::<Vec<_>>()).chain(to_come.try_flatten());
        sorted(&self.schema, rows.boxed(), self.context)
    }
}

fn sort_key(contig: Option<ContigId>, start: i64) -> SortKey {
    (contig.is_none(), contig, start)
}

fn start(starts: &Int64Array, row: usize) -> i64 {
    if starts.is_valid(row) { starts.value(row) } else { -1 }
}

/// Keeps the rows of a block, whose memory is a part of its unit's.
fn hold(block: BlockRows, memory: &mut MemoryReservation) -> Option<Rows> {
    let starts = block.keys.filter(|starts| !starts.is_empty())?;
    let memory = memory.split(block.batch.get_array_memory_size().min(memory.size()));
    Some(Rows { batch: block.batch, starts, contig: block.contig, source: block.source, memory })
}

/// Takes out the rows that come before those of a block that begins at `bound`, in order; all of them without a
/// bound.
fn flush(
    pending: &mut Vec<Pending>,
    bound: Option<(SortKey, usize)>,
    schema: &SchemaRef,
) -> Result<Option<RecordBatch>> {
    // The rows of a block that have one position stay together, as the calls of a variant do.
    let mut runs: Vec<((SortKey, usize), usize, Range<usize>)> = Vec::new();
    for (number, Pending { rows: block, next }) in pending.iter_mut().enumerate() {
        while *next < block.starts.len() {
            let (first, position) = (*next, start(&block.starts, *next));
            let sort_key = (sort_key(block.contig, position), block.source);
            // At the same position in the same source, the earlier block comes first.
            if bound.is_some_and(|bound| bound < sort_key) {
                break;
            }
            *next +=
                (first..block.starts.len()).take_while(|row| start(&block.starts, *row) == position).count();
            runs.push((sort_key, number, first..*next));
        }
    }
    if runs.is_empty() {
        return Ok(None);
    }
    // The sort is stable: rows of one block are in order already.
    runs.sort_by_key(|&(sort_key, number, _)| (sort_key, number));
    let count = runs.iter().map(|(.., rows)| rows.len()).sum();
    let merged = if schema.fields().is_empty() {
        let options = arrow::array::RecordBatchOptions::new().with_row_count(Some(count));
        RecordBatch::try_new_with_options(Arc::clone(schema), Vec::new(), &options)?
    } else {
        // Of many blocks few may have rows that leave.
        let mut positions: Vec<Option<usize>> = vec![None; pending.len()];
        let mut batches: Vec<&RecordBatch> = Vec::new();
        let mut indices = Vec::with_capacity(count);
        for (_, number, rows) in runs {
            let (Some(position), Some(block)) = (positions.get_mut(number), pending.get(number)) else {
                continue;
            };
            let position = *position.get_or_insert_with(|| {
                batches.push(&block.rows.batch);
                batches.len() - 1
            });
            indices.extend(rows.map(|row| (position, row)));
        }
        interleave_record_batch(&batches, &indices)?
    };
    pending.retain(|block| block.next < block.rows.starts.len());
    Ok(Some(merged))
}
