//! One allele as a change of the sequence, in the least form of all that VCF allows for it.
//!
//! `CAA>CA` at 100, `CA>C` at 100 and `AA>A` at 101 all take away one A. Without the bases that both alleles share,
//! they are the same change. In a repeat it can still be written at several positions; the leftmost, which `bcftools norm`
//! chooses, takes the reference to find.

use crate::bases::{are_equal, canonical};

/// The kinds of alleles, as `bcftools` tells them apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlleleKind {
    /// No change: `.`, `<*>`, `<NON_REF>`, or the reference itself.
    Reference,
    /// One base for another.
    Snv,
    /// Several bases for as many others.
    Mnv,
    /// Bases that are added.
    Insertion,
    /// Bases that are taken away.
    Deletion,
    /// Bases for another number of bases, none of which they share at an end.
    Complex,
    /// `<DEL>` and the like, which name a change without its bases.
    Symbolic,
    /// A joint of two positions: `G]17:198982]`.
    Breakend,
    /// `*`: the bases are gone through another variant.
    Overlapping,
}

/// A change of the sequence without the bases that both alleles share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change<'a> {
    /// The first base that is replaced, counted from 0.
    pub start: i64,
    /// The bases that are replaced.
    pub deleted: &'a [u8],
    /// The bases that replace them.
    pub inserted: &'a [u8],
}

impl AlleleKind {
    /// Returns the kind of an allele beside that of the reference.
    ///
    /// # Examples
    ///
    /// ```
    /// use genomdb_genome::variant::AlleleKind;
    ///
    /// assert_eq!(AlleleKind::of("C", "T"), AlleleKind::Snv);
    /// assert_eq!(AlleleKind::of("CA", "C"), AlleleKind::Deletion);
    /// ```
    pub fn of(reference: &str, allele: &str) -> Self {
        if let (&[old @ (b'A' | b'C' | b'G' | b'T')], &[new @ (b'A' | b'C' | b'G' | b'T')]) =
            (reference.as_bytes(), allele.as_bytes())
        {
            return if old == new { Self::Reference } else { Self::Snv };
        }
        match allele {
            "." | "" | "<*>" | "<X>" | "<NON_REF>" => return Self::Reference,
            "*" => return Self::Overlapping,
            // Arrays write indels without their bases.
            _ if allele == "I" || reference == "-" => return Self::Insertion,
            _ if allele == "-" || reference == "I" => return Self::Deletion,
            _ if allele.contains(['[', ']']) => return Self::Breakend,
            // A single breakend is `G.` or `.G`.
            _ if allele.starts_with('.') || allele.ends_with('.') => return Self::Breakend,
            _ if allele.contains('<') => return Self::Symbolic,
            _ => {}
        }
        let Change { deleted, inserted, .. } = Change::of(0, reference.as_bytes(), allele.as_bytes());
        match (deleted.len(), inserted.len()) {
            (0, 0) => Self::Reference,
            (0, _) => Self::Insertion,
            (_, 0) => Self::Deletion,
            (1, 1) => Self::Snv,
            (deleted, inserted) if deleted == inserted => Self::Mnv,
            _ => Self::Complex,
        }
    }

    /// Whether the allele names the bases that it puts in place of others.
    pub const fn has_bases(self) -> bool {
        matches!(self, Self::Snv | Self::Mnv | Self::Insertion | Self::Deletion | Self::Complex)
    }
}

impl<'a> Change<'a> {
    /// Takes away the bases that both alleles share, at the end first: so a change is left-aligned within
    /// the bases that its record names. Case does not matter.
    pub fn of(start: i64, reference: &'a [u8], allele: &'a [u8]) -> Self {
        let is_same = |(a, b): &(&u8, &u8)| canonical(**a) == canonical(**b);
        let after = reference.iter().rev().zip(allele.iter().rev()).take_while(is_same).count();
        let (reference, allele) = (without_end(reference, after), without_end(allele, after));
        let before = reference.iter().zip(allele).take_while(is_same).count();
        Self {
            start: start.saturating_add(before as i64),
            deleted: reference.get(before..).unwrap_or_default(),
            inserted: allele.get(before..).unwrap_or_default(),
        }
    }

    /// Whether two changes of one sequence are the same; case does not matter.
    pub fn is_same(&self, other: &Change<'_>) -> bool {
        self.start == other.start
            && are_equal(self.deleted, other.deleted)
            && are_equal(self.inserted, other.inserted)
    }
}

/// Writes a change as far to the left as it can stand, and with as few bases, as `bcftools norm` does.
///
/// `alleles` are all alleles of a record, the one of the reference first; none is empty. `before` returns the base of
/// the reference before a position, `None` at its beginning. Returns the new start.
///
/// # Errors
///
/// Those of `before`.
pub fn left_align<E>(
    mut start: i64,
    alleles: &mut [Vec<u8>],
    mut before: impl FnMut(i64) -> Result<Option<u8>, E>,
) -> Result<i64, E> {
    // Alleles that are all the same are no change, and would move to the beginning of the sequence.
    if alleles.windows(2).all(|pair| matches!(pair, [a, b] if a.eq_ignore_ascii_case(b))) {
        return Ok(start);
    }
    while is_shared(alleles.iter().map(|allele| allele.last())) {
        if alleles.iter().any(|allele| allele.len() == 1) {
            let Some(base) = before(start)? else { break };
            alleles.iter_mut().for_each(|allele| allele.insert(0, base));
            start -= 1;
        }
        for allele in alleles.iter_mut() {
            allele.pop();
        }
    }
    while alleles.iter().all(|allele| allele.len() > 1)
        && is_shared(alleles.iter().map(|allele| allele.first()))
    {
        for allele in alleles.iter_mut() {
            allele.remove(0);
        }
        start += 1;
    }
    Ok(start)
}

/// Whether there are bases, and all of them are the same.
fn is_shared<'a>(mut bases: impl Iterator<Item = Option<&'a u8>>) -> bool {
    let first = bases.next().flatten().map(u8::to_ascii_uppercase);
    first.is_some() && bases.all(|base| base.map(u8::to_ascii_uppercase) == first)
}

fn without_end(bases: &[u8], count: usize) -> &[u8] {
    bases.get(..bases.len() - count).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alleles_have_the_kinds_of_bcftools() {
        use AlleleKind::*;
        let check = |reference, allele, expected| {
            assert_eq!(AlleleKind::of(reference, allele), expected, "{reference} {allele}");
        };
        check("A", "C", Snv);
        check("CA", "CT", Snv);
        check("CAG", "TAC", Mnv);
        check("C", "CA", Insertion);
        check("CAA", "CA", Deletion);
        check("CAT", "GG", Complex);
        check("a", "A", Reference);
        check("A", ".", Reference);
        check("A", "<NON_REF>", Reference);
        check("A", "*", Overlapping);
        check("A", "<DUP:TANDEM>", Symbolic);
        check("A", "A]2:321681]", Breakend);
        check("A", ".A", Breakend);
    }

    #[test]
    fn one_change_has_one_least_form() {
        let least = |start, reference: &'static str, allele: &'static str| {
            let Change { start, deleted, inserted } =
                Change::of(start, reference.as_bytes(), allele.as_bytes());
            format!("{start}:{}:{}", deleted.escape_ascii(), inserted.escape_ascii())
        };
        assert_eq!(least(99, "CAA", "CA"), "100:A:");
        assert_eq!(least(99, "CA", "C"), "100:A:");
        assert_eq!(least(100, "AA", "A"), "100:A:");
        assert_eq!(least(99, "CTG", "CAG"), "100:T:A");
        assert_eq!(least(99, "C", "C"), "99::");
    }

    #[test]
    fn a_change_in_a_repeat_moves_to_its_beginning() {
        let check = |start: i64, alleles: &str, expected: &str| {
            let mut alleles: Vec<Vec<u8>> =
                alleles.split(' ').map(|allele| allele.as_bytes().to_vec()).collect();
            let before = |position: i64| {
                let index = usize::try_from(position - 1).ok();
                Ok::<_, std::convert::Infallible>(index.and_then(|index| b"GCACACAT".get(index).copied()))
            };
            let start = left_align(start, &mut alleles, before).unwrap();
            let alleles: Vec<_> = alleles.iter().map(|allele| String::from_utf8_lossy(allele)).collect();
            assert_eq!(format!("{start} {}", alleles.join(" ")), expected);
        };
        check(4, "ACA A", "0 GCA G");
        check(6, "A ACA", "0 G GCA");
        check(5, "CAT TAT", "5 C T");
        check(3, "CAC TAT CAT", "3 CAC TAT CAT");
        check(0, "GC C", "0 GC C");
        check(3, "C C", "3 C C");
    }
}
