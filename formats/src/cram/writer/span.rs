//! The contigs and positions that the records of a container cover.

use std::{
    collections::{HashMap, HashSet},
    io,
};

use super::{
    super::{records::UNMAPPED, slice::SEVERAL_CONTIGS},
    Shared, Waiting, number,
};
use crate::reference::CHUNK_BASES;

/// The position of a slice. Positions are 1-based, as CRAM has them.
#[derive(Debug, Default)]
pub(super) struct Span {
    /// The number of the contig; -1 for none, -2 for several.
    pub(super) contig: i32,
    /// The first and the last base that alignments cover; 0 where the slice has no contig of its own.
    pub(super) start: i32,
    pub(super) end: i32,
    /// Whether no record starts before the one before it, and no contig comes twice.
    pub(super) is_sorted: bool,
    /// Each contig with the first and the last base that alignments cover, in the order of their first records.
    pub(super) contigs: Vec<(i32, i32, i32)>,
    /// Whether any read with bases is mapped to a contig.
    pub(super) has_mapped: bool,
    /// The parts of reference sequences, as they are read, on which records start.
    chunks: HashSet<(i32, u64)>,
}

impl Span {
    pub(super) fn new(waiting: &Waiting, shared: &Shared) -> io::Result<Self> {
        let mut span = Self { is_sorted: true, ..Self::default() };
        let (mut indexes, mut index, mut last_id) = (HashMap::new(), 0, None);
        let (mut last_start, mut last_chunk, mut has_start) = (i64::MIN, None, true);
        for record in waiting.records.iter() {
            if last_id != Some(record.contig) {
                let contig = shared.number(record.contig)?;
                index = *indexes.entry(contig).or_insert(span.contigs.len());
                span.is_sorted &= index == span.contigs.len();
                if index == span.contigs.len() {
                    span.contigs.push((contig, i32::MAX, 0));
                }
                (last_id, last_start) = (Some(record.contig), i64::MIN);
            }
            span.is_sorted &= last_start <= record.start;
            last_start = record.start;
            has_start &= record.start >= 0;
            span.has_mapped |=
                record.flag & UNMAPPED == 0 && record.contig.is_some() && record.base_count > 0;
            let (start, end) = (number(record.start + 1, "POS")?, number(record.end(), "the end of a read")?);
            if let Some((contig, first, last)) = span.contigs.get_mut(index) {
                (*first, *last) = ((*first).min(start), (*last).max(end));
                let chunk = Some((*contig, u64::try_from(record.start).unwrap_or(0) / CHUNK_BASES));
                if last_chunk != chunk {
                    span.chunks.extend(chunk);
                    last_chunk = chunk;
                }
            }
        }
        (span.contig, span.start, span.end) = match span.contigs.as_slice() {
            [(-1, ..)] => (-1, 0, 0),
            &[whole] if has_start => whole,
            _ => (SEVERAL_CONTIGS, 0, 0),
        };
        Ok(span)
    }

    /// Tells whether each record names its contig.
    pub(super) fn has_several_contigs(&self) -> bool {
        self.contig == SEVERAL_CONTIGS
    }

    /// Returns the number of bases.
    pub(super) fn length(&self) -> i32 {
        if self.contig < 0 { 0 } else { self.end - self.start + 1 }
    }

    /// Tells whether reads are so close that their reference is read once, and not anew for each.
    pub(super) fn suits_a_reference(&self) -> bool {
        // Readers keep some hundred parts of the sequences in memory.
        const CHUNKS_MAX: usize = 100;
        self.has_mapped && (self.is_sorted || self.chunks.len() <= CHUNKS_MAX)
    }
}
