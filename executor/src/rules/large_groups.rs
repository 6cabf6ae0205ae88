//! An aggregate, or the sort of a window, whose groups do not fit into memory divides its rows into files by their keys,
//! and takes one file after the other. DataFusion would sort and merge all rows instead, which takes several times as
//! long.

use std::sync::Arc;

use datafusion::{
    common::{Result, tree_node::TreeNode as _},
    execution::{
        SendableRecordBatchStream, TaskContext,
        memory_pool::{MemoryConsumer, MemoryLimit},
    },
    physical_expr::PhysicalExpr,
    physical_expr_common::utils::evaluate_expressions_to_arrays,
    physical_plan::{
        ExecutionPlan, ExecutionPlanProperties as _, Partitioning, SpillManager,
        aggregates::{AggregateExec, AggregateMode, order::GroupClusteringMode},
        metrics::ExecutionPlanMetricsSet,
        sorts::sort::SortExec,
    },
};
use foldhash::HashSet;
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _, future::BoxFuture, stream};

use super::{
    adapter::{Finish, bypassed, over},
    buckets::{self, DIVISIONS_MAX, Division},
    large_sort, needs,
    read_ahead::ReadAhead,
};
use crate::resources::{Batches, reactor::off_the_reactor, spill};

type Plan = Arc<dyn ExecutionPlan>;
type Keys = Arc<[Arc<dyn PhysicalExpr>]>;

/// The number of rows from which the groups are estimated.
const SAMPLE_ROWS: usize = 4096;

/// The limits of one kind of operator.
#[derive(Clone, Copy)]
struct Limits {
    /// The rows that all partitions read ahead take one part in so many of the query's memory.
    memory_parts: usize,
    /// Rows are divided only if their groups have at most so many rows on average.
    group_rows_max: usize,
}

/// Larger groups are likely to fit.
const AGGREGATE: Limits = Limits { memory_parts: 3, group_rows_max: 4 };
/// A sort also holds its keys. Larger groups would not spread over the files.
const SORT: Limits = Limits { memory_parts: 6, group_rows_max: 256 };

/// Whether a plan has an operator that [`apply`] may change.
pub(crate) fn applies_to(plan: &Plan) -> Result<bool> {
    plan.exists(|node| Ok(keys(node).is_some()))
}

/// Returns a plan whose final aggregates and sorts of windows divide their rows if necessary.
pub(crate) fn apply(plan: Plan) -> Result<Plan> {
    needs::transform(plan, |plan, needs| {
        let (Some((keys, limits)), [input]) = (keys(plan), &plan.children()[..]) else { return Ok(None) };
        if needs.order && plan.output_ordering().is_some() {
            return Ok(None);
        }
        let (operator, schema) = (Arc::clone(plan), input.schema());
        let divide = move |rows: SendableRecordBatchStream, context: &Arc<TaskContext>, finish| {
            let files = spill::files(Arc::clone(&schema), &ExecutionPlanMetricsSet::new(), context);
            let (operator, keys, context) = (Arc::clone(&operator), Arc::clone(&keys), Arc::clone(context));
            stream::once(
                Partition { operator, keys, limits, files, context }.other_rows(rows.boxed(), finish),
            )
            .try_flatten()
            .boxed()
        };
        bypassed(["LargeGroupsExec", "LargeGroupsResultExec"], (plan, input), divide).map(Some)
    })
}

/// Returns the keys by which the rows of an operator can be divided.
fn keys(plan: &Plan) -> Option<(Keys, Limits)> {
    if let (Some(sort), Partitioning::Hash(keys, _)) =
        (plan.downcast_ref::<SortExec>(), plan.output_partitioning())
    {
        return sort.fetch().is_none().then(|| (keys[..].into(), SORT));
    }
    let aggregate = plan.downcast_ref::<AggregateExec>()?;
    let is_suitable = matches!(aggregate.mode(), AggregateMode::Final | AggregateMode::FinalPartitioned)
        && !aggregate.group_expr().is_empty()
        && aggregate.limit_options().is_none()
        && *aggregate.group_clustering_mode() == GroupClusteringMode::None
        && plan.output_ordering().is_none();
    is_suitable.then(|| (aggregate.group_expr().input_exprs().into(), AGGREGATE))
}

/// The work of one partition.
#[derive(Clone)]
struct Partition {
    operator: Plan,
    keys: Keys,
    limits: Limits,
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
        let bytes_max = limit / self.limits.memory_parts / self.context.session_config().target_partitions();
        let memory = MemoryConsumer::new("LargeGroups").with_can_spill(true).register(pool);
        let ahead = ReadAhead::new(rows, bytes_max, memory).fill().await?;
        let are_too_many = ahead.is_full && off_the_reactor(|| self.has_small_groups(&ahead))?;
        Ok((are_too_many, ahead.into_rows()))
    }

    fn has_small_groups(&self, ahead: &ReadAhead) -> Result<bool> {
        let rows: usize = ahead.batches().map(|batch| batch.num_rows()).sum();
        let (step, mut sample) = ((rows / SAMPLE_ROWS).next_power_of_two(), HashSet::default());
        for batch in ahead.batches() {
            // No division uses this seed, so the sample is even within a file.
            let keys = evaluate_expressions_to_arrays(&*self.keys, batch)?;
            let hashes = buckets::hashes(&keys, batch.num_rows(), DIVISIONS_MAX)?;
            sample.extend(hashes.into_iter().filter(|hash| *hash as usize & (step - 1) == 0));
        }
        Ok(sample.len() * step * self.limits.group_rows_max >= rows)
    }

    /// Returns the groups of rows that have been divided so many times before.
    fn divided(self, rows: Batches, divisions: u64) -> BoxFuture<'static, Result<Batches>> {
        async move {
            let division = Division { keys: &self.keys, seed: divisions, sets_nulls_apart: false };
            let files = buckets::divide(rows, division, self.files.clone(), &self.context).await?;
            Ok(stream::iter(files)
                .then(move |file| self.clone().groups(file.into_rows(), divisions + 1))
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
            let plan = large_sort::apply(over(&self.operator, rows)?)?;
            Ok(plan.execute(0, self.context)?.boxed())
        }
    }
}
