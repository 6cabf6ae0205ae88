//! The formats of results: one writer for each, streaming batch by batch in bounded memory.

mod bed;
mod bytes;
mod cells;
mod delimited;
mod dialect;
mod feather;
mod file_name;
mod heading;
mod json;
mod loss;
mod markdown;
mod nested;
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

use std::{io::Write, str::FromStr, sync::Arc};

use arrow::{
    array::{RecordBatch, RecordBatchOptions},
    datatypes::{Schema, SchemaRef},
    error::ArrowError,
    ipc::writer::StreamWriter,
    json::writer::{JsonArray, LineDelimited},
};
use genomdb_planner::distinguish;
use parquet::{
    arrow::ArrowWriter,
    basic::{Compression, ZstdLevel},
    errors::ParquetError,
    file::properties::WriterProperties,
};

pub(crate) use delimited::writer_of_dialect;
use delimited::{Cells, DelimitedWriter};
pub(crate) use dialect::Dialect;
pub(crate) use file_name::extension;
pub use file_name::{FileFormat, FileNameError};
pub use heading::heading;
use json::Integers;
use portable::Limits;
pub use portable::with_distinct_dictionaries;
pub(crate) use report::ReportWriter;
pub use result_file::{ResultFile, ResultFileError};
use sequences::SequenceWriter;
pub use terminal::{Screen, ScreenWriter};

/// The formats in which a result can be written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Aligned columns for people.
    Table,
    /// One line for each value.
    Vertical,
    /// A table in Markdown.
    Markdown,
    /// Comma-separated values with a header line (RFC 4180).
    Csv,
    /// CSV with all strings in quotes, so that a missing value is not an empty string.
    CsvQuoted,
    /// CSV for programs that compute strings which look like formulas.
    Spreadsheet,
    /// Tab-separated values with a header line; nothing is quoted.
    Tsv,
    /// One JSON array of objects.
    Json,
    /// JSON with integers of 64 bits as strings, for programs that read numbers as doubles.
    JsonQuoted,
    /// One JSON object a line.
    Ndjson,
    /// JSON lines with integers of 64 bits as strings.
    NdjsonQuoted,
    /// An Arrow IPC stream.
    Arrow,
    /// An Apache Parquet file, compressed by zstd.
    Parquet,
    /// SAM lines, of rows with all fields of an alignment.
    Sam,
    /// BED lines, of rows with coordinates.
    Bed,
    /// FASTA, of rows with sequences.
    Fasta,
    /// FASTQ, of rows with sequences and qualities.
    Fastq,
    /// A sheet for Excel.
    Xlsx,
    /// The bytes of a file that a statement sends to its client; no other rows have this format.
    Bytes,
    /// An Arrow IPC file.
    Feather,
}

impl Format {
    /// Returns whether the format is text, which ends in a line feed.
    pub const fn is_text(self) -> bool {
        !matches!(self, Self::Arrow | Self::Feather | Self::Parquet | Self::Xlsx | Self::Bytes)
    }

    /// All formats that a client can choose.
    pub const ALL: [Self; 19] = [
        Self::Table,
        Self::Vertical,
        Self::Markdown,
        Self::Csv,
        Self::CsvQuoted,
        Self::Spreadsheet,
        Self::Tsv,
        Self::Json,
        Self::JsonQuoted,
        Self::Ndjson,
        Self::NdjsonQuoted,
        Self::Arrow,
        Self::Parquet,
        Self::Sam,
        Self::Bed,
        Self::Fasta,
        Self::Fastq,
        Self::Xlsx,
        Self::Feather,
    ];

    /// Returns the name of the format.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Table => "table",
            Self::Vertical => "vertical",
            Self::Markdown => "markdown",
            Self::Csv => "csv",
            Self::CsvQuoted => "csv-quoted",
            Self::Spreadsheet => "spreadsheet",
            Self::Tsv => "tsv",
            Self::Json => "json",
            Self::JsonQuoted => "json-quoted",
            Self::Ndjson => "ndjson",
            Self::NdjsonQuoted => "ndjson-quoted",
            Self::Arrow => "arrow",
            Self::Parquet => "parquet",
            Self::Sam => "sam",
            Self::Bed => "bed",
            Self::Fasta => "fasta",
            Self::Fastq => "fastq",
            Self::Xlsx => "xlsx",
            Self::Bytes => "bytes",
            Self::Feather => "feather",
        }
    }

    /// Returns the setting, name and value, that a query needs so that the format loses nothing; most need
    /// none.
    pub const fn setting(self) -> Option<(&'static str, &'static str)> {
        match self {
            Self::Sam => Some(sam::SETTING),
            _ => None,
        }
    }

    /// Returns a short description of the format.
    pub const fn description(self) -> &'static str {
        match self {
            Self::Table => "Aligned columns for people",
            Self::Vertical => "One value per line, for wide rows",
            Self::Markdown => "A table in Markdown",
            Self::Csv => "Comma-separated values with a header line (RFC 4180)",
            Self::CsvQuoted => "CSV with all strings quoted, so that NULL differs from an empty string",
            Self::Spreadsheet => "CSV in which strings that look like formulas begin with an apostrophe",
            Self::Tsv => "Tab-separated values with a header line; nothing is quoted",
            Self::Json => "One JSON array of objects",
            Self::JsonQuoted => {
                "JSON with 64-bit integers as strings, for programs that read numbers as doubles"
            }
            Self::Ndjson => "One JSON object per line",
            Self::NdjsonQuoted => "JSON lines with 64-bit integers as strings",
            Self::Arrow => "An Arrow IPC stream",
            Self::Feather => "An Arrow IPC file, for `read_feather` of pandas and `read_ipc` of polars",
            Self::Parquet => "An Apache Parquet file, compressed by zstd",
            Self::Sam => "SAM lines without a header, of rows with all fields of an alignment",
            Self::Bed => "BED, of rows with `chrom`, `start` and `end`; the other columns follow",
            Self::Fasta => "FASTA, of rows with `seq` and `name` or `qname`",
            Self::Fastq => "FASTQ, of rows with `seq`, `qual` and `name` or `qname`",
            Self::Xlsx => "An Excel worksheet of at most 1,048,575 rows",
            Self::Bytes => "The bytes of a file",
        }
    }
}

impl FromStr for Format {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let named = Self::ALL.into_iter().find(|format| format.name().eq_ignore_ascii_case(text));
        named.ok_or_else(|| {
            if text.eq_ignore_ascii_case("vcf") {
                return "VCF is a file format, not a result format: use `--output FILE.vcf` or COPY … TO \
                     'FILE.vcf'"
                    .to_owned();
            }
            let names = Self::ALL.map(Self::name).join(", ");
            format!("unknown format `{text}`; the formats are {names}")
        })
    }
}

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

/// Creates the writer of a format, and writes the beginning of the result.
///
/// # Errors
///
/// If the output refuses the bytes, or the schema does not fit the format.
pub fn writer<'a, W: Write + Send + 'a>(
    format: Format,
    schema: SchemaRef,
    output: W,
) -> Result<Box<dyn ResultWriter + 'a>, OutputError> {
    boxed_writer(format, schema, Box::new(output))
}

/// Not generic, so that all formats are compiled once, and not for each type of output.
fn boxed_writer<'a>(
    format: Format,
    schema: SchemaRef,
    output: Box<dyn Write + Send + 'a>,
) -> Result<Box<dyn ResultWriter + 'a>, OutputError> {
    Ok(match format {
        Format::Table => Box::new(table::TableWriter::new(schema, output)),
        Format::Vertical => Box::new(vertical::VerticalWriter::new(&schema, output)),
        Format::Markdown => Box::new(markdown::MarkdownWriter::new(&schema, output)?),
        Format::Csv => Box::new(DelimitedWriter::new(&schema, output, Cells::Plain)?),
        Format::CsvQuoted => Box::new(DelimitedWriter::new(&schema, output, Cells::Quoted)?),
        Format::Spreadsheet => Box::new(DelimitedWriter::new(&schema, output, Cells::Guarded)?),
        Format::Tsv => Box::new(DelimitedWriter::new(&schema, output, Cells::Tabbed)?),
        Format::Json => Box::new(json::JsonWriter::<_, JsonArray>::new(&schema, output, Integers::Numbers)),
        Format::JsonQuoted => {
            Box::new(json::JsonWriter::<_, JsonArray>::new(&schema, output, Integers::Texts))
        }
        Format::Ndjson => {
            Box::new(json::JsonWriter::<_, LineDelimited>::new(&schema, output, Integers::Numbers))
        }
        Format::NdjsonQuoted => {
            Box::new(json::JsonWriter::<_, LineDelimited>::new(&schema, output, Integers::Texts))
        }
        Format::Arrow => Box::new(ArrowStream(StreamWriter::try_new(output, &schema)?)),
        Format::Feather => Box::new(feather::FeatherWriter::new(&schema, output)?),
        Format::Sam => Box::new(sam::SamWriter::new(&schema, output)?),
        Format::Bed => Box::new(bed::BedWriter::new(&schema, output)?),
        Format::Fasta => Box::new(SequenceWriter::new(&schema, output, false)?),
        Format::Fastq => Box::new(SequenceWriter::new(&schema, output, true)?),
        Format::Xlsx => Box::new(xlsx::XlsxWriter::new(&schema, output)?),
        Format::Bytes => Box::new(bytes::BytesWriter(output)),
        Format::Parquet => {
            let compression = Compression::ZSTD(ZstdLevel::default());
            let properties = WriterProperties::builder().set_compression(compression).build();
            let schema = distinct(&schema);
            let written =
                Limits::KeysAndStructs.apply(&RecordBatch::new_empty(Arc::clone(&schema)))?.schema();
            Box::new(Parquet(ArrowWriter::try_new(output, written, Some(properties))?, schema))
        }
    })
}

/// Tells whether rows of a schema can be written in a format.
///
/// # Errors
///
/// If they cannot; the error names what is missing.
pub fn check(format: Format, schema: &SchemaRef) -> Result<(), OutputError> {
    let mut writer = writer(format, Arc::clone(schema), std::io::sink())?;
    writer.write(&RecordBatch::new_empty(Arc::clone(schema)))
}

/// Gives columns with the same name numbers: programs that read rows by name would see only one of them.
fn distinct(schema: &SchemaRef) -> SchemaRef {
    let mut names: Vec<String> = schema.fields().iter().map(|field| field.name().clone()).collect();
    distinguish(&mut names);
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

struct Parquet<W: Write + Send>(ArrowWriter<W>, SchemaRef);

impl<W: Write + Send> ResultWriter for Parquet<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        Ok(self.0.write(&Limits::KeysAndStructs.apply(&renamed(batch, &self.1)?)?)?)
    }

    fn finish(self: Box<Self>) -> Result<(), OutputError> {
        let mut output = self.0.into_inner()?;
        Ok(output.flush()?)
    }
}

#[cfg(test)]
mod tests;
