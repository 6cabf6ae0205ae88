//! A join on equal keys whose sides may both be large. Estimates of their sizes are often far off, so each partition
//! reads until it knows which side to hold in memory. If neither fits, it divides both into files by their keys.

mod sides;

use std::{fmt, sync::Arc};

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _, TreeNodeRecursion},
    },
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::PhysicalExpr,
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, ExecutionPlanProperties as _, PlanProperties,
        joins::{HashJoinExec, PartitionMode},
        metrics::{ExecutionPlanMetricsSet, MetricsSet},
        stream::RecordBatchStreamAdapter,
    },
};
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _, future::BoxFuture, stream};
use parking_lot::Mutex;

use self::sides::Smaller;
use super::{
    adapter::Batches,
    buckets::{self, DIVISIONS_MAX},
    yielding::{in_slices, unpaced},
};
use crate::resources::{begun::Begun, spill};

type Plan = Arc<dyn ExecutionPlan>;

/// The order in which a partition may read its sides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
    Both,
    /// All of the left side first. A connection to another node waits for all of its partitions, so one of them must
    /// not read the left side while another reads the right.
    LeftFirst,
}

/// Returns a plan whose hash joins choose their side, where each partition is joined alone and in any order.
pub(crate) fn apply(plan: Plan, reading: Reading) -> Result<Plan> {
    let is_free = |plan: &Plan, join: &HashJoinExec| {
        let is_alone = *join.partition_mode() == PartitionMode::Partitioned
            || plan.output_partitioning().partition_count() == 1;
        is_alone && !join.null_aware && plan.fetch().is_none() && plan.output_ordering().is_none()
    };
    plan.transform_up(|plan| match plan.downcast_ref::<HashJoinExec>().filter(|join| is_free(&plan, join)) {
        Some(join) => {
            let inputs = vec![Arc::clone(join.left()), unpaced(join.right())?];
            let join = Arc::new(join.builder().with_new_children(inputs)?.build()?);
            Ok(Transformed::yes(Arc::new(LargeJoinExec { join, reading, metrics: Arc::default() }) as Plan))
        }
        None => Ok(Transformed::no(plan)),
    })
    .data()
}

/// The operator. It shows as the hash join that it runs.
#[derive(Debug)]
struct LargeJoinExec {
    join: Arc<HashJoinExec>,
    reading: Reading,
    metrics: Arc<Metrics>,
}

#[derive(Debug, Default)]
struct Metrics {
    files: ExecutionPlanMetricsSet,
    /// Those of the hash joins that have begun.
    joins: Mutex<MetricsSet>,
}

/// The work of one partition.
#[derive(Clone)]
struct Partition {
    join: Arc<HashJoinExec>,
    context: Arc<TaskContext>,
    metrics: Arc<Metrics>,
}

impl Partition {
    /// Joins the rows of the left and the right side, which have been divided so many times.
    fn joined(
        self,
        sides: [Batches; 2],
        reading: Reading,
        divisions: u64,
    ) -> BoxFuture<'static, Result<Batches>> {
        async move {
            let (smaller, sides) = sides::measure(sides, reading, &self.context).await?;
            match smaller {
                Smaller::Neither if divisions < DIVISIONS_MAX => self.divided(sides, divisions).await,
                _ => self.hash_join(sides, smaller == Smaller::Right),
            }
        }
        .boxed()
    }

    /// Writes both sides to files, and joins one pair of these after the other.
    async fn divided(self, [left, right]: [Batches; 2], divisions: u64) -> Result<Batches> {
        let (left_keys, right_keys): (Vec<_>, Vec<_>) = self.join.on().iter().cloned().unzip();
        let files = |side: &Plan| spill::files(side.schema(), &self.metrics.files, &self.context);
        let left =
            buckets::divide(left, (&left_keys, divisions), files(self.join.left()), &self.context).await?;
        let right =
            buckets::divide(right, (&right_keys, divisions), files(self.join.right()), &self.context).await?;
        let joined =
            move |pair: (Batches, Batches)| self.clone().joined(pair.into(), Reading::Both, divisions + 1);
        Ok(stream::iter(left.into_iter().zip(right)).then(joined).try_flatten().boxed())
    }

    /// Joins in memory.
    fn hash_join(&self, [mut left, mut right]: [Batches; 2], holds_right: bool) -> Result<Batches> {
        if self.join.filter().is_some() {
            let probe = if holds_right { &mut left } else { &mut right };
            *probe = in_slices(std::mem::replace(probe, stream::empty().boxed()));
        }
        let inputs = vec![
            Begun::plan(left, self.join.left().schema())?,
            Begun::plan(right, self.join.right().schema())?,
        ];
        let mode = PartitionMode::Partitioned;
        let join = self.join.builder().reset_state().with_partition_mode(mode);
        let join = join.with_new_children(inputs)?.recompute_properties().build()?;
        let plan = if holds_right { join.swap_inputs(mode)? } else { Arc::new(join) };
        let rows = plan.execute(0, Arc::clone(&self.context))?;
        plan.apply(|node| {
            let own = node.metrics().filter(|_| node.is::<HashJoinExec>()).unwrap_or_default();
            own.iter().for_each(|metric| self.metrics.joins.lock().push(Arc::clone(metric)));
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(rows.boxed())
    }
}

impl DisplayAs for LargeJoinExec {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.join.fmt_as(format, f)
    }
}

impl ExecutionPlan for LargeJoinExec {
    fn name(&self) -> &str {
        self.join.name()
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.join.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        self.join.children()
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        self.join.apply_expressions(f)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        let join = Arc::new(self.join.builder().with_new_children(children)?.build()?);
        Ok(Arc::new(Self { join, reading: self.reading, metrics: Arc::default() }))
    }

    fn execute(&self, number: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let side = |input: &Plan| input.execute(number, Arc::clone(&context)).map(|rows| rows.boxed());
        let sides = [side(self.join.left())?, side(self.join.right())?];
        let (join, metrics) = (Arc::clone(&self.join), Arc::clone(&self.metrics));
        let rows = Partition { join, context, metrics }.joined(sides, self.reading, 0);
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), stream::once(rows).try_flatten())))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        let mut all = self.metrics.files.clone_inner();
        self.metrics.joins.lock().iter().for_each(|metric| all.push(Arc::clone(metric)));
        Some(all)
    }
}
