//! The ploidy of a sample that is taken for the reference: that of its first call on autosomes, on X, on Y or on MT.

use std::{collections::HashMap, sync::Arc};

use arrow::array::RecordBatch;
use datafusion::common::Result;
use genomdb_genome::{
    Contigs, Karyotype,
    variant::{Genotype, Inheritance},
};
use genomdb_planner::genotypes::PackedArray;

use super::{Cohort, input::SiteIntervals};
use crate::interval_operator::{
    IntervalColumns,
    analysis::{columns, rosters::Rosters},
};

/// The ploidies under one inheritance.
#[derive(Clone)]
struct Known {
    of_samples: Vec<Option<u32>>,
    unknown: usize,
    is_needed: bool,
}

/// The ploidies that are known at some time, by [`Inheritance`].
pub(super) struct KnownPloidies(Arc<Karyotype>, Vec<Known>);

pub(super) struct Ploidies {
    karyotype: Arc<Karyotype>,
    samples: HashMap<String, usize>,
    rosters: Rosters,
    /// For each roster, the sample at each position.
    indexes: Vec<Vec<Option<usize>>>,
    /// By [`Inheritance`].
    known: Vec<Known>,
}

impl Ploidies {
    pub(super) fn new(cohort: &Cohort) -> Self {
        let samples: HashMap<_, _> = cohort.options.samples.iter().cloned().zip(0..).collect();
        let known =
            vec![
                Known { of_samples: vec![None; samples.len()], unknown: samples.len(), is_needed: false };
                4
            ];
        Self {
            karyotype: Arc::clone(&cohort.karyotype),
            samples,
            rosters: Rosters::default(),
            indexes: Vec::new(),
            known,
        }
    }

    /// Returns the inheritances that some contigs need, and no earlier ones did.
    pub(super) fn newly_needed(&mut self, contigs: &[String]) -> Vec<Inheritance> {
        let needed =
            contigs.iter().flat_map(|contig| [Inheritance::Autosomal, self.karyotype.of_contig(contig)]);
        needed
            .filter(|own| {
                self.known
                    .get_mut(*own as usize)
                    .is_some_and(|known| !std::mem::replace(&mut known.is_needed, true))
            })
            .collect()
    }

    /// Whether any sample has had no call.
    pub(super) fn lacks(&self, inheritance: Inheritance) -> bool {
        self.known.get(inheritance as usize).is_some_and(|known| known.unknown > 0)
    }

    /// Returns regions that have all positions of an inheritance.
    pub(super) fn regions(&self, inheritance: Inheritance, contigs: &Contigs) -> SiteIntervals {
        let regions = contigs.iter().map(|contig| {
            let regions = match self.karyotype.of_contig(&contig.name) {
                own if own == inheritance => &[(0, i64::MAX)],
                own if inheritance == Inheritance::Autosomal => self.karyotype.pseudoautosomal(own),
                _ => &[],
            };
            (contig.name.to_string(), regions.to_vec())
        });
        regions.collect()
    }

    pub(super) fn learn(&mut self, batch: &RecordBatch) -> Result<()> {
        let ([.., packed], _) = columns::<5>(batch)?;
        let (packed, coordinates) = (PackedArray::of(packed)?, IntervalColumns::from_batch(batch)?);
        let numbers = self.rosters.numbers(&packed);
        self.rosters
            .extend(&mut self.indexes, |names| names.map(|name| self.samples.get(name?).copied()).collect());
        for (contig, row) in
            coordinates.contigs().flat_map(|(contig, rows)| rows.filter_map(move |row| Some((contig?, row))))
        {
            let known = self.known.get_mut(self.karyotype.at(contig, coordinates.interval(row).0) as usize);
            let Some((known, (key, calls))) = known.filter(|known| known.unknown > 0).zip(packed.get(row))
            else {
                continue;
            };
            let samples = numbers.get(key).and_then(|roster| self.indexes.get(*roster)).into_iter().flatten();
            for (position, sample) in samples.enumerate() {
                if let Some(unknown @ None) = sample.and_then(|sample| known.of_samples.get_mut(sample)) {
                    let genotype =
                        calls.genotypes().nth(calls.code(position)).map(|(text, _)| Genotype::of(text));
                    *unknown = genotype.filter(|own| own.missing < own.ploidy).map(|own| own.ploidy);
                    known.unknown -= usize::from(unknown.is_some());
                }
            }
        }
        Ok(())
    }

    pub(super) fn known(&self) -> KnownPloidies {
        KnownPloidies(Arc::clone(&self.karyotype), self.known.clone())
    }
}

impl KnownPloidies {
    /// Returns the ploidy of each sample at a position, and the one to assume for a sample that has shown none there.
    pub(super) fn at(&self, contig: &str, position: i64) -> [&[Option<u32>]; 2] {
        let of = |inheritance| self.1.get(inheritance as usize).map_or(&[][..], |known| &known.of_samples);
        match self.0.at(contig, position) {
            Inheritance::X => [Inheritance::X, Inheritance::Autosomal].map(of),
            own => [of(own), &[]],
        }
    }
}
