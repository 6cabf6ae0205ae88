//! The options of the kernels that count reads and sum up scores.

/// How reads are assigned to genes.
///
/// After their coordinates, the reads have FLAG, MAPQ, CIGAR, NH, and for pairs their name, HI and the start
/// of the mate. Without features, each read belongs to one gene that has no name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
#[non_exhaustive]
pub struct CountOptions {
    /// The type of the features that count.
    pub feature_type: String,
    /// The attribute that names their gene.
    pub attribute: String,
    /// Whether the first read of a pair is on the strand of its gene; `None` if that does not matter.
    pub is_same_strand: Option<bool>,
    /// Whether mates count together.
    pub pairs: bool,
    /// Whether reads with several alignments count.
    pub multi_mapping: bool,
    /// Whether secondary alignments are left out.
    pub primary_only: bool,
    /// The least MAPQ.
    pub mapq_min: i64,
    /// Whether genes without reads get a row.
    pub zeros: bool,
}

/// A part of the statistics of reads.
///
/// The kernel reads FLAG, the number of bases, TLEN, the distance to the start of the mate, whether that is on another
/// contig, MAPQ, CIGAR, NM, QUAL and SEQ. Those that a section does not need are NULL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
#[non_exhaustive]
pub enum StatsSection {
    /// The summary numbers.
    Summary,
    /// The pairs of each insert size.
    InsertSizes,
    /// The bases of each cycle and quality.
    Qualities,
    /// The reads of each GC content.
    Gc,
    /// All of them, as text.
    Report,
}

/// How weights find their variants.
///
/// After their coordinates, the variants have packed genotypes, ID, REF, ALT, and `genotypes` if DS counts. The weights
/// have ID, the effect allele, the other allele, the bases of the reference, the weight and the
/// [`WeightModel`](crate::table_functions::WeightModel).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
#[non_exhaustive]
pub struct ScoreOptions {
    /// Whether by their positions, and not by their IDs.
    pub is_by_position: bool,
    /// Whether the variants are those of a cohort, in which no sample has an allele that no row lists.
    pub is_complete: bool,
}
