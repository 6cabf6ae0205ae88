//! The computations of table functions; the executor has a kernel for each.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

use super::{
    analysis::{CohortOptions, JoinOptions, Trio, TrioTest},
    intervals::{CoverMode, DepthOptions, NearestOptions, SortedIntervals},
    options::{CountOptions, ScoreOptions, StatsSection},
};
use crate::CountSamples;

/// The computation of a table function, with its options.
///
/// The first columns of an input are named here. A new variant goes last: [`Computation::details`] hashes the index of
/// a variant, and nodes of different releases compare it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
#[doc(hidden)]
pub enum Computation {
    /// Merges the records of sources: coordinates, genotypes, kind of record, REF, ALT, source, whether REF is
    /// provisional, the lengths of the samples' blocks. A second input lists positions that get a row even without a record.
    Cohort {
        /// The samples, and the treatment of gaps and blocks.
        options: Arc<CohortOptions>,
        /// Whether records with different ALTs may share a row.
        is_multiallelic: bool,
    },
    /// Counts the calls of each sample and genotype, among the rows with equal other columns: genotypes.
    CountBySample {
        /// The condition on GT that counted calls pass.
        condition: Option<Arc<CountSamples>>,
        /// Whether genotypes are told apart; if not, GT is NULL in the result.
        is_by_genotype: bool,
    },
    /// Counts the calls of each genotype in each variant: genotypes. A second input lists samples with other columns;
    /// samples that are alike in it are counted together, under the name of one of them.
    CountByVariant {
        /// The number of columns of the second input.
        sample_columns: usize,
    },
    /// Counts classes of calls for each sample: genotypes, REF, ALT.
    SampleQc,
    /// Sums up weighted dosages for each sample.
    Score(ScoreOptions),
    /// Compares all pairs of samples: genotypes.
    Kinship {
        /// All samples.
        samples: Arc<[String]>,
        /// The bits of the least kinship that is returned.
        min: Option<u64>,
    },
    /// Correlates the variants near each other: coordinates, genotypes, ID, REF, ALT.
    Linkage {
        /// The most bases between the starts of two variants.
        window: i64,
        /// The bits of the least r² that is returned.
        min: u64,
    },
    /// Compares children with their parents: coordinates, genotypes, ALT.
    Trios(TrioTest, Arc<[Trio]>),
    /// Joins intervals with at most `distance` bases between them; with the strand as first column, those of a strand.
    Merge {
        /// The most bases between two intervals that are joined.
        distance: i64,
        /// Whether only intervals of the same strand are joined.
        by_strand: bool,
    },
    /// Numbers the rows that [`Computation::Merge`] would join.
    Cluster {
        /// The most bases between two intervals that are joined.
        distance: i64,
        /// Whether only intervals of the same strand are joined.
        by_strand: bool,
    },
    /// The parts of intervals that no interval of the second table covers.
    Subtract {
        /// Whether only intervals of the same strand are taken away.
        by_strand: bool,
    },
    /// Intervals cut at every start and end, each piece once, with the number of intervals that cover it.
    Disjoin,
    /// Intervals that at least `min` and at most `max` intervals cover.
    Cover {
        /// The least intervals.
        min: i64,
        /// The most intervals.
        max: i64,
        /// The interval that is returned.
        mode: CoverMode,
    },
    /// The number of reads, or of intervals, over each base.
    Depth(DepthOptions),
    /// The reads over each interval of the second table.
    Coverage {
        /// How reads are counted.
        depth: DepthOptions,
        /// Depths for which the bases with at least that depth are counted.
        thresholds: Vec<i64>,
    },
    /// The nearest intervals of the second table, joined to each row of the first.
    Nearest(NearestOptions),
    /// The bases that reads have at each position.
    Pileup {
        /// The least quality of a base that counts.
        quality_min: i64,
        /// The intervals outside of which nothing is returned; `None` for the whole genome.
        within: Option<SortedIntervals>,
    },
    /// The numbers of reads by their flags.
    Flagstat,
    /// Intervals cut into windows.
    Tile {
        /// The bases of a window.
        size: i64,
        /// The bases from the start of a window to that of the next one.
        step: i64,
    },
    /// The reads of each gene, in a partition.
    CountReads(CountOptions),
    /// The counters of the statistics of reads, in a partition.
    ReadCounters(StatsSection),
    /// The statistics that these counters give.
    ReadStats(StatsSection),
    /// The values of a signal in regions. After their coordinates, the signal has its value, and the regions their strand.
    Signal {
        /// The parts of each region.
        bins: Option<i64>,
    },
    /// The reads of each allele. After their coordinates, the reads have CIGAR, SEQ, QUAL, their name, the start of a
    /// mate that may overlap them, whether they are reversed and whether they count; the variants have REF and ALT.
    Support {
        /// The least quality of a base that counts.
        quality_min: i64,
    },
    /// The transcripts of an annotation.
    Transcripts,
    /// Joins the records of a file at one position: coordinates, the number of the row, REF, ALT, source.
    JoinAlleles(JoinOptions),
    /// The name and the exonic length of each gene that reads are counted for.
    GeneDetails(CountOptions),
    /// Puts mates side by side: the number of the row, the name, the mate that it states. Without a second input, they
    /// alternate in the first, which has each other column twice.
    ReadPairs,
}

impl Computation {
    /// Describes the condition, or what a subquery has contributed, so that workers notice if theirs gave other rows.
    pub fn details(&self) -> Option<String> {
        let mut hasher = DefaultHasher::new();
        let (count, what) = match self {
            Self::Cohort { options, .. } => (options.samples.len(), "samples"),
            Self::Trios(_, trios) => (trios.len(), "trios"),
            Self::Kinship { samples, .. } => (samples.len(), "samples"),
            Self::CountBySample { condition, .. } => return condition.as_deref().map(CountSamples::text),
            _ => return None,
        };
        match self {
            Self::Cohort { options, .. } => options.samples.hash(&mut hasher),
            other => other.hash(&mut hasher),
        }
        Some(format!("{count} {what}, {:016x}", hasher.finish()))
    }
}
