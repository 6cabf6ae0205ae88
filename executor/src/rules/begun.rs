//! A stream of rows as the input of an operator that is built while the query runs.

use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use datafusion::{
    common::{Result, internal_err},
    execution::{SendableRecordBatchStream, TaskContext},
    physical_plan::{
        ExecutionPlan,
        stream::RecordBatchStreamAdapter,
        streaming::{PartitionStream, StreamingTableExec},
    },
};
use futures::{StreamExt as _, stream};
use parking_lot::Mutex;

use super::adapter::Batches;
use crate::scan::narrowing::with_input;

type Plan = Arc<dyn ExecutionPlan>;

/// Runs an operator that has one input on `rows` instead.
pub(super) fn run_on(operator: &Plan, rows: Batches, context: Arc<TaskContext>) -> Result<Batches> {
    let [input] = operator.children()[..] else { return internal_err!("an operator has not one input") };
    Ok(with_input(operator, Begun::plan(rows, input)?)?.execute(0, context)?.boxed())
}

/// The rows of an input that has begun to run.
#[derive(derive_more::Debug)]
#[debug("Begun")]
pub(super) struct Begun {
    schema: SchemaRef,
    rows: Mutex<Option<Batches>>,
}

impl Begun {
    /// Returns a plan that runs once.
    pub(super) fn plan(rows: Batches, input: &Plan) -> Result<Plan> {
        let rows = Arc::new(Self { schema: input.schema(), rows: Mutex::new(Some(rows)) });
        Ok(Arc::new(StreamingTableExec::try_new(input.schema(), vec![rows], None, [], false, None)?))
    }
}

impl PartitionStream for Begun {
    fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    fn execute(&self, _: Arc<TaskContext>) -> SendableRecordBatchStream {
        let again = || stream::iter([internal_err!("the rows of a stream are read twice")]).boxed();
        let rows = self.rows.lock().take().unwrap_or_else(again);
        Box::pin(RecordBatchStreamAdapter::new(Arc::clone(&self.schema), rows))
    }
}
