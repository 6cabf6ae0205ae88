//! An aggregate whose groups do not fit into memory divides its rows into files by their keys, and aggregates one file
//! after the other. DataFusion would sort and merge the groups instead, which takes several times as long.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    execution::{
        SendableRecordBatchStream, TaskContext,
        memory_pool::{MemoryConsumer, MemoryLimit},
    },
    physical_expr::PhysicalExpr,
    physical_plan::{
        ExecutionPlan, ExecutionPlanProperties as _, SpillManager,
        aggregates::{AggregateExec, AggregateMode, order::GroupClusteringMode},
        metrics::ExecutionPlanMetricsSet,
    },
};
use foldhash::HashSet;
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _, future::BoxFuture, stream};

use super::{
    adapter::{Batches, Finish, bypassed, run_on},
    buckets::{self, DIVISIONS_MAX},
    read_ahead::ReadAhead,
};
use crate::resources::{reactor::off_the_reactor, spill};

type Plan = Arc<dyn ExecutionPlan>;

/// The rows that all partitions read ahead take one part in so many of the query's memory.
const MEMORY_PARTS: usize = 3;
/// Rows are divided only if their groups have at most so many rows on average. Larger groups are likely to fit.
const GROUP_ROWS_MAX: usize = 4;
/// The number of rows from which the groups are estimated.
const SAMPLE_ROWS: usize = 4096;

/// Whether a plan has an aggregate that [`apply`] would change.
pub(crate) fn applies_to(plan: &Plan) -> Result<bool> {
    plan.exists(|node| Ok(node.downcast_ref().is_some_and(is_suitable)))
}

/// Returns a plan whose final aggregates divide their rows if necessary.
pub(crate) fn apply(plan: Plan) -> Result<Plan> {
    plan.transform_up(|plan| {
        let Some(aggregate) = plan.downcast_ref::<AggregateExec>().filter(|own| is_suitable(own)) else {
            return Ok(Transformed::no(plan));
        };
        let (operator, input) = (Arc::clone(&plan), aggregate.input());
        let keys: Arc<[_]> = aggregate.group_expr().input_exprs().into();
        let schema = input.schema();
        let divide = move |rows: SendableRecordBatchStream, context: &Arc<TaskContext>, finish| {
            let files = spill::files(Arc::clone(&schema), &ExecutionPlanMetricsSet::new(), context);
            let (aggregate, keys, context) = (Arc::clone(&operator), Arc::clone(&keys), Arc::clone(context));
            stream::once(Partition { aggregate, keys, files, context }.other_rows(rows.boxed(), finish))
                .try_flatten()
                .boxed()
        };
        bypassed(["LargeGroupsExec", "LargeGroupsResultExec"], (&plan, input), divide).map(Transformed::yes)
    })
    .data()
}

fn is_suitable(aggregate: &AggregateExec) -> bool {
    matches!(aggregate.mode(), AggregateMode::Final | AggregateMode::FinalPartitioned)
        && !aggregate.group_expr().is_empty()
        && aggregate.limit_options().is_none()
        && *aggregate.group_clustering_mode() == GroupClusteringMode::None
        && (aggregate as &dyn ExecutionPlan).output_ordering().is_none()
}

/// The work of one partition.
#[derive(Clone)]
struct Partition {
    aggregate: Plan,
    keys: Arc<[Arc<dyn PhysicalExpr>]>,
    files: SpillManager,
    context: Arc<TaskContext>,
}

impl Partition {
    /// Passes all groups to `finish` and returns no rows, or else returns all rows.
    async fn other_rows(self, rows: Batches, finish: Finish) -> Result<Batches> {
        let (are_too_many, rows) = self.measure(rows).await?;
        if !are_too_many {
            return Ok(rows);
        }
        finish(self.divided(rows, 0).await?);
        Ok(stream::empty().boxed())
    }

    /// Returns whether the rows have too many groups for the memory, and all rows.
    async fn measure(&self, rows: Batches) -> Result<(bool, Batches)> {
        let pool = self.context.memory_pool();
        let MemoryLimit::Finite(limit) = pool.memory_limit() else { return Ok((false, rows)) };
        let bytes_max = limit / MEMORY_PARTS / self.context.session_config().target_partitions();
        let memory = MemoryConsumer::new("LargeGroups").with_can_spill(true).register(pool);
        let mut ahead = ReadAhead::new(rows, bytes_max, memory);
        while !ahead.is_full && ahead.read().await? {}
        let are_too_many = ahead.is_full && off_the_reactor(|| self.has_small_groups(&ahead))?;
        Ok((are_too_many, ahead.into_rows()))
    }

    fn has_small_groups(&self, ahead: &ReadAhead) -> Result<bool> {
        let rows: usize = ahead.batches().map(|batch| batch.num_rows()).sum();
        let (step, mut sample) = ((rows / SAMPLE_ROWS).next_power_of_two(), HashSet::default());
        for batch in ahead.batches() {
            // No division uses this seed, so the sample is even within a file.
            let hashes = buckets::hashes(batch, &self.keys, DIVISIONS_MAX)?;
            sample.extend(hashes.into_iter().filter(|hash| *hash as usize & (step - 1) == 0));
        }
        Ok(sample.len() * step * GROUP_ROWS_MAX >= rows)
    }

    /// Returns the groups of rows that have been divided so many times before.
    fn divided(self, rows: Batches, divisions: u64) -> BoxFuture<'static, Result<Batches>> {
        async move {
            let files = buckets::divide(rows, (&self.keys, divisions), self.files.clone()).await?;
            Ok(stream::iter(files)
                .then(move |rows| self.clone().groups(rows, divisions + 1))
                .try_flatten()
                .boxed())
        }
        .boxed()
    }

    async fn groups(self, rows: Batches, divisions: u64) -> Result<Batches> {
        let (are_too_many, rows) =
            if divisions < DIVISIONS_MAX { self.measure(rows).await? } else { (false, rows) };
        if are_too_many {
            self.divided(rows, divisions).await
        } else {
            run_on(&self.aggregate, rows, self.context)
        }
    }
}
