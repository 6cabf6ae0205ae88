//! The columns of a plain table that is made from a result.

use std::sync::Arc;

use arrow::{
    array::RecordBatch,
    datatypes::{Metadata, Schema, SchemaRef},
};
use datafusion::{execution::SendableRecordBatchStream, physical_plan::stream::RecordBatchStreamAdapter};
use futures::StreamExt as _;
use genomdb_planner::deduplicate_names;

/// Lets every column hold NULL, as later rows may need it. Columns with the same name get numbers, so that
/// queries can name each.
pub(crate) fn plain_schema(schema: &Schema, mut metadata: Metadata) -> SchemaRef {
    let mut names: Vec<String> = schema.fields().iter().map(|field| field.name().clone()).collect();
    deduplicate_names(&mut names);
    let fields = schema.fields().iter().zip(names);
    let fields = fields.map(|(field, name)| field.as_ref().clone().with_nullable(true).with_name(name));
    metadata.extend(schema.metadata().clone());
    Schema::new_with_metadata(fields.collect::<Vec<_>>(), metadata).into()
}

/// Gives rows their [`plain_schema`].
pub(crate) fn nullable(rows: SendableRecordBatchStream, metadata: Metadata) -> SendableRecordBatchStream {
    let schema = plain_schema(&rows.schema(), metadata);
    let renamed = Arc::clone(&schema);
    let rows =
        rows.map(move |batch| Ok(RecordBatch::try_new(Arc::clone(&renamed), batch?.columns().to_vec())?));
    Box::pin(RecordBatchStreamAdapter::new(schema, rows))
}
