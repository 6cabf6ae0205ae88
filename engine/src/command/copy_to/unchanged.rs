//! Whether a query gives variants or features as they were loaded. Only then may their lines stand for its rows.

use arrow::datatypes::Schema;
use datafusion::{
    common::tree_node::TreeNode as _,
    logical_expr::{Expr, LogicalPlan},
};
use genomdb_genome::schema::{LINE, feature, variant, with_places};
use genomdb_layout::catalog::TableKind;

use crate::QueryError;

/// The operators that cut intervals, and pass the other columns on.
const CUTTING: [&str; 2] = ["Tile", "Subtract"];

/// Returns the columns of whole records, with those from which files are written again.
pub(super) fn columns(kind: TableKind) -> Schema {
    let shown = match kind {
        TableKind::Variants => variant::schema(&Schema::empty(), false),
        _ => feature::schema(),
    };
    with_places(&shown, true)
}

/// Refuses a plan, not yet optimised, that leaves out or changes one of the `columns` of whole records.
pub(super) fn check(plan: &LogicalPlan, columns: &Schema) -> Result<(), QueryError> {
    for name in columns.fields().iter().map(|field| field.name()) {
        if !plan.schema().has_column_with_unqualified_name(name) {
            let message = "the file has whole records, and the query selects some of their columns";
            return Err(QueryError::invalid(message).with_hint("SELECT * gives whole records"));
        }
        if plan.exists(|step| Ok(changes(step, name)))? {
            let message = format!("the file has records as they were loaded, and the query changes `{name}`");
            return Err(QueryError::invalid(message).with_hint(match name.as_str() {
                "genotypes" => "the option SAMPLES of COPY chooses samples",
                _ => "changed rows can be written as TSV, Parquet or BED",
            }));
        }
    }
    Ok(())
}

/// Tells whether a step of a plan passes lines on, and gives a column other values than these have.
fn changes(step: &LogicalPlan, name: &str) -> bool {
    if !step.schema().has_column_with_unqualified_name(LINE) {
        return false;
    }
    match step {
        LogicalPlan::Extension(extension) => name == "start" && CUTTING.contains(&extension.node.name()),
        LogicalPlan::Projection(projection) => {
            let lines = projection.input.schema().columns_with_unqualified_name(LINE);
            let is_own = |value: &Expr| {
                value.try_as_col().is_some_and(|column| {
                    column.name == name && lines.iter().any(|line| line.relation == column.relation)
                })
            };
            let is_replaced = |item: &Expr| matches!(item, Expr::Alias(alias) if alias.name == name && !is_own(&alias.expr));
            projection.expr.iter().any(is_replaced)
        }
        _ => false,
    }
}
