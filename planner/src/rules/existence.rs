//! `GROUP BY EXISTS (…)` and `ORDER BY x IN (SELECT …)`: subquery tests, in groups, windows and orders.
//!
//! DataFusion evaluates them in the columns of a SELECT and in WHERE. This rule makes them columns of what is grouped or
//! sorted.

use std::sync::Arc;

use datafusion::{
    common::{
        Column, Result,
        config::ConfigOptions,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, Projection},
    optimizer::AnalyzerRule,
};

use crate::{expressions::rewrite_named, traversal::Traversal as _};

/// Computes EXISTS, IN and correlated subqueries in groups, windows and orders.
#[derive(Debug, Default)]
pub struct ExistenceRule;

impl AnalyzerRule for ExistenceRule {
    fn name(&self) -> &str {
        "existence"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        Ok(plan.rewrite_up(project_tests)?.data)
    }
}

fn project_tests(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let may_have_tests =
        matches!(plan, LogicalPlan::Aggregate(_) | LogicalPlan::Window(_) | LogicalPlan::Sort(_));
    if !may_have_tests || !plan.expressions().iter().any(has_test) {
        return Ok(Transformed::no(plan));
    }
    let [input] = plan.inputs()[..] else { return Ok(Transformed::no(plan)) };
    let mut columns: Vec<Expr> = input.schema().columns().into_iter().map(Expr::from).collect();
    let input = Arc::new(input.clone());
    let known = plan.schema().columns();
    let testing = rewrite_named(plan, |expr| {
        expr.rewrite_down(|expr| {
            if !is_subquery_test(&expr) {
                return Ok(Transformed::no(expr));
            }
            let project_tests = format!("__answer_{}", columns.len());
            columns.push(expr.alias(&project_tests));
            let project_tests = Expr::Column(Column::new_unqualified(project_tests));
            Ok(Transformed::new(project_tests, true, TreeNodeRecursion::Jump))
        })
    })?;
    let input = LogicalPlan::Projection(Projection::try_new(columns, input)?);
    let mut projected = testing.data.with_new_exprs(testing.data.expressions(), vec![input])?;
    // Windows and sorts hand on all columns of their input; the results are no part of the result.
    if projected.schema().fields().len() != known.len() {
        projected =
            LogicalPlanBuilder::from(projected).project(known.into_iter().map(Expr::from))?.build()?;
    }
    Ok(Transformed::yes(projected))
}

fn has_test(expr: &Expr) -> bool {
    expr.exists(|expr| Ok(is_subquery_test(expr))).unwrap_or(false)
}

const fn is_subquery_test(expr: &Expr) -> bool {
    match expr {
        Expr::ScalarSubquery(subquery) => !subquery.outer_ref_columns.is_empty(),
        _ => matches!(expr, Expr::Exists(_) | Expr::InSubquery(_)),
    }
}
