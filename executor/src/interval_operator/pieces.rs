//! Rows of a table cut into pieces: each has the columns of its row, with a start and an end of its own.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, Int64Array, RecordBatch, RecordBatchOptions, UInt32Array},
    compute::{cast, take},
    datatypes::SchemaRef,
};
use datafusion::common::Result;

/// The pieces of the rows of a batch: the row of each, its start and its end.
#[derive(Default)]
pub(super) struct Pieces {
    pub(super) rows: Vec<u32>,
    pub(super) starts: Vec<Option<i64>>,
    pub(super) ends: Vec<Option<i64>>,
}

impl Pieces {
    pub(super) fn push(&mut self, row: usize, place: Option<(i64, i64)>) {
        self.rows.push(row as u32);
        self.starts.push(place.map(|place| place.0));
        self.ends.push(place.map(|place| place.1));
    }

    /// Returns the pieces as rows of `schema`, whose columns follow `own` others in the batch.
    pub(super) fn finish(self, batch: &RecordBatch, own: usize, schema: &SchemaRef) -> Result<RecordBatch> {
        let options = RecordBatchOptions::new().with_row_count(Some(self.rows.len()));
        let (rows, starts) = (UInt32Array::from(self.rows), Int64Array::from(self.starts));
        let ends = Int64Array::from(self.ends);
        let columns = schema.fields().iter().zip(batch.columns().iter().skip(own)).map(|(field, column)| {
            let place: ArrayRef = match field.name().as_str() {
                "start" => Arc::new(starts.clone()),
                "end" => Arc::new(ends.clone()),
                "pos" => {
                    Arc::new(starts.unary::<_, arrow::datatypes::Int64Type>(|start| start.saturating_add(1)))
                }
                _ => return Ok(take(column, &rows, None)?),
            };
            Ok(cast(&place, field.data_type())?)
        });
        let columns = columns.collect::<Result<Vec<_>>>()?;
        Ok(RecordBatch::try_new_with_options(Arc::clone(schema), columns, &options)?)
    }
}
