//! The columns of a `features` table.

use std::sync::Arc;

use arrow_schema::{DataType, Field, Schema};

use super::{Column, column, dictionary, text};

/// Every column, in the order of `SELECT *`.
pub const COLUMNS: &[Column] = &[
    column(
        "chrom",
        dictionary,
        "first column",
        "contig of the feature",
        Some("the field is `.` in a BEDPE, or `*` in a PAF"),
    ),
    column(
        "start",
        || DataType::Int64,
        "`chromStart`, or `start` - 1",
        "0-based start of the feature",
        NO_CONTIG,
    ),
    column(
        "end",
        || DataType::Int64,
        "`chromEnd`, `end`",
        "0-based, exclusive end; equal to `start` for a position between two bases",
        NO_CONTIG,
    ),
    column("name", text, "`name` of BED", "name", Some(MISSING)),
    column("score", || DataType::Float64, "`score`, or the value of a bedGraph", "score", Some(MISSING)),
    column("strand", text, "`strand`", "`+` or `-`; `*` in an unmapped PAF record", Some(MISSING)),
    column("type", text, "`type` of GFF", "feature type, such as `gene`", Some(MISSING)),
    column(
        "feature_source",
        text,
        "`source` of GFF",
        "program or database that made the feature",
        Some(MISSING),
    ),
    column(
        "phase",
        || DataType::UInt8,
        "`phase` of GFF",
        "number of bases before the first complete codon of a CDS",
        Some(MISSING),
    ),
    column(
        "attributes",
        attributes,
        "attributes of GFF, further columns of BED",
        "text values by name, as in `attributes['gene_id']`; a name can repeat",
        None,
    ),
    column("source", dictionary, "–", "name of the loaded file", None),
];

const NO_CONTIG: Option<&str> = Some("`chrom` is NULL");
const MISSING: &str = "the field is `.` or missing";

/// Returns the type of `attributes`.
fn attributes() -> DataType {
    let entry = vec![
        Field::new(Field::MAP_KEY_FIELD_DEFAULT_NAME, DataType::Utf8, false),
        Field::new(Field::MAP_VALUE_FIELD_DEFAULT_NAME, DataType::Utf8, true),
    ];
    let entries = Field::new(Field::MAP_ENTRIES_FIELD_DEFAULT_NAME, DataType::Struct(entry.into()), false);
    DataType::Map(Arc::new(entries), false)
}

/// Returns the schema of a table.
pub fn schema() -> Schema {
    let fields =
        COLUMNS.iter().map(|column| Field::new(column.name, (column.data_type)(), column.null.is_some()));
    Schema::new(fields.collect::<Vec<_>>())
}
