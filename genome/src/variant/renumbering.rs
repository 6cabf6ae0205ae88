//! The one mapping from the alleles of a record to those of another: of a split, a merge, a join or a liftover.

use super::Number;

/// The most values of `Number=G` that a mapping makes for one call.
const GENOTYPES_MAX: usize = 1 << 20;
/// The highest ploidy whose values of `Number=G` are mapped.
const PLOIDY_MAX: usize = 1000;

/// The new numbers of a record's alleles.
///
/// # Examples
///
/// ```
/// use genomdb_genome::variant::{Number, Renumbering};
///
/// // The only other allele becomes the second of two.
/// let (renumbering, mut text) = (Renumbering::new(vec![Some(0), Some(2)], 3), Vec::new());
/// renumbering.put_genotype(b"0|1", &mut text);
/// assert_eq!(text, b"0|2");
/// assert_eq!(renumbering.origins(Number::Alleles, 2), Some(vec![Some(0), None, Some(1)]));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Renumbering {
    /// The new number of each old allele, unless it is left out.
    new: Vec<Option<usize>>,
    /// The old number of each new allele, if it had one.
    old: Vec<Option<usize>>,
    /// The old and the new alleles, REF first, if annotations need them.
    alleles: [Vec<String>; 2],
    /// The new POS, if it may differ from the old one.
    pub(super) position: Option<i64>,
}

impl Renumbering {
    /// Takes the `new` number of each old allele, REF first, and the number of new `alleles`.
    pub fn new(new: Vec<Option<usize>>, alleles: usize) -> Self {
        let old = (0..alleles).map(|allele| new.iter().position(|known| *known == Some(allele))).collect();
        Self { new, old, alleles: Default::default(), position: None }
    }

    /// Keeps one of so many `alternatives`. The others count as REF in genotypes, as in `bcftools norm`.
    pub fn split(allele: usize, alternatives: usize) -> Self {
        Self::new((0..=alternatives).map(|old| Some(usize::from(old > 0 && old == allele))).collect(), 2)
    }

    /// Adds the old and the new alleles, REF first, by which annotations name them.
    #[must_use]
    pub fn with_alleles(self, old: Vec<String>, new: Vec<String>) -> Self {
        Self { alleles: [old, new], ..self }
    }

    /// Adds the new POS, which BCSQ names.
    #[must_use]
    pub fn with_position(self, position: i64) -> Self {
        Self { position: Some(position), ..self }
    }

    /// Gives no values to an ALT that several old alleles become, since those of one would be wrong for it.
    #[must_use]
    pub fn without_shared_values(mut self) -> Self {
        for (allele, old) in self.old.iter_mut().enumerate().skip(1) {
            old.take_if(|_| self.new.iter().filter(|new| **new == Some(allele)).count() > 1);
        }
        self
    }

    /// Returns the new number of each old allele.
    pub fn numbers(&self) -> &[Option<usize>] {
        &self.new
    }

    /// Returns the old and the new alleles; none unless [`Renumbering::with_alleles`] gave them.
    pub const fn alleles(&self) -> &[Vec<String>; 2] {
        &self.alleles
    }

    /// Returns the new LAA of a call that has the `local` ALTs, and the mapping of its local numbers (VCF 4.5 § 1.6.2).
    /// The new LAA also has the `others`, which are new numbers.
    pub(super) fn local(&self, local: &[usize], others: &[usize]) -> (Vec<usize>, Self) {
        let old = || [0].iter().chain(local.iter().filter(|allele| **allele > 0)).copied();
        let new = || old().map(|old| *self.new.get(old)?);
        let mut kept: Vec<usize> = new().flatten().chain([0]).chain(others.iter().copied()).collect();
        kept.sort_unstable();
        kept.dedup();
        let renumbering = Self {
            new: new().map(|new| kept.binary_search(&new?).ok()).collect(),
            old: kept
                .iter()
                .map(|new| old().position(|own| self.old.get(*new) == Some(&Some(own))))
                .collect(),
            alleles: Default::default(),
            position: None,
        };
        (kept.split_off(1), renumbering)
    }

    /// Whether the old REF has become an ALT.
    #[doc(hidden)]
    pub fn moves_reference(&self) -> bool {
        matches!(self.new.first(), Some(Some(1..)))
    }

    /// Whether nothing changes.
    pub fn is_identity(&self) -> bool {
        self.new.len() == self.old.len() && self.new.iter().enumerate().all(|(old, new)| *new == Some(old))
    }

    /// Appends a genotype with the new numbers; an allele that is left out becomes missing.
    pub fn put_genotype(&self, genotype: &[u8], out: &mut Vec<u8>) {
        put_renumbered(genotype, |allele| *self.new.get(allele)?, out);
    }

    /// Returns for each value of a field the index of the old one, of which there are `count`. `None` if that count
    /// fits the alleles at no ploidy.
    pub fn origins(&self, number: Number, count: usize) -> Option<Vec<Option<usize>>> {
        let (alleles, old) = (self.new.len(), self.old.iter().copied());
        match number {
            Number::Alternatives if count + 1 == alleles => {
                Some(old.skip(1).map(|old| old?.checked_sub(1)).collect())
            }
            Number::Alleles if count == alleles => Some(old.collect()),
            // REF alone has one genotype at any ploidy.
            Number::Genotypes if alleles == 1 => self.genotype_origins(2).filter(|_| count == 1),
            Number::Genotypes => {
                let ploidy = (1..=PLOIDY_MAX).find(|ploidy| genotypes(alleles, *ploidy) >= count)?;
                (genotypes(alleles, ploidy) == count).then(|| self.genotype_origins(ploidy))?
            }
            _ => None,
        }
    }

    /// Returns the old index of each new genotype, in the order of VCF 4.5 § 1.6.2.
    fn genotype_origins(&self, ploidy: usize) -> Option<Vec<Option<usize>>> {
        let count = Some(genotypes(self.old.len(), ploidy)).filter(|count| *count <= GENOTYPES_MAX)?;
        let (mut new, mut old) = (vec![0; ploidy], Vec::with_capacity(ploidy));
        let origins = (0..count).map(|_| {
            old.clear();
            old.extend(new.iter().filter_map(|allele: &usize| *self.old.get(*allele)?));
            old.sort_unstable();
            let raised = new.array_windows().position(|[low, high]| low < high).unwrap_or(ploidy - 1);
            for (index, allele) in new.iter_mut().enumerate().take(raised + 1) {
                *allele = if index < raised { 0 } else { *allele + 1 };
            }
            (old.len() == ploidy)
                .then(|| old.iter().zip(1..).map(|(allele, copies)| genotypes(*allele, copies)).sum())
        });
        Some(origins.collect())
    }
}

/// Returns the number of genotypes of so many alleles.
fn genotypes(alleles: usize, ploidy: usize) -> usize {
    let more = |count: usize, copies| Some(count.checked_mul(alleles + copies - 1)? / copies);
    (1..=ploidy).try_fold(1, more).unwrap_or(usize::MAX)
}

/// Appends a genotype in which each called allele has the number that `new` returns, or is missing.
pub fn put_renumbered(genotype: &[u8], new: impl Fn(usize) -> Option<usize>, out: &mut Vec<u8>) {
    for part in genotype.split_inclusive(|byte| matches!(byte, b'/' | b'|')) {
        let (allele, separator) =
            part.split_at(part.len() - usize::from(matches!(part.last(), Some(b'/' | b'|'))));
        match std::str::from_utf8(allele).ok().and_then(|allele| allele.parse().ok()).map(&new) {
            Some(Some(number @ 0..10)) => out.push(b'0' + number as u8),
            Some(Some(number)) => out.extend_from_slice(number.to_string().as_bytes()),
            Some(None) => out.push(b'.'),
            None => out.extend_from_slice(allele),
        }
        out.extend_from_slice(separator);
    }
}

/// Appends the no-call of a genotype's ploidy.
pub fn put_masked(genotype: &[u8], out: &mut Vec<u8>) {
    out.push(b'.');
    (1..super::Genotype::of(genotype).ploidy).for_each(|_| out.extend_from_slice(b"/."));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn likelihoods_follow_their_genotypes() {
        // T,G becomes G,T: 0/0 0/1 1/1 0/2 1/2 2/2
        let swapped = Renumbering::new(vec![Some(0), Some(2), Some(1)], 3);
        assert_eq!(swapped.origins(Number::Genotypes, 6), Some([0, 3, 5, 1, 4, 2].map(Some).into()));
        assert_eq!(swapped.origins(Number::Genotypes, 3), Some([0, 2, 1].map(Some).into()));
        assert_eq!(swapped.origins(Number::Alternatives, 2), Some([1, 0].map(Some).into()));
        assert_eq!(swapped.origins(Number::Alleles, 2), None);
    }

    #[test]
    fn genotypes_keep_their_phase_and_ploidy() {
        let mut text = Vec::new();
        Renumbering::new(vec![Some(0), Some(11), None], 12).put_genotype(b"|1/./2|0", &mut text);
        put_masked(b"0|1|1", &mut text);
        assert_eq!(text, b"|11/./.|0././.");
    }
}
