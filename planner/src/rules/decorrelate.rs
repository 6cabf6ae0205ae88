//! Correlated subqueries that DataFusion cannot turn into joins, such as an average over overlapping intervals.
//!
//! The subquery is computed once for the *domain*: the distinct values of the outer columns that it uses
//! (`domain.rs`). Its rows then belong to the outer rows by equality. See Neumann and Kemper, "Unnesting Arbitrary
//! Queries" (2015).

mod domain;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BooleanArray},
    datatypes::DataType,
};
use datafusion::{
    common::{
        Column, Result,
        alias::AliasGenerator,
        config::ConfigOptions,
        exec_err,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    functions_aggregate::expr_fn::{any_value, count},
    logical_expr::{
        Distinct, Expr, ExprSchemable, FetchType, Join, JoinType, LogicalPlan, LogicalPlanBuilder, Operator,
        Subquery,
        expr::{Exists, InSubquery, SetComparison},
        expr_rewriter::NamePreserver,
        ident, lit,
        utils::split_conjunction,
        when,
    },
    optimizer::AnalyzerRule,
};
use domain::{Domain, columns, is_correlated};

use crate::{
    PlanSize,
    expressions::{columns_of, has_expr, project, subquery_of},
    functions::internal::{Batch, Internal},
    materialized::Materialized,
    traversal::{Traversal as _, has_node, outer_columns},
};

/// The most subqueries around each other that DataFusion can afford.
pub(super) const SHALLOW_MAX: usize = 5;

/// Rewrites the correlated subqueries and lateral joins that DataFusion has no plan for.
#[derive(Debug, Default)]
pub struct DecorrelateRule;

impl AnalyzerRule for DecorrelateRule {
    fn name(&self) -> &str {
        "decorrelate"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let names = AliasGenerator::new();
        let rewritten = plan.rewrite_down(|node| {
            let has_hard_subquery = || has_expr(&node, &|expr| is_hard(expr, &node).unwrap_or(true));
            let outer = match &node {
                LogicalPlan::Projection(projection) if has_hard_subquery()? => &projection.input,
                LogicalPlan::Filter(filter) if has_hard_subquery()? => &filter.input,
                LogicalPlan::Join(join) if is_hard_lateral(join)? => &join.left,
                _ => return Ok(Transformed::no(node)),
            };
            let rewritten = read_twice(outer, |outer| match &node {
                LogicalPlan::Join(join) => lateral(join, outer, &names),
                _ => subqueries(&node, outer, &names),
            });
            rewritten.map(Transformed::yes)
        })?;
        Ok(rewritten.data)
    }
}

/// Whether an expression of a node is a subquery for this rule.
fn is_hard(expr: &Expr, node: &LogicalPlan) -> Result<bool> {
    let (Some(Subquery { subquery, .. }), [outer]) = (subquery_of(expr), &node.inputs()[..]) else {
        return Ok(false);
    };
    if !refers_to(subquery, outer) {
        return Ok(false);
    }
    Ok(match expr {
        Expr::ScalarSubquery(_) if subquery.schema().fields().len() != 1 => false,
        Expr::ScalarSubquery(_) if PlanSize::of(subquery).subqueries >= SHALLOW_MAX => true,
        Expr::ScalarSubquery(_) => !is_one_aggregate(subquery) || !is_simple(subquery)?,
        Expr::Exists(_) => !is_simple(rows_of_exists(subquery))?,
        Expr::InSubquery(InSubquery { expr: value, .. })
        | Expr::SetComparison(SetComparison { expr: value, .. }) => {
            !is_simple(subquery)? || casts_its_key(subquery, value.get_type(outer.schema()).ok().as_ref())?
        }
        _ => !is_simple(subquery)?,
    })
}

/// Whether a column of a correlated condition is also the result of the subquery, and is cast to be compared with a
/// value. The cast has the column's name, so DataFusion takes one for the other.
fn casts_its_key(subquery: &LogicalPlan, value_type: Option<&DataType>) -> Result<bool> {
    let LogicalPlan::Projection(projection) = subquery else { return Ok(false) };
    let cast = match (projection.expr.as_slice(), projection.schema.fields().first()) {
        ([result @ (Expr::Cast(_) | Expr::TryCast(_))], _) => result.column_refs(),
        ([result @ Expr::Column(_)], Some(field)) if value_type != Some(field.data_type()) => {
            result.column_refs()
        }
        _ => return Ok(false),
    };
    let is_key = |term: &&Expr| term.contains_outer() && !term.column_refs().is_disjoint(&cast);
    subquery.exists(|node| match node {
        LogicalPlan::Filter(filter) => Ok(split_conjunction(&filter.predicate).iter().any(is_key)),
        _ => Ok(false),
    })
}

fn is_hard_lateral(join: &Join) -> Result<bool> {
    let is_lateral = matches!(join.join_type, JoinType::Inner | JoinType::Left)
        && join.right.exists(|node| Ok(matches!(node, LogicalPlan::Subquery(_))))?
        && refers_to(&join.right, &join.left);
    Ok(is_lateral && !is_simple(&join.right)?)
}

/// Whether a subquery is correlated, and with `outer` alone.
fn refers_to(subquery: &LogicalPlan, outer: &LogicalPlan) -> bool {
    let references = outer_columns(subquery);
    !references.is_empty() && references.iter().all(|column| outer.schema().has_column(column))
}

fn is_one_aggregate(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Projection(projection) => is_one_aggregate(&projection.input),
        LogicalPlan::Aggregate(aggregate) => aggregate.group_expr.is_empty(),
        _ => false,
    }
}

/// Skips a `LIMIT` that does not decide whether a subquery has rows.
fn rows_of_exists(plan: &LogicalPlan) -> &LogicalPlan {
    match plan {
        LogicalPlan::Limit(limit)
            if limit.skip.is_none()
                && matches!(limit.get_fetch_type(), Ok(FetchType::Literal(Some(1..)))) =>
        {
            &limit.input
        }
        _ => plan,
    }
}

/// Whether DataFusion can pull the correlated conditions of a subquery up into a join.
fn is_simple(subquery: &LogicalPlan) -> Result<bool> {
    let is_key = |term: &Expr| match term {
        Expr::BinaryExpr(test) if test.op == Operator::Eq => match (&*test.left, &*test.right) {
            (Expr::Column(_), Expr::OuterReferenceColumn(..)) => true,
            (Expr::OuterReferenceColumn(..), Expr::Column(_)) => true,
            _ => !term.contains_outer(),
        },
        _ => !term.contains_outer(),
    };
    let has_other_terms = |node: &LogicalPlan| match node {
        LogicalPlan::Filter(filter) => Ok(!split_conjunction(&filter.predicate).into_iter().all(is_key)),
        _ => Ok(false),
    };
    let is_obstacle = subquery.exists(|node| {
        Ok(match node {
            LogicalPlan::Filter(_) | LogicalPlan::SubqueryAlias(_) | LogicalPlan::Subquery(_) => false,
            _ if node.contains_outer_reference() => true,
            LogicalPlan::Projection(_) => false,
            LogicalPlan::Join(join) if join.join_type == JoinType::Inner => false,
            LogicalPlan::Aggregate(_) | LogicalPlan::Distinct(Distinct::All(_)) => {
                node.exists(has_other_terms)?
            }
            _ => is_correlated(node),
        })
    })?;
    Ok(!is_obstacle && !confuses_columns(subquery)?)
}

/// Whether a column of a correlated condition has the name of another, as `a.start` and `b.start`. DataFusion pulls
/// such columns up by their names alone, and takes one for the other.
fn confuses_columns(subquery: &LogicalPlan) -> Result<bool> {
    let (mut keys, mut others) = (Vec::new(), Vec::new());
    subquery.apply(|node| {
        match node {
            LogicalPlan::Filter(filter) => {
                let terms =
                    split_conjunction(&filter.predicate).into_iter().filter(|term| term.contains_outer());
                keys.extend(terms.flat_map(Expr::column_refs));
            }
            LogicalPlan::Projection(_) | LogicalPlan::Aggregate(_) if is_correlated(node) => {
                others.extend(node.schema().columns());
            }
            _ => {}
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    let is_confused = |other: &Column| keys.iter().any(|key| key.name == other.name && *key != other);
    Ok(others.iter().chain(keys.iter().copied()).any(is_confused))
}

/// Builds a plan that reads `rows` more than once. Rows that may differ between two runs are materialized.
fn read_twice(
    rows: &Arc<LogicalPlan>,
    build: impl FnOnce(&LogicalPlan) -> Result<LogicalPlan>,
) -> Result<LogicalPlan> {
    // The order of rows decides a limit, a window, and the last digits of a sum of floats.
    let may_differ = |node: &LogicalPlan| {
        use LogicalPlan::{Aggregate, Extension, Limit, Window};
        matches!(
            node,
            Aggregate(_) | Extension(_) | Limit(_) | Window(_) | LogicalPlan::Distinct(Distinct::On(_))
        ) || node.expressions().iter().any(Expr::is_volatile)
    };
    if !has_node(rows, may_differ)? || is_correlated(rows) {
        return build(rows);
    }
    let once = Materialized::new("outer_rows", Arc::clone(rows));
    once.before(build(&once.read())?)
}

fn lateral(join: &Join, outer: &LogicalPlan, names: &AliasGenerator) -> Result<LogicalPlan> {
    let domain = Domain::new(outer, &join.right, names)?;
    let keys = join.on.iter().map(|(left, right)| left.clone().eq(right.clone()));
    let on = domain.join_conditions().chain(keys).chain(join.filter.clone());
    let joined =
        LogicalPlanBuilder::from(outer.clone()).join_on(domain.push(&join.right)?, join.join_type, on)?;
    joined.project(join.schema.columns().into_iter().map(Expr::Column))?.build()
}

/// Rewrites the subqueries of a projection or a filter whose input is `outer`.
fn subqueries(node: &LogicalPlan, outer: &LogicalPlan, names: &AliasGenerator) -> Result<LogicalPlan> {
    with_joined_values(node, outer, &mut |mut expr, input| {
        if !is_hard(&expr, node)? {
            return Ok(Transformed::no(expr));
        }
        match &mut expr {
            Expr::ScalarSubquery(Subquery { subquery, .. }) => {
                let domain = Domain::new(outer, subquery, names)?;
                let (values, value) = scalar(subquery, &domain, &names.next("__value"))?;
                let rows = LogicalPlanBuilder::from(std::mem::take(input));
                *input = rows.join_on(values, JoinType::Left, domain.join_conditions())?.build()?;
                expr = value;
            }
            Expr::Exists(Exists { subquery, .. })
            | Expr::InSubquery(InSubquery { subquery, .. })
            | Expr::SetComparison(SetComparison { subquery, .. }) => {
                let rows = &subquery.subquery;
                subquery.subquery = Arc::new(Domain::new(outer, rows, names)?.correlated_by_equality(rows)?);
            }
            _ => {}
        }
        Ok(Transformed::yes(expr))
    })
}

/// Rewrites the expressions of a node by a rule that may join further columns to its input. The node keeps its columns.
pub(super) fn with_joined_values(
    node: &LogicalPlan,
    input: &LogicalPlan,
    rule: &mut dyn FnMut(Expr, &mut LogicalPlan) -> Result<Transformed<Expr>>,
) -> Result<LogicalPlan> {
    let (mut input, mut exprs, mut is_changed) = (input.clone(), Vec::new(), false);
    for root in node.expressions() {
        let name = NamePreserver::new(node).save(&root);
        let rewritten = root.rewrite_up(|expr| rule(expr, &mut input))?;
        is_changed |= rewritten.transformed;
        exprs.push(name.restore(rewritten.data));
    }
    let joined = if is_changed { node.with_new_exprs(exprs, vec![input])? } else { node.clone() };
    let is_wider = joined.schema().fields().len() > node.schema().fields().len();
    if is_wider { project(columns_of(node), joined) } else { Ok(joined) }
}

/// Returns at most one row for each member of the domain, and the subquery's value as an expression over that row.
fn scalar(subquery: &LogicalPlan, domain: &Domain<'_>, name: &str) -> Result<(LogicalPlan, Expr)> {
    let rows = domain.push(subquery)?;
    if subquery.max_rows().is_none_or(|rows| rows > 1) {
        return only_value(rows, domain.keys().collect(), name);
    }
    let values = columns(subquery).map(|value| value.alias(name)).chain(domain.keys());
    Ok((LogicalPlanBuilder::from(rows).project(values)?.build()?, ident(name)))
}

/// Returns at most one row for each value of some keys, and the first column of `rows` as an expression over that row.
pub(super) fn only_value(rows: LogicalPlan, keys: Vec<Expr>, name: &str) -> Result<(LogicalPlan, Expr)> {
    let row_count = format!("{name}_rows");
    let value = columns(&rows).take(1).map(|value| value.alias(name));
    let rows = LogicalPlanBuilder::from(rows).project(value.chain(keys.clone()))?;
    let aggregates = [any_value(ident(name)).alias(name), count(lit(1)).alias(&row_count)];
    let check = Internal::new("is_one_row", is_one_row).returning(DataType::Boolean).with_key(());
    let value = when(check.call([ident(row_count)]), ident(name)).end()?;
    Ok((rows.aggregate(keys, aggregates)?.build()?, value))
}

fn is_one_row(batch: &Batch) -> Result<ArrayRef> {
    if batch.integers(0)?.iter().any(|count| count > Some(1)) {
        return exec_err!(
            "a subquery used as a value returned more than one row; use an aggregate or LIMIT 1"
        );
    }
    Ok(Arc::new(BooleanArray::from(vec![true; batch.rows])))
}
