//! The index's entry for a block: its interval, its zone maps, and the locations of its pages.

use genomdb_genome::{ContigId, alignment::tag::TagKey};

use super::{
    Column, ColumnGroup, NamedColumn, PageDirectory, Piece,
    genotypes::{CODES, COUNTS, GT},
};
use crate::key::{BlockKey, ChunkKey, Key, SourceId, TableId, contig_number, start_number};

/// The index's entry for a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockEntry {
    /// The contig of every record; `None` for records without one.
    pub contig: Option<ContigId>,
    /// The smallest 0-based start; -1 where a record has no position.
    pub start: i64,
    /// The largest exclusive end.
    pub end: i64,
    /// The number of records in the block; never 0.
    pub records: u32,
    /// The number of the block in its source, from 0, in genomic order.
    pub number: u32,
    /// The smallest MAPQ, 255 included.
    pub mapq_min: u8,
    /// The largest MAPQ, 255 included.
    pub mapq_max: u8,
    /// The flags that every record has.
    pub flag_and: u16,
    /// The flags that some record has.
    pub flag_or: u16,
    /// The location of each page.
    pub directory: PageDirectory,
}

/// A field that a reader requests; it may take several pages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Field {
    /// QNAME.
    Qname,
    /// FLAG.
    Flag,
    /// The 0-based start.
    Start,
    /// The exclusive end.
    End,
    /// MAPQ.
    Mapq,
    /// CIGAR.
    Cigar,
    /// RNEXT.
    MateContig,
    /// PNEXT.
    MateStart,
    /// TLEN.
    Tlen,
    /// SEQ.
    Seq,
    /// QUAL.
    Qual,
    /// The tag of a key; `RG` for the read group and the sample.
    Tag(TagKey),
    /// Every tag.
    Tags,
    /// The number of the record in its file.
    Ordinal,
    /// A column of the table's schema, by its index there.
    Value(u16),
    /// A field of INFO or FORMAT, by its [name](super::NamedColumn::name): one part of it, or all.
    Named(u64, Option<u16>),
    /// How often each genotype is called in all samples.
    Alleles,
    /// The packed genotypes of all samples.
    Calls,
}

impl Field {
    /// The [long fields](super::BlockReader::long_fields) of alignments in a block for one query.
    pub const LONG: Self = Self::Value(super::long_fields::INDEX);
    /// The [number of bases](super::BlockReader::seq_length) of alignments.
    pub const SEQ_LENGTH: Self = Self::Value(u16::MAX);
    /// No column: it says that the lines of variants in a block for one query may end with their FORMAT.
    #[doc(hidden)]
    pub const SITE: Self = Self::Value(u16::MAX - 1);

    /// Returns the keys of the single tags among some fields.
    pub fn tag_keys<'a>(fields: impl IntoIterator<Item = &'a Self>) -> Vec<TagKey> {
        fields
            .into_iter()
            .filter_map(|field| if let Self::Tag(key) = field { Some(*key) } else { None })
            .collect()
    }

    /// Returns the columns with fixed positions in a block that reading the field takes.
    pub(super) const fn fixed_columns(self) -> &'static [Column] {
        match self {
            Self::Qname => &[Column::Qname],
            Self::Flag => &[Column::Flag],
            Self::Start => &[Column::Start],
            Self::End => &[Column::Start, Column::Span],
            Self::Mapq => &[Column::Mapq],
            Self::Cigar => &[Column::Cigar],
            Self::MateContig => &[Column::MateContig],
            Self::MateStart => &[Column::Start, Column::MateContig, Column::MateStart],
            Self::Tlen => &[Column::MateContig, Column::MateStart, Column::Tlen],
            Self::Seq => &[Column::Start, Column::BaseCount, Column::Cigar, Column::Seq],
            Self::Qual => &[Column::Flag, Column::BaseCount, Column::Qual],
            Self::SEQ_LENGTH => &[Column::BaseCount],
            Self::Ordinal => &[Column::Ordinal],
            Self::Tag(_) | Self::Tags => &[Column::TagLists, Column::RawTags],
            Self::Value(_) | Self::Named(..) | Self::Alleles | Self::Calls => &[],
        }
    }
}

impl BlockEntry {
    /// Describes a block of rows without coordinates.
    pub fn of_rows(number: u32, records: u32, directory: PageDirectory) -> Self {
        Self::without_zones((None, -1, 0), number, records, directory)
    }

    /// Describes a block of which no more is known than its contig, its smallest start and its largest end.
    pub(crate) fn without_zones(
        (contig, start, end): (Option<ContigId>, i64, i64),
        number: u32,
        records: u32,
        directory: PageDirectory,
    ) -> Self {
        let (mapq_min, mapq_max, flag_and, flag_or) = (0, u8::MAX, 0, u16::MAX);
        Self { contig, start, end, records, number, mapq_min, mapq_max, flag_and, flag_or, directory }
    }

    /// Returns the pieces that reading `fields` takes, ascending and each once.
    pub fn pieces(&self, fields: impl IntoIterator<Item = Field>) -> Vec<Piece> {
        self.directory.pieces(self.columns(fields))
    }

    pub(super) fn columns(&self, fields: impl IntoIterator<Item = Field>) -> Vec<Column> {
        let mut columns = Vec::new();
        fields.into_iter().for_each(|field| self.add_columns(field, &mut columns));
        columns
    }

    fn add_columns(&self, field: Field, columns: &mut Vec<Column>) {
        columns.extend_from_slice(field.fixed_columns());
        if matches!(field, Field::Named(GT, _) | Field::Calls) {
            columns.extend([COUNTS, CODES]);
        }
        if let Field::Named(name, part) = field
            && let Some((base, _)) = super::field_page::base_of(name)
        {
            self.add_columns(Field::Named(base, part), columns);
        }
        match field {
            Field::Value(index) => columns.push(Column::Value(index)),
            Field::Named(name, Some(part)) => columns.push(Column::Named(NamedColumn { name, part })),
            Field::Named(name, None) => columns.extend(self.directory.parts(name).map(Column::Named)),
            Field::Alleles | Field::Calls => {
                columns.extend(self.directory.parts(GT).map(Column::Named).chain([COUNTS]))
            }
            Field::Tag(key) => columns.extend(self.directory.tag_columns(key).map(Column::Tag)),
            Field::Tags => columns.extend(self.directory.tags().map(Column::Tag)),
            _ => {}
        }
    }

    /// Returns the key of a piece of this block.
    pub fn key(&self, table: TableId, source: SourceId, piece: Piece) -> Key {
        if piece.group == ColumnGroup::CHUNK {
            return Key::Chunk(ChunkKey { table, source, chunk: self.number, piece: piece.number });
        }
        Key::Block(BlockKey {
            table,
            contig: contig_number(self.contig),
            start: start_number(self.start),
            source,
            block: self.number,
            group: piece.group,
            piece: piece.number,
        })
    }

    /// Returns the bytes with which the keys of all pieces of this block begin.
    pub fn prefix(&self, table: TableId, source: SourceId) -> Vec<u8> {
        let group = self.directory.pages().first().map_or(ColumnGroup::CORE, |page| page.group);
        match self.key(table, source, Piece { group, number: 0 }) {
            Key::Chunk(key) => key.prefix(),
            Key::Block(key) => key.prefix(),
            other => other.to_bytes(),
        }
    }
}
