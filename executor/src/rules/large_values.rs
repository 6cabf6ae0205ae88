//! Bounds the bytes of batches in which a join, a window or UNNEST repeats a large value, such as a long read, or in
//! which a sort merges such values.
//!
//! DataFusion limits a batch by its rows. So the inputs of these operators are measured. If a batch full of one row would
//! not fit the memory of the query, the query starts again with fewer rows in a batch, unless it has returned some.

mod pieces;
mod windows;

use std::sync::{Arc, OnceLock};

use arrow::{array::RecordBatch, datatypes::DataType};
use datafusion::{
    common::{
        Result, resources_err,
        tree_node::{Transformed, TreeNode as _},
    },
    execution::{SendableRecordBatchStream, TaskContext},
    physical_plan::{
        ExecutionPlan,
        filter::FilterExec,
        joins::{CrossJoinExec, HashJoinExec, NestedLoopJoinExec, SortMergeJoinExec},
        sorts::sort::SortExec,
        stream::RecordBatchStreamAdapter,
        unnest::UnnestExec,
    },
};
use futures::{StreamExt as _, TryStreamExt as _, future::BoxFuture, stream};

use super::adapter::adapted;
use crate::{IntervalJoinExec, QueryOptions, resources::row_bytes::largest_row, scan::narrowing::with_input};

type Plan = Arc<dyn ExecutionPlan>;

/// The memory that counts for a query with more, or without a limit: Arrow's offsets end there.
const MEMORY_MAX: usize = 2 << 30;

/// The bounds of one run.
#[derive(Debug)]
pub(crate) struct Bounds {
    batch_rows: usize,
    /// The bytes that a batch of repeated values should have.
    batch_bytes: usize,
    /// The bytes of a row that makes the query start again.
    row_bytes_max: usize,
    /// The rows of a batch in the next run; `None` once this run has returned its first batch.
    restart: OnceLock<Option<usize>>,
}

impl Bounds {
    pub(crate) fn from_context(context: &TaskContext) -> Arc<Self> {
        let config = context.session_config();
        let memory = usize::try_from(QueryOptions::from_config(config.options()).max_memory.0).ok();
        let memory = memory.filter(|bytes| (1..MEMORY_MAX).contains(bytes)).unwrap_or(MEMORY_MAX);
        Arc::new(Self {
            batch_rows: config.batch_size(),
            batch_bytes: memory / 16 / config.target_partitions().max(2),
            row_bytes_max: memory / 4 / config.batch_size(),
            restart: OnceLock::new(),
        })
    }

    /// Returns a plan that obeys the bounds.
    pub(crate) fn apply(self: &Arc<Self>, plan: Plan) -> Result<Transformed<Plan>> {
        plan.transform_up(|node| {
            // A filter would join the small batches of UNNEST again.
            if let Some(filter) = node.downcast_ref::<FilterExec>()
                && !repeated_columns(&node, &[]).is_empty()
                && node.exists(|below| Ok(below.is::<UnnestExec>()))?
            {
                return Ok(Transformed::yes(Arc::new(filter.with_batch_size(1)?) as _));
            }
            if let Some(input) = windows::bounded_input(self, &node) {
                return node.map_children(|_| Ok(Transformed::yes(Arc::clone(&input))));
            }
            if let Some(sort) = node.downcast_ref::<SortExec>().filter(|sort| sort.fetch().is_none())
                && let columns @ [_, ..] = &repeated_columns(sort.input(), &[])[..]
            {
                let input = self.measured(Arc::clone(sort.input()), columns.to_vec(), Vec::new(), true);
                return with_input(&node, input).map(Transformed::yes);
            }
            let lists: Vec<_> = match node.downcast_ref::<UnnestExec>() {
                Some(unnest) => {
                    unnest.list_column_indices().iter().map(|list| list.index_in_input_schema).collect()
                }
                None if is_join(&node) => Vec::new(),
                None => return Ok(Transformed::no(node)),
            };
            // Such a join repeats a row of one side for a whole batch of the other.
            let is_cross = node.is::<CrossJoinExec>() || node.is::<NestedLoopJoinExec>();
            let mut sides = 0..;
            node.map_children(|input| {
                // The join holds all of its first side, and would count each piece with the buffers of the whole batch.
                let is_held = is_cross && sides.next() == Some(0);
                let columns = repeated_columns(&input, &lists);
                if columns.is_empty() && (is_held || !is_cross) {
                    return Ok(Transformed::no(input));
                }
                Ok(Transformed::yes(self.measured(input, columns, lists.clone(), is_held)))
            })
        })
    }

    /// Checks the rows of some `columns`, and cuts the batches unless they stay whole.
    fn measured(
        self: &Arc<Self>,
        input: Plan,
        columns: Vec<usize>,
        lists: Vec<usize>,
        stay_whole: bool,
    ) -> Plan {
        let bounds = Arc::clone(self);
        let split = move |batch: Result<RecordBatch>| -> Result<_> {
            let batch = batch?;
            let repeated = batch.project(&columns)?;
            bounds.check(&repeated)?;
            Ok(match stay_whole {
                true => stream::iter([Ok(batch)]).left_stream(),
                false => stream::iter(pieces::Pieces::new(batch, repeated, &lists, &bounds)).right_stream(),
            })
        };
        adapted("BatchBytesExec", input, move |rows, _| rows.map(split.clone()).try_flatten().boxed())
    }

    fn check(&self, repeated: &RecordBatch) -> Result<()> {
        if self.restart.get() == Some(&None) {
            return Ok(());
        }
        let largest = largest_row(repeated.columns(), 0..repeated.num_rows(), self.row_bytes_max);
        largest.map_or(Ok(()), |largest| self.admit_row(largest))
    }

    /// Fails if the query starts again, because a batch full of a row of so many bytes would be too large.
    fn admit_row(&self, largest: usize) -> Result<()> {
        if largest <= self.row_bytes_max || self.batch_rows == 1 {
            return Ok(());
        }
        match self.restart.get_or_init(|| Some((self.batch_bytes / largest).max(1))) {
            Some(_) => resources_err!("a row of {largest} bytes needs smaller batches"),
            None => Ok(()),
        }
    }

    /// Returns the rows of a batch in the next run; if there is none yet, this run is the last.
    pub(crate) fn settle(&self) -> Option<usize> {
        *self.restart.get_or_init(|| None)
    }

    /// Returns the rows of a run, or those of the run that `again` starts with so many rows in a batch.
    pub(crate) fn or_again(
        self: Arc<Self>,
        mut rows: SendableRecordBatchStream,
        again: impl FnOnce(usize) -> BoxFuture<'static, Result<SendableRecordBatchStream>> + Send + 'static,
    ) -> SendableRecordBatchStream {
        let schema = rows.schema();
        let chosen = async move {
            let first = rows.next().await;
            match (self.settle(), first) {
                (Some(batch_rows), _) => {
                    drop(rows);
                    again(batch_rows).await.map(|rows| rows.boxed())
                }
                (None, Some(first)) => Ok(stream::iter([first]).chain(rows).boxed()),
                (None, None) => Ok(stream::empty().boxed()),
            }
        };
        Box::pin(RecordBatchStreamAdapter::new(schema, stream::once(chosen).try_flatten()))
    }
}

fn is_join(node: &Plan) -> bool {
    node.is::<HashJoinExec>()
        || node.is::<IntervalJoinExec>()
        || node.is::<CrossJoinExec>()
        || node.is::<NestedLoopJoinExec>()
        || node.is::<SortMergeJoinExec>()
}

/// Returns the columns, besides some lists, whose values have any size and are copied for each repetition.
fn repeated_columns(plan: &Plan, lists: &[usize]) -> Vec<usize> {
    let schema = plan.schema();
    (0..schema.fields().len())
        .filter(|index| !lists.contains(index) && !is_small(schema.field(*index).data_type()))
        .collect()
}

fn is_small(known: &DataType) -> bool {
    known.is_primitive() || matches!(known, DataType::Null | DataType::Boolean | DataType::Dictionary(..))
}
