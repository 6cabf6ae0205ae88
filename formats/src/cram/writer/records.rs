//! The records of a slice, written to its series (CRAM v3 § 10).

use std::io;

use genomdb_genome::alignment::Record;

use super::{
    super::{
        compression_header::{Array, Number},
        mates::{DETACHED_REVERSE, DETACHED_UNMAPPED, MATE_REVERSE, MATE_UNMAPPED, PAIRED},
        records::{
            MATE_IS_DETACHED, MATE_IS_DOWNSTREAM, QUALITIES_ARE_STORED, SEQUENCE_IS_UNKNOWN, UNMAPPED,
        },
    },
    Shared,
    alignment::{DerivedTags, Walk},
    consensus::Consensus,
    mates::Mate,
    number,
    reference::ReferenceWindow,
    series::Series,
    span::Span,
    tags::{StoredTag, Tags, split},
};
use crate::sam::put_bases;

/// The bits of FLAG that have a meaning.
const FLAGS: u16 = 0xfff;

/// Writes records to the series of a slice.
pub(super) struct RecordWriter<'s> {
    shared: &'s Shared,
    span: &'s Span,
    /// Whether readers have the bases of the contigs.
    has_reference: bool,
    /// The bases that the slice brings with it.
    own_reference: Option<&'s Consensus>,
    /// The contig of the last mapped record.
    reference: Option<ReferenceWindow<'s>>,
    /// The position of the last record, if positions are stored as steps.
    last_start: Option<i32>,
    pub(super) series: Series,
    pub(super) tags: Tags,
    read_bases: Vec<u8>,
    made: DerivedTags,
    keys: Vec<u8>,
}

impl<'s> RecordWriter<'s> {
    /// Creates a writer; `last_start` is the start of the slice, if positions are stored as steps.
    pub(super) fn new(
        shared: &'s Shared,
        span: &'s Span,
        (has_reference, own_reference): (bool, Option<&'s Consensus>),
        last_start: Option<i32>,
    ) -> Self {
        Self {
            shared,
            span,
            has_reference: has_reference || own_reference.is_some(),
            own_reference,
            reference: None,
            last_start,
            series: Series::default(),
            tags: Tags::default(),
            read_bases: Vec::new(),
            made: DerivedTags::default(),
            keys: Vec::new(),
        }
    }

    /// Writes a record.
    pub(super) fn put(&mut self, record: &Record<'_>, mate: Mate) -> io::Result<()> {
        let contig = self.shared.number(record.contig)?;
        let start = number(record.start + 1, "POS")?;
        let mut flag = record.flag & FLAGS;
        if start <= 0 {
            flag |= UNMAPPED;
        }
        let is_mapped = flag & UNMAPPED == 0;
        self.read_bases.clear();
        put_bases(record, &mut self.read_bases);
        let mut cram_flags = match mate {
            Mate::Detached => MATE_IS_DETACHED,
            Mate::Downstream(_) => MATE_IS_DOWNSTREAM,
            Mate::Upstream => 0,
        };
        if !record.quality_scores.is_empty() {
            cram_flags |= QUALITIES_ARE_STORED;
        }
        let mut length = u64::from(record.base_count);
        if length == 0 && is_mapped {
            cram_flags |= SEQUENCE_IS_UNKNOWN;
            length = record.cigar.query_length();
        }
        let series = &mut self.series;
        series.values(Number::BamFlags).push(i32::from(flag));
        series.values(Number::CramFlags).push(cram_flags);
        if self.span.has_several_contigs() {
            series.values(Number::Contig).push(contig);
        }
        series.values(Number::Length).push(number(length, "a read")?);
        series.values(Number::Start).push(start.wrapping_sub(self.last_start.unwrap_or(0)));
        self.last_start = self.last_start.map(|_| start);
        let name = if record.name.is_empty() { b"*" } else { record.name };
        series.push_array(Array::Names, name)?;
        match mate {
            Mate::Detached => self.put_mate(record, flag)?,
            Mate::Downstream(distance) => {
                series.values(Number::MateDistance).push(number(distance, "a slice")?)
            }
            Mate::Upstream => {}
        }
        if is_mapped {
            self.put_alignment(record, contig)?;
            self.series.values(Number::MappingQuality).push(i32::from(record.mapping_quality));
        } else {
            self.series.values(Number::Base).extend(&self.read_bases);
        }
        self.series.values(Number::Quality).extend(record.quality_scores);
        self.put_tags(record, is_mapped && contig >= 0 && self.has_reference && record.base_count > 0)
    }

    /// Writes the fields of a mate that is not in the slice.
    fn put_mate(&mut self, record: &Record<'_>, flag: u16) -> io::Result<()> {
        let mut mate_flags = 0;
        // A reader takes a read with a reversed mate for one of a pair.
        if flag & MATE_REVERSE != 0 && flag & PAIRED != 0 {
            mate_flags |= DETACHED_REVERSE;
        }
        if flag & MATE_UNMAPPED != 0 {
            mate_flags |= DETACHED_UNMAPPED;
        }
        let series = &mut self.series;
        series.values(Number::MateFlags).push(mate_flags);
        series.values(Number::MateContig).push(self.shared.number(record.mate_contig)?);
        series.values(Number::MateStart).push(number(record.mate_start + 1, "PNEXT")?);
        series.values(Number::TemplateLength).push(number(record.template_length, "TLEN")?);
        Ok(())
    }

    fn put_alignment(&mut self, record: &Record<'_>, contig: i32) -> io::Result<()> {
        let has_reference = self.has_reference && contig >= 0;
        if has_reference && self.reference.as_ref().is_none_or(|reference| reference.contig != contig) {
            self.reference = self.shared.references.window(contig, self.own_reference);
        }
        let mut walk = Walk {
            series: &mut self.series,
            reference: self.reference.as_mut().filter(|_| has_reference),
            made: &mut self.made,
            read_bases: &self.read_bases,
            reference_position: u64::try_from(record.start).unwrap_or(0),
            read_position: 0,
            last_position: 0,
            differences: 0,
        };
        walk.put(record)
    }

    /// Writes the tags, but those at the end that a reader makes anew: MD, NM and RG, in this order.
    fn put_tags(&mut self, record: &Record<'_>, makes_tags: bool) -> io::Result<()> {
        let mut tags = Vec::with_capacity(16);
        split(record.tags, &mut tags)?;
        let mut read_group = -1;
        if let Some((b"RGZ", [id @ .., 0])) = tags.last().map(|(key, value)| (key, *value))
            && let Some(&number) = self.shared.read_groups.get(id)
        {
            read_group = number;
            tags.pop();
        }
        if makes_tags {
            leave_out_made(&mut tags, &self.made);
        }
        self.series.values(Number::ReadGroup).push(read_group);
        let list = self.tags.push(&tags, &mut self.keys)?;
        self.series.values(Number::TagList).push(list);
        Ok(())
    }
}

/// Takes off MD and NM at the end if a reader makes the same ones there; notes which of them a reader must not make.
fn leave_out_made(tags: &mut Vec<StoredTag<'_>>, made: &DerivedTags) {
    // The value of the tag `cF`, which htslib defines: 1 for no MD, 2 for no NM.
    const NOTES: [&[u8]; 4] = [&[0], &[1], &[2], &[3]];
    let is_nm = match tags.last().map(|(key, value)| (key, *value)) {
        Some((b"NMC", &[low])) => made.nm == u32::from(low),
        Some((b"NMS", &[low, high])) => made.nm == u32::from_le_bytes([low, high, 0, 0]) && high > 0,
        Some((b"NMI", value)) => value == made.nm.to_le_bytes() && made.nm >= 1 << 16,
        _ => false,
    };
    // With another tag of that name, a reader makes none.
    let leaves_nm = made.is_certain && is_nm && count(tags, *b"NM") == 1;
    if leaves_nm {
        tags.pop();
    }
    let is_md = match tags.last().map(|(key, value)| (key, *value)) {
        Some((b"MDZ", [text @ .., 0])) => text == made.md,
        _ => false,
    };
    let leaves_md = made.is_certain && is_md && count(tags, *b"MD") == 1;
    if leaves_md {
        tags.pop();
    }
    let lacks = |key, is_made: bool| usize::from(!is_made && count(tags, key) == 0);
    let missing = lacks(*b"MD", leaves_md) | lacks(*b"NM", leaves_nm) << 1;
    if let Some(note) = NOTES.get(missing).filter(|_| missing > 0) {
        tags.push((*b"cFC", note));
    }
}

/// Counts the tags with a key, whatever their type.
fn count(tags: &[StoredTag<'_>], key: [u8; 2]) -> usize {
    tags.iter().filter(|([a, b, _], _)| [*a, *b] == key).count()
}
