//! The table of result formats. A new one needs a variant, a row and a writer.

use std::{io::Write, str::FromStr, sync::Arc};

use arrow::{
    array::RecordBatch,
    datatypes::SchemaRef,
    ipc::writer::StreamWriter,
    json::writer::{JsonArray, LineDelimited},
};

use super::{
    ArrowStream, OutputError, ResultWriter, bed, bytes,
    delimited::{Cells, DelimitedWriter},
    feather,
    json::{Integers, JsonWriter},
    markdown,
    parquet_file::Parquet,
    sam, sequences, table, vertical, xlsx,
};

/// The setting with which rows are written in the order of their table.
pub(crate) const TABLE_ORDER_SETTING: (&str, &str) = ("genomdb.table_order", "true");

/// The formats in which a result can be written, in the order of their rows.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResultFormat {
    Table,
    Vertical,
    Markdown,
    Csv,
    CsvQuoted,
    Spreadsheet,
    Tsv,
    Json,
    JsonQuoted,
    Ndjson,
    NdjsonQuoted,
    Arrow,
    Parquet,
    Sam,
    Bed,
    Fasta,
    Fastq,
    Xlsx,
    Feather,
    /// The bytes of a file that a statement sends. No client can choose this format, and it stays the last.
    Bytes,
}

#[derive(Clone, Copy)]
pub(super) enum Encoding {
    /// A header line and a line for each row; it takes `--no-header`, and the options of COPY.
    Delimited(Cells),
    Json,
    /// Any other text; all text ends in a line feed.
    Text,
    Binary,
    Compressed,
}

type Output<'a> = Box<dyn Write + Send + 'a>;
type Created<'a> = Result<Box<dyn ResultWriter + 'a>, OutputError>;

struct Row {
    format: ResultFormat,
    name: &'static str,
    extensions: &'static [&'static str],
    media_type: &'static str,
    encoding: Encoding,
    description: &'static str,
    writer: for<'a> fn(SchemaRef, Output<'a>) -> Created<'a>,
}

#[rustfmt::skip]
const TABLE: [Row; ResultFormat::Bytes as usize + 1] = [
    Row {
        format: ResultFormat::Table, name: "table",
        extensions: &[], media_type: "text/plain; charset=utf-8", encoding: Encoding::Text,
        description: "Aligned columns for people",
        writer: |schema, output| Ok(Box::new(table::TableWriter::new(schema, output))),
    },
    Row {
        format: ResultFormat::Vertical, name: "vertical",
        extensions: &[], media_type: "text/plain; charset=utf-8", encoding: Encoding::Text,
        description: "One value per line, for wide rows",
        writer: |schema, output| Ok(Box::new(vertical::VerticalWriter::new(&schema, output))),
    },
    Row {
        format: ResultFormat::Markdown, name: "markdown",
        extensions: &["md", "markdown"], media_type: "text/markdown; charset=utf-8", encoding: Encoding::Text,
        description: "A table in Markdown",
        writer: |schema, output| Ok(Box::new(markdown::MarkdownWriter::new(&schema, output)?)),
    },
    Row {
        format: ResultFormat::Csv, name: "csv",
        extensions: &["csv"], media_type: "text/csv; charset=utf-8; header=present", encoding: Encoding::Delimited(Cells::Plain),
        description: "Comma-separated values with a header line (RFC 4180)",
        writer: |schema, output| Ok(Box::new(DelimitedWriter::new(&schema, output, Cells::Plain)?)),
    },
    Row {
        format: ResultFormat::CsvQuoted, name: "csv-quoted",
        extensions: &[], media_type: "text/csv; charset=utf-8; header=present", encoding: Encoding::Delimited(Cells::Quoted),
        description: "CSV with all strings quoted, so that NULL differs from an empty string",
        writer: |schema, output| Ok(Box::new(DelimitedWriter::new(&schema, output, Cells::Quoted)?)),
    },
    Row {
        format: ResultFormat::Spreadsheet, name: "spreadsheet",
        extensions: &[], media_type: "text/csv; charset=utf-8; header=present", encoding: Encoding::Delimited(Cells::Guarded),
        description: "CSV in which strings that look like formulas begin with an apostrophe",
        writer: |schema, output| Ok(Box::new(DelimitedWriter::new(&schema, output, Cells::Guarded)?)),
    },
    Row {
        format: ResultFormat::Tsv, name: "tsv",
        // awk and R expect tabs in a text file.
        extensions: &["tsv", "txt"], media_type: "text/tab-separated-values; charset=utf-8", encoding: Encoding::Delimited(Cells::Tabbed),
        description: "Tab-separated values with a header line; nothing is quoted",
        writer: |schema, output| Ok(Box::new(DelimitedWriter::new(&schema, output, Cells::Tabbed)?)),
    },
    Row {
        format: ResultFormat::Json, name: "json",
        extensions: &["json"], media_type: "application/json", encoding: Encoding::Json,
        description: "One JSON array of objects",
        writer: |schema, output| Ok(Box::new(JsonWriter::<_, JsonArray>::new(&schema, output, Integers::Numbers))),
    },
    Row {
        format: ResultFormat::JsonQuoted, name: "json-quoted",
        extensions: &[], media_type: "application/json", encoding: Encoding::Json,
        description: "JSON with 64-bit integers as strings, for programs that read numbers as doubles",
        writer: |schema, output| Ok(Box::new(JsonWriter::<_, JsonArray>::new(&schema, output, Integers::Strings))),
    },
    Row {
        format: ResultFormat::Ndjson, name: "ndjson",
        extensions: &["ndjson", "jsonl"], media_type: "application/x-ndjson", encoding: Encoding::Json,
        description: "One JSON object per line",
        writer: |schema, output| Ok(Box::new(JsonWriter::<_, LineDelimited>::new(&schema, output, Integers::Numbers))),
    },
    Row {
        format: ResultFormat::NdjsonQuoted, name: "ndjson-quoted",
        extensions: &[], media_type: "application/x-ndjson", encoding: Encoding::Json,
        description: "JSON lines with 64-bit integers as strings",
        writer: |schema, output| Ok(Box::new(JsonWriter::<_, LineDelimited>::new(&schema, output, Integers::Strings))),
    },
    Row {
        format: ResultFormat::Arrow, name: "arrow",
        extensions: &["arrow", "arrows"], media_type: "application/vnd.apache.arrow.stream", encoding: Encoding::Binary,
        description: "An Arrow IPC stream",
        writer: |schema, output| Ok(Box::new(ArrowStream(StreamWriter::try_new(output, &schema)?))),
    },
    Row {
        format: ResultFormat::Parquet, name: "parquet",
        extensions: &["parquet"], media_type: "application/vnd.apache.parquet", encoding: Encoding::Compressed,
        description: "An Apache Parquet file, compressed by zstd",
        writer: |schema, output| Ok(Box::new(Parquet::new(&schema, output)?)),
    },
    Row {
        format: ResultFormat::Sam, name: "sam",
        extensions: &["sam"], media_type: "text/x-sam; charset=utf-8", encoding: Encoding::Text,
        description: "SAM lines without a header, of rows with all fields of an alignment",
        writer: |schema, output| Ok(Box::new(sam::SamWriter::new(&schema, output)?)),
    },
    Row {
        format: ResultFormat::Bed, name: "bed",
        extensions: &["bed", "bedgraph"], media_type: "text/x-bed; charset=utf-8", encoding: Encoding::Text,
        description: "BED, of rows with `chrom`, `start` and `end`; the other columns follow",
        writer: |schema, output| Ok(Box::new(bed::BedWriter::new(&schema, output)?)),
    },
    Row {
        format: ResultFormat::Fasta, name: "fasta",
        extensions: &["fasta", "fa", "fna", "faa"], media_type: "text/x-fasta; charset=utf-8", encoding: Encoding::Text,
        description: "FASTA, of rows with `seq` and `name` or `qname`",
        writer: |schema, output| sequences::writer(schema, output, false),
    },
    Row {
        format: ResultFormat::Fastq, name: "fastq",
        extensions: &["fastq", "fq"], media_type: "text/x-fastq; charset=utf-8", encoding: Encoding::Text,
        description: "FASTQ, of rows with `seq`, `qual` and `name` or `qname`",
        writer: |schema, output| sequences::writer(schema, output, true),
    },
    Row {
        format: ResultFormat::Xlsx, name: "xlsx",
        extensions: &["xlsx"], media_type: "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", encoding: Encoding::Compressed,
        description: "An Excel worksheet of at most 1,048,575 rows",
        writer: |schema, output| Ok(Box::new(xlsx::XlsxWriter::new(&schema, output)?)),
    },
    Row {
        format: ResultFormat::Feather, name: "feather",
        extensions: &["feather"], media_type: "application/vnd.apache.arrow.file", encoding: Encoding::Binary,
        description: "An Arrow IPC file, for `read_feather` of pandas and `read_ipc` of polars",
        writer: |schema, output| Ok(Box::new(feather::FeatherWriter::new(&schema, output)?)),
    },
    Row {
        format: ResultFormat::Bytes, name: "bytes",
        extensions: &[], media_type: "application/octet-stream", encoding: Encoding::Binary,
        description: "The bytes of a file",
        writer: |_, output| Ok(Box::new(bytes::BytesWriter(output))),
    },
];

impl ResultFormat {
    /// All formats that a client can choose.
    #[expect(clippy::indexing_slicing, reason = "the compiler evaluates it")]
    pub const ALL: [Self; Self::Bytes as usize] = {
        let (mut all, mut index) = ([Self::Bytes; _], 0);
        while index < Self::Bytes as usize {
            assert!(TABLE[index].format as usize == index, "the rows are in the order of the variants");
            all[index] = TABLE[index].format;
            index += 1;
        }
        all
    };

    #[expect(clippy::indexing_slicing, reason = "the type of the table has a row for each variant")]
    const fn row(self) -> &'static Row {
        &TABLE[self as usize]
    }

    pub const fn name(self) -> &'static str {
        self.row().name
    }

    pub const fn description(self) -> &'static str {
        self.row().description
    }

    /// Returns the file extensions that choose the format.
    pub const fn extensions(self) -> &'static [&'static str] {
        self.row().extensions
    }

    /// Returns the `Content-Type` of a response.
    pub const fn media_type(self) -> &'static str {
        self.row().media_type
    }

    pub(super) const fn encoding(self) -> Encoding {
        self.row().encoding
    }

    /// Whether the format has a header line whose cells may be quoted.
    pub fn is_csv(self) -> bool {
        matches!(self.encoding(), Encoding::Delimited(cells) if cells != Cells::Tabbed)
    }

    /// Whether the format is text, which ends in a line feed.
    pub const fn is_text(self) -> bool {
        !matches!(self.encoding(), Encoding::Binary | Encoding::Compressed)
    }

    /// Whether the format has a compression of its own.
    pub const fn is_compressed(self) -> bool {
        matches!(self.encoding(), Encoding::Compressed)
    }

    /// Returns the name and the value of a setting without which the format would lose something.
    pub const fn setting(self) -> Option<(&'static str, &'static str)> {
        match self {
            Self::Sam => Some(sam::SETTING),
            // The mates of paired reads are matched by their positions in two files.
            Self::Fasta | Self::Fastq => Some(TABLE_ORDER_SETTING),
            _ => None,
        }
    }

    /// Creates a writer, and writes the beginning of the result.
    pub fn writer<'a>(self, schema: SchemaRef, output: impl Write + Send + 'a) -> Created<'a> {
        (self.row().writer)(schema, Box::new(output))
    }

    /// Refuses a schema whose rows the format cannot hold.
    pub fn check(self, schema: &SchemaRef) -> Result<(), OutputError> {
        self.writer(Arc::clone(schema), std::io::sink())?.write(&RecordBatch::new_empty(Arc::clone(schema)))
    }
}

impl FromStr for ResultFormat {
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
