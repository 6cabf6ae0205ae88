//! The squared correlation of the dosages of variants near each other.

use std::{collections::VecDeque, sync::Arc};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, DictionaryArray, Float64Array, Int32Array, Int64Array,
        RecordBatch, StringArray,
    },
    datatypes::SchemaRef,
};
use datafusion::{common::Result, execution::memory_pool::MemoryReservation};
use genomdb_genome::variant::{Calls, Genotype, Roster, has_bit};
use genomdb_planner::{Warnings, genotypes::PackedArray};

use super::{Dosage, columns, rosters::Rosters};
use crate::interval_operator::{IntervalColumns, Staged, Task};

/// The pairs that one task compares, about.
const TASK_PAIRS: usize = 1 << 14;

pub(crate) struct Linkage {
    schema: SchemaRef,
    window: i64,
    min: f64,
    memory: MemoryReservation,
    warnings: Warnings,
    rosters: Rosters,
    samples: Vec<Roster>,
    contig: Arc<str>,
    /// The variants that later ones may be near to.
    near: VecDeque<Arc<Variant>>,
}

struct Variant {
    start: i64,
    /// ID, REF and ALT.
    names: [Option<String>; 3],
    roster: usize,
    samples: i64,
    /// For each 64 samples, those with a dosage of at least 1, those with 2, and those without a call.
    words: Vec<[u64; 3]>,
    /// The indexes of the words that have any bit.
    used: Vec<u32>,
    /// The number of bits in each of the three planes.
    totals: [i64; 3],
    /// If any call is polyploid: the share of ALT alleles at each position of the roster, NaN without a call.
    shares: Vec<f64>,
}

impl Variant {
    fn planes(calls: Calls<'_>, roster: &Roster) -> Vec<[u64; 3]> {
        let bits = |text| match Dosage::parse(text) {
            Dosage::None => [0, 0, 0],
            Dosage::Some => [1, 0, 0],
            Dosage::All => [1, 1, 0],
            Dosage::Missing => [0, 0, 1],
        };
        let of_codes: Vec<[u64; 3]> = calls.genotypes().map(|(text, _)| bits(text)).collect();
        let usual = of_codes.first().copied().unwrap_or_default();
        let mut words: Vec<_> =
            roster.present().iter().map(|present| usual.map(|bit| bit * present)).collect();
        let mut samples = Vec::new();
        for (code, own) in of_codes.iter().enumerate().filter(|(_, own)| **own != usual) {
            calls.samples_with(code, &mut samples);
            let changed = [own[0] ^ usual[0], own[1] ^ usual[1], own[2] ^ usual[2]].map(u64::wrapping_neg);
            for (word, samples) in words.iter_mut().zip(&samples) {
                word.iter_mut().zip(changed).for_each(|(word, changed)| *word ^= changed & samples);
            }
        }
        words
    }

    fn shares(calls: Calls<'_>, roster: &Roster) -> Vec<f64> {
        let genotypes = || calls.genotypes().map(|(text, _)| Genotype::of(text));
        if genotypes().all(|own| own.ploidy <= 2) {
            return Vec::new();
        }
        let share =
            |own: Genotype| (own.missing == 0).then(|| f64::from(own.alternative) / f64::from(own.ploidy));
        let of_codes: Vec<_> = genotypes().map(share).collect();
        let of =
            |position| of_codes.get(calls.code(position))?.filter(|_| has_bit(roster.present(), position));
        (0..calls.samples()).map(|position| of(position).unwrap_or(f64::NAN)).collect()
    }

    fn share(&self, position: usize) -> Option<f64> {
        if let Some(share) = self.shares.get(position) {
            return (!share.is_nan()).then_some(*share);
        }
        let [some, all, missing] = self.words.get(position / 64)?.map(|word| word >> (position % 64) & 1);
        (missing == 0).then_some((some + all) as f64 / 2.0)
    }

    /// As [`Variant::correlation`], sample by sample.
    #[cold]
    fn correlation_of_polyploids(&self, other: &Self) -> Option<(i64, f64)> {
        let positions = 0..self.shares.len().max(other.shares.len());
        let mut pairs =
            positions.filter_map(|position| self.share(position).zip(other.share(position))).peekable();
        // Differences from the first pair are exactly 0 where a variant has one dosage.
        let (first, mut sums) = (*pairs.peek()?, [0.0; 6]);
        for (a, b) in pairs.map(|(a, b)| (a - first.0, b - first.1)) {
            sums.iter_mut().zip([1.0, a, b, a * a, b * b, a * b]).for_each(|(sum, more)| *sum += more);
        }
        let [samples, a, b, aa, bb, ab] = sums;
        let variances = (samples * aa - a * a) * (samples * bb - b * b);
        (variances > 0.0).then(|| (samples as i64, ((samples * ab - a * b).powi(2) / variances).min(1.0)))
    }

    /// Whether r² may reach `min`, judged by the numbers of each dosage alone: variants of unlike frequencies cannot.
    #[inline]
    fn may_attain(&self, other: &Self, min: f64) -> bool {
        let ([some, two, 0], [other_some, other_two, 0], true) =
            (self.totals, other.totals, self.shares.is_empty() && other.shares.is_empty())
        else {
            return true;
        };
        let (samples, planes) =
            (self.samples, [(some, other_some), (some, other_two), (two, other_some), (two, other_two)]);
        let most: i64 = planes.iter().map(|(own, other)| *own.min(other)).sum();
        let least: i64 = planes.iter().map(|(own, other)| (own + other - samples).max(0)).sum();
        let expected = (some + two) * (other_some + other_two);
        let covariance = (samples * most - expected).max(expected - samples * least) as f64;
        let variance = |some: i64, two: i64| (samples * (some + 3 * two) - (some + two).pow(2)) as f64;
        // The margin is for rounding.
        covariance * covariance * 1.000_001 >= min * variance(some, two) * variance(other_some, other_two)
    }

    /// Returns the number of samples called in both variants, and r²; `None` if either has one dosage in all of these.
    fn correlation(&self, other: &Self) -> Option<(i64, f64)> {
        if !(self.shares.is_empty() && other.shares.is_empty()) {
            return self.correlation_of_polyploids(other);
        }
        let [[a, b, some_lost], [c, d, two_lost], [other_some_lost, other_two_lost, none]] =
            shared_bits(self, other);
        let samples = self.samples - self.totals[2] - other.totals[2] + none;
        let moments = |some: i64, two: i64| {
            ((some + two) as f64, (samples * (some + 3 * two) - (some + two).pow(2)) as f64)
        };
        let (sum, variance) = moments(self.totals[0] - some_lost, self.totals[1] - two_lost);
        let (other_sum, other_variance) =
            moments(other.totals[0] - other_some_lost, other.totals[1] - other_two_lost);
        let covariance = (samples * (a + b + c + d)) as f64 - sum * other_sum;
        (variance > 0.0 && other_variance > 0.0)
            .then(|| (samples, covariance * covariance / (variance * other_variance)))
    }
}

/// Counts the samples in each plane of one variant that are in each plane of the other.
#[multiversion::multiversion(targets("x86_64+popcnt"))]
fn shared_bits(one: &Variant, other: &Variant) -> [[i64; 3]; 3] {
    #[inline(always)]
    fn count<const PLANES: usize>(one: &Variant, other: &Variant) -> [[i64; 3]; 3] {
        let mut both = [[0; 3]; 3];
        for index in if one.used.len() < other.used.len() { &one.used } else { &other.used } {
            let (Some(own), Some(others)) =
                (one.words.get(*index as usize), other.words.get(*index as usize))
            else {
                break;
            };
            for (counts, own) in both.iter_mut().zip(own).take(PLANES) {
                for (count, other) in counts.iter_mut().zip(others).take(PLANES) {
                    *count += i64::from((own & other).count_ones());
                }
            }
        }
        both
    }
    if one.totals[2] + other.totals[2] == 0 { count::<2>(one, other) } else { count::<3>(one, other) }
}

impl Linkage {
    pub(crate) fn new(
        schema: SchemaRef,
        window: i64,
        min: f64,
        (memory, warnings): (MemoryReservation, Warnings),
    ) -> Self {
        let (rosters, samples, contig, near) = Default::default();
        Self { schema, window, min, memory, warnings, rosters, samples, contig, near }
    }

    /// Returns the tasks that pair each variant from the `first` on with the earlier ones, and forgets those that are far.
    fn tasks(&mut self, first: usize) -> Result<Vec<Task>> {
        self.memory.try_resize(
            self.near.iter().map(|variant| 200 + 28 * variant.words.len() + 8 * variant.shares.len()).sum(),
        )?;
        let (all, window): (Arc<[_]>, _) = (self.near.iter().cloned().collect(), self.window);
        let nearest = move |all: &[Arc<Variant>], last: usize| {
            let start = all.get(last).map_or(0, |variant| variant.start.saturating_sub(window));
            all.partition_point(|variant| variant.start < start)
        };
        let (mut tasks, mut from, mut pairs) = (Vec::<Task>::new(), first, 0);
        for last in first..all.len() {
            pairs += last - nearest(&all, last);
            if pairs >= TASK_PAIRS || last + 1 == all.len() {
                let (all, schema, contig, min) =
                    (Arc::clone(&all), Arc::clone(&self.schema), Arc::clone(&self.contig), self.min);
                let warnings = self.warnings.clone();
                tasks.push(Box::new(move || {
                    let (mut pairs, mut apart) = (Vec::new(), 0);
                    for (index, second) in all.iter().enumerate().take(last + 1).skip(from) {
                        for first in all.get(nearest(&all, index)..index).unwrap_or_default() {
                            apart += u64::from(first.roster != second.roster);
                            if first.roster == second.roster
                                && first.may_attain(second, min)
                                && let Some(found) = first.correlation(second).filter(|(_, r2)| *r2 >= min)
                            {
                                pairs.push(([&**first, second], found));
                            }
                        }
                    }
                    let finding =
                        "`ld` skipped pairs of variants whose files have different lists of samples";
                    warnings.skipped(finding, apart, Some("give it cohort(table)"))?;
                    batch(schema, &contig, &pairs)
                }));
                (from, pairs) = (last + 1, 0);
            }
        }
        self.near.drain(..nearest(&all, all.len().saturating_sub(1)));
        Ok(tasks)
    }
}

/// Two variants, the number of samples called in both, and r².
type Pair<'a> = ([&'a Variant; 2], (i64, f64));

fn batch(schema: SchemaRef, contig: &str, pairs: &[Pair<'_>]) -> Result<RecordBatch> {
    let chrom = DictionaryArray::try_new(
        Int32Array::from_value(0, pairs.len()),
        Arc::new(StringArray::from(vec![contig])),
    )?;
    let mut columns: Vec<ArrayRef> = vec![Arc::new(chrom)];
    for side in 0..2 {
        let variants = || pairs.iter().filter_map(|(pair, _)| pair.get(side));
        columns.push(Arc::new(Int64Array::from_iter_values(variants().map(|variant| variant.start + 1))));
        for name in 0..3 {
            columns.push(Arc::new(
                variants().map(|variant| variant.names.get(name)?.as_deref()).collect::<StringArray>(),
            ));
        }
    }
    columns.push(Arc::new(Int64Array::from_iter_values(pairs.iter().map(|(_, (samples, _))| *samples))));
    columns.push(Arc::new(Float64Array::from_iter_values(pairs.iter().map(|(_, (_, r2))| *r2))));
    Ok(RecordBatch::try_new(schema, columns)?)
}

impl Staged for Linkage {
    fn overlaps(&self) -> bool {
        true
    }

    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Vec<Task>> {
        let Some(batch) = rows else { return Ok(Vec::new()) };
        let ([.., packed, ids, references, alternatives], _) = columns::<8>(&batch)?;
        let (packed, coordinates, mut tasks) =
            (PackedArray::of(packed)?, IntervalColumns::from_batch(&batch)?, Vec::new());
        let numbers = self.rosters.numbers(&packed);
        self.rosters.extend(&mut self.samples, |names| names.collect());
        let unplaced =
            coordinates.contigs().filter(|(contig, _)| contig.is_none()).map(|(_, rows)| rows.len() as u64);
        self.warnings.skipped("`ld` skipped variants without a position", unplaced.sum(), None)?;
        for (contig, rows) in coordinates.contigs().filter_map(|(contig, rows)| Some((contig?, rows))) {
            if *self.contig != *contig {
                (self.contig, self.near) = (contig.into(), VecDeque::new());
            }
            let first = self.near.len();
            self.near.extend(rows.filter_map(|row| {
                let (roster, calls) =
                    packed.get(row).and_then(|(key, calls)| Some((*numbers.get(key)?, calls)))?;
                let samples = self.samples.get(roster)?;
                let words = Variant::planes(calls, samples);
                let total = |plane: usize| {
                    words
                        .iter()
                        .filter_map(|word| word.get(plane))
                        .map(|word| i64::from(word.count_ones()))
                        .sum()
                };
                Some(Arc::new(Variant {
                    start: coordinates.interval(row).0,
                    names: [ids, references, alternatives].map(|column| {
                        column.is_valid(row).then(|| column.as_string::<i32>().value(row).to_owned())
                    }),
                    roster,
                    samples: samples.count() as i64,
                    used: (0..)
                        .zip(&words)
                        .filter(|(_, word)| **word != [0; 3])
                        .map(|(index, _)| index)
                        .collect(),
                    totals: [0, 1, 2].map(total),
                    shares: Variant::shares(calls, samples),
                    words,
                }))
            }));
            tasks.extend(self.tasks(first)?);
        }
        Ok(tasks)
    }
}
