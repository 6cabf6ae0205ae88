//! A window whose functions are aggregates of whole partitions, such as `avg(tlen) OVER (PARTITION BY chrom)`.
//!
//! The rows come partition by partition. Only those of the last partition wait for their values, in a file if they are
//! many. DataFusion's operator would hold all rows in memory.

use std::{ops::Range, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch, UInt32Array},
    compute::{partition, take},
    datatypes::SchemaRef,
};
use datafusion::{
    common::{Result, ScalarValue, utils::memory::get_record_batch_memory_size},
    execution::{
        TaskContext,
        memory_pool::{MemoryConsumer, MemoryReservation},
    },
    logical_expr::{EmitTo, GroupsAccumulator},
    physical_expr::{
        PhysicalExpr,
        aggregate::AggregateFunctionExpr,
        window::{AggregateWindowExpr as _, PlainAggregateWindowExpr, WindowExpr},
    },
    physical_expr_common::utils::evaluate_expressions_to_arrays as evaluate,
    physical_plan::{ExecutionPlan, SpillManager, metrics::ExecutionPlanMetricsSet, windows::WindowAggExec},
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::{adapter::replacing, buckets::Bucket};
use crate::resources::{Batches, spill};

type Exprs = Vec<Arc<dyn PhysicalExpr>>;

/// Returns this operator instead of a window; `None` if the window has other functions.
pub(super) fn plan(window: &WindowAggExec) -> Option<Arc<dyn ExecutionPlan>> {
    let calls: Arc<[Call]> = window.window_expr().iter().map(Call::new).collect::<Option<_>>()?;
    let (keys, schema) = (window.window_expr().first()?.partition_by().to_vec(), window.schema());
    let name = ("WindowTotalsExec", window.properties());
    Some(replacing(name, Arc::clone(window.input()), move |rows, context| {
        let files = spill::files(rows.schema(), &ExecutionPlanMetricsSet::new(), context);
        let totals = Totals::new(rows.boxed(), (&calls, &keys), context);
        let window = totals.map(|totals| Window { totals, schema: Arc::clone(&schema), files });
        let rows = stream::iter([window]).map_ok(|window| stream::try_unfold(window, Window::next));
        rows.try_flatten().try_flatten().boxed()
    }))
}

struct Call {
    aggregate: AggregateFunctionExpr,
    filter: Exprs,
}

impl Call {
    fn new(call: &Arc<dyn WindowExpr>) -> Option<Self> {
        let (plain, frame) =
            (call.as_any().downcast_ref::<PlainAggregateWindowExpr>()?, call.get_window_frame());
        let aggregate = plain.get_aggregate_expr();
        let is_suitable = frame.start_bound.is_unbounded()
            && frame.end_bound.is_unbounded()
            && aggregate.groups_accumulator_supported()
            && !aggregate.is_distinct()
            && aggregate.order_bys().is_empty();
        is_suitable.then(|| Self {
            aggregate: aggregate.clone(),
            filter: Vec::from_iter(plain.filter_expr().cloned()),
        })
    }
}

/// A batch in which some partitions end.
struct Closing {
    batch: RecordBatch,
    /// The partition of each row of these, where 0 is the one that was open before.
    partitions: UInt32Array,
    /// The value of each call for each of these partitions.
    values: Vec<ArrayRef>,
}

/// Reads the rows, and aggregates them.
struct Totals {
    rows: Batches,
    keys: Exprs,
    calls: Arc<[Call]>,
    /// Group 0 is the open partition.
    accumulators: Vec<Box<dyn GroupsAccumulator>>,
    /// The keys of the open partition; `None` before the first row and after the last.
    open: Option<Vec<ScalarValue>>,
    /// Rows of the open partition.
    waiting: Vec<RecordBatch>,
    memory: MemoryReservation,
    closing: Option<Closing>,
}

impl Totals {
    fn new(rows: Batches, (calls, keys): (&Arc<[Call]>, &Exprs), context: &TaskContext) -> Result<Self> {
        Ok(Self {
            rows: rows.try_filter(|batch| std::future::ready(batch.num_rows() > 0)).fuse().boxed(),
            keys: keys.clone(),
            calls: Arc::clone(calls),
            accumulators: calls
                .iter()
                .map(|call| call.aggregate.create_groups_accumulator())
                .collect::<Result<_>>()?,
            open: None,
            waiting: Vec::new(),
            memory: MemoryConsumer::new("WindowTotals").with_can_spill(true).register(context.memory_pool()),
            closing: None,
        })
    }

    /// Returns the next batch if all of it belongs to the open partition. Otherwise that partition is `closing`.
    async fn next_of_open(&mut self) -> Result<Option<RecordBatch>> {
        let Some(batch) = self.rows.try_next().await? else {
            if self.open.take().is_some() {
                let batch = RecordBatch::new_empty(Arc::new(arrow::datatypes::Schema::empty()));
                self.close(batch, &[], EmitTo::All)?;
            }
            return Ok(None);
        };
        let groups = self.groups(&batch)?;
        let last = groups.last().copied().unwrap_or_default();
        for (call, accumulator) in self.calls.iter().zip(&mut self.accumulators) {
            let (values, filter) =
                (evaluate(&call.aggregate.expressions(), &batch)?, evaluate(&call.filter, &batch)?);
            accumulator.update_batch(
                &values,
                &groups,
                filter.first().map(|own| own.as_boolean()),
                last + 1,
            )?;
        }
        if last == 0 {
            return Ok(Some(batch));
        }
        let closed = groups.get(..groups.partition_point(|group| *group < last)).unwrap_or_default();
        self.close(batch, closed, EmitTo::First(last)).map(|()| None)
    }

    /// Returns the partition of each row, and notes the keys of the last one.
    fn groups(&mut self, batch: &RecordBatch) -> Result<Vec<usize>> {
        let (keys, rows) = (evaluate(&self.keys, batch)?, batch.num_rows());
        let key =
            |row| keys.iter().map(|key| ScalarValue::try_from_array(key, row)).collect::<Result<Vec<_>>>();
        let first = key(0)?;
        let begins_another = self.open.replace(key(rows - 1)?).is_some_and(|open| open != first);
        let ranges: Vec<Range<usize>> = if keys.is_empty() {
            Vec::from_iter(std::iter::once(0..rows))
        } else {
            partition(&keys)?.ranges()
        };
        let mut groups = Vec::with_capacity(rows);
        (usize::from(begins_another)..).zip(ranges).for_each(|(group, rows)| groups.resize(rows.end, group));
        Ok(groups)
    }

    fn close(&mut self, batch: RecordBatch, groups: &[usize], closed: EmitTo) -> Result<()> {
        let values = self.accumulators.iter_mut().map(|own| own.evaluate(closed)).collect::<Result<_>>()?;
        let partitions = UInt32Array::from_iter_values(groups.iter().map(|group| *group as u32));
        self.closing = Some(Closing { batch, partitions, values });
        Ok(())
    }
}

struct Window {
    totals: Totals,
    schema: SchemaRef,
    files: SpillManager,
}

impl Window {
    /// Returns the rows of the partitions that end next.
    async fn next(mut self) -> Result<Option<(Batches, Self)>> {
        let mut spilled = None;
        while let Some(batch) = self.totals.next_of_open().await? {
            let fits = self.totals.memory.try_grow(get_record_batch_memory_size(&batch)).is_ok();
            self.totals.waiting.push(batch);
            if !fits {
                spilled = Some(self.spill().await?);
                break;
            }
        }
        let Some(Closing { batch, partitions, values }) = self.totals.closing.take() else { return Ok(None) };
        let (closed, schema) = (partitions.len(), Arc::clone(&self.schema));
        let open = (closed < batch.num_rows()).then(|| batch.slice(closed, batch.num_rows() - closed));
        let waiting = std::mem::replace(&mut self.totals.waiting, Vec::from_iter(open));
        let memory = self.totals.memory.take();
        let earlier = stream::iter(spilled).flat_map(Bucket::into_rows).chain(stream::iter(waiting).map(Ok));
        let earlier = earlier.map_ok(|batch| (UInt32Array::from_value(0, batch.num_rows()), batch));
        let last = (closed > 0).then(|| Ok((partitions, batch.slice(0, closed))));
        let rows = earlier.chain(stream::iter(last)).map(move |rows| {
            let _until_the_last = &memory;
            let (partitions, batch) = rows?;
            let values = values.iter().map(|values| take(values, &partitions, None));
            let columns = batch.columns().iter().cloned().map(Ok).chain(values).collect::<Result<_, _>>()?;
            Ok(RecordBatch::try_new(Arc::clone(&schema), columns)?)
        });
        Ok(Some((rows.boxed(), self)))
    }

    /// Writes the waiting rows to a file, and then the other batches of their partition.
    async fn spill(&mut self) -> Result<Bucket> {
        let waiting = stream::iter(std::mem::take(&mut self.totals.waiting)).map(Ok);
        self.totals.memory.free();
        let others = stream::try_unfold(&mut self.totals, |totals| async move {
            Ok(totals.next_of_open().await?.map(|batch| (batch, totals)))
        });
        Bucket::of(waiting.chain(others).boxed(), self.files.clone()).await
    }
}
