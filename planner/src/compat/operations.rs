//! The released descriptions of a table function's operator, converted from and to [`OperatorSpec`].

use std::sync::Arc;

use arrow::datatypes::FieldRef;
use genomdb_genome::Karyotype;

use crate::{
    CountSamples,
    interval_node::{
        IntervalNode,
        analysis::{CohortOptions, Trio, TrioTest},
        computation::Computation,
        intervals::{CoverMode, DepthOptions, NearestOptions, SortedIntervals},
        operator_spec::{Division, OperatorSpec, Shown},
        options::{CountOptions, ScoreOptions, StatsSection},
    },
    table_functions::score_columns,
};

/// An operation on tables of intervals.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum Operation {
    /// Joins intervals with at most `distance` bases between them; with the strand as first column, those of a strand.
    Merge {
        /// The most bases between two intervals that are joined.
        distance: i64,
        /// Whether only intervals of the same strand are joined.
        by_strand: bool,
    },
    /// Numbers the rows that [`Operation::Merge`] would join.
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
    /// Stretches that at least `min` and at most `max` intervals cover.
    Cover {
        /// The least intervals.
        min: i64,
        /// The most intervals.
        max: i64,
        /// The stretch that is returned.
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
    /// The nearest intervals of the second table, beside each row of the first.
    Nearest(NearestOptions),
    /// The bases that reads have at each position.
    Pileup {
        /// The least quality of a base that counts.
        quality_min: i64,
        /// The stretches outside of which nothing is returned; `None` for the whole genome.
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
    /// An operation on genotypes.
    Genotypes(Analysis),
    /// An operation for each value of a key, which follows its own columns in the first table, and those of its result.
    ByKey(Box<Operation>),
}

impl Operation {
    /// The name, as EXPLAIN shows it.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Merge { .. } => "Merge",
            Self::Cluster { .. } => "Cluster",
            Self::Subtract { .. } => "Subtract",
            Self::Disjoin => "Disjoin",
            Self::Flagstat => "Flagstat",
            Self::Cover { .. } => "Cover",
            Self::Depth(_) => "Depth",
            Self::Coverage { .. } => "Coverage",
            Self::Nearest(_) => "Nearest",
            Self::Pileup { .. } => "Pileup",
            Self::Tile { .. } => "Tile",
            Self::Genotypes(analysis) => analysis.name(),
            Self::ByKey(operation) => operation.name(),
        }
    }

    /// The number of columns before the table's own, in the rows of an input.
    pub fn own_columns(&self, input: usize) -> usize {
        Descriptor::from(self.clone()).spec.own_columns_of(input)
    }

    /// Whether the result has the columns of an input.
    pub const fn shows(&self, input: usize) -> bool {
        match self {
            Self::Cluster { .. } | Self::Subtract { .. } | Self::Tile { .. } | Self::Genotypes(_) => {
                input == 0
            }
            Self::Coverage { .. } => input == 1,
            Self::Nearest(_) => true,
            Self::ByKey(operation) => operation.shows(input),
            _ => false,
        }
    }

    /// Returns the columns that the result has of its own, behind those of the inputs.
    pub fn computed(&self) -> Vec<FieldRef> {
        Descriptor::from(self.clone()).spec.computed
    }
}

/// An operation on genotypes. The first columns of its input are named here; those in brackets are the place.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum Analysis {
    /// Merges the records of sources: (place), genotypes, kind of record, REF, ALT, source. A second input lists
    /// positions that get a row even without a record.
    Cohort(Arc<CohortOptions>),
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
        sheet_columns: usize,
    },
    /// Counts classes of calls for each sample: genotypes, REF, ALT.
    SampleQc,
    /// Sums up weighted dosages for each sample; [`Kernel::Score`] has taken its place in plans.
    Score,
    /// Compares all pairs of samples: genotypes.
    Kinship {
        /// All samples.
        samples: Arc<[String]>,
        /// The bits of the least kinship that is returned.
        min: Option<u64>,
    },
    /// Correlates the variants near each other: (place), genotypes, ID, REF, ALT.
    Linkage {
        /// The most bases between the starts of two variants.
        window: i64,
        /// The bits of the least r² that is returned.
        min: u64,
    },
    /// Compares children with their parents: (place), genotypes, ALT.
    Trios(TrioTest, Arc<[Trio]>),
}

impl Analysis {
    /// The name, as EXPLAIN shows it.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Cohort(_) => "Cohort",
            Self::CountBySample { .. } => "CountBySample",
            Self::CountByVariant { .. } => "CountByVariant",
            Self::SampleQc => "SampleQc",
            Self::Score => "Score",
            Self::Kinship { .. } => "Kinship",
            Self::Linkage { .. } => "Linkage",
            Self::Trios(..) => "Trios",
        }
    }

    /// Describes the condition, or what a subquery has contributed, so that workers notice if theirs gave other rows.
    pub fn details(&self) -> Option<String> {
        self.spec().computation.details()
    }

    /// Whether the rows begin with their place, and come in its order.
    pub const fn has_places(&self) -> bool {
        matches!(self, Self::Cohort(_) | Self::Linkage { .. } | Self::Trios(..))
    }

    /// Whether any part of the rows can be worked on without the others.
    pub const fn is_by_partition(&self) -> bool {
        matches!(
            self,
            Self::CountBySample { .. } | Self::CountByVariant { .. } | Self::SampleQc | Self::Score
        )
    }

    fn spec(&self) -> OperatorSpec {
        match self.clone() {
            Self::Cohort(options) => OperatorSpec::cohort(options, true),
            Self::CountBySample { condition, is_by_genotype } => {
                OperatorSpec::count_by_sample(condition, is_by_genotype)
            }
            Self::SampleQc => OperatorSpec::sample_qc(),
            Self::Kinship { samples, min } => OperatorSpec::kinship(samples, min),
            Self::Linkage { window, min } => OperatorSpec::linkage(window, min),
            Self::Trios(test, trios) => OperatorSpec::trios(test, trios),
            Self::CountByVariant { sheet_columns } => OperatorSpec::count_by_variant(sheet_columns),
            Self::Score => {
                let computation =
                    Computation::Score(ScoreOptions { is_by_position: false, is_complete: false });
                OperatorSpec {
                    own_columns: [6; 2],
                    shown: [Shown::Unchanged, Shown::No],
                    division: Division::ByPartition,
                    ..OperatorSpec::new("Score", computation, 0, score_columns())
                }
            }
        }
    }
}

/// The computation of a table function, with its options. The executor has a kernel for each.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
#[non_exhaustive]
pub enum Kernel {
    /// The numbers of reads by their flags.
    Flagstat,
    /// The sums of weighted dosages of each sample.
    Score(ScoreOptions),
    /// The reads of each gene, in a partition.
    CountReads(CountOptions),
    /// The counters behind the statistics of reads, in a partition.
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
    /// An operation on intervals or genotypes; neither [`Operation::Flagstat`] nor [`Operation::ByKey`].
    Operation(Operation),
    /// A computation that is newer than this type.
    #[doc(hidden)]
    Newer,
}

impl Kernel {
    fn new(computation: Computation) -> Self {
        let genotypes = |analysis| Self::Operation(Operation::Genotypes(analysis));
        match computation {
            Computation::Merge { distance, by_strand } => {
                Self::Operation(Operation::Merge { distance, by_strand })
            }
            Computation::Cluster { distance, by_strand } => {
                Self::Operation(Operation::Cluster { distance, by_strand })
            }
            Computation::Subtract { by_strand } => Self::Operation(Operation::Subtract { by_strand }),
            Computation::Disjoin => Self::Operation(Operation::Disjoin),
            Computation::Cover { min, max, mode } => Self::Operation(Operation::Cover { min, max, mode }),
            Computation::Depth(options) => Self::Operation(Operation::Depth(options)),
            Computation::Coverage { depth, thresholds } => {
                Self::Operation(Operation::Coverage { depth, thresholds })
            }
            Computation::Nearest(options) => Self::Operation(Operation::Nearest(options)),
            Computation::Pileup { quality_min, within } => {
                Self::Operation(Operation::Pileup { quality_min, within })
            }
            Computation::Tile { size, step } => Self::Operation(Operation::Tile { size, step }),
            Computation::Cohort { options, .. } => genotypes(Analysis::Cohort(options)),
            Computation::CountBySample { condition, is_by_genotype } => {
                genotypes(Analysis::CountBySample { condition, is_by_genotype })
            }
            Computation::SampleQc => genotypes(Analysis::SampleQc),
            Computation::Kinship { samples, min } => genotypes(Analysis::Kinship { samples, min }),
            Computation::Linkage { window, min } => genotypes(Analysis::Linkage { window, min }),
            Computation::Trios(test, trios) => genotypes(Analysis::Trios(test, trios)),
            Computation::CountByVariant { sample_columns } => {
                genotypes(Analysis::CountByVariant { sheet_columns: sample_columns })
            }
            Computation::Flagstat => Self::Flagstat,
            Computation::Score(options) => Self::Score(options),
            Computation::CountReads(options) => Self::CountReads(options),
            Computation::ReadCounters(section) => Self::ReadCounters(section),
            Computation::ReadStats(section) => Self::ReadStats(section),
            Computation::Signal { bins } => Self::Signal { bins },
            Computation::Support { quality_min } => Self::Support { quality_min },
            Computation::Transcripts => Self::Transcripts,
            _ => Self::Newer,
        }
    }
}

/// The columns of an operator, the order that it needs, and how its work divides.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
#[non_exhaustive]
pub struct Descriptor {
    /// The name, as EXPLAIN shows it.
    pub name: &'static str,
    /// The computation, with its options.
    pub kernel: Kernel,
    /// The number of columns that the kernel reads, before the table's own, in each input.
    pub own_columns: [usize; 2],
    /// Whether the first input must be coordinate-sorted.
    pub needs_order: bool,
    /// How several tasks share the work.
    pub division: Division,
    /// Whether the kernel runs for each value of a key: the last own column of the first input, and of the result.
    pub is_by_key: bool,
    /// The karyotype of the first input, if the kernel depends on it.
    pub karyotype: Arc<Karyotype>,
    /// The integer tags that the first input has if its alignments do, though the query need not name them.
    pub tags: &'static [&'static str],
    /// The keys for which a kernel that counts in each partition has rows, even if it sees none of theirs.
    pub keys: Option<Arc<[String]>>,
    spec: OperatorSpec,
}

impl Descriptor {
    fn new(spec: OperatorSpec) -> Self {
        Self {
            name: spec.name,
            kernel: Kernel::new(spec.computation.clone()),
            own_columns: spec.own_columns,
            needs_order: spec.needs_order,
            division: spec.division,
            is_by_key: spec.is_by_key,
            karyotype: Arc::clone(&spec.karyotype),
            tags: spec.tags,
            keys: spec.keys.clone(),
            spec,
        }
    }

    /// Whether each key of the first input gets rows, even if none of its rows lies under the second table.
    pub const fn needs_all_keys(&self) -> bool {
        self.is_by_key && !self.spec.takes_keys
    }

    /// The number of columns that follow those of the inputs, without the key.
    pub const fn computed_columns(&self) -> usize {
        self.spec.computed_columns()
    }
}

impl From<Operation> for Descriptor {
    fn from(operation: Operation) -> Self {
        Self::new(match operation {
            Operation::Merge { distance, by_strand } => OperatorSpec::merge(distance, by_strand),
            Operation::Cluster { distance, by_strand } => OperatorSpec::cluster(distance, by_strand),
            Operation::Subtract { by_strand } => OperatorSpec::subtract(by_strand),
            Operation::Disjoin => OperatorSpec::disjoin(),
            Operation::Cover { min, max, mode } => OperatorSpec::cover(min, max, mode),
            Operation::Depth(options) => OperatorSpec::depth(options),
            Operation::Coverage { depth, thresholds } => OperatorSpec::coverage(depth, thresholds),
            Operation::Nearest(options) => OperatorSpec::nearest(options),
            Operation::Pileup { quality_min, within } => OperatorSpec::pileup(quality_min, within),
            Operation::Tile { size, step } => OperatorSpec::tile(size, step),
            Operation::Flagstat => OperatorSpec::flagstat(),
            Operation::Genotypes(ref analysis) => {
                let descriptor = Self::new(analysis.spec());
                return Self { kernel: Kernel::Operation(operation), ..descriptor };
            }
            Operation::ByKey(inner) => {
                let inner = Self::from(*inner);
                return Self { kernel: inner.kernel, ..Self::new(inner.spec.by_key()) };
            }
        })
    }
}

/// The released forms of a node's specification.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ReleasedSpec {
    descriptor: Descriptor,
    /// `None` for a kernel that [`Operation`] lacks.
    operation: Option<Operation>,
}

impl From<&OperatorSpec> for ReleasedSpec {
    fn from(spec: &OperatorSpec) -> Self {
        let descriptor = Descriptor::new(spec.clone());
        let operation = match &descriptor.kernel {
            Kernel::Operation(operation) => Some(operation.clone()),
            Kernel::Score(_) => Some(Operation::Genotypes(Analysis::Score)),
            other => (*other == Kernel::Flagstat).then_some(Operation::Flagstat),
        };
        let by_key =
            |operation| if spec.is_by_key { Operation::ByKey(Box::new(operation)) } else { operation };
        Self { descriptor, operation: operation.map(by_key) }
    }
}

impl IntervalNode {
    /// Returns the descriptor of the operator that the executor runs.
    pub const fn descriptor(&self) -> &Descriptor {
        &self.released.descriptor
    }

    /// Returns the operation that the executor runs.
    ///
    /// # Panics
    ///
    /// For a table function that is newer than [`Operation`].
    #[deprecated(note = "`descriptor` knows all table functions")]
    #[expect(deprecated, clippy::expect_used, reason = "the released signature has no way to fail")]
    pub const fn operation(&self) -> &Operation {
        self.released.operation.as_ref().expect("`Operation` has this table function")
    }
}
