//! The columns of a `variants` table, and of the view of its calls.

use std::sync::Arc;

use arrow_schema::{DataType, Field, FieldRef, Fields, Schema};

pub use super::variant_fields::{field_id, fields, merged, renumbered, with_source, without_source};
use super::{Column, column, dictionary, text};
use crate::variant::Section;

/// Every column, in the order of `SELECT *`.
pub const COLUMNS: &[Column] = &[
    CHROM,
    START,
    END,
    POS,
    ID,
    REF,
    ALT,
    QUAL,
    FILTER,
    INFO,
    column(
        "genotypes",
        || map(Fields::empty()),
        "sample columns",
        "the FORMAT fields of each sample: `genotypes['NA12878'].GT`",
        None,
    ),
    SOURCE,
];

/// Every column of the calls, in the order of `SELECT *`.
pub const CALL_COLUMNS: &[Column] = &[
    CHROM,
    START,
    END,
    POS,
    ID,
    REF,
    ALT,
    QUAL,
    FILTER,
    INFO,
    column("sample", dictionary, "name of the sample column", "sample", None),
    column(
        "format",
        || DataType::Struct(Fields::empty()),
        "FORMAT and the sample column",
        "the FORMAT fields of the sample: `format.GT`",
        None,
    ),
    SOURCE,
];

const CHROM: Column = column("chrom", dictionary, "CHROM", "contig of the variant", None);
const START: Column =
    column("start", || DataType::Int64, "POS - 1", "0-based start of the variant", BEFORE_FIRST);
const END: Column = column(
    "end",
    || DataType::Int64,
    "POS, REF; END, SVLEN, LEN",
    "0-based, exclusive end of the variant",
    BEFORE_FIRST,
);
const POS: Column = column("pos", || DataType::Int64, "POS", "1-based start of the variant", BEFORE_FIRST);
const ID: Column = column("id", text, "ID", "identifiers, separated by `;`", Some(MISSING));
const REF: Column = column("ref", text, "REF", "reference allele", Some(MISSING));
const ALT: Column =
    column("alt", string_list, "ALT", "the alternate alleles: `alt[1]` is the first", Some(MISSING));
const QUAL: Column =
    column("qual", || DataType::Float64, "QUAL", "quality of the call, Phred-scaled", Some(MISSING));
const FILTER: Column =
    column("filter", text, "FILTER", "`PASS`, or the filters that failed, separated by `;`", Some(MISSING));
const INFO: Column = column(
    "info",
    || DataType::Struct(Fields::empty()),
    "INFO",
    "the INFO fields of the loaded files: `info.AF`",
    None,
);
const SOURCE: Column = column("source", dictionary, "–", "name of the loaded file", None);
const MISSING: &str = "the field is `.`";
const BEFORE_FIRST: Option<&str> = Some("POS is 0, before the first base");

fn string_list() -> DataType {
    DataType::List(Arc::new(Field::new_list_field(DataType::Utf8, true)))
}

/// Returns the type of `genotypes`: fields of FORMAT by the name of the sample.
fn map(format: Fields) -> DataType {
    DataType::Map(entries(DataType::Utf8, DataType::Struct(format)), false)
}

/// Returns the entries of a map from the numbers of alleles to their counts.
pub fn allele_counts() -> FieldRef {
    entries(DataType::Int64, DataType::Int64)
}

fn entries(key: DataType, value: DataType) -> FieldRef {
    let entry = vec![
        Field::new(Field::MAP_KEY_FIELD_DEFAULT_NAME, key, false),
        Field::new(Field::MAP_VALUE_FIELD_DEFAULT_NAME, value, true),
    ];
    Arc::new(Field::new(Field::MAP_ENTRIES_FIELD_DEFAULT_NAME, DataType::Struct(entry.into()), false))
}

/// Returns the schema of a table that knows these fields; `has_calls` for the view of its calls.
pub fn schema(known: &Schema, has_calls: bool) -> Schema {
    let columns = if has_calls { CALL_COLUMNS } else { COLUMNS };
    let field = |column: &Column| {
        let data_type = match column.name {
            "info" => DataType::Struct(fields(known, Section::Info)),
            "format" => DataType::Struct(fields(known, Section::Format)),
            "genotypes" => map(fields(known, Section::Format)),
            _ => (column.data_type)(),
        };
        Field::new(column.name, data_type, column.null.is_some())
    };
    Schema::new(columns.iter().map(field).collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::variant::ValueKind::{Float, Integer, Text};
    use crate::variant::{Shape, VariantField};

    #[test]
    fn fields_join_those_that_are_known() {
        let field = |section, id: &str, kind, is_list| VariantField {
            section,
            id: id.to_owned(),
            shape: Shape { kind, is_list },
        };
        let first = [field(Section::Info, "DP", Integer, false), field(Section::Format, "GT", Text, false)];
        let second = [field(Section::Info, "AF", Float, true), field(Section::Info, "DP", Float, false)];
        let known = merged(&merged(&Schema::empty(), &first), &second);
        let shown = |section| {
            let fields = fields(&known, section);
            let shown = fields.iter().map(|field| format!("{} {}", field.name(), field.data_type()));
            shown.collect::<Vec<_>>().join(", ")
        };
        assert_eq!(shown(Section::Info), "DP Float64, AF List(Float64)");
        assert_eq!(shown(Section::Format), "GT Utf8");
        let names = |has_calls| {
            let schema = schema(&known, has_calls);
            schema.fields().iter().map(|field| field.name().clone()).collect::<Vec<_>>()
        };
        assert_eq!(names(false).last().map(String::as_str), Some("source"));
        assert!(names(true).iter().any(|name| name == "sample"));
    }
}
