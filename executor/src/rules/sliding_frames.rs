//! Aggregates of RANGE frames over a numeric key, such as `avg(mapq) OVER (ORDER BY pos RANGE 500 PRECEDING)`.
//!
//! DataFusion's operator finds each frame with several allocations, which take most of its time.

use std::{ops::Range, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch, UInt32Array},
    compute::{cast, concat_batches, partition, take},
    datatypes::{DataType, Decimal128Type, SchemaRef},
};
use datafusion::{
    common::{Result, ScalarValue, internal_err},
    logical_expr::{Accumulator, WindowFrameBound, WindowFrameUnits},
    physical_expr::{
        PhysicalExpr, PhysicalSortExpr,
        window::{AggregateWindowExpr, PlainAggregateWindowExpr, SlidingAggregateWindowExpr, WindowExpr},
    },
    physical_expr_common::utils::evaluate_expressions_to_arrays,
    physical_plan::{ExecutionPlan, InputOrderMode, windows::BoundedWindowAggExec},
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::adapter::replacing;
use crate::resources::slices;

/// The type of all keys. They are then negated if their order is descending, and NULL becomes one of the two extremes.
const KEY: DataType = DataType::Decimal128(38, 0);

/// Returns this operator instead of a window; `None` if the window has other functions or frames.
pub(super) fn plan(window: &BoundedWindowAggExec) -> Option<Arc<dyn ExecutionPlan>> {
    let (first, input) = (window.window_expr().first()?, window.input());
    let [order] = first.order_by() else { return None };
    let key = order.expr.data_type(&input.schema()).ok()?;
    let is_shared = |call: &Arc<dyn WindowExpr>| {
        call.order_by() == first.order_by() && call.partition_by() == first.partition_by()
    };
    if window.input_order_mode != InputOrderMode::Sorted
        || !(key.is_integer() || key == KEY)
        || !window.window_expr().iter().all(is_shared)
    {
        return None;
    }
    let calls: Vec<_> = window.window_expr().iter().map(Call::new).collect::<Option<_>>()?;
    let (partition_by, order, schema) = (first.partition_by().to_vec(), order.clone(), window.schema());
    Some(replacing(("SlidingFramesExec", window.properties()), Arc::clone(input), move |rows, context| {
        let mut frames = Frames {
            calls: calls.iter().map(|call| (call.clone(), None)).collect(),
            partition_by: partition_by.clone(),
            order: order.clone(),
            schema: Arc::clone(&schema),
            kept: RecordBatch::new_empty(rows.schema()),
            done: 0,
            arrived: Vec::new(),
        };
        let batch_rows = context.session_config().batch_size();
        let batches = rows.map_ok(Some).chain(stream::iter([Ok(None)]));
        let results = batches.map(move |batch| frames.push(batch?));
        results.map_ok(move |batch| stream::iter(slices(batch, batch_rows))).try_flatten().boxed()
    }))
}

#[derive(Clone)]
struct Call {
    expr: Arc<dyn WindowExpr>,
    /// The numbers that are added to a key for the bounds of its frame. Without a start, the partition's counts.
    start: Option<i128>,
    end: i128,
}

/// The last frame of a call.
struct Frame {
    rows: Range<usize>,
    accumulator: Box<dyn Accumulator>,
}

impl Call {
    fn new(call: &Arc<dyn WindowExpr>) -> Option<Self> {
        let frame = Some(call.get_window_frame()).filter(|own| own.units == WindowFrameUnits::Range)?;
        let offset = |bound: &WindowFrameBound| {
            let (offset, sign) = match bound {
                WindowFrameBound::Preceding(offset) => (offset, -1),
                WindowFrameBound::Following(offset) => (offset, 1),
                WindowFrameBound::CurrentRow => return Some(0),
            };
            let Ok(ScalarValue::Decimal128(Some(offset), ..)) = offset.cast_to(&KEY) else { return None };
            Some(sign * offset)
        };
        let start = match call.as_any().is::<PlainAggregateWindowExpr>() {
            true => frame.start_bound.is_unbounded().then_some(None)?,
            false => Some(offset(&frame.start_bound)?),
        };
        let own = Self { expr: Arc::clone(call), start, end: offset(&frame.end_bound)? };
        own.aggregate().is_some().then_some(own)
    }

    fn aggregate(&self) -> Option<&dyn AggregateWindowExpr> {
        match self.expr.as_any().downcast_ref::<PlainAggregateWindowExpr>() {
            Some(plain) => Some(plain),
            None => Some(self.expr.as_any().downcast_ref::<SlidingAggregateWindowExpr>()?),
        }
    }

    /// Returns the values of some rows, the first of which follows that of the `last` frame.
    fn values(&self, input: &Input, wanted: &Range<usize>, last: &mut Option<Frame>) -> Result<ArrayRef> {
        let Input { rows, keys, partitions } = input;
        let Some(aggregate) = self.aggregate() else { return internal_err!("the call is no aggregate") };
        let arguments = aggregate.evaluate_args(rows)?;
        let filter = evaluate_expressions_to_arrays(aggregate.filter_expr(), rows)?;
        let filter = filter.first().map(|own| own.as_boolean());
        let (mut values, mut indexes) = (Vec::new(), Vec::with_capacity(wanted.len()));
        for partition in partitions {
            let own = partition.start.max(wanted.start)..partition.end.min(wanted.end);
            if own.is_empty() {
                continue;
            }
            let mut frame = match last.take() {
                Some(frame) if own.start > partition.start => frame,
                _ => Frame { rows: own.start..own.start, accumulator: aggregate.get_accumulator()? },
            };
            let keys = keys.get(..partition.end).unwrap_or_default();
            let skip = |from: usize, is_before: &dyn Fn(i128) -> bool| {
                from + keys.iter().skip(from).take_while(|key| is_before(**key)).count()
            };
            for (row, key) in keys.iter().enumerate().take(own.end).skip(own.start) {
                let (least, most) = (self.start.map(|offset| moved(*key, offset)), moved(*key, self.end));
                let start = skip(frame.rows.start, &|key| Some(key) < least);
                let next = start..skip(frame.rows.end, &|key| key <= most).max(start);
                if row == own.start || next != frame.rows {
                    let Frame { rows, accumulator } = &mut frame;
                    let value = aggregate.get_aggregate_result_inside_range(
                        rows,
                        &next,
                        &arguments,
                        accumulator,
                        filter,
                    );
                    values.push(value?);
                    *rows = next;
                }
                indexes.push(values.len() as u32 - 1);
            }
            *last = Some(frame);
        }
        Ok(take(&ScalarValue::iter_to_array(values)?, &UInt32Array::from(indexes), None)?)
    }
}

/// Adds an offset to a key. NULL stays, and no other key reaches it.
fn moved(key: i128, offset: i128) -> i128 {
    match key {
        i128::MIN | i128::MAX => key,
        _ => key.saturating_add(offset).clamp(i128::MIN + 1, i128::MAX - 1),
    }
}

/// Some consecutive rows of a stream.
struct Input {
    rows: RecordBatch,
    /// The keys, which ascend in each of the `partitions`.
    keys: Vec<i128>,
    partitions: Vec<Range<usize>>,
}

/// The window of one stream.
struct Frames {
    calls: Vec<(Call, Option<Frame>)>,
    partition_by: Vec<Arc<dyn PhysicalExpr>>,
    order: PhysicalSortExpr,
    schema: SchemaRef,
    /// The rows that are still needed. The first ones, as many as `done`, have left with their values.
    kept: RecordBatch,
    done: usize,
    /// The rows after these.
    arrived: Vec<RecordBatch>,
}

impl Frames {
    /// Takes a batch, or `None` at the end, and returns the rows whose frames are now complete.
    fn push(&mut self, batch: Option<RecordBatch>) -> Result<RecordBatch> {
        let is_end = batch.is_none();
        self.arrived.extend(batch);
        // A long frame is not copied again for each batch.
        if !is_end && 2 * self.arrived.iter().map(RecordBatch::num_rows).sum::<usize>() < self.kept.num_rows()
        {
            return Ok(RecordBatch::new_empty(Arc::clone(&self.schema)));
        }
        self.kept = concat_batches(self.kept.schema_ref(), std::iter::once(&self.kept).chain(&self.arrived))?;
        self.arrived.clear();
        let input = self.input()?;
        let reach = self.calls.iter().map(|(call, _)| call.end).max().unwrap_or(0);
        let open = input.partitions.last().filter(|_| !is_end);
        let open = open.and_then(|rows| input.keys.get(rows.clone())).unwrap_or_default();
        let waiting = open.len() - open.partition_point(|key| Some(&moved(*key, reach)) < open.last());
        let wanted = self.done..input.keys.len() - waiting;
        if wanted.is_empty() {
            return Ok(RecordBatch::new_empty(Arc::clone(&self.schema)));
        }
        let mut columns = input.rows.slice(wanted.start, wanted.len()).columns().to_vec();
        for (call, frame) in &mut self.calls {
            columns.push(call.values(&input, &wanted, frame)?);
        }
        self.release(wanted.end);
        Ok(RecordBatch::try_new(Arc::clone(&self.schema), columns)?)
    }

    fn input(&self) -> Result<Input> {
        let (rows, options) = (self.kept.clone(), self.order.options);
        let keys = cast(&self.order.expr.evaluate(&rows)?.into_array(rows.num_rows())?, &KEY)?;
        let (sign, null) = (
            if options.descending { -1 } else { 1 },
            if options.nulls_first { i128::MIN } else { i128::MAX },
        );
        let keys = keys.as_primitive::<Decimal128Type>().iter().map(|key| key.map_or(null, |key| sign * key));
        let partitions = match self.partition_by.is_empty() {
            true => std::iter::once(0..rows.num_rows()).collect(),
            false => partition(&evaluate_expressions_to_arrays(&self.partition_by, &rows)?)?.ranges(),
        };
        Ok(Input { keys: keys.collect(), rows, partitions })
    }

    /// Drops the rows that no later frame needs, after so many have left.
    fn release(&mut self, done: usize) {
        let needed = self.calls.iter().filter_map(|(call, frame)| {
            frame.as_ref().map(|frame| if call.start.is_some() { frame.rows.start } else { frame.rows.end })
        });
        // One more row stays, which shows whether a partition goes on and whether a running frame is empty.
        let dropped = needed.fold(done, usize::min).saturating_sub(1);
        for Frame { rows, .. } in self.calls.iter_mut().filter_map(|(_, frame)| frame.as_mut()) {
            *rows = rows.start.saturating_sub(dropped)..rows.end - dropped;
        }
        (self.kept, self.done) = (self.kept.slice(dropped, self.kept.num_rows() - dropped), done - dropped);
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::Int64Array;
    use datafusion::{
        common::tree_node::TreeNode as _,
        datasource::MemTable,
        physical_plan::collect,
        prelude::{SessionConfig, SessionContext},
    };
    use proptest::{prelude::*, sample::select};

    use super::*;
    use crate::rules::whole_windows::apply;

    const FRAMES: [&str; 8] = [
        "3 PRECEDING AND 2 FOLLOWING",
        "CURRENT ROW AND CURRENT ROW",
        "UNBOUNDED PRECEDING AND CURRENT ROW",
        "UNBOUNDED PRECEDING AND 4 FOLLOWING",
        "UNBOUNDED PRECEDING AND 2 PRECEDING",
        "5 PRECEDING AND 2 PRECEDING",
        "1 FOLLOWING AND 3 FOLLOWING",
        "100 PRECEDING AND 100 FOLLOWING",
    ];

    /// Returns the rows of a query: by this operator in batches of a size, or by DataFusion's in one batch.
    async fn rows_of(table: &RecordBatch, query: &str, batch_rows: Option<usize>) -> RecordBatch {
        let config =
            SessionConfig::new().with_target_partitions(1).with_batch_size(batch_rows.unwrap_or(999));
        let session = SessionContext::new_with_config(config);
        let table = MemTable::try_new(table.schema(), vec![vec![table.clone()]]).unwrap();
        session.register_table("t", Arc::new(table)).unwrap();
        let mut plan = session.sql(query).await.unwrap().create_physical_plan().await.unwrap();
        if batch_rows.is_some() {
            plan = apply(plan).unwrap();
            assert!(plan.exists(|own| Ok(own.name() == "SlidingFramesExec")).unwrap());
        }
        concat_batches(&plan.schema(), &collect(plan, session.task_ctx()).await.unwrap()).unwrap()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(100))]

        #[test]
        fn the_values_are_those_of_datafusion(
            rows in prop::collection::vec(prop::array::uniform3(prop::option::weighted(0.85, 0..20_i64)), 1..60),
            partition in select(&["", "PARTITION BY p % 3"][..]),
            order in select(&["", "DESC", "NULLS FIRST", "DESC NULLS LAST"][..]),
            frames in prop::array::uniform3(select(&FRAMES[..])),
            batch_rows in 1..12_usize,
        ) {
            let column = |index: usize| Arc::new(Int64Array::from_iter(rows.iter().map(|row| row[index]))) as ArrayRef;
            let table = RecordBatch::try_from_iter([("p", column(0)), ("k", column(1)), ("v", column(2))]).unwrap();
            let [a, b, c] = frames.map(|frame| format!("OVER ({partition} ORDER BY k {order} RANGE BETWEEN {frame})"));
            let query = format!("SELECT *, sum(v) {a}, max(v) {b}, count(*) FILTER (WHERE v > 5) {c} FROM t ORDER BY p, k, v");
            let tasks = tokio::runtime::Builder::new_current_thread().build().unwrap();
            let [ours, theirs] = [Some(batch_rows), None].map(|rows| tasks.block_on(rows_of(&table, &query, rows)));
            prop_assert_eq!(ours, theirs);
        }
    }
}
