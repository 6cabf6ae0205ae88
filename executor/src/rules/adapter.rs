//! An operator that passes the stream of each partition through a function. It is added to a finished plan.

use std::{fmt, sync::Arc};

use arrow::array::RecordBatch;
use datafusion::{
    common::{Result, Statistics, internal_err, tree_node::TreeNodeRecursion},
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::PhysicalExpr,
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, statistics::StatisticsArgs,
        stream::RecordBatchStreamAdapter,
    },
};
use futures::stream::BoxStream;

pub(crate) type Batches = BoxStream<'static, Result<RecordBatch>>;
type Adapt = dyn Fn(SendableRecordBatchStream, usize, &TaskContext) -> Batches + Send + Sync;

#[derive(Clone)]
pub(crate) struct AdapterExec {
    name: &'static str,
    input: Arc<dyn ExecutionPlan>,
    adapt: Arc<Adapt>,
    /// Those of the operator that this stands for, if it adds columns.
    properties: Option<Arc<PlanProperties>>,
}

/// Returns a plan whose streams pass through `adapt`, which keeps their columns and their order.
pub(crate) fn adapted(
    name: &'static str,
    input: Arc<dyn ExecutionPlan>,
    adapt: impl Fn(SendableRecordBatchStream, &TaskContext) -> Batches + Send + Sync + 'static,
) -> Arc<dyn ExecutionPlan> {
    adapted_by_partition(name, input, move |rows, _, context| adapt(rows, context))
}

/// As [`adapted`], for a function that also takes the number of the partition.
pub(crate) fn adapted_by_partition(
    name: &'static str,
    input: Arc<dyn ExecutionPlan>,
    adapt: impl Fn(SendableRecordBatchStream, usize, &TaskContext) -> Batches + Send + Sync + 'static,
) -> Arc<dyn ExecutionPlan> {
    Arc::new(AdapterExec { name, input, adapt: Arc::new(adapt), properties: None })
}

/// As [`adapted`], in place of an operator that adds columns and has these `properties`.
pub(crate) fn replacing(
    (name, properties): (&'static str, &Arc<PlanProperties>),
    input: Arc<dyn ExecutionPlan>,
    adapt: impl Fn(SendableRecordBatchStream, &TaskContext) -> Batches + Send + Sync + 'static,
) -> Arc<dyn ExecutionPlan> {
    let adapt = move |rows, _, context: &TaskContext| adapt(rows, context);
    Arc::new(AdapterExec { name, input, adapt: Arc::new(adapt), properties: Some(Arc::clone(properties)) })
}

impl fmt::Debug for AdapterExec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple(self.name).field(&self.input).finish()
    }
}

impl DisplayAs for AdapterExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl ExecutionPlan for AdapterExec {
    fn name(&self) -> &str {
        self.name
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
