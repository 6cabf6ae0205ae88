//! The counts of `sample_qc`, for one partition.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, Int64Array, RecordBatch, StringArray},
    datatypes::SchemaRef,
};
use datafusion::{common::Result, execution::memory_pool::MemoryReservation};
use genomdb_genome::{
    bases::are_equal,
    variant::{AlleleKind, Change, GenotypeClass, alleles},
};
use genomdb_planner::{genotypes::PackedArray, table_functions::ALLELE_COUNTS};

use super::{
    alternatives, by_sample::COUNTER_BYTES_MAX, columns, rosters::Rosters, sample_counts::SampleCounts,
};
use crate::interval_operator::{Finished, Sweep};

/// The bits of the [`ALLELE_COUNTS`].
const SINGLETON: usize = 1;
const TRANSITION: usize = 2;
const TRANSVERSION: usize = 4;
const INSERTION: usize = 8;
const DELETION: usize = 16;

pub(crate) struct SampleQc {
    schema: SchemaRef,
    memory: MemoryReservation,
    rosters: Rosters,
    /// For each roster. A class is a [`GenotypeClass`], followed by the bits of the call's alleles.
    counts: Vec<SampleCounts>,
}

/// Returns the bits of an allele that only one sample has.
fn kind(reference: &str, allele: &str) -> usize {
    SINGLETON
        | match AlleleKind::of(reference, allele) {
            // `*` repeats a deletion that has a record of its own.
            AlleleKind::Reference | AlleleKind::Overlapping => return 0,
            AlleleKind::Snv => {
                let Change { deleted, inserted, .. } = Change::of(0, reference.as_bytes(), allele.as_bytes());
                let is_purine =
                    |bases: &[u8]| Some(b"CTAG".iter().position(|base| are_equal(bases, &[*base]))? >= 2);
                is_purine(deleted)
                    .zip(is_purine(inserted))
                    .map_or(0, |(old, new)| if old == new { TRANSITION } else { TRANSVERSION })
            }
            AlleleKind::Insertion => INSERTION,
            AlleleKind::Deletion => DELETION,
            _ => 0,
        }
}

impl SampleQc {
    pub(crate) fn new(schema: SchemaRef, memory: MemoryReservation) -> Self {
        Self { schema, memory, rosters: Rosters::default(), counts: Vec::new() }
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let ([packed, references, lists], _) = columns(batch)?;
        let (packed, references, lists) =
            (PackedArray::of(packed)?, references.as_string::<i32>(), lists.as_list());
        let (rows, mut kinds, mut carriers) = (self.rosters.rows(&packed), Vec::new(), Vec::new());
        self.rosters.extend(&mut self.counts, |_| SampleCounts::default());
        // Most variants are among a few changes of one base.
        let mut by_bases = foldhash::HashMap::default();
        let mut kind_of = |reference: &str, allele: &str| match (reference.as_bytes(), allele.as_bytes()) {
            (&[old], &[new]) => {
                *by_bases.entry(u16::from_le_bytes([old, new])).or_insert_with(|| kind(reference, allele))
            }
            _ => kind(reference, allele),
        };
        for (row, roster, calls) in rows {
            kinds.clear();
            kinds.push(0);
            kinds.extend(alternatives(lists, row).map(|allele| kind_of(references.value(row), allele)));
            carriers.clear();
            carriers.resize(kinds.len(), 0);
            let may_have_singleton = calls.genotypes().any(|(_, count)| count == 1);
            for (text, count) in calls
                .genotypes()
                .filter(|(text, _)| may_have_singleton && GenotypeClass::of(text) != GenotypeClass::Missing)
            {
                let own = carriers
                    .iter_mut()
                    .zip(0..)
                    .filter(|(_, allele)| alleles(text).any(|own| own == *allele));
                own.for_each(|(carriers, _)| *carriers += count);
            }
            let bits = |allele: i64| {
                let is_singleton = carriers.get(allele as usize) == Some(&1);
                kinds.get(allele as usize).copied().unwrap_or(0) & if is_singleton { !0 } else { !SINGLETON }
            };
            let class = |text: &[u8]| {
                let class = GenotypeClass::of(text);
                let of_alleles = match *text {
                    _ if class == GenotypeClass::Missing => 0,
                    [first @ b'0'..=b'9', b'/' | b'|', second @ b'0'..=b'9'] => {
                        bits((first - b'0').into()) | bits((second - b'0').into())
                    }
                    _ => alleles(text).fold(0, |all, allele| all | bits(allele)),
                };
                (class as usize) << ALLELE_COUNTS.len() | of_alleles
            };
            self.counts
                .get_mut(roster)
                .into_iter()
                .try_for_each(|counts| counts.add(calls, |text| Ok(class(text))))?;
        }
        Ok(())
    }

    fn finish(&mut self) -> Vec<Result<RecordBatch>> {
        let batches = self.counts.drain(..).enumerate().map(|(roster, counts)| {
            let counts = counts.finish();
            let samples = self.rosters.names(roster).enumerate().filter(|_| !counts.is_empty());
            let samples: Vec<_> = samples.filter_map(|(index, name)| Some((index, name?))).collect();
            let column = |is_counted: &dyn Fn(usize) -> bool| -> ArrayRef {
                let own: Vec<_> = counts.iter().filter(|(class, _)| is_counted(**class)).collect();
                Arc::new(Int64Array::from_iter_values(
                    samples
                        .iter()
                        .map(|(index, _)| own.iter().filter_map(|(_, counts)| counts.get(*index)).sum()),
                ))
            };
            let classes = (0..GenotypeClass::NAMES.len())
                .map(|own| column(&|class| class >> ALLELE_COUNTS.len() == own));
            let kinds = (0..ALLELE_COUNTS.len()).map(|bit| column(&|class| class >> bit & 1 == 1));
            Ok(RecordBatch::try_new(
                Arc::clone(&self.schema),
                std::iter::once(sample_column(&samples)).chain(classes).chain(kinds).collect(),
            )?)
        });
        batches.collect()
    }
}

/// Returns the first column of an analysis by sample.
pub(super) fn sample_column(samples: &[(usize, &str)]) -> ArrayRef {
    Arc::new(StringArray::from_iter_values(samples.iter().map(|(_, name)| name)))
}

impl Sweep for SampleQc {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        rows.iter().try_for_each(|batch| self.add(batch))?;
        let bytes = self.counts.iter().map(SampleCounts::bytes).sum();
        let is_due =
            rows.is_none() || bytes > 4 * COUNTER_BYTES_MAX || self.memory.try_resize(bytes).is_err();
        Ok(Box::new(if is_due { self.finish() } else { Vec::new() }.into_iter()))
    }
}
