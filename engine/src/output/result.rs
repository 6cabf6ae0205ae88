//! The result of a statement, and small results as streams.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, RecordBatch, StringArray, TimestampMillisecondArray, UInt64Array},
    datatypes::{Field, Schema},
};
use datafusion::{execution::SendableRecordBatchStream, physical_plan::memory::MemoryStream};

use crate::QueryError;

/// The result of a statement.
#[derive(derive_more::Debug)]
pub enum StatementResult {
    /// Rows, streamed; dropping the stream stops the query.
    #[debug("Rows({:?})", _0.schema())]
    Rows(SendableRecordBatchStream),
    /// The message of a statement without rows, in the words of psql: `CREATE TABLE`, `COPY 39918`.
    Done(String),
}

impl StatementResult {
    /// Makes the result of a statement that has done what it says.
    pub(crate) fn done(what: &str) -> Self {
        Self::Done(what.to_owned())
    }

    /// Makes the result of a statement that wrote rows, or had written them before.
    pub(crate) fn wrote(what: &str, rows: u64) -> Self {
        Self::Done(format!("{what} {rows}"))
    }

    /// Adds a line for each warning.
    pub(crate) fn with_warnings(mut self, warnings: impl IntoIterator<Item = String>) -> Self {
        if let Self::Done(message) = &mut self {
            warnings.into_iter().for_each(|warning| message.push_str(&format!("\nwarning: {warning}")));
        }
        self
    }

    /// Makes a result from whole columns; a column may hold NULL if one of its values is NULL.
    pub(crate) fn from_columns(
        columns: impl IntoIterator<Item = (&'static str, ArrayRef)>,
    ) -> Result<Self, QueryError> {
        let (fields, arrays): (Vec<_>, Vec<_>) = columns
            .into_iter()
            .map(|(name, array)| {
                let nullable = array.null_count() > 0;
                (Field::new(name, array.data_type().clone(), nullable), array)
            })
            .unzip();
        let schema = Arc::new(Schema::new(fields));
        let batch =
            RecordBatch::try_new(schema.clone(), arrays).map_err(datafusion::error::DataFusionError::from)?;
        Ok(Self::Rows(Box::pin(MemoryStream::try_new(vec![batch], schema, None)?)))
    }
}

pub(crate) fn numbers(values: impl IntoIterator<Item = u64>) -> ArrayRef {
    Arc::new(UInt64Array::from_iter_values(values))
}

pub(crate) fn times(values: impl Iterator<Item = u64>) -> ArrayRef {
    let values = values.map(|ms| i64::try_from(ms).unwrap_or(i64::MAX));
    Arc::new(TimestampMillisecondArray::from_iter_values(values).with_timezone("UTC"))
}

pub(crate) fn strings<S: AsRef<str>>(values: impl IntoIterator<Item = S>) -> ArrayRef {
    // `from_iter_values` needs the number of values, which a flattened iterator does not know.
    Arc::new(values.into_iter().map(Some).collect::<StringArray>())
}
