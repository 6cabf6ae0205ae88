//! Rows with coordinates as BED: `chrom`, `start` and `end`, then the other columns in their order.

use std::io::Write;

use arrow::{
    array::{Array as _, RecordBatch},
    datatypes::{Schema, SchemaRef},
    util::display::{ArrayFormatter, FormatOptions},
};

use super::{
    OutputError, ResultWriter,
    nested::{flat_schema, flatten},
};

const COORDINATES: [&str; 3] = ["chrom", "start", "end"];
/// The other columns of `methylation`, in the order of bedMethyl. Four counts follow them there, which it does not have.
const METHYLATION: [&str; 11] = [
    "name",
    "score",
    "strand",
    "thick_start",
    "thick_end",
    "color",
    "coverage",
    "percent",
    "modified",
    "canonical",
    "other",
];

/// Whether rows have all columns of `methylation`, and no counts of their own after these.
pub(crate) fn is_bedmethyl(schema: &Schema) -> bool {
    let numbers = schema.fields().iter().filter(|field| field.data_type().is_numeric());
    METHYLATION.iter().all(|name| schema.index_of(name).is_ok())
        && numbers
            .filter(|field| !COORDINATES.iter().chain(&METHYLATION).any(|name| name == field.name()))
            .count()
            < 4
}

/// Writes a line for each row, without a header.
pub(super) struct BedWriter<W: Write> {
    schema: SchemaRef,
    /// The columns of the rows, in the order of the line.
    columns: Vec<usize>,
    is_bedmethyl: bool,
    output: W,
    lines: String,
    rows: usize,
}

impl<W: Write> BedWriter<W> {
    /// Creates the writer, unless the rows have no coordinates.
    pub(super) fn new(schema: &Schema, output: W) -> Result<Self, OutputError> {
        let schema = flat_schema(schema);
        let place = COORDINATES.map(|name| schema.index_of(name).map_err(|_| name));
        let missing =
            |missing| OutputError::NoColumn { format: "BED", columns: "`chrom`, `start`, `end`", missing };
        let mut columns = place.into_iter().collect::<Result<Vec<_>, _>>().map_err(missing)?;
        let is_bedmethyl = is_bedmethyl(&schema);
        columns.extend(METHYLATION.iter().filter(|_| is_bedmethyl).flat_map(|name| schema.index_of(name)));
        let others: Vec<usize> =
            (0..schema.fields().len()).filter(|index| !columns.contains(index)).collect();
        columns.extend(others);
        Ok(Self { schema, columns, is_bedmethyl, output, lines: String::new(), rows: 0 })
    }
}

/// Returns why a text cannot be the field with this index.
fn fault(index: usize, text: &str) -> Option<&'static str> {
    match index {
        1 | 2 if text.starts_with('-') => Some("BED cannot hold a negative position"),
        _ => text.contains(['\t', '\n', '\r']).then_some("BED cannot hold a tab or a line break"),
    }
}

impl<W: Write + Send> ResultWriter for BedWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        let batch = flatten(batch, &self.schema)?.project(&self.columns)?;
        let options = FormatOptions::default();
        let columns = batch
            .columns()
            .iter()
            .map(|column| Ok((column.logical_nulls(), ArrayFormatter::try_new(column, &options)?)));
        let columns = columns.collect::<Result<Vec<_>, OutputError>>()?;
        self.lines.clear();
        for row in 0..batch.num_rows() {
            self.rows += 1;
            for (place, (nulls, formatter)) in columns.iter().enumerate() {
                if place > 0 {
                    self.lines.push('\t');
                }
                if nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)) {
                    let start = self.lines.len();
                    formatter.value(row).write(&mut self.lines)?;
                    if let Some(reason) = fault(place, self.lines.get(start..).unwrap_or_default()) {
                        let column = batch.schema_ref().field(place).name().clone();
                        return Err(OutputError::Value { row: self.rows, column, reason: reason.to_owned() });
                    }
                } else if let Some(column) = COORDINATES.get(place) {
                    return Err(OutputError::NoValue { row: self.rows, column, format: "BED" });
                } else {
                    self.lines.push('.');
                }
                if self.is_bedmethyl && place + 1 == COORDINATES.len() + METHYLATION.len() {
                    self.lines.push_str("\t0\t0\t0\t0");
                }
            }
            self.lines.push('\n');
        }
        Ok(self.output.write_all(self.lines.as_bytes())?)
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        Ok(self.output.flush()?)
    }
}
