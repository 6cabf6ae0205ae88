//! Finds the side of a join that fits into memory, by reading both.

use datafusion::{
    common::Result,
    execution::{TaskContext, memory_pool::MemoryConsumer},
};

use super::Reading;
use crate::{
    resources::{Batches, memory::limit_bytes},
    rules::read_ahead::ReadAhead,
};

/// The most bytes of the left side that are read before the right side begins, whose scan may use the names of a small one.
const HEAD_START_BYTES: usize = 16 << 20;
/// The left side is the smaller one by the planner's estimate, and is read so many times as fast.
const LEFT_PACE: usize = 4;
/// The left sides of all partitions take one part in so many of the query's memory, and the right sides half of that.
const MEMORY_PARTS: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Left,
    Right,
}

/// The memory that a side may take: that of one partition, or that of all.
#[derive(Clone, Copy)]
pub(super) enum Share {
    Partition,
    All,
}

impl Share {
    fn bytes(self, context: &TaskContext) -> usize {
        let all = limit_bytes(context.memory_pool().as_ref()) / MEMORY_PARTS;
        match self {
            Self::Partition => all / context.session_config().target_partitions(),
            Self::All => all,
        }
    }
}

fn side(rows: Batches, bytes_max: usize, context: &TaskContext) -> ReadAhead {
    ReadAhead::new(rows, bytes_max, MemoryConsumer::new("HashJoinInput").register(context.memory_pool()))
}

/// Reads as many rows as fit into a share of the memory.
pub(super) async fn read_some(rows: Batches, context: &TaskContext, share: Share) -> Result<ReadAhead> {
    side(rows, share.bytes(context), context).fill().await
}

/// Returns whether the left side fits into a share of the memory, and all its rows.
pub(super) async fn read_left(rows: Batches, context: &TaskContext, share: Share) -> Result<(bool, Batches)> {
    let left = read_some(rows, context, share).await?;
    Ok((!left.is_full, left.into_rows()))
}

/// Reads until a side has ended, or both are too large. Returns the side that fits, and all rows of both.
pub(super) async fn measure(
    [left, right]: [Batches; 2],
    reading: Reading,
    context: &TaskContext,
) -> Result<(Option<Side>, [Batches; 2])> {
    let bytes_max = Share::Partition.bytes(context);
    let (mut left, mut right) = (side(left, bytes_max, context), side(right, bytes_max / 2, context));
    // An aggregate or a sort below the right side may need most of the memory for its first rows.
    let head_start = HEAD_START_BYTES.min(bytes_max / 8);
    let smaller = loop {
        let is_ahead = left.bytes.saturating_sub(head_start) / LEFT_PACE > right.bytes;
        let (side, name) = match (left.is_full, right.is_full || reading == Reading::LeftFirst) {
            (true, true) => break None,
            (false, is_full) if is_full || !is_ahead => (&mut left, Side::Left),
            _ => (&mut right, Side::Right),
        };
        if !side.read().await? {
            break Some(name);
        }
    };
    Ok((smaller, [left.into_rows(), right.into_rows()]))
}
