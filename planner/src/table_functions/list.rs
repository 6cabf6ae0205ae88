//! The list of all table functions.

use datafusion::{
    arrow::datatypes::DataType,
    common::{Result, plan_err},
    functions::string::expr_fn::concat_ws,
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, cast, lit, when},
};

use super::{
    Arguments, CoverMode, DepthOptions, IntervalNode, Operation, ParameterKind, Stretches, TableFunction,
    TableParameter, cohort, nearest,
    places::{column, interval, needed, placed, placed_at, strand},
    statistics, trios,
};
use crate::functions::call;

pub(super) const fn parameter(
    name: &'static str,
    kind: ParameterKind,
    default: &'static str,
) -> TableParameter {
    TableParameter { name, kind, default: Some(default) }
}

pub(super) const fn table(name: &'static str) -> TableParameter {
    TableParameter { name, kind: ParameterKind::Table, default: None }
}

const STRAND: TableParameter = parameter("strand", ParameterKind::Word(&["any", "same"]), "'any'");
const REGION: TableParameter = parameter("region", ParameterKind::Text, "NULL");
const MAPQ: TableParameter = parameter("min_mapq", ParameterKind::Number, "0");
const FLAGS: TableParameter = parameter("exclude_flags", ParameterKind::Text, "'unmap,secondary,qcfail,dup'");
const DELETIONS: TableParameter = parameter("deletions", ParameterKind::Truth, "false");
const BASE_QUALITY: TableParameter = parameter("min_baseq", ParameterKind::Number, "0");
const MATES: TableParameter = parameter("mates", ParameterKind::Word(&["twice", "once"]), "'twice'");

/// The functions of genotypes.
pub(super) const OF_GENOTYPES: [&str; 10] = [
    "case_control",
    "cohort",
    "compound_hets",
    "de_novo",
    "kinship",
    "ld",
    "mendel_errors",
    "polygenic_score",
    "sample_qc",
    "variant_qc",
];

pub(super) const FUNCTIONS: &[TableFunction] = &[
    statistics::CASE_CONTROL,
    TableFunction {
        name: "cluster",
        parameters: &[table("table"), parameter("distance", ParameterKind::Number, "0"), STRAND],
        purpose: "Assigns one cluster number to the rows that `merge` would join, for use with GROUP BY.",
        columns: "all of the table, cluster",
        example: "cluster(peaks, distance => 100)",
        plan: |arguments| {
            let by_strand = arguments.text("strand") == Some("same");
            let operation = Operation::Cluster { distance: arguments.number("distance", 0)?, by_strand };
            one_table(arguments, operation, by_strand, true)
        },
    },
    cohort::FUNCTION,
    TableFunction {
        name: "complement",
        parameters: &[table("table"), parameter("genome", ParameterKind::Table, "NULL")],
        purpose: "Returns the intervals of the table's contigs that no row covers; `genome` is a table that \
                  provides their lengths, if this one does not.",
        columns: "chrom, start, end",
        example: "complement(peaks)",
        plan: complement,
    },
    trios::COMPOUND_HETS,
    TableFunction {
        name: "contigs",
        parameters: &[table("table")],
        purpose: "Returns the contigs of a table as its headers list them, each as an interval.",
        columns: "chrom, start, end, length, md5",
        example: "contigs(reads)",
        plan: |arguments| {
            let table = arguments.table("table")?;
            arguments.contig_table(arguments.contigs(&table)?)
        },
    },
    TableFunction {
        name: "cover",
        parameters: &[
            table("table"),
            parameter("min", ParameterKind::Number, "1"),
            parameter("max", ParameterKind::Number, "NULL"),
            parameter("mode", ParameterKind::Word(&["cover", "flat", "summit", "histogram"]), "'cover'"),
        ],
        purpose: "Returns the intervals covered by at least `min` and at most `max` rows: the interval \
                  itself, the span from the first start to the last end of its rows (`flat`), its local \
                  maxima (`summit`), or each segment with its row count (`histogram`).",
        columns: "chrom, start, end, count",
        example: "cover(peaks, min => 2)",
        plan: cover,
    },
    TableFunction {
        name: "coverage",
        parameters: &[
            table("intervals"),
            table("table"),
            parameter("thresholds", ParameterKind::Numbers, "[]"),
            MAPQ,
            FLAGS,
            DELETIONS,
            MATES,
            BASE_QUALITY,
        ],
        purpose: "Returns each interval with the rows that overlap it, and the depth of its bases; each threshold adds a column with the bases of at least that depth.",
        columns: "all of the intervals, count, covered, fraction, mean_depth, min_depth, max_depth, bases_10x",
        example: "coverage(targets, reads, thresholds => [10, 20])",
        plan: coverage,
    },
    trios::DE_NOVO,
    TableFunction {
        name: "depth",
        parameters: &[
            table("table"),
            REGION,
            MAPQ,
            FLAGS,
            DELETIONS,
            MATES,
            BASE_QUALITY,
            parameter("zeros", ParameterKind::Truth, "false"),
            parameter("per_base", ParameterKind::Truth, "false"),
        ],
        purpose: "Counts the reads over each base as `samtools depth` does, or the rows of any other table; \
                  adjacent bases of equal depth form one row.",
        columns: "chrom, start, end, depth",
        example: "depth(reads, region => 'chr20', min_mapq => 20)",
        plan: depth,
    },
    TableFunction {
        name: "depth_by",
        parameters: &[
            table("table"),
            table("intervals"),
            parameter("thresholds", ParameterKind::Numbers, "[]"),
            MAPQ,
            FLAGS,
            DELETIONS,
            MATES,
            BASE_QUALITY,
        ],
        purpose: "The same as `coverage`, with the reads first.",
        columns: "as `coverage`",
        example: "depth_by(reads, contigs(reads))",
        plan: coverage,
    },
    TableFunction {
        name: "disjoin",
        parameters: &[table("table")],
        purpose: "Splits the rows at every start and end, and returns each segment once, with the number of \
                  rows that cover it.",
        columns: "chrom, start, end, count",
        example: "disjoin(peaks)",
        plan: |arguments| one_table(arguments, Operation::Disjoin, false, false),
    },
    TableFunction {
        name: "flagstat",
        parameters: &[table("table")],
        purpose: "Counts the reads by their flags, as `samtools flagstat` does; `failed` are those that did not pass the quality control.",
        columns: "name, passed, failed",
        example: "flagstat(reads)",
        plan: flagstat,
    },
    statistics::KINSHIP,
    statistics::LD,
    trios::MENDEL_ERRORS,
    TableFunction {
        name: "merge",
        parameters: &[table("table"), parameter("distance", ParameterKind::Number, "0"), STRAND],
        purpose: "Joins rows that overlap, touch, or have at most `distance` bases between them.",
        columns: "chrom, start, end, count; with `strand => 'same'` also strand",
        example: "merge(peaks, distance => 100)",
        plan: |arguments| {
            let by_strand = arguments.text("strand") == Some("same");
            let operation = Operation::Merge { distance: arguments.number("distance", 0)?, by_strand };
            one_table(arguments, operation, by_strand, false)
        },
    },
    nearest::FUNCTION,
    TableFunction {
        name: "pileup",
        parameters: &[table("table"), REGION, MAPQ, FLAGS, BASE_QUALITY],
        purpose: "Counts the bases that reads have at each position, as `samtools mpileup -x -B` shows them; an insertion counts at the base before it.",
        columns: "chrom, start, end, depth, a, c, g, t, n, deletions, insertions, forward, reverse",
        example: "pileup(reads, region => 'chr20:1000-2000')",
        plan: pileup,
    },
    statistics::POLYGENIC_SCORE,
    statistics::SAMPLE_QC,
    TableFunction {
        name: "subtract",
        parameters: &[table("table"), table("other"), STRAND],
        purpose: "Returns the parts of the rows that no row of the other table covers.",
        columns: "all of the table",
        example: "subtract(genes, exons)",
        plan: |arguments| {
            let (table, other) = (arguments.table("table")?, arguments.table("other")?);
            subtract(arguments, table, other)
        },
    },
    TableFunction {
        name: "tile",
        parameters: &[
            table("table"),
            TableParameter { name: "size", kind: ParameterKind::Number, default: None },
            parameter("step", ParameterKind::Number, "NULL"),
        ],
        purpose: "Splits each row into windows of `size` bases, which begin every `step` bases; without a \
                  step, the windows are adjacent.",
        columns: "all of the table",
        example: "tile(contigs(reads), 1000)",
        plan: |arguments| {
            let size = arguments.number("size", 1)?;
            let step = if arguments.gives("step") { arguments.number("step", 1)? } else { size };
            one_table(arguments, Operation::Tile { size, step }, false, true)
        },
    },
    statistics::VARIANT_QC,
];

/// An operation on the places of one table.
fn one_table(
    arguments: &mut Arguments,
    operation: Operation,
    by_strand: bool,
    shown: bool,
) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let strand = by_strand.then(|| strand(&table, arguments.function())).transpose()?;
    let others = strand.map(|strand| ("strand", strand)).into_iter().collect();
    IntervalNode::plan(operation, vec![placed(table, arguments.function(), others, shown)?])
}

fn subtract(arguments: &Arguments, table: LogicalPlan, other: LogicalPlan) -> Result<LogicalPlan> {
    let by_strand = arguments.text("strand") == Some("same");
    let [own, others] =
        arguments.matched_intervals((&table, interval(&table, arguments.function())?), &other)?;
    let input = |plan: LogicalPlan, interval, shown| {
        let strand = by_strand.then(|| strand(&plan, arguments.function())).transpose()?;
        placed_at(plan, interval, strand.map(|strand| ("strand", strand)).into_iter().collect(), shown)
    };
    IntervalNode::plan(
        Operation::Subtract { by_strand },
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
    one_table(arguments, Operation::Cover { min, max, mode }, false, false)
}

/// Returns the rows of a table whose depth is counted, with the columns that counting needs.
fn covering(
    arguments: &Arguments,
    table: LogicalPlan,
    interval: [Expr; 3],
) -> Result<(LogicalPlan, DepthOptions)> {
    let function = arguments.function();
    let (flag, cigar) = (column(&table, "flag"), column(&table, "cigar"));
    let mates_once = arguments.text("mates") == Some("once");
    let mut conditions: Vec<Expr> = Vec::new();
    if let Some(flag) = &flag {
        let excluded = arguments.text("exclude_flags").unwrap_or_default();
        conditions.push(call("flags_none", vec![flag.clone(), lit(excluded)])?);
    }
    if arguments.number("min_mapq", 0)? > 0 {
        let Some(mapq) = column(&table, "mapq") else {
            return plan_err!("`min_mapq` of `{function}` needs a table with a column `mapq`");
        };
        conditions.push(mapq.gt_eq(lit(arguments.number("min_mapq", 0)?)));
    }
    let mut others = Vec::new();
    others.extend(cigar.clone().map(|cigar| ("cigar", cigar)));
    let quality_min = arguments.number("min_baseq", 0)?;
    if quality_min > 0 {
        if cigar.is_none() {
            return plan_err!("`min_baseq` of `{function}` needs a table of alignments");
        }
        others.push(("qual", needed(&table, function, "qual")?));
    }
    if mates_once {
        let Some(flag) = flag else {
            return plan_err!("`mates => 'once'` of `{function}` needs a table of alignments");
        };
        let of = |name| needed(&table, function, name);
        let has_mate = call("is_paired", vec![flag.clone()])?
            .and(datafusion::logical_expr::not(call("is_mate_unmapped", vec![flag])?))
            .and(of("mate_chrom")?.eq(of("chrom")?));
        others.push(("qname", template_name(arguments, &table)?));
        others.push(("mate_start", when(has_mate, of("mate_start")?).end()?));
    }
    let options = DepthOptions {
        has_cigar: cigar.is_some(),
        deletions: arguments.is("deletions"),
        quality_min,
        mates_once,
        ..DepthOptions::default()
    };
    let rows = match conditions.into_iter().reduce(Expr::and) {
        Some(condition) => LogicalPlanBuilder::from(table).filter(condition)?.build()?,
        None => table,
    };
    Ok((placed_at(rows, interval, others, false)?, options))
}

/// Returns a name that only mates share: reads of other files or samples may have the same `qname`.
fn template_name(arguments: &Arguments, table: &LogicalPlan) -> Result<Expr> {
    let of = |name| needed(table, arguments.function(), name);
    let metadata = arguments.metadata(&of("chrom")?, table).filter(|metadata| metadata.is_complete);
    let contigs = metadata.and_then(|metadata| metadata.contigs);
    let sources = contigs.as_ref().map(|contigs| &contigs.table().sources);
    let source = column(table, "source").filter(|_| sources.is_none_or(|sources| sources.len() > 1));
    let is_merged = sources.is_none_or(|sources| sources.iter().any(|source| source.samples.len() > 1));
    let owners: Vec<Expr> = source.into_iter().chain(column(table, "sample").filter(|_| is_merged)).collect();
    let name = of("qname")?;
    if owners.is_empty() {
        return Ok(name);
    }
    let parts = owners.into_iter().chain([name.clone()]).map(|part| cast(part, DataType::Utf8));
    when(name.is_not_null(), concat_ws(lit("\t"), parts.collect())).end()
}

fn depth(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let zeros = arguments.is("zeros");
    let whole = (zeros && !arguments.gives("region")).then(|| arguments.whole_genome(&table)).transpose()?;
    let (table, region) = in_region(arguments, table)?;
    let interval = interval(&table, arguments.function())?;
    let (rows, options) = covering(arguments, table, interval)?;
    let within = region.or(whole);
    let options = DepthOptions { within, zeros, ..options };
    let depth = IntervalNode::plan(Operation::Depth(options), vec![rows])?;
    if !arguments.is("per_base") {
        return Ok(depth);
    }
    let rows = placed(depth, "depth", Vec::new(), true)?;
    IntervalNode::plan(Operation::Tile { size: 1, step: 1 }, vec![rows])
}

/// Returns the rows that overlap the region of a call, and the stretch of that region.
fn in_region(arguments: &Arguments, table: LogicalPlan) -> Result<(LogicalPlan, Option<Stretches>)> {
    let Some(region) = arguments.text("region") else { return Ok((table, None)) };
    let stretch = arguments.stretch(&table, region)?;
    let [chrom, start, end] = interval(&table, arguments.function())?;
    let overlaps = call("intersects", vec![chrom, start, end, lit(region)])?;
    Ok((LogicalPlanBuilder::from(table).filter(overlaps)?.build()?, Some(stretch)))
}

fn flagstat(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let of = |name| match column(&table, name) {
        Some(column) => Ok(column),
        None => plan_err!("`flagstat` needs a table of alignments"),
    };
    let (flag, mapq, is_elsewhere) = (of("flag")?, of("mapq")?, of("mate_chrom")?.not_eq(of("chrom")?));
    let rows = LogicalPlanBuilder::from(table).project([flag, mapq, is_elsewhere.alias("__elsewhere")])?;
    IntervalNode::plan(Operation::Flagstat, vec![rows.build()?])
}

fn pileup(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let (table, within) = in_region(arguments, table)?;
    let of = |name| match column(&table, name) {
        Some(column) => Ok(column),
        None => plan_err!("`pileup` needs a table of alignments"),
    };
    let (flag, mapq) = (of("flag")?, of("mapq")?);
    let others = vec![
        ("cigar", of("cigar")?),
        ("seq", of("seq")?),
        ("qual", of("qual")?),
        ("reverse", call("is_reverse", vec![flag.clone()])?),
    ];
    let excluded = lit(arguments.text("exclude_flags").unwrap_or_default());
    let is_counted = call("flags_none", vec![flag, excluded])?;
    let is_counted = is_counted.and(mapq.gt_eq(lit(arguments.number("min_mapq", 0)?)));
    let rows = LogicalPlanBuilder::from(table).filter(is_counted)?.build()?;
    let operation = Operation::Pileup { quality_min: arguments.number("min_baseq", 0)?, within };
    IntervalNode::plan(operation, vec![placed(rows, "pileup", others, false)?])
}

fn coverage(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (intervals, table) = (arguments.table("intervals")?, arguments.table("table")?);
    let [own, targets] =
        arguments.matched_intervals((&table, interval(&table, arguments.function())?), &intervals)?;
    let (rows, depth) = covering(arguments, table, own)?;
    let operation = Operation::Coverage { depth, thresholds: arguments.numbers("thresholds")? };
    IntervalNode::plan(operation, vec![rows, placed_at(intervals, targets, Vec::new(), true)?])
}
