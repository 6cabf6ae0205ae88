//! The frame `RANGE … 5 PRECEDING` is computed in the type of its key. Where that overflows, DataFusion takes the whole
//! rest of the partition, with the rows whose key is NULL. So narrow keys widen.

use arrow::datatypes::DataType;
use datafusion::{
    common::{DFSchema, Result, config::ConfigOptions, tree_node::Transformed},
    logical_expr::{Expr, ExprSchemable, LogicalPlan, WindowFrameBound, WindowFrameUnits, cast},
    optimizer::AnalyzerRule,
};

use crate::{
    expressions::{input_schema, rewrite_expressions},
    traversal::Traversal as _,
};

/// Widens the keys of frames with an offset. The rule runs before type coercion, which converts the offsets.
#[derive(Debug, Default)]
pub struct RangeFrameRule;

impl AnalyzerRule for RangeFrameRule {
    fn name(&self) -> &str {
        "range_frames"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let widened = plan.rewrite_up(|node| {
            let LogicalPlan::Window(window) = &node else { return Ok(Transformed::no(node)) };
            let schema = input_schema(&node)?;
            let Some(key) = window.window_expr.iter().find_map(|call| narrow_key(call, &schema)).cloned()
            else {
                return Ok(Transformed::no(node));
            };
            // All calls of one node share their order.
            rewrite_expressions(node, &|expr| expr.rewrite_up(|expr| Ok(widen(expr, &key))))
        })?;
        Ok(widened.data)
    }
}

/// Returns the key of a call whose frame has an offset, if it is a narrow integer that may be NULL.
fn narrow_key<'a>(call: &'a Expr, schema: &DFSchema) -> Option<&'a Expr> {
    let call = match call {
        Expr::Alias(alias) => return narrow_key(&alias.expr, schema),
        Expr::WindowFunction(call) => &call.params,
        _ => return None,
    };
    let (frame, key) = (&call.window_frame, &call.order_by.first()?.expr);
    let is_offset =
        |bound: &WindowFrameBound| !bound.is_unbounded() && *bound != WindowFrameBound::CurrentRow;
    let has_offset = frame.units == WindowFrameUnits::Range
        && [&frame.start_bound, &frame.end_bound].into_iter().any(is_offset);
    let is_narrow = key.get_type(schema).is_ok_and(|key| key.is_integer() && key.primitive_width() < Some(8));
    (has_offset && is_narrow && key.nullable(schema).unwrap_or(true)).then_some(key)
}

fn widen(mut expr: Expr, key: &Expr) -> Transformed<Expr> {
    let Expr::WindowFunction(call) = &mut expr else { return Transformed::no(expr) };
    let call = &mut call.params;
    let keys = call.partition_by.iter_mut().chain(call.order_by.iter_mut().map(|sort| &mut sort.expr));
    keys.filter(|other| *other == key).for_each(|other| *other = cast(key.clone(), DataType::Int64));
    Transformed::yes(expr)
}
