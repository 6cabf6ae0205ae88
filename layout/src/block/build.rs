//! Encodes records as a block: each field is collected into its column, then each column is encoded.

use bytes::Bytes;
use genomdb_genome::{
    ContigId,
    alignment::{
        Record,
        tag::{TagKey, TagType},
    },
    variant::VariantField,
};

use super::{
    BlockEntry, Bounds, Column, ColumnGroup, PageDirectory, Piece, PieceRule, Selection, coordinates::Page,
    long_fields, pieces, tags::Tags,
};
use crate::{
    LayoutError,
    key::{Key, SourceId, TableId},
    page::{
        self, Encoding, ROWS_MAX,
        bases::BaseRows,
        integers::{self, Order},
        names, quality_scores,
        strings::{self, Scratch, Strings},
    },
    rows::Zone,
};

/// The limits of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockConfig {
    /// The most records of a block.
    ///
    /// Default: 8,192. Bounds: 1..=1,048,576.
    pub records_max: usize,
    /// The bytes of fields at which a block ends: long reads fill it before 8,192 records.
    ///
    /// Default: 16 MiB. Bounds: 1..=128 MiB.
    pub bytes_max: usize,
}

impl Default for BlockConfig {
    fn default() -> Self {
        Self { records_max: 8_192, bytes_max: 16 << 20 }
    }
}

/// The most bytes of a record, as a block must stay below 1 GiB.
pub(super) const RECORD_BYTES_MAX: usize = 256 << 20;
/// The bytes from which on a tag's page is in a group of its own, so that reading another tag does not read
/// it.
pub(super) const OWN_GROUP_FROM: usize = 12 << 10;
/// zstd's level for strings, chosen by measurement: see docs/internals/decisions on encodings.
pub(super) const ZSTD_LEVEL: i32 = 1;

/// A block as it is stored.
#[derive(Clone, Debug)]
pub struct EncodedBlock {
    /// The index's entry for the block.
    pub entry: BlockEntry,
    /// The pieces of each group, ascending; each is one value.
    pub groups: Vec<(ColumnGroup, Vec<Bytes>)>,
    /// Every tag of its records, with each exact type, ascending.
    pub tags_seen: Vec<(TagKey, TagType)>,
    /// Every field of its variants that has a value, with the form of its values.
    pub fields_seen: Vec<VariantField>,
    /// The values of its columns, as far as the table has zones for them.
    pub zones: Vec<Zone>,
}

impl EncodedBlock {
    /// Returns every value with its key.
    pub fn values(&self, table: TableId, source: SourceId) -> impl Iterator<Item = (Key, Bytes)> + '_ {
        self.groups.iter().flat_map(move |(group, pieces)| {
            let piece = |number| Piece { group: *group, number };
            (0..)
                .zip(pieces)
                .map(move |(number, value)| (self.entry.key(table, source, piece(number)), value.clone()))
        })
    }

    /// Cuts the groups into pieces by a rule, unless they are cut by it already.
    #[doc(hidden)]
    pub fn cut_by(&mut self, rule: PieceRule) {
        if std::mem::replace(&mut self.entry.directory.piece_rule, rule) == rule {
            return;
        }
        for (group, pieces) in &mut self.groups {
            let bytes = if let [one] = pieces.as_slice() { one.clone() } else { pieces.concat().into() };
            let ranges = self.entry.directory.pieces_of_group(*group);
            *pieces = ranges.map(|(_, range)| bytes.slice(range)).collect();
        }
    }

    /// Returns the bytes of all values.
    pub fn byte_count(&self) -> u64 {
        self.groups.iter().flat_map(|(_, pieces)| pieces).map(|piece| piece.len() as u64).sum()
    }
}

/// The pieces of each group, ascending.
type Groups = Vec<(ColumnGroup, Vec<Bytes>)>;

/// Joins the pages of each group, and cuts them into pieces.
pub(super) fn assembled(mut pages: Vec<Page>) -> (PageDirectory, Groups) {
    pages.sort_by_key(|(_, group, _)| *group);
    let mut directory = PageDirectory::default();
    let mut groups: Vec<(ColumnGroup, Vec<u8>)> = Vec::new();
    for (column, group, page) in pages {
        directory.push(column, group, page.len() as u32);
        match groups.last_mut() {
            Some((last, bytes)) if *last == group => bytes.extend_from_slice(&page),
            _ => groups.push((group, page)),
        }
    }
    let groups = groups.into_iter().map(|(group, bytes)| (group, pieces::cut(bytes.into()))).collect();
    (directory, groups)
}

/// Collects records of one contig, in order of their starts, and encodes them as a block.
///
/// Its buffers are reused from block to block; a record costs no allocation.
#[derive(Debug)]
pub struct AlignmentBlockBuilder {
    config: BlockConfig,
    selection: Selection,
    /// Whether names, CIGARs, bases, quality scores and tags are collected.
    collects: [bool; 5],
    /// Whether the counts of bases and scores, and the fields of mates, are collected.
    collects_numbers: [bool; 2],
    /// Present if the long fields of each record are needed as one value.
    long_fields: Option<long_fields::Builder>,
    /// Whether quality scores may be coded in groups, and numbers with a palette.
    has_fast_codes: bool,
    /// Whether the encodings of layout 15 may be used.
    has_wide_codes: bool,
    /// The keys of the selected tags, if these are few, and a buffer for them.
    selected_tags: Option<(Vec<TagKey>, Vec<u8>)>,
    contig: Option<ContigId>,
    end: i64,
    bytes: usize,
    flags: Vec<i64>,
    starts: Vec<i64>,
    spans: Vec<i64>,
    mapqs: Vec<i64>,
    ordinals: Vec<i64>,
    base_counts: Vec<i64>,
    quality_counts: Vec<i64>,
    mate_contigs: Vec<i64>,
    mate_starts: Vec<i64>,
    tlens: Vec<i64>,
    cigars: Strings,
    names: Strings,
    bases: BaseRows,
    quality_scores: Vec<u8>,
    tags: Tags,
    scratch: Scratch,
}

impl AlignmentBlockBuilder {
    /// Creates a builder.
    pub fn new(config: BlockConfig) -> Self {
        Self::with_selection(config, Selection::default())
    }

    /// Creates a builder that encodes only selected columns.
    pub fn with_selection(config: BlockConfig, selection: Selection) -> Self {
        let config = BlockConfig {
            records_max: config.records_max.clamp(1, ROWS_MAX),
            bytes_max: config.bytes_max.clamp(1, 128 << 20),
        };
        let strings = [Column::Qname, Column::Cigar, Column::Seq, Column::Qual, Column::TagLists];
        Self {
            config,
            collects: strings.map(|column| selection.has(column)),
            collects_numbers: [Column::BaseCount, Column::MateContig].map(|column| selection.has(column)),
            long_fields: (selection.is_for_one_query() && selection.has(long_fields::COLUMN))
                .then(Default::default),
            has_fast_codes: true,
            has_wide_codes: !selection.is_for_one_query(),
            selected_tags: selection.few_tags().map(|keys| (keys, Vec::new())),
            tags: Tags::new(selection.prefers_raw_tags()),
            selection,
            contig: None,
            end: i64::MIN,
            bytes: 0,
            flags: Vec::new(),
            starts: Vec::new(),
            spans: Vec::new(),
            mapqs: Vec::new(),
            ordinals: Vec::new(),
            base_counts: Vec::new(),
            quality_counts: Vec::new(),
            mate_contigs: Vec::new(),
            mate_starts: Vec::new(),
            tlens: Vec::new(),
            cigars: Strings::default(),
            names: Strings::default(),
            bases: BaseRows::default(),
            quality_scores: Vec::new(),
            scratch: Scratch::default(),
        }
    }

    /// Uses only the encodings of layouts before 12.
    #[must_use]
    pub fn without_fast_codes(self) -> Self {
        Self { has_fast_codes: false, ..self.for_layout_13() }
    }

    /// Uses only the encodings of layout 13.
    #[must_use]
    pub fn for_layout_13(self) -> Self {
        Self { has_wide_codes: false, ..self }
    }

    /// Returns the number of records pushed since the last block.
    pub fn len(&self) -> usize {
        self.flags.len()
    }

    /// Returns whether no record was pushed since the last block.
    pub fn is_empty(&self) -> bool {
        self.flags.is_empty()
    }

    /// Returns whether the block must be finished before the next record.
    pub fn is_full(&self) -> bool {
        self.len() >= self.config.records_max || self.bytes >= self.config.bytes_max
    }

    /// Returns whether a record may join the block: it is of the same contig, and there is room.
    #[inline]
    pub fn accepts(&self, record: &Record<'_>) -> bool {
        self.is_empty() || (record.contig == self.contig && !self.is_full())
    }

    /// Appends a record; `ordinal` is its number in its file.
    ///
    /// Contigs are numbers of the table's dictionary. Where [`Self::accepts`] is false, finish the block first.
    ///
    /// # Errors
    ///
    /// If the record holds more than 256 MiB.
    ///
    /// # Panics
    ///
    /// If the record does not belong to the block, or starts before the last one.
    #[inline]
    pub fn push(&mut self, record: &Record<'_>, ordinal: u64) -> Result<(), LayoutError> {
        let fields = [record.name, record.cigar.as_bytes(), record.bases, record.quality_scores, record.tags];
        let bytes = fields.iter().map(|field| field.len()).sum::<usize>();
        if bytes > RECORD_BYTES_MAX {
            return Err(LayoutError::RecordTooLarge { bytes, max: RECORD_BYTES_MAX });
        }
        assert!(self.accepts(record), "BLK-1: the records of a block are of one contig and fit it");
        // BLK-2: rows of a block are ordered by start.
        assert!(self.starts.last().is_none_or(|&last| last <= record.start), "BLK-2");
        self.contig = record.contig;
        self.bytes += bytes + 64;
        let end = record.end();
        self.end = self.end.max(end);
        self.flags.push(i64::from(record.flag));
        self.starts.push(record.start);
        self.spans.push(end.wrapping_sub(record.start));
        self.mapqs.push(i64::from(record.mapping_quality));
        self.ordinals.push(ordinal.cast_signed());
        let [counts, mates] = self.collects_numbers;
        if counts {
            self.base_counts.push(i64::from(record.base_count));
            self.quality_counts.push(record.quality_scores.len() as i64 - i64::from(record.base_count));
        }
        if mates {
            self.push_mate(record);
        }
        if let Some(long) = &mut self.long_fields {
            long.push(record);
        }
        let [names, cigars, bases, quality_scores, tags] = self.collects;
        if names {
            self.names.push(record.name);
        }
        if cigars {
            self.cigars.push(record.cigar.as_bytes());
        }
        if bases {
            self.bases.push(record.bases, record.base_count);
        }
        if quality_scores {
            self.quality_scores.extend_from_slice(record.quality_scores);
        }
        match &mut self.selected_tags {
            _ if !tags => {}
            Some((keys, buffer)) => {
                buffer.clear();
                genomdb_genome::alignment::tag::keep(record.tags, keys, buffer);
                self.tags.push(buffer);
            }
            None => self.tags.push(record.tags),
        }
        Ok(())
    }

    /// Stores the mate relative to the record where it is on the same contig.
    ///
    /// TLEN of a pair is the mate's start minus the record's, plus the mate's span or minus the record's.
    /// Without the difference of the starts, it is nearly constant.
    #[inline]
    fn push_mate(&mut self, record: &Record<'_>) {
        let same = record.mate_contig.is_some() && record.mate_contig == record.contig;
        self.mate_contigs.push(match record.mate_contig {
            None => 0,
            Some(_) if same => 1,
            Some(ContigId(number)) => i64::from(number) + 2,
        });
        let (start, tlen) = if same {
            let distance = record.mate_start.wrapping_sub(record.start);
            (distance, record.template_length.wrapping_sub(distance))
        } else {
            (record.mate_start, record.template_length)
        };
        self.mate_starts.push(start);
        self.tlens.push(tlen);
    }

    /// Encodes the records as block `number` of their source, and is ready for the next block.
    ///
    /// # Panics
    ///
    /// If no record was pushed.
    pub fn finish(&mut self, number: u32) -> EncodedBlock {
        let _uncompressed = self.selection.is_for_one_query().then(page::Uncompressed::begin);
        assert!(!self.is_empty(), "BLK-3: a block holds a record at least");
        let tags_seen = self.tags.take_seen();
        let mut zones = Vec::new();
        if self.selection.has_zones(self.len()) {
            let rows = self.tlens.iter().zip(&self.mate_starts).zip(&self.mate_contigs);
            let tlens = rows.map(|((tlen, distance), contig)| {
                tlen.wrapping_add(if *contig == 1 { *distance } else { 0 })
            });
            zones.extend(self.tags.zones().chain([(Column::Tlen, Bounds::from_integers(tlens))]));
        }
        let (mut directory, groups) = assembled(self.encode_pages());
        directory.set_zones(zones);
        let entry = self.entry(number, directory);
        self.clear();
        EncodedBlock { entry, groups, tags_seen, fields_seen: Vec::new(), zones: Vec::new() }
    }

    fn entry(&self, number: u32, directory: PageDirectory) -> BlockEntry {
        let flags = || self.flags.iter().map(|&flag| flag as u16);
        BlockEntry {
            contig: self.contig,
            start: self.starts.first().copied().unwrap_or(-1),
            end: self.end,
            records: self.len() as u32,
            number,
            mapq_min: self.mapqs.iter().min().map_or(0, |&mapq| mapq as u8),
            mapq_max: self.mapqs.iter().max().map_or(0, |&mapq| mapq as u8),
            flag_and: flags().fold(u16::MAX, |all, flag| all & flag),
            flag_or: flags().fold(0, |any, flag| any | flag),
            directory,
        }
    }

    /// Encodes every page.
    fn encode_pages(&mut self) -> Vec<Page> {
        let mut pages = Vec::with_capacity(40);
        for column in Column::FIXED {
            let mut out = Vec::new();
            if self.selection.has(column) && self.encode_column(column, &mut out) {
                pages.push((column, column.group(), out));
            }
        }
        pages.extend(
            self.long_fields.as_mut().map(|long| (long_fields::COLUMN, ColumnGroup::STRINGS, long.finish())),
        );
        if !self.selection.has(Column::TagLists) {
            return pages;
        }
        let mut own = ColumnGroup::FIRST_TAG;
        self.tags.finish(&mut self.scratch, (ZSTD_LEVEL, self.has_wide_codes), |column, page| {
            let large = page.len() >= OWN_GROUP_FROM && matches!(column, Column::Tag(_));
            let group = if large { ColumnGroup(own) } else { ColumnGroup::TAGS };
            own += u16::from(large);
            pages.push((column, group, page));
        });
        pages
    }

    /// Encodes a column other than the tags; false where the block needs no page of it.
    fn encode_column(&mut self, column: Column, out: &mut Vec<u8>) -> bool {
        let rows = self.len();
        let (scratch, is_fast) = (&mut self.scratch, self.selection.is_for_one_query());
        let numbers = |values: &[i64], order, out: &mut Vec<u8>| {
            page::write(out, Encoding::Integers, rows, |out| integers::encode(values, order, out));
        };
        let mostly_alike = |values: &[i64], out: &mut Vec<u8>| match self.has_fast_codes {
            true => page::write(out, Encoding::Integers, rows, |out| integers::palette::encode(values, out)),
            false => numbers(values, Order::None, out),
        };
        match column {
            Column::Flag => mostly_alike(&self.flags, out),
            Column::Start => numbers(&self.starts, Order::Delta, out),
            Column::Span => mostly_alike(&self.spans, out),
            Column::Mapq => mostly_alike(&self.mapqs, out),
            Column::Ordinal => numbers(&self.ordinals, Order::Delta, out),
            Column::BaseCount => mostly_alike(&self.base_counts, out),
            Column::MateContig => mostly_alike(&self.mate_contigs, out),
            Column::MateStart => numbers(&self.mate_starts, Order::None, out),
            Column::Tlen => mostly_alike(&self.tlens, out),
            Column::Cigar => page::write(out, Encoding::Strings, rows, |out| {
                strings::encode(&self.cigars, ZSTD_LEVEL, scratch, out);
            }),
            Column::Qname => page::write(out, Encoding::Names, rows, |out| match is_fast {
                true => names::encode_fast(&self.names, scratch, out),
                false => names::encode(&self.names, ZSTD_LEVEL, scratch, out),
            }),
            Column::Seq => page::write(out, Encoding::Bases, rows, |out| {
                self.bases.encode((&self.starts, &self.base_counts), &self.cigars, is_fast, out);
            }),
            Column::Qual => page::write(out, Encoding::QualityScores, rows, |out| {
                integers::encode(&self.quality_counts, Order::None, out);
                let counts = self
                    .base_counts
                    .iter()
                    .zip(&self.quality_counts)
                    .map(|(bases, more)| (bases + more) as u64);
                let offsets = super::reader::offsets(counts);
                match is_fast {
                    true => quality_scores::encode_fast(&self.quality_scores, out),
                    false
                        if self.has_wide_codes
                            && quality_scores::encode_reads(
                                &self.quality_scores,
                                &offsets,
                                &self.flags,
                                out,
                            ) => {}
                    false => quality_scores::encode(&self.quality_scores, self.has_fast_codes, out),
                }
            }),
            Column::TagLists | Column::RawTags | Column::Tag(_) | Column::Value(_) | Column::Named(_) => {
                return false;
            }
        }
        true
    }

    fn clear(&mut self) {
        let columns = [
            &mut self.flags,
            &mut self.starts,
            &mut self.spans,
            &mut self.mapqs,
            &mut self.ordinals,
            &mut self.base_counts,
            &mut self.quality_counts,
            &mut self.mate_contigs,
            &mut self.mate_starts,
            &mut self.tlens,
        ];
        columns.into_iter().for_each(Vec::clear);
        self.cigars.clear();
        self.names.clear();
        self.bases.clear();
        self.quality_scores.clear();
        (self.bytes, self.end) = (0, i64::MIN);
    }
}
