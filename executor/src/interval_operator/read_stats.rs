//! The counters behind `samtools stats`, in one partition. All are sums, so that those of partitions add up.

mod sections;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, Int64Array, RecordBatch, UInt8Array},
    datatypes::{Int64Type, UInt8Type, UInt16Type},
};
use datafusion::common::{HashMap, Result, internal_err};
use genomdb_planner::{functions::steps, table_functions::StatsSection};

pub(super) use self::sections::ReadStats;
use super::{
    flags::{
        MATE_REVERSE, MATE_UNMAPPED, PAIRED, READ_1, READ_2, REVERSE, SECONDARY, SUPPLEMENTARY, UNMAPPED,
    },
    places::value,
    tally::{Counted, Counters},
};

/// Longer inserts count as this size.
const INSERT_MAX: usize = 8000;
/// The steps from no GC to only GC.
const GC_STEPS: usize = 199;
/// The qualities that SAM can have.
const QUALITIES: usize = 94;
/// The counters of a kind that are kept in an array: those of 10,000 cycles.
const DENSE_MAX: usize = 10_000 * 2 * QUALITIES;

/// A kind of counters, with their index.
#[derive(Clone, Copy)]
enum Counter {
    /// Alignments that are secondary or have no bases, by FLAG; no other counter has them.
    Ignored,
    /// Alignments, by FLAG.
    Reads,
    /// Their bases, by FLAG.
    Bases,
    /// Those with MAPQ 0, by FLAG.
    ZeroQuality,
    /// Those whose mate is on another contig, by FLAG.
    Elsewhere,
    /// The sums of [`Total`].
    Totals,
    /// Alignments, by 8 × their length with hard clips, 4 if they are supplementary, and [`mate_of`].
    Lengths,
    /// Reads, by 3 × their insert size, and 0 for inward, 1 for outward or 2.
    Inserts,
    /// Reads, by 2 × each step of GC content that they span, and 1 for the last mate.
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
}

impl Counts {
    /// Returns the first counters of a kind.
    #[inline]
    fn first(&mut self, counter: Counter, count: usize) -> &mut [i64] {
        let Some(own) = self.dense.get_mut(counter as usize) else { return &mut [] };
        if own.len() < count {
            own.resize(count, 0);
        }
        own
    }

    #[inline]
    fn add(&mut self, counter: Counter, index: usize, count: i64) {
        match index < DENSE_MAX {
            true => self.first(counter, index + 1).get_mut(index).into_iter().for_each(|own| *own += count),
            false => *self.sparse.entry((counter as u8, index)).or_default() += count,
        }
    }

    fn add_cycles<'a>(&mut self, mut qualities: impl ExactSizeIterator<Item = &'a u8>, is_last: bool) {
        let index = |quality: &u8| {
            usize::from(is_last) * QUALITIES + usize::from(quality.saturating_sub(b'!')).min(QUALITIES - 1)
        };
        let dense = DENSE_MAX.min(qualities.len() * 2 * QUALITIES);
        let cycles = self.first(Counter::Cycles, dense).as_chunks_mut::<{ 2 * QUALITIES }>().0;
        for (cycle, quality) in cycles.iter_mut().zip(&mut qualities) {
            cycle.get_mut(index(quality)).into_iter().for_each(|own| *own += 1);
        }
        for (first, quality) in (DENSE_MAX..).step_by(2 * QUALITIES).zip(qualities) {
            self.add(Counter::Cycles, first + index(quality), 1);
        }
    }

    fn add_gc(&mut self, seq: &[u8], is_last: bool) {
        // Sums of bytes make the loop a vector loop.
        let in_chunk = |bases: &[u8]| bases.iter().map(|base| u8::from(base & 0xdb == b'C')).sum::<u8>();
        let count: usize = seq.chunks(255).map(|bases| usize::from(in_chunk(bases))).sum();
        let percent = (200 * count + seq.len()) / (2 * seq.len()).max(1);
        self.add(Counter::GcPercent, 2 * percent + usize::from(is_last), 1);
        let [first, behind] =
            [count, count + 1].map(|count| GC_STEPS.min(count * GC_STEPS / seq.len().max(1)));
        (first..behind).for_each(|step| self.add(Counter::Gc, 2 * step + usize::from(is_last), 1));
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
    let aligned =
        steps(cigar, 0).map(|step| step.map(|step| if step.letter == b'S' { 0 } else { step.taken }));
    let clips = cigar.split_inclusive('H').filter_map(|part| part.strip_suffix('H'));
    let clips = clips.filter_map(|part| {
        part.rsplit(|letter: char| !letter.is_ascii_digit()).next()?.parse::<usize>().ok()
    });
    let aligned = aligned.sum::<Result<_>>()?;
    Ok((clips.sum(), aligned))
}

pub(super) struct ReadCounters {
    has_cycles: bool,
    groups: Vec<Counts>,
}

impl ReadCounters {
    pub(super) const fn new(section: StatsSection) -> Self {
        Self {
            has_cycles: matches!(section, StatsSection::Qualities | StatsSection::Report),
            groups: Vec::new(),
        }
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
                (mate_of(flag), flag & SUPPLEMENTARY == 0, value(elsewhere, row) == Some(true));
            let (clipped, aligned) = value(cigars, row).map_or(Ok((0, 0)), clipped_and_aligned)?;
            counts.add(Counter::Reads, flag, 1);
            counts.add(Counter::Bases, flag, length);
            counts.add(Counter::ZeroQuality, flag, (value(mapqs, row) == Some(0)).into());
            counts.add(Counter::Elsewhere, flag, is_elsewhere.into());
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
            value(seqs, row).into_iter().for_each(|seq| counts.add_gc(seq.as_bytes(), mate == 2));
            let Some(qual) = value(quals, row).map(str::as_bytes) else { continue };
            let sum: i64 = qual
                .chunks(256)
                .map(|part| i64::from(part.iter().copied().map(u16::from).sum::<u16>()))
                .sum();
            counts.add(Counter::Totals, Total::Quality as usize, sum - 33 * qual.len() as i64);
            counts.add(Counter::Totals, Total::BasesWithQuality as usize, qual.len() as i64);
            match (self.has_cycles, flag & REVERSE != 0) {
                (true, true) => counts.add_cycles(qual.iter().rev(), mate == 2),
                (true, false) => counts.add_cycles(qual.iter(), mate == 2),
                (false, _) => {}
            }
        }
        Ok(())
    }

    fn bytes(&self) -> usize {
        let own = |counts: &Counts| {
            8 * counts.dense.iter().map(Vec::capacity).sum::<usize>() + 32 * counts.sparse.capacity()
        };
        self.groups.iter().map(|counts| size_of::<Counts>() + own(counts)).sum()
    }

    fn finish(&mut self, _: &[ArrayRef]) -> Result<Box<dyn Iterator<Item = Counted> + Send>> {
        Ok(Box::new(std::mem::take(&mut self.groups).into_iter().zip(0..).map(|(counts, group)| {
            let dense = (0..).zip(&counts.dense).flat_map(|(counter, own)| {
                own.iter().enumerate().map(move |(index, count)| ((counter, index), *count))
            });
            let rows = Vec::from_iter(dense.chain(counts.sparse).filter(|(_, count)| *count != 0));
            let columns: Vec<ArrayRef> = vec![
                Arc::new(UInt8Array::from_iter_values(rows.iter().map(|((counter, _), _)| *counter))),
                Arc::new(Int64Array::from_iter_values(rows.iter().map(|((_, index), _)| *index as i64))),
                Arc::new(Int64Array::from_iter_values(rows.iter().map(|(_, count)| *count))),
            ];
            (vec![group; rows.len()], columns)
        })))
    }
}
