//! The gene of a read or a pair, by the rules of featureCounts.

use std::fmt::{self, Display};

/// The result of an attempt to assign a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Status {
    /// The read counts for a gene.
    Assigned,
    /// No mate is mapped.
    Unmapped,
    /// No mate has the least MAPQ.
    MappingQuality,
    /// The read has several alignments.
    MultiMapping,
    /// The read is a secondary alignment.
    Secondary,
    /// The read overlaps no gene.
    NoFeatures,
    /// The read overlaps several genes equally.
    Ambiguity,
    /// The read lacks its UMI or its cell.
    NoBarcode,
}

impl Status {
    /// The name in a summary.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Assigned => "assigned",
            Self::Unmapped => "unmapped",
            Self::MappingQuality => "mapping_quality",
            Self::MultiMapping => "multi_mapping",
            Self::Secondary => "secondary",
            Self::NoFeatures => "no_features",
            Self::Ambiguity => "ambiguity",
            Self::NoBarcode => "no_barcode",
        }
    }
}

/// A gene, or the reason for which there is none.
pub type Assignment<Gene> = Result<Gene, Status>;

/// All that decides about one read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mate<Gene> {
    /// The sum of the constants of this type that apply.
    pub marks: u8,
    /// The genes that it overlaps, each once.
    pub genes: Vec<Gene>,
}

impl<Gene: Copy + PartialEq> Mate<Gene> {
    /// Neither the read nor a mate that counts with it is mapped.
    pub const UNMAPPED: u8 = 1;
    /// The MAPQ of the read is too low.
    pub const LOW_QUALITY: u8 = 2;
    /// The read has several alignments, and such reads do not count.
    pub const MULTI_MAPPING: u8 = 4;
    /// The read is a secondary alignment, and these do not count.
    pub const SECONDARY: u8 = 8;
    /// The read counts with a mate that is mapped.
    pub const WITH_MATE: u8 = 16;

    /// Assigns a read, or a pair. A gene that both mates overlap wins over those of one.
    #[inline]
    pub fn assign(&self, other: Option<&Self>) -> Assignment<Gene> {
        let mates = || std::iter::once(self).chain(other);
        let any = |marks: u8| mates().any(|mate| mate.marks & marks == marks);
        if self.marks | other.map_or(0, |other| other.marks) != 0 {
            // The alignments of a mapped pair are checked before its quality.
            let reasons = [
                (any(Self::UNMAPPED), Status::Unmapped),
                (any(Self::WITH_MATE | Self::MULTI_MAPPING), Status::MultiMapping),
                (any(Self::WITH_MATE | Self::SECONDARY), Status::Secondary),
                (mates().all(|mate| mate.marks & Self::LOW_QUALITY != 0), Status::MappingQuality),
                (any(Self::MULTI_MAPPING), Status::MultiMapping),
                (any(Self::SECONDARY), Status::Secondary),
            ];
            if let Some((_, status)) = reasons.into_iter().find(|(holds, _)| *holds) {
                return Err(status);
            }
        }
        let others = other.map_or(&[][..], |other| &other.genes);
        let mut shared = self.genes.iter().filter(|gene| others.contains(gene));
        match (shared.next(), shared.next(), &self.genes[..], others) {
            (Some(gene), None, ..) | (None, _, [gene], []) | (None, _, [], [gene]) => Ok(*gene),
            (_, _, [], []) => Err(Status::NoFeatures),
            _ => Err(Status::Ambiguity),
        }
    }

    /// Returns the same read with other names of its genes.
    pub fn with_genes<Name>(&self, name: impl Fn(Gene) -> Name) -> Mate<Name> {
        Mate { marks: self.marks, genes: self.genes.iter().copied().map(name).collect() }
    }
}

/// Precedes each gene; no name has it.
const SEPARATOR: char = '\0';

impl<'a> Mate<&'a str> {
    /// Reads what `Display` writes.
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let mut parts = text.split(SEPARATOR);
        Some(Self { marks: parts.next()?.parse().ok()?, genes: parts.collect() })
    }
}

impl Display for Mate<&str> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.marks)?;
        self.genes.iter().try_for_each(|gene| write!(f, "{SEPARATOR}{gene}"))
    }
}
