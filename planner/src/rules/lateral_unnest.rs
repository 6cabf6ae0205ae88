//! `FROM reads r, UNNEST(introns(r)) AS i`: arrays of the tables before them, a row for each element.
//!
//! DataFusion joins such a relation only where its WHERE alone names the other tables. But an UNNEST has no rows of its
//! own: what it does to one row without columns, it can do to the rows of the tables before it.

use std::sync::Arc;

use datafusion::{
    common::{
        JoinType, Result,
        config::ConfigOptions,
        tree_node::{Transformed, TreeNode as _},
    },
    logical_expr::{
        Expr, LogicalPlan, LogicalPlanBuilder, expr_rewriter::NamePreserver,
        expr_rewriter::strip_outer_reference,
    },
    optimizer::AnalyzerRule,
};

use crate::traversal::{Traversal as _, outer_columns};

/// Unnests arrays of the tables before an UNNEST.
#[derive(Debug, Default)]
pub struct LateralUnnestRule;

impl AnalyzerRule for LateralUnnestRule {
    fn name(&self) -> &str {
        "lateral_unnest"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        Ok(plan.rewrite_up(unnested)?.data)
    }
}

fn unnested(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let LogicalPlan::Join(join) = &plan else { return Ok(Transformed::no(plan)) };
    let is_plain = join.join_type == JoinType::Inner && join.on.is_empty();
    if !is_plain || !unnests_columns_of(&join.left, &join.right)? {
        return Ok(Transformed::no(plan));
    }
    let Some(rows) = applied_to(&join.left, &join.right)? else { return Ok(Transformed::no(plan)) };
    let rows = LogicalPlanBuilder::from(rows);
    let rows = match &join.filter {
        Some(filter) => rows.filter(filter.clone())?,
        None => rows,
    };
    Ok(Transformed::yes(rows.build()?))
}

/// Whether a relation has an UNNEST, and names no columns of other tables but those of `left`.
fn unnests_columns_of(left: &LogicalPlan, right: &LogicalPlan) -> Result<bool> {
    let named = outer_columns(right);
    let unnests = right.exists(|node| Ok(matches!(node, LogicalPlan::Unnest(_))))?;
    Ok(unnests && !named.is_empty() && named.iter().all(|column| left.schema().has_column(column)))
}

/// Applies the steps of a relation to the rows of `left`, whose columns stay before its own; `None` if the relation has
/// rows of its own.
fn applied_to(left: &Arc<LogicalPlan>, right: &LogicalPlan) -> Result<Option<LogicalPlan>> {
    let inner = match right {
        LogicalPlan::EmptyRelation(empty) if empty.produce_one_row => {
            return Ok(Some(left.as_ref().clone()));
        }
        LogicalPlan::Subquery(subquery) => return applied_to(left, &subquery.subquery),
        LogicalPlan::SubqueryAlias(alias) => &alias.input,
        LogicalPlan::Projection(projection) => &projection.input,
        LogicalPlan::Filter(filter) => &filter.input,
        LogicalPlan::Unnest(unnest) => &unnest.input,
        _ => return Ok(None),
    };
    let Some(rows) = applied_to(left, inner)? else { return Ok(None) };
    let width = left.schema().fields().len();
    let kept = left.schema().columns().into_iter().map(Expr::Column);
    let names = NamePreserver::new(right);
    let own = |expr: &Expr| names.save(expr).restore(strip_outer_reference(expr.clone()));
    let columns = rows.schema().columns();
    let rows = LogicalPlanBuilder::from(rows);
    let rows = match right {
        LogicalPlan::SubqueryAlias(alias) => {
            let renamed = columns.into_iter().skip(width).map(|column| {
                let name = column.name.clone();
                Expr::Column(column).alias_qualified(Some(alias.alias.clone()), name)
            });
            rows.project(kept.chain(renamed))?
        }
        LogicalPlan::Projection(projection) => rows.project(kept.chain(projection.expr.iter().map(own)))?,
        LogicalPlan::Filter(filter) => rows.filter(strip_outer_reference(filter.predicate.clone()))?,
        LogicalPlan::Unnest(unnest) => {
            rows.unnest_columns_with_options(unnest.exec_columns.clone(), unnest.options.clone())?
        }
        _ => return Ok(None),
    };
    rows.build().map(Some)
}
