//! The frame `RANGE … 5 PRECEDING` is computed in the type of its key. Where a bound does not fit that type, DataFusion
//! takes the rest of the partition, with the rows whose key is NULL, or it stops an unsigned key at 0. So keys widen.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::{DFSchema, Result, config::ConfigOptions, tree_node::Transformed},
    logical_expr::{
        Expr, ExprSchemable, LogicalPlan, TableSource, Window, WindowFrame, WindowFrameBound,
        WindowFrameUnits, cast,
    },
    optimizer::AnalyzerRule,
};

use crate::{
    expressions::{input_schema, rewrite_expressions, unaliased},
    lineage::Trace,
    traversal::Traversal as _,
};

/// Whether a table has alignments, variants or features, whose positions are far from the limits of their type.
type HasCoordinates = fn(&Arc<dyn TableSource>) -> bool;

/// Widens the keys of frames with an offset. The rule runs before type coercion, which converts the offsets.
///
/// It leaves stored positions as they are, so that a window can use the order of their table.
#[doc(hidden)]
#[derive(Debug)]
pub struct WideKeysRule(pub HasCoordinates);

impl AnalyzerRule for WideKeysRule {
    fn name(&self) -> &str {
        "range_frames"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        let widened = plan.rewrite_up(|node| {
            let LogicalPlan::Window(window) = &node else { return Ok(Transformed::no(node)) };
            let Some((key, wide)) = self.wider_key(window, &*input_schema(&node)?) else {
                return Ok(Transformed::no(node));
            };
            rewrite_expressions(node, &|expr| expr.rewrite_up(|expr| Ok(widen(expr, &key, &wide))))
        })?;
        Ok(widened.data)
    }
}

impl WideKeysRule {
    /// Returns the key that all calls of a node share, and a type that has room for their bounds, if they need one.
    fn wider_key(&self, window: &Window, schema: &DFSchema) -> Option<(Expr, DataType)> {
        let calls = window.window_expr.iter().filter_map(|call| match unaliased(call) {
            Expr::WindowFunction(call) => Some(&call.params),
            _ => None,
        });
        let calls = calls.filter(|call| call.window_frame.units == WindowFrameUnits::Range);
        let key = &calls.clone().next()?.order_by.first()?.expr;
        let frames = || calls.clone().map(|call| &call.window_frame);
        // An offset that is no whole number stays an error; a decimal would round it.
        let offset = frames().flat_map(offsets).collect::<Option<Vec<_>>>()?.into_iter().max()?;
        let own = key.get_type(schema).ok().filter(DataType::is_integer)?;
        if !key.nullable(schema).unwrap_or(true) && frames().all(has_current_row) {
            return None;
        }
        let is_small = own.primitive_width() < Some(8) || self.is_stored_position(key, &window.input);
        let wide = match is_small && u32::try_from(offset).is_ok() {
            true => DataType::Int64,
            false => DataType::Decimal128(38, 0),
        };
        (wide != own).then(|| (key.clone(), wide))
    }

    fn is_stored_position(&self, key: &Expr, input: &LogicalPlan) -> bool {
        let column = key.try_as_col().and_then(|column| input.schema().maybe_index_of_column(column));
        column.and_then(|column| Trace::new(input, column)).is_some_and(|trace| (self.0)(&trace.scan.source))
    }
}

/// Returns the offsets of a frame; `None` stands for one that is no whole number.
fn offsets(frame: &WindowFrame) -> impl Iterator<Item = Option<u64>> {
    [&frame.start_bound, &frame.end_bound].into_iter().filter_map(|bound| match bound {
        WindowFrameBound::Preceding(offset) | WindowFrameBound::Following(offset) if !offset.is_null() => {
            Some(offset.to_string().parse().ok())
        }
        _ => None,
    })
}

/// Whether each frame has its own row. Without NULLs, it may then end with its partition if a bound overflows.
const fn has_current_row(frame: &WindowFrame) -> bool {
    !matches!(frame.start_bound, WindowFrameBound::Following(_))
        && !matches!(frame.end_bound, WindowFrameBound::Preceding(_))
}

fn widen(mut expr: Expr, key: &Expr, wide: &DataType) -> Transformed<Expr> {
    let Expr::WindowFunction(call) = &mut expr else { return Transformed::no(expr) };
    let call = &mut call.params;
    let keys = call.partition_by.iter_mut().chain(call.order_by.iter_mut().map(|sort| &mut sort.expr));
    keys.filter(|other| *other == key).for_each(|other| *other = cast(key.clone(), wide.clone()));
    Transformed::yes(expr)
}
