//! Finds the side of a join that fits into memory, by reading both.

use arrow::array::RecordBatch;
use datafusion::{
    common::{Result, utils::memory::RecordBatchMemoryCounter},
    execution::{
        TaskContext,
        memory_pool::{MemoryConsumer, MemoryLimit, MemoryReservation},
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use crate::rules::adapter::Batches;

/// The most bytes of the left side that are read before the right side begins, whose scan may use the names of a small one.
const HEAD_START_BYTES: usize = 16 << 20;
/// The left side is the smaller one by the planner's estimate, and is read so many times as fast.
const LEFT_PACE: usize = 4;
/// The left sides of all partitions take one part in so many of the query's memory, and the right sides half of that.
const MEMORY_PARTS: usize = 3;
/// The bytes that the hash table takes for a row.
const ROW_BYTES: usize = 32;

/// The side to hold in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Smaller {
    Left,
    Right,
    Neither,
}

/// Reads until a side has ended, or both are too large. Returns all rows of both.
pub(super) async fn measure(
    [left, right]: [Batches; 2],
    context: &TaskContext,
) -> Result<(Smaller, [Batches; 2])> {
    let bytes_max = match context.memory_pool().memory_limit() {
        MemoryLimit::Finite(bytes) => bytes / MEMORY_PARTS / context.session_config().target_partitions(),
        _ => usize::MAX,
    };
    let (mut left, mut right) =
        (Side::new(left, bytes_max, context), Side::new(right, bytes_max / 2, context));
    // An aggregate or a sort below the right side may need most of the memory for its first rows.
    let head_start = HEAD_START_BYTES.min(bytes_max / 8);
    let smaller = loop {
        let is_ahead = left.bytes.saturating_sub(head_start) / LEFT_PACE > right.bytes;
        let (side, name) = match (left.is_full, right.is_full) {
            (true, true) => break Smaller::Neither,
            (false, is_full) if is_full || !is_ahead => (&mut left, Smaller::Left),
            _ => (&mut right, Smaller::Right),
        };
        if !side.read().await? {
            break name;
        }
    };
    Ok((smaller, [left.into_rows(), right.into_rows()]))
}

/// A side with the batches that have been read of it.
struct Side {
    rest: Batches,
    /// Each with its bytes.
    batches: Vec<(RecordBatch, usize)>,
    counter: RecordBatchMemoryCounter,
    bytes: usize,
    bytes_max: usize,
    is_full: bool,
    memory: MemoryReservation,
}

impl Side {
    fn new(rows: Batches, bytes_max: usize, context: &TaskContext) -> Self {
        let memory = MemoryConsumer::new("HashJoinInput").register(context.memory_pool());
        let (batches, counter) = Default::default();
        Self { rest: rows.fuse().boxed(), batches, counter, bytes: 0, bytes_max, is_full: false, memory }
    }

    /// Reads a batch; returns whether there was one.
    async fn read(&mut self) -> Result<bool> {
        let Some(batch) = self.rest.try_next().await? else { return Ok(false) };
        let bytes = self.counter.count_batch(&batch) + ROW_BYTES * batch.num_rows();
        self.bytes += bytes;
        self.is_full = self.memory.try_grow(bytes).is_err() || self.bytes > self.bytes_max;
        self.batches.push((batch, bytes));
        Ok(true)
    }

    /// Returns all rows. Their reader counts the memory of those that it keeps.
    fn into_rows(self) -> Batches {
        let memory = self.memory;
        let read = self.batches.into_iter().map(move |(batch, bytes)| {
            memory.shrink(bytes.min(memory.size()));
            Ok(batch)
        });
        stream::iter(read).chain(self.rest).boxed()
    }
}
