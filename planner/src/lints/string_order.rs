//! Attributes and most parts of annotations are strings, so numbers in them are in the wrong order: '9' is after '10'.
//!
//! ```sql
//! SELECT name FROM peaks ORDER BY attributes['signalValue'] LIMIT 1 -- at attributes['signalValue']
//! SELECT max(s) FROM (SELECT attributes['signalValue'] AS s FROM peaks) -- at attributes['signalValue']
//! SELECT name FROM peaks WHERE attributes['signalValue'] > 9 ORDER BY attributes['signalValue']::DOUBLE
//! ```

use std::collections::HashMap;

use datafusion::{
    common::Result,
    logical_expr::{Distinct, Expr, LogicalPlan, SortExpr},
};

use super::BoundPlan;
use crate::{
    WarningCode,
    bind::Site,
    expressions::{input_schema, is_ordering, string_literal, unaliased},
    functions::attribute_access,
};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    let marked = bound.record.marked.iter();
    let last_uses: HashMap<_, _> =
        marked.filter_map(|own| Some((attribute_access::name(&own.expr, &own.schema)?, own.span))).collect();
    let has_annotations = bound.record.marked.iter().any(|own| matches!(own.site, Site::Consequences));
    if last_uses.is_empty() && !has_annotations {
        return Ok(());
    }
    let watch = |operand: &Expr, node: &LogicalPlan| {
        let part = || last_name(operand).filter(|_| has_annotations).map(str::to_owned);
        if let Some(name) = attribute_access::name(operand, &*input_schema(node)?).or_else(part) {
            bound.binder.warnings.watch(
                WarningCode::StringOrder,
                &name,
                last_uses.get(&name).copied().flatten(),
            );
        }
        Ok(())
    };
    bound.each_node(&mut |node| {
        let keys: &[SortExpr] = match node {
            LogicalPlan::Sort(sort) => &sort.expr,
            LogicalPlan::Distinct(Distinct::On(on)) => on.sort_expr.as_deref().unwrap_or_default(),
            _ => &[],
        };
        keys.iter().try_for_each(|key| watch(&key.expr, node))
    })?;
    bound.each_expr(&mut |expr, node| ordered_operands(expr).into_iter().try_for_each(|own| watch(own, node)))
}

/// Returns the name of a column or of a field, which may be that of a part of an annotation.
fn last_name(expr: &Expr) -> Option<&str> {
    match unaliased(expr) {
        Expr::ScalarFunction(call) if call.name() == "get_field" => string_literal(call.args.last()?),
        other => other.try_as_col().map(|column| column.name.as_str()),
    }
}

/// Returns the operands whose order decides the value of an expression.
fn ordered_operands(expr: &Expr) -> Vec<&Expr> {
    let (function, arguments, keys): (_, _, &[SortExpr]) = match expr {
        Expr::BinaryExpr(binary) if is_ordering(binary.op) => return vec![&binary.left, &binary.right],
        Expr::Between(between) => return vec![&between.expr],
        Expr::ScalarFunction(call) => (call.name(), &call.args, &[]),
        Expr::AggregateFunction(call) => (call.func.name(), &call.params.args, &call.params.order_by),
        Expr::WindowFunction(call) => (call.fun.name(), &call.params.args, &call.params.order_by),
        _ => return Vec::new(),
    };
    let orders = matches!(function, "min" | "max" | "least" | "greatest");
    arguments.iter().filter(|_| orders).chain(keys.iter().map(|key| &key.expr)).collect()
}
