//! The operations behind table functions, which the executor runs.

use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use genomdb_genome::schema::alignment::dictionary;

use super::{Analysis, Descriptor, Division, Kernel, descriptor::Shown, list};

/// The columns that stand before all others in the rows of a node's tables: the place of the contig in its genome, its
/// name, start and end.
pub const PLACE_COLUMNS: [&str; 4] = ["__order", "__chrom", "__start", "__end"];

/// The numbers that a pileup has for each position.
pub const PILEUP_COLUMNS: [&str; 10] =
    ["depth", "a", "c", "g", "t", "n", "deletions", "insertions", "forward", "reverse"];

/// Stretches of contigs, each with its start and end, in genome order.
pub type Stretches = Arc<Vec<(String, i64, i64)>>;

/// An operation on tables of intervals. Programs match it exhaustively, so a new one is a [`Kernel`].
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
        within: Option<Stretches>,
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

/// The stretch that `cover` returns (GMQL's COVER and its variants).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum CoverMode {
    /// The stretch itself.
    Cover,
    /// From the first start to the last end of the intervals that reach into it.
    Flat,
    /// Its highest parts.
    Summit,
    /// Each part with the same number of intervals.
    Histogram,
}

/// The neighbours that `nearest` returns.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub struct NearestOptions {
    /// The name of the result, to which the distance belongs.
    pub name: String,
    /// How many neighbours a row has; with all ties, it may be more.
    pub count: i64,
    /// The neighbours that are returned of those at one distance.
    pub ties: NearestTies,
    /// Whether neighbours may overlap the row.
    pub overlapping: bool,
    /// Whether they may lie before it.
    pub before: bool,
    /// Whether they may lie behind it.
    pub after: bool,
    /// Whether a row of the strand `-` has the two sides the other way round.
    pub turns: bool,
    /// The most bases between the two.
    pub distance_max: i64,
    /// Whether only neighbours of the same strand count.
    pub by_strand: bool,
    /// Whether rows without a neighbour are returned, too.
    pub outer: bool,
}

impl NearestOptions {
    /// Whether the rows of an input have a strand behind their place.
    pub const fn has_strand(&self, input: usize) -> bool {
        self.by_strand || self.turns && input == 0
    }
}

/// The neighbours that are returned of those at one distance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum NearestTies {
    /// Every one.
    All,
    /// The first of the table.
    First,
    /// The last of the table.
    Last,
}

/// How the depth of reads is counted.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Hash)]
pub struct DepthOptions {
    /// Whether the rows have a CIGAR, of which only aligned bases count.
    pub has_cigar: bool,
    /// Whether deleted bases count as well.
    pub deletions: bool,
    /// The least quality of a base that counts; the rows have qualities if it is not 0.
    pub quality_min: i64,
    /// Whether a base that both mates of a pair cover counts once.
    pub mates_once: bool,
    /// The stretches outside of which nothing is returned; `None` for the whole genome.
    pub within: Option<Stretches>,
    /// Whether bases without reads are returned, too; they lie within the stretches.
    pub zeros: bool,
}

impl DepthOptions {
    /// The columns behind those of the place.
    fn columns(&self) -> usize {
        usize::from(self.has_cigar) + usize::from(self.quality_min > 0) + if self.mates_once { 2 } else { 0 }
    }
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
        Descriptor::from(self.clone()).own_columns_of(input)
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
        Descriptor::from(self.clone()).computed
    }

    /// Returns the operation of a descriptor; `None` for a kernel that this type lacks.
    pub(super) fn of(descriptor: &Descriptor) -> Option<Self> {
        let operation = match &descriptor.kernel {
            Kernel::Operation(operation) => Some(operation.clone()),
            Kernel::Score(_) => Some(Self::Genotypes(Analysis::Score)),
            other => (*other == Kernel::Flagstat).then_some(Self::Flagstat),
        }?;
        Some(if descriptor.is_by_key { Self::ByKey(Box::new(operation)) } else { operation })
    }
}

impl From<Operation> for Descriptor {
    fn from(operation: Operation) -> Self {
        use Shown::{Cut, No, Optional, Unchanged};
        let number = |name: &str| (name.to_owned(), DataType::Int64);
        // A sweep reads the coordinates of each input, and some more columns.
        let sweep = |more: [usize; 2], shown: [Shown; 2], computed: Vec<(String, DataType)>| {
            let interval = [("chrom".to_owned(), dictionary()), number("start"), number("end")];
            let computed = interval.into_iter().filter(|_| shown == [No; 2]).chain(computed);
            let own_columns = more.map(|more| PLACE_COLUMNS.len() + more);
            let kernel = Kernel::Operation(operation.clone());
            Self { own_columns, shown, needs_order: true, ..Self::new(operation.name(), kernel, 0, computed) }
        };
        match &operation {
            Operation::Merge { by_strand, .. } => {
                let strand = by_strand.then(|| ("strand".to_owned(), DataType::Utf8));
                sweep(
                    [usize::from(*by_strand); 2],
                    [No; 2],
                    strand.into_iter().chain([number("count")]).collect(),
                )
            }
            Operation::Cluster { by_strand, .. } => {
                sweep([usize::from(*by_strand); 2], [Unchanged, No], vec![number("cluster")])
            }
            Operation::Subtract { by_strand } => sweep([usize::from(*by_strand); 2], [Cut, No], Vec::new()),
            Operation::Disjoin | Operation::Cover { .. } => sweep([0; 2], [No; 2], vec![number("count")]),
            Operation::Depth(depth) => Self {
                division: Division::ByRegion,
                ..sweep([depth.columns(), 0], [No; 2], vec![number("depth")])
            },
            Operation::Coverage { depth, thresholds } => {
                let mut columns = vec![number("count"), number("covered")];
                columns.extend(["fraction", "mean_depth"].map(|name| (name.to_owned(), DataType::Float64)));
                columns.extend([number("min_depth"), number("max_depth")]);
                columns.extend(thresholds.iter().map(|threshold| number(&format!("bases_{threshold}x"))));
                Self { division: Division::ByTarget, ..sweep([depth.columns(), 0], [No, Unchanged], columns) }
            }
            Operation::Nearest(options) => {
                let strands = [0, 1].map(|input| usize::from(options.has_strand(input)));
                let shown = [Unchanged, if options.outer { Optional } else { Unchanged }];
                let qualifier = Some(options.name.clone());
                Self { qualifier, needs_order: false, ..sweep(strands, shown, vec![number("distance")]) }
            }
            // The CIGAR, the bases, their qualities and the strand.
            Operation::Pileup { .. } => sweep([4; 2], [No; 2], PILEUP_COLUMNS.map(number).into()),
            Operation::Tile { .. } => Self { needs_order: false, ..sweep([0; 2], [Cut, No], Vec::new()) },
            Operation::Flagstat => list::flag_counts(),
            Operation::Genotypes(analysis) => analysis.descriptor(),
            Operation::ByKey(inner) => Self::from(Operation::clone(inner)).by_key(),
        }
    }
}
