//! Takes subqueries out of their expressions where DataFusion cannot afford them, or runs them too late.
//!
//! - It checks the innermost of nested subqueries twice for each one around it.
//! - It runs the scalar subqueries of a query at once, although one may read a materialized query that needs another.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        alias::AliasGenerator,
        config::ConfigOptions,
        tree_node::{Transformed, TreeNode as _},
    },
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, MaterializedCte, MaterializedCtePlan, Subquery},
    optimizer::AnalyzerRule,
};

use super::decorrelate::{SHALLOW_MAX, only_value, with_joined_values};
use crate::{
    PlanSize,
    expressions::{columns_of, project},
    materialized::Materialized,
    stack::with_stack,
    traversal::{has_node, outer_columns},
};

/// Rewrites those subqueries, if they read no outer column.
#[derive(Debug, Default)]
pub struct NestedSubqueryRule;

impl AnalyzerRule for NestedSubqueryRule {
    fn name(&self) -> &str {
        "nested_subqueries"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let is_materialized = |node: &LogicalPlan| matches!(node, LogicalPlan::MaterializedCte(_));
        let is_needed = match PlanSize::of(&plan).subqueries {
            0 => false,
            1..=SHALLOW_MAX => has_node(&plan, is_materialized)?,
            // A recursive query would need other rows in each round.
            _ => !has_node(&plan, |node| matches!(node, LogicalPlan::RecursiveQuery(_)))?,
        };
        if is_needed { flatten(plan, 0, false, &AliasGenerator::new()) } else { Ok(plan) }
    }
}

/// Rewrites a node that has `depth` subqueries around it. `is_awaited` tells that a scalar subquery waits for its rows.
fn flatten(node: LogicalPlan, depth: usize, is_awaited: bool, names: &AliasGenerator) -> Result<LogicalPlan> {
    let below = |node, depth, is_awaited| with_stack(|| flatten(node, depth, is_awaited, names));
    let is_deep = depth >= SHALLOW_MAX;
    if let LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(mut with)) = node {
        let is_body_awaited = is_awaited || is_read_by_subquery(&with)?;
        with.cte = Arc::new(below(Arc::unwrap_or_clone(with.cte), depth, is_body_awaited)?);
        with.continuation = Arc::new(below(Arc::unwrap_or_clone(with.continuation), depth, is_awaited)?);
        return Ok(LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)));
    }
    // DataFusion turns a correlated subquery into a join only while it has its usual shape.
    let may_change = (is_deep || is_awaited) && outer_columns(&node).is_empty();
    let node = if may_change { join_scalars(node, names)? } else { node };
    let node = node.map_children(|input| below(input, depth, is_awaited).map(Transformed::yes))?.data;
    let node = node.map_subqueries(|query| below(query, depth + 1, is_awaited).map(Transformed::yes))?.data;
    if is_deep && may_change { materialize_subqueries(node) } else { Ok(node) }
}

/// Whether a scalar subquery reads a materialized query, which may in turn read this one.
fn is_read_by_subquery(with: &MaterializedCte) -> Result<bool> {
    fn reads(expr: &Expr) -> Result<bool> {
        let Expr::ScalarSubquery(own) = expr else { return Ok(false) };
        has_node(&own.subquery, |node| {
            matches!(node, LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(_)))
        })
    }
    has_node(&with.continuation, |node| {
        node.expressions().iter().any(|own| own.exists(reads).unwrap_or(true))
    })
}

/// Joins the values of the scalar subqueries of a node to its input.
fn join_scalars(node: LogicalPlan, names: &AliasGenerator) -> Result<LogicalPlan> {
    use LogicalPlan::{Aggregate, Filter, Projection, Sort, Window};
    let (Aggregate(_) | Filter(_) | Projection(_) | Sort(_) | Window(_), [input]) =
        (&node, &node.inputs()[..])
    else {
        return Ok(node);
    };
    with_joined_values(&node, input, &mut |expr, input| match expr {
        Expr::ScalarSubquery(own)
            if own.outer_ref_columns.is_empty() && own.subquery.schema().fields().len() == 1 =>
        {
            let (row, value) =
                only_value(Arc::unwrap_or_clone(own.subquery), Vec::new(), &names.next("__constant"))?;
            *input = LogicalPlanBuilder::from(std::mem::take(input)).cross_join(row)?.build()?;
            Ok(Transformed::yes(value))
        }
        other => Ok(Transformed::no(other)),
    })
}

fn materialize_subqueries(node: LogicalPlan) -> Result<LogicalPlan> {
    let mut queries = Vec::new();
    let reader = node.map_subqueries(|query| match query {
        LogicalPlan::Subquery(own) if own.outer_ref_columns.is_empty() => {
            let once = Materialized::new("subquery", Arc::clone(&own.subquery));
            let subquery = Arc::new(project(columns_of(&own.subquery), once.read())?);
            queries.push(once);
            Ok(Transformed::yes(LogicalPlan::Subquery(Subquery { subquery, ..own })))
        }
        other => Ok(Transformed::no(other)),
    })?;
    queries.iter().try_fold(reader.data, |reader, once| once.before(reader))
}
