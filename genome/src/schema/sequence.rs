//! The columns of a table of sequences: a reference in pieces.

use arrow_schema::{DataType, Field, Schema};

use super::{Column, column, dictionary, text};

/// Every column, in the order of `SELECT *`.
pub const COLUMNS: &[Column] = &[
    column("chrom", dictionary, "name after `>`", "sequence to which the piece belongs", None),
    column("start", || DataType::Int64, "–", "0-based start of the piece", None),
    column("end", || DataType::Int64, "–", "0-based, exclusive end of the piece", None),
    column(
        "seq",
        text,
        "sequence lines",
        "bases of the piece, in lower case where the FASTA is soft-masked",
        None,
    ),
    column("source", dictionary, "–", "name of the loaded file", None),
];

/// Returns the schema of a table.
pub fn schema() -> Schema {
    let fields =
        COLUMNS.iter().map(|column| Field::new(column.name, (column.data_type)(), column.null.is_some()));
    Schema::new(fields.collect::<Vec<_>>())
}
