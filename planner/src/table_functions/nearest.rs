//! `nearest`, which is joined laterally to the rows of other tables.

use datafusion::{
    common::{Result, plan_err},
    logical_expr::{LogicalPlan, LogicalPlanBuilder},
};

use super::{
    Arguments, NEAREST, ParameterType, TableFunctionDef,
    arguments::NOT_LATERAL,
    coordinates::{interval, strand, with_coordinates_at},
    list::{parameter, table},
};
use crate::interval_node::{
    IntervalNode,
    intervals::{NearestOptions, NearestTies},
    operator_spec::OperatorSpec,
};

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: NEAREST,
    parameters: &[
        table("table"),
        parameter("interval", ParameterType::Interval, "interval"),
        parameter("k", ParameterType::Number, "1"),
        parameter("max_distance", ParameterType::Number, "NULL"),
        parameter("strand", ParameterType::Word(&["any", "same"]), "'any'"),
        parameter(
            "side",
            ParameterType::Word(&["both", "before", "after", "upstream", "downstream"]),
            "'both'",
        ),
        parameter("overlapping", ParameterType::Truth, "true"),
        parameter("ties", ParameterType::Word(&["all", "first", "last"]), "'all'"),
    ],
    purpose: "Returns, for each row of the preceding tables, the nearest rows of a table and the distance \
              in bases: 0 if they overlap or touch, negative if the neighbour comes first. `upstream` and \
              `downstream` are relative to the strand of the row.",
    columns: "all of the tables before it, all of the table, distance",
    example: "peaks p CROSS JOIN LATERAL nearest(genes, p.interval, k => 3) AS n",
    reads_genotypes: false,
    plan,
};

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let table = arguments.table("table")?;
    let Some(before) = arguments.before.take() else { return plan_err!("{NOT_LATERAL}") };
    let by_strand = arguments.text("strand") == Some("same");
    let side = arguments.text("side");
    let options = NearestOptions {
        name: before.name.clone(),
        count: arguments.number("k", 1)?,
        ties: match arguments.text("ties") {
            Some("first") => NearestTies::First,
            Some("last") => NearestTies::Last,
            _ => NearestTies::All,
        },
        overlapping: arguments.is("overlapping"),
        before: !matches!(side, Some("after" | "downstream")),
        after: !matches!(side, Some("before" | "upstream")),
        turns: matches!(side, Some("upstream" | "downstream")),
        distance_max: if arguments.gives("max_distance") {
            arguments.number("max_distance", 0)?
        } else {
            i64::MAX
        },
        by_strand,
        outer: before.outer,
    };
    let has_strand = [0, 1].map(|input| options.has_strand(input));
    let strands = |plan: &LogicalPlan, input: usize| -> Result<Vec<_>> {
        let has_strand = has_strand.get(input).is_some_and(|has_strand| *has_strand);
        Ok(if has_strand { vec![("strand", strand(plan, NEAREST)?)] } else { Vec::new() })
    };
    let place = match before.interval {
        Some(place) => place,
        None => interval(&before.plan, NEAREST)?,
    };
    let strands_before = strands(&before.plan, 0)?;

    let table = LogicalPlanBuilder::from(table).alias(before.name)?.build()?;
    let [own, others] = arguments.matched_intervals((&before.plan, place), &table)?;
    let rows = with_coordinates_at(before.plan, own, strands_before, true)?;
    let strands_of_table = strands(&table, 1)?;
    let neighbours = with_coordinates_at(table, others, strands_of_table, true)?;
    IntervalNode::plan(OperatorSpec::nearest(options), vec![rows, neighbours])
}
