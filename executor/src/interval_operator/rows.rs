//! Intervals that an operator has finished, as columns.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, DictionaryArray, Int32Array, Int64Array, RecordBatch, StringArray},
    datatypes::SchemaRef,
};
use datafusion::common::Result;

use super::sweep::Finished;

/// Rows of contig, start, end and a number; with a strand before the number if the schema has one.
pub(super) struct IntervalRows {
    schema: SchemaRef,
    names: Vec<String>,
    keys: Vec<i32>,
    starts: Vec<i64>,
    ends: Vec<i64>,
    strands: Vec<Option<String>>,
    numbers: Vec<i64>,
}

impl IntervalRows {
    pub(super) fn new(schema: SchemaRef) -> Self {
        let (names, keys, starts, ends) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        Self { schema, names, keys, starts, ends, strands: Vec::new(), numbers: Vec::new() }
    }

    /// Sets the contig of the next rows.
    pub(super) fn set_contig(&mut self, name: &str) {
        if self.names.last().is_none_or(|last| last != name) {
            self.end_contig();
            self.names.push(name.to_owned());
        }
    }

    /// Gives the last rows the key of their contig.
    fn end_contig(&mut self) {
        self.keys.resize(self.starts.len(), self.names.len() as i32 - 1);
    }

    #[inline]
    pub(super) fn push(&mut self, start: i64, end: i64, number: i64) {
        self.starts.push(start);
        self.ends.push(end);
        self.numbers.push(number);
    }

    /// Adds a row with its strand, for a schema that has one.
    pub(super) fn push_stranded(&mut self, start: i64, end: i64, strand: Option<String>, number: i64) {
        self.push(start, end, number);
        self.strands.push(strand);
    }

    /// Takes the rows; the next ones go on in the same contig.
    pub(super) fn finish(&mut self) -> Result<Finished> {
        self.end_contig();
        // The next batch has about as many rows, and need not grow by copying.
        let room = self.starts.len() + self.starts.len() / 8;
        let take = |column: &mut Vec<i64>| {
            Arc::new(Int64Array::from(std::mem::replace(column, Vec::with_capacity(room)))) as ArrayRef
        };
        let last = self.names.last().cloned();
        let names = Arc::new(StringArray::from(std::mem::take(&mut self.names)));
        self.names.extend(last);
        let keys = Int32Array::from(std::mem::take(&mut self.keys));
        let mut columns: Vec<ArrayRef> = vec![
            Arc::new(DictionaryArray::try_new(keys, names)?),
            take(&mut self.starts),
            take(&mut self.ends),
        ];
        if self.schema.fields().len() > 4 {
            columns.push(Arc::new(StringArray::from(std::mem::take(&mut self.strands))));
        }
        columns.push(take(&mut self.numbers));
        let batch = RecordBatch::try_new(Arc::clone(&self.schema), columns)?;
        Ok(Box::new(std::iter::once(Ok(batch))))
    }
}
