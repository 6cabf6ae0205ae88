//! The counters of `samtools stats`, in one partition. All are sums, so that those of partitions add up.

mod cycles;
mod sections;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, Int64Array, RecordBatch, UInt8Array},
    datatypes::{Int64Type, UInt8Type, UInt16Type},
};
use datafusion::common::{HashMap, Result, internal_err};
use genomdb_planner::{functions::steps, table_functions::StatsSection};

use self::cycles::Cycles;
pub(super) use self::sections::ReadStats;
use super::{
    flags::{
        MATE_REVERSE, MATE_UNMAPPED, PAIRED, READ_1, READ_2, REVERSE, SECONDARY, SUPPLEMENTARY, UNMAPPED,
    },
    interval_columns::value,
    tally::{Counted, Counters},
};

/// Longer inserts count as this size.
const INSERT_MAX: usize = 8000;
/// The steps from no GC to only GC.
const GC_STEPS: usize = 199;
/// The qualities that SAM can have.
const QUALITIES: usize = 94;
/// The counters of a kind that are kept in an array.
const DENSE_MAX: usize = 1 << 17;

/// A kind of counters, with their index.
#[derive(Clone, Copy)]
enum Counter {
    /// Alignments that are secondary or have no bases, by FLAG; no other counter has them.
    Ignored,
    /// Alignments, by FLAG.
    Reads,
    /// The bases of alignments, by FLAG.
    Bases,
    /// Alignments with MAPQ 0, by FLAG.
    ZeroQuality,
    /// Alignments whose mate is on another contig, by FLAG.
    Elsewhere,
    /// The sums of [`Total`].
    Totals,
    /// Alignments, by 8 × their length with hard clips, 4 if they are supplementary, and [`mate_of`].
    Lengths,
    /// Reads, by 3 × their insert size, and 0 for inward, 1 for outward or 2.
    Inserts,
    /// The change in the reads that span a step of GC content, by 2 × that step, and 1 for the last mate.
    Gc,
    /// Reads, by 2 × their GC content in percent, and 1 for the last mate.
    GcPercent,
    /// Bases, by [`QUALITIES`] × (2 × their cycle, and 1 for the last mate), and their quality.
    Cycles,
}

const COUNTERS: usize = Counter::Cycles as usize + 1;

#[derive(Clone, Copy)]
enum Total {
    AlignedBases,
    Mismatches,
    /// This and the next are counted only if the cycles are not.
    Quality,
    BasesWithQuality,
}

/// Returns 1 for the first mate and for a single read, 2 for the last, and 0 or 3 if FLAG does not tell.
const fn mate_of(flag: usize) -> usize {
    if flag & PAIRED == 0 { 1 } else { (flag & (READ_1 | READ_2)) / READ_1 }
}

/// The counters of one group.
#[derive(Default)]
struct Counts {
    dense: [Vec<i64>; COUNTERS],
    sparse: HashMap<(u8, usize), i64>,
    /// The cycles of the first and of the last mate.
    cycles: [Cycles; 2],
}

/// Returns the index of a [`Counter::Cycles`].
fn cycle_index(cycle: usize, is_last: bool, character: u8) -> usize {
    (2 * cycle + usize::from(is_last)) * QUALITIES
        + usize::from(character.saturating_sub(b'!')).min(QUALITIES - 1)
}

impl Counts {
    #[inline]
    fn add(&mut self, counter: Counter, index: usize, count: i64) {
        match self.dense.get_mut(counter as usize).and_then(|own| own.get_mut(index)) {
            Some(own) => *own += count,
            None => self.add_beyond(counter, index, count),
        }
    }

    #[cold]
    #[inline(never)]
    fn add_beyond(&mut self, counter: Counter, index: usize, count: i64) {
        match self.dense.get_mut(counter as usize).filter(|_| index < DENSE_MAX) {
            Some(own) => {
                own.resize(index, 0);
                own.push(count);
            }
            None => *self.sparse.entry((counter as u8, index)).or_default() += count,
        }
    }

    fn add_cycles(&mut self, qual: &[u8], is_reverse: bool, is_last: bool) {
        let count = qual.len().min(Cycles::MAX);
        let (left, right) = qual.split_at(if is_reverse { qual.len() - count } else { count });
        let (early, late) = if is_reverse { (right, left) } else { (left, right) };
        self.cycles.get_mut(usize::from(is_last)).into_iter().for_each(|own| own.add(early, is_reverse));
        for (index, character) in late.iter().enumerate() {
            let cycle = if is_reverse { qual.len() - 1 - index } else { count + index };
            *self
                .sparse
                .entry((Counter::Cycles as u8, cycle_index(cycle, is_last, *character)))
                .or_default() += 1;
        }
    }

    fn add_quality(&mut self, qual: &[u8]) {
        let in_chunk = |part: &[u8]| i64::from(part.iter().copied().map(u16::from).sum::<u16>());
        let sum: i64 = qual.chunks(256).map(in_chunk).sum();
        self.add(Counter::Totals, Total::Quality as usize, sum - 33 * qual.len() as i64);
        self.add(Counter::Totals, Total::BasesWithQuality as usize, qual.len() as i64);
    }

    fn add_gc(&mut self, seq: &[u8], is_last: bool, section: StatsSection) {
        let count = genomdb_kernels::count_gc(seq);
        let (length, mate) = (seq.len().max(1), usize::from(is_last));
        if section == StatsSection::Gc {
            return self.add(Counter::GcPercent, 2 * ((200 * count + length) / (2 * length)) + mate, 1);
        }
        for (count, change) in [(count, 1), (count + 1, -1)] {
            self.add(Counter::Gc, 2 * GC_STEPS.min(count * GC_STEPS / length) + mate, change);
        }
    }

    /// Returns the counters that are not 0, with their kinds and indexes.
    fn rows(&self) -> Vec<((u8, usize), i64)> {
        let dense = (0..).zip(&self.dense).flat_map(|(counter, own)| {
            own.iter().enumerate().map(move |(index, count)| ((counter, index), *count))
        });
        let cycles = [false, true].into_iter().zip(&self.cycles).flat_map(|(is_last, own)| {
            own.counts().map(move |(cycle, character, count)| {
                ((Counter::Cycles as u8, cycle_index(cycle, is_last, character)), count)
            })
        });
        let sparse = self.sparse.iter().map(|(key, count)| (*key, *count));
        dense.chain(cycles).chain(sparse).filter(|(_, count)| *count != 0).collect()
    }

    fn add_insert(&mut self, flag: usize, size: i64, to_mate: i64) {
        let is_reverse = flag & REVERSE != 0;
        let orientation = match is_reverse == (flag & MATE_REVERSE != 0) {
            true => 2,
            false => usize::from(to_mate != 0 && (to_mate > 0) == is_reverse),
        };
        self.add(Counter::Inserts, 3 * size.unsigned_abs().min(INSERT_MAX as u64) as usize + orientation, 1);
    }
}

/// Returns the hard-clipped bases of a CIGAR, and the aligned and inserted ones.
fn clipped_and_aligned(cigar: &str) -> Result<(usize, usize)> {
    if let Some(length) = cigar.strip_suffix('M').and_then(|length| length.parse().ok()) {
        return Ok((0, length));
    }
    let (mut aligned, mut is_clipped) = (0, false);
    for step in steps(cigar, 0) {
        let step = step?;
        aligned += if step.letter == b'S' { 0 } else { step.taken };
        is_clipped |= step.letter == b'H';
    }
    if !is_clipped {
        return Ok((0, aligned));
    }
    let clips = cigar.split_inclusive('H').filter_map(|part| part.strip_suffix('H'));
    let clips = clips.filter_map(|part| {
        part.rsplit(|letter: char| !letter.is_ascii_digit()).next()?.parse::<usize>().ok()
    });
    Ok((clips.sum(), aligned))
}

pub(super) struct ReadCounters {
    section: StatsSection,
    groups: Vec<Counts>,
}

impl ReadCounters {
    pub(super) const fn new(section: StatsSection) -> Self {
        Self { section, groups: Vec::new() }
    }
}

impl Counters for ReadCounters {
    fn add(&mut self, batch: &RecordBatch, groups: &[usize]) -> Result<()> {
        let [flags, lengths, sizes, to_mates, elsewhere, mapqs, cigars, mismatches, quals, seqs, ..] =
            batch.columns()
        else {
            return internal_err!("reads lack their columns");
        };
        let [lengths, sizes, to_mates, mismatches] =
            [lengths, sizes, to_mates, mismatches].map(|own| own.as_primitive::<Int64Type>());
        let [cigars, quals, seqs] = [cigars, quals, seqs].map(|own| own.as_string::<i32>());
        let (flags, mapqs, elsewhere) =
            (flags.as_primitive::<UInt16Type>(), mapqs.as_primitive::<UInt8Type>(), elsewhere.as_boolean());
        let count = groups.iter().max().map_or(0, |last| last + 1).max(self.groups.len());
        self.groups.resize_with(count, Counts::default);
        for (row, group) in groups.iter().enumerate() {
            let Some((counts, flag)) = self.groups.get_mut(*group).zip(value(flags, row)) else { continue };
            let (flag, length) = (usize::from(flag) & 0xfff, value(lengths, row).unwrap_or(0));
            if flag & SECONDARY != 0 || length == 0 {
                counts.add(Counter::Ignored, flag, 1);
                continue;
            }
            let (mate, is_primary, is_elsewhere) =
                (mate_of(flag), flag & SUPPLEMENTARY == 0, elsewhere.values().value(row));
            let (clipped, aligned) = value(cigars, row).map_or(Ok((0, 0)), clipped_and_aligned)?;
            counts.add(Counter::Reads, flag, 1);
            counts.add(Counter::Bases, flag, length);
            if value(mapqs, row) == Some(0) {
                counts.add(Counter::ZeroQuality, flag, 1);
            }
            if is_elsewhere {
                counts.add(Counter::Elsewhere, flag, 1);
            }
            counts.add(
                Counter::Lengths,
                8 * (length as usize + clipped) + 4 * usize::from(!is_primary) + mate,
                1,
            );
            if flag & UNMAPPED == 0 {
                counts.add(Counter::Totals, Total::AlignedBases as usize, aligned as i64);
                counts.add(Counter::Totals, Total::Mismatches as usize, value(mismatches, row).unwrap_or(0));
            }
            let is_pair = flag & (PAIRED | UNMAPPED | MATE_UNMAPPED | SUPPLEMENTARY) == PAIRED;
            if let Some(size) = value(sizes, row).filter(|size| is_pair && (*size != 0 || !is_elsewhere)) {
                counts.add_insert(flag, size, value(to_mates, row).unwrap_or(0));
            }
            if !is_primary || !matches!(mate, 1 | 2) {
                continue;
            }
            value(seqs, row)
                .into_iter()
                .for_each(|seq| counts.add_gc(seq.as_bytes(), mate == 2, self.section));
            match (value(quals, row).map(str::as_bytes), self.section) {
                (Some(qual), StatsSection::Summary) => counts.add_quality(qual),
                (Some(qual), _) => counts.add_cycles(qual, flag & REVERSE != 0, mate == 2),
                (None, _) => {}
            }
        }
        Ok(())
    }

    fn bytes(&self) -> usize {
        let own = |counts: &Counts| {
            8 * counts.dense.iter().map(Vec::capacity).sum::<usize>()
                + 32 * counts.sparse.capacity()
                + counts.cycles.iter().map(Cycles::bytes).sum::<usize>()
        };
        self.groups.iter().map(|counts| size_of::<Counts>() + own(counts)).sum()
    }

    fn finish(&mut self, _: &[ArrayRef]) -> Result<Box<dyn Iterator<Item = Counted> + Send>> {
        Ok(Box::new(std::mem::take(&mut self.groups).into_iter().zip(0..).map(|(counts, group)| {
            let rows = counts.rows();
            let columns: Vec<ArrayRef> = vec![
                Arc::new(UInt8Array::from_iter_values(rows.iter().map(|((counter, _), _)| *counter))),
                Arc::new(Int64Array::from_iter_values(rows.iter().map(|((_, index), _)| *index as i64))),
                Arc::new(Int64Array::from_iter_values(rows.iter().map(|(_, count)| *count))),
            ];
            (vec![group; rows.len()], columns)
        })))
    }
}
