//! Finds the side of a join that fits into memory, by reading both.

use datafusion::{
    common::Result,
    execution::{
        TaskContext,
        memory_pool::{MemoryConsumer, MemoryLimit},
    },
};

use super::Reading;
use crate::rules::{adapter::Batches, read_ahead::ReadAhead};

/// The most bytes of the left side that are read before the right side begins, whose scan may use the names of a small one.
const HEAD_START_BYTES: usize = 16 << 20;
/// The left side is the smaller one by the planner's estimate, and is read so many times as fast.
const LEFT_PACE: usize = 4;
/// The left sides of all partitions take one part in so many of the query's memory, and the right sides half of that.
const MEMORY_PARTS: usize = 3;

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
    reading: Reading,
    context: &TaskContext,
) -> Result<(Smaller, [Batches; 2])> {
    let bytes_max = match context.memory_pool().memory_limit() {
        MemoryLimit::Finite(bytes) => bytes / MEMORY_PARTS / context.session_config().target_partitions(),
        _ => usize::MAX,
    };
    let side = |rows, bytes_max| {
        ReadAhead::new(rows, bytes_max, MemoryConsumer::new("HashJoinInput").register(context.memory_pool()))
    };
    let (mut left, mut right) = (side(left, bytes_max), side(right, bytes_max / 2));
    // An aggregate or a sort below the right side may need most of the memory for its first rows.
    let head_start = HEAD_START_BYTES.min(bytes_max / 8);
    let smaller = loop {
        let is_ahead = left.bytes.saturating_sub(head_start) / LEFT_PACE > right.bytes;
        let (side, name) = match (left.is_full, right.is_full || reading == Reading::LeftFirst) {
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
