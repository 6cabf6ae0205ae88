//! The memory of a query in EXPLAIN ANALYZE.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, StringArray};
use datafusion::{
    execution::{SendableRecordBatchStream, memory_pool::human_readable_size},
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::StreamExt as _;

use crate::resources::memory::QueryMemory;

/// Adds a row to the explanation of a query that has run: the most memory that the operators of each kind held.
pub(crate) fn with_memory(
    explanation: SendableRecordBatchStream,
    memory: Arc<QueryMemory>,
) -> SendableRecordBatchStream {
    let schema = explanation.schema();
    let row = {
        let schema = Arc::clone(&schema);
        async move {
            let peaks = memory.peaks().into_iter();
            let lines: Vec<String> = peaks
                .map(|(operator, bytes)| format!("{operator}: {}", human_readable_size(bytes)))
                .collect();
            let texts = ["Memory at its highest".to_owned(), lines.join("\n")];
            let columns = texts.map(|text| Arc::new(StringArray::from(vec![text])) as ArrayRef);
            Ok(RecordBatch::try_new(schema, columns.to_vec())?)
        }
    };
    let rows = explanation.chain(futures::stream::once(row));
    Box::pin(RecordBatchStreamAdapter::new(schema, rows))
}
