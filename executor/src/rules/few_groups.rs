//! Aggregates the batches in which few keys repeat, such as contigs, samples or flags, without a hash for each row.
//!
//! DataFusion's partial aggregate gets the other batches. The states of both go to the final aggregate, which merges them.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch, UInt32Array},
    compute::take,
};
use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    execution::{
        SendableRecordBatchStream, TaskContext,
        memory_pool::{MemoryConsumer, MemoryReservation},
    },
    logical_expr::{EmitTo, GroupsAccumulator},
    physical_expr::PhysicalExpr,
    physical_expr_common::physical_expr::is_volatile,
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

use super::adapter::{Batches, Finish, bypassed};
use crate::key_codes::KeyCodes;

/// The functions whose state of a group has a fixed size, if their arguments are numbers.
const FUNCTIONS: [&str; 5] = ["count", "sum", "avg", "min", "max"];
/// The bytes of groups, for each row of a batch, beyond which a partition leaves all rows to DataFusion, which can spill.
const BYTES_PER_BATCH_ROW: usize = 256;
/// After so many batches in a row with too many keys, a partition looks at only one batch in so many.
const PATIENCE: usize = 8;

/// Returns a plan whose partial aggregates take this shortcut.
pub(crate) fn apply(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    plan.transform_up(|plan| {
        let Some(aggregate) = plan.downcast_ref::<AggregateExec>().filter(|own| is_suitable(own)) else {
            return Ok(Transformed::no(plan));
        };
        let (input, aggregate) = (aggregate.input(), Arc::new(aggregate.clone()));
        let divide =
            move |rows, context: &TaskContext, finish| match Groups::new(Arc::clone(&aggregate), context) {
                Ok(groups) => other_rows(rows, groups, finish),
                Err(error) => stream::iter([Err(error)]).boxed(),
            };
        bypassed(["FewGroupsExec", "FewGroupsStateExec"], (&plan, input), divide).map(Transformed::yes)
    })
    .data()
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
            FUNCTIONS.contains(&call.fun().name())
                && call.field().data_type().is_primitive()
                && !call.is_distinct()
                && call.order_bys().is_empty()
                && call.groups_accumulator_supported()
        })
}

/// Returns the batches that `groups` do not take, and then passes their state to `finish`.
fn other_rows(rows: SendableRecordBatchStream, groups: Groups, finish: Finish) -> Batches {
    let others = stream::try_unfold((rows, groups, finish), |(mut rows, mut groups, finish)| async {
        while let Some(batch) = rows.try_next().await? {
            if !groups.take(&batch)? {
                return Ok(Some((batch, (rows, groups, finish))));
            }
        }
        if let Some(state) = groups.state()? {
            finish(stream::iter([Ok(state)]).boxed());
        }
        Ok(None)
    });
    others.boxed()
}

/// The groups of one partition.
struct Groups {
    aggregate: Arc<AggregateExec>,
    keys: Box<dyn GroupValues>,
    accumulators: Vec<Box<dyn GroupsAccumulator>>,
    memory: MemoryReservation,
    bytes_max: usize,
    /// The batches since the last one that was taken.
    misses: usize,
    codes: KeyCodes,
    /// The group of each row of a batch.
    groups: Vec<usize>,
}

impl Groups {
    fn new(aggregate: Arc<AggregateExec>, context: &TaskContext) -> Result<Self> {
        let schema = aggregate.group_expr().group_schema(&aggregate.input().schema())?;
        let accumulators = aggregate.aggr_expr().iter().map(|call| call.create_groups_accumulator());
        Ok(Self {
            keys: new_group_values(schema, &GroupClustering::None)?,
            accumulators: accumulators.collect::<Result<_>>()?,
            memory: MemoryConsumer::new("FewGroups").register(context.memory_pool()),
            bytes_max: context.session_config().batch_size() * BYTES_PER_BATCH_ROW,
            misses: 0,
            codes: KeyCodes::default(),
            groups: Vec::new(),
            aggregate,
        })
    }

    /// Adds the rows of a batch to their groups, if it has few; returns whether it did.
    fn take(&mut self, batch: &RecordBatch) -> Result<bool> {
        self.misses += 1;
        if self.memory.size() > self.bytes_max
            || self.misses > PATIENCE && !self.misses.is_multiple_of(PATIENCE)
        {
            return Ok(false);
        }
        let rows = batch.num_rows();
        let keys =
            self.aggregate.group_expr().expr().iter().map(|(key, _)| key.evaluate(batch)?.into_array(rows));
        let keys = keys.collect::<Result<Vec<ArrayRef>>>()?;
        let Some(firsts) = self.codes.first_rows(&keys).map(UInt32Array::from) else { return Ok(false) };
        let distinct = keys.iter().map(|key| take(key, &firsts, None)).collect::<Result<Vec<_>, _>>()?;
        self.keys.intern(&distinct, &mut self.groups)?;
        self.codes.spread(firsts.values(), &mut self.groups);
        let calls = self.aggregate.aggr_expr().iter().zip(self.aggregate.filter_expr());
        for ((call, filter), accumulator) in calls.zip(&mut self.accumulators) {
            let filter =
                filter.as_ref().map(|filter| filter.evaluate(batch)?.into_array(rows)).transpose()?;
            let filter = filter.as_ref().map(|filter| filter.as_boolean());
            let arguments = call.expressions().into_iter().map(|argument| match filter {
                Some(filter) => argument.evaluate_selection(batch, filter)?.into_array(rows),
                None => argument.evaluate(batch)?.into_array(rows),
            });
            let arguments = arguments.collect::<Result<Vec<_>>>()?;
            accumulator.update_batch(&arguments, &self.groups, filter, self.keys.len())?;
        }
        self.memory.resize(self.keys.size() + self.accumulators.iter().map(|own| own.size()).sum::<usize>());
        self.misses = 0;
        Ok(true)
    }

    /// Returns the rows that a partial aggregate gives for the groups; `None` if there are none.
    fn state(mut self) -> Result<Option<RecordBatch>> {
        if self.keys.is_empty() {
            return Ok(None);
        }
        let mut columns = self.keys.emit(EmitTo::All)?;
        for accumulator in &mut self.accumulators {
            columns.extend(accumulator.state(EmitTo::All)?);
        }
        Ok(Some(RecordBatch::try_new(self.aggregate.schema(), columns)?))
    }
}
