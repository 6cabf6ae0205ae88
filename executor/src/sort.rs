//! Sorts a stream: as many rows at once as fit into memory. If there are more, each such *run* goes to a file, and
//! DataFusion merges the files.
//!
//! DataFusion's own sort merges hundreds of sorted batches for each run, which takes several times as long. It also asks
//! for more memory after it has sorted, and fails if that is refused.

mod order;

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, AsArray as _, RecordBatch, make_array},
    compute::interleave,
    datatypes::{Schema, SchemaRef},
    error::ArrowError,
    row::{RowConverter, Rows, SortField},
};
use datafusion::{
    common::{Result, exec_datafusion_err, runtime::SpawnedTask, utils::memory::RecordBatchMemoryCounter},
    execution::{
        TaskContext,
        memory_pool::{MemoryConsumer, MemoryReservation},
    },
    physical_expr::{LexOrdering, PhysicalSortExpr},
    physical_expr_common::utils::evaluate_expressions_to_arrays,
    physical_plan::{
        ExecutionPlan as _, SpillManager,
        metrics::{BaselineMetrics, ExecutionPlanMetricsSet, RecordOutput as _, Time},
        sorts::{
            sort::SortExec,
            streaming_merge::{SortedSpillFile, StreamingMergeBuilder},
        },
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use self::order::Entry;
use crate::resources::{Batches, begun::Begun, memory::MERGE, reactor::off_the_reactor, slices, spill};

/// The fewest batches of a run. The merge holds a few batches of each run that it reads.
const RUN_BATCHES_MIN: usize = 128;

/// The sort of one stream.
pub(crate) struct Sort {
    pub(crate) order: LexOrdering,
    pub(crate) metrics: ExecutionPlanMetricsSet,
}

impl Sort {
    /// Returns a sort whose metrics nobody reads.
    pub(crate) fn by(order: LexOrdering) -> Self {
        Self { order, metrics: ExecutionPlanMetricsSet::new() }
    }

    /// Returns the rows in their order.
    pub(crate) fn of(self, rows: Batches, schema: SchemaRef, context: Arc<TaskContext>) -> Batches {
        stream::once(self.sorted(rows, schema, context)).try_flatten().boxed()
    }

    async fn sorted(self, rows: Batches, schema: SchemaRef, context: Arc<TaskContext>) -> Result<Batches> {
        let Some(converter) = key_converter(&self.order, &schema) else {
            return Ok(SortExec::new(self.order, Begun::plan(rows, schema)?).execute(0, context)?.boxed());
        };
        let (pool, batch_rows) = (context.memory_pool(), context.session_config().batch_size());
        let (metrics, mut rows) = (BaselineMetrics::new(&self.metrics, 0), rows.fuse());
        let memory = MemoryConsumer::new("Sort").with_can_spill(true).register(pool);
        let (files, mut runs) = (spill::files(Arc::clone(&schema), &self.metrics, &context), Vec::new());
        while !rows.is_done() {
            let mut run = Run::new(memory.new_empty(), metrics.elapsed_compute().clone());
            while let Some(batch) = rows.try_next().await?
                && run.add(batch, &self.order, &converter)?
            {}
            if rows.is_done() && runs.is_empty() {
                let sorted = run.sorted(batch_rows).await?;
                return Ok(sorted.map_ok(move |batch| batch.record_output(&metrics)).boxed());
            }
            runs.extend(run.spilled(batch_rows, &files).await?);
        }
        let merge = StreamingMergeBuilder::new()
            .with_sorted_spill_files(runs)
            .with_spill_manager(files)
            .with_schema(schema)
            .with_expressions(&self.order)
            .with_metrics(metrics)
            .with_batch_size(batch_rows)
            .with_reservation(MemoryConsumer::new(MERGE).register(pool));
        Ok(merge.build()?.boxed())
    }
}

/// Returns the converter of sort keys to bytes that compare as they do, if there is one.
pub(crate) fn key_converter(keys: &[PhysicalSortExpr], schema: &Schema) -> Option<RowConverter> {
    let field = |key: &PhysicalSortExpr| {
        Some(SortField::new_with_options(key.expr.data_type(schema).ok()?, key.options))
    };
    RowConverter::new(keys.iter().map(field).collect::<Option<_>>()?).ok()
}

/// Rows that are sorted at once.
struct Run {
    batches: Vec<RecordBatch>,
    /// The keys of each batch.
    keys: Vec<Rows>,
    counter: RecordBatchMemoryCounter,
    memory: MemoryReservation,
    time: Time,
}

impl Run {
    fn new(memory: MemoryReservation, time: Time) -> Self {
        Self {
            batches: Vec::new(),
            keys: Vec::new(),
            counter: RecordBatchMemoryCounter::default(),
            memory,
            time,
        }
    }

    /// Adds a batch, and returns whether there is memory for more.
    fn add(&mut self, batch: RecordBatch, order: &LexOrdering, converter: &RowConverter) -> Result<bool> {
        if batch.num_rows() == 0 {
            return Ok(true);
        }
        let _timer = self.time.timer();
        let keys = evaluate_expressions_to_arrays(order.iter().map(|key| &key.expr), &batch)?;
        let keys = converter.convert_columns(&keys)?;
        // The sort of the entries needs room for as many again.
        let entries = 2 * size_of::<Entry>() * batch.num_rows();
        let bytes = self.counter.count_batch(&batch) + keys.size() + entries;
        let fits = self.memory.try_grow(bytes).is_ok();
        if !fits {
            self.memory.grow(bytes);
        }
        self.batches.push(batch);
        self.keys.push(keys);
        Ok(fits)
    }

    /// Returns the rows in their order, in batches of at most so many rows.
    async fn sorted(mut self, batch_rows: usize) -> Result<Batches> {
        let (keys, time) = (std::mem::take(&mut self.keys), self.time.clone());
        let key_bytes = keys.iter().map(Rows::size).sum();
        let order = SpawnedTask::spawn_blocking(move || {
            let _timer = time.timer();
            order::of(&keys)
        });
        let order = order.await.map_err(|error| exec_datafusion_err!("{error}"))?;
        self.memory.shrink(key_bytes);
        if order.is_sorted_by_key(Entry::position) {
            return Ok(self.into_batches(batch_rows));
        }
        // Other tasks of the thread get their turn, such as the one that cancels the query.
        Ok(stream::iter(self.into_order(order, batch_rows)).then(after_yield).boxed())
    }

    /// Writes the rows to a file in their order; `None` if there are none.
    async fn spilled(self, batch_rows: usize, files: &SpillManager) -> Result<Option<SortedSpillFile>> {
        let rows: usize = self.batches.iter().map(RecordBatch::num_rows).sum();
        let mut sorted = self.sorted((rows / RUN_BATCHES_MIN).clamp(1, batch_rows)).await?;
        let (mut file, mut largest) = (files.create_in_progress_file("run")?, 0);
        while let Some(batch) = sorted.try_next().await? {
            largest = largest.max(off_the_reactor(|| file.append_batch(&batch))?);
        }
        Ok(file.finish()?.map(|file| SortedSpillFile { file, max_record_batch_memory: largest }))
    }

    /// Returns rows that are in order already. Each batch gives its share of the memory back when it leaves.
    fn into_batches(self, batch_rows: usize) -> Batches {
        let Self { batches, memory, .. } = self;
        let share = memory.size() / batches.len().max(1);
        let batches = batches.into_iter().inspect(move |_| memory.shrink(share));
        stream::iter(batches.flat_map(move |batch| slices(batch, batch_rows))).then(after_yield).boxed()
    }

    fn into_order(
        self,
        order: Vec<Entry>,
        mut batch_rows: usize,
    ) -> impl Iterator<Item = Result<RecordBatch>> {
        let mut done = 0;
        std::iter::from_fn(move || {
            loop {
                let entries = order.get(done..)?.chunks(batch_rows).next()?;
                match self.take(entries) {
                    Err(ArrowError::OffsetOverflowError(_)) if batch_rows > 1 => batch_rows /= 2,
                    batch => {
                        done += entries.len();
                        return Some(batch.map_err(Into::into));
                    }
                }
            }
        })
    }

    fn take(&self, entries: &[Entry]) -> Result<RecordBatch, ArrowError> {
        let _timer = self.time.timer();
        // Some kernels take time for each array that they are given.
        let (mut used, mut indexes) = (Vec::new(), vec![None; self.batches.len()]);
        let positions = entries.iter().map(Entry::position).filter_map(|(batch, row)| {
            let own = self.batches.get(batch)?;
            let index = indexes.get_mut(batch)?.get_or_insert_with(|| {
                used.push(own);
                used.len() - 1
            });
            Some((*index, row))
        });
        let mut all = Vec::with_capacity(entries.len());
        all.extend(positions);
        let first =
            used.first().ok_or_else(|| ArrowError::ComputeError("there are no rows to take".into()))?;
        let column = |index| take_values(&Vec::from_iter(used.iter().map(|own| &**own.column(index))), &all);
        let columns = (0..first.num_columns()).map(column).collect::<Result<_, _>>()?;
        let options = arrow::array::RecordBatchOptions::new().with_row_count(Some(entries.len()));
        RecordBatch::try_new_with_options(first.schema(), columns, &options)
    }
}

async fn after_yield<T>(value: T) -> T {
    tokio::task::yield_now().await;
    value
}

/// Returns the values at some indexes of several arrays. A dictionary that all of them share stays as it is.
fn take_values(arrays: &[&dyn Array], positions: &[(usize, usize)]) -> Result<ArrayRef, ArrowError> {
    let dictionaries: Option<Vec<_>> = arrays.iter().map(|own| own.as_any_dictionary_opt()).collect();
    match dictionaries.as_deref() {
        Some(all @ [first, ..]) if all.iter().all(|own| Arc::ptr_eq(own.values(), first.values())) => {
            let keys = interleave(&Vec::from_iter(all.iter().map(|own| own.keys())), positions)?;
            let data = keys.into_data().into_builder().data_type(first.data_type().clone());
            Ok(make_array(data.add_child_data(first.values().to_data()).build()?))
        }
        _ => interleave(arrays, positions),
    }
}

#[cfg(test)]
mod tests {
    use arrow::{
        array::{DictionaryArray, Float64Array, Int32Array, Int64Array, StringArray},
        compute::{SortOptions, cast, concat_batches},
        datatypes::DataType,
    };
    use datafusion::{
        datasource::memory::MemorySourceConfig,
        physical_expr::expressions::col,
        physical_plan::{ExecutionPlan, collect},
        prelude::SessionConfig,
    };
    use proptest::prelude::*;

    use super::*;
    use crate::rules::large_sort::apply;

    type Row = (Option<String>, Option<i64>, Option<f64>, Option<i32>);

    fn batch(rows: &[Row], first: usize, names: &ArrayRef) -> RecordBatch {
        let keys = Int32Array::from_iter(rows.iter().map(|row| row.3));
        let columns: [(&str, ArrayRef, bool); 5] = [
            ("a", Arc::new(StringArray::from_iter(rows.iter().map(|row| row.0.clone()))), true),
            ("b", Arc::new(Int64Array::from_iter(rows.iter().map(|row| row.1))), true),
            ("c", Arc::new(Float64Array::from_iter(rows.iter().map(|row| row.2))), true),
            ("d", Arc::new(DictionaryArray::new(keys, Arc::clone(names))), true),
            (
                "n",
                Arc::new(Int64Array::from_iter_values((first..first + rows.len()).map(|row| row as i64))),
                true,
            ),
        ];
        RecordBatch::try_from_iter_with_nullable(columns).unwrap()
    }

    /// Runs a plan in a pool of so many bytes, and returns its columns as strings.
    fn run(plan: Arc<dyn ExecutionPlan>, bytes: Option<usize>) -> Vec<ArrayRef> {
        let mut runtime = datafusion::execution::runtime_env::RuntimeEnvBuilder::new();
        if let Some(bytes) = bytes {
            runtime = runtime.with_memory_limit(bytes, 1.0);
        }
        let config = SessionConfig::new().with_batch_size(50).with_sort_spill_reservation_bytes(0);
        let context =
            TaskContext::default().with_session_config(config).with_runtime(runtime.build_arc().unwrap());
        let schema = plan.schema();
        let tasks = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let batches = tasks.block_on(collect(plan, Arc::new(context))).unwrap();
        let all = concat_batches(&schema, &batches).unwrap();
        all.columns().iter().map(|column| cast(column, &DataType::Utf8).unwrap()).collect()
    }

    fn plans(rows: &[Row], keys: &[(&str, bool, bool)]) -> [Arc<dyn ExecutionPlan>; 2] {
        let names: ArrayRef = Arc::new(StringArray::from(vec!["chr2", "chr10", "chr1"]));
        let batches =
            Vec::from_iter(rows.chunks(37).enumerate().map(|(index, rows)| batch(rows, 37 * index, &names)));
        let schema = batches[0].schema();
        let input = MemorySourceConfig::try_new_exec(&[batches], Arc::clone(&schema), None).unwrap();
        let keys = keys.iter().chain(&[("n", false, false)]).map(|&(name, descending, nulls_first)| {
            PhysicalSortExpr::new(col(name, &schema).unwrap(), SortOptions { descending, nulls_first })
        });
        let sort: Arc<dyn ExecutionPlan> = Arc::new(SortExec::new(LexOrdering::new(keys).unwrap(), input));
        [apply(Arc::clone(&sort)).unwrap(), sort]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(60))]

        #[test]
        fn the_order_is_that_of_datafusion(
            rows in prop::collection::vec((
                prop::option::of("(read of lane )?[ab\\x00]{0,2}"),
                prop::option::of(prop_oneof![-2..3_i64, any::<i64>()]),
                prop::option::of(prop::sample::select(&[0.0, -0.0, 1.5, f64::NAN, f64::NEG_INFINITY][..])),
                prop::option::of(0..3),
            ), 1..300),
            keys in prop::collection::vec((prop::sample::select(&["a", "b", "c", "d"][..]), any::<bool>(), any::<bool>()), 0..4),
        ) {
            let [ours, theirs] = plans(&rows, &keys).map(|plan| run(plan, None));
            prop_assert_eq!(ours, theirs);
        }
    }

    #[test]
    fn rows_that_do_not_fit_are_merged_from_files() {
        let rows = Vec::from_iter((0..20_000_i64).map(|row| (None, Some(row * 7919 % 1000), None, None)));
        let [ours, theirs] = plans(&rows, &[("b", true, false)]);
        let sorted = run(Arc::clone(&ours), Some(100_000));
        let metrics = ours.metrics().unwrap();
        assert_eq!(metrics.output_rows(), Some(rows.len()));
        assert!(metrics.spilled_rows() >= Some(rows.len()), "{metrics}");
        assert_eq!(sorted, run(theirs, None));
    }
}
