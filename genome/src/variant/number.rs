//! The number of values that a field of VCF has, as its header declares it: `Number=A` and the like.

use std::str;

use super::{Renumbering, Section};

/// The rule by which the number of a field's values follows from the alleles of its record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum Number {
    /// `A`: a value for each allele that is not the one of the reference.
    Alternatives,
    /// `R`: a value for each allele.
    Alleles,
    /// `G`: a value for each genotype.
    Genotypes,
}

impl Number {
    /// Returns the letter of VCF for it.
    pub const fn letter(self) -> char {
        match self {
            Self::Alternatives => 'A',
            Self::Alleles => 'R',
            Self::Genotypes => 'G',
        }
    }

    /// Returns the number that a letter stands for.
    pub const fn of(letter: char) -> Option<Self> {
        match letter {
            'A' => Some(Self::Alternatives),
            'R' => Some(Self::Alleles),
            'G' => Some(Self::Genotypes),
            _ => None,
        }
    }

    /// Returns the indexes of the values that stay with one allele, if `count` values are there for `alleles` that are not
    /// the one of the reference; `None` if the count does not fit. Values of genotypes may be of any ploidy.
    ///
    /// # Examples
    ///
    /// ```
    /// use genomdb_genome::variant::Number;
    ///
    /// // 0/0, 0/1, 1/1, 0/2, 1/2, 2/2
    /// assert_eq!(Number::Genotypes.value_indexes(2, 2, 6), Some(vec![0, 3, 5]));
    /// assert_eq!(Number::Alleles.value_indexes(2, 2, 3), Some(vec![0, 2]));
    /// ```
    pub fn value_indexes(self, allele: usize, alleles: usize, count: usize) -> Option<Vec<usize>> {
        Renumbering::split(allele, alleles).origins(self, count)?.into_iter().collect()
    }
}

/// Iterates over the fields in a header of VCF whose number depends on the alleles.
///
/// Headers come from files: lines that are not in UTF-8 or declare no such field are passed over.
///
/// # Examples
///
/// ```
/// use genomdb_genome::variant::{Number, Section, numbers};
///
/// let header = b"##INFO=<ID=AC,Number=A,Type=Integer,Description=\"x\">\n##INFO=<ID=DP,Number=1,Type=Integer>\n";
/// assert!(numbers(header).eq([(Section::Info, "AC", Number::Alternatives)]));
/// ```
pub fn numbers(header: &[u8]) -> impl Iterator<Item = (Section, &str, Number)> {
    declared_numbers(header).filter_map(|(section, id, number)| Some((section, id, number?)))
}

/// Iterates over all fields in a header of VCF; `None` is a number that does not depend on the alleles.
pub fn declared_numbers(header: &[u8]) -> impl Iterator<Item = (Section, &str, Option<Number>)> {
    definitions(header)
        .map(|(section, id, number, _)| (section, id, number.parse().ok().and_then(Number::of)))
}

/// Iterates over the definitions of fields: the section, the ID, the Number and the whole line.
pub(super) fn definitions(header: &[u8]) -> impl Iterator<Item = (Section, &str, &str, &str)> {
    let lines = header.split(|&byte| byte == b'\n').filter_map(|line| str::from_utf8(line).ok());
    lines.filter_map(|line| {
        let of = |prefix| line.strip_prefix(prefix);
        let info = of("##INFO=<").map(|fields| (Section::Info, fields));
        let (section, fields) = info.or_else(|| Some((Section::Format, of("##FORMAT=<")?)))?;
        // The description may have commas, and comes last.
        let fields = fields.split("Description=").next()?;
        let field = |key: &str| fields.split(',').find_map(|field| field.trim().strip_prefix(key));
        Some((section, field("ID=")?, field("Number=")?, line))
    })
}
