//! `QUALIFY row_number() OVER (PARTITION BY gene ORDER BY score) <= 3`: before the sort, a row is dropped if three earlier
//! rows of its partition have a better first key.
//!
//! DataFusion's operator for this holds rows of every partition, and cannot spill. This filter gives up if there are many.

use std::{
    collections::{BinaryHeap, HashMap},
    sync::Arc,
};

use arrow::{
    array::{BooleanArray, RecordBatch},
    compute::filter_record_batch,
    row::{RowConverter, Rows},
};
use datafusion::{
    common::{Result, ScalarValue},
    execution::memory_pool::{MemoryConsumer, MemoryReservation},
    logical_expr::Operator,
    physical_expr::{
        PhysicalExpr, PhysicalSortExpr,
        expressions::{BinaryExpr, Column, Literal},
        split_conjunction,
        window::{StandardWindowExpr, WindowExpr},
    },
    physical_expr_common::{physical_expr::is_volatile, utils::evaluate_expressions_to_arrays},
    physical_plan::{
        ExecutionPlan,
        filter::FilterExec,
        repartition::RepartitionExec,
        sorts::sort::SortExec,
        windows::{BoundedWindowAggExec, WindowUDFExpr},
    },
};
use futures::StreamExt as _;

use super::adapter::adapted;
use crate::{scan::narrowing::with_input, sort::key_converter};

type Plan = Arc<dyn ExecutionPlan>;

/// The bytes of keys at which a stream gives up, and those that each takes beyond its length.
const BYTES_MAX: usize = 8 << 20;
const ENTRY_BYTES: usize = 64;

/// Returns a filter of ranks whose sort gets fewer rows; `None` if `plan` is no such filter.
pub(super) fn with_early_filter(plan: &Plan) -> Option<Result<Plan>> {
    let filter = plan.downcast_ref::<FilterExec>()?;
    let window = filter.input().downcast_ref::<BoundedWindowAggExec>()?;
    let sort = window.input().downcast_ref::<SortExec>().filter(|sort| sort.fetch().is_none())?;
    let [call] = window.window_expr() else { return None };
    let (key, schema) = (call.order_by().first()?.clone(), sort.schema());
    let is_ranked = match window_function(call)?.fun().name() {
        "row_number" => true,
        // The two zeros of floats, also within a list, may have one rank.
        "rank" => key.expr.data_type(&schema).is_ok_and(|own| !own.is_floating() && !own.is_nested()),
        _ => false,
    };
    let partition = Vec::from_iter(call.partition_by().iter().cloned().map(PhysicalSortExpr::new_default));
    if !is_ranked || partition.iter().chain([&key]).any(|own| is_volatile(&own.expr)) {
        return None;
    }
    let ranks = split_conjunction(filter.predicate()).into_iter();
    let count = ranks.filter_map(|condition| last_rank(condition, schema.fields().len())).min()?;
    let keys = |exprs: Vec<PhysicalSortExpr>| {
        let converter = key_converter(&exprs, &schema)?;
        Some(Keys { exprs: exprs.into_iter().map(|own| own.expr).collect(), converter })
    };
    let keys = Arc::new([keys(partition)?, keys(vec![key])?]);

    let mut above = vec![plan, filter.input(), window.input()];
    above.extend(Some(sort.input()).filter(|input| input.is::<RepartitionExec>()));
    let input = Arc::clone(above.last()?.children().first()?);
    let input = adapted("FirstOfGroupsExec", input, move |rows, context| {
        let memory = MemoryConsumer::new("FirstOfGroups").register(context.memory_pool());
        let mut best = Best { count, keys: Arc::clone(&keys), groups: Some(HashMap::new()), memory };
        rows.map(move |batch| best.candidates(batch?)).boxed()
    });
    Some(above.into_iter().rev().try_fold(input, |input, operator| with_input(operator, input)))
}

/// Returns the function of a call over a window, unless that is an aggregate.
pub(super) fn window_function(call: &Arc<dyn WindowExpr>) -> Option<&WindowUDFExpr> {
    call.as_any().downcast_ref::<StandardWindowExpr>()?.get_standard_func_expr().as_any().downcast_ref()
}

/// Returns the highest value of a column that a condition lets pass, if it is at least 1.
fn last_rank(condition: &Arc<dyn PhysicalExpr>, column: usize) -> Option<usize> {
    let comparison = condition.downcast_ref::<BinaryExpr>()?;
    let is_of_rank = comparison.left().downcast_ref::<Column>()?.index() == column;
    let ScalarValue::UInt64(Some(value)) = comparison.right().downcast_ref::<Literal>()?.value() else {
        return None;
    };
    let last = match comparison.op() {
        Operator::LtEq | Operator::Eq => *value,
        Operator::Lt => value.checked_sub(1)?,
        _ => return None,
    };
    usize::try_from(last).ok().filter(|last| is_of_rank && *last > 0)
}

struct Keys {
    exprs: Vec<Arc<dyn PhysicalExpr>>,
    converter: RowConverter,
}

impl Keys {
    /// Returns the keys of a batch as bytes in their order; `None` if there are no keys.
    fn of(&self, batch: &RecordBatch) -> Result<Option<Rows>> {
        let arrays = evaluate_expressions_to_arrays(&self.exprs, batch)?;
        Ok((!arrays.is_empty()).then(|| self.converter.convert_columns(&arrays)).transpose()?)
    }
}

/// The best first keys of one stream so far.
struct Best {
    count: usize,
    /// The keys of the partition, and the first key of the order.
    keys: Arc<[Keys; 2]>,
    /// Up to `count` keys of each partition; `None` once they have been too many.
    groups: Option<HashMap<Vec<u8>, BinaryHeap<Vec<u8>>>>,
    memory: MemoryReservation,
}

impl Best {
    /// Returns the rows of a batch that may be among the first of their partition.
    fn candidates(&mut self, batch: RecordBatch) -> Result<RecordBatch> {
        let Some(groups) = &mut self.groups else { return Ok(batch) };
        let [partition, order] = &*self.keys;
        let (partitions, Some(keys)) = (partition.of(&batch)?, order.of(&batch)?) else {
            return Ok(batch);
        };
        let partition_of = |row| partitions.as_ref().map_or(&[][..], |own| own.row(row).data());
        let (mut passed, mut bytes) = (Vec::with_capacity(batch.num_rows()), self.memory.size());
        while passed.len() < batch.num_rows() {
            let (first, partition) = (passed.len(), partition_of(passed.len()));
            if !groups.contains_key(partition) {
                bytes += ENTRY_BYTES + partition.len();
                groups.insert(partition.to_vec(), BinaryHeap::new());
            }
            let Some(best) = groups.get_mut(partition) else { break };
            let run = (first..batch.num_rows()).take_while(|row| partition_of(*row) == partition);
            for key in run.map(|row| keys.row(row).data()) {
                let worst = best.peek().filter(|_| best.len() == self.count).map(|own| key.cmp(own));
                passed.push(worst.is_none_or(|order| order.is_le()));
                if worst.is_none_or(|order| order.is_lt()) {
                    bytes -= worst.and_then(|_| best.pop()).map_or(0, |own| ENTRY_BYTES + own.len());
                    bytes += ENTRY_BYTES + key.len();
                    best.push(key.to_vec());
                }
            }
        }
        if bytes > BYTES_MAX || self.memory.try_resize(bytes).is_err() {
            self.groups = None;
            self.memory.free();
        }
        Ok(filter_record_batch(&batch, &BooleanArray::from(passed))?)
    }
}
