//! Keeps filters above the nodes whose result they would change, and moves those on renamed fields to the scan.
//!
//! An extension node can only name columns whose filters must stay above it. DataFusion pushes every other filter
//! into its inputs, such as `random() < 0.1`, which would thin out the reads of `depth` instead of its rows. It does
//! the same to aggregates, windows and UNNEST. And it copies a condition on a join key to the other input, where the
//! condition may fail for a row that has no match.

use std::sync::Arc;

use datafusion::{
    common::{
        Column, Result, internal_err,
        tree_node::{Transformed, TreeNode as _},
    },
    logical_expr::{
        Expr, ExpressionPlacement, Filter, Join, LogicalPlan, Projection, lit,
        utils::{conjunction, split_conjunction},
    },
    optimizer::{ApplyOrder, OptimizerConfig, OptimizerRule, push_down_filter::PushDownFilter},
};

use crate::{
    can_fail, conditions::guard::guard_condition, expressions::EXTRACTED, functions::Call,
    traversal::Traversal as _,
};

/// DataFusion's filter pushdown, which stops at extension nodes and leaves volatile conditions where they are.
#[derive(Debug, Default)]
pub struct FilterPushdownRule(PushDownFilter);

impl OptimizerRule for FilterPushdownRule {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn apply_order(&self) -> Option<ApplyOrder> {
        self.0.apply_order()
    }

    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        let (mut below, mut terms) = (&plan, Vec::new());
        while let LogicalPlan::Filter(filter) = below {
            terms.splice(..0, split_conjunction(&filter.predicate));
            below = &filter.input;
        }
        // A grand total is a row even if the input has none.
        let has_total = matches!(below, LogicalPlan::Aggregate(aggregate)
            if aggregate.group_expr.iter().all(|key| matches!(key, Expr::GroupingSet(_))));
        if has_total || matches!(below, LogicalPlan::Extension(_)) {
            return Ok(Transformed::no(plan));
        }
        let stays =
            |term: &Expr| term.is_volatile() || fails_on_keys(term, below) || fails_on_fields(term, below);
        if !terms.iter().any(|term| stays(term)) {
            if let LogicalPlan::Projection(projection) = below
                && let Some(pushed) = below_fields(&terms, projection)?
            {
                return Ok(Transformed::yes(pushed));
            }
            return self.rewrite_without_failing_keys(plan, config);
        }
        // A condition that stays takes its guards along: the physical plan may move it, too.
        let condition = conjunction(terms.into_iter().cloned()).unwrap_or_else(|| lit(true));
        let condition = guard_condition(condition, below.schema())?;
        let terms = split_conjunction(&condition);
        // The lower filter is the next node that the rule visits.
        let (staying, moving): (Vec<_>, Vec<_>) = terms.into_iter().cloned().partition(stays);
        let mut split = below.clone();
        for predicate in [moving, staying].into_iter().filter_map(conjunction) {
            split = LogicalPlan::Filter(Filter::try_new(predicate, split.into())?);
        }
        Ok(Transformed::yes(split))
    }
}

impl FilterPushdownRule {
    /// Runs DataFusion's rule without the terms of ON that it would copy to the other input, where they may fail.
    fn rewrite_without_failing_keys(
        &self,
        plan: LogicalPlan,
        config: &dyn OptimizerConfig,
    ) -> Result<Transformed<LogicalPlan>> {
        let mut below = &plan;
        while let LogicalPlan::Filter(filter) = below {
            below = &filter.input;
        }
        let LogicalPlan::Join(Join { filter: Some(on), .. }) = below else {
            return self.0.rewrite(plan, config);
        };
        let (staying, moving): (Vec<_>, Vec<_>) =
            split_conjunction(on).into_iter().cloned().partition(|term| fails_on_keys(term, below));
        if staying.is_empty() {
            return self.0.rewrite(plan, config);
        }
        let pushed = self.0.rewrite(with_condition(plan, |_| conjunction(moving))?, config)?;
        pushed.map_data(|plan| with_condition(plan, |on| conjunction(on.into_iter().chain(staying))))
    }
}

/// Changes the condition of the join below some filters.
fn with_condition(
    plan: LogicalPlan,
    change: impl FnOnce(Option<Expr>) -> Option<Expr>,
) -> Result<LogicalPlan> {
    match plan {
        LogicalPlan::Join(mut join) => {
            join.filter = change(join.filter.take());
            Ok(LogicalPlan::Join(join))
        }
        LogicalPlan::Filter(mut filter) => {
            filter.input = Arc::new(with_condition(Arc::unwrap_or_clone(filter.input), change)?);
            Ok(LogicalPlan::Filter(filter))
        }
        _ => internal_err!("the filter pushdown has replaced a join"),
    }
}

/// Whether a condition can fail, and reads nothing but keys of the join below it.
fn fails_on_keys(term: &Expr, below: &LogicalPlan) -> bool {
    let LogicalPlan::Join(join) = below else { return false };
    let keys = || join.on.iter().flat_map(|(left, right)| [left, right]).filter_map(Expr::try_as_col);
    // Functions of GQL parse their strings, such as CIGARs.
    let parses =
        |expr: &Expr| Ok(matches!(expr, Expr::ScalarFunction(call) if call.func.inner().is::<Call>()));
    term.column_refs().into_iter().all(|column| keys().any(|key| key == column))
        && (can_fail(term, &join.schema) || term.exists(parses).unwrap_or(true))
}

/// Whether a condition can fail, and reads a field that the projection below it takes from a struct. DataFusion leaves
/// such a condition there, but not its guards.
fn fails_on_fields(term: &Expr, below: &LogicalPlan) -> bool {
    let LogicalPlan::Projection(projection) = below else { return false };
    values_read(term, projection).any(|value| is_field(&value)) && can_fail(term, &projection.schema)
}

/// Moves conditions on `tags.CB AS cell` below the projection that names the field, so that they reach the index and the
/// zones of the scan. DataFusion leaves them above, because it would undo its own extraction of fields.
fn below_fields(terms: &[&Expr], projection: &Projection) -> Result<Option<LogicalPlan>> {
    let values = || terms.iter().flat_map(|term| values_read(term, projection));
    let is_extraction = projection.schema.fields().iter().any(|field| field.name().starts_with(EXTRACTED));
    if is_extraction || !values().any(|value| is_field(&value)) || values().any(|value| value.is_volatile()) {
        return Ok(None);
    }
    let Some(condition) = conjunction(terms.iter().copied().cloned()) else { return Ok(None) };
    if condition.exists(|expr| Ok(expr.contains_outer() || is_subquery(expr)))? {
        return Ok(None);
    }
    let condition = condition.rewrite_up(|expr| {
        let value = expr.try_as_col().and_then(|column| value_of(column, projection));
        Ok(value.map_or(Transformed::no(expr), Transformed::yes))
    })?;
    let mut projection = projection.clone();
    projection.input = Arc::new(LogicalPlan::Filter(Filter::try_new(condition.data, projection.input)?));
    Ok(Some(LogicalPlan::Projection(projection)))
}

/// Returns the expressions of a projection that a condition above it reads.
fn values_read(term: &Expr, projection: &Projection) -> impl Iterator<Item = Expr> {
    term.column_refs().into_iter().filter_map(|column| value_of(column, projection))
}

fn value_of(column: &Column, projection: &Projection) -> Option<Expr> {
    Some(projection.expr.get(projection.schema.maybe_index_of_column(column)?)?.clone().unalias_nested().data)
}

fn is_field(value: &Expr) -> bool {
    value.placement() == ExpressionPlacement::MoveTowardsLeafNodes
}

const fn is_subquery(expr: &Expr) -> bool {
    matches!(expr, Expr::Exists(_) | Expr::InSubquery(_) | Expr::ScalarSubquery(_) | Expr::SetComparison(_))
}
