//! The sequence of a sample: the reference with the sample's alleles applied, by the rules of `bcftools consensus`.

use super::{AlleleKind, Site};
use crate::bases::{agree, common_code};

/// The reason why a variant is not applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum NotApplied {
    /// An earlier variant has changed one of its bases.
    Overlap,
    /// Its allele has no bases, and is no deletion.
    Symbolic,
    /// Its REF contradicts the reference.
    WrongReference,
}

/// An interval of a contig, to which variants are applied in coordinate order.
#[derive(Debug)]
#[doc(hidden)]
pub struct Consensus<'a> {
    reference: &'a [u8],
    start: i64,
    bases: Vec<u8>,
    /// The position up to which `bases` are complete.
    done: i64,
    /// Whether the last variant was an insertion.
    has_inserted: bool,
}

impl<'a> Consensus<'a> {
    /// Takes the bases of the reference, which begin at a 0-based `start`.
    pub fn new(reference: &'a [u8], start: i64) -> Self {
        Self {
            reference,
            start,
            bases: Vec::with_capacity(reference.len()),
            done: start,
            has_inserted: false,
        }
    }

    const fn end(&self) -> i64 {
        self.start + self.reference.len() as i64
    }

    fn slice(&self, start: i64, end: i64) -> &'a [u8] {
        let offset = |position: i64| (position.clamp(self.start, self.end()) - self.start) as usize;
        self.reference.get(offset(start)..offset(end)).unwrap_or_default()
    }

    /// Applies the `called` alleles of a record. Of several, the longest ALT is applied, with IUPAC codes where they
    /// differ.
    ///
    /// # Errors
    ///
    /// If the variant cannot be applied; the sequence is then unchanged.
    pub fn apply(&mut self, site: Site<'_>, called: &[&str]) -> Result<(), NotApplied> {
        let kind = |allele: &str| AlleleKind::of(site.reference, allele);
        let changes =
            called.iter().filter(|own| !matches!(kind(own), AlleleKind::Reference | AlleleKind::Overlapping));
        let has_bases = |allele: &str| allele.bytes().all(|base| base.is_ascii_alphabetic());
        let Some(allele) = changes.rev().max_by_key(|own| has_bases(own).then_some(own.len())) else {
            return Ok(());
        };
        let (old, own_end) =
            (site.reference.as_bytes(), site.start.saturating_add(site.reference.len() as i64));
        let (mut new, end) = match allele {
            _ if has_bases(allele) => (allele.as_bytes().to_vec(), own_end),
            _ if allele.starts_with("<DEL") => (old.iter().take(1).copied().collect(), site.end),
            _ => return Err(NotApplied::Symbolic),
        };
        for other in called.iter().filter(|other| has_bases(other)) {
            new.iter_mut().zip(other.bytes()).for_each(|(base, other)| *base = common_code(*base, other));
        }
        let before = (self.start - site.start).max(0) as usize;
        let known = self.slice(site.start, own_end);
        if !agree(known, old.get(before..).unwrap_or_default()) {
            return Err(NotApplied::WrongReference);
        }
        let added = new.len() as i64 - (end - site.start);
        // An indel may follow the last base of another variant, which is only its padding.
        let is_padded =
            added != 0 && old.first().zip(new.first()).is_some_and(|(a, b)| a.eq_ignore_ascii_case(b));
        let is_after = self.done <= site.start.max(self.start);
        if !(is_after || site.start + 1 == self.done && is_padded && !self.has_inserted) {
            return Err(NotApplied::Overlap);
        }
        if self.slice(site.start, end).first().is_some_and(u8::is_ascii_lowercase) {
            new.make_ascii_lowercase();
        }
        if end > self.end() {
            new.truncate((self.end() - site.start).max(0) as usize);
        }
        self.bases.extend_from_slice(self.slice(self.done, site.start));
        self.bases.extend(new.into_iter().skip((self.done - site.start).max(0) as usize));
        (self.done, self.has_inserted) = (end.max(self.done), added > 0);
        Ok(())
    }

    /// Returns the sequence.
    pub fn finish(mut self) -> Vec<u8> {
        self.bases.extend_from_slice(self.slice(self.done, self.end()));
        self.bases
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The reference begins at 10. Each variant is its start, REF and the called alleles.
    fn check(variants: &[(i64, &str, &[&str])], expected: &str, errors: &[NotApplied]) {
        let mut consensus = Consensus::new(b"ACGTacgt", 10);
        let applied = variants.iter().map(|(start, reference, called)| {
            consensus.apply(Site::new(*start, start + reference.len() as i64, reference), called)
        });
        assert_eq!(Vec::from_iter(applied.filter_map(Result::err)), errors);
        assert_eq!(String::from_utf8(consensus.finish()).unwrap(), expected);
    }

    #[test]
    fn alleles_replace_their_bases() {
        check(&[(11, "C", &["C", "T"]), (14, "A", &["ATT"])], "AYGTattcgt", &[]);
        check(&[(11, "C", &["T"]), (11, "CG", &["C"]), (12, "G", &["A"])], "ATTacgt", &[NotApplied::Overlap]);
        check(
            &[(11, "C", &["<INS>"]), (12, "T", &["A"])],
            "ACGTacgt",
            &[NotApplied::Symbolic, NotApplied::WrongReference],
        );
    }

    #[test]
    fn variants_are_cut_at_the_ends_of_the_interval() {
        check(&[(8, "GGAC", &["G"]), (16, "GTAA", &["G"])], "GTacg", &[]);
        check(&[(9, "GA", &["TT"]), (17, "TA", &["CC"])], "TCGTacgc", &[]);
    }
}
