//! Makes joins that compare each row with thousands of others stop when they should.
//!
//! Operators yield when they read rows, and such a join does the work of a thousand rows for each row that it reads.
//! Without further yields, other tasks of the thread wait for the join, even the one that cancels the query.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use arrow::{array::RecordBatch, datatypes::Schema};
use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        tree_node::{Transformed, TransformedResult, TreeNode},
    },
    physical_optimizer::PhysicalOptimizerRule,
    physical_plan::{
        ExecutionPlan,
        coop::CooperativeExec,
        execution_plan::{ChildrenPropertiesMode, ReplaceChildrenOptions},
        joins::{CrossJoinExec, HashJoinExec, NestedLoopJoinExec},
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::adapter::{AdapterExec, adapted};
use crate::{resources::Batches, scan::narrowing::with_input};

const PACED: &str = "PacedExec";

/// The time that a hash join should take for the rows that it gets at once.
const SLICE_TIME: Duration = Duration::from_millis(50);
const SLICE_ROWS_MIN: usize = 16;

/// Lets joins of all rows yield after each batch, and hash joins with a further condition between their probe rows.
#[derive(Debug, Default)]
pub(crate) struct YieldingRule;

impl PhysicalOptimizerRule for YieldingRule {
    fn optimize(&self, plan: Arc<dyn ExecutionPlan>, _: &ConfigOptions) -> Result<Arc<dyn ExecutionPlan>> {
        plan.transform_up(|plan| {
            if plan.is::<CrossJoinExec>() || plan.is::<NestedLoopJoinExec>() {
                return Ok(Transformed::yes(Arc::new(CooperativeExec::new(plan)) as Arc<dyn ExecutionPlan>));
            }
            // If the condition rejects most pairs, the join has no batch to yield after.
            let Some(join) = plan.downcast_ref::<HashJoinExec>().filter(|join| join.filter().is_some())
            else {
                return Ok(Transformed::no(plan));
            };
            let inputs = vec![Arc::clone(join.left()), paced(Arc::clone(join.right()))];
            let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute);
            plan.replace_children(inputs, options).map(Transformed::yes)
        })
        .data()
    }

    fn name(&self) -> &str {
        "Yielding"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

pub(super) fn paced(input: Arc<dyn ExecutionPlan>) -> Arc<dyn ExecutionPlan> {
    adapted(PACED, input, |rows, _| in_slices(rows.boxed()))
}

/// Returns a probe side without its pacing, for a join that chooses its sides when it runs.
pub(super) fn unpaced(probe: &Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    match probe.children().as_slice() {
        [input] if probe.name() == PACED => Ok(Arc::clone(input)),
        [input] if probe.is::<AdapterExec>() => with_input(probe, unpaced(input)?),
        _ => Ok(Arc::clone(probe)),
    }
}

/// Passes rows on in slices that their reader finishes quickly, and yields between them.
pub(super) fn in_slices(input: Batches) -> Batches {
    let rest = RecordBatch::new_empty(Arc::new(Schema::empty()));
    let slices = Slices { input, rest, rows_max: SLICE_ROWS_MIN, given_at: Instant::now() };
    stream::try_unfold(slices, Slices::next).boxed()
}

/// The slices of one partition.
struct Slices {
    input: Batches,
    rest: RecordBatch,
    rows_max: usize,
    given_at: Instant,
}

impl Slices {
    async fn next(mut self) -> Result<Option<(RecordBatch, Self)>> {
        let taken = self.given_at.elapsed();
        if taken > SLICE_TIME {
            self.rows_max = (self.rows_max / 4).max(SLICE_ROWS_MIN);
        }
        if taken > SLICE_TIME / 8 {
            tokio::task::yield_now().await;
        } else if self.rest.num_rows() > 0 {
            self.rows_max *= 4;
        }
        while self.rest.num_rows() == 0 {
            let Some(batch) = self.input.try_next().await? else { return Ok(None) };
            self.rest = batch;
        }
        let rows = self.rows_max.min(self.rest.num_rows());
        let slice = self.rest.slice(0, rows);
        self.rest = self.rest.slice(rows, self.rest.num_rows() - rows);
        self.given_at = Instant::now();
        Ok(Some((slice, self)))
    }
}
