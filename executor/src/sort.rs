//! Sorts the rows of a partition at once, if they fit in memory. DataFusion sorts each batch and merges hundreds of them,
//! which takes several times as long. It gets the rows that do not fit, and spills them.

mod order;

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, AsArray as _, BinaryArray, RecordBatch, make_array},
    compute::interleave,
    error::ArrowError,
    row::{RowConverter, SortField},
};
use datafusion::{
    common::{
        Result, exec_datafusion_err,
        runtime::SpawnedTask,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
        utils::memory::get_record_batch_memory_size,
    },
    execution::{
        SendableRecordBatchStream, TaskContext,
        memory_pool::{MemoryConsumer, MemoryReservation},
    },
    physical_expr::{LexOrdering, PhysicalSortExpr},
    physical_plan::{ExecutionPlan, sorts::sort::SortExec},
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use self::order::Entry;
use super::adapter::{Batches, Finish, bypassed};

/// Returns a plan whose sorts take this shortcut.
pub(super) fn apply(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    plan.transform_up(|plan| {
        let sort = plan.downcast_ref::<SortExec>().filter(|sort| sort.fetch().is_none());
        let Some((sort, converter)) = sort.and_then(|sort| Some((sort, converter(sort)?))) else {
            return Ok(Transformed::no(plan));
        };
        let keys = Arc::new((sort.expr().clone(), converter));
        let divide = move |rows, context: &Arc<TaskContext>, finish| {
            let memory =
                MemoryConsumer::new("MemorySort").with_can_spill(true).register(context.memory_pool());
            let held = Held { batches: Vec::new(), keys: Vec::new(), memory };
            let batch_rows = context.session_config().batch_size();
            stream::once(held.other_rows(rows, Arc::clone(&keys), batch_rows, finish)).try_flatten().boxed()
        };
        bypassed(["MemorySortExec", "MemorySortedExec"], (&plan, sort.input()), divide).map(Transformed::yes)
    })
    .data()
}

/// Returns the converter of a sort's keys to bytes that compare as they do, if there is one.
fn converter(sort: &SortExec) -> Option<RowConverter> {
    let schema = sort.input().schema();
    let field = |key: &PhysicalSortExpr| {
        Some(SortField::new_with_options(key.expr.data_type(&schema).ok()?, key.options))
    };
    RowConverter::new(sort.expr().iter().map(field).collect::<Option<_>>()?).ok()
}

/// The rows of one partition.
struct Held {
    batches: Vec<RecordBatch>,
    /// The keys of each batch.
    keys: Vec<BinaryArray>,
    memory: MemoryReservation,
}

impl Held {
    /// Passes all rows to `finish` in their order and returns none, or else returns all as they came.
    async fn other_rows(
        mut self,
        mut rows: SendableRecordBatchStream,
        keys: Arc<(LexOrdering, RowConverter)>,
        batch_rows: usize,
        finish: Finish,
    ) -> Result<Batches> {
        while let Some(batch) = rows.try_next().await? {
            if !self.add(&batch, &keys)? {
                return Ok(stream::iter(self.into_batches())
                    .chain(stream::iter([Ok(batch)]))
                    .chain(rows)
                    .boxed());
            }
        }
        if self.batches.len() < 2 {
            return Ok(stream::iter(self.into_batches()).boxed());
        }
        let keys = std::mem::take(&mut self.keys);
        let key_bytes = keys.iter().map(Array::get_buffer_memory_size).sum();
        let order = SpawnedTask::spawn_blocking(move || order::of(&keys)).await;
        let order = order.map_err(|error| exec_datafusion_err!("{error}"))?;
        self.memory.shrink(key_bytes);
        finish(match order.is_sorted_by_key(Entry::position) {
            true => stream::iter(self.into_batches()).boxed(),
            // Other tasks of the thread get their turn, such as the one that cancels the query.
            false => stream::iter(self.into_order(order, batch_rows)).then(after_yield).boxed(),
        });
        Ok(stream::empty().boxed())
    }

    /// Adds a batch, unless there is no memory for it.
    fn add(&mut self, batch: &RecordBatch, (order, converter): &(LexOrdering, RowConverter)) -> Result<bool> {
        if batch.num_rows() == 0 {
            return Ok(true);
        }
        let keys = order.iter().map(|key| key.expr.evaluate(batch)?.into_array(batch.num_rows()));
        let keys = converter.convert_columns(&keys.collect::<Result<Vec<_>>>()?)?;
        let Ok(keys) = keys.try_into_binary() else { return Ok(false) };
        // The sort of the entries needs room for as many again.
        let entries = 2 * size_of::<Entry>() * batch.num_rows();
        let bytes = get_record_batch_memory_size(batch) + keys.get_buffer_memory_size() + entries;
        if self.memory.try_grow(bytes).is_err() {
            return Ok(false);
        }
        self.batches.push(batch.clone());
        self.keys.push(keys);
        Ok(true)
    }

    /// Returns the batches as they came, and gives back the memory of each before it leaves.
    fn into_batches(self) -> impl Iterator<Item = Result<RecordBatch>> {
        let Self { batches, memory, .. } = self;
        memory.resize(batches.iter().map(get_record_batch_memory_size).sum());
        // The operator that takes the last batch no longer shares its memory with this one.
        let (mut memory, mut left) = (Some(memory), batches.len());
        batches.into_iter().map(move |batch| {
            left -= 1;
            memory.iter().for_each(|memory| memory.shrink(get_record_batch_memory_size(&batch)));
            memory.take_if(|_| left == 0);
            Ok(batch)
        })
    }

    /// Returns the rows in an order, in batches of at most so many rows.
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
        datasource::memory::MemorySourceConfig, physical_expr::expressions::col, physical_plan::collect,
        prelude::SessionConfig,
    };
    use proptest::prelude::*;

    use super::*;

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
    fn rows_that_do_not_fit_go_to_datafusion() {
        let rows = Vec::from_iter((0..20_000_i64).map(|row| (None, Some(row * 7919 % 1000), None, None)));
        let [ours, theirs] = plans(&rows, &[("b", true, false)]);
        let sorted = run(Arc::clone(&ours), Some(1 << 20));
        assert_eq!(ours.children()[0].metrics().unwrap().output_rows(), Some(rows.len()));
        assert_eq!(sorted, run(theirs, None));
    }
}
