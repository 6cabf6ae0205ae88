//! `read_stats`: one kernel counts in each partition, and another adds up and makes the rows of a section.

use arrow::datatypes::DataType;
use datafusion::{
    common::Result,
    functions::expr_fn::character_length,
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, cast},
};

use super::{
    Arguments, ParameterType, TableFunctionDef,
    coordinates::{integer_tag, needed},
    list::{BY, parameter, table},
    reads::{by_key, check_column},
    variants::named,
};
use crate::interval_node::{
    IntervalNode,
    computation::Computation,
    operator_spec::{Division, OperatorSpec, Shown},
    options::StatsSection,
};

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: "read_stats",
    parameters: &[
        table("table"),
        parameter(
            "section",
            ParameterType::Word(&["summary", "insert_sizes", "qualities", "gc", "report"]),
            "'summary'",
        ),
        BY,
    ],
    purpose: "Returns a section of `samtools stats`; the `report` has all of them, as the lines of a file for MultiQC.",
    columns: "name, value; `insert_sizes`: insert_size, pairs, inward, outward, other; `qualities`: mate, cycle, quality, \
              count; `gc`: mate, gc, count; `report`: line",
    example: "read_stats(reads, 'insert_sizes')",
    reads_genotypes: false,
    plan,
};

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    use DataType::{Boolean, Float64, Int64, UInt8, UInt16, Utf8};
    use StatsSection::{Gc, InsertSizes, Qualities, Report, Summary};
    let numbers = |names: &[&'static str]| Vec::from_iter(names.iter().map(|name| (*name, Int64)));
    let (section, computed) = match arguments.text("section") {
        Some("insert_sizes") => {
            (InsertSizes, numbers(&["insert_size", "pairs", "inward", "outward", "other"]))
        }
        Some("qualities") => (Qualities, numbers(&["mate", "cycle", "quality", "count"])),
        Some("gc") => (Gc, numbers(&["mate", "gc", "count"])),
        Some("report") => (Report, vec![("line", Utf8)]),
        _ => (Summary, vec![("name", Utf8), ("value", Float64)]),
    };
    let reads = arguments.table("table")?;
    let of = |name| needed(&reads, FUNCTION.name, name);
    if matches!(section, Summary | Report) {
        check_column(arguments, &reads, &["tags", "NM"], "finds no mismatches")?;
    }
    let is_elsewhere = of("mate_chrom")?.not_eq(of("chrom")?).is_not_false();
    let columns: [(_, _, &[_]); 10] = [
        (of("flag")?, UInt16, &[Summary, InsertSizes, Qualities, Gc]),
        (character_length(of("seq")?), Int64, &[Summary, InsertSizes, Qualities, Gc]),
        (of("tlen")?, Int64, &[Summary, InsertSizes]),
        (of("mate_start")? - of("start")?, Int64, &[Summary, InsertSizes]),
        (is_elsewhere, Boolean, &[Summary, InsertSizes]),
        (of("mapq")?, UInt8, &[Summary]),
        (of("cigar")?, Utf8, &[Summary]),
        (integer_tag(&reads, "NM"), Int64, &[Summary]),
        (of("qual")?, Utf8, &[Summary, Qualities]),
        (of("seq")?, Utf8, &[Gc]),
    ];
    let own_columns = columns.len();
    let columns = columns.into_iter().enumerate().map(|(index, (own, data_type, sections))| {
        let own = if section == Report || sections.contains(&section) { own } else { Expr::default() };
        cast(own, data_type).alias(format!("__own{index}"))
    });
    let key = arguments.key().map(|key| key.alias("__key"));
    let reads = LogicalPlanBuilder::from(reads).project(columns.chain(key.clone()))?.build()?;
    let counters = [("__counter", UInt8), ("__index", Int64), ("__count", Int64)];
    let counts = OperatorSpec {
        shown: [Shown::Unchanged, Shown::No],
        division: Division::ByPartition,
        tags: if matches!(section, Summary | Report) { &["NM"] } else { &[] },
        ..OperatorSpec::new("ReadCounters", Computation::ReadCounters(section), own_columns, counters.clone())
    };
    let columns = counters.iter().map(|(name, _)| *name).chain(key.map(|_| "__key")).map(named);
    let counts =
        LogicalPlanBuilder::from(IntervalNode::plan(counts, vec![reads])?).project(columns)?.build()?;
    by_key(
        arguments,
        OperatorSpec::new("ReadStats", Computation::ReadStats(section), counters.len(), computed),
        vec![counts],
    )
}
