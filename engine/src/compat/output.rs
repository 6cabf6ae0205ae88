//! The released list of result formats, and the functions that take it.

use std::{io::Write, path::Path, str::FromStr};

use arrow::{array::RecordBatch, datatypes::SchemaRef};

use crate::{
    Warning,
    output::{
        FileNameError, OutputError, ResultFile, ResultFileError, ResultFileFormat, ResultFormat, ResultWriter,
    },
};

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

    /// Converts a format, unless it is newer than this list.
    #[doc(hidden)]
    pub const fn released(format: ResultFormat) -> Option<Self> {
        #[allow(unreachable_patterns, reason = "a new format has no variant here")]
        Some(match format {
            ResultFormat::Table => Self::Table,
            ResultFormat::Vertical => Self::Vertical,
            ResultFormat::Markdown => Self::Markdown,
            ResultFormat::Csv => Self::Csv,
            ResultFormat::CsvQuoted => Self::CsvQuoted,
            ResultFormat::Spreadsheet => Self::Spreadsheet,
            ResultFormat::Tsv => Self::Tsv,
            ResultFormat::Json => Self::Json,
            ResultFormat::JsonQuoted => Self::JsonQuoted,
            ResultFormat::Ndjson => Self::Ndjson,
            ResultFormat::NdjsonQuoted => Self::NdjsonQuoted,
            ResultFormat::Arrow => Self::Arrow,
            ResultFormat::Parquet => Self::Parquet,
            ResultFormat::Sam => Self::Sam,
            ResultFormat::Bed => Self::Bed,
            ResultFormat::Fasta => Self::Fasta,
            ResultFormat::Fastq => Self::Fastq,
            ResultFormat::Xlsx => Self::Xlsx,
            ResultFormat::Feather => Self::Feather,
            ResultFormat::Bytes => Self::Bytes,
            _ => return None,
        })
    }

    #[doc(hidden)]
    pub const fn current(self) -> ResultFormat {
        match self {
            Self::Table => ResultFormat::Table,
            Self::Vertical => ResultFormat::Vertical,
            Self::Markdown => ResultFormat::Markdown,
            Self::Csv => ResultFormat::Csv,
            Self::CsvQuoted => ResultFormat::CsvQuoted,
            Self::Spreadsheet => ResultFormat::Spreadsheet,
            Self::Tsv => ResultFormat::Tsv,
            Self::Json => ResultFormat::Json,
            Self::JsonQuoted => ResultFormat::JsonQuoted,
            Self::Ndjson => ResultFormat::Ndjson,
            Self::NdjsonQuoted => ResultFormat::NdjsonQuoted,
            Self::Arrow => ResultFormat::Arrow,
            Self::Parquet => ResultFormat::Parquet,
            Self::Sam => ResultFormat::Sam,
            Self::Bed => ResultFormat::Bed,
            Self::Fasta => ResultFormat::Fasta,
            Self::Fastq => ResultFormat::Fastq,
            Self::Xlsx => ResultFormat::Xlsx,
            Self::Feather => ResultFormat::Feather,
            Self::Bytes => ResultFormat::Bytes,
        }
    }

    /// Returns whether the format is text, which ends in a line feed.
    pub const fn is_text(self) -> bool {
        self.current().is_text()
    }

    /// Returns the name of the format.
    pub const fn name(self) -> &'static str {
        self.current().name()
    }

    /// Returns the setting, name and value, that a query needs so that the format loses nothing; most need none.
    pub const fn setting(self) -> Option<(&'static str, &'static str)> {
        self.current().setting()
    }

    /// Returns a short description of the format.
    pub const fn description(self) -> &'static str {
        self.current().description()
    }

    /// Returns a warning if readers of the format would get other values than those of a batch.
    pub fn loss(self, batch: &RecordBatch) -> Option<Warning> {
        self.current().loss(batch)
    }
}

impl FromStr for Format {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::released(text.parse()?).ok_or_else(|| format!("unknown format `{text}`"))
    }
}

/// The format of a file, and its compression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileFormat {
    /// The format; `None` if neither the name nor the user gives one.
    pub format: Option<Format>,
    /// Whether the file is compressed.
    pub is_compressed: bool,
}

impl FileFormat {
    /// Reads a name. A format that was `requested` wins over its extension; `.gz` compresses either way.
    ///
    /// # Errors
    ///
    /// If no format was requested and the extension stands for none, or if the format is not compressed by gzip.
    pub fn of(path: &Path, requested: Option<Format>) -> Result<Self, FileNameError> {
        let ResultFileFormat { format, is_compressed } =
            ResultFileFormat::parse(path, requested.map(Format::current))?;
        Ok(Self { format: format.and_then(Format::released), is_compressed })
    }
}

impl ResultFile {
    /// Begins a file in the format that was `requested`, or else in that of its name.
    ///
    /// # Errors
    ///
    /// If the name tells no format, or the file cannot be created.
    pub fn create(name: &Path, requested: Option<Format>) -> Result<Self, ResultFileError> {
        Self::new(name, requested.map(Format::current))
    }

    /// Begins a file in a format, whatever its name.
    ///
    /// # Errors
    ///
    /// If the file cannot be created.
    pub fn create_as(
        name: &Path,
        FileFormat { format, is_compressed }: FileFormat,
    ) -> Result<Self, ResultFileError> {
        Self::with_format(name, ResultFileFormat { format: format.map(Format::current), is_compressed })
    }

    /// Returns the format that was requested, or else that of the file's name.
    pub const fn format(&self) -> Option<Format> {
        if let Some(format) = self.result_format() { Format::released(format) } else { None }
    }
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
    format.current().writer(schema, output)
}

/// Tells whether rows of a schema can be written in a format.
///
/// # Errors
///
/// If they cannot; the error names what is missing.
pub fn check(format: Format, schema: &SchemaRef) -> Result<(), OutputError> {
    format.current().check(schema)
}
