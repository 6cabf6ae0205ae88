//! Where the bound of a frame such as `RANGE 5 PRECEDING` overflows, DataFusion takes the rest of the partition. That is
//! wrong if the rest has a NULL key. The planner widens narrow keys; one of 64 bits is checked here.

use std::sync::Arc;

use arrow::{
    array::{Array, AsArray as _, RecordBatch},
    compute::{max, min},
    datatypes::{DataType, Int64Type, UInt64Type},
};
use datafusion::{
    common::{
        Result, ScalarValue, exec_err,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    logical_expr::{WindowFrameBound, WindowFrameUnits},
    physical_expr::{PhysicalExpr, window::WindowExpr},
    physical_plan::{
        ExecutionPlan,
        windows::{BoundedWindowAggExec, WindowAggExec},
    },
};
use futures::StreamExt as _;

use super::adapter::adapted;
use crate::scan::narrowing::with_input;

/// Returns a plan whose windows fail instead of giving such a frame.
pub(crate) fn apply(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    plan.transform_up(|plan| {
        let bounded = plan.downcast_ref::<BoundedWindowAggExec>().map(|own| (own.window_expr(), own.input()));
        let window =
            bounded.or(plan.downcast_ref::<WindowAggExec>().map(|own| (own.window_expr(), own.input())));
        let Some((calls, input)) = window else { return Ok(Transformed::no(plan)) };
        let checks = Vec::from_iter(calls.iter().flat_map(Check::all_of));
        if checks.is_empty() {
            return Ok(Transformed::no(plan));
        }
        let input = adapted("RangeFrameExec", Arc::clone(input), move |rows, _| {
            let mut checks = checks.clone();
            rows.map(move |batch| {
                let batch = batch?;
                checks.iter_mut().try_for_each(|check| check.add(&batch)).map(|()| batch)
            })
            .boxed()
        });
        with_input(&plan, input).map(Transformed::yes)
    })
    .data()
}

/// The check of one bound in one stream.
#[derive(Clone)]
struct Check {
    key: Arc<dyn PhysicalExpr>,
    /// The number that is added to a key.
    offset: i128,
    has_null: bool,
    has_overflow: bool,
}

impl Check {
    fn all_of(call: &Arc<dyn WindowExpr>) -> impl Iterator<Item = Self> {
        let frame = call.get_window_frame();
        [&frame.start_bound, &frame.end_bound].into_iter().filter_map(|bound| {
            let order = call.order_by().first().filter(|_| frame.units == WindowFrameUnits::Range)?;
            let (offset, is_preceding) = match bound {
                WindowFrameBound::Preceding(offset) => (offset, true),
                WindowFrameBound::Following(offset) => (offset, false),
                WindowFrameBound::CurrentRow => return None,
            };
            let offset = match offset {
                ScalarValue::Int64(offset) => i128::from((*offset)?),
                ScalarValue::UInt64(offset) => i128::from((*offset)?),
                _ => return None,
            };
            let offset = if is_preceding == order.options.descending { offset } else { -offset };
            // The NULLs at the other end of a partition are not reached.
            let own = Self { key: Arc::clone(&order.expr), offset, has_null: false, has_overflow: false };
            (is_preceding == order.options.nulls_first).then_some(own)
        })
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let keys = self.key.evaluate(batch)?.into_array(batch.num_rows())?;
        self.has_null |= keys.logical_null_count() > 0;
        self.has_overflow |= overflows(&keys, self.offset);
        if self.has_null && self.has_overflow {
            return exec_err!("integer overflow in a bound of a RANGE frame; cast its key to DECIMAL(38, 0)");
        }
        Ok(())
    }
}

/// Whether the sum of a key and an offset exceeds the key's type. DataFusion stops an unsigned one at 0.
fn overflows(keys: &dyn Array, offset: i128) -> bool {
    match keys.data_type() {
        DataType::Int64 => {
            let extreme = if offset < 0 { min } else { max }(keys.as_primitive::<Int64Type>());
            extreme.is_some_and(|key| i64::try_from(i128::from(key) + offset).is_err())
        }
        DataType::UInt64 => max(keys.as_primitive::<UInt64Type>())
            .is_some_and(|key| i128::from(key) + offset > u64::MAX.into()),
        _ => false,
    }
}
