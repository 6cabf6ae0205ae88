//! KING-robust kinship: ½ − Σ(a − b)² / (4 · the heterozygous calls of the sample that has fewer), over the variants called
//! in both samples.
//!
//! Genotypes are kept until all are known. When they take more memory than the counts of all pairs would, they are added to
//! these instead.

pub(crate) mod partial;
mod planes;
mod rare;

use std::{collections::HashMap, ops::Range, sync::Arc};

use arrow::{
    array::{ArrayRef, Float64Array, Int64Array, RecordBatch, StringArray},
    datatypes::SchemaRef,
};
use datafusion::{
    common::{Result, exec_datafusion_err},
    execution::memory_pool::MemoryReservation,
};
use genomdb_genome::variant::Genotype;
use genomdb_planner::{Warning, WarningCode, Warnings, genotypes::PackedArray};
use parking_lot::Mutex;

use self::{
    planes::{Chunk, CommonVariants},
    rare::{IndexedVariants, RareVariants},
};
use super::{Dosage, columns, rosters::Rosters};
use crate::interval_operator::{Staged, Task};

/// A variant is rare while at most one sample in this many lacks the usual genotype: its pairs of such samples then take
/// less time than its share of the words of all pairs.
const RARE_ONE_IN: usize = 20;
/// The most pairs of a band.
const BAND_PAIRS_MAX: usize = 1 << 20;
const BAND_SAMPLES_MAX: usize = 32;
/// Genotypes of fewer bytes are always kept.
const RETAINED_BYTES_MIN: usize = 32 << 20;

/// A call that is not homozygous for its variant's usual allele.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Call {
    Het,
    /// Homozygous for another allele.
    Opposite,
    Missing,
}

/// The variants in which two samples are: both heterozygous; opposite homozygotes, less the rare ones in which either is
/// [`Call::Opposite`]; the first heterozygous and the second missing; the reverse; and both missing.
type Pair = [i32; 5];

/// The variants in which a sample is heterozygous, [`Call::Opposite`] if they are rare, and missing.
type Single = [i32; 3];

/// The pairs of some first samples with all samples from the first of these on.
struct Band {
    firsts: Range<usize>,
    width: usize,
    pairs: Vec<Pair>,
}

impl Band {
    /// Returns the bands of so many samples, without their pairs.
    fn all(count: usize) -> impl Iterator<Item = Self> {
        let height = (BAND_PAIRS_MAX / count.max(1)).clamp(1, BAND_SAMPLES_MAX);
        (0..count).step_by(height).map(move |first| Self {
            firsts: first..count.min(first + height),
            width: count - first,
            pairs: Vec::new(),
        })
    }

    /// Returns the pairs of a first sample with the later ones.
    fn row(&mut self, first: usize) -> &mut [Pair] {
        let row = first - self.firsts.start;
        self.pairs.get_mut(row * self.width + row + 1..(row + 1) * self.width).unwrap_or_default()
    }
}

pub(crate) struct Kinship {
    schema: SchemaRef,
    samples: Arc<[String]>,
    min: Option<f64>,
    memory: MemoryReservation,
    warnings: Warnings,
    rosters: Rosters,
    /// For each roster, the sample at each position.
    indexes: Vec<Vec<Option<u32>>>,
    variants: i32,
    singles: Vec<Single>,
    rare: RareVariants,
    /// Those that all samples have called, and the others.
    common: [CommonVariants; 2],
    /// Without pairs until the first genotypes are added to them.
    bands: Vec<Arc<Mutex<Band>>>,
    has_pairs: bool,
}

impl Kinship {
    pub(crate) fn new(
        schema: SchemaRef,
        samples: &Arc<[String]>,
        min: Option<f64>,
        (memory, warnings): (MemoryReservation, Warnings),
    ) -> Self {
        let (count, samples) = (samples.len(), Arc::clone(samples));
        let bands = Band::all(count).map(|band| Arc::new(Mutex::new(band))).collect();
        let (common, singles) =
            ([false, true].map(|has_missing| CommonVariants::new(count, has_missing)), vec![[0; 3]; count]);
        let (rosters, indexes, variants, rare, has_pairs) = Default::default();
        Self {
            schema,
            samples,
            min,
            memory,
            warnings,
            rosters,
            indexes,
            variants,
            singles,
            rare,
            common,
            bands,
            has_pairs,
        }
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let packed = PackedArray::of(&columns::<1>(batch)?.0[0])?;
        let (rows, count, mut others, mut all) =
            (self.rosters.rows(&packed), self.samples.len(), Vec::new(), Vec::new());
        self.rosters.extend(&mut self.indexes, |names| {
            let known: HashMap<&str, u32> = self.samples.iter().map(String::as_str).zip(0..).collect();
            names.map(|name| known.get(name?).copied()).collect()
        });
        let sizes: Vec<usize> = self.indexes.iter().map(|indexes| indexes.iter().flatten().count()).collect();
        let (mut haploid, mut polyploid) = (0, 0);
        for (_, roster, calls) in rows {
            for (text, count) in calls.genotypes() {
                match Genotype::of(text) {
                    Genotype { missing: 0, ploidy: 1, .. } => haploid += u64::from(count),
                    Genotype { missing: 0, ploidy: 3.., .. } => polyploid += u64::from(count),
                    _ => {}
                }
            }
            let dosages: Vec<Dosage> = calls.genotypes().map(|(text, _)| Dosage::parse(text)).collect();
            let usual = if dosages.first() == Some(&Dosage::All) { Dosage::All } else { Dosage::None };
            let of_codes = Vec::from_iter(dosages.into_iter().map(|dosage| match dosage {
                Dosage::Some => Some(Call::Het),
                Dosage::Missing => Some(Call::Missing),
                own => (own != usual).then_some(Call::Opposite),
            }));
            let call = |code: usize| *of_codes.get(code)?;
            let indexes = self.indexes.get(roster).map_or(&[][..], Vec::as_slice);
            let called: usize = calls.genotypes().map(|(_, count)| count as usize).sum();
            if sizes.get(roster) != Some(&called) {
                return Err(exec_datafusion_err!("`kinship` has met a sample that its table does not list"));
            }
            others.clear();
            if call(0).is_none() && called == count {
                calls.each(|position, code| {
                    if let Some(other) = indexes.get(position).copied().flatten().zip(call(code)) {
                        others.push(other);
                    }
                });
            } else {
                all.clear();
                all.resize(count, Some(Call::Missing));
                let mut set = |position: usize, code| {
                    let index = indexes.get(position).copied().flatten();
                    index
                        .and_then(|index| all.get_mut(index as usize))
                        .into_iter()
                        .for_each(|own| *own = call(code));
                };
                (0..indexes.len()).for_each(|position| set(position, 0));
                calls.each(set);
                others.extend((0..).zip(&all).filter_map(|(index, call)| Some((index, (*call)?))));
            }
            self.add_variant(&mut others);
        }
        let finding = "`kinship` needs heterozygous calls, and took haploid ones for homozygous";
        self.warnings.report(Warning::new(WarningCode::AssumedInput, finding).with_count(haploid))?;
        self.warnings.skipped(
            "`kinship` skipped calls whose ploidy is above two",
            polyploid,
            Some("KING is defined for diploids"),
        )
    }

    fn add_variant(&mut self, others: &mut [(u32, Call)]) {
        let (is_rare, mut has_missing) = (others.len() <= self.samples.len() / RARE_ONE_IN, false);
        self.variants += 1;
        for (sample, call) in &*others {
            let single =
                self.singles.get_mut(*sample as usize).and_then(|single| single.get_mut(*call as usize));
            single.into_iter().for_each(|count| *count += i32::from(is_rare | (*call != Call::Opposite)));
            has_missing |= *call == Call::Missing;
        }
        match (is_rare, &mut self.common) {
            (true, _) => self.rare.add(others),
            (false, [whole, partial]) => if has_missing { partial } else { whole }.add(others),
        }
    }

    /// Returns a task for each band that adds the genotypes so far to it; with `totals`, it returns the band's rows.
    fn tasks(&mut self, totals: Option<Arc<Totals>>) -> Vec<Task> {
        let chunks: Arc<[Chunk]> = self.common.iter_mut().flat_map(CommonVariants::take).collect();
        let rare = Arc::new(IndexedVariants::new(std::mem::take(&mut self.rare), self.samples.len()));
        let task = |band: &Arc<Mutex<Band>>| -> Task {
            let (band, chunks, rare) = (Arc::clone(band), Arc::clone(&chunks), Arc::clone(&rare));
            let (schema, totals) = (Arc::clone(&self.schema), totals.clone());
            Box::new(move || {
                let band = &mut *band.lock();
                if band.pairs.is_empty() {
                    band.pairs = vec![[0; 5]; band.firsts.len() * band.width];
                }
                chunks.iter().for_each(|chunk| chunk.count(band));
                band.firsts.clone().for_each(|first| rare.count(first, band.row(first)));
                totals.map_or_else(
                    || Ok(RecordBatch::new_empty(Arc::clone(&schema))),
                    |totals| {
                        if schema == partial::schema() {
                            partial::rows(&totals, band)
                        } else {
                            totals.rows(&schema, band)
                        }
                    },
                )
            })
        };
        self.bands.iter().map(task).collect()
    }
}

/// The totals that rows need besides the counts of their pairs.
#[derive(Clone)]
struct Totals {
    samples: Arc<[String]>,
    singles: Vec<Single>,
    variants: i32,
    min: Option<f64>,
}

impl Totals {
    /// Returns the rows of a band, and frees its pairs.
    fn rows(&self, schema: &SchemaRef, band: &mut Band) -> Result<RecordBatch> {
        let mut rows = Vec::new();
        for (first, own) in self.singles.iter().enumerate().take(band.firsts.end).skip(band.firsts.start) {
            let others = self.singles.iter().enumerate().skip(first + 1);
            for (&mut [het_het, opposite, het_lost, other_het_lost, none], (second, other)) in
                band.row(first).iter_mut().zip(others)
            {
                let (hets, ibs0) = (
                    [own[0] - het_lost, other[0] - other_het_lost].map(f64::from),
                    opposite + own[1] + other[1],
                );
                let squares = hets[0] + hets[1] - 2.0 * f64::from(het_het) + 4.0 * f64::from(ibs0);
                let scale = 4.0 * if hets[0] < hets[1] { hets[0] } else { hets[1] };
                if self.min.is_none_or(|min| scale > 0.0 && squares <= (0.5 - min) * scale) {
                    let counts = [self.variants - own[2] - other[2] + none, het_het, ibs0];
                    rows.push(([first, second], counts, (scale > 0.0).then(|| 0.5 - squares / scale)));
                }
            }
        }
        band.pairs = Vec::new();
        let names = |side: usize| -> ArrayRef {
            Arc::new(
                rows.iter().map(|(pair, ..)| self.samples.get(*pair.get(side)?)).collect::<StringArray>(),
            )
        };
        let counts = |index: usize| -> ArrayRef {
            Arc::new(
                rows.iter()
                    .map(|(_, counts, _)| counts.get(index).map(|count| i64::from(*count)))
                    .collect::<Int64Array>(),
            )
        };
        let kinships: ArrayRef =
            Arc::new(rows.iter().map(|(.., kinship)| *kinship).collect::<Float64Array>());
        Ok(RecordBatch::try_new(
            Arc::clone(schema),
            (0..2).map(names).chain((0..3).map(counts)).chain([kinships]).collect(),
        )?)
    }
}

impl Staged for Kinship {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Vec<Task>> {
        let Some(batch) = rows else {
            let (samples, singles) = (Arc::clone(&self.samples), std::mem::take(&mut self.singles));
            return Ok(self.tasks(Some(Arc::new(Totals {
                samples,
                singles,
                variants: self.variants,
                min: self.min,
            }))));
        };
        self.add(&batch)?;
        let kept = self.rare.bytes() + self.common.iter().map(CommonVariants::bytes).sum::<usize>();
        let of_pairs = self.samples.len().pow(2) / 2 * size_of::<Pair>();
        let is_due = kept > RETAINED_BYTES_MIN && (self.has_pairs || kept > of_pairs);
        self.has_pairs |= is_due;
        self.memory.try_resize(kept + if self.has_pairs { of_pairs } else { 0 })?;
        Ok(if is_due { self.tasks(None) } else { Vec::new() })
    }
}
