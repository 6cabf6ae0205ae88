//! Arithmetic without silent failures: integer overflow is an error, and NaN passes no comparison of order.
//!
//! DataFusion wraps on overflow, and orders NaN before or after all numbers by its sign bit.

mod floats;
mod range;
mod sliding;
mod sum;

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::{DFSchema, Result, config::ConfigOptions, tree_node::Transformed},
    logical_expr::{
        AggregateUDF, BinaryExpr, Expr, ExprSchemable, LogicalPlan, Operator, WindowFunctionDefinition,
    },
    optimizer::AnalyzerRule,
};

use crate::{
    bind::comparison::{sort_call_by_length, sort_node_by_length},
    expressions::{input_schema, is_ordering, rewrite_expressions},
    functions::checked::Checked,
    traversal::Traversal as _,
};

pub use floats::FloatGuard;
pub use range::WideKeysRule;

/// Replaces integer operators and `sum` by checked ones, guards comparisons against NaN, keeps rounding errors out of
/// sliding frames, and sorts time intervals by their lengths.
///
/// The rule runs after type coercion. Its functions print as what they replace, so columns keep their names.
#[derive(Debug, Default)]
pub struct ArithmeticRule;

impl AnalyzerRule for ArithmeticRule {
    fn name(&self) -> &str {
        "arithmetic"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let checked = plan.rewrite_up(|node| {
            let schema = input_schema(&node)?;
            let rewrite =
                |expr| sort_call_by_length(expr, &schema).transform_data(|expr| Ok(rewrite(expr, &schema)));
            sort_node_by_length(node, &schema)
                .transform_data(|node| Ok(floats::guard_sort(node, &schema)))?
                .transform_data(|node| rewrite_expressions(node, &|expr| expr.rewrite_down(rewrite)))
        })?;
        Ok(checked.data)
    }
}

fn rewrite(mut expr: Expr, schema: &DFSchema) -> Transformed<Expr> {
    let has_new_keys = floats::guard_keys(&mut expr, schema);
    let is_changed = match &mut expr {
        Expr::BinaryExpr(BinaryExpr { left, op, right }) if is_ordering(*op) => {
            FloatGuard::NanToNull.wrap([&mut **left, right], schema)
        }
        Expr::Between(test) => {
            FloatGuard::NanToNull.wrap([&mut *test.expr, &mut test.low, &mut test.high], schema)
        }
        Expr::BinaryExpr(_) => return chain(expr, schema),
        Expr::Negative(operand) if is_integer(operand, schema) => {
            return Transformed::yes(Checked::call(Vec::new(), vec![std::mem::take(operand)]));
        }
        Expr::ScalarFunction(call) if call.name() == "nullif" => {
            FloatGuard::UnsignedZero.wrap(&mut call.args, schema)
        }
        Expr::AggregateFunction(call) => aggregate(&mut call.func, &mut call.params.args, schema),
        Expr::WindowFunction(call) if !call.params.distinct => match &mut call.fun {
            WindowFunctionDefinition::AggregateUDF(function) => {
                aggregate(function, &mut call.params.args, schema)
                    | sliding::replace(function, &call.params.window_frame)
            }
            WindowFunctionDefinition::WindowUDF(_) => false,
        },
        _ => false,
    };
    Transformed::new_transformed(expr, is_changed || has_new_keys)
}

fn aggregate(function: &mut Arc<AggregateUDF>, arguments: &mut [Expr], schema: &DFSchema) -> bool {
    const ORDERING: [&str; 6] =
        ["min", "max", "median", "approx_median", "percentile_cont", "approx_percentile_cont"];
    match arguments {
        [values, ..] if ORDERING.contains(&function.name()) => FloatGuard::NanToNull.wrap([values], schema),
        _ => sum::check(function, arguments, schema),
    }
}

fn is_integer(expr: &Expr, schema: &DFSchema) -> bool {
    expr.get_type(schema).as_ref().is_ok_and(DataType::is_integer)
}

/// Makes one call of a chain such as `a * b + c - d`: DataFusion needs cubic time for deeply nested calls.
fn chain(expr: Expr, schema: &DFSchema) -> Transformed<Expr> {
    let (mut first, mut steps) = (&expr, Vec::new());
    while let Expr::BinaryExpr(step) = first
        && matches!(step.op, Operator::Plus | Operator::Minus | Operator::Multiply)
        && is_integer(&step.right, schema)
        && !widens_empty_interval(step)
    {
        steps.push(step);
        first = &step.left;
    }
    if steps.is_empty() || !is_integer(first, schema) {
        return Transformed::no(expr);
    }
    let operands = std::iter::once(first).chain(steps.iter().rev().map(|step| &*step.right));
    let operators = steps.iter().rev().map(|step| step.op).collect();
    Transformed::yes(Checked::call(operators, operands.cloned().collect()))
}

/// Whether a step is `end + CAST(start = end AS BIGINT)` of INTERSECTS, which the interval join computes itself.
fn widens_empty_interval(step: &BinaryExpr) -> bool {
    let Expr::Cast(cast) = step.right.as_ref() else { return false };
    let Expr::BinaryExpr(test) = cast.expr.as_ref() else { return false };
    test.op == Operator::Eq && [&test.left, &test.right].contains(&&step.left)
}
