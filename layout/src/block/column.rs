//! The columns of a block, and the groups in which their pages are stored together.

use std::fmt;

use genomdb_genome::{
    alignment::tag::{TagKey, TagType},
    variant::Section,
};
use xxhash_rust::xxh3::xxh3_64;

/// A column of a block: one page, separately readable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
#[display(rename_all = "lowercase")]
pub enum Column {
    /// FLAG.
    Flag,
    /// POS - 1.
    Start,
    /// End minus start.
    #[display("end")]
    Span,
    /// MAPQ.
    Mapq,
    /// The number of the record in its file.
    Ordinal,
    /// CIGAR.
    Cigar,
    /// The number of bases.
    #[display("base count")]
    BaseCount,
    /// RNEXT.
    #[display("mate contig")]
    MateContig,
    /// PNEXT - 1, from the start.
    #[display("mate start")]
    MateStart,
    /// TLEN.
    Tlen,
    /// QNAME.
    Qname,
    /// SEQ.
    Seq,
    /// QUAL.
    Qual,
    /// The number of each record's list of tags.
    #[display("tag lists")]
    TagLists,
    /// The tags of records whose lists are not in the dictionary, as BAM's bytes.
    #[display("raw tags")]
    RawTags,
    /// The values of one tag.
    Tag(TagColumn),
    /// A column of the table's schema, by its index there.
    #[display("number {}", u32::from(*_0) + 1)]
    Value(u16),
    /// The values of a field of variants.
    #[display("{:016x}, part {}", _0.name, _0.part)]
    Named(NamedColumn),
}

/// The values of a field of INFO or FORMAT. Those of FORMAT are stored in parts ([`SampleParts`](super::SampleParts)).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NamedColumn {
    /// The xxh3-64 of `INFO/AF` or `FORMAT/GT`.
    pub name: u64,
    /// The number of the part; 0 for a field of INFO.
    pub part: u16,
}

impl NamedColumn {
    /// Returns the first part of a field.
    pub fn of(section: Section, id: &str) -> Self {
        let column = match section {
            Section::Info => "INFO",
            Section::Format => "FORMAT",
        };
        Self { name: xxh3_64(format!("{column}/{id}").as_bytes()), part: 0 }
    }
}

/// The values of one tag: its key, its exact type, and its number among equal tags of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TagColumn {
    /// The key.
    pub key: TagKey,
    /// The exact type.
    pub kind: TagType,
    /// 0 for the first tag of this key and type in a record, 1 for the second, …
    pub occurrence: u8,
}

impl Column {
    /// Every column of alignments but the tags, in the order in which a block stores them.
    pub(crate) const FIXED: [Self; 15] = [
        Self::Flag,
        Self::Start,
        Self::Span,
        Self::Mapq,
        Self::Ordinal,
        Self::BaseCount,
        Self::Cigar,
        Self::MateContig,
        Self::MateStart,
        Self::Tlen,
        Self::Qname,
        Self::Seq,
        Self::Qual,
        Self::TagLists,
        Self::RawTags,
    ];

    /// Returns the stored number of a fixed column.
    pub(crate) fn code(self) -> u8 {
        Self::FIXED.iter().position(|column| *column == self).map_or(u8::MAX, |code| code as u8)
    }

    /// Returns the column of a stored number.
    pub(crate) fn from_code(code: u8) -> Option<Self> {
        Self::FIXED.get(usize::from(code)).copied()
    }

    /// Returns the group in which the page of a column is stored, unless it is that of a big tag.
    pub(crate) const fn group(self) -> ColumnGroup {
        match self {
            Self::Flag | Self::Start | Self::Span | Self::Mapq | Self::Ordinal | Self::BaseCount => {
                ColumnGroup::CORE
            }
            Self::Cigar => ColumnGroup::CIGAR,
            Self::MateContig | Self::MateStart | Self::Tlen => ColumnGroup::MATE,
            Self::Qname => ColumnGroup::QNAME,
            Self::Seq => ColumnGroup::SEQ,
            Self::Qual => ColumnGroup::QUAL,
            Self::TagLists | Self::RawTags | Self::Tag(_) => ColumnGroup::TAGS,
            Self::Value(_) => ColumnGroup::CHUNK,
            Self::Named(_) => ColumnGroup::STRINGS,
        }
    }
}

impl fmt::Display for TagColumn {
    /// Writes `NM:C`, `ML:B:C`, and `CR:Z#1` for the second `CR` of a record.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.key.fmt(f)?;
        match self.kind {
            TagType::Single(kind) => write!(f, ":{}", char::from(kind))?,
            TagType::Array(element) => write!(f, ":B:{}", char::from(element))?,
        }
        if self.occurrence == 0 { Ok(()) } else { write!(f, "#{}", self.occurrence) }
    }
}

/// Pages that are read together: their bytes are contiguous, cut into the same values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ColumnGroup(pub u16);

impl ColumnGroup {
    /// Flag, start, end, mapq, ordinal, base count.
    pub const CORE: Self = Self(0);
    /// CIGAR.
    pub const CIGAR: Self = Self(1);
    /// Mate contig and start, TLEN.
    pub const MATE: Self = Self(2);
    /// QNAME.
    pub const QNAME: Self = Self(3);
    /// SEQ.
    pub const SEQ: Self = Self(4);
    /// QUAL.
    pub const QUAL: Self = Self(5);
    /// The tag lists and every tag with a small page.
    pub const TAGS: Self = Self(6);
    /// The first of the groups that hold one big tag each.
    pub(crate) const FIRST_TAG: u16 = 7;
    /// Small strings of features and variants; large ones, and the calls of variants, have groups after this one.
    pub(crate) const STRINGS: Self = Self(0x4000);
    /// Every column of a table of rows. Its pieces have shorter keys, without a position.
    pub const CHUNK: Self = Self(u16::MAX);
}

impl fmt::Display for ColumnGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = ["core", "cigar", "mate", "qname", "seq", "qual", "tags"];
        match names.get(usize::from(self.0)) {
            Some(name) => f.write_str(name),
            None if *self == Self::CHUNK => f.write_str("rows"),
            None if *self >= Self::STRINGS => write!(f, "text {}", self.0 - Self::STRINGS.0),
            None => write!(f, "tag {}", self.0 - Self::FIRST_TAG),
        }
    }
}
