//! Estimates the bytes of the values that window functions repeat, before they are computed.
//!
//! A window whose frames end at a known row gets smaller batches. One that needs whole partitions returns all its rows
//! at once, and so is refused unless they fit the memory of the query.

use std::sync::Arc;

use arrow::{array::RecordBatch, compute::partition};
use datafusion::{
    common::{Result, ScalarValue},
    execution::memory_pool::MemoryConsumer,
    logical_expr::{WindowFrame, WindowFrameBound, WindowFrameUnits},
    physical_expr::{
        PhysicalExpr,
        window::{PlainAggregateWindowExpr, SlidingAggregateWindowExpr, StandardWindowExpr, WindowExpr},
    },
    physical_expr_common::utils::evaluate_expressions_to_arrays,
    physical_plan::windows::{BoundedWindowAggExec, WindowAggExec, WindowUDFExpr},
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::{Bounds, Plan, is_small};
use crate::{
    resources::{bounded_functions::bytes, row_bytes::largest_row},
    rules::adapter::adapted,
};

/// The most bytes of a value, and rows of a frame, whose repetition needs no bound.
const SMALL_BYTES: usize = 1 << 10;
const SMALL_FRAME_ROWS: usize = 16;
/// The values of a window are computed one by one, and then copied into an array.
const COPIES: usize = 2;

/// Returns the input of a window operator with a bound on its values; `None` if it needs none.
pub(super) fn bounded_input(bounds: &Arc<Bounds>, node: &Plan) -> Option<Plan> {
    if let Some(window) = node.downcast_ref::<WindowAggExec>() {
        let meter = Meter::new(window.window_expr())?;
        return Some(adapted("WindowBytesExec", Arc::clone(window.input()), move |rows, context| {
            let (mut meter, memory) =
                (meter.clone(), MemoryConsumer::new("window").register(context.memory_pool()));
            let reserve = move |batch: Result<RecordBatch>| {
                let batch = batch?;
                meter.add(&batch)?;
                memory.try_resize(meter.added_bytes().saturating_mul(COPIES))?;
                Ok(batch)
            };
            rows.map(reserve).boxed()
        }));
    }
    let window = node.downcast_ref::<BoundedWindowAggExec>()?;
    let (meter, bounds) = (Meter::new(window.window_expr())?, Arc::clone(bounds));
    Some(adapted("WindowBytesExec", Arc::clone(window.input()), move |rows, _| {
        let (mut meter, bounds) = (meter.clone(), Arc::clone(&bounds));
        let split = move |batch: Result<RecordBatch>| -> Result<_> {
            let batch = batch?;
            let largest = meter.add(&batch)?.saturating_mul(COPIES).max(1);
            bounds.admit_row(largest)?;
            let (all, most) = (batch.num_rows(), (bounds.batch_bytes / largest).max(1));
            Ok(stream::iter(
                (0..all).step_by(most).map(move |from| Ok(batch.slice(from, most.min(all - from)))),
            ))
        };
        rows.map(split).try_flatten().boxed()
    }))
}

/// A window function whose values may be large.
#[derive(Clone)]
struct Function {
    argument: Arc<dyn PhysicalExpr>,
    /// Whether its value has all arguments in the frame, and not one of them.
    collects: bool,
    frame_rows: usize,
    /// The sum of its arguments in the present partition, or the largest of them.
    bytes: usize,
}

impl Function {
    fn new(window: &Arc<dyn WindowExpr>) -> Option<Self> {
        let any = window.as_any();
        let aggregate = (any.downcast_ref().map(PlainAggregateWindowExpr::get_aggregate_expr))
            .or_else(|| any.downcast_ref().map(SlidingAggregateWindowExpr::get_aggregate_expr));
        let name = match aggregate {
            Some(aggregate) => aggregate.fun().name(),
            None => {
                let function = any.downcast_ref::<StandardWindowExpr>()?.get_standard_func_expr();
                function.as_any().downcast_ref::<WindowUDFExpr>()?.fun().name()
            }
        };
        let frame_rows = frame_rows(window.get_window_frame()).filter(|rows| *rows > SMALL_FRAME_ROWS)?;
        let field = window.field().ok()?;
        if matches!(name, "lag" | "lead") || is_small(field.data_type()) {
            return None;
        }
        let collects = matches!(name, "array_agg" | "string_agg");
        Some(Self { argument: window.expressions().into_iter().next()?, collects, frame_rows, bytes: 0 })
    }

    /// Estimates the bytes of its value in a partition of so many rows.
    fn value_bytes(&self, rows: usize) -> usize {
        match self.collects && self.frame_rows < rows {
            true => self.bytes / rows * self.frame_rows,
            false => self.bytes,
        }
    }
}

/// Returns the most rows of a frame; `None` if the values of its keys decide that.
fn frame_rows(frame: &WindowFrame) -> Option<usize> {
    let rows = |bound: &WindowFrameBound| match bound {
        WindowFrameBound::CurrentRow => Some(0),
        WindowFrameBound::Preceding(ScalarValue::UInt64(rows))
        | WindowFrameBound::Following(ScalarValue::UInt64(rows)) => usize::try_from((*rows)?).ok(),
        _ => None,
    };
    if frame.start_bound.is_unbounded() || frame.end_bound.is_unbounded() {
        return Some(usize::MAX);
    }
    (frame.units == WindowFrameUnits::Rows)
        .then_some(rows(&frame.start_bound)?.saturating_add(rows(&frame.end_bound)?))
}

/// Measures the rows of one stream, which come partition by partition.
#[derive(Clone)]
struct Meter {
    functions: Vec<Function>,
    keys: Vec<Arc<dyn PhysicalExpr>>,
    /// The keys and the rows of the present partition.
    present: Vec<ScalarValue>,
    rows: usize,
    /// The bytes of the values of earlier partitions, and of all arguments.
    earlier_bytes: usize,
    argument_bytes: usize,
}

impl Meter {
    fn new(windows: &[Arc<dyn WindowExpr>]) -> Option<Self> {
        let functions = Vec::from_iter(windows.iter().filter_map(Function::new));
        let keys = windows.first().filter(|_| !functions.is_empty())?.partition_by().to_vec();
        Some(Self { functions, keys, present: Vec::new(), rows: 0, earlier_bytes: 0, argument_bytes: 0 })
    }

    /// Takes the next rows; returns the most bytes that the values of one of them may have.
    fn add(&mut self, batch: &RecordBatch) -> Result<usize> {
        let Some(last) = batch.num_rows().checked_sub(1) else { return Ok(0) };
        let keys = evaluate_expressions_to_arrays(&self.keys, batch)?;
        let arguments =
            evaluate_expressions_to_arrays(self.functions.iter().map(|own| &own.argument), batch)?;
        let key =
            |row| keys.iter().map(|key| ScalarValue::try_from_array(key, row)).collect::<Result<Vec<_>>>();
        let goes_on = key(0)? == std::mem::replace(&mut self.present, key(last)?);
        let partitions = if keys.is_empty() {
            Vec::from_iter(std::iter::once(0..last + 1))
        } else {
            partition(&keys)?.ranges()
        };
        let mut largest = 0;
        for rows in partitions {
            if rows.start > 0 || !goes_on {
                (self.earlier_bytes, self.rows) = (self.all_bytes(), 0);
                self.functions.iter_mut().for_each(|function| function.bytes = 0);
            }
            self.rows += rows.len();
            for (function, argument) in self.functions.iter_mut().zip(&arguments) {
                let own = bytes(argument, rows.start, rows.end);
                self.argument_bytes += own;
                function.bytes = match function.collects {
                    true => function.bytes + own,
                    false => {
                        let least = function.bytes.max(SMALL_BYTES);
                        largest_row(std::slice::from_ref(argument), rows.clone(), least)
                            .unwrap_or(function.bytes)
                    }
                };
            }
            largest = largest.max(self.row_bytes());
        }
        Ok(largest)
    }

    fn row_bytes(&self) -> usize {
        self.functions.iter().map(|function| function.value_bytes(self.rows)).sum()
    }

    fn all_bytes(&self) -> usize {
        self.earlier_bytes.saturating_add(self.row_bytes().saturating_mul(self.rows))
    }

    /// Returns the bytes by which the values so far exceed their arguments.
    fn added_bytes(&self) -> usize {
        self.all_bytes().saturating_sub(self.argument_bytes)
    }
}
