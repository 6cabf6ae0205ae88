//! The origin of a contig's name in a plan: the table whose `chrom` or `mate_chrom` it is.

use datafusion::{
    common::JoinType,
    logical_expr::{Distinct, Expr, LogicalPlan, TableScan, utils::grouping_set_to_exprlist},
};

use crate::interval_node::IntervalNode;

/// Aggregates that return one of the values that they were given.
const CHOOSING: [&str; 4] = ["min", "max", "first_value", "last_value"];

/// Returns the table whose contigs an expression of `node` names; `None` where the names were computed, or are of
/// several tables.
pub(crate) fn table_of_contigs<'p>(expr: &Expr, node: &'p LogicalPlan) -> Option<&'p TableScan> {
    if let LogicalPlan::TableScan(scan) = node {
        return is_contig(&shown_column(expr)?.name).then_some(scan);
    }
    node.inputs().into_iter().find_map(|input| table_of_expression(expr, input))
}

fn is_contig(column: &str) -> bool {
    matches!(column, "chrom" | "mate_chrom")
}

/// The column that an expression shows as it is, or as another type of text.
pub(crate) fn shown_column(expr: &Expr) -> Option<&datafusion::common::Column> {
    match expr {
        Expr::Column(column) => Some(column),
        Expr::Alias(alias) => shown_column(&alias.expr),
        Expr::Cast(cast) => shown_column(&cast.expr),
        _ => None,
    }
}

/// Returns the table whose contigs an expression over the rows of `input` names, as [`table_of_contigs`].
pub(crate) fn table_of_expression<'p>(expr: &Expr, input: &'p LogicalPlan) -> Option<&'p TableScan> {
    of_column(input, input.schema().maybe_index_of_column(shown_column(expr)?)?)
}

/// Follows a column of a plan's output down to its table.
fn of_column(plan: &LogicalPlan, column: usize) -> Option<&TableScan> {
    let (mut plan, mut column) = (plan, column);
    loop {
        let (input, below) = match plan {
            LogicalPlan::TableScan(scan) => {
                let field = scan.projected_schema.fields().get(column)?;
                return is_contig(field.name()).then_some(scan);
            }
            LogicalPlan::Projection(projection) => {
                return table_of_expression(projection.expr.get(column)?, &projection.input);
            }
            LogicalPlan::Aggregate(aggregate) => {
                let groups = grouping_set_to_exprlist(&aggregate.group_expr).ok()?;
                let shown = match groups.get(column) {
                    Some(group) => group,
                    None => chosen(aggregate.aggr_expr.get(column - groups.len())?)?,
                };
                return table_of_expression(shown, &aggregate.input);
            }
            LogicalPlan::Union(union) => {
                let mut tables = union.inputs.iter().map(|input| of_column(input, column));
                let first = tables.next()??;
                let same = |table: Option<&TableScan>| {
                    table.is_some_and(|table| table.table_name == first.table_name)
                };
                return tables.all(same).then_some(first);
            }
            LogicalPlan::Join(join) => {
                let left = join.left.schema().fields().len();
                match join.join_type {
                    JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => (&join.right, column),
                    _ if column < left => (&join.left, column),
                    _ => (&join.right, column - left),
                }
            }
            LogicalPlan::Extension(extension) => {
                let node = extension.node.as_any().downcast_ref::<IntervalNode>()?;
                let (input, column) = node.origin(column)?;
                return of_column(input, column);
            }
            LogicalPlan::Unnest(unnest) => (&unnest.input, *unnest.dependency_indices.get(column)?),
            LogicalPlan::SubqueryAlias(alias) => (&alias.input, column),
            LogicalPlan::Filter(filter) => (&filter.input, column),
            LogicalPlan::Sort(sort) => (&sort.input, column),
            LogicalPlan::Limit(limit) => (&limit.input, column),
            LogicalPlan::Repartition(repartition) => (&repartition.input, column),
            LogicalPlan::Distinct(Distinct::All(input)) => (input, column),
            LogicalPlan::Subquery(subquery) => (&subquery.subquery, column),
            // The columns of the input come first.
            LogicalPlan::Window(window) => (&window.input, column),
            _ => return None,
        };
        // Columns that a node adds follow those of its input.
        if below >= input.schema().fields().len() {
            return None;
        }
        (plan, column) = (input.as_ref(), below);
    }
}

/// Returns the argument of an aggregate that returns one of its values.
fn chosen(expr: &Expr) -> Option<&Expr> {
    match expr {
        Expr::Alias(alias) => chosen(&alias.expr),
        Expr::AggregateFunction(call) if CHOOSING.contains(&call.func.name()) => call.params.args.first(),
        _ => None,
    }
}
