//! The coordinates of each row of a table, as columns that come first.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Column, Result, plan_err},
    functions::core::expr_fn::get_field,
    functions_window::expr_fn::row_number,
    logical_expr::{Expr, ExprSchemable, LogicalPlan, LogicalPlanBuilder, SortExpr, case, cast, lit, when},
};
use genomdb_genome::schema::alignment::dictionary;

use crate::{contigs::matching::expect_names, functions, interval_node::intervals::COORDINATE_COLUMNS};

/// Returns a column of a plan by its name, if it has one of that name.
pub(super) fn column(plan: &LogicalPlan, name: &str) -> Option<Expr> {
    let (qualifier, field) = plan.schema().qualified_field_with_unqualified_name(name).ok()?;
    Some(Expr::Column(Column::new(qualifier.cloned(), field.name())))
}

/// Returns a column in a type; NULL if the plan lacks it.
pub(super) fn optional(plan: &LogicalPlan, name: &str, data_type: DataType) -> Expr {
    cast(column(plan, name).unwrap_or_default(), data_type)
}

/// Returns the integers of a tag; NULL if the plan has none. The operator must list it in [`OperatorSpec::tags`].
///
/// [`OperatorSpec::tags`]: crate::interval_node::operator_spec::OperatorSpec::tags
pub(super) fn integer_tag(plan: &LogicalPlan, key: &str) -> Expr {
    let tag = column(plan, "tags").and_then(|tags| {
        let DataType::Struct(fields) = tags.get_type(plan.schema()).ok()? else { return None };
        let is_view = |name: &str| name.split(':').next() == Some(key);
        let field = fields.iter().find(|field| is_view(field.name()) && field.data_type().is_integer())?;
        Some(get_field(tags, field.name().as_str()))
    });
    cast(tag.or_else(|| column(plan, key)).unwrap_or_default(), DataType::Int64)
}

/// Returns a column that a function cannot do without.
pub(super) fn needed(plan: &LogicalPlan, function: &str, name: &str) -> Result<Expr> {
    match column(plan, name) {
        Some(column) => Ok(column),
        None if !["chrom", "start", "end"].contains(&name) => {
            plan_err!("`{function}` needs a table with the column `{name}`")
        }
        None => plan_err!(
            "`{function}` needs a table with the columns chrom, start and end; this one has no `{name}`"
        ),
    }
}

/// Puts the coordinate columns before the `others` and, if they are `shown`, those of the table itself. Rows without
/// coordinates are left out unless they are shown.
pub(super) fn with_coordinates(
    plan: LogicalPlan,
    function: &str,
    others: Vec<(&str, Expr)>,
    shown: bool,
) -> Result<LogicalPlan> {
    let place = interval(&plan, function)?;
    with_coordinates_at(plan, place, others, shown)
}

/// Returns the columns `chrom`, `start` and `end` of a plan.
pub(super) fn interval(plan: &LogicalPlan, function: &str) -> Result<[Expr; 3]> {
    let of = |name| needed(plan, function, name);
    let chrom = of("chrom")?;
    expect_names(&chrom.get_type(plan.schema())?)?;
    Ok([chrom, of("start")?, of("end")?])
}

/// The same as [`with_coordinates`] for rows whose intervals are in other columns.
pub(super) fn with_coordinates_at(
    plan: LogicalPlan,
    [chrom, start, end]: [Expr; 3],
    others: Vec<(&str, Expr)>,
    shown: bool,
) -> Result<LogicalPlan> {
    let table_columns: Vec<Expr> = plan.schema().columns().into_iter().map(Expr::Column).collect();
    let place = coordinate_columns(&plan, [chrom.clone(), start.clone(), end.clone()])?;
    let others = others.into_iter().map(|(name, expr)| expr.alias(format!("__{name}")));
    let shown_columns = if shown { table_columns } else { Vec::new() };
    let mut builder = LogicalPlanBuilder::from(plan);
    if !shown {
        builder = builder.filter(chrom.is_not_null().and(start.is_not_null()).and(end.is_not_null()))?;
    }
    builder.project(place.into_iter().chain(others).chain(shown_columns))?.build()
}

/// Returns the [`COORDINATE_COLUMNS`] of an interval.
pub(super) fn coordinate_columns(plan: &LogicalPlan, [chrom, start, end]: [Expr; 3]) -> Result<[Expr; 4]> {
    let name = match chrom.get_type(plan.schema())? {
        known if known == dictionary() => chrom.clone(),
        DataType::Utf8 => cast(chrom.clone(), dictionary()),
        _ => cast(cast(chrom.clone(), DataType::Utf8), dictionary()),
    };
    let [order_name, chrom_name, start_name, end_name] = COORDINATE_COLUMNS;
    Ok([
        functions::contig_rank(chrom).alias(order_name),
        name.alias(chrom_name),
        cast(start, DataType::Int64).alias(start_name),
        cast(end, DataType::Int64).alias(end_name),
    ])
}

/// Returns the sort keys of a file with an index, if the rows have coordinates.
#[doc(hidden)]
pub fn coordinate_order(plan: &LogicalPlan) -> Option<Vec<SortExpr>> {
    let [chrom, start, end] = interval(plan, "").ok()?;
    Some([functions::contig_rank(chrom.clone()), chrom, start, end].map(|key| key.sort(true, false)).into())
}

/// The column that [`numbered`] adds.
pub(super) const ROW_NUMBER: &str = "__row";

/// Numbers the rows in their order, which a sort by coordinates does not keep within a position.
pub(super) fn numbered(plan: LogicalPlan) -> Result<LogicalPlan> {
    LogicalPlanBuilder::from(plan).window([row_number().alias(ROW_NUMBER)])?.build()
}

/// Returns the strand of each row: of the column `strand`, or of the flags of a read.
pub(super) fn strand(plan: &LogicalPlan, function: &str) -> Result<Expr> {
    match (column(plan, "strand"), column(plan, "flag")) {
        // Ensembl writes strands as 1 and -1.
        (Some(strand), _) if strand.get_type(plan.schema())?.is_numeric() => {
            when(strand.clone().lt(lit(0)), lit("-")).when(strand.gt(lit(0)), lit("+")).end()
        }
        (Some(strand), _) => {
            let text = cast(strand, DataType::Utf8);
            case(text.clone()).when(lit("1"), lit("+")).when(lit("-1"), lit("-")).otherwise(text)
        }
        (None, Some(flag)) => Ok(functions::call("strand", vec![flag])?),
        (None, None) => {
            plan_err!("`{function}` by strand needs tables with a column `strand`")
        }
    }
}

/// Returns the columns of a plan with other values in some of them.
pub(super) fn replaced(plan: &LogicalPlan, new: &[(&str, Expr)]) -> Vec<Expr> {
    let replaced = |column: Column| match new.iter().find(|(name, _)| *name == column.name) {
        Some((name, value)) => value.clone().alias(*name),
        None => Expr::Column(column),
    };
    plan.schema().columns().into_iter().map(replaced).collect()
}
