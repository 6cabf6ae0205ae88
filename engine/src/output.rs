//! The formats of results: one writer for each, streaming batch by batch in bounded memory.

mod bed;
mod bytes;
mod cells;
mod client_types;
mod delimited;
mod dialect;
mod feather;
mod file_name;
mod format;
mod heading;
mod json;
mod loss;
mod markdown;
pub(crate) mod mates;
mod nested;
mod parquet_file;
mod portable;
mod report;
pub(crate) mod result;
mod result_file;
mod sam;
mod sequences;
mod short_cells;
mod table;
mod terminal;
mod text;
mod vertical;
mod xlsx;

use std::{io::Write, sync::Arc};

use arrow::{
    array::{RecordBatch, RecordBatchOptions},
    datatypes::{Schema, SchemaRef},
    error::ArrowError,
    ipc::writer::StreamWriter,
};
use genomdb_planner::deduplicate_names;
use parquet::errors::ParquetError;

pub(crate) use bed::is_bedmethyl;
pub use client_types::ClientTypes;
pub(crate) use delimited::writer_of_dialect;
pub(crate) use dialect::Dialect;
pub(crate) use file_name::extension;
pub use file_name::{FileNameError, ResultFileFormat};
pub use format::ResultFormat;
pub(crate) use format::TABLE_ORDER_SETTING;
pub use heading::heading;
pub use portable::with_distinct_dictionaries;
pub(crate) use report::ReportWriter;
pub use result_file::{ResultFile, ResultFileError};
pub use terminal::{Screen, ScreenWriter};

#[expect(deprecated)]
pub use crate::compat::output::{FileFormat, Format, check, writer};

/// An error of writing a result.
#[derive(Debug, thiserror::Error)]
pub enum OutputError {
    /// The file or pipe refused the bytes.
    #[error("cannot write the result: {0}")]
    Write(#[from] std::io::Error),
    /// The result does not fit the format.
    #[error("the result does not fit the format")]
    Arrow(#[source] ArrowError),
    /// The result does not fit Parquet.
    #[error("the result does not fit Parquet")]
    Parquet(#[source] ParquetError),
    /// The result does not fit a sheet.
    #[error("the result does not fit an Excel worksheet")]
    Xlsx(#[source] rust_xlsxwriter::XlsxError),
    /// The result is to be SAM, and its rows are no alignments.
    #[error("SAM needs rows with all fields of an alignment, as SELECT * FROM reads gives: no `{0}`")]
    NoAlignments(&'static str),
    /// The rows lack a column that the format needs.
    #[error("{format} needs rows with {columns}: no `{missing}`")]
    NoColumn {
        /// The format.
        format: &'static str,
        /// The columns that it needs.
        columns: &'static str,
        /// The first of them that is missing.
        missing: &'static str,
    },
    /// A row lacks a value that the format needs.
    #[error("row {row} has no `{column}`, which {format} needs")]
    NoValue {
        /// The number of the row, from 1.
        row: usize,
        /// The column.
        column: &'static str,
        /// The format.
        format: &'static str,
    },
    /// A row has a value that the format cannot hold.
    #[error("row {row}: {column}: {reason}")]
    Value {
        /// The number of the row, from 1.
        row: usize,
        /// The column.
        column: String,
        /// The reason why the value is invalid.
        reason: String,
    },
}

impl OutputError {
    /// Tells whether the reader of a pipe went away, as `head` does: no reason to complain.
    pub fn is_broken_pipe(&self) -> bool {
        matches!(self, Self::Write(error) if error.kind() == std::io::ErrorKind::BrokenPipe)
    }
}

impl From<ArrowError> for OutputError {
    fn from(error: ArrowError) -> Self {
        match error {
            ArrowError::IoError(_, error) => Self::Write(error),
            error => Self::Arrow(error),
        }
    }
}

impl From<ParquetError> for OutputError {
    fn from(error: ParquetError) -> Self {
        match error {
            ParquetError::External(source) => match source.downcast::<std::io::Error>() {
                Ok(error) => Self::Write(*error),
                Err(source) => Self::Parquet(ParquetError::External(source)),
            },
            error => Self::Parquet(error),
        }
    }
}

/// Writes the batches of one result.
pub trait ResultWriter: Send {
    /// Writes the rows of one batch.
    ///
    /// # Errors
    ///
    /// If the output refuses the bytes, or the rows do not fit the format.
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError>;

    /// Returns the number of rows so far that the format has no record for.
    fn skipped_rows(&self) -> u64 {
        0
    }

    /// Writes the end of the format and flushes.
    ///
    /// # Errors
    ///
    /// As [`ResultWriter::write`].
    fn finish(self: Box<Self>) -> Result<(), OutputError>;
}

/// Gives columns with the same name numbers: programs that read rows by name would see only one of them.
fn distinct(schema: &SchemaRef) -> SchemaRef {
    let mut names: Vec<String> = schema.fields().iter().map(|field| field.name().clone()).collect();
    deduplicate_names(&mut names);
    let fields =
        schema.fields().iter().zip(names).map(|(field, name)| field.as_ref().clone().with_name(name));
    Arc::new(Schema::new_with_metadata(fields.collect::<Vec<_>>(), schema.metadata().clone()))
}

/// Returns the rows with the columns of another schema, whose types are the same.
pub(crate) fn renamed(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch, ArrowError> {
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    RecordBatch::try_new_with_options(Arc::clone(schema), batch.columns().to_vec(), &options)
}

struct ArrowStream<W: Write>(StreamWriter<W>);

impl<W: Write + Send> ResultWriter for ArrowStream<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        Ok(self.0.write(&with_distinct_dictionaries(batch)?)?)
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        self.0.finish()?;
        Ok(self.0.get_mut().flush()?)
    }
}

#[cfg(test)]
mod tests;
