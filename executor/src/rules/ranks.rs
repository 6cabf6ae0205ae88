//! `row_number`, `rank`, `dense_rank` and `lag` of sorted rows, a batch at a time. DataFusion's operator keeps a state for
//! each partition, which takes most of the time if these are small.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BooleanArray, RecordBatch, UInt64Array, new_null_array},
    compute::{concat, nullif, partition},
    datatypes::{DataType, SchemaRef},
};
use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    physical_expr::{PhysicalExpr, window::StandardWindowFunctionExpr as _},
    physical_expr_common::utils::evaluate_expressions_to_arrays,
    physical_optimizer::PhysicalOptimizerRule,
    physical_plan::{
        ExecutionPlan, InputOrderMode,
        windows::{BoundedWindowAggExec, WindowUDFExpr},
    },
};
use futures::StreamExt as _;

use super::{
    adapter::replacing,
    first_of_groups::{window_function, with_early_filter},
};

pub(super) const NAME: &str = "RankWindowAggExec";
const FUNCTIONS: [&str; 3] = ["row_number", "rank", "dense_rank"];

/// Replaces the window operators that have only these functions.
#[derive(Debug)]
pub(crate) struct RanksRule;

impl PhysicalOptimizerRule for RanksRule {
    fn optimize(
        &self,
        plan: Arc<dyn ExecutionPlan>,
        config: &ConfigOptions,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        if !crate::settings::pushdown(config) {
            return Ok(plan);
        }
        plan.transform_down(|plan| {
            let replaced =
                with_early_filter(&plan).transpose()?.or_else(|| plan.downcast_ref().and_then(ranks));
            Ok(replaced.map_or(Transformed::no(plan), Transformed::yes))
        })
        .data()
    }

    fn name(&self) -> &str {
        "Ranks"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

fn ranks(window: &BoundedWindowAggExec) -> Option<Arc<dyn ExecutionPlan>> {
    let (schema, input) = (window.schema(), window.input());
    // Floats have equal values with different bits.
    let is_plain = |key: &Arc<dyn PhysicalExpr>| match key.data_type(&input.schema()) {
        Ok(DataType::Dictionary(_, values)) => values.is_string(),
        own => own.is_ok_and(|own| own.is_integer() || own.is_string() || own.is_temporal()),
    };
    let keys = |exprs: Vec<_>| exprs.iter().all(is_plain).then(|| Keys { exprs, last: Vec::new() });
    let counters = window.window_expr().iter().map(|expr| {
        let call = window_function(expr)?;
        let lag = Lag::from_call(call);
        let function =
            if lag.is_some() { 0 } else { FUNCTIONS.iter().position(|known| *known == call.fun().name())? };
        let order = expr.order_by().iter().filter(|_| function > 0).map(|key| Arc::clone(&key.expr));
        // Only the first row of a partition starts the ranks.
        let is_known = (function == 0 || !expr.partition_by().is_empty())
            && (lag.is_some() || *expr.field().ok()?.data_type() == DataType::UInt64);
        is_known.then_some(Counter {
            function,
            partition: keys(expr.partition_by().to_vec())?,
            order: keys(order.collect())?,
            last: [0; 3],
            lag,
        })
    });
    let counters =
        counters.collect::<Option<Vec<_>>>().filter(|_| window.input_order_mode == InputOrderMode::Sorted)?;
    Some(replacing((NAME, window.properties()), Arc::clone(input), move |rows, _| {
        let (mut counters, schema) = (counters.clone(), SchemaRef::clone(&schema));
        let ranked = move |batch: Result<RecordBatch>| -> Result<RecordBatch> {
            let batch = batch?;
            let columns = batch
                .columns()
                .iter()
                .cloned()
                .map(Ok)
                .chain(counters.iter_mut().map(|own| own.count(&batch)));
            Ok(RecordBatch::try_new(Arc::clone(&schema), columns.collect::<Result<_>>()?)?)
        };
        rows.map(ranked).boxed()
    }))
}

/// Some keys, and their values in the last row so far.
#[derive(Clone)]
struct Keys {
    exprs: Vec<Arc<dyn PhysicalExpr>>,
    last: Vec<ArrayRef>,
}

impl Keys {
    /// Returns for each row whether it differs from the one before it.
    fn changes(&mut self, batch: &RecordBatch) -> Result<Vec<bool>> {
        let (rows, mut changes) = (batch.num_rows(), vec![false; batch.num_rows()]);
        let Some((first, others)) = changes.split_first_mut().filter(|_| !self.exprs.is_empty()) else {
            return Ok(changes);
        };
        let columns = evaluate_expressions_to_arrays(&self.exprs, batch)?;
        let pairs = self.last.iter().zip(&columns).map(|(last, own)| concat(&[last, &own.slice(0, 1)]));
        *first = self.last.is_empty() || partition(&pairs.collect::<Result<Vec<_>, _>>()?)?.len() > 1;
        for range in partition(&columns)?.ranges() {
            others.get_mut(range.end - 1).into_iter().for_each(|next| *next = true);
        }
        self.last = columns.iter().map(|own| own.slice(rows - 1, 1)).collect();
        Ok(changes)
    }
}

#[derive(Clone)]
struct Counter {
    /// The index in [`FUNCTIONS`].
    function: usize,
    partition: Keys,
    order: Keys,
    /// The value of each function in the last row so far.
    last: [u64; 3],
    lag: Option<Lag>,
}

/// The argument of `lag`, and its values in as many last rows as it looks back.
#[derive(Clone)]
struct Lag {
    argument: Arc<dyn PhysicalExpr>,
    last: ArrayRef,
}

impl Lag {
    fn from_call(call: &WindowUDFExpr) -> Option<Self> {
        const FAR: usize = 1024;
        let ("lag", [argument] | [argument, _]) = (call.fun().name(), call.args()) else { return None };
        // With IGNORE NULLS, it needs all earlier rows; with a negative offset, later ones.
        let (rows, field) = (call.create_evaluator().ok()?.get_range(FAR, 2 * FAR).ok()?, call.field().ok()?);
        let is_plain = (1..FAR).contains(&rows.start)
            && (field.data_type().is_primitive() || field.data_type().is_string());
        is_plain.then(|| Self {
            argument: Arc::clone(argument),
            last: new_null_array(field.data_type(), FAR - rows.start),
        })
    }

    /// Returns the values of rows with these `numbers` in their partitions.
    fn values(&mut self, batch: &RecordBatch, numbers: &UInt64Array) -> Result<ArrayRef> {
        let (rows, offset) = (batch.num_rows(), self.last.len());
        let values = concat(&[&self.last, &self.argument.evaluate(batch)?.into_array(rows)?])?;
        self.last = values.slice(rows, offset);
        Ok(nullif(
            &values.slice(0, rows),
            &BooleanArray::from_unary(numbers, |number| number <= offset as u64),
        )?)
    }
}

impl Counter {
    fn count(&mut self, batch: &RecordBatch) -> Result<ArrayRef> {
        let changes = self.partition.changes(batch)?.into_iter().zip(self.order.changes(batch)?);
        let numbers = UInt64Array::from_iter_values(changes.map(|changes| {
            let [number, rank, dense_rank] = self.last;
            self.last = match changes {
                (true, _) => [1; 3],
                (false, true) => [number + 1, number + 1, dense_rank + 1],
                (false, false) => [number + 1, rank, dense_rank],
            };
            self.last.get(self.function).copied().unwrap_or_default()
        }));
        match &mut self.lag {
            Some(lag) => lag.values(batch, &numbers),
            None => Ok(Arc::new(numbers)),
        }
    }
}
