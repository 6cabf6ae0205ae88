//! Rows that hold all fields of an alignment, as lines of SAM (SAM v1 § 1.4, § 1.5).
//!
//! The output has no header: its rows may come from any tables, whose headers `SHOW HEADER FROM` prints. Tags
//! come out as they were in the file if the query ran with `genomdb.raw_tags`, which requests for SAM switch
//! on. Rows that never had raw tags, as those of a table made by a query, have the types that their columns
//! show.

use std::io::Write;

use arrow::{
    array::{Array, ArrayRef, AsArray, BinaryArray, Int64Array, RecordBatch, StringArray},
    compute::cast,
    datatypes::{DataType, Float32Type, Int64Type, Schema},
};
use genomdb_formats::sam::write_optional_fields;
use genomdb_genome::{put_integer, schema::alignment::RAW_TAGS};

use super::{
    OutputError, ResultWriter,
    text::{Lines, has_byte},
};

/// The setting that a query needs if its rows become SAM.
pub(super) const SETTING: (&str, &str) = ("genomdb.raw_tags", "true");

/// The columns that become the eleven mandatory fields, with the sign or the number for a missing value.
const FIELDS: [(&str, Missing); 11] = [
    ("qname", Missing::Star),
    ("flag", Missing::Number(0)),
    ("chrom", Missing::Star),
    ("pos", Missing::Number(0)),
    ("mapq", Missing::Number(255)),
    ("cigar", Missing::Star),
    ("mate_chrom", Missing::Star),
    ("mate_pos", Missing::Number(0)),
    ("tlen", Missing::Number(0)),
    ("seq", Missing::Star),
    ("qual", Missing::Star),
];
/// The index of `chrom` in [`FIELDS`].
const REFERENCE: usize = 2;
/// The index of `mate_chrom` in [`FIELDS`].
const MATE_REFERENCE: usize = 6;

#[derive(Clone, Copy)]
enum Missing {
    Star,
    Number(i64),
}

/// Writes a line for each row.
pub(super) struct SamWriter<W: Write> {
    columns: Columns,
    lines: Lines<W>,
}

/// The indexes of the columns that are written.
struct Columns {
    /// Those of [`FIELDS`].
    fields: Vec<usize>,
    tags: Option<usize>,
}

impl<W: Write> SamWriter<W> {
    /// Creates the writer, unless a column is missing or of another type.
    pub(super) fn new(schema: &Schema, output: W) -> Result<Self, OutputError> {
        let fields = FIELDS.map(|(name, missing)| {
            let index = schema.index_of(name).ok();
            let fits =
                index.and_then(|index| schema.fields().get(index)).is_some_and(|field| match missing {
                    Missing::Number(_) => field.data_type().is_integer(),
                    Missing::Star => is_text(field.data_type()),
                });
            index.filter(|_| fits).ok_or(name)
        });
        let fields: Vec<usize> =
            fields.into_iter().collect::<Result<_, _>>().map_err(OutputError::NoAlignments)?;
        let tags = schema.index_of("tags").ok();
        Ok(Self { columns: Columns { fields, tags }, lines: Lines::new(output) })
    }
}

fn is_text(data_type: &DataType) -> bool {
    match data_type {
        DataType::Dictionary(_, values) => is_text(values),
        other => other.is_string() || *other == DataType::Null,
    }
}

impl<W: Write + Send> ResultWriter for SamWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        self.lines.write(batch, |batch, out| self.columns.put_lines(batch, out))
    }

    fn finish(self: Box<Self>) -> Result<(), OutputError> {
        self.lines.finish()
    }
}

impl Columns {
    fn put_lines(&self, batch: &RecordBatch, line: &mut Vec<u8>) -> Result<(), OutputError> {
        let columns = self.fields.iter().zip(FIELDS).filter_map(|(&index, (_, missing))| {
            let data_type = match missing {
                Missing::Star => DataType::Utf8,
                Missing::Number(_) => DataType::Int64,
            };
            batch.columns().get(index).map(|column| cast(column, &data_type))
        });
        let columns = columns.collect::<Result<Vec<ArrayRef>, _>>()?;
        let tags = self.tags.and_then(|index| batch.columns().get(index));
        let tags = tags.map(Tags::of).transpose()?.unwrap_or_default();
        let fields = columns.iter().zip(FIELDS).map(|(column, (_, missing))| match missing {
            Missing::Number(missing) => Values::Numbers(column.as_primitive(), missing),
            Missing::Star => Values::Texts(
                column.as_string(),
                has_byte(column.as_string(), |byte| (byte < b' ') | (byte == 0x7f)),
            ),
        });
        let fields: Vec<Values<'_>> = fields.collect();
        for row in 0..batch.num_rows() {
            let text = |index: usize| fields.get(index)?.text(row);
            let is_same = text(REFERENCE).is_some_and(|own| Some(own) == text(MATE_REFERENCE));
            for (index, values) in fields.iter().enumerate() {
                if index == MATE_REFERENCE && is_same {
                    line.push(b'=')
                } else {
                    values.put(row, line)
                }
                line.push(b'\t');
            }
            line.pop();
            tags.push(row, line)?;
            line.push(b'\n');
        }
        Ok(())
    }
}

/// The values of a mandatory field.
enum Values<'a> {
    /// With the number for a missing one.
    Numbers(&'a Int64Array, i64),
    /// With whether one has a control character.
    Texts(&'a StringArray, bool),
}

impl Values<'_> {
    #[inline]
    fn text(&self, row: usize) -> Option<&str> {
        match self {
            Self::Texts(texts, _) if texts.is_valid(row) => Some(texts.value(row)),
            _ => None,
        }
    }

    #[inline]
    fn put(&self, row: usize, line: &mut Vec<u8>) {
        match (self, self.text(row)) {
            (Self::Numbers(numbers, missing), _) => {
                put_integer(if numbers.is_valid(row) { numbers.value(row) } else { *missing }, line);
            }
            (Self::Texts(_, true), Some(text)) => push_text(line, text),
            (_, text) => line.extend_from_slice(text.unwrap_or("*").as_bytes()),
        }
    }
}

/// The tags of a batch.
#[derive(Default)]
struct Tags {
    /// The tags as BAM stores them.
    raw: Option<BinaryArray>,
    /// The views, if there are no raw tags: name, type as SAM writes it, values as the few types that SAM
    /// has.
    views: Vec<(String, &'static str, ArrayRef)>,
}

impl Tags {
    fn of(column: &ArrayRef) -> Result<Self, OutputError> {
        let Some(tags) = column.as_struct_opt() else { return Ok(Self::default()) };
        if let Some(raw) = tags.column_by_name(RAW_TAGS).and_then(|raw| raw.as_binary_opt()) {
            return Ok(Self { raw: Some(raw.clone()), views: Vec::new() });
        }
        let views = tags.fields().iter().zip(tags.columns()).filter_map(|(field, values)| {
            // A view may name its type, as `XS:A`.
            let (name, named) = field.name().split_once(':').unwrap_or((field.name().as_str(), ""));
            let (kind, data_type) = match values.data_type() {
                DataType::List(item) if item.data_type().is_integer() => ("B:i", list(DataType::Int64)),
                DataType::List(item) if item.data_type().is_floating() => ("B:f", list(DataType::Float32)),
                other if other.is_integer() => ("i", DataType::Int64),
                other if other.is_floating() => ("f", DataType::Float32),
                other if is_text(other) && named == "A" => ("A", DataType::Utf8),
                other if is_text(other) && named == "H" => ("H", DataType::Utf8),
                other if is_text(other) => ("Z", DataType::Utf8),
                _ => return None,
            };
            Some(cast(values, &data_type).map(|values| (name.to_owned(), kind, values)))
        });
        Ok(Self { raw: None, views: views.collect::<Result<_, _>>()? })
    }

    fn push(&self, row: usize, line: &mut Vec<u8>) -> Result<(), OutputError> {
        if let Some(raw) = &self.raw {
            return if raw.is_valid(row) { Ok(write_optional_fields(raw.value(row), line)?) } else { Ok(()) };
        }
        for (name, kind, values) in self.views.iter().filter(|(_, _, values)| values.is_valid(row)) {
            // A letter is a single character: a longer text in an `A` view is written as text.
            let is_text = *kind == "A" && values.as_string::<i32>().value(row).len() != 1;
            for part in ["\t", name.as_str(), ":", if is_text { "Z" } else { *kind }] {
                line.extend_from_slice(part.as_bytes());
            }
            match values.as_list_opt::<i32>() {
                Some(lists) => {
                    let items = lists.value(row);
                    (0..items.len()).for_each(|item| push_value(line, b',', &items, item));
                }
                None => push_value(line, b':', values, row),
            }
        }
        Ok(())
    }
}

fn list(item: DataType) -> DataType {
    DataType::new_list(item, true)
}

/// Appends a divider and a value.
fn push_value(line: &mut Vec<u8>, divider: u8, values: &ArrayRef, row: usize) {
    line.push(divider);
    if let Some(values) = values.as_primitive_opt::<Int64Type>() {
        put_integer(values.value(row), line);
    } else if let Some(values) = values.as_primitive_opt::<Float32Type>() {
        line.extend_from_slice(values.value(row).to_string().as_bytes());
    } else if let Some(values) = values.as_string_opt::<i32>() {
        push_text(line, values.value(row));
    }
}

/// Appends a text. A query may yield characters that would end the field, which SAM cannot write.
fn push_text(line: &mut Vec<u8>, text: &str) {
    line.extend(text.bytes().map(|byte| if byte.is_ascii_control() { b' ' } else { byte }));
}
