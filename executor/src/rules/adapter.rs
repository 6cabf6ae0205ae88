//! An operator that passes the stream of each partition through a function. It is added to a finished plan.

use std::{collections::HashMap, fmt, sync::Arc};

use datafusion::{
    common::{Result, Statistics, internal_err, tree_node::TreeNodeRecursion},
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::PhysicalExpr,
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties,
        metrics::{ExecutionPlanMetricsSet, MetricsSet},
        statistics::StatisticsArgs,
        stream::RecordBatchStreamAdapter,
    },
};
use futures::{StreamExt as _, stream};
use parking_lot::Mutex;

use crate::{
    resources::{Batches, begun::Begun},
    scan::narrowing::with_input,
};

type Adapt = dyn Fn(SendableRecordBatchStream, usize, &Arc<TaskContext>) -> Batches + Send + Sync;

#[derive(Clone, derive_more::Debug)]
#[debug("{name}({input:?})")]
pub(crate) struct AdapterExec {
    name: &'static str,
    input: Arc<dyn ExecutionPlan>,
    adapt: Arc<Adapt>,
    /// Those of the operator that this stands for, if it changes the columns or their order.
    properties: Option<Arc<PlanProperties>>,
    /// The operator that a printed plan shows instead, and the metrics beside it.
    shown: Option<(Arc<dyn ExecutionPlan>, ExecutionPlanMetricsSet)>,
}

/// Returns a plan whose streams pass through `adapt`, which keeps their columns and their order.
pub(crate) fn adapted(
    name: &'static str,
    input: Arc<dyn ExecutionPlan>,
    adapt: impl Fn(SendableRecordBatchStream, &Arc<TaskContext>) -> Batches + Send + Sync + 'static,
) -> Arc<dyn ExecutionPlan> {
    adapted_by_partition(name, input, move |rows, _, context| adapt(rows, context))
}

/// Takes the rows that follow those of a [`bypassed`] operator in one partition.
pub(crate) type Finish = Box<dyn FnOnce(Batches) + Send>;

/// Returns an `operator` with one input, of which `divide` may handle some rows itself. It returns the others, and
/// before their end it passes its own results to [`Finish`]. The `names` are those of the two steps.
pub(crate) fn bypassed(
    [before, after]: [&'static str; 2],
    (operator, input): (&Arc<dyn ExecutionPlan>, &Arc<dyn ExecutionPlan>),
    divide: impl Fn(SendableRecordBatchStream, &Arc<TaskContext>, Finish) -> Batches + Send + Sync + 'static,
) -> Result<Arc<dyn ExecutionPlan>> {
    // Only the streams own the results, so that a query which ends early frees them although its plan lives on.
    type Slot = Mutex<Option<Batches>>;
    let slots = Arc::new(Mutex::new(HashMap::<usize, Arc<Slot>>::new()));
    let slot_of = move |partition: usize| {
        let mut slots = slots.lock();
        slots.remove(&partition).unwrap_or_else(|| Arc::clone(slots.entry(partition).or_default()))
    };
    let own_slot = slot_of.clone();
    let others = adapted_by_partition(before, Arc::clone(input), move |rows, partition, context| {
        let slot = own_slot(partition);
        divide(rows, context, Box::new(move |results| *slot.lock() = Some(results)))
    });
    Ok(adapted_by_partition(after, with_input(operator, others)?, move |rows, partition, _| {
        let slot = slot_of(partition);
        rows.chain(stream::once(async move { stream::iter(slot.lock().take()).flatten() }).flatten()).boxed()
    }))
}

/// As [`adapted`], for a function that also takes the number of the partition.
fn adapted_by_partition(
    name: &'static str,
    input: Arc<dyn ExecutionPlan>,
    adapt: impl Fn(SendableRecordBatchStream, usize, &Arc<TaskContext>) -> Batches + Send + Sync + 'static,
) -> Arc<dyn ExecutionPlan> {
    Arc::new(AdapterExec { name, input, adapt: Arc::new(adapt), properties: None, shown: None })
}

/// As [`adapted`], instead of an operator that adds columns and has these `properties`.
pub(crate) fn replacing(
    (name, properties): (&'static str, &Arc<PlanProperties>),
    input: Arc<dyn ExecutionPlan>,
    adapt: impl Fn(SendableRecordBatchStream, &Arc<TaskContext>) -> Batches + Send + Sync + 'static,
) -> Arc<dyn ExecutionPlan> {
    let adapt = move |rows, _, context: &Arc<TaskContext>| adapt(rows, context);
    let properties = Some(Arc::clone(properties));
    Arc::new(AdapterExec { name, input, adapt: Arc::new(adapt), properties, shown: None })
}

/// As [`replacing`], for a function that does the work of an `operator` and keeps its metrics.
pub(super) fn shown_as(
    operator: &Arc<dyn ExecutionPlan>,
    input: Arc<dyn ExecutionPlan>,
    adapt: impl Fn(SendableRecordBatchStream, &ExecutionPlanMetricsSet, &Arc<TaskContext>) -> Batches
    + Send
    + Sync
    + 'static,
) -> Arc<dyn ExecutionPlan> {
    let (metrics, properties) = (ExecutionPlanMetricsSet::new(), Some(Arc::clone(operator.properties())));
    let shown = Some((Arc::clone(operator), metrics.clone()));
    let adapt = move |rows, _, context: &Arc<TaskContext>| adapt(rows, &metrics, context);
    Arc::new(AdapterExec { name: "AdapterExec", input, adapt: Arc::new(adapt), properties, shown })
}

/// Returns an operator that has one input, with `rows` as that input.
pub(super) fn over(operator: &Arc<dyn ExecutionPlan>, rows: Batches) -> Result<Arc<dyn ExecutionPlan>> {
    let [input] = operator.children()[..] else { return internal_err!("the operator must have one input") };
    with_input(operator, Begun::plan(rows, input.schema())?)
}

impl DisplayAs for AdapterExec {
    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.shown {
            Some((operator, _)) => operator.fmt_as(format, f),
            None => f.write_str(self.name),
        }
    }
}

impl ExecutionPlan for AdapterExec {
    fn name(&self) -> &str {
        self.shown.as_ref().map_or(self.name, |(operator, _)| operator.name())
    }

    fn metrics(&self) -> Option<MetricsSet> {
        self.shown.as_ref().map(|(_, metrics)| metrics.clone_inner())
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        self.properties.as_ref().unwrap_or_else(|| self.input.properties())
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
    }

    fn maintains_input_order(&self) -> Vec<bool> {
        vec![true]
    }

    fn statistics_from_inputs(
        &self,
        inputs: &[Arc<Statistics>],
        _: &StatisticsArgs,
    ) -> Result<Arc<Statistics>> {
        Ok(inputs
            .first()
            .filter(|_| self.properties.is_none())
            .cloned()
            .unwrap_or_else(|| Arc::new(Statistics::new_unknown(&self.schema()))))
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(
        self: Arc<Self>,
        mut children: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let Some(input) = children.pop() else { return internal_err!("an adapter has one input") };
        Ok(Arc::new(Self { input, ..Self::clone(&self) }))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let rows = (self.adapt)(self.input.execute(partition, Arc::clone(&context))?, partition, &context);
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }
}
