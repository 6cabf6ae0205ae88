//! Comparisons of bases: case does not matter, U is T, and an IUPAC code stands for each of its bases.

/// The IUPAC codes, at the index whose bits are A, C, G and T.
const CODES: &[u8; 16] = b"=ACMGRSVTWYHKDBN";

/// Returns a base in upper case, with T for U.
#[inline]
pub const fn canonical(base: u8) -> u8 {
    match base.to_ascii_uppercase() {
        b'U' => b'T',
        other => other,
    }
}

fn bits(base: u8) -> usize {
    CODES.iter().position(|code| *code == canonical(base)).unwrap_or(0)
}

/// Whether a code stands for several bases.
pub fn is_ambiguous(base: u8) -> bool {
    bits(base).count_ones() > 1
}

/// Returns the code that stands for the bases of two codes.
pub(crate) fn common_code(first: u8, second: u8) -> u8 {
    CODES.get(bits(first) | bits(second)).copied().filter(|code| *code != b'=').unwrap_or(b'N')
}

/// Whether two sequences have the same codes.
#[inline]
pub fn are_equal(first: &[u8], second: &[u8]) -> bool {
    first.len() == second.len() && first.iter().zip(second).all(|(a, b)| canonical(*a) == canonical(*b))
}

/// Whether two sequences may be the same bases, as far as both go.
///
/// # Examples
///
/// ```
/// use genomdb_genome::bases::agree;
///
/// assert!(agree(b"RUn", b"ATCG") && !agree(b"Y", b"A"));
/// ```
#[inline]
pub fn agree(first: &[u8], second: &[u8]) -> bool {
    first.iter().zip(second).all(|(a, b)| a.eq_ignore_ascii_case(b) || bits(*a) & bits(*b) != 0)
}

/// Returns the base that a VCF has for a code of the reference: the first in the alphabet, or N (VCF 4.5 § 1.6.1).
pub fn in_vcf(base: u8) -> u8 {
    match bits(base) {
        15 => b'N',
        bits => b"ACGT".get(bits.trailing_zeros() as usize).copied().unwrap_or(b'N'),
    }
}
