//! Drops repeated keys from the side of a join that only decides whether a match exists, as that of `IN` does.
//!
//! DataFusion lists all pairs of rows with equal keys, which takes quadratic time if a key is frequent on both sides.
//! Rare repetitions cost little, so only a sample of the batches is examined until a frequent key appears.

use std::sync::Arc;

use arrow::{
    array::{BooleanArray, RecordBatch},
    buffer::BooleanBuffer,
    compute::filter_record_batch,
    datatypes::{Field, Schema},
};
use datafusion::{
    common::{JoinType, Result},
    execution::{
        TaskContext,
        memory_pool::{MemoryConsumer, MemoryReservation},
    },
    physical_expr::PhysicalExpr,
    physical_expr_common::utils::evaluate_expressions_to_arrays,
    physical_plan::{
        aggregates::{
            group_values::{GroupValues, new_group_values},
            order::GroupClustering,
        },
        joins::HashJoinExec,
    },
};
use futures::StreamExt as _;

use super::{Plan, sides::Side};
use crate::{
    resources::{Batches, memory::limit_bytes},
    rules::adapter::adapted,
};

/// A key is frequent when it has been seen so many times.
const FREQUENT: u8 = 8;
/// After a batch without a frequent key, so many batches pass unexamined.
const SKIPPED_BATCHES: usize = 31;
/// The keys of all partitions take one part in so many of the query's memory, and those of one at most so many bytes.
const MEMORY_PARTS: usize = 32;
const BYTES_MAX: usize = 16 << 20;

type Keys = Vec<Arc<dyn PhysicalExpr>>;

/// Returns the keys of one side of a join, if repetitions of them cannot change its result.
fn keys(join: &HashJoinExec, side: Side) -> Option<Keys> {
    use JoinType::{LeftAnti, LeftMark, LeftSemi, RightAnti, RightMark, RightSemi};
    let (left, right) = join.on().iter().cloned().unzip();
    match (join.join_type(), side, join.filter()) {
        (RightSemi | RightAnti | RightMark, Side::Left, None) => Some(left),
        (LeftSemi | LeftAnti | LeftMark, Side::Right, None) => Some(right),
        _ => None,
    }
}

/// Returns the rows that a join needs of one side.
pub(super) fn dropped(join: &HashJoinExec, side: Side, rows: Batches, context: &TaskContext) -> Batches {
    match keys(join, side) {
        Some(keys) => Seen::new(keys, context).filter(rows),
        None => rows,
    }
}

/// Returns a plan of the rows that a join needs of its right side.
pub(super) fn on_right(join: &HashJoinExec) -> Plan {
    let right = Arc::clone(join.right());
    let Some(keys) = keys(join, Side::Right) else { return right };
    adapted("RepeatedKeysExec", right, move |rows, context| {
        Seen::new(keys.clone(), context).filter(rows.boxed())
    })
}

/// Some of the keys that have passed.
struct Seen {
    keys: Keys,
    /// `None` before the first batch, and when they have outgrown their memory.
    values: Option<Box<dyn GroupValues>>,
    counts: Vec<u8>,
    /// The number of batches before the next one that is examined.
    skipped: usize,
    memory: MemoryReservation,
    bytes_max: usize,
}

impl Seen {
    fn new(keys: Keys, context: &TaskContext) -> Self {
        let (pool, partitions) = (context.memory_pool(), context.session_config().target_partitions());
        let memory = MemoryConsumer::new("HashJoinInput").register(pool);
        let bytes_max = (limit_bytes(pool.as_ref()) / MEMORY_PARTS / partitions).min(BYTES_MAX);
        Self { keys, values: None, counts: Vec::new(), skipped: 0, memory, bytes_max }
    }

    fn filter(mut self, rows: Batches) -> Batches {
        rows.map(move |batch| self.new_rows(batch?)).boxed()
    }

    fn new_rows(&mut self, batch: RecordBatch) -> Result<RecordBatch> {
        if let Some(skipped) = self.skipped.checked_sub(1) {
            self.skipped = skipped;
            return Ok(batch);
        }
        let (keys, mut groups) = (evaluate_expressions_to_arrays(&self.keys, &batch)?, Vec::new());
        let mut values = match self.values.take() {
            Some(values) => values,
            None => {
                self.counts.clear();
                let fields =
                    Vec::from_iter(keys.iter().map(|key| Field::new("key", key.data_type().clone(), true)));
                new_group_values(Arc::new(Schema::new(fields)), &GroupClustering::None)?
            }
        };
        values.intern(&keys, &mut groups)?;
        self.counts.resize(values.len(), 0);
        let mut has_frequent = false;
        let is_new = BooleanBuffer::from_iter(groups.into_iter().map(|group| {
            self.counts.get_mut(group).is_none_or(|count| {
                *count = count.saturating_add(1);
                has_frequent |= *count >= FREQUENT;
                *count == 1
            })
        }));
        self.skipped = if has_frequent { 0 } else { SKIPPED_BATCHES };
        self.values = Some(values).filter(|values| values.size() <= self.bytes_max);
        self.memory.resize(self.values.as_ref().map_or(0, |values| values.size()));
        Ok(filter_record_batch(&batch, &BooleanArray::new(is_new, None))?)
    }
}
