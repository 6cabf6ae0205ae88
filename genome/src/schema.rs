//! The Arrow schemas that tables of each kind show to a query.

pub mod alignment;
pub mod feature;
pub mod sequence;
mod tag_view;
pub mod variant;
mod variant_fields;

use std::sync::Arc;

use arrow_schema::{DataType, Field, Schema};

#[expect(deprecated)]
pub use crate::compat::with_places;

/// A column of a table, as the manual lists it.
#[derive(Clone, Copy, Debug)]
pub struct Column {
    /// The name.
    pub name: &'static str,
    /// The type of its values; of `tags`, a struct without fields.
    pub data_type: fn() -> DataType,
    /// The field of the file, or another source of the values.
    pub origin: &'static str,
    /// The meaning of the values, with the unit of numbers.
    pub meaning: &'static str,
    /// The case in which a value is NULL; `None` if it never is.
    pub null: Option<&'static str>,
}

const fn column(
    name: &'static str,
    data_type: fn() -> DataType,
    origin: &'static str,
    meaning: &'static str,
    null: Option<&'static str>,
) -> Column {
    Column { name, data_type, origin, meaning, null }
}

fn text() -> DataType {
    DataType::Utf8
}

/// Returns the type of a column of few distinct strings.
pub fn dictionary() -> DataType {
    DataType::Dictionary(Box::new(DataType::Int32), Box::new(DataType::Utf8))
}

/// The column with the number of a record in its file, from 0.
pub const RECORD: &str = "record";
/// The column with the number of a record's contig, by which contigs are in order.
pub const CONTIG_NUMBER: &str = "contig_number";
/// The column with the line of a record in its file.
pub const LINE: &str = "line";
/// The column with the [long fields](crate::alignment::Record::put_long_fields) of an alignment, which only exports see.
pub const LONG_FIELDS: &str = "long_fields";
/// The columns whose values [`LONG_FIELDS`] has.
pub const LONG_COLUMNS: [&str; 5] = ["qname", "cigar", "seq", "qual", "tags"];

/// The column with which a row on its way to a file names the source that it was loaded from.
pub const ROW_SOURCE: &str = "__source";
/// The column with which such a row keeps its line in that source, for the spelling of its values.
pub const ROW_LINE: &str = "__line";
/// The column with which such a row has its [`LONG_FIELDS`] in place of the [`LONG_COLUMNS`], if none of these has changed.
pub const ROW_LONG_FIELDS: &str = "__long_fields";
/// The column with which a row without INFO keeps the length of a variant that reaches beyond its REF.
pub const ROW_LENGTH: &str = "__length";
/// The column with the contig that a row had before its query renamed it.
#[doc(hidden)]
pub const ROW_CONTIG: &str = "__contig";
/// The column with the FORMAT fields that a query adds to the calls of a variant, by sample.
#[doc(hidden)]
pub const ROW_FORMATS: &str = "__formats_added";
/// The column with the counts of the genotypes of some chosen samples, for a file that has no calls.
#[doc(hidden)]
pub const ROW_COUNTS: &str = "__counts";

/// Returns a schema with the columns after the others from which files are written again: the order of contigs and,
/// for variants and features, the lines.
pub fn with_export_columns(schema: &Schema, has_lines: bool) -> Schema {
    let contig = Field::new(CONTIG_NUMBER, DataType::UInt32, true);
    let lines = [Field::new(RECORD, DataType::UInt64, false), Field::new(LINE, DataType::Utf8, false)];
    let more = std::iter::once(contig).chain(lines.into_iter().filter(|_| has_lines));
    Schema::new(schema.fields().iter().cloned().chain(more.map(Arc::new)).collect::<Vec<_>>())
}
