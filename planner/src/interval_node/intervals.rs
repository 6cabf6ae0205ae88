//! The operators on intervals and reads: their options and their columns.

use std::sync::Arc;

use arrow::datatypes::DataType;
use genomdb_genome::schema::alignment::dictionary;

use super::{
    computation::Computation,
    operator_spec::{
        Division, OperatorSpec,
        Shown::{self, Cut, No, Optional, Unchanged},
    },
};

/// The columns that precede all others in the rows of a node's tables: the rank of the contig in its genome, its
/// name, start and end.
pub const COORDINATE_COLUMNS: [&str; 4] = ["__order", "__chrom", "__start", "__end"];

/// The numbers that a pileup has for each position.
pub const PILEUP_COLUMNS: [&str; 10] =
    ["depth", "a", "c", "g", "t", "n", "deletions", "insertions", "forward", "reverse"];

/// Intervals of contigs, each with its start and end, in genome order.
pub type SortedIntervals = Arc<Vec<(String, i64, i64)>>;

/// The interval that `cover` returns (GMQL's COVER and its variants).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum CoverMode {
    /// The interval itself.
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
    /// Whether they may be before it.
    pub before: bool,
    /// Whether they may be after it.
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
    /// Whether the rows of an input have a strand after their coordinates.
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
    /// The intervals outside of which nothing is returned; `None` for the whole genome.
    pub within: Option<SortedIntervals>,
    /// Whether bases without reads are returned, too; they are within the intervals.
    pub zeros: bool,
}

impl DepthOptions {
    /// The columns after the coordinates.
    fn columns(&self) -> usize {
        usize::from(self.has_cigar) + usize::from(self.quality_min > 0) + if self.mates_once { 2 } else { 0 }
    }
}

impl OperatorSpec {
    pub(crate) fn merge(distance: i64, by_strand: bool) -> Self {
        let strand = by_strand.then(|| ("strand".to_owned(), DataType::Utf8));
        let columns = strand.into_iter().chain([number("count")]).collect();
        sweep("Merge", Computation::Merge { distance, by_strand }, [by_strand.into(); 2], [No; 2], columns)
    }

    pub(crate) fn cluster(distance: i64, by_strand: bool) -> Self {
        let computation = Computation::Cluster { distance, by_strand };
        sweep("Cluster", computation, [by_strand.into(); 2], [Unchanged, No], vec![number("cluster")])
    }

    pub(crate) fn subtract(by_strand: bool) -> Self {
        sweep("Subtract", Computation::Subtract { by_strand }, [by_strand.into(); 2], [Cut, No], Vec::new())
    }

    pub(crate) fn disjoin() -> Self {
        sweep("Disjoin", Computation::Disjoin, [0; 2], [No; 2], vec![number("count")])
    }

    pub(crate) fn cover(min: i64, max: i64, mode: CoverMode) -> Self {
        sweep("Cover", Computation::Cover { min, max, mode }, [0; 2], [No; 2], vec![number("count")])
    }

    pub(crate) fn depth(options: DepthOptions) -> Self {
        let more = [options.columns(), 0];
        let spec = sweep("Depth", Computation::Depth(options), more, [No; 2], vec![number("depth")]);
        Self { division: Division::ByRegion, ..spec }
    }

    pub(crate) fn coverage(depth: DepthOptions, thresholds: Vec<i64>) -> Self {
        let mut columns = vec![number("count"), number("covered")];
        columns.extend(["fraction", "mean_depth"].map(|name| (name.to_owned(), DataType::Float64)));
        columns.extend([number("min_depth"), number("max_depth")]);
        columns.extend(thresholds.iter().map(|threshold| number(&format!("bases_{threshold}x"))));
        let (more, computation) = ([depth.columns(), 0], Computation::Coverage { depth, thresholds });
        Self {
            division: Division::ByTarget,
            ..sweep("Coverage", computation, more, [No, Unchanged], columns)
        }
    }

    pub(crate) fn nearest(options: NearestOptions) -> Self {
        let strands = [0, 1].map(|input| usize::from(options.has_strand(input)));
        let shown = [Unchanged, if options.outer { Optional } else { Unchanged }];
        let qualifier = Some(options.name.clone());
        let spec = sweep("Nearest", Computation::Nearest(options), strands, shown, vec![number("distance")]);
        Self { qualifier, needs_order: false, ..spec }
    }

    /// The kernel reads the CIGAR, the bases, their qualities and the strand.
    pub(crate) fn pileup(quality_min: i64, within: Option<SortedIntervals>) -> Self {
        let computation = Computation::Pileup { quality_min, within };
        sweep("Pileup", computation, [4; 2], [No; 2], PILEUP_COLUMNS.map(number).into())
    }

    pub(crate) fn tile(size: i64, step: i64) -> Self {
        let spec = sweep("Tile", Computation::Tile { size, step }, [0; 2], [Cut, No], Vec::new());
        Self { needs_order: false, ..spec }
    }

    /// The kernel reads FLAG, MAPQ, and whether the mate is on another contig.
    pub(crate) fn flagstat() -> Self {
        let columns = [("name", DataType::Utf8), ("passed", DataType::Int64), ("failed", DataType::Int64)];
        Self { division: Division::Summed, ..Self::new("Flagstat", Computation::Flagstat, 3, columns) }
    }
}

/// Specifies a sweep, which reads the coordinates of each input and some `more` columns.
fn sweep(
    name: &'static str,
    computation: Computation,
    more: [usize; 2],
    shown: [Shown; 2],
    computed: Vec<(String, DataType)>,
) -> OperatorSpec {
    let interval = [("chrom".to_owned(), dictionary()), number("start"), number("end")];
    let computed = interval.into_iter().filter(|_| shown == [No; 2]).chain(computed);
    let own_columns = more.map(|more| COORDINATE_COLUMNS.len() + more);
    OperatorSpec {
        own_columns,
        shown,
        needs_order: true,
        ..OperatorSpec::new(name, computation, 0, computed)
    }
}

fn number(name: &str) -> (String, DataType) {
    (name.to_owned(), DataType::Int64)
}
