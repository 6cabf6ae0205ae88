//! `slop` and `flank`: intervals with their surroundings, and the surroundings alone.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{AsArray as _, Int64Array},
    datatypes::DataType,
};
use datafusion::{
    common::{Result, exec_err, tree_node::Transformed, utils::take_function_args},
    functions_nested::expr_fn::make_array,
    logical_expr::{
        ColumnarValue, Expr, LogicalPlan, LogicalPlanBuilder, Volatility, cast, col, create_udf, lit, when,
    },
};
use genomdb_genome::alias_key;

use super::{
    Arguments, ParameterDef, ParameterType, TableFunctionDef,
    coordinates::{interval, replaced, strand},
    dependents::{Resize, resized},
    list::{parameter, table},
};
use crate::{bind::joined_alleles::carry, functions::internal::Internal, traversal::Traversal as _};

const PARAMETERS: &[ParameterDef] = &[
    table("table"),
    parameter("bases", ParameterType::Number, "0"),
    parameter("left", ParameterType::Number, "NULL"),
    parameter("right", ParameterType::Number, "NULL"),
    parameter("stranded", ParameterType::Truth, "false"),
    parameter("genome", ParameterType::Table, "NULL"),
];

pub(super) const SLOP: TableFunctionDef = TableFunctionDef {
    name: "slop",
    parameters: PARAMETERS,
    purpose: "Widens each row by `bases` on both sides, or by `left` and `right`; with `stranded`, `left` is upstream. \
              A row ends with its contig, if the table or `genome` has the length.",
    columns: "all of the table, but `cigar`",
    example: "slop(peaks, 100)",
    reads_genotypes: false,
    plan: |arguments| {
        resized(arguments.table("table")?, ("slop", Resize::Extend), |table| {
            let [outer_start, _, _, outer_end] = bounds(arguments, &table)?;
            let columns = replaced(&table, &[("start", outer_start), ("end", outer_end)]);
            LogicalPlanBuilder::from(table).project(columns)?.build()
        })
    },
};

pub(super) const FLANK: TableFunctionDef = TableFunctionDef {
    name: "flank",
    parameters: PARAMETERS,
    purpose: "Returns the two intervals that `slop` would add to each row, unless they are empty. With `stranded`, a row without a strand counts as `+`.",
    columns: "all of the table, but `cigar`",
    example: "flank(peaks, left => 2000)",
    reads_genotypes: false,
    plan: |arguments| {
        const IS_LEFT: &str = "__is_left";
        resized(arguments.table("table")?, ("flank", Resize::Extend), |table| {
            let [outer_start, start, end, outer_end] = bounds(arguments, &table)?;
            let (from, to) = (
                when(col(IS_LEFT), outer_start).otherwise(end)?,
                when(col(IS_LEFT), start).otherwise(outer_end)?,
            );
            let columns = replaced(&table, &[("start", from.clone()), ("end", to.clone())]);
            let sides = replaced(&table, &[])
                .into_iter()
                .chain([make_array(vec![lit(true), lit(false)]).alias(IS_LEFT)]);
            let sides = LogicalPlanBuilder::from(table).project(sides)?.unnest_column(IS_LEFT)?;
            sides.filter(from.lt(to))?.project(columns)?.build()
        })
    },
};

/// Returns for each row the widened start, its own start and end, and the widened end.
fn bounds(arguments: &mut Arguments, table: &LogicalPlan) -> Result<[Expr; 4]> {
    let [chrom, start, end] = interval(table, arguments.function())?;
    let [start, end] = [start, end].map(|position| cast(position, DataType::Int64));
    let bases = |side| arguments.number(if arguments.gives(side) { side } else { "bases" }, 0).map(lit);
    let (mut left, mut right) = (bases("left")?, bases("right")?);
    if arguments.is("stranded") {
        let is_reverse = strand(table, arguments.function())?.eq(lit("-"));
        (left, right) = (
            when(is_reverse.clone(), right.clone()).otherwise(left.clone())?,
            when(is_reverse, left).otherwise(right)?,
        );
    }
    let (first, last, length) = (start.clone() - left, end.clone() + right, length(arguments, table, chrom)?);
    // A row that reaches beyond its contig, as one across the origin does, is not cut.
    let limit = when(end.clone().lt_eq(length.clone()), length).end()?;
    Ok([within_contig(first, lit(i64::MAX)), start, end, within_contig(last, limit)])
}

const WITHIN_CONTIG: &str = "within_contig";

/// Returns a position that is at least 0, and at most a `limit` unless that is NULL.
fn within_contig(position: Expr, limit: Expr) -> Expr {
    let function = Internal::new(WITHIN_CONTIG, |batch| {
        let (positions, limits) = (batch.integers(0)?, batch.integers(1)?);
        let within = positions
            .iter()
            .zip(&limits)
            .map(|(own, limit)| Some(own?.min(limit.unwrap_or(i64::MAX)).max(0)));
        Ok(Arc::new(within.collect::<Int64Array>()))
    });
    function.returning(DataType::Int64).with_key(()).call([position, limit])
}

/// Returns a plan with one more column, if `slop` or `flank` has cut a column of positions at the ends of contigs: the
/// positions before that cut, under the name `uncut`.
pub(super) fn with_uncut(rows: &LogicalPlan, name: &str, uncut: &str) -> Result<Option<LogicalPlan>> {
    let values = |node: &LogicalPlan, index: usize| {
        let LogicalPlan::Projection(projection) = node else { return None };
        let own = projection.expr.get(index)?.clone().unalias().rewrite_up(|part| match part {
            Expr::ScalarFunction(mut call) if call.name() == WITHIN_CONTIG => {
                Ok(Transformed::yes(call.args.swap_remove(0)))
            }
            part => Ok(Transformed::no(part)),
        });
        own.ok().filter(|own| own.transformed).map(|own| vec![own.data])
    };
    let index = rows.schema().index_of_column_by_name(None, name);
    index.map_or(Ok(None), |index| carry(rows, index, &[uncut.to_owned()], &values))
}

/// Returns the length of a row's contig. If it is not known, that is NULL, or an error if the call has a `genome`.
fn length(arguments: &mut Arguments, table: &LogicalPlan, chrom: Expr) -> Result<Expr> {
    let is_needed = arguments.gives("genome");
    let genome = is_needed.then(|| arguments.table("genome")).transpose()?;
    let contigs = match genome {
        Some(genome) => Some(arguments.contigs(&genome)?),
        None => arguments.contigs(table).ok(),
    };
    let listed = contigs.iter().flat_map(|contigs| contigs.listed_contigs());
    let exact: HashMap<String, i64> = listed
        .filter_map(|contig| Some((contig.name.to_string(), i64::try_from(contig.length?).ok()?)))
        .collect();
    let aliases: HashMap<String, i64> =
        exact.iter().map(|(name, length)| (alias_key(name).to_owned(), *length)).collect();
    let lengths = move |values: &[ColumnarValue]| {
        let [names] = take_function_args("contig_length", ColumnarValue::values_to_arrays(values)?)?;
        let lengths = names.as_string::<i32>().iter().map(|name| {
            let Some(name) = name else { return Ok(None) };
            match exact.get(name).or_else(|| aliases.get(alias_key(name))) {
                None if is_needed => exec_err!("the genome has no length of contig '{name}'"),
                length => Ok(length.copied()),
            }
        });
        Ok(ColumnarValue::Array(Arc::new(lengths.collect::<Result<Int64Array>>()?)))
    };
    let function = create_udf(
        "contig_length",
        vec![DataType::Utf8],
        DataType::Int64,
        Volatility::Immutable,
        Arc::new(lengths),
    );
    Ok(function.call(vec![cast(chrom, DataType::Utf8)]))
}
