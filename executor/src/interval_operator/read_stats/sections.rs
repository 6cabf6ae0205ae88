//! The sections of `samtools stats`, from the counters of all partitions.

use std::{collections::BTreeMap, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray as _, Float64Array, Int64Array, RecordBatch, StringArray},
    datatypes::{Int64Type, SchemaRef, UInt8Type},
};
use datafusion::{common::Result, execution::memory_pool::MemoryReservation};
use genomdb_planner::table_functions::StatsSection;

use super::{Counter, GC_STEPS, QUALITIES, Total, mate_of};
use crate::interval_operator::{
    flags::{DUPLICATE, FAILED, MATE_UNMAPPED, PAIRED, PROPER_PAIR, SECONDARY, SUPPLEMENTARY, UNMAPPED},
    sweep::{Finished, Sweep},
};

/// The share of the pairs, from the shortest on, whose insert sizes are summarized.
const BULK: f64 = 0.99;
/// The first line of a report. MultiQC and plot-bamstats accept only one that begins with these words.
const TITLE: &str = "# This file was produced by samtools stats emulation in GenomDB";

pub(in crate::interval_operator) struct ReadStats {
    section: StatsSection,
    schema: SchemaRef,
    counts: BTreeMap<(u8, usize), i64>,
    memory: MemoryReservation,
}

/// A summary number, with its decimals in a report; `None` for the exponential form.
type Number = (&'static str, f64, Option<usize>);

fn ratio(part: f64, whole: f64) -> f64 {
    if whole == 0.0 { 0.0 } else { part / whole }
}

impl ReadStats {
    pub(in crate::interval_operator) const fn new(
        schema: SchemaRef,
        section: StatsSection,
        memory: MemoryReservation,
    ) -> Self {
        Self { section, schema, counts: BTreeMap::new(), memory }
    }

    fn all(&self, counter: Counter) -> impl DoubleEndedIterator<Item = (usize, i64)> {
        self.counts
            .range((counter as u8, 0)..=(counter as u8, usize::MAX))
            .map(|((_, index), count)| (*index, *count))
    }

    fn sum(&self, counter: Counter, counts: impl Fn(usize) -> bool) -> f64 {
        self.all(counter).filter(|(index, _)| counts(*index)).map(|(_, count)| count).sum::<i64>() as f64
    }

    /// Returns each insert size with its pairs: all, the inward, the outward and the other ones.
    fn insert_sizes(&self) -> Vec<[i64; 5]> {
        let mut sizes = BTreeMap::<usize, [i64; 3]>::new();
        // Both mates were counted.
        for (index, reads) in self.all(Counter::Inserts).filter(|(_, reads)| *reads > 1) {
            sizes
                .entry(index / 3)
                .or_default()
                .get_mut(index % 3)
                .into_iter()
                .for_each(|own| *own = reads / 2);
        }
        sizes
            .into_iter()
            .map(|(size, [inward, outward, other])| {
                [size as i64, inward + outward + other, inward, outward, other]
            })
            .collect()
    }

    fn bulk_sizes(&self) -> Vec<[i64; 5]> {
        let (mut sizes, mut before) = (self.insert_sizes(), 0);
        let all = sizes.iter().map(|own| own[1]).sum::<i64>() as f64;
        sizes.retain(|own| {
            before += own[1];
            (before - own[1]) as f64 / all <= BULK
        });
        sizes
    }

    /// Returns the mate, the cycle, the quality and the number of bases.
    fn qualities(&self) -> Vec<[i64; 4]> {
        let row = |(index, count)| (index as i64 / QUALITIES as i64, index as i64 % QUALITIES as i64, count);
        let rows = self
            .all(Counter::Cycles)
            .map(row)
            .map(|(own, quality, count)| [own % 2 + 1, own / 2 + 1, quality, count]);
        let mut rows = Vec::from_iter(rows);
        rows.sort_unstable();
        rows
    }

    /// Returns the mate, the middle of each run of steps with an equal number of reads in percent, and that number.
    fn gc(&self) -> Vec<(i64, f64, i64)> {
        let mut rows = Vec::new();
        for mate in 0..2 {
            let (mut first, mut reads) = (0, 0);
            for (index, change) in
                self.all(Counter::Gc).filter(|(index, change)| index % 2 == mate && *change != 0)
            {
                let step = index / 2;
                rows.extend(
                    (step > 0)
                        .then(|| (mate as i64 + 1, (step + first) as f64 * 50.0 / GC_STEPS as f64, reads)),
                );
                (first, reads) = (step, reads + change);
            }
        }
        rows
    }

    fn total(&self, total: Total) -> f64 {
        self.sum(Counter::Totals, |index| index == total as usize)
    }

    fn mean_quality(&self) -> f64 {
        let sum =
            self.all(Counter::Cycles).map(|(index, count)| (index % QUALITIES) as i64 * count).sum::<i64>();
        let bases = self.sum(Counter::Cycles, |_| true);
        ratio(self.total(Total::Quality) + sum as f64, self.total(Total::BasesWithQuality) + bases)
    }

    fn summary(&self) -> Vec<Number> {
        use Counter::{Bases, Elsewhere, Ignored, Lengths, Reads, ZeroQuality};
        let primary = |counter, set: usize, unset: usize| {
            self.sum(counter, |flag| flag & (set | unset | SUPPLEMENTARY) == set)
        };
        let of_mate =
            |counter, mate| self.sum(counter, |flag| flag & SUPPLEMENTARY == 0 && mate_of(flag) == mate);
        let total = |own| self.total(own);
        let longest = |mate: Option<usize>| {
            self.all(Lengths)
                .rfind(|(index, _)| mate.is_none_or(|mate| index % 4 == mate))
                .map_or(0.0, |(index, _)| (index / 8) as f64)
        };
        let (reads, bases, both) = (primary(Reads, 0, 0), primary(Bases, 0, 0), UNMAPPED | MATE_UNMAPPED);
        let (proper, is_supplementary) = (primary(Reads, PAIRED | PROPER_PAIR, both), |flag| {
            flag & (SECONDARY | SUPPLEMENTARY) == SUPPLEMENTARY
        });
        let whole = Some(0);
        let mut numbers = vec![
            ("raw total sequences", reads, whole),
            ("filtered sequences", 0.0, whole),
            ("sequences", reads, whole),
            ("1st fragments", of_mate(Reads, 1), whole),
            ("last fragments", of_mate(Reads, 2), whole),
            ("reads mapped", primary(Reads, 0, UNMAPPED), whole),
            ("reads mapped and paired", primary(Reads, PAIRED, both), whole),
            ("reads unmapped", primary(Reads, UNMAPPED, 0), whole),
            ("reads properly paired", proper, whole),
            ("reads paired", primary(Reads, PAIRED, 0), whole),
            ("reads duplicated", self.sum(Reads, |flag| flag & DUPLICATE != 0), whole),
            ("reads MQ0", primary(ZeroQuality, 0, UNMAPPED), whole),
            ("reads QC failed", primary(Reads, FAILED, 0), whole),
            ("non-primary alignments", self.sum(Ignored, |flag| flag & SECONDARY != 0), whole),
            (
                "supplementary alignments",
                self.sum(Reads, is_supplementary) + self.sum(Ignored, is_supplementary),
                whole,
            ),
            ("total length", bases, whole),
            ("total first fragment length", of_mate(Bases, 1), whole),
            ("total last fragment length", of_mate(Bases, 2), whole),
            ("bases mapped", primary(Bases, 0, UNMAPPED), whole),
            ("bases mapped (cigar)", total(Total::AlignedBases), whole),
            ("bases trimmed", 0.0, whole),
            ("bases duplicated", self.sum(Bases, |flag| flag & DUPLICATE != 0), whole),
            ("mismatches", total(Total::Mismatches), whole),
            ("error rate", ratio(total(Total::Mismatches), total(Total::AlignedBases)), None),
            ("average length", ratio(bases, reads), whole),
            ("average first fragment length", ratio(of_mate(Bases, 1), of_mate(Reads, 1)), whole),
            ("average last fragment length", ratio(of_mate(Bases, 2), of_mate(Reads, 2)), whole),
            ("maximum length", longest(None), whole),
            ("maximum first fragment length", longest(Some(1)), whole),
            ("maximum last fragment length", longest(Some(2)), whole),
            ("average quality", self.mean_quality(), Some(1)),
        ];
        numbers.extend(self.insert_size_summary());
        numbers.extend([
            ("pairs on different chromosomes", (primary(Elsewhere, PAIRED, both) / 2.0).floor(), whole),
            ("percentage of properly paired reads (%)", ratio(100.0 * proper, reads), Some(1)),
            (
                "primary reads without bases",
                self.sum(Ignored, |flag| flag & (SECONDARY | SUPPLEMENTARY) == 0),
                whole,
            ),
        ]);
        numbers
    }

    fn insert_size_summary(&self) -> [Number; 5] {
        let (sizes, bulk) = (self.insert_sizes(), self.bulk_sizes());
        let pairs = |column: usize| sizes.iter().filter_map(|own| own.get(column)).sum::<i64>() as f64;
        let mean_of = |of: &dyn Fn(f64) -> f64| {
            ratio(
                bulk.iter().map(|own| of(own[0] as f64) * own[1] as f64).sum(),
                bulk.iter().map(|own| own[1] as f64).sum(),
            )
        };
        let (mean, whole) = (mean_of(&|size| size), Some(0));
        [
            ("insert size average", mean, Some(1)),
            // samtools leaves the size 0 out of the deviations, but not out of their number.
            (
                "insert size standard deviation",
                mean_of(&|size| if size > 0.0 { (size - mean).powi(2) } else { 0.0 }).sqrt(),
                Some(1),
            ),
            ("inward oriented pairs", pairs(2), whole),
            ("outward oriented pairs", pairs(3), whole),
            ("pairs with other orientation", pairs(4), whole),
        ]
    }

    fn report(&self) -> Vec<String> {
        let mut lines = vec![TITLE.to_owned()];
        lines.extend(self.summary().into_iter().map(|(name, value, decimals)| match decimals {
            Some(decimals) => format!("SN\t{name}:\t{value:.decimals$}"),
            None => format!("SN\t{name}:\t{}", scientific(value)),
        }));
        let qualities = self.qualities();
        let columns = qualities.iter().map(|own| own[2] as usize + 2).max().unwrap_or(0);
        for cycle in qualities.chunk_by(|one, other| one[..2] == other[..2]) {
            let (mut counts, [mate, number, ..]) =
                (vec!["0".to_owned(); columns], cycle.first().copied().unwrap_or_default());
            for [.., quality, count] in cycle {
                counts.get_mut(*quality as usize).into_iter().for_each(|own| *own = count.to_string());
            }
            lines.push(format!("{}FQ\t{number}\t{}", if mate == 1 { 'F' } else { 'L' }, counts.join("\t")));
        }
        lines.extend(
            self.gc().into_iter().map(|(mate, gc, count)| {
                format!("GC{}\t{gc:.2}\t{count}", if mate == 1 { 'F' } else { 'L' })
            }),
        );
        let mut next = 0;
        for [size, pairs, inward, outward, other] in self.bulk_sizes() {
            lines.extend((next..size).map(|size| format!("IS\t{size}\t0\t0\t0\t0")));
            lines.push(format!("IS\t{size}\t{pairs}\t{inward}\t{outward}\t{other}"));
            next = size + 1;
        }
        let mut lengths = BTreeMap::<usize, i64>::new();
        for (index, count) in self.all(Counter::Lengths).filter(|(index, _)| index & 4 == 0) {
            *lengths.entry(index / 8).or_default() += count;
        }
        lines.extend(lengths.into_iter().map(|(length, count)| format!("RL\t{length}\t{count}")));
        lines
    }

    fn columns(&self) -> Vec<ArrayRef> {
        fn numbers<const N: usize>(rows: &[[i64; N]]) -> Vec<ArrayRef> {
            let column =
                |index| Int64Array::from_iter_values(rows.iter().filter_map(|row| row.get(index)).copied());
            (0..N).map(|index: usize| Arc::new(column(index)) as ArrayRef).collect()
        }
        match self.section {
            StatsSection::InsertSizes => numbers(&self.insert_sizes()),
            StatsSection::Qualities => numbers(&self.qualities()),
            StatsSection::Gc => {
                let row = |(index, count)| [index as i64 % 2 + 1, index as i64 / 2, count];
                let mut rows = Vec::from_iter(self.all(Counter::GcPercent).map(row));
                rows.sort_unstable();
                numbers(&rows)
            }
            StatsSection::Report => vec![Arc::new(StringArray::from(self.report()))],
            _ => {
                let (names, values): (Vec<_>, Vec<_>) =
                    self.summary().into_iter().map(|(name, value, _)| (name, value)).unzip();
                vec![Arc::new(StringArray::from(names)), Arc::new(Float64Array::from(values))]
            }
        }
    }
}

/// Writes a number as `%e` of C does.
fn scientific(value: f64) -> String {
    let text = format!("{value:.6e}");
    let parts = text.split_once('e').and_then(|(digits, power)| Some((digits, power.parse::<i32>().ok()?)));
    parts.map_or_else(|| text.clone(), |(digits, power)| format!("{digits}e{power:+03}"))
}

impl Sweep for ReadStats {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        let Some(batch) = rows else {
            return Ok(Box::new(std::iter::once(Ok(RecordBatch::try_new(
                Arc::clone(&self.schema),
                self.columns(),
            )?))));
        };
        let [indexes, counts] =
            [1, 2].map(|column| batch.column(column).as_primitive::<Int64Type>().values());
        for ((counter, index), count) in
            batch.column(0).as_primitive::<UInt8Type>().values().iter().zip(indexes).zip(counts)
        {
            *self.counts.entry((*counter, *index as usize)).or_default() += count;
        }
        self.memory.try_resize(48 * self.counts.len())?;
        Ok(Box::new(std::iter::empty()))
    }
}
