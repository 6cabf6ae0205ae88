//! In `id IN (SELECT id FROM list)`, a list without that column makes `id` the one of the outer query, as in all SQL.
//!
//! ```sql
//! SELECT id FROM trio WHERE pos IN (SELECT DISTINCT pos FROM sheet) -- at pos IN (SELECT DISTINCT pos FROM sheet)
//! SELECT id FROM trio WHERE pos IN (SELECT pos FROM (VALUES (10)) list (pos))
//! ```

use datafusion::{
    common::{Column, Result},
    logical_expr::{Distinct, Expr, LogicalPlan},
};

use super::BoundPlan;
use crate::{Warning, WarningCode, expressions::unaliased};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    bound.check_marked(|marked| {
        let Expr::InSubquery(test) = &marked.expr else { return None };
        let name = &outer_column(&test.subquery.subquery)?.name;
        let message =
            format!("the table after IN has no column `{name}`, so that is the one of the outer row");
        let hint = "DESCRIBE shows the columns; for a list of one column, write IN (FROM 'list.txt')";
        Some(Warning::new(WarningCode::OuterColumn, message).with_hint(hint))
    })
}

/// Returns the column of the outer query that is the only result of a subquery with a table.
fn outer_column(subquery: &LogicalPlan) -> Option<&Column> {
    match subquery {
        LogicalPlan::Distinct(Distinct::All(input)) => outer_column(input),
        LogicalPlan::Projection(own)
            if !matches!(*own.input, LogicalPlan::EmptyRelation(_))
                && let Expr::OuterReferenceColumn(_, column) = unaliased(own.expr.first()?) =>
        {
            Some(column)
        }
        _ => None,
    }
}
