//! A reference made of the reads of a slice, which is stored with them where their contig has none.

use genomdb_genome::alignment::{Record, Records};

use super::{super::records::UNMAPPED, span::Span};

/// The most frequent base at each position of a slice.
pub(super) struct Consensus {
    /// The first position, counted from 0.
    pub(super) start: u64,
    /// Bases; N where no read has a base.
    pub(super) bases: Vec<u8>,
}

/// How often A, C, G and T are on a position.
type Counts = [u16; 4];

impl Consensus {
    /// Makes the reference of a slice on one contig, unless its `bases` are few for its length.
    pub(super) fn new(records: &Records, span: &Span, bases: u64) -> Option<Self> {
        // 32 MiB of counts.
        const LENGTH_MAX: u64 = 1 << 22;
        // Between reads it is N, which takes next to nothing.
        const LENGTH_FOR_EACH_BASE: u64 = 16;
        let length = u64::try_from(span.length()).ok()?;
        if span.contig < 0 || !span.has_mapped || length > (bases * LENGTH_FOR_EACH_BASE).min(LENGTH_MAX) {
            return None;
        }
        let start = u64::try_from(span.start).ok()?.checked_sub(1)?;
        let mut counts: Vec<Counts> = vec![[0; 4]; usize::try_from(length).ok()?];
        for record in records.iter().filter(|record| record.flag & UNMAPPED == 0 && record.base_count > 0) {
            count(&record, start, &mut counts);
        }
        let most_frequent =
            |counts: Counts| match counts.into_iter().zip(*b"ACGT").max_by_key(|(count, _)| *count) {
                Some((1.., base)) => base,
                _ => b'N',
            };
        Some(Self { start, bases: counts.into_iter().map(most_frequent).collect() })
    }
}

/// Counts the bases of a read that are on the reference.
fn count(record: &Record<'_>, start: u64, counts: &mut [Counts]) {
    let position = u64::try_from(record.start).ok().and_then(|position| position.checked_sub(start));
    let (mut on_reference, mut on_read) = (position.unwrap_or(u64::MAX) as usize, 0_usize);
    for operation in record.cigar.operations() {
        let length = operation.length as usize;
        let (of_reference, of_read) = (operation.kind.consumes_reference(), operation.kind.consumes_query());
        if of_reference && of_read {
            let indexes = counts.get_mut(on_reference..).unwrap_or_default();
            for (index, counts) in (on_read..on_read + length).zip(indexes) {
                let pair = record.bases.get(index / 2).copied().unwrap_or_default();
                let code = if index % 2 == 0 { pair >> 4 } else { pair & 15 };
                // The codes of A, C, G and T are single bits; other codes are ambiguous.
                if code.is_power_of_two()
                    && let Some(count) = counts.get_mut(code.trailing_zeros() as usize)
                {
                    *count = count.saturating_add(1);
                }
            }
        }
        on_reference = on_reference.saturating_add(if of_reference { length } else { 0 });
        on_read += if of_read { length } else { 0 };
    }
}
