//! CSV, quoted as RFC 4180 says, and TSV, quoted not at all.

use std::io::Write;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, RecordBatch, StringArray},
    buffer::NullBuffer,
    compute::cast,
    datatypes::{DataType, Float64Type, Int32Type, Int64Type, Schema, SchemaRef},
    error::ArrowError,
    util::display::{ArrayFormatter, FormatOptions},
};
use genomdb_genome::put_integer;

use super::{
    OutputError, ResultWriter,
    nested::{flat_schema, flatten},
    text::{Lines, has_byte},
};

/// The forms of cells; a missing value is an empty cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cells {
    /// CSV with quotes where a cell needs them.
    Plain,
    /// CSV with all texts in quotes, so that an empty one is not taken for a missing value.
    Quoted,
    /// CSV with an apostrophe before texts that programs for spreadsheets would compute.
    Guarded,
    /// TSV without quotes: quality strings are full of quotes and backslashes that awk must see unchanged. A
    /// tab, line feed or carriage return, which no SAM field can hold, is written as `\t`, `\n` or `\r`.
    Tabbed,
}

/// Writes CSV or TSV with a header line.
pub(super) struct DelimitedWriter<W: Write> {
    schema: SchemaRef,
    cells: Cells,
    lines: Lines<W>,
}

impl<W: Write> DelimitedWriter<W> {
    /// Creates the writer and writes the header line.
    pub(super) fn new(schema: &Schema, output: W, cells: Cells) -> Result<Self, OutputError> {
        let mut writer = Self { schema: flat_schema(schema), cells, lines: Lines::new(output) };
        writer.lines.write(1, |_, line| {
            for (index, field) in writer.schema.fields().iter().enumerate() {
                line.extend((index > 0).then_some(cells.separator()));
                cells.put(field.name(), true, line);
            }
            Ok(())
        })?;
        Ok(writer)
    }
}

impl<W: Write + Send> ResultWriter for DelimitedWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        let (cells, options) = (self.cells, FormatOptions::default());
        let widened = |column: &ArrayRef| match column.data_type() {
            DataType::UInt64 => Ok(column.clone()),
            other if other.is_integer() => cast(column, &DataType::Int64),
            _ => Ok(column.clone()),
        };
        let arrays =
            flatten(batch, &self.schema)?.columns().iter().map(widened).collect::<Result<Vec<_>, _>>()?;
        let columns =
            arrays.iter().map(|array| Ok((array.logical_nulls(), Values::of(array, cells, &options)?)));
        let mut columns: Vec<(Option<NullBuffer>, _)> = columns.collect::<Result<_, ArrowError>>()?;
        let separator = cells.separator();
        self.lines.write(batch.num_rows(), |row, line| {
            for (nulls, values) in &mut columns {
                if nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)) {
                    values.put(row, cells, line)?;
                }
                line.push(separator);
            }
            line.truncate(line.len() - columns.len().min(1));
            Ok(())
        })
    }

    fn finish(self: Box<Self>) -> Result<(), OutputError> {
        self.lines.finish()
    }
}

/// The number of distinct floats whose text is kept.
const FLOATS_KEPT: usize = 256;

/// The values of a column. Those of which most large results consist are written without a formatter.
enum Values<'a> {
    Integers(&'a [i64]),
    /// Strings that need no quotes or escapes.
    Plain(&'a StringArray),
    /// The same by their keys.
    Keyed(&'a [i32], &'a StringArray),
    /// With the bits and the text of recent values: frequencies and scores repeat, and their digits take long to find.
    Floats(&'a [f64], ArrayFormatter<'a>, Vec<(u64, String)>),
    /// With a buffer, and whether they are strings.
    Others(ArrayFormatter<'a>, String, bool),
}

impl<'a> Values<'a> {
    fn of(column: &'a ArrayRef, cells: Cells, options: &FormatOptions<'a>) -> Result<Self, ArrowError> {
        let plain = |column: &'a ArrayRef| column.as_string_opt().filter(|texts| cells.are_plain(texts));
        let keyed =
            column.as_dictionary_opt::<Int32Type>().filter(|keyed| keyed.values().len() <= keyed.len());
        let formatter = || ArrayFormatter::try_new(column, options);
        Ok(if let Some(integers) = column.as_primitive_opt::<Int64Type>() {
            Self::Integers(integers.values())
        } else if let Some(floats) = column.as_primitive_opt::<Float64Type>() {
            Self::Floats(floats.values(), formatter()?, vec![(0, String::new()); FLOATS_KEPT])
        } else if let Some(texts) = plain(column) {
            Self::Plain(texts)
        } else if let Some((keyed, texts)) = keyed.and_then(|keyed| Some((keyed, plain(keyed.values())?))) {
            Self::Keyed(keyed.keys().values(), texts)
        } else {
            Self::Others(formatter()?, String::new(), is_text(column.data_type()))
        })
    }

    #[inline]
    fn put(&mut self, row: usize, cells: Cells, out: &mut Vec<u8>) -> Result<(), ArrowError> {
        match self {
            Self::Integers(integers) => put_integer(integers.get(row).copied().unwrap_or_default(), out),
            Self::Plain(texts) => out.extend_from_slice(texts.value(row).as_bytes()),
            Self::Keyed(keys, texts) => {
                out.extend_from_slice(keys.get(row).map_or("", |key| texts.value(*key as usize)).as_bytes());
            }
            Self::Floats(floats, formatter, recent) => {
                let bits = floats.get(row).map_or(0, |float| float.to_bits());
                let place = (bits.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as usize % FLOATS_KEPT;
                if let Some((known, text)) = recent.get_mut(place) {
                    if *known != bits || text.is_empty() {
                        *known = bits;
                        text.clear();
                        formatter.value(row).write(text)?;
                    }
                    out.extend_from_slice(text.as_bytes());
                }
            }
            Self::Others(formatter, text, is_text) => {
                text.clear();
                formatter.value(row).write(text)?;
                cells.put(text, *is_text, out);
            }
        }
        Ok(())
    }
}

fn is_text(data_type: &DataType) -> bool {
    match data_type {
        DataType::Dictionary(_, value) => value.is_string(),
        other => other.is_string(),
    }
}

impl Cells {
    fn separator(self) -> u8 {
        if self == Self::Tabbed { b'\t' } else { b',' }
    }

    /// Whether all strings of a column are written as they are.
    fn are_plain(self, texts: &StringArray) -> bool {
        match self {
            Self::Tabbed => !has_byte(texts, |byte| byte <= b'\r'),
            Self::Plain => !has_byte(texts, |byte| (byte <= b'\r') | (byte == b',') | (byte == b'"')),
            Self::Quoted | Self::Guarded => false,
        }
    }

    /// Appends a cell, with the quotes or escapes that its form demands.
    fn put(self, cell: &str, is_text: bool, out: &mut Vec<u8>) {
        /// The characters that begin a formula.
        const FORMULA: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];
        let guard = if self == Self::Guarded && is_text && cell.starts_with(FORMULA) { "'" } else { "" };
        let is_quoted = self != Self::Tabbed && cell.contains([',', '"', '\n', '\r']);
        let mut put = |parts: &[&str]| parts.iter().for_each(|part| out.extend_from_slice(part.as_bytes()));
        if self == Self::Tabbed && cell.contains(['\t', '\n', '\r']) {
            put(&[&cell.replace('\t', "\\t").replace('\n', "\\n").replace('\r', "\\r")]);
        } else if is_quoted || (self == Self::Quoted && is_text) {
            put(&["\"", guard, &cell.replace('"', "\"\""), "\""]);
        } else {
            put(&[guard, cell]);
        }
    }
}
