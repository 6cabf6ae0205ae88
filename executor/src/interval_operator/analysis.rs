//! The operators on packed genotypes: cohorts, counts, statistics and trios. [`IntervalExec`] runs them.
//!
//! [`IntervalExec`]: crate::interval_operator::IntervalExec

pub(crate) mod by_sample;
pub(crate) mod by_variant;
pub(crate) mod cohort;
pub(crate) mod join;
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
use genomdb_genome::variant::{Calls, CallsBuilder, Genotype, Renumbering};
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

/// Returns the number of the genotype of each position of some calls, after a mapping of their alleles.
fn renumbered(calls: Calls<'_>, renumbering: &Renumbering, builder: &mut CallsBuilder) -> Vec<u32> {
    let mut renumbered = Vec::new();
    let of_codes = calls.genotypes().map(|(text, _)| {
        renumbered.clear();
        renumbering.put_genotype(text, &mut renumbered);
        builder.dictionary.number(&renumbered)
    });
    let of_codes: Vec<u32> = of_codes.collect();
    let mut numbers = vec![of_codes.first().copied().unwrap_or_default(); calls.samples()];
    calls.each(|position, code| {
        numbers.get_mut(position).zip(of_codes.get(code)).into_iter().for_each(|(number, own)| *number = *own)
    });
    numbers
}

/// Returns the distinct names of lists with semicolons; among filters, PASS counts only alone.
fn united<'a>(lists: impl Iterator<Item = &'a str>, are_filters: bool) -> Option<String> {
    let mut names = Vec::new();
    for name in lists.flat_map(|list| list.split(';')) {
        names.extend((!names.contains(&name)).then_some(name));
    }
    if are_filters && names.len() > 1 {
        names.retain(|name| *name != "PASS");
    }
    (!names.is_empty()).then(|| names.join(";"))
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
