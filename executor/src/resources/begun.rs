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

use super::Batches;

/// The rows of an input that has begun to run.
#[derive(derive_more::Debug)]
#[debug("Begun")]
pub(crate) struct Begun {
    schema: SchemaRef,
    rows: Mutex<Option<Batches>>,
}

impl Begun {
    /// Returns a plan that runs once.
    pub(crate) fn plan(rows: Batches, schema: SchemaRef) -> Result<Arc<dyn ExecutionPlan>> {
        let rows = Arc::new(Self { schema: Arc::clone(&schema), rows: Mutex::new(Some(rows)) });
        Ok(Arc::new(StreamingTableExec::try_new(schema, vec![rows], None, [], false, None)?))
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
