//! Joins that do not rely on the planner's estimates of their sides, which are often far off. Each reads until it knows
//! whether a side fits into memory, and spills if none does.

mod partition;
mod repeats;
mod sides;

use std::{
    fmt,
    sync::{Arc, OnceLock},
};

use datafusion::{
    common::{
        DataFusionError, JoinType, Result,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _, TreeNodeRecursion},
    },
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::PhysicalExpr,
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, ExecutionPlanProperties as _, PlanProperties,
        execute_stream,
        execution_plan::{ChildrenPropertiesMode, ReplaceChildrenOptions},
        joins::{CrossJoinExec, HashJoinExec, NestedLoopJoinExec, PartitionMode},
        limit::LimitStream,
        metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet},
        sorts::sort::SortExec,
        stream::RecordBatchStreamAdapter,
    },
};
use futures::{
    FutureExt as _, StreamExt as _, TryStreamExt as _,
    future::{BoxFuture, Shared},
    stream,
};

use self::{
    partition::{Metrics, Partition},
    sides::Side,
};
use super::{
    large_sort,
    needs::Needs,
    yielding::{paced, unpaced},
};
use crate::{
    resources::{Batches, begun::Begun},
    sort::Sort,
};

type Plan = Arc<dyn ExecutionPlan>;
type SharedPlan = Shared<BoxFuture<'static, Result<Plan, Arc<DataFusionError>>>>;

/// The order in which a partition may read its sides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
    Both,
    /// All of the left side first. A connection to another node waits for all of its partitions, so one of them must
    /// not read the left side while another reads the right.
    LeftFirst,
}

/// Returns a plan whose hash joins and cross joins can spill.
pub(crate) fn apply(plan: Plan, reading: Reading) -> Result<Plan> {
    plan.transform_up(|plan| match plan.children()[..] {
        [left, right] if plan.is::<HashJoinExec>() || plan.is::<CrossJoinExec>() => {
            let inputs = [Arc::clone(left), unpaced(right)?];
            Ok(Transformed::yes(LargeJoinExec::plan(&plan, inputs.into(), reading)?))
        }
        _ => Ok(Transformed::no(plan)),
    })
    .data()
}

/// The operator. It shows as the join that it runs.
#[derive(derive_more::Debug)]
#[debug("LargeJoinExec({:?})", join.plan)]
struct LargeJoinExec {
    join: Join,
    /// The plan of all partitions, if these share their left side.
    shared: OnceLock<SharedPlan>,
}

#[derive(Clone)]
struct Join {
    /// The join as it was planned.
    plan: Plan,
    reading: Reading,
    metrics: Arc<Metrics>,
}

impl LargeJoinExec {
    fn plan(join: &Plan, inputs: Vec<Plan>, reading: Reading) -> Result<Plan> {
        let join = Join { plan: with_inputs(join, inputs)?, reading, metrics: Arc::default() };
        Ok(Arc::new(Self { join, shared: OnceLock::new() }))
    }

    /// Returns the rows of a partition that joins the same partition of both sides.
    fn alone(&self, join: &HashJoinExec, number: usize, context: Arc<TaskContext>) -> Result<Batches> {
        let side = |input: &Plan| input.execute(number, Arc::clone(&context)).map(|rows| rows.boxed());
        let (left, right) = (side(join.left())?, side(join.right())?);
        let partition = Partition::new(join.builder().build()?, context, Arc::clone(&self.join.metrics));
        let (own, schema) = (self.join.clone(), self.schema());
        let rows = async move {
            let Some(order) = own.plan.output_ordering() else {
                return partition.joined([left, right], own.reading).await;
            };
            let (fits, left) = sides::read_left(left, &partition.context, sides::Share::Partition).await?;
            if fits {
                return partition.hash_join(partition.without_repeats([left, right]), Side::Left);
            }
            let context = Arc::clone(&partition.context);
            let rows = partition.without_fetch()?.joined([left, right], own.reading).await?;
            Ok(Sort::by(order.clone()).of(rows, schema, context))
        };
        Ok(stream::once(rows).try_flatten().boxed())
    }

    /// Returns the rows of a partition that joins all of the left side.
    fn with_all_of_left(&self, number: usize, context: Arc<TaskContext>) -> Batches {
        let planned = || {
            let plan = self.join.clone().of_all_partitions(Arc::clone(&context));
            plan.map(|plan| plan.map_err(Arc::new)).boxed().shared()
        };
        let plan = self.shared.get_or_init(planned).clone();
        let rows = async move { plan.await.map_err(DataFusionError::Shared)?.execute(number, context) };
        stream::once(rows).try_flatten().boxed()
    }
}

impl Join {
    /// Reads the left side as far as it fits, and returns a plan with the partitions and the order of the join.
    async fn of_all_partitions(self, context: Arc<TaskContext>) -> Result<Plan> {
        let [left, right] = self.plan.children()[..] else {
            return datafusion::common::internal_err!("a join has two inputs");
        };
        let rows = execute_stream(Arc::clone(left), Arc::clone(&context))?.boxed();
        let (fits, rows) = sides::read_left(rows, &context, sides::Share::All).await?;
        let (schema, right) = (left.schema(), Arc::clone(right));
        let join = match (self.plan.downcast_ref::<HashJoinExec>(), fits) {
            (Some(join), false) => join.builder().with_fetch(None).build()?,
            (join, true) => {
                let (rows, right) = match join {
                    Some(join) if join.filter().is_some() => (rows, paced(right)),
                    Some(join) => {
                        (repeats::dropped(join, Side::Left, rows, &context), repeats::on_right(join))
                    }
                    None => (rows, right),
                };
                return with_inputs(&self.plan, vec![Begun::plan(rows, schema)?, right]);
            }
            (None, false) => {
                let left = Begun::plan(rows, schema)?;
                return Ok(Arc::new(NestedLoopJoinExec::try_new(left, right, None, &JoinType::Inner, None)?));
            }
        };
        let sides = [rows, execute_stream(right, Arc::clone(&context))?.boxed()];
        let rows = Partition::new(join, context, self.metrics).on_all_cores().joined(sides, self.reading);
        let rows = Begun::plan(stream::once(rows).try_flatten().boxed(), self.plan.schema())?;
        let rows = Needs::ALL.partitioned_like(&self.plan, rows)?;
        let Some(order) = self.plan.output_ordering() else { return Ok(rows) };
        large_sort::apply(Arc::new(SortExec::new(order.clone(), rows).with_preserve_partitioning(true)))
    }
}

/// Returns a join that has not run. Each round of a recursive query needs one.
fn with_inputs(join: &Plan, inputs: Vec<Plan>) -> Result<Plan> {
    let options = ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute);
    Arc::clone(join).replace_children(inputs, options)?.reset_state()
}

impl DisplayAs for LargeJoinExec {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.join.plan.fmt_as(format, f)
    }
}

impl ExecutionPlan for LargeJoinExec {
    fn name(&self) -> &str {
        self.join.plan.name()
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.join.plan.properties()
    }

    fn children(&self) -> Vec<&Plan> {
        self.join.plan.children()
    }

    fn apply_expressions(
        &self,
        f: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        self.join.plan.apply_expressions(f)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        Self::plan(&self.join.plan, children, self.join.reading)
    }

    fn execute(&self, number: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let plan = &self.join.plan;
        let is_alone = |join: &&HashJoinExec| {
            *join.partition_mode() == PartitionMode::Partitioned
                || plan.output_partitioning().partition_count() == 1 && plan.output_ordering().is_none()
        };
        let rows = match plan.downcast_ref().filter(is_alone) {
            Some(join) => self.alone(join, number, context)?,
            None => self.with_all_of_left(number, context),
        };
        let rows = Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows));
        if plan.fetch().is_none() {
            return Ok(rows);
        }
        let unshown = BaselineMetrics::new(&ExecutionPlanMetricsSet::new(), number);
        Ok(Box::pin(LimitStream::new(rows, 0, plan.fetch(), unshown)))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        let mut all = self.join.metrics.all();
        let shared = self.shared.get().and_then(|plan| plan.peek()?.as_ref().ok());
        let own = shared.filter(|plan| plan.children().len() == 2).and_then(|join| join.metrics());
        own.iter().flat_map(MetricsSet::iter).for_each(|metric| all.push(Arc::clone(metric)));
        Some(all)
    }
}
