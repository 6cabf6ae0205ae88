//! Records of variants left-aligned: what `normalize(t, reference => 'r')` makes of them.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, ListArray},
    buffer::OffsetBuffer,
    datatypes::{DataType, Field},
};
use datafusion::{
    common::{Result, exec_err},
    logical_expr::ScalarUDF,
};
use genomdb_genome::{
    bases::{agree, in_vcf},
    variant::{AlleleKind, is_placeholder, left_align},
};

use super::{
    Ambiguous,
    records::{NewRecord, OldRecord, OldRecords, record_type},
};
use crate::{
    ReferenceLocus, References, Warning, WarningCode,
    functions::{
        internal::{Batch, Internal, value},
        references::{LEFT_ALIGNED, LEFT_ALIGNED_OR_SKIPPED},
    },
};

/// The bases of a reference that are read at a time.
const WINDOW: i64 = 256;

/// The treatment of a REF that contradicts the reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckRef {
    Error,
    Warn,
    Skip,
    Swap,
}

impl CheckRef {
    pub(crate) fn parse(word: &str) -> Option<Self> {
        let all = [("error", Self::Error), ("warn", Self::Warn), ("skip", Self::Skip), ("swap", Self::Swap)];
        all.into_iter().find(|(name, _)| *name == word).map(|(_, check)| check)
    }
}

/// Returns a function of `(reference, chrom, start, end, ref, alt, check_ref, is_provisional)`, if `name` is its name.
/// The one that may skip records returns lists of none or one.
pub(crate) fn function(
    name: &str,
    references: impl FnOnce() -> Option<Arc<dyn References>>,
) -> Option<Arc<ScalarUDF>> {
    let name = [LEFT_ALIGNED, LEFT_ALIGNED_OR_SKIPPED].into_iter().find(|own| *own == name)?;
    let (references, is_list) = (references()?, name == LEFT_ALIGNED_OR_SKIPPED);
    let function = Internal::new(name, move |batch| {
        let (records, lengths) = aligned_records(batch, &*references)?;
        if !is_list {
            return Ok(records);
        }
        let element = Arc::new(Field::new_list_field(record_type(), true));
        Ok(Arc::new(ListArray::try_new(element, OffsetBuffer::from_lengths(lengths), records, None)?))
    });
    let returns = if is_list { DataType::new_list(record_type(), true) } else { record_type() };
    Some(Arc::new(function.returning(returns).into()))
}

/// Returns the new records, and how many of them each row has.
fn aligned_records(batch: &Batch, references: &dyn References) -> Result<(ArrayRef, Vec<usize>)> {
    let (names, contigs, old) = (batch.strings(0)?, batch.strings(1)?, OldRecords::from_batch(batch, 2)?);
    let check =
        batch.strings(6)?.iter().flatten().next().and_then(CheckRef::parse).unwrap_or(CheckRef::Error);
    let (flags, mut findings) = (batch.column(7)?.as_boolean_opt(), Findings::default());
    let (mut new, mut lengths) = (Vec::with_capacity(batch.rows), Vec::with_capacity(batch.rows));
    for row in 0..batch.rows {
        let is_provisional = flags.and_then(|flags| value(flags, row)) == Some(true);
        let (before, contig) = (findings.wrong, value(&contigs, row).filter(|_| old.has_position(row)));
        let record = value(&names, row).zip(contig).map_or(Ok(None), |(name, contig)| {
            findings.aligned(&old.get(row), &Sequence { references, name, contig }, (check, is_provisional))
        })?;
        let stays = check != CheckRef::Skip || findings.wrong == before;
        new.extend(stays.then_some(record));
        lengths.push(usize::from(stays));
    }
    findings.ambiguous.report(&batch.warnings)?;
    let (code, fate) = match check {
        CheckRef::Skip => (WarningCode::SkippedInput, "skipped records whose REF differs from the reference"),
        CheckRef::Swap => (WarningCode::AssumedInput, "kept records in which no allele equals the reference"),
        CheckRef::Error | CheckRef::Warn => {
            (WarningCode::AssumedInput, "kept records whose REF differs from the reference")
        }
    };
    let warning = Warning::new(code, format!("`normalize` {fate}")).with_hint(findings.first_wrong);
    batch.warnings.report(warning.with_count(findings.wrong))?;
    Ok((NewRecord::column(&new)?, lengths))
}

/// The wrong and the ambiguous REFs that the comparison with the reference has found so far.
#[derive(Default)]
struct Findings {
    /// The number of records that contradict the reference, and a description of the first.
    wrong: u64,
    first_wrong: String,
    ambiguous: Ambiguous,
}

impl Findings {
    /// Returns the new record; `None` if it stays, as one with `*` or a symbolic allele does.
    fn aligned(
        &mut self,
        old: &OldRecord<'_>,
        sequence: &Sequence<'_>,
        (check, is_provisional): (CheckRef, bool),
    ) -> Result<Option<NewRecord>> {
        let (start, reference) = (old.site.start, old.site.reference);
        let may_swap = is_provisional || check == CheckRef::Swap;
        let longest =
            old.alleles.iter().filter(|own| may_swap && own.kind.has_bases()).map(|own| own.text.len());
        let found =
            sequence.bases(start, start.saturating_add(longest.fold(reference.len(), usize::max) as i64))?;
        let fits = |allele: &str| allele.len() <= found.len() && agree(found.as_bytes(), allele.as_bytes());
        let fitting = old.alleles.iter().position(|own| may_swap && own.kind.has_bases() && fits(own.text));
        let (mut alleles, mut numbers) =
            (old.allele_strings(), Vec::from_iter((0..=old.alleles.len()).map(Some)));
        match fitting {
            _ if fits(reference) => {
                let is_indel = |index: usize| {
                    old.alleles.get(index).is_some_and(|own| own.text.len() != reference.len())
                };
                self.ambiguous.indels += u64::from(is_provisional && fitting.is_some_and(is_indel));
            }
            Some(_) if old.alleles.iter().any(|own| own.kind == AlleleKind::Symbolic) => {
                return self.note_wrong(old, sequence, (&found, check)).map(|()| None);
            }
            Some(index) => {
                alleles.swap(0, index + 1);
                numbers.swap(0, index + 1);
            }
            // A batch in which all samples have one allele knows no other.
            None if is_provisional
                && old.alleles.is_empty()
                && matches!(reference, "A" | "C" | "G" | "T")
                && found.len() == 1 =>
            {
                (alleles, numbers) = (
                    vec![found.bytes().map(in_vcf).map(char::from).collect(), reference.into()],
                    vec![Some(1)],
                );
            }
            None => return self.note_wrong(old, sequence, (&found, check)).map(|()| None),
        }
        let is_swapped = numbers.first() != Some(&Some(0));
        self.ambiguous.strands += u64::from(
            (is_provisional || is_swapped) && old.alleles.iter().any(|own| own.is_strand_ambiguous()),
        );
        let mut changes = old.alleles.iter().filter(|allele| !is_placeholder(allele.text)).peekable();
        let interval = match changes.peek().is_some() && changes.all(|allele| allele.kind.has_bases()) {
            true => sequence.left_align(start, &mut alleles)?,
            false if is_swapped => {
                (start, start.saturating_add(alleles.first().map_or(0, String::len) as i64))
            }
            false => return Ok(None),
        };
        let is_new = interval != (start, old.site.end) || alleles != old.allele_strings();
        Ok(is_new.then(|| old.rewritten(interval, alleles, numbers)))
    }

    /// Counts a record that contradicts the bases that were `found`, or refuses it.
    fn note_wrong(
        &mut self,
        old: &OldRecord<'_>,
        sequence: &Sequence<'_>,
        (found, check): (&str, CheckRef),
    ) -> Result<()> {
        self.wrong += 1;
        if self.wrong == 1 {
            let (Sequence { name, contig, .. }, reference) = (sequence, old.site.reference);
            let (position, found) =
                (old.site.start.saturating_add(1), found.get(..reference.len()).unwrap_or(found));
            self.first_wrong =
                format!("{contig}:{position}: REF is {reference}, but `{name}` has {found} there");
        }
        if check == CheckRef::Error {
            return exec_err!(
                "{}; check_ref => 'warn', 'skip' or 'swap' accepts such records",
                self.first_wrong
            );
        }
        Ok(())
    }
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
