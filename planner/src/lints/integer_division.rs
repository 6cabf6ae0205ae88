//! `/` of two integers drops the fraction. A constant divisor makes bins, as in `pos / 1000`, so such a quotient raises
//! the warning only where it is used as a fraction.
//!
//! ```sql
//! SELECT mapped / total, 1 / 4 FROM sheet -- at mapped / total -- at 1 / 4
//! SELECT mapped * 1.0 / total, mapped // total, total / 1000, total // 2 * 1.5 FROM sheet
//! SELECT avg(total / 7), sum(total / 9), sum(total) / 3 * 1.5 FROM sheet -- at total / 7 -- at sum(total) / 3
//! SELECT f > 0.5 FROM (SELECT af AS f FROM (SELECT total / 40 AS af FROM sheet GROUP BY 1)) -- at total / 40
//! SELECT b.af > 0.5 FROM (SELECT total / 40 AS af FROM sheet) a, (SELECT 1 AS af) b
//! UPDATE numbers SET x = n / 2, n = n / 3 -- at n / 2
//! INSERT INTO numbers VALUES (7 / 3, 5 / 2), (1, 1) -- at 5 / 2
//! INSERT INTO numbers SELECT total / 3, total / 2 FROM sheet -- at total / 2
//! ```

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, ScalarValue, tree_node::TreeNode as _},
    logical_expr::{BinaryExpr, Expr, LogicalPlan, Operator, expr_rewriter::unnormalize_col},
};

use super::BoundPlan;
use crate::{
    Purpose, Warning, WarningCode,
    bind::{Site, calls::OF_FRACTIONS, record::Marked},
    expressions::{input_schema, unaliased, value_type},
    lineage::descend,
};

/// Aggregates whose value has a fraction.
const STATISTICS: [&str; 5] = ["avg", "stddev", "stddev_pop", "var", "var_pop"];

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    let mut bins = Vec::new();
    for marked in &bound.record.marked {
        let (Site::Division, Expr::BinaryExpr(division)) = (&marked.site, &marked.expr) else { continue };
        let are_integers =
            [&division.right, &division.left].iter().all(|own| marked.type_of(own).is_integer());
        match (marked.type_of(&marked.expr), are_integers) {
            (DataType::Decimal128(_, scale), false) => {
                let message = format!("a division of decimals drops all but {scale} digits of the fraction");
                let warning = Warning::new(WarningCode::IntegerDivision, message);
                bound.report(Some(warning.with_hint("write a::DOUBLE / b").at(marked.span)))?;
            }
            // Unsigned by signed 64-bit integers divide as decimals.
            (quotient, true) if quotient.is_integer() && makes_bins(division)? => bins.push(marked),
            (quotient, true) if quotient.is_integer() => bound.report(Some(warning(marked)))?,
            _ => {}
        }
    }
    if bins.is_empty() {
        return Ok(());
    }
    let warning_of = |division: &BinaryExpr| {
        bins.iter().find(|own| has_become(&own.expr, division)).map(|own| warning(own))
    };
    bound.each_expr(&mut |expr, node| {
        uses(expr).into_iter().try_for_each(|(operand, other)| {
            let Some(division) = division_of(operand, node) else { return Ok(()) };
            let schema = input_schema(node)?;
            let is_fraction = other.is_none_or(|other| value_type(other, &schema).is_floating());
            bound.report(is_fraction.then(|| warning_of(division)).flatten())
        })
    })?;
    let Purpose::Insert(columns) = bound.purpose else { return Ok(()) };
    let is_real =
        |index: &usize| matches!(columns.get(*index), Some(Some(own)) if own.data_type().is_floating());
    let mut values = (0..columns.len()).filter(is_real).flat_map(|index| definitions(bound.plan, index));
    values.try_for_each(|(value, node)| bound.report(division_of(stored(value), node).and_then(warning_of)))
}

fn warning(division: &Marked) -> Warning {
    Warning::new(WarningCode::IntegerDivision, "integer division drops the fraction: 3 / 4 is 0")
        .with_hint("write a * 1.0 / b for the ratio, or a // b for the integer quotient")
        .at(division.span)
}

fn makes_bins(BinaryExpr { left, right, .. }: &BinaryExpr) -> Result<bool> {
    use Expr::{BinaryExpr, Cast, Literal, Negative, Placeholder};
    if let (Literal(ScalarValue::Int64(Some(left)), _), Literal(ScalarValue::Int64(Some(right)), _)) =
        (&**left, &**right)
    {
        return Ok(!(1..*right).contains(left));
    }
    let varies =
        |part: &Expr| !matches!(part, Literal(..) | Placeholder(_) | BinaryExpr(_) | Cast(_) | Negative(_));
    Ok(!right.exists(|part| Ok(varies(part)))?)
}

/// Whether a marked division is one of a plan, which has columns instead of aggregates and window functions.
fn has_become(marked: &Expr, planned: &BinaryExpr) -> bool {
    let plain = |expr: &Expr| unnormalize_col(expr.clone());
    let is_call = |part: &Expr| Ok(matches!(part, Expr::AggregateFunction(_) | Expr::WindowFunction(_)));
    matches!(marked, Expr::BinaryExpr(own) if own.right == planned.right
        && (plain(&own.left) == plain(&planned.left) || own.left.exists(is_call).unwrap_or_default()))
}

/// Returns the operands that an expression takes as fractions: always, or if another operand is a DOUBLE.
fn uses(expr: &Expr) -> Vec<(&Expr, Option<&Expr>)> {
    let arguments: &[Expr] = match expr {
        Expr::BinaryExpr(BinaryExpr { left, right, op }) if *op != Operator::StringConcat => {
            return vec![(left, Some(right)), (right, Some(left))];
        }
        Expr::ScalarFunction(call) if OF_FRACTIONS.contains(&call.name()) => &call.args,
        Expr::AggregateFunction(call) if STATISTICS.contains(&call.func.name()) => &call.params.args,
        Expr::WindowFunction(call) if STATISTICS.contains(&call.fun.name()) => &call.params.args,
        _ => &[],
    };
    arguments.iter().map(|argument| (argument, None)).collect()
}

/// Returns a value without the cast to the type of its column, and without the CASE that chooses the rows of an UPDATE.
fn stored(value: &Expr) -> &Expr {
    match unaliased(value) {
        Expr::Cast(cast) => &cast.expr,
        Expr::Case(case) if let [(_, chosen)] = &case.when_then_expr[..] => chosen,
        value => value,
    }
}

/// Returns the division whose quotient an expression of a node is.
fn division_of<'a>(expr: &'a Expr, node: &'a LogicalPlan) -> Option<&'a BinaryExpr> {
    match unaliased(expr) {
        Expr::Negative(operand) => division_of(operand, node),
        Expr::BinaryExpr(division) if division.op == Operator::Divide => Some(division),
        Expr::Column(column) => node.inputs().into_iter().find_map(|input| {
            let values = definitions(input, input.schema().maybe_index_of_column(column)?);
            values.into_iter().find_map(|(value, node)| division_of(value, node))
        }),
        _ => None,
    }
}

/// Returns the expressions that compute a column, each with its node.
fn definitions(rows: &LogicalPlan, column: usize) -> Vec<(&Expr, &LogicalPlan)> {
    let (node, index, _) = descend(rows, column);
    let lists = match node {
        LogicalPlan::Projection(own) => std::slice::from_ref(&own.expr),
        LogicalPlan::Aggregate(own) => std::slice::from_ref(&own.group_expr),
        LogicalPlan::Values(own) => &own.values,
        LogicalPlan::Union(_) | LogicalPlan::Distinct(_) => {
            return node.inputs().into_iter().flat_map(|input| definitions(input, index)).collect();
        }
        _ => &[],
    };
    lists.iter().filter_map(|list| Some((list.get(index)?, node))).collect()
}
