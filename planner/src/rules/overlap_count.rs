//! `(SELECT count(*) FROM b WHERE b.interval INTERSECTS a.interval)`: the number of overlaps of each row.
//!
//! DataFusion has no plan for a count whose rows depend on comparisons with another table. It has one for the test
//! whether there are such rows, and the interval join that computes it knows their number, too. So this rule uses that
//! test, and marks the result as one of which the number is wanted.

use std::sync::Arc;

use arrow::{
    array::{AsArray, Int64Array},
    datatypes::DataType,
};
use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        plan_err,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{
        Expr, ExprSchemable, LogicalPlan, Operator, Subquery, expr::Exists, utils::split_conjunction,
    },
    optimizer::AnalyzerRule,
};

use genomdb_genome::schema::dictionary;

use crate::{
    expressions::{has_expr, rewrite_named, subquery_of, unaliased},
    functions::internal::Internal,
    traversal::Traversal as _,
};

/// The name of the function that marks a result of which the number is wanted.
pub const OVERLAP_COUNT: &str = "overlap_count";

/// The error for a count that is not one of overlaps.
pub const OVERLAP_COUNT_REFUSED: &str = "a subquery can count the rows that overlap an interval, or that equal a value; \
     for others, join the tables and group the rows";

/// Plans counts of overlaps in the columns of a SELECT.
#[derive(Debug, Default)]
pub struct OverlapCountRule;

impl AnalyzerRule for OverlapCountRule {
    fn name(&self) -> &str {
        "overlap_count"
    }

    fn analyze(&self, plan: LogicalPlan, config: &ConfigOptions) -> Result<LogicalPlan> {
        // Only a hash join becomes an interval join that counts.
        if !config.optimizer.prefer_hash_join {
            return Ok(plan);
        }
        Ok(plan.rewrite_up(count)?.data)
    }
}

fn count(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    if !matches!(plan, LogicalPlan::Projection(_)) || !has_expr(&plan, &|expr| counted(expr).is_some())? {
        return Ok(Transformed::no(plan));
    }
    let counting = rewrite_named(plan, |expr| {
        expr.rewrite_down(|expr| {
            let Some(subquery) = counted(&expr) else { return Ok(Transformed::no(expr)) };
            let exists = Expr::Exists(Exists { subquery, negated: false });
            Ok(Transformed::new(marker().call([exists]), true, TreeNodeRecursion::Jump))
        })
    })?;
    counting.map_data(LogicalPlan::recompute_schema)
}

/// Returns the rows that a subquery counts, if they depend on a comparison with the table around it.
fn counted(expr: &Expr) -> Option<Subquery> {
    let Expr::ScalarSubquery(subquery) = expr else { return None };
    let mut plan = subquery.subquery.as_ref();
    if let LogicalPlan::Projection(projection) = plan {
        let [column] = projection.expr.as_slice() else { return None };
        let Expr::Column(_) = unaliased(column) else { return None };
        plan = projection.input.as_ref();
    }
    let LogicalPlan::Aggregate(aggregate) = plan else { return None };
    let ([], [count]) = (aggregate.group_expr.as_slice(), aggregate.aggr_expr.as_slice()) else {
        return None;
    };
    let Expr::AggregateFunction(count) = unaliased(count) else { return None };
    let is_of_rows = matches!(count.params.args.as_slice(), [Expr::Literal(value, _)] if !value.is_null());
    let is_plain = count.func.name() == "count" && !count.params.distinct && count.params.filter.is_none();

    (is_of_rows && is_plain && is_plain_overlap(&aggregate.input))
        .then(|| Subquery { subquery: Arc::clone(&aggregate.input), ..subquery.clone() })
}

/// Whether rows are those of one table that overlap the outer row, so that the plan is sure to be an interval join.
///
/// Below EXISTS, DataFusion drops what cannot change whether there is a row: DISTINCT, LIMIT, and duplicates of a
/// join. `DecorrelateRule` counts such rows.
fn is_plain_overlap(rows: &LogicalPlan) -> bool {
    let LogicalPlan::Filter(filter) = rows else { return false };
    let is_other = |node: &LogicalPlan| {
        let is_plain = matches!(
            node,
            LogicalPlan::TableScan(_)
                | LogicalPlan::SubqueryAlias(_)
                | LogicalPlan::Projection(_)
                | LogicalPlan::Filter(_)
        );
        Ok(!is_plain || node.contains_outer_reference())
    };
    let is_inner = |expr: &Expr| expr.any_column_refs() && !expr.contains_outer();
    let is_outer = |expr: &Expr| !expr.any_column_refs() && expr.contains_outer();
    let (mut has_key, mut has_below, mut has_above) = (false, false, false);
    for term in split_conjunction(&filter.predicate) {
        let (test, op) = match term {
            _ if term.is_volatile()
                || term.exists(|expr| Ok(subquery_of(expr).is_some())).unwrap_or(true) =>
            {
                return false;
            }
            _ if is_inner(term) => continue,
            Expr::BinaryExpr(test) if is_inner(&test.left) && is_outer(&test.right) => (test, Some(test.op)),
            Expr::BinaryExpr(test) if is_outer(&test.left) && is_inner(&test.right) => (test, test.op.swap()),
            _ => return false,
        };
        let types = [&test.left, &test.right]
            .map(|side| side.get_type(filter.input.schema()).unwrap_or(DataType::Null));
        let are_positions = types.iter().all(DataType::is_signed_integer);
        match op {
            Some(Operator::Eq) if types.iter().all(|known| known.is_string() || *known == dictionary()) => {
                has_key = true
            }
            Some(Operator::Lt | Operator::LtEq) if are_positions => has_below = true,
            Some(Operator::Gt | Operator::GtEq) if are_positions => has_above = true,
            _ => return false,
        }
    }
    has_key && has_below && has_above && !filter.input.exists(is_other).unwrap_or(true)
}

/// Returns the function around a result of which the number is wanted. The interval join puts the number there instead,
/// so it runs only where no such join is left, as when the optimizer finds the counted table empty.
fn marker() -> Internal {
    let function = Internal::new(OVERLAP_COUNT, |batch| match batch.column(0)?.as_boolean().true_count() {
        0 => Ok(Arc::new(Int64Array::from_value(0, batch.rows))),
        _ => plan_err!("{}", OVERLAP_COUNT_REFUSED),
    });
    // A function that may differ from call to call stays in the SELECT, next to the join.
    function.returning(DataType::Int64).volatile().with_key(())
}
