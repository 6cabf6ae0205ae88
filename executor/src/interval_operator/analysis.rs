//! The operators on packed genotypes: cohorts, counts, statistics and trios. [`IntervalExec`] runs them.
//!
//! [`IntervalExec`]: crate::interval_operator::IntervalExec

pub(crate) mod by_sample;
pub(crate) mod by_variant;
pub(crate) mod cohort;
pub(crate) mod kinship;
pub(crate) mod linkage;
mod rosters;
mod sample_counts;
pub(crate) mod sample_qc;
pub(crate) mod score;
pub(crate) mod trios;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, RecordBatch, UInt32Array},
    compute::take,
    datatypes::SchemaRef,
};
use datafusion::common::{Result, internal_datafusion_err};
use genomdb_genome::variant::Genotype;
use genomdb_planner::alleles::strings as alternatives;

pub(crate) use by_variant::SampleClasses;

/// Returns the first columns of a batch, and the others.
fn columns<const N: usize>(batch: &RecordBatch) -> Result<(&[ArrayRef; N], &[ArrayRef])> {
    batch
        .columns()
        .split_first_chunk()
        .ok_or_else(|| internal_datafusion_err!("an analysis lacks its columns"))
}

/// Returns some `rows` of the `shown` columns, followed by the `computed` ones.
fn with_computed(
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
    fn parse(text: &[u8]) -> Self {
        match Genotype::of(text) {
            Genotype { missing: 1.., .. } | Genotype { ploidy: 3.., .. } => Self::Missing,
            Genotype { alternative: 0, .. } => Self::None,
            Genotype { alternative, ploidy, .. } if alternative == ploidy => Self::All,
            Genotype { .. } => Self::Some,
        }
    }
}
