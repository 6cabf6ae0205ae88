//! CSV, quoted as RFC 4180 says, and TSV, quoted not at all.

use std::{io::Write, sync::Arc};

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
    Dialect, OutputError, ResultFormat, ResultWriter,
    format::Encoding,
    nested::{flat_schema, flatten},
    short_cells::{self, Cell, LONG},
    text::{Lines, has_byte},
};

/// The forms of cells; a missing value is an empty cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cells {
    /// CSV with quotes where a cell needs them.
    Plain,
    /// CSV with all strings in quotes, so that an empty one is not taken for a missing value.
    Quoted,
    /// CSV with an apostrophe before strings that programs for spreadsheets would compute.
    Guarded,
    /// TSV without quotes: quality strings are full of quotes and backslashes that awk must see unchanged. A
    /// tab, line feed or carriage return, which no SAM field can hold, is written as `\t`, `\n` or `\r`.
    Tabbed,
}

/// Writes CSV or TSV with a header line.
pub(super) struct DelimitedWriter<W: Write> {
    schema: SchemaRef,
    form: Form,
    lines: Lines<W>,
}

/// The form of the cells, the byte between them, and the text of NULL.
#[derive(Clone, Debug)]
struct Form {
    cells: Cells,
    separator: u8,
    null: Arc<str>,
    /// Whether an empty cell gets quotes: as the only one, it would be an empty line, which readers skip.
    quotes_empty: bool,
}

/// Creates the writer of a format with options; `None` unless it is CSV or TSV.
pub(crate) fn writer_of_dialect<W: Write + Send + 'static>(
    (format, dialect): (ResultFormat, &Dialect),
    schema: &Schema,
    output: W,
) -> Option<Result<Box<dyn ResultWriter>, OutputError>> {
    let Encoding::Delimited(cells) = format.encoding() else { return None };
    let has_other_delimiter = cells == Cells::Tabbed && dialect.delimiter.is_some_and(|byte| byte != b'\t');
    let cells = if has_other_delimiter { Cells::Plain } else { cells };
    Some(DelimitedWriter::of(schema, output, cells, dialect).map(|writer| Box::new(writer) as _))
}

impl<W: Write> DelimitedWriter<W> {
    /// Creates the writer and writes the header line.
    pub(super) fn new(schema: &Schema, output: W, cells: Cells) -> Result<Self, OutputError> {
        Self::of(schema, output, cells, &Dialect::default())
    }

    fn of(schema: &Schema, output: W, cells: Cells, dialect: &Dialect) -> Result<Self, OutputError> {
        let separator = dialect.delimiter.unwrap_or(if cells == Cells::Tabbed { b'\t' } else { b',' });
        let quotes_empty = schema.fields().len() == 1 && cells != Cells::Tabbed;
        let null = dialect.null.as_deref().filter(|null| !null.is_empty()).unwrap_or(if quotes_empty {
            "\"\""
        } else {
            ""
        });
        let form = Form { cells, separator, null: null.into(), quotes_empty };
        let (schema, mut line) = (flat_schema(schema), Vec::new());
        for (index, field) in schema.fields().iter().enumerate() {
            line.extend((index > 0).then_some(separator));
            form.put(field.name(), true, &mut line);
        }
        line.push(b'\n');
        let mut lines = Lines::new(output);
        if dialect.header != Some(false) {
            lines.output.write_all(&line)?;
        }
        Ok(Self { schema, form, lines })
    }
}

/// Appends the lines of a batch without nested columns.
fn put_lines(batch: &RecordBatch, form: &Form, out: &mut Vec<u8>) -> Result<(), OutputError> {
    /// The cells that are filled before they are copied; they stay in the fastest cache.
    const CELLS_MAX: usize = 1024;
    let widened = |column: &ArrayRef| match column.data_type() {
        DataType::UInt64 => Ok(column.clone()),
        other if other.is_integer() => cast(column, &DataType::Int64),
        _ => Ok(column.clone()),
    };
    let (arrays, options) =
        (batch.columns().iter().map(widened).collect::<Result<Vec<_>, _>>()?, FormatOptions::default());
    let width = arrays.len();
    if width == 0 {
        out.resize(out.len() + batch.num_rows(), b'\n');
        return Ok(());
    }
    let columns = arrays.iter().enumerate().map(|(index, array)| {
        let separator = if index + 1 == width { b'\n' } else { form.separator };
        Ok((
            array.logical_nulls().filter(|nulls| nulls.null_count() > 0),
            Values::of(array, form, &options)?,
            separator,
        ))
    });
    let mut columns: Vec<(Option<NullBuffer>, _, u8)> = columns.collect::<Result<_, ArrowError>>()?;
    let (step, mut cells) = (CELLS_MAX.div_ceil(width), Vec::new());
    for from in (0..batch.num_rows()).step_by(step) {
        cells.resize(step.min(batch.num_rows() - from) * width, LONG);
        for (index, (nulls, values, separator)) in columns.iter().enumerate() {
            let own = cells.get_mut(index..).unwrap_or_default();
            values.fill(from, own.iter_mut().step_by(width), *separator);
            if let Some(nulls) = nulls {
                let missing =
                    own.iter_mut().step_by(width).zip(from..).filter(|(_, row)| nulls.is_null(*row));
                missing.for_each(|(cell, _)| {
                    short_cells::set_text(cell, form.null.as_bytes(), form.null.len(), *separator)
                });
            }
        }
        short_cells::put(&cells, out, |index, out| {
            let (row, column) = (index as u32 / width as u32, index as u32 % width as u32);
            columns.get_mut(column as usize).map_or(Ok(()), |(nulls, values, separator)| {
                match nulls.as_ref().is_some_and(|nulls| nulls.is_null(from + row as usize)) {
                    true => out.extend_from_slice(form.null.as_bytes()),
                    false => values.put(from + row as usize, form, out)?,
                }
                out.push(*separator);
                Ok::<_, ArrowError>(())
            })
        })?;
    }
    Ok(())
}

impl<W: Write + Send> ResultWriter for DelimitedWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        let form = &self.form;
        self.lines.write(&flatten(batch, &self.schema)?, |batch, out| put_lines(batch, form, out))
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
    fn of(column: &'a ArrayRef, cells: &Form, options: &FormatOptions<'a>) -> Result<Self, ArrowError> {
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

    /// Fills the cells of the rows from one on.
    fn fill<'c>(&self, from: usize, cells: impl Iterator<Item = &'c mut Cell>, separator: u8) {
        let text = |cell: &mut Cell, texts: &StringArray, row: usize| match texts
            .value_offsets()
            .get(row..row.saturating_add(2))
        {
            Some(&[start, end]) => {
                let bytes = texts.value_data().get(start as usize..).unwrap_or_default();
                short_cells::set_text(cell, bytes, (end - start) as usize, separator);
            }
            // The key of a missing value may be any number.
            _ => *cell = LONG,
        };
        match self {
            Self::Integers(integers) => cells
                .zip(integers.get(from..).unwrap_or_default())
                .for_each(|(cell, value)| short_cells::set_integer(cell, *value, separator)),
            Self::Plain(texts) => cells.zip(from..).for_each(|(cell, row)| text(cell, texts, row)),
            Self::Keyed(keys, texts) => {
                let (mut last, mut known) = (None, LONG);
                for (cell, key) in cells.zip(keys.get(from..).unwrap_or_default()) {
                    if last.replace(key) != Some(key) {
                        text(&mut known, texts, *key as usize);
                    }
                    *cell = known;
                }
            }
            Self::Floats(..) | Self::Others(..) => cells.for_each(|cell| *cell = LONG),
        }
    }

    #[inline]
    fn put(&mut self, row: usize, cells: &Form, out: &mut Vec<u8>) -> Result<(), ArrowError> {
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

pub(super) fn is_text(data_type: &DataType) -> bool {
    match data_type {
        DataType::Dictionary(_, value) => value.is_string(),
        other => other.is_string(),
    }
}

impl Form {
    /// Whether all strings of a column are written as they are.
    fn are_plain(&self, texts: &StringArray) -> bool {
        let separator = self.separator;
        match self.cells {
            Cells::Tabbed => !has_byte(texts, |byte| byte <= b'\r'),
            Cells::Plain => {
                (self.null.is_empty() || self.null.contains('"'))
                    && !(self.quotes_empty && texts.offsets().lengths().any(|length| length == 0))
                    && !has_byte(texts, |byte| (byte <= b'\r') | (byte == separator) | (byte == b'"'))
            }
            Cells::Quoted | Cells::Guarded => false,
        }
    }

    /// Appends a cell, with the quotes or escapes that its form demands.
    fn put(&self, cell: &str, is_text: bool, out: &mut Vec<u8>) {
        /// The characters that begin a formula.
        const FORMULA: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];
        let guard =
            if self.cells == Cells::Guarded && is_text && cell.starts_with(FORMULA) { "'" } else { "" };
        let is_quoted = self.cells != Cells::Tabbed
            && (cell.contains([char::from(self.separator), '"', '\n', '\r'])
                || if cell.is_empty() { self.quotes_empty } else { *cell == *self.null });
        let mut put = |parts: &[&str]| parts.iter().for_each(|part| out.extend_from_slice(part.as_bytes()));
        if self.cells == Cells::Tabbed && cell.contains(['\t', '\n', '\r']) {
            put(&[&cell.replace('\t', "\\t").replace('\n', "\\n").replace('\r', "\\r")]);
        } else if is_quoted || (self.cells == Cells::Quoted && is_text) {
            put(&["\"", guard, &cell.replace('"', "\"\""), "\""]);
        } else {
            put(&[guard, cell]);
        }
    }
}
