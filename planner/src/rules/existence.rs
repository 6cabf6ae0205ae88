//! `GROUP BY EXISTS (…)` and `ORDER BY x IN (SELECT …)`: subquery tests, in groups, windows and orders.
//!
//! DataFusion evaluates them in the columns of a SELECT and in WHERE. This rule makes them columns of what is grouped or
//! sorted.

use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        tree_node::{Transformed, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, ident},
    optimizer::AnalyzerRule,
};

use crate::{
    expressions::{columns_of, has_expr, project, rewrite_named},
    traversal::Traversal as _,
};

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
    if !may_have_tests || !has_expr(&plan, &is_subquery_test)? {
        return Ok(Transformed::no(plan));
    }
    let [input] = plan.inputs()[..] else { return Ok(Transformed::no(plan)) };
    let (mut columns, known, input) = (columns_of(input), columns_of(&plan), input.clone());
    let testing = rewrite_named(plan, |expr| {
        expr.rewrite_down(|expr| {
            if !is_subquery_test(&expr) {
                return Ok(Transformed::no(expr));
            }
            let name = format!("__answer_{}", columns.len());
            columns.push(expr.alias(&name));
            Ok(Transformed::new(ident(name), true, TreeNodeRecursion::Jump))
        })
    })?;
    let node = testing.data.with_new_exprs(testing.data.expressions(), vec![project(columns, input)?])?;
    // Windows and sorts hand on all columns of their input; the answers are no part of the result.
    Ok(Transformed::yes(if node.schema().fields().len() == known.len() {
        node
    } else {
        project(known, node)?
    }))
}

const fn is_subquery_test(expr: &Expr) -> bool {
    match expr {
        Expr::ScalarSubquery(subquery) => !subquery.outer_ref_columns.is_empty(),
        _ => matches!(expr, Expr::Exists(_) | Expr::InSubquery(_)),
    }
}
