//! The columns of a table, and where their values come from: all that a scan needs to know of a table's kind.

pub(crate) mod name_selection;

use std::collections::BTreeSet;

use arrow::datatypes::{DataType, FieldRef, Fields, SchemaBuilder, SchemaRef};
use genomdb_genome::{
    alignment::tag::TagKey,
    feature,
    schema::{
        CONTIG_NUMBER, LINE, LONG_FIELDS, RECORD,
        alignment::{TagField, tag_fields},
        variant::field_id,
    },
    variant::{self, Section},
};
use genomdb_layout::{
    block::{Field, NamedColumn},
    catalog::{TableEntry, TableKind},
};

/// The form in which a query sees a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum View {
    /// A row for each record.
    Records,
    /// A row for each record, with the columns from which files are written again.
    Raw,
    /// The same for the plan of an export, where alignments also have the last column [`LONG_FIELDS`].
    Written,
    /// The same for an export of variants that takes no calls from their lines.
    Sites,
    /// A row for each call of a variant.
    Calls,
    /// The rows of a plain table, with the last column [`ROW_POSITION`].
    Numbered,
}

/// The column whose values grow with the rows of a plain table.
pub(crate) const ROW_POSITION: &str = "__position";

/// The columns of a table.
#[derive(Debug)]
pub(crate) struct Columns {
    pub(crate) schema: SchemaRef,
    origins: Vec<Origin>,
}

/// The origin of a column's values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// The contig of the block.
    Contig,
    /// The number of this contig.
    ContigNumber,
    /// The source of the block.
    Source,
    /// The indexes of the source, the block and the row, as one number.
    RowPosition,
    /// The line of the record in its file, which is made of these fields.
    Line(BTreeSet<Field>),
    /// The long fields of an alignment, which are made of these fields.
    LongFields(&'static [Field]),
    /// A stored field.
    Stored(Field),
    /// A stored position, counted from 1.
    OneBased(Field),
    /// The sample of the stored read group.
    Sample,
    /// The sample of the call.
    SampleOfCall,
    /// A struct, of which each field is read on its own.
    Struct(Vec<StructField>),
    /// The calls of a variant by sample: the fields of FORMAT, by their stored names.
    Genotypes(Vec<u64>),
    /// A text of a variant, by its index among the strings.
    Typed(u16),
    /// A text of a feature, by its index among the strings.
    Text(u16),
    /// A number that is stored as text.
    Number(u16),
    /// A phase that is stored as text.
    Phase(u16),
    /// Attributes, stored as they appear in the file.
    Attributes(u16),
    /// Bases that are stored apart from their case.
    Bases(u16),
}

/// The origin of a field of a struct.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StructField {
    /// A view of one tag.
    Tag(TagField),
    /// All tags, as BAM stores them.
    RawTags,
    /// A field of INFO, by its stored name.
    Info(u64),
    /// A field of FORMAT, by its stored name.
    Format(u64),
}

const READ_GROUP: Field = Field::Tag(TagKey(*b"RG"));

impl Columns {
    /// Returns the columns of a table.
    pub(crate) fn new(table: &TableEntry, view: View) -> Self {
        let is_raw = matches!(view, View::Raw | View::Written | View::Sites);
        let with_last = |name: &str, data_type| {
            let mut schema = SchemaBuilder::from(&*table.columns(is_raw));
            schema.push(arrow::datatypes::Field::new(name, data_type, false));
            schema.finish().into()
        };
        let schema = match (view, table.call_columns()) {
            (View::Calls, Some(schema)) => schema,
            (View::Numbered, _) => with_last(ROW_POSITION, DataType::UInt64),
            (View::Written, _) if table.kind == TableKind::Alignments => {
                with_last(LONG_FIELDS, DataType::Binary)
            }
            _ => table.columns(is_raw),
        };
        let origins: Vec<Origin> = match table.kind {
            TableKind::Alignments => {
                let tags = tag_fields(&table.tags).into_iter().map(StructField::Tag);
                let raw = is_raw.then_some(StructField::RawTags);
                let tags = Origin::Struct(tags.chain(raw).collect());
                schema.fields().iter().map(|field| alignment_origin(field.name(), &tags)).collect()
            }
            TableKind::Features => {
                let of = |field: &FieldRef| match field.name().as_str() {
                    LINE => Origin::Line(line_fields(feature::STRING_COLUMNS, [])),
                    name => feature_origin(name),
                };
                schema.fields().iter().map(of).collect()
            }
            TableKind::Variants => {
                let fields = |section| genomdb_genome::schema::variant::fields(&table.schema, section);
                let of_section = |section, part| {
                    let names = stored_names(section, &fields(section));
                    names.into_iter().map(move |name| Field::Named(name, part))
                };
                let of_calls = || of_section(Section::Format, None).filter(|_| view != View::Sites);
                let named = || of_section(Section::Info, Some(0)).chain(of_calls());
                let of = |field: &FieldRef| match field.name().as_str() {
                    LINE => Origin::Line(line_fields(variant::STRING_COLUMNS, named())),
                    name => variant_origin(name, fields),
                };
                schema.fields().iter().map(of).collect()
            }
            TableKind::Sequences => {
                let of = |field: &FieldRef| coordinate_origin(field.name()).unwrap_or(Origin::Bases(0));
                schema.fields().iter().map(of).collect()
            }
            TableKind::Rows => {
                // No table has more columns than a u16 can number.
                let indexes = (0..=u16::MAX).zip(table.schema.fields());
                let stored = indexes.map(|(index, _)| Origin::Stored(Field::Value(index)));
                stored.chain((view == View::Numbered).then_some(Origin::RowPosition)).collect()
            }
        };
        Self { schema, origins }
    }

    /// Returns the columns of files that are read directly. Their blocks have whole lines as their last text, and long
    /// fields as one value.
    pub(crate) fn for_files(table: &TableEntry, view: View) -> Self {
        let mut columns = Self::new(table, view);
        for origin in &mut columns.origins {
            match origin {
                Origin::Line(fields) => {
                    let last = fields.iter().rfind(|field| matches!(field, Field::Value(_))).copied();
                    *fields = last.into_iter().chain((view == View::Sites).then_some(Field::SITE)).collect();
                }
                Origin::LongFields(fields) => *fields = &[Field::LONG],
                _ => {}
            }
        }
        columns
    }

    /// Returns the origin of a column by its index; `None` for an index that the table does not have.
    pub(crate) fn origin(&self, column: usize) -> Option<&Origin> {
        self.origins.get(column)
    }

    /// Returns the fields of a column that is a struct whose fields are read one by one.
    pub(crate) fn fields(&self, column: usize) -> Option<&Fields> {
        match (self.origin(column)?, self.schema.fields().get(column)?.data_type()) {
            (Origin::Struct(_), DataType::Struct(fields)) => Some(fields),
            _ => None,
        }
    }

    /// Returns the origin and the type of a field of such a struct.
    pub(crate) fn field(&self, column: usize, index: usize) -> Option<(StructField, &DataType)> {
        let Origin::Struct(origins) = self.origin(column)? else { return None };
        Some((*origins.get(index)?, self.fields(column)?.get(index)?.data_type()))
    }
}

/// Returns the fields of which the line of a record is made: its coordinates, its `texts`, and named ones.
fn line_fields(texts: usize, named: impl IntoIterator<Item = Field>) -> BTreeSet<Field> {
    let texts = (0..texts as u16).map(Field::Value);
    [Field::Start, Field::End].into_iter().chain(texts).chain(named).collect()
}

/// Returns the origin of a column that every kind of rows with coordinates has.
fn coordinate_origin(name: &str) -> Option<Origin> {
    match name {
        "chrom" => Some(Origin::Contig),
        "source" => Some(Origin::Source),
        "start" => Some(Origin::Stored(Field::Start)),
        "end" => Some(Origin::Stored(Field::End)),
        "pos" => Some(Origin::OneBased(Field::Start)),
        RECORD => Some(Origin::Stored(Field::Ordinal)),
        CONTIG_NUMBER => Some(Origin::ContigNumber),
        _ => None,
    }
}

fn alignment_origin(name: &str, tags: &Origin) -> Origin {
    match name {
        "flag" => Origin::Stored(Field::Flag),
        "mapq" => Origin::Stored(Field::Mapq),
        "qname" => Origin::Stored(Field::Qname),
        "cigar" => Origin::Stored(Field::Cigar),
        "mate_chrom" => Origin::Stored(Field::MateContig),
        "mate_start" => Origin::Stored(Field::MateStart),
        "mate_pos" => Origin::OneBased(Field::MateStart),
        "tlen" => Origin::Stored(Field::Tlen),
        "seq" => Origin::Stored(Field::Seq),
        "qual" => Origin::Stored(Field::Qual),
        "read_group" => Origin::Stored(READ_GROUP),
        "sample" => Origin::Sample,
        LONG_FIELDS => {
            Origin::LongFields(&[Field::Qname, Field::Cigar, Field::Seq, Field::Qual, Field::Tags])
        }
        _ => coordinate_origin(name).unwrap_or_else(|| tags.clone()),
    }
}

fn feature_origin(name: &str) -> Origin {
    // In the order of `FeatureTexts::all`.
    match name {
        "name" => Origin::Text(0),
        "score" => Origin::Number(1),
        "strand" => Origin::Text(2),
        "type" => Origin::Text(3),
        "feature_source" => Origin::Text(4),
        "phase" => Origin::Phase(5),
        _ => coordinate_origin(name).unwrap_or(Origin::Attributes(6)),
    }
}

/// Returns the names under which fields of INFO or FORMAT are stored.
fn stored_names(section: Section, fields: &Fields) -> Vec<u64> {
    fields.iter().map(|field| NamedColumn::of(section, field_id(field.name())).name).collect()
}

fn variant_origin(name: &str, fields: impl Fn(Section) -> Fields) -> Origin {
    let names = |section| stored_names(section, &fields(section));
    // In the order of `VariantTexts::all`.
    match name {
        "id" => Origin::Typed(0),
        "ref" => Origin::Typed(1),
        "alt" => Origin::Typed(2),
        "qual" => Origin::Typed(3),
        "filter" => Origin::Typed(4),
        "sample" => Origin::SampleOfCall,
        "info" => Origin::Struct(names(Section::Info).into_iter().map(StructField::Info).collect()),
        "format" => Origin::Struct(names(Section::Format).into_iter().map(StructField::Format).collect()),
        _ => coordinate_origin(name).unwrap_or_else(|| Origin::Genotypes(names(Section::Format))),
    }
}

impl Origin {
    /// Returns the stored field that is read. The index knows contig, source and samples; lines, structs and
    /// genotypes have several.
    pub(crate) const fn field(&self) -> Option<Field> {
        match self {
            Self::Contig | Self::ContigNumber | Self::Source | Self::SampleOfCall | Self::RowPosition => None,
            Self::Line(_) | Self::LongFields(_) | Self::Struct(_) | Self::Genotypes(_) => None,
            Self::Stored(field) | Self::OneBased(field) => Some(*field),
            Self::Sample => Some(READ_GROUP),
            Self::Typed(index)
            | Self::Text(index)
            | Self::Number(index)
            | Self::Phase(index)
            | Self::Attributes(index)
            | Self::Bases(index) => Some(Field::Value(*index)),
        }
    }

    /// Whether a filter on the column costs so little that it comes before others.
    pub(crate) const fn is_cheap(&self) -> bool {
        matches!(self.field(), None | Some(Field::Start | Field::End | Field::Flag | Field::Mapq))
            && !matches!(self, Self::Line(_) | Self::LongFields(_) | Self::Struct(_) | Self::Genotypes(_))
    }
}

impl StructField {
    /// Returns the stored field that is read.
    pub(crate) const fn field(self) -> Field {
        match self {
            Self::Tag(view) => Field::Tag(view.key),
            Self::RawTags => Field::Tags,
            Self::Info(name) => Field::Named(name, Some(0)),
            Self::Format(name) => Field::Named(name, None),
        }
    }
}
