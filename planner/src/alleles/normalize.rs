//! Records of variants left-aligned: what `normalize(t, reference => 'r')` makes of them.

use std::sync::Arc;

use datafusion::{
    common::{Result, exec_err},
    logical_expr::ScalarUDF,
};
use genomdb_genome::{
    bases::{agree, in_vcf},
    variant::{is_placeholder, left_align},
};

use super::records::{NewRecord, OldRecord, OldRecords, record_type};
use crate::{
    ReferenceLocus, References,
    functions::{
        internal::{Internal, value},
        references::LEFT_ALIGNED,
    },
};

/// The bases of a reference that are read at a time.
const WINDOW: i64 = 256;

/// Returns `left_aligned(reference, chrom, start, end, ref, alt)`, if `name` is its name.
pub(crate) fn function(
    name: &str,
    references: impl FnOnce() -> Option<Arc<dyn References>>,
) -> Option<Arc<ScalarUDF>> {
    let references = if name == LEFT_ALIGNED { references()? } else { return None };
    let function = Internal::new(LEFT_ALIGNED, move |batch| {
        let (names, contigs, old) = (batch.strings(0)?, batch.strings(1)?, OldRecords::from_batch(batch, 2)?);
        let new = (0..batch.rows).map(|row| {
            match value(&names, row).zip(value(&contigs, row)).filter(|_| old.has_position(row)) {
                Some((name, contig)) => {
                    aligned(&old.get(row), &Sequence { references: &*references, name, contig })
                }
                None => Ok(None),
            }
        });
        NewRecord::column(&new.collect::<Result<Vec<_>>>()?)
    });
    Some(Arc::new(function.returning(record_type()).into()))
}

/// Returns the new record; `None` if it stays, as one with `*` or a symbolic allele does.
fn aligned(old: &OldRecord<'_>, sequence: &Sequence<'_>) -> Result<Option<NewRecord>> {
    let (start, reference) = (old.site.start, old.site.reference);
    let found = sequence.bases(start, start.saturating_add(reference.len() as i64))?;
    if found.len() != reference.len() || !agree(found.as_bytes(), reference.as_bytes()) {
        let Sequence { name, contig, .. } = sequence;
        return exec_err!(
            "{contig}:{}: REF is {reference}, but `{name}` has {found} there",
            start.saturating_add(1)
        );
    }
    let mut changes = old.alleles.iter().filter(|allele| !is_placeholder(allele.text)).peekable();
    if changes.peek().is_none() || !changes.all(|allele| allele.kind.has_bases()) {
        return Ok(None);
    }
    let mut alleles = old.allele_strings();
    let (interval, numbers) = (sequence.left_align(start, &mut alleles)?, (0..=old.alleles.len()).map(Some));
    let is_new = interval != (start, old.site.end) || alleles != old.allele_strings();
    Ok(is_new.then(|| old.rewritten(interval, alleles, numbers.collect())))
}

/// One contig of a reference.
pub(crate) struct Sequence<'a> {
    pub(crate) references: &'a dyn References,
    pub(crate) name: &'a str,
    pub(crate) contig: &'a str,
}

impl Sequence<'_> {
    /// Returns bases in upper case, as far as the contig goes.
    pub(crate) fn bases(&self, start: i64, end: i64) -> Result<String> {
        Ok(self
            .references
            .letters(self.name, ReferenceLocus::Bases { chrom: self.contig, start, end })?
            .to_ascii_uppercase())
    }

    /// Trims and left-aligns those alleles that are bases, REF first; returns the new interval.
    pub(crate) fn left_align(&self, start: i64, alleles: &mut [String]) -> Result<(i64, i64)> {
        let mut own: Vec<_> =
            alleles.iter_mut().filter(|allele| allele.starts_with(char::is_alphabetic)).collect();
        let mut bases: Vec<_> = own.iter().map(|allele| allele.to_ascii_uppercase().into_bytes()).collect();
        let mut before = Vec::new();
        let start = left_align(start, &mut bases, |position| {
            if before.is_empty() {
                before = self.bases((position - WINDOW).max(0), position)?.into_bytes();
            }
            Result::<_>::Ok(before.pop().map(in_vcf))
        })?;
        own.iter_mut()
            .zip(&bases)
            .for_each(|(allele, bases)| **allele = String::from_utf8_lossy(bases).into_owned());
        Ok((start, start.saturating_add(bases.first().map_or(0, Vec::len) as i64)))
    }
}
