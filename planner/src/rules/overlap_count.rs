//! `(SELECT count(*) FROM b WHERE b.interval INTERSECTS a.interval)`: the number of overlaps of each row.
//!
//! DataFusion has no plan for a count whose rows depend on comparisons with another table. It has one for the test
//! whether there are such rows, and the interval join that computes it knows their number, too. So this rule uses that
//! test, and marks the result as one of which the number is wanted.

use std::sync::Arc;

use arrow::{array::AsArray, datatypes::DataType};
use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        plan_err,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable, LogicalPlan, Operator, ScalarFunctionArgs, ScalarUDF,
        ScalarUDFImpl, Signature, Subquery, Volatility,
        expr::{Exists, ScalarFunction},
        utils::split_conjunction,
    },
    optimizer::AnalyzerRule,
};

use genomdb_genome::schema::dictionary;

use crate::{
    expressions::{rewrite_named, subquery_of},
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
    let counts = |expr: &Expr| expr.exists(|expr| Ok(counted(expr).is_some())).unwrap_or(false);
    if !matches!(plan, LogicalPlan::Projection(_)) || !plan.expressions().iter().any(counts) {
        return Ok(Transformed::no(plan));
    }
    let counting = rewrite_named(plan, |expr| {
        expr.rewrite_down(|expr| {
            let Some(subquery) = counted(&expr) else { return Ok(Transformed::no(expr)) };
            let exists = Expr::Exists(Exists { subquery, negated: false });
            let function = Arc::new(ScalarUDF::from(OverlapCount::default()));
            let number = Expr::ScalarFunction(ScalarFunction::new_udf(function, vec![exists]));
            Ok(Transformed::new(number, true, TreeNodeRecursion::Jump))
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
        let Expr::Column(_) = named(column) else { return None };
        plan = projection.input.as_ref();
    }
    let LogicalPlan::Aggregate(aggregate) = plan else { return None };
    let ([], [count]) = (aggregate.group_expr.as_slice(), aggregate.aggr_expr.as_slice()) else {
        return None;
    };
    let Expr::AggregateFunction(count) = named(count) else { return None };
    let is_of_rows = matches!(count.params.args.as_slice(), [Expr::Literal(value, _)] if !value.is_null());
    let is_plain = count.func.name() == "count" && !count.params.distinct && count.params.filter.is_none();

    (is_of_rows && is_plain && is_plain_overlap(&aggregate.input))
        .then(|| Subquery { subquery: Arc::clone(&aggregate.input), ..subquery.clone() })
}

/// An expression without the names that it is given.
fn named(expr: &Expr) -> &Expr {
    if let Expr::Alias(alias) = expr { named(&alias.expr) } else { expr }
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

/// The function around a result of which the number is wanted; the interval join puts the number there instead.
#[derive(Debug, PartialEq, Eq, Hash)]
struct OverlapCount {
    signature: Signature,
}

impl Default for OverlapCount {
    fn default() -> Self {
        // A function that may differ from call to call stays in the SELECT, next to the join.
        Self { signature: Signature::exact(vec![DataType::Boolean], Volatility::Volatile) }
    }
}

impl ScalarUDFImpl for OverlapCount {
    fn name(&self) -> &str {
        OVERLAP_COUNT
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Int64)
    }

    /// Runs only where no interval join is left, as when the optimizer finds the counted table empty.
    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let marks = ColumnarValue::values_to_arrays(&args.args)?;
        if marks.iter().any(|marks| marks.as_boolean().true_count() > 0) {
            return plan_err!("{}", OVERLAP_COUNT_REFUSED);
        }
        Ok(ColumnarValue::Scalar(0_i64.into()))
    }
}
