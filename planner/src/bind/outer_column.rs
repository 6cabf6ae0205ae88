//! In `id IN (SELECT id FROM list)`, a list without that column makes `id` the one of the outer query, as in all SQL.

use datafusion::{
    common::{
        Column, Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Distinct, Expr, LogicalPlan},
};

use super::Binder;
use crate::{Warning, WarningCode};

impl Binder {
    /// Warns of each subquery after IN that only returns a column of the outer query.
    pub(super) fn check_outer_columns(&self, plan: &LogicalPlan) -> Result<()> {
        let check = |expr: &Expr| {
            if let Expr::InSubquery(test) = expr
                && let Some(Column { name, .. }) = outer_column(&test.subquery.subquery)
            {
                let message =
                    format!("the table after IN has no column `{name}`, so that is the one of the outer row");
                let hint = "DESCRIBE shows the columns; for a list of one column, write IN (FROM 'list.txt')";
                self.warnings.report(Warning::new(WarningCode::OuterColumn, message).with_hint(hint))?;
            }
            Ok(TreeNodeRecursion::Continue)
        };
        plan.apply_with_subqueries(|node| node.apply_expressions(|expr| expr.apply(check))).map(drop)
    }
}

/// Returns the column of the outer query that is the only result of a subquery with a table.
fn outer_column(subquery: &LogicalPlan) -> Option<Column> {
    match subquery {
        LogicalPlan::Distinct(Distinct::All(input)) => outer_column(input),
        LogicalPlan::Projection(own) if !matches!(*own.input, LogicalPlan::EmptyRelation(_)) => {
            match own.expr.first()?.clone().unalias() {
                Expr::OuterReferenceColumn(_, column) => Some(column),
                _ => None,
            }
        }
        _ => None,
    }
}
