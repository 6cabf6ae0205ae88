//! `count_reads`: a kernel counts in each partition, and aggregates join the mates that it could not, and add up.

use std::sync::Arc;

use arrow::{array::StringArray, datatypes::DataType};
use datafusion::{
    common::{Result, plan_err},
    functions_aggregate::expr_fn::{count_distinct, max, min, sum},
    logical_expr::{Expr, JoinType, LogicalPlan, LogicalPlanBuilder, cast, lit, when},
};
use genomdb_genome::feature::FeatureFormat;

use super::{
    Arguments, ParameterType, TableFunctionDef,
    annotation::{self, FEATURE_COLUMNS},
    assignment::{Assignment, Mate, Status},
    barcodes::without_dash,
    coordinates::{column, coordinate_columns, integer_tag, interval, needed, optional, strand},
    list::{BY, DETAILS, MAPQ, parameter, table},
    reads::{
        are_alignments, check_column, cigar, have_format, key_name, known_samples, template_name,
        warn_of_order,
    },
    variants::named,
};
use crate::{
    functions::internal::Internal,
    interval_node::{
        IntervalNode,
        computation::Computation,
        intervals::COORDINATE_COLUMNS,
        operator_spec::{Division, OperatorSpec, Shown},
        options::CountOptions,
    },
};

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: "count_reads",
    parameters: &[
        parameter("features", ParameterType::Table, "NULL"),
        table("table"),
        parameter("type", ParameterType::Text, "'exon'"),
        parameter("attribute", ParameterType::Text, "'gene_id'"),
        parameter("strand", ParameterType::Word(&["any", "same", "opposite"]), "'any'"),
        parameter("pairs", ParameterType::Truth, "false"),
        parameter("multi_mapping", ParameterType::Word(&["none", "primary", "all"]), "'none'"),
        MAPQ,
        parameter("gene", ParameterType::Key, "NULL"),
        parameter("umi", ParameterType::Key, "NULL"),
        parameter("zeros", ParameterType::Truth, "true"),
        parameter("summary", ParameterType::Truth, "false"),
        BY,
        DETAILS,
    ],
    purpose: "Counts the reads, pairs or molecules of each gene, as featureCounts does; `summary` counts the assigned \
              reads, and the others by their reason.",
    columns: "gene, count; with `details` also gene_name, length; with `summary`: status, count",
    example: "count_reads(peaks, reads)",
    reads_genotypes: false,
    plan,
};

/// The columns of the kernel: `__pair` and `__mate` describe a read whose mate it has not seen.
const GENE: &str = "__gene";
const STATUS: &str = "__status";
const COUNT: &str = "__count";
const PAIR: &str = "__pair";
const MATE: &str = "__mate";
/// The arguments that are columns of the reads.
const KEY: &str = "__key";
const UMI: &str = "__umi";
const GIVEN_GENE: &str = "__given_gene";
/// The columns that `details` adds.
const DETAILED_COLUMNS: [&str; 2] = ["gene_name", "length"];

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let (gene, umi) = (arguments.column("gene"), arguments.column("umi"));
    if gene.is_some() == arguments.gives("features") {
        return plan_err!(
            "`count_reads` needs either features or the gene of each read: count_reads(genes, reads), or \
             count_reads(table => reads, gene => tags.GX)"
        );
    }
    let of_features =
        ["type", "attribute", "strand", "pairs", "details"].into_iter().find(|name| arguments.gives(name));
    if let Some(name) = of_features.filter(|_| gene.is_some()) {
        return plan_err!("`{name}` of `count_reads` needs features instead of `gene`");
    }
    let (has_gene, has_umi, is_summary) = (gene.is_some(), umi.is_some(), arguments.is("summary"));
    let options = options(arguments, !has_umi && !is_summary)?;
    let reads = arguments.table("table")?;
    let [umi, gene] = [umi, gene.map(|gene| cast(gene, DataType::Utf8))]
        .map(|own| Some(without_dash(own?, reads.schema())));
    let keys = [(KEY, arguments.key()), (UMI, umi), (GIVEN_GENE, gene)];
    let keys = Vec::from_iter(keys.into_iter().filter_map(|(name, key)| Some((name, key?))));
    let (own, features) = features(arguments, &reads, &options)?;
    let mut rows = counted(arguments, (reads, own), features.clone(), (&options, &keys))?;
    if options.pairs {
        rows = with_mates(rows, Vec::from_iter(keys.iter().map(|(name, _)| named(name))))?;
    }

    let is_assigned = || named(STATUS).eq(lit(Status::Assigned.name()));
    let mut reasons = Vec::new();
    if has_gene {
        reasons.push((named(GIVEN_GENE).is_null(), Status::NoFeatures));
        reasons.push((named(GIVEN_GENE).like(lit("%;%")), Status::Ambiguity));
    }
    let barcodes = keys.iter().filter(|(name, _)| has_umi && *name != GIVEN_GENE);
    reasons.extend(barcodes.map(|(name, _)| (named(name).is_null(), Status::NoBarcode)));
    let status = reasons.into_iter().rev().try_fold(named(STATUS), |others, (holds, status)| {
        when(is_assigned().and(holds), lit(status.name())).otherwise(others)
    })?;
    let (group, name) = match is_summary {
        true => (status, "status"),
        false => {
            rows = rows.filter(status.eq(lit(Status::Assigned.name())))?;
            (named(if has_gene { GIVEN_GENE } else { GENE }), "gene")
        }
    };
    let details = features.filter(|_| arguments.is("details"));
    if details.is_some() && is_summary {
        return plan_err!("a summary of `count_reads` has no genes, and so no `details`");
    }
    let key = key_name(
        arguments,
        &[&[name, "count"][..], if details.is_some() { &DETAILED_COLUMNS } else { &[] }].concat(),
    )?;
    let groups = key.iter().map(|key| named(KEY).alias(key)).chain([group.alias(name)]);
    let total = if has_umi && !is_summary { count_distinct(named(UMI)) } else { sum(named(COUNT)) };
    let order = key.iter().map(String::as_str).chain([name]).map(|name| named(name).sort(true, false));
    let counts = rows.aggregate(groups, [total.alias("count")])?;
    match details {
        Some(features) => with_details(counts, features, options)?.sort(order)?.build(),
        None => counts.sort(order)?.build(),
    }
}

/// Adds the name and the exonic length of each gene to its counts.
fn with_details(
    counts: LogicalPlanBuilder,
    features: LogicalPlan,
    options: CountOptions,
) -> Result<LogicalPlanBuilder> {
    let [name, length] = DETAILED_COLUMNS;
    let columns = [(GENE, DataType::Utf8), (name, DataType::Utf8), (length, DataType::Int64)];
    let own_columns = COORDINATE_COLUMNS.len() + FEATURE_COLUMNS;
    let spec = OperatorSpec::new("GeneDetails", Computation::GeneDetails(options), own_columns, columns);
    let shown = counts.schema().columns().into_iter().map(Expr::Column).chain(DETAILED_COLUMNS.map(named));
    counts
        .join_on(IntervalNode::plan(spec, vec![features])?, JoinType::Inner, [named("gene").eq(named(GENE))])?
        .project(shown)
}

/// Returns the interval of each read, and the rows of the features if the call has any.
fn features(
    arguments: &mut Arguments,
    reads: &LogicalPlan,
    options: &CountOptions,
) -> Result<([Expr; 3], Option<LogicalPlan>)> {
    let function = arguments.function();
    let own = interval(reads, function)?;
    if !arguments.gives("features") {
        return Ok((own, None));
    }
    let table = arguments.table("features")?;
    let is_annotation =
        |rows| have_format(arguments, rows, FeatureFormat::is_gff) || column(rows, "exons").is_some();
    if are_alignments(arguments, &table) && !are_alignments(arguments, reads)
        || is_annotation(reads) && !is_annotation(&table)
    {
        warn_of_order(arguments, "the features first, and then the reads")?;
    }
    check_column(arguments, reads, &["cigar"], "takes their introns for aligned bases")?;
    if options.is_same_strand.is_some() {
        strand(&table, function)?;
    }
    let [of_reads, of_features] = arguments.matched_intervals((reads, own), &table)?;
    Ok((of_reads, Some(annotation::rows(table, of_features, None)?)))
}

/// Returns NH. For cells, it is 1 if Cell Ranger has rescued the read: only one of its alignments is in a gene.
fn alignments(reads: &LogicalPlan, are_cells: bool) -> Result<Expr> {
    let [count, marks, moved] = ["NH", "xf", "mm"].map(|key| integer_tag(reads, key));
    let is_rescued = (marks & lit(1_i64)).eq(lit(1_i64)).or(moved.eq(lit(1_i64)));
    if are_cells { when(is_rescued, lit(1_i64)).otherwise(count) } else { Ok(count) }
}

fn options(arguments: &Arguments, may_have_zeros: bool) -> Result<CountOptions> {
    let text = |name| arguments.text(name).unwrap_or_default();
    Ok(CountOptions {
        feature_type: text("type").to_owned(),
        attribute: text("attribute").to_owned(),
        is_same_strand: (text("strand") != "any").then(|| text("strand") == "same"),
        pairs: arguments.is("pairs"),
        multi_mapping: text("multi_mapping") != "none",
        primary_only: text("multi_mapping") == "primary",
        mapq_min: arguments.number("min_mapq", 0)?,
        zeros: may_have_zeros && arguments.is("zeros"),
    })
}

/// Returns the rows of the kernel, which counts for each value of some `keys`.
fn counted(
    arguments: &Arguments,
    (reads, own): (LogicalPlan, [Expr; 3]),
    features: Option<LogicalPlan>,
    (options, keys): (&CountOptions, &[(&str, Expr)]),
) -> Result<LogicalPlanBuilder> {
    let (function, are_cells) = (arguments.function(), keys.iter().any(|(name, _)| *name != KEY));
    check_column(arguments, &reads, &["flag"], "also counts unmapped reads that have a position")?;
    if !options.multi_mapping {
        check_column(
            arguments,
            &reads,
            &["tags", "NH"],
            "also counts those of reads with several alignments",
        )?;
    }
    let samples = known_samples(arguments, &reads)?.filter(|_| options.zeros && keys.len() == 1);
    let flag = match (column(&reads, "flag"), options.is_same_strand) {
        (Some(flag), _) => flag,
        (None, Some(_)) => when(strand(&reads, function)?.eq(lit("-")), lit(16)).otherwise(lit(0))?,
        (None, None) => lit(0),
    };
    let mapq = if options.mapq_min > 0 { needed(&reads, function, "mapq")? } else { lit(0) };
    let mut columns = vec![
        cast(flag, DataType::UInt16),
        cast(mapq, DataType::Int64),
        cast(cigar(arguments, &reads, false)?.unwrap_or_default(), DataType::Utf8),
        alignments(&reads, are_cells)?,
    ];
    if options.pairs {
        needed(&reads, function, "mate_start")?;
        columns.extend([cast(template_name(arguments, &reads)?, DataType::Utf8), integer_tag(&reads, "HI")]);
        columns.push(optional(&reads, "mate_start", DataType::Int64));
    }
    let own_columns = [COORDINATE_COLUMNS.len() + columns.len(), COORDINATE_COLUMNS.len() + FEATURE_COLUMNS];
    let columns = columns.into_iter().enumerate().map(|(index, own)| own.alias(format!("__own{index}")));
    let columns = coordinate_columns(&reads, own)?.into_iter().chain(columns);
    let columns = columns.chain(keys.iter().map(|(name, key)| key.clone().alias(*name)));
    let reads = LogicalPlanBuilder::from(reads).project(columns)?.build()?;
    use DataType::{Binary, Int64, Utf8};
    let computed = [(GENE, Utf8), (STATUS, Utf8), (COUNT, Int64), (PAIR, Binary), (MATE, Utf8)];
    let spec = OperatorSpec {
        own_columns,
        shown: [Shown::Unchanged, Shown::No],
        division: Division::ByPartition,
        tags: match (are_cells, options.pairs) {
            (true, _) => &["NH", "HI", "xf", "mm"],
            (_, true) => &["NH", "HI"],
            _ => &["NH"],
        },
        keys: samples.map(|samples| samples.names),
        ..OperatorSpec::new("CountReads", Computation::CountReads(options.clone()), 0, computed)
    };
    IntervalNode::plan(spec, std::iter::once(reads).chain(features).collect()).map(LogicalPlanBuilder::from)
}

/// Assigns the pairs whose mates were in different partitions, or of which one is missing.
fn with_mates(rows: LogicalPlanBuilder, keys: Vec<Expr>) -> Result<LogicalPlanBuilder> {
    let groups = keys.iter().cloned().chain([GENE, STATUS, PAIR].map(named));
    let values =
        [sum(named(COUNT)).alias(COUNT), min(named(MATE)).alias("__first"), max(named(MATE)).alias("__last")];
    let is_open = || named(PAIR).is_not_null();
    let part = |name: &'static str, of: fn(Assignment<&str>) -> Option<&str>| {
        let assign = Internal::new(name, move |batch| {
            let (firsts, lasts) = (batch.strings(0)?, batch.strings(1)?);
            let parts = firsts.iter().zip(&lasts).map(|(first, last)| {
                let other = last.filter(|_| last != first).and_then(Mate::parse);
                of(Mate::parse(first?)?.assign(other.as_ref()))
            });
            Ok(Arc::new(parts.collect::<StringArray>()))
        });
        assign.returning(DataType::Utf8).call(["__first", "__last"].map(named))
    };
    let gene = when(is_open(), part("gene_of_pair", |assigned| assigned.ok())).otherwise(named(GENE))?;
    let status = part("status_of_pair", |assigned| Some(assigned.err().unwrap_or(Status::Assigned).name()));
    let status = when(is_open(), status).otherwise(named(STATUS))?;
    let count = when(is_open(), (named(COUNT) + lit(1_i64)) / lit(2_i64)).otherwise(named(COUNT))?;
    let columns = keys.iter().cloned().chain([gene.alias(GENE), status.alias(STATUS), count.alias(COUNT)]);
    rows.aggregate(groups, values)?.project(columns)
}
