//! Genotypes and the values of alleles in a record whose alleles get other numbers.

use super::Number;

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
}

impl Renumbering {
    /// Takes the `new` number of each old allele, REF first, and the number of new `alleles`.
    pub fn new(new: Vec<Option<usize>>, alleles: usize) -> Self {
        let old = (0..alleles).map(|allele| new.iter().position(|known| *known == Some(allele))).collect();
        Self { new, old }
    }

    /// Whether nothing changes.
    pub fn is_identity(&self) -> bool {
        self.new.len() == self.old.len() && self.new.iter().enumerate().all(|(old, new)| *new == Some(old))
    }

    /// Appends a genotype with the new numbers; an allele that is left out becomes missing.
    pub fn put_genotype(&self, genotype: &[u8], out: &mut Vec<u8>) {
        put_renumbered(genotype, |allele| *self.new.get(allele)?, out);
    }

    /// Returns for each value of a field the index of the old one, of which there are `count`. `None` if that count fits
    /// neither one chromosome nor a pair.
    pub fn origins(&self, number: Number, count: usize) -> Option<Vec<Option<usize>>> {
        let (alleles, old) = (self.new.len(), self.old.iter().copied());
        let pair = |low: usize, high: usize| high * (high + 1) / 2 + low;
        match number {
            Number::Alternatives if count + 1 == alleles => {
                Some(old.skip(1).map(|old| old?.checked_sub(1)).collect())
            }
            Number::Genotypes if count == pair(0, alleles) => {
                let pairs = old.enumerate().flat_map(|(index, second)| {
                    self.old.iter().take(index + 1).map(move |first| first.zip(second))
                });
                Some(
                    pairs
                        .map(|both| both.map(|(first, second)| pair(first.min(second), first.max(second))))
                        .collect(),
                )
            }
            Number::Alleles | Number::Genotypes if count == alleles => Some(old.collect()),
            _ => None,
        }
    }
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
