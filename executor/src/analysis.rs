//! The operators on packed genotypes: cohorts, counts, statistics and trios. [`IntervalExec`] runs them.
//!
//! [`IntervalExec`]: crate::interval_operator::IntervalExec

mod by_sample;
mod by_variant;
pub(crate) mod cohort;
pub(crate) mod kinship;
mod linkage;
mod rosters;
mod sample_counts;
mod sample_qc;
pub(crate) mod score;
mod trios;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, RecordBatch, UInt32Array},
    compute::take,
    datatypes::SchemaRef,
};
pub(crate) use by_variant::SampleClasses;
use datafusion::{
    common::{Result, internal_datafusion_err, internal_err},
    execution::memory_pool::MemoryReservation,
};
use genomdb_genome::{Karyotype, variant::Genotype};
use genomdb_planner::{Warnings, alleles::strings as alternatives, table_functions::Analysis};

use crate::interval_operator::Begun;

/// Begins an analysis other than a cohort or a score.
pub(crate) fn begin(
    (analysis, karyotype): (&Analysis, &Arc<Karyotype>),
    classes: Option<Arc<SampleClasses>>,
    schema: SchemaRef,
    (memory, warnings): (MemoryReservation, Warnings),
) -> Result<Begun> {
    Ok(match analysis {
        Analysis::CountBySample { condition, is_by_genotype } => Begun::Sweep(Box::new(
            by_sample::BySample::new(schema, condition.clone(), *is_by_genotype, memory),
        )),
        Analysis::CountByVariant { .. } => {
            Begun::Sweep(Box::new(by_variant::ByVariant::new(schema, classes)))
        }
        Analysis::SampleQc => Begun::Sweep(Box::new(sample_qc::SampleQc::new(schema, memory))),

        Analysis::Trios(test, trios) => Begun::Sweep(Box::new(trios::Trios::new(
            schema,
            (*test, Arc::clone(trios)),
            Arc::clone(karyotype),
            warnings,
        ))),
        Analysis::Kinship { samples, min } => Begun::Staged(Box::new(kinship::Kinship::new(
            schema,
            samples,
            min.map(f64::from_bits),
            (memory, warnings),
        ))),
        Analysis::Linkage { window, min } => Begun::Staged(Box::new(linkage::Linkage::new(
            schema,
            *window,
            f64::from_bits(*min),
            (memory, warnings),
        ))),
        Analysis::Cohort(_) | Analysis::Score => {
            return internal_err!("{} has an operator of its own", analysis.name());
        }
    })
}

/// Returns the first columns of a batch, and the others.
fn columns<const N: usize>(batch: &RecordBatch) -> Result<(&[ArrayRef; N], &[ArrayRef])> {
    batch
        .columns()
        .split_first_chunk()
        .ok_or_else(|| internal_datafusion_err!("an analysis lacks its columns"))
}

/// Returns some `rows` of the `shown` columns, followed by the `computed` ones.
fn beside(
    schema: &SchemaRef,
    (shown, rows): (&[ArrayRef], Vec<u32>),
    computed: impl IntoIterator<Item = ArrayRef>,
) -> Result<RecordBatch> {
    let rows = UInt32Array::from(rows);
    let shown = shown.iter().map(|column| take(column, &rows, None)).collect::<Result<Vec<_>, _>>()?;
    Ok(RecordBatch::try_new(Arc::clone(schema), shown.into_iter().chain(computed).collect())?)
}

/// A genotype by its alleles other than the reference's; a haploid one counts as homozygous, and a polyploid
/// one as missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Dosage {
    None,
    Some,
    All,
    Missing,
}

impl Dosage {
    fn of(text: &[u8]) -> Self {
        match Genotype::of(text) {
            Genotype { missing: 1.., .. } | Genotype { ploidy: 3.., .. } => Self::Missing,
            Genotype { alternative: 0, .. } => Self::None,
            Genotype { alternative, ploidy, .. } if alternative == ploidy => Self::All,
            Genotype { .. } => Self::Some,
        }
    }
}
