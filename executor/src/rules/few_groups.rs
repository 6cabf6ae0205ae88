//! Aggregates the batches in which few keys repeat, such as contigs, samples or flags, without a hash for each row.
//!
//! DataFusion's partial aggregate gets the other batches. The states of both go to the final aggregate, which merges them.
//! The state of a quantile grows with its values, so it is passed on whenever it has reached a certain size.

mod small_integers;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, BooleanArray, RecordBatch, UInt32Array},
    compute::take,
};
use datafusion::{
    common::{
        Result, ScalarValue,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    execution::{
        SendableRecordBatchStream, TaskContext,
        memory_pool::{MemoryConsumer, MemoryReservation},
    },
    logical_expr::{EmitTo, GroupsAccumulator},
    physical_expr::PhysicalExpr,
    physical_expr_common::{physical_expr::is_volatile, utils::evaluate_expressions_to_arrays},
    physical_plan::{
        ExecutionPlan,
        aggregates::{
            AggregateExec, AggregateMode,
            group_values::{GroupValues, new_group_values},
            order::{GroupClustering, GroupClusteringMode},
        },
    },
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use self::small_integers::SmallIntegers;
use super::adapter::{Finish, bypassed, replacing};
use crate::{
    key_codes::KeyCodes,
    resources::{Batches, memory::limit_bytes, slices},
};

/// The functions whose state of a group has a fixed size, if their arguments are numbers.
const FUNCTIONS: [&str; 9] = ["count", "sum", "avg", "min", "max", "stddev", "stddev_pop", "var", "var_pop"];
const QUANTILES: [&str; 3] = ["median", "percentile_cont", crate::quantiles::NAME];
/// A run of equal keys is aggregated as a whole if the runs of its batch have so many rows on average.
const RUN_ROWS_MIN: usize = 1024;
/// The bytes, for each row of a batch, at which the state of quantiles is passed on.
const BYTES_PER_BATCH_ROW: usize = 256;
/// Other groups may take one part in so many of the query's memory. Further rows go to DataFusion, which can spill.
const MEMORY_PARTS: usize = 16;
/// After so many batches in a row with too many keys, a partition looks at only one batch in so many.
const MISSES_MAX: usize = 8;

/// Returns a plan whose partial aggregates take this shortcut.
pub(crate) fn apply(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    plan.transform_up(|plan| {
        let Some(aggregate) = plan.downcast_ref::<AggregateExec>().filter(|own| is_suitable(own)) else {
            return Ok(Transformed::no(plan));
        };
        let (input, aggregate) = (aggregate.input(), Arc::new(aggregate.clone()));
        if has_quantile(&aggregate) {
            let each = move |rows, context: &Arc<TaskContext>| states(rows, &aggregate, context);
            return Ok(Transformed::yes(replacing(
                ("BatchStatesExec", plan.properties()),
                Arc::clone(input),
                each,
            )));
        }
        let divide = move |rows, context: &Arc<TaskContext>, finish| match Groups::new(
            Arc::clone(&aggregate),
            context,
        ) {
            Ok(groups) => other_rows(rows, groups, context.session_config().batch_size(), finish),
            Err(error) => stream::iter([Err(error)]).boxed(),
        };
        bypassed(["FewGroupsExec", "FewGroupsStateExec"], (&plan, input), divide).map(Transformed::yes)
    })
    .data()
}

fn has_quantile(aggregate: &AggregateExec) -> bool {
    aggregate.aggr_expr().iter().any(|call| QUANTILES.contains(&call.fun().name()))
}

fn is_suitable(aggregate: &AggregateExec) -> bool {
    let (keys, schema) = (aggregate.group_expr(), aggregate.input().schema());
    let has_codes = |key: &Arc<dyn PhysicalExpr>| {
        // Both aggregates may evaluate a key.
        !is_volatile(key) && key.data_type(&schema).is_ok_and(|own| KeyCodes::takes(&own))
    };
    *aggregate.mode() == AggregateMode::Partial
        && keys.is_single()
        && !keys.is_empty()
        && keys.expr().iter().all(|(key, _)| has_codes(key))
        && aggregate.limit_options().is_none()
        && *aggregate.group_clustering_mode() == GroupClusteringMode::None
        && aggregate.aggr_expr().iter().all(|call| {
            (FUNCTIONS.contains(&call.fun().name()) || QUANTILES.contains(&call.fun().name()))
                && call.field().data_type().is_primitive()
                && !call.is_distinct()
                && call.order_bys().is_empty()
                && call.groups_accumulator_supported()
        })
}

/// Returns the batches that `groups` do not take, and then passes their state to `finish`.
fn other_rows(rows: SendableRecordBatchStream, groups: Groups, batch_rows: usize, finish: Finish) -> Batches {
    let others =
        stream::try_unfold((rows, groups, finish), move |(mut rows, mut groups, finish)| async move {
            while let Some(batch) = rows.try_next().await? {
                if !groups.take(&batch)? {
                    return Ok(Some((batch, (rows, groups, finish))));
                }
            }
            if let Some(state) = groups.state()? {
                finish(stream::iter(slices(state, batch_rows)).boxed());
            }
            Ok(None)
        });
    others.boxed()
}

/// Returns the states of all rows, each of some batches.
fn states(rows: SendableRecordBatchStream, aggregate: &Arc<AggregateExec>, context: &TaskContext) -> Batches {
    let groups = match Groups::new(Arc::clone(aggregate), context) {
        Ok(groups) => groups,
        Err(error) => return stream::iter([Err(error)]).boxed(),
    };
    let states = stream::try_unfold((rows.fuse(), groups), |(mut rows, mut groups)| async {
        while (groups.keys.is_empty() || groups.memory.size() <= groups.bytes_max)
            && let Some(batch) = rows.try_next().await?
        {
            groups.add_any(&batch)?;
        }
        Ok(groups.state()?.map(|state| (state, (rows, groups))))
    });
    states.boxed()
}

/// The groups of one partition.
struct Groups {
    aggregate: Arc<AggregateExec>,
    keys: Box<dyn GroupValues>,
    accumulators: Accumulators,
    memory: MemoryReservation,
    bytes_max: usize,
    /// The batches since the last one that was taken.
    misses: usize,
    codes: KeyCodes,
    /// Present after a batch whose keys were one integer in no order.
    integers: Option<SmallIntegers>,
    /// The group of each row of a batch.
    groups: Vec<usize>,
}

/// The arguments of a call for one batch.
struct Arguments {
    values: Vec<ArrayRef>,
    filter: Option<BooleanArray>,
}

type Accumulators = Vec<Box<dyn GroupsAccumulator>>;

impl Groups {
    fn empty(aggregate: &AggregateExec) -> Result<(Box<dyn GroupValues>, Accumulators)> {
        let schema = aggregate.group_expr().group_schema(&aggregate.input().schema())?;
        let accumulators = aggregate.aggr_expr().iter().map(|call| call.create_groups_accumulator());
        Ok((new_group_values(schema, &GroupClustering::None)?, accumulators.collect::<Result<_>>()?))
    }

    fn new(aggregate: Arc<AggregateExec>, context: &TaskContext) -> Result<Self> {
        let (keys, accumulators) = Self::empty(&aggregate)?;
        let (config, limit) = (context.session_config(), limit_bytes(context.memory_pool().as_ref()));
        let bytes_max = match has_quantile(&aggregate) {
            true => config.batch_size() * BYTES_PER_BATCH_ROW,
            false => limit / MEMORY_PARTS / config.target_partitions(),
        };
        Ok(Self {
            keys,
            accumulators,
            memory: MemoryConsumer::new("FewGroups").register(context.memory_pool()),
            bytes_max,
            misses: 0,
            codes: KeyCodes::default(),
            integers: None,
            groups: Vec::new(),
            aggregate,
        })
    }

    /// Adds the rows of a batch to their groups, if it has few; returns whether it did.
    fn take(&mut self, batch: &RecordBatch) -> Result<bool> {
        self.misses += 1;
        if self.memory.size() > self.bytes_max
            || self.misses > MISSES_MAX && !self.misses.is_multiple_of(MISSES_MAX)
        {
            return Ok(false);
        }
        let keys = self.keys_of(batch)?;
        if !self.add_few(batch, &keys)? {
            return Ok(false);
        }
        self.count_memory();
        self.misses = 0;
        Ok(true)
    }

    /// Adds the rows of a batch to their groups, however many it has.
    fn add_any(&mut self, batch: &RecordBatch) -> Result<()> {
        let keys = self.keys_of(batch)?;
        if !self.add_few(batch, &keys)? {
            self.keys.intern(&keys, &mut self.groups)?;
            self.add(&self.arguments(batch)?)?;
        }
        self.count_memory();
        Ok(())
    }

    /// Adds the rows of a batch unless that needs a hash of each; returns whether it did.
    fn add_few(&mut self, batch: &RecordBatch, keys: &[ArrayRef]) -> Result<bool> {
        if let Some(integers) = &mut self.integers
            && integers.intern(keys, &mut *self.keys, &mut self.groups)?
        {
            return self.add(&self.arguments(batch)?).map(|()| true);
        }
        let Some(firsts) = self.codes.first_rows(keys) else { return Ok(false) };
        if matches!(keys, [key] if key.data_type().is_integer()) && !self.codes.are_runs() {
            self.integers.get_or_insert_with(SmallIntegers::new);
        }
        self.add_coded(batch, keys, firsts).map(|()| true)
    }

    fn count_memory(&self) {
        self.memory.resize(self.keys.size() + self.accumulators.iter().map(|own| own.size()).sum::<usize>());
    }

    fn keys_of(&self, batch: &RecordBatch) -> Result<Vec<ArrayRef>> {
        evaluate_expressions_to_arrays(self.aggregate.group_expr().expr().iter().map(|(key, _)| key), batch)
    }

    fn arguments(&self, batch: &RecordBatch) -> Result<Vec<Arguments>> {
        let (calls, rows) =
            (self.aggregate.aggr_expr().iter().zip(self.aggregate.filter_expr()), batch.num_rows());
        let arguments = calls.map(|(call, filter)| {
            let filter =
                filter.as_ref().map(|filter| filter.evaluate(batch)?.into_array(rows)).transpose()?;
            let filter = filter.map(|filter| filter.as_boolean().clone());
            let values = call.expressions().into_iter().map(|argument| match &filter {
                Some(filter) => argument.evaluate_selection(batch, filter)?.into_array(rows),
                None => argument.evaluate(batch)?.into_array(rows),
            });
            Ok(Arguments { values: values.collect::<Result<_>>()?, filter })
        });
        arguments.collect()
    }

    /// Adds the rows of a batch whose codes begin at the rows `firsts`.
    fn add_coded(&mut self, batch: &RecordBatch, keys: &[ArrayRef], firsts: Vec<u32>) -> Result<()> {
        let firsts = UInt32Array::from(firsts);
        let distinct = keys.iter().map(|key| take(key, &firsts, None)).collect::<Result<Vec<_>, _>>()?;
        self.keys.intern(&distinct, &mut self.groups)?;
        let (arguments, rows) = (self.arguments(batch)?, batch.num_rows());
        // The two kinds of accumulators differ in their state of no values.
        let has_all_rows = |own: &Arguments| {
            own.filter.is_none() && own.values.iter().all(|values| values.logical_null_count() == 0)
        };
        // The state of a quantile is no smaller than a run.
        let has_quantile = has_quantile(&self.aggregate);
        if firsts.len() * RUN_ROWS_MIN > rows
            || has_quantile
            || !arguments.iter().all(has_all_rows)
            || !self.codes.are_runs()
        {
            self.codes.spread(firsts.values(), &mut self.groups);
            return self.add(&arguments);
        }
        let bounds = Vec::from_iter(firsts.values().iter().map(|row| *row as usize).chain([rows]));
        let calls = self.aggregate.aggr_expr().iter().zip(&arguments);
        for ((call, arguments), accumulator) in calls.zip(&mut self.accumulators) {
            for (&[start, end], group) in bounds.array_windows().zip(&self.groups) {
                let mut run = call.create_accumulator()?;
                run.update_batch(&Vec::from_iter(
                    arguments.values.iter().map(|own| own.slice(start, end - start)),
                ))?;
                let state = run.state()?.iter().map(ScalarValue::to_array).collect::<Result<Vec<_>>>()?;
                accumulator.merge_batch(&state, &[*group], self.keys.len())?;
            }
        }
        Ok(())
    }

    /// Adds each row to its group.
    fn add(&mut self, arguments: &[Arguments]) -> Result<()> {
        let mut calls = arguments.iter().zip(&mut self.accumulators);
        calls.try_for_each(|(Arguments { values, filter }, accumulator)| {
            accumulator.update_batch(values, &self.groups, filter.as_ref(), self.keys.len())
        })
    }

    /// Takes the rows that a partial aggregate gives for the groups; `None` if there are none.
    fn state(&mut self) -> Result<Option<RecordBatch>> {
        if self.keys.is_empty() {
            return Ok(None);
        }
        let mut columns = self.keys.emit(EmitTo::All)?;
        for accumulator in &mut self.accumulators {
            columns.extend(accumulator.state(EmitTo::All)?);
        }
        (self.keys, self.accumulators) = Self::empty(&self.aggregate)?;
        self.integers = None;
        self.memory.free();
        Ok(Some(RecordBatch::try_new(self.aggregate.schema(), columns)?))
    }
}
