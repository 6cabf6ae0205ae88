//! The columns of an `alignments` table (SAM v1 § 1.4, § 1.5).

use std::sync::Arc;

use arrow_schema::{DataType, Field, Fields, Schema};

use crate::alignment::tag::{TagKey, TagType};

pub use super::{
    Column, dictionary,
    tag_view::{TagField, TagShape, find_tag_view},
};
use super::{column, text};

/// Every column, in the order of `SELECT *`.
pub const COLUMNS: &[Column] = &[
    column("qname", text, "QNAME", "name of the read, shared by mates", Some("the field is `*`")),
    column(
        "flag",
        || DataType::UInt16,
        "FLAG",
        "SAM flags, which you can test by name: `flags_all(flag, 'paired')`",
        None,
    ),
    column("chrom", dictionary, "RNAME", "contig to which the read is aligned", Some("the field is `*`")),
    column("start", || DataType::Int64, "POS - 1", "0-based start of the alignment", NO_POSITION),
    column("end", || DataType::Int64, "POS, CIGAR", "0-based, exclusive end of the alignment", NO_POSITION),
    column("pos", || DataType::Int64, "POS", "1-based start of the alignment", NO_POSITION),
    column(
        "mapq",
        || DataType::UInt8,
        "MAPQ",
        "mapping quality, Phred-scaled; 255 (unavailable) is kept as 255",
        None,
    ),
    column("cigar", text, "CIGAR", "alignment operations, as a CIGAR string", Some("the field is `*`")),
    column(
        "mate_chrom",
        dictionary,
        "RNEXT",
        "contig of the mate, with `=` replaced by the contig's name",
        Some("the field is `*`"),
    ),
    column("mate_start", || DataType::Int64, "PNEXT - 1", "0-based start of the mate", Some("PNEXT is 0")),
    column("mate_pos", || DataType::Int64, "PNEXT", "1-based start of the mate", Some("PNEXT is 0")),
    column(
        "tlen",
        || DataType::Int64,
        "TLEN",
        "template length (insert size), negative for the rightmost read",
        None,
    ),
    column("seq", text, "SEQ", "bases, on the forward strand of the reference", Some("the field is `*`")),
    column(
        "qual",
        text,
        "QUAL",
        "base qualities, one character for each base (Phred + 33)",
        Some("the field is `*`"),
    ),
    column(
        "tags",
        || DataType::Struct(Fields::empty()),
        "optional fields",
        "one field for each tag in the loaded files: `tags.NM`",
        None,
    ),
    column("read_group", dictionary, "`RG`", "read group of the record", Some("the record has no `RG`")),
    column(
        "sample",
        dictionary,
        "`SM` of `@RG`",
        "sample of the read group, or the only sample of the file",
        Some("the sample is unknown"),
    ),
    column("source", dictionary, "–", "name of the loaded file", None),
];

const NO_POSITION: Option<&str> = Some("POS is 0");

/// The field of `tags` that holds all optional fields of a record, as BAM stores them.
///
/// Only a query that writes SAM has it: no other field knows their order and exact types.
pub const RAW_TAGS: &str = "BAM";

/// Returns the schema of a table whose loads saw `tags`.
///
/// `tags` holds a key with each exact type that some record gave it, first the one that the table met first;
/// `is_raw` adds [`RAW_TAGS`].
pub fn schema(tags: &[(TagKey, Vec<TagType>)], is_raw: bool) -> Schema {
    let views = tag_fields(tags).into_iter().map(|view| Field::new(view.name(), view.data_type(), true));
    let raw = is_raw.then(|| Field::new(RAW_TAGS, DataType::Binary, true));
    let tags = Fields::from_iter(views.chain(raw));
    let fields = COLUMNS.iter().map(|column| {
        let data_type = match (column.data_type)() {
            DataType::Struct(_) => DataType::Struct(tags.clone()),
            other => other,
        };
        Arc::new(Field::new(column.name, data_type, column.null.is_some()))
    });
    Schema::new(fields.collect::<Vec<_>>())
}

/// Returns the fields of `tags`, in their order: by key, the one with the plain name first.
pub fn tag_fields(tags: &[(TagKey, Vec<TagType>)]) -> Vec<TagField> {
    let mut fields: Vec<TagField> =
        tags.iter().flat_map(|(key, kinds)| TagField::views(*key, kinds)).collect();
    fields.sort_by_key(|field| field.key);
    fields
}
