//! Record batches as the records of a file: alignments, variants or features.
//!
//! An encoder finds the fields of a record by the names of the columns. Two more columns may tell where a row was
//! loaded from: [`ROW_SOURCE`], and [`ROW_LINE`] with the line of its file. The line supplies spellings, such as `1e3`
//! or the order of INFO, only for values that the row still has.

mod alignments;
mod cells;
mod features;
mod variants;

use std::collections::{BTreeSet, HashMap, HashSet};

use arrow_array::{Array as _, ArrayRef, Int64Array, RecordBatch, StringArray, cast::AsArray as _};
use arrow_schema::{DataType, Field, Schema};
use genomdb_genome::{
    ContigId, Contigs, Line, Lines,
    feature::FeatureFormat,
    schema::{CONTIG_NUMBER, ROW_FORMATS, ROW_LINE, ROW_SOURCE, alignment, feature, variant},
};

pub use alignments::{AlignmentEncoder, tags_as_text};
use cells::Cells;
pub use features::{FeatureEncoder, Genes};
pub use variants::{VariantEncoder, variant_fields};

use crate::{Fault, FormatError};

/// The records that a file holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordFormat {
    /// SAM, BAM or CRAM.
    Alignments,
    /// VCF or BCF.
    Variants,
    /// A format of features; [`FeatureFormat::Bed`] also stands for its relatives.
    Features(FeatureFormat),
}

/// The columns of some rows by what becomes of them in a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ColumnUse {
    /// The indexes of the columns that the encoder reads.
    pub read: Vec<usize>,
    /// The names of those that are added to a record: tags, INFO fields, attributes or further columns.
    pub added: Vec<String>,
    /// The names of the columns for which the format has no field.
    pub lost: Vec<String>,
}

impl RecordFormat {
    /// Returns the name for messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Alignments => "SAM",
            Self::Variants => "VCF",
            Self::Features(format) => format.name(),
        }
    }

    /// Returns the columns without which there is no record.
    pub const fn needed(self) -> &'static [&'static str] {
        match self {
            Self::Alignments => &[
                "qname",
                "flag",
                "chrom",
                "pos",
                "mapq",
                "cigar",
                "mate_chrom",
                "mate_pos",
                "tlen",
                "seq",
                "qual",
            ],
            Self::Variants => &["chrom", "pos", "ref", "alt"],
            Self::Features(FeatureFormat::Gff3 | FeatureFormat::Gtf | FeatureFormat::IntervalList) => {
                &["chrom", "start", "end"]
            }
            Self::Features(_) => &["chrom", "start", "end", "name", "score", "strand", "attributes"],
        }
    }

    /// Returns the first needed column that a schema lacks; a 0-based `start` serves as `pos`.
    pub fn missing(self, schema: &Schema) -> Option<&'static str> {
        let has = |name: &str| schema.index_of(name).is_ok();
        self.needed().iter().copied().find(|name| !has(name) && !has(&name.replace("pos", "start")))
    }

    /// Sorts out the columns of a schema. The `unchanged` ones have the values of [`ROW_LINE`].
    pub fn columns(self, schema: &Schema, unchanged: &BTreeSet<String>) -> ColumnUse {
        let (mut columns, mut names) = (ColumnUse::default(), HashSet::new());
        for (index, field) in schema.fields().iter().enumerate() {
            let name = field.name();
            if !names.insert(name) {
                columns.lost.push(name.clone());
            } else if unchanged.contains(name) {
                columns.read.extend(self.reads_unchanged(name, schema, unchanged).then_some(index));
            } else if self.is_standard(name) || name == ROW_FORMATS {
                columns.read.extend((name != "source").then_some(index));
            } else if self.can_add(field) {
                columns.read.push(index);
                columns.added.push(name.clone());
            } else if name != CONTIG_NUMBER {
                columns.lost.push(name.clone());
            }
        }
        columns
    }

    fn is_standard(self, name: &str) -> bool {
        let columns = match self {
            Self::Alignments => alignment::COLUMNS,
            Self::Variants => variant::COLUMNS,
            Self::Features(_) => feature::COLUMNS,
        };
        columns.iter().any(|column| column.name == name)
    }

    /// Whether an unchanged column is needed all the same. Alignments have no line that could stand for it.
    fn reads_unchanged(self, name: &str, schema: &Schema, unchanged: &BTreeSet<String>) -> bool {
        let is_changed = |name: &str| schema.index_of(name).is_ok() && !unchanged.contains(name);
        match (self, name) {
            (Self::Alignments, "start" | "mate_start") => {
                schema.index_of(&name.replace("start", "pos")).is_err()
            }
            (Self::Alignments, "pos" | "mate_pos") => !is_changed(&name.replace("pos", "start")),
            (Self::Alignments, "read_group") => is_changed("sample") || !unchanged.contains("tags"),
            // The header gives the sample of each new read group.
            (Self::Alignments, "sample") => is_changed("read_group"),
            (Self::Alignments, _) => name == "tags" || self.needed().contains(&name),
            (Self::Variants, _) => name == "chrom",
            (Self::Features(_), _) => matches!(name, "chrom" | "start" | "end"),
        }
    }

    fn can_add(self, field: &Field) -> bool {
        let name = field.name().as_bytes();
        let is_word = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.');
        let is_name = match self {
            Self::Alignments => {
                matches!(name, [a, b] if a.is_ascii_alphabetic() && b.is_ascii_alphanumeric())
            }
            Self::Features(format) if !format.is_gff() => format.is_bed(),
            Self::Variants | Self::Features(_) => !name.is_empty() && name.iter().all(is_word),
        };
        is_name && Cells::shape(field.data_type()).is_some()
    }
}

/// The columns and contigs of the rows, as every encoder needs them.
#[derive(Clone, Debug, Default)]
pub struct RowLayout {
    /// The columns that have the values of [`ROW_LINE`]; a batch need not hold them.
    pub unchanged: BTreeSet<String>,
    /// As [`ColumnUse::added`].
    pub added: Vec<String>,
    /// The contigs as the rows name them.
    pub contigs: Contigs,
    /// The same contigs as the file names them.
    pub written_contigs: Contigs,
}

impl RowLayout {
    /// Returns a column, unless the line stands for it.
    fn changed<'a>(&self, batch: &'a RecordBatch, name: &str) -> Option<&'a ArrayRef> {
        batch.column_by_name(name).filter(|_| !self.unchanged.contains(name))
    }

    /// Returns where the values of a field come from.
    fn values(&self, batch: &RecordBatch, name: &str) -> Result<Values, Fault> {
        Ok(match self.changed(batch, name) {
            Some(column) => Values::Cells(Cells::new(name, column)?),
            None if self.unchanged.contains(name) => Values::Spelled,
            None => Values::Absent,
        })
    }

    fn added_cells(&self, batch: &RecordBatch) -> Result<Vec<(String, Cells)>, Fault> {
        let columns = self.added.iter().filter_map(|name| Some((name, batch.column_by_name(name)?)));
        columns.map(|(name, column)| Ok((name.clone(), Cells::new(name, column)?))).collect()
    }

    /// Returns the number of a contig and its name in the file.
    fn contig<'a>(&'a self, name: Option<&str>, spelled: &'a [u8]) -> Result<(ContigId, &'a [u8]), Fault> {
        let name = name.ok_or_else(|| Fault::new("chrom", "it is NULL"))?;
        let id = self.contigs.id(name);
        let (id, written) = id
            .and_then(|id| Some((id, self.written_contigs.get(id)?.name.as_bytes())))
            .ok_or_else(|| Fault::new("chrom", format!("the header has no contig `{name}`")))?;
        // A table shows unprintable bytes of a name as escapes.
        let is_escaped = self.unchanged.contains("chrom") && !spelled.iter().all(u8::is_ascii_graphic);
        Ok((id, if is_escaped { spelled } else { written }))
    }
}

/// The values of one field of the records.
enum Values {
    /// Those of the line.
    Spelled,
    Cells(Cells),
    /// The rows have no such column.
    Absent,
}

impl Values {
    /// Appends the value of a row, `.` for NULL; `spelled` is the text of its line.
    fn put(&self, row: usize, spelled: Option<&[u8]>, out: &mut Vec<u8>) -> Result<(), String> {
        match self {
            Self::Spelled => out.extend_from_slice(spelled.unwrap_or(b".")),
            Self::Cells(cells) => return cells.put_as(row, spelled, b"", out),
            Self::Absent => out.push(b'.'),
        }
        Ok(())
    }
}

/// A column of strings that a batch may lack.
struct Strings(Option<StringArray>);

impl Strings {
    fn new(batch: &RecordBatch, name: &str) -> Result<Self, Fault> {
        let cast = |column| cells::cast(name, column, &DataType::Utf8);
        let column = batch.column_by_name(name).map(cast).transpose()?;
        Ok(Self(column.map(|column| column.as_string().clone())))
    }

    fn get(&self, row: usize) -> Option<&str> {
        self.0.as_ref().filter(|strings| strings.is_valid(row)).map(|strings| strings.value(row))
    }
}

/// Where the rows of a batch were loaded from.
struct Loaded {
    sources: Strings,
    lines: Strings,
}

impl Loaded {
    fn new(batch: &RecordBatch) -> Result<Self, Fault> {
        Ok(Self { sources: Strings::new(batch, ROW_SOURCE)?, lines: Strings::new(batch, ROW_LINE)? })
    }

    /// Returns what is known of the source of a row.
    fn for_source<'a, T>(&self, row: usize, known: &'a HashMap<String, T>) -> Option<&'a T> {
        known.get(self.sources.get(row)?)
    }
}

/// Returns a column of integers that a batch must have.
fn needed_integers(batch: &RecordBatch, name: &str) -> Result<Int64Array, Fault> {
    cells::integers(name, batch.column_by_name(name).ok_or_else(|| Fault::new(name, "it is missing"))?)
}

/// Returns the `line` of each row of a batch, whose first row has this `number` among all.
fn lines_of(
    batch: &RecordBatch,
    number: u64,
    mut line: impl FnMut(usize, &mut Vec<u8>) -> Result<Line<'_>, Fault>,
) -> Result<Lines, FormatError> {
    let (mut lines, mut text) = (Lines::default(), Vec::new());
    if let Some([first, .., last]) =
        batch.column_by_name(ROW_LINE).and_then(|lines| Some(lines.as_string_opt::<i32>()?.value_offsets()))
    {
        lines.reserve((last - first) as usize + 16 * batch.num_rows());
    }
    for (row, number) in (0..batch.num_rows()).zip(number..) {
        text.clear();
        lines.push(&line(row, &mut text).map_err(|fault| row_error(number, None, fault))?);
    }
    Ok(lines)
}

/// Returns the error of the row with this `number`, from 1.
fn row_error(number: u64, name: Option<&str>, fault: Fault) -> FormatError {
    FormatError::record(&"the result".into(), number, name.map(str::as_bytes), fault)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_read_added_or_lost() {
        let field = |name: &str, data_type| Field::new(name, data_type, true);
        let names = ["chrom", "pos", "start", "ref", "source", "AC", "count(*)", "ref"];
        let mut fields = names.map(|name| field(name, DataType::Int64)).to_vec();
        fields.push(field("nested", DataType::Struct(vec![field("a", DataType::Int64)].into())));
        let schema = Schema::new(fields);
        let unchanged = ["chrom", "pos", "ref", "source"].map(str::to_owned).into();
        let ColumnUse { read, added, lost } = RecordFormat::Variants.columns(&schema, &unchanged);
        assert_eq!(
            (read, added.join(" "), lost.join(" ")),
            (vec![0, 2, 5], "AC".into(), "count(*) ref nested".into())
        );
        assert_eq!(RecordFormat::Variants.missing(&schema), Some("alt"));
    }
}
