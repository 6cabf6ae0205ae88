//! One alignment record as bytes.
//!
//! The fields are as BAM lays them out (SAM v1 § 4.2), but positions are 64 bits wide, because SAM text
//! allows more than BAM's 2^31-1.

use crate::{Arena, ContigId, Head, alignment::Cigar};

/// A borrowed alignment record.
///
/// Positions here are a codec's numbers: 0-based, and -1 where SAM states 0 ("not available").
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record<'a> {
    /// FLAG.
    pub flag: u16,
    /// RNAME, as the number of the contig in the file's (or the table's) dictionary; `None` is `*`.
    pub contig: Option<ContigId>,
    /// POS - 1; -1 when POS is 0.
    pub start: i64,
    /// MAPQ. SAM calls 255 "not available"; to STAR and others it is the best there is, so it is a number here.
    pub mapping_quality: u8,
    /// RNEXT as a contig number (`=` is resolved); `None` is `*`.
    pub mate_contig: Option<ContigId>,
    /// PNEXT - 1; -1 when PNEXT is 0.
    pub mate_start: i64,
    /// TLEN.
    pub template_length: i64,
    /// QNAME without a terminator; empty for `*`.
    pub name: &'a [u8],
    /// CIGAR operations, each 4 little-endian bytes `length << 4 | operation`; empty for `*`.
    ///
    /// Always the real CIGAR: a codec that met BAM's `CG` tag has resolved it and dropped the tag.
    pub cigar: Cigar<'a>,
    /// The number of bases; 0 when SEQ is `*`.
    pub base_count: u32,
    /// SEQ as 4-bit codes of `=ACMGRSVTWYHKDBN`, two a byte, high nibble first; the unused last nibble is 0.
    pub bases: &'a [u8],
    /// QUAL without the offset of 33, one byte a base; empty when QUAL is `*`.
    pub quality_scores: &'a [u8],
    /// The optional fields, as BAM encodes them (`tag[2] type[1] value`), in file order.
    pub tags: &'a [u8],
}

impl<'a> Record<'a> {
    /// An unplaced record without any values.
    pub const EMPTY: Self = Self {
        flag: 0,
        contig: None,
        start: -1,
        mapping_quality: 0,
        mate_contig: None,
        mate_start: -1,
        template_length: 0,
        name: &[],
        cigar: Cigar::from_bytes(&[]),
        base_count: 0,
        bases: &[],
        quality_scores: &[],
        tags: &[],
    };

    /// Appends the long fields as one value: name, CIGAR, bases, quality scores and tags, after four lengths.
    #[inline]
    pub fn put_long_fields(&self, out: &mut Vec<u8>) {
        let cigar = self.cigar.as_bytes();
        // A codec bounds each field by 4 GiB.
        let lengths =
            [self.name.len() as u32, cigar.len() as u32, self.base_count, self.quality_scores.len() as u32];
        out.extend_from_slice(lengths.map(u32::to_le_bytes).as_flattened());
        for field in [self.name, cigar, self.bases, self.quality_scores, self.tags] {
            genomdb_kernels::append(field, out);
        }
    }

    /// Reads what [`Record::put_long_fields`] wrote; the other fields are those of [`Record::EMPTY`].
    #[inline]
    pub fn of_long_fields(bytes: &'a [u8]) -> Option<Self> {
        let (lengths, rest) = bytes.split_first_chunk::<16>()?;
        let &[name, cigar, bases, scores] = lengths.as_chunks().0 else { return None };
        let base_count = u32::from_le_bytes(bases);
        let (name, rest) = rest.split_at_checked(u32::from_le_bytes(name) as usize)?;
        let (cigar, rest) = rest.split_at_checked(u32::from_le_bytes(cigar) as usize)?;
        let (bases, rest) = rest.split_at_checked(base_count.div_ceil(2) as usize)?;
        let (quality_scores, tags) = rest.split_at_checked(u32::from_le_bytes(scores) as usize)?;
        Some(Self {
            name,
            cigar: Cigar::from_bytes(cigar),
            base_count,
            bases,
            quality_scores,
            tags,
            ..Self::EMPTY
        })
    }

    /// Returns the 0-based, exclusive end on the reference: at least one base after the start.
    ///
    /// A record that consumes no reference base, or is unmapped, covers one (as htslib's `bam_endpos`).
    /// A record without a position (`start` is -1) ends at 0.
    #[inline]
    pub fn end(&self) -> i64 {
        let span = if self.flag & 0x4 == 0 { self.cigar.reference_length() } else { 0 };
        self.start.saturating_add(i64::try_from(span.max(1)).unwrap_or(i64::MAX))
    }
}

/// Many alignment records.
pub type Records = Arena<RecordHead>;

/// The fixed fields of a record, and the lengths of its variable ones.
#[derive(Clone, Copy, Debug)]
pub struct RecordHead {
    start: i64,
    mate_start: i64,
    template_length: i64,
    contig: Option<ContigId>,
    mate_contig: Option<ContigId>,
    name_length: u32,
    cigar_length: u32,
    base_count: u32,
    quality_length: u32,
    flag: u16,
    mapping_quality: u8,
}

impl Head for RecordHead {
    type Record<'a> = Record<'a>;

    /// # Panics
    ///
    /// If a variable field is longer than `u32::MAX` bytes; codecs refuse such records.
    #[inline]
    fn push(record: &Record<'_>, bytes: &mut Vec<u8>) -> Self {
        let length = |field: &[u8]| u32::try_from(field.len()).expect("a codec bounds each field by 4 GiB");
        let (name, cigar) = (record.name, record.cigar.as_bytes());
        let [name_length, cigar_length, quality_length, _] =
            [name, cigar, record.quality_scores, record.tags].map(length);
        for field in [name, cigar, record.bases, record.quality_scores, record.tags] {
            genomdb_kernels::append(field, bytes);
        }
        Self {
            start: record.start,
            mate_start: record.mate_start,
            template_length: record.template_length,
            contig: record.contig,
            mate_contig: record.mate_contig,
            name_length,
            cigar_length,
            base_count: record.base_count,
            quality_length,
            flag: record.flag,
            mapping_quality: record.mapping_quality,
        }
    }

    #[inline]
    fn record<'a>(&self, bytes: &'a [u8]) -> Record<'a> {
        let (name, rest) = bytes.split_at(self.name_length as usize);
        let (cigar, rest) = rest.split_at(self.cigar_length as usize);
        let (bases, rest) = rest.split_at(self.base_count.div_ceil(2) as usize);
        let (quality_scores, tags) = rest.split_at(self.quality_length as usize);
        Record {
            flag: self.flag,
            contig: self.contig,
            start: self.start,
            mapping_quality: self.mapping_quality,
            mate_contig: self.mate_contig,
            mate_start: self.mate_start,
            template_length: self.template_length,
            name,
            cigar: Cigar::from_bytes(cigar),
            base_count: self.base_count,
            bases,
            quality_scores,
            tags,
        }
    }

    #[inline]
    fn place(&self) -> (Option<ContigId>, i64) {
        (self.contig, self.start)
    }

    fn renumber_contigs(&mut self, number: &impl Fn(ContigId) -> ContigId) {
        self.contig = self.contig.map(number);
        self.mate_contig = self.mate_contig.map(number);
    }
}
