//! The last changes to an optimized plan, for expressions that DataFusion's physical planner would refuse.
//!
//! - It takes the parameter of a lambda for a column of the same name. Only now is it known which columns a lambda
//!   meets, because the optimizer moves expressions.
//! - It cannot confirm an order whose keys have a constant that it cannot compare, such as a list of structs.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use datafusion::{
    common::{DFSchema, Result, tree_node::Transformed},
    logical_expr::{Expr, LogicalPlan, lit},
};

use crate::{
    expressions::{has_expr, input_schema, rewrite_named},
    functions::internal::Internal,
    traversal::Traversal as _,
};

/// Returns an equivalent plan that the physical planner takes.
///
/// # Errors
///
/// If the plan is invalid.
pub fn plannable(plan: LogicalPlan) -> Result<LogicalPlan> {
    let rewritten = plan.rewrite_up(|mut node| {
        if !has_expr(&node, &|expr| matches!(expr, Expr::Lambda(_)) || is_incomparable(expr))? {
            return Ok(Transformed::no(node));
        }
        if let LogicalPlan::Sort(sort) = &mut node {
            hide_constants(sort.expr.iter_mut().map(|key| &mut key.expr))?;
        }
        let columns = input_schema(&node)?;
        let node = rewrite_named(node, |root| root.rewrite_up(|expr| rewrite(expr, &columns)))?;
        Ok(Transformed::yes(node.data))
    });
    Ok(rewritten?.data)
}

fn rewrite(mut expr: Expr, columns: &DFSchema) -> Result<Transformed<Expr>> {
    let rename = |name: &mut String| {
        while columns.has_column_with_unqualified_name(name) {
            name.push('\'');
        }
    };
    match &mut expr {
        Expr::Lambda(lambda) => lambda.params.iter_mut().for_each(rename),
        Expr::LambdaVariable(parameter) => rename(&mut parameter.name),
        Expr::AggregateFunction(call) => {
            hide_constants(call.params.order_by.iter_mut().map(|key| &mut key.expr))?
        }
        Expr::WindowFunction(call) => {
            let order = call.params.order_by.iter_mut().map(|key| &mut key.expr);
            hide_constants(order.chain(&mut call.params.partition_by))?;
        }
        _ => return Ok(Transformed::no(expr)),
    }
    Ok(Transformed::yes(expr))
}

fn is_incomparable(expr: &Expr) -> bool {
    matches!(expr, Expr::Literal(value, _) if value.partial_cmp(value).is_none())
}

/// Replaces such constants by calls that return them.
fn hide_constants<'a>(mut keys: impl Iterator<Item = &'a mut Expr>) -> Result<()> {
    let hide = |expr: Expr| {
        let Some(value) = expr.as_literal().filter(|_| is_incomparable(&expr)).cloned() else {
            return Ok(Transformed::no(expr));
        };
        let (data_type, hash) =
            (value.data_type(), BuildHasherDefault::<DefaultHasher>::new().hash_one(&value));
        let function = Internal::new("constant", move |batch| value.to_array_of_size(batch.rows));
        Ok(Transformed::yes(function.returning(data_type).with_key(hash).call([lit(true)])))
    };
    keys.try_for_each(|key| std::mem::take(key).rewrite_up(hide).map(|hidden| *key = hidden.data))
}
