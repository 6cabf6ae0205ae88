//! The list of all table functions.

use datafusion::{
    common::{Result, plan_err},
    logical_expr::{LogicalPlan, LogicalPlanBuilder},
};

use super::{
    Arguments, ParameterDef, ParameterType, TableFunctionDef, annotation, calls, cohort, consensus,
    coordinates::{column, interval, strand, with_coordinates, with_coordinates_at},
    dependents::{Resize, resized},
    fragments, join, liftover, methylation, nearest, pairs, read_counts, read_stats,
    reads::{by_key, coverage, depth, pileup},
    resize, score, signal, statistics, support, trios,
};
use crate::interval_node::{IntervalNode, intervals::CoverMode, operator_spec::OperatorSpec};

pub(super) const fn parameter(
    name: &'static str,
    kind: ParameterType,
    default: &'static str,
) -> ParameterDef {
    ParameterDef { name, kind, default: Some(default) }
}

pub(super) const fn table(name: &'static str) -> ParameterDef {
    ParameterDef { name, kind: ParameterType::Table, default: None }
}

const STRAND: ParameterDef = parameter("strand", ParameterType::Word(&["any", "same"]), "'any'");
pub(super) const KARYOTYPE: ParameterDef = parameter("karyotype", ParameterType::Text, "NULL");
pub(super) const REFERENCE: ParameterDef = parameter("reference", ParameterType::Text, "NULL");
pub(super) const REGION: ParameterDef = parameter("region", ParameterType::Text, "NULL");
pub(super) const MAPQ: ParameterDef = parameter("min_mapq", ParameterType::Number, "0");
pub(super) const FLAGS: ParameterDef =
    parameter("exclude_flags", ParameterType::Flags, "'unmap,secondary,qcfail,dup'");
const DELETIONS: ParameterDef = parameter("deletions", ParameterType::Truth, "false");
const BASE_QUALITY: ParameterDef = parameter("min_baseq", ParameterType::Number, "0");
pub(super) const BY: ParameterDef = parameter("by", ParameterType::Key, "NULL");
pub(super) const DETAILS: ParameterDef = parameter("details", ParameterType::Truth, "false");
const MATES: ParameterDef = parameter("mates", ParameterType::Word(&["twice", "once"]), "'twice'");

/// Every table function, sorted by name.
#[doc(hidden)]
pub const FUNCTIONS: &[TableFunctionDef] = &[
    support::FUNCTION,
    calls::FUNCTION,
    statistics::CASE_CONTROL,
    TableFunctionDef {
        name: "cluster",
        parameters: &[table("table"), parameter("distance", ParameterType::Number, "0"), STRAND],
        purpose: "Assigns one cluster number to the rows that `merge` would join, for use with GROUP BY.",
        columns: "all of the table, cluster",
        example: "cluster(peaks, distance => 100)",
        reads_genotypes: false,
        plan: |arguments| {
            let by_strand = arguments.text("strand") == Some("same");
            let spec = OperatorSpec::cluster(arguments.number("distance", 0)?, by_strand);
            one_table(arguments, spec, by_strand, true)
        },
    },
    cohort::FUNCTION,
    TableFunctionDef {
        name: "complement",
        parameters: &[table("table"), parameter("genome", ParameterType::Table, "NULL")],
        purpose: "Returns the intervals of the table's contigs that no row covers; `genome` is a table that \
                  provides their lengths, if this one does not.",
        columns: "chrom, start, end",
        example: "complement(peaks)",
        reads_genotypes: false,
        plan: complement,
    },
    trios::COMPOUND_HETS,
    consensus::FUNCTION,
    TableFunctionDef {
        name: "contigs",
        parameters: &[table("table")],
        purpose: "Returns the contigs of a table as its headers list them, each as an interval.",
        columns: "chrom, start, end, length, md5",
        example: "contigs(reads)",
        reads_genotypes: false,
        plan: |arguments| {
            let table = arguments.table("table")?;
            arguments.contig_table(arguments.contigs(&table)?)
        },
    },
    read_counts::FUNCTION,
    TableFunctionDef {
        name: "cover",
        parameters: &[
            table("table"),
            parameter("min", ParameterType::Number, "1"),
            parameter("max", ParameterType::Number, "NULL"),
            parameter("mode", ParameterType::Word(&["cover", "flat", "summit", "histogram"]), "'cover'"),
        ],
        purpose: "Returns the intervals covered by at least `min` and at most `max` rows: the interval \
                  itself, the span from the first start to the last end of its rows (`flat`), its local \
                  maxima (`summit`), or each segment with its row count (`histogram`).",
        columns: "chrom, start, end, count",
        example: "cover(peaks, min => 2)",
        reads_genotypes: false,
        plan: cover,
    },
    TableFunctionDef {
        name: "coverage",
        parameters: &[
            table("intervals"),
            table("table"),
            parameter("thresholds", ParameterType::Numbers, "[]"),
            MAPQ,
            FLAGS,
            DELETIONS,
            MATES,
            BASE_QUALITY,
            BY,
        ],
        purpose: "Returns each interval with the rows that overlap it, and the depth of its bases; each threshold adds a column with the bases of at least that depth.",
        columns: "all of the intervals, count, covered, fraction, mean_depth, min_depth, max_depth, bases_10x",
        example: "coverage(targets, reads, thresholds => [10, 20])",
        reads_genotypes: false,
        plan: coverage,
    },
    trios::DE_NOVO,
    TableFunctionDef {
        name: "depth",
        parameters: &[
            table("table"),
            REGION,
            MAPQ,
            FLAGS,
            DELETIONS,
            MATES,
            BASE_QUALITY,
            parameter("zeros", ParameterType::Truth, "false"),
            parameter("per_base", ParameterType::Truth, "false"),
            BY,
        ],
        purpose: "Counts the reads over each base as `samtools depth` does, or the rows of any other table; \
                  adjacent bases of equal depth form one row.",
        columns: "chrom, start, end, depth",
        example: "depth(reads, region => 'chr20', min_mapq => 20)",
        reads_genotypes: false,
        plan: depth,
    },
    TableFunctionDef {
        name: "depth_by",
        parameters: &[
            table("table"),
            table("intervals"),
            parameter("thresholds", ParameterType::Numbers, "[]"),
            MAPQ,
            FLAGS,
            DELETIONS,
            MATES,
            BASE_QUALITY,
            BY,
        ],
        purpose: "The same as `coverage`, with the reads first.",
        columns: "as `coverage`",
        example: "depth_by(reads, contigs(reads))",
        reads_genotypes: false,
        plan: coverage,
    },
    TableFunctionDef {
        name: "disjoin",
        parameters: &[table("table")],
        purpose: "Splits the rows at every start and end, and returns each segment once, with the number of \
                  rows that cover it.",
        columns: "chrom, start, end, count",
        example: "disjoin(peaks)",
        reads_genotypes: false,
        plan: |arguments| one_table(arguments, OperatorSpec::disjoin(), false, false),
    },
    TableFunctionDef {
        name: "flagstat",
        parameters: &[table("table"), BY],
        purpose: "Counts the reads by their flags, as `samtools flagstat` does; `failed` are those that did not pass the quality control.",
        columns: "name, passed, failed",
        example: "flagstat(reads)",
        reads_genotypes: false,
        plan: flagstat,
    },
    resize::FLANK,
    fragments::FUNCTION,
    join::FUNCTION,
    statistics::KINSHIP,
    statistics::LD,
    liftover::FUNCTION,
    trios::MENDEL_ERRORS,
    TableFunctionDef {
        name: "merge",
        parameters: &[table("table"), parameter("distance", ParameterType::Number, "0"), STRAND, BY],
        purpose: "Joins rows that overlap, touch, or have at most `distance` bases between them.",
        columns: "chrom, start, end, count; with `strand => 'same'` also strand",
        example: "merge(peaks, distance => 100)",
        reads_genotypes: false,
        plan: |arguments| {
            let by_strand = arguments.text("strand") == Some("same");
            let spec = OperatorSpec::merge(arguments.number("distance", 0)?, by_strand);
            one_table(arguments, spec, by_strand, false)
        },
    },
    methylation::FUNCTION,
    nearest::FUNCTION,
    TableFunctionDef {
        name: "pileup",
        parameters: &[table("table"), REGION, MAPQ, FLAGS, BASE_QUALITY],
        purpose: "Counts the bases that reads have at each position, as `samtools mpileup -A -B -x -Q0` shows them; `depth` leaves \
                  out deletions, and an insertion counts at the base before it.",
        columns: "chrom, start, end, depth, a, c, g, t, n, deletions, insertions, forward, reverse",
        example: "pileup(reads, region => 'chr20:1000-2000')",
        reads_genotypes: false,
        plan: pileup,
    },
    score::FUNCTION,
    pairs::FUNCTION,
    read_stats::FUNCTION,
    statistics::SAMPLE_QC,
    signal::FUNCTION,
    resize::SLOP,
    TableFunctionDef {
        name: "subtract",
        parameters: &[table("table"), table("other"), STRAND],
        purpose: "Returns the parts of the rows that no row of the other table covers.",
        columns: "all of the table",
        example: "subtract(genes, exons)",
        reads_genotypes: false,
        plan: |arguments| {
            let (table, other) = (arguments.table("table")?, arguments.table("other")?);
            resized(table, ("subtract", Resize::Cut), |table| subtract(arguments, table, other))
        },
    },
    TableFunctionDef {
        name: "tile",
        parameters: &[
            table("table"),
            ParameterDef { name: "size", kind: ParameterType::Number, default: None },
            parameter("step", ParameterType::Number, "NULL"),
        ],
        purpose: "Splits each row into windows of `size` bases, which begin every `step` bases; without a \
                  step, the windows are adjacent.",
        columns: "all of the table",
        example: "tile(contigs(reads), 1000)",
        reads_genotypes: false,
        plan: |arguments| {
            let size = arguments.number("size", 1)?;
            let step = if arguments.gives("step") { arguments.number("step", 1)? } else { size };
            resized(arguments.table("table")?, ("tile", Resize::Cut), |table| {
                IntervalNode::plan(
                    OperatorSpec::tile(size, step),
                    vec![with_coordinates(table, "tile", Vec::new(), true)?],
                )
            })
        },
    },
    annotation::TRANSCRIPTS,
    statistics::VARIANT_QC,
];

/// An operation on the coordinates of one table.
fn one_table(
    arguments: &mut Arguments,
    spec: OperatorSpec,
    by_strand: bool,
    shown: bool,
) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let strand = by_strand.then(|| strand(&table, arguments.function())).transpose()?;
    let others = [("strand", strand), ("key", arguments.key())].into_iter();
    let others = others.filter_map(|(name, column)| Some((name, column?))).collect();
    by_key(arguments, spec, vec![with_coordinates(table, arguments.function(), others, shown)?])
}

fn subtract(arguments: &Arguments, table: LogicalPlan, other: LogicalPlan) -> Result<LogicalPlan> {
    let by_strand = arguments.text("strand") == Some("same");
    let [own, others] =
        arguments.matched_intervals((&table, interval(&table, arguments.function())?), &other)?;
    let input = |plan: LogicalPlan, interval, shown| {
        let strand = by_strand.then(|| strand(&plan, arguments.function())).transpose()?;
        with_coordinates_at(
            plan,
            interval,
            strand.map(|strand| ("strand", strand)).into_iter().collect(),
            shown,
        )
    };
    IntervalNode::plan(
        OperatorSpec::subtract(by_strand),
        vec![input(table, own, true)?, input(other, others, false)?],
    )
}

fn complement(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let genome = if arguments.gives("genome") { &arguments.table("genome")? } else { &table };
    let contigs = arguments.contigs(genome)?;
    if let Some(contig) = contigs.listed_contigs().find(|contig| contig.length.is_none()) {
        return plan_err!(
            "the length of contig `{}` is not known; `genome => …` names a table that has it",
            contig.name
        );
    }
    let whole = LogicalPlanBuilder::from(arguments.contig_table(contigs)?);
    let whole = whole.project(["chrom", "start", "end"].map(datafusion::logical_expr::col))?.build()?;
    subtract(arguments, whole, table)
}

fn cover(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let mode = match arguments.text("mode") {
        Some("flat") => CoverMode::Flat,
        Some("summit") => CoverMode::Summit,
        Some("histogram") => CoverMode::Histogram,
        _ => CoverMode::Cover,
    };
    let min = arguments.number("min", 1)?;
    let max = if arguments.gives("max") { arguments.number("max", min)? } else { i64::MAX };
    one_table(arguments, OperatorSpec::cover(min, max, mode), false, false)
}

fn flagstat(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let of = |name| match column(&table, name) {
        Some(column) => Ok(column),
        None => plan_err!("`flagstat` needs a table of alignments"),
    };
    let (flag, mapq, is_elsewhere) = (of("flag")?, of("mapq")?, of("mate_chrom")?.not_eq(of("chrom")?));
    let key = arguments.key().map(|key| key.alias("__key"));
    let columns = [flag, mapq, is_elsewhere.alias("__elsewhere")].into_iter().chain(key);
    let rows = LogicalPlanBuilder::from(table).project(columns)?;
    by_key(arguments, OperatorSpec::flagstat(), vec![rows.build()?])
}
