//! The kinds of records in a cohort, and the inheritance of contigs.

use crate::{Contigs, Karyotype};

/// The role of a record among those of several files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum RecordKind {
    /// A record with an allele other than the reference's.
    Variant,
    /// A record without ALT, which calls the reference at its position.
    Site,
    /// A reference block of a gVCF: it calls the reference up to its end.
    Block,
}

/// Whether an allele stands for any that was not seen.
pub fn is_placeholder(allele: &str) -> bool {
    matches!(allele, "<NON_REF>" | "<*>" | "<X>")
}

impl RecordKind {
    /// Returns the kind of a record by its ALT; `has_end` if it reaches beyond its REF.
    ///
    /// # Examples
    ///
    /// ```
    /// use genomdb_genome::variant::RecordKind;
    ///
    /// assert_eq!(RecordKind::of(["T", "<NON_REF>"].into_iter(), false), RecordKind::Variant);
    /// // The blocks of Octopus have `*`, which is otherwise a deletion that began earlier.
    /// assert_eq!(RecordKind::of(["*"].into_iter(), true), RecordKind::Block);
    /// assert_eq!(RecordKind::of([].into_iter(), false), RecordKind::Site);
    /// ```
    #[inline]
    pub fn of<'a>(alleles: impl Iterator<Item = &'a str>, has_end: bool) -> Self {
        let mut kind = if has_end { Self::Block } else { Self::Site };
        for allele in alleles {
            if !(is_placeholder(allele) || has_end && allele == "*") {
                return Self::Variant;
            }
            kind = Self::Block;
        }
        kind
    }
}

/// The parents from which a contig comes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Inheritance {
    /// Both.
    Autosomal,
    /// The mother, and for daughters the father as well.
    X,
    /// The father.
    Y,
    /// The mother.
    Mitochondrial,
}

impl Inheritance {
    /// Returns the inheritance of a contig by its name alone; [`Karyotype`] knows the whole genome.
    pub fn of(contig: &str) -> Self {
        Karyotype::of(&Contigs::default()).of_contig(contig)
    }
}
