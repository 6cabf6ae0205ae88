//! An operator that passes each batch through a function, for the small steps around a divided operator.

use std::{fmt, sync::Arc};

use arrow::{
    array::{ArrayRef, RecordBatch},
    datatypes::{DataType, Field, Schema, SchemaRef},
};
use datafusion::{
    common::{Result, internal_err, tree_node::TreeNodeRecursion},
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::{EquivalenceProperties, PhysicalExpr},
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, ExecutionPlanProperties as _, Partitioning,
        PlanProperties, stream::RecordBatchStreamAdapter,
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

/// Takes each batch of a partition, and `None` at its end; returns the columns of the rows that are finished.
type Step = Box<dyn FnMut(Option<RecordBatch>) -> Result<Option<Vec<ArrayRef>>> + Send>;

/// Runs a [`Step`] over each partition.
#[derive(Clone, derive_more::Debug)]
#[debug("StepExec {{ description: {description:?}, .. }}")]
pub(crate) struct StepExec {
    description: String,
    input: Arc<dyn ExecutionPlan>,
    begin: Arc<dyn Fn() -> Step + Send + Sync>,
    properties: Arc<PlanProperties>,
}

impl StepExec {
    /// Returns a plan that runs a clone of `step` for each partition.
    pub(crate) fn plan(
        description: impl Into<String>,
        (input, schema): (Arc<dyn ExecutionPlan>, SchemaRef),
        step: impl FnMut(Option<RecordBatch>) -> Result<Option<Vec<ArrayRef>>> + Clone + Send + Sync + 'static,
    ) -> Arc<dyn ExecutionPlan> {
        let partitioning = Partitioning::UnknownPartitioning(input.output_partitioning().partition_count());
        let (emission, boundedness) = (input.pipeline_behavior(), input.boundedness());
        let properties =
            PlanProperties::new(EquivalenceProperties::new(schema), partitioning, emission, boundedness);
        let begin = Arc::new(move || Box::new(step.clone()) as Step);
        Arc::new(Self { description: description.into(), input, begin, properties: Arc::new(properties) })
    }

    /// Returns a schema with a column at `index` by which the rows of the tasks are merged.
    pub(crate) fn with_key(schema: &Schema, index: usize) -> SchemaRef {
        let mut fields = schema.fields().to_vec();
        fields.insert(index, Arc::new(Field::new("__key", DataType::UInt64, false)));
        Arc::new(Schema::new_with_metadata(fields, schema.metadata().clone()))
    }
}

impl DisplayAs for StepExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.description)
    }
}

impl ExecutionPlan for StepExec {
    fn name(&self) -> &str {
        "StepExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        vec![&self.input]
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
        let Some(input) = children.pop() else { return internal_err!("a step has one input") };
        Ok(Arc::new(Self { input, ..Self::clone(&self) }))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let (mut step, schema) = ((self.begin)(), self.schema());
        let batches = self.input.execute(partition, context)?.map_ok(Some).chain(stream::iter([Ok(None)]));
        let batches = batches.try_filter_map(move |batch| {
            let columns = step(batch)
                .map(|columns| columns.filter(|columns| columns.iter().any(|column| !column.is_empty())));
            let batch = |columns| Ok(RecordBatch::try_new(Arc::clone(&schema), columns)?);
            std::future::ready(columns.and_then(|columns| columns.map(batch).transpose()))
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), batches)))
    }
}
