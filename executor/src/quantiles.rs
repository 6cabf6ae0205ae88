//! Exact medians and quantiles of groups of any size.
//!
//! DataFusion holds every value of a group in memory. Here, values that repeat are counted, and the others are kept in
//! chunks, which go to a file when memory runs out. The state of a group refers to its chunks by number, so all
//! aggregates of the plan must run in this process.

mod accumulator;
mod chunks;
mod values;

use std::{
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::{
    common::{DFSchema, Result, ScalarValue},
    execution::memory_pool::MemoryPool,
    logical_expr::{
        Accumulator, Aggregate, AggregateUDF, AggregateUDFImpl, Expr, ExprSchemable as _, GroupsAccumulator,
        LogicalPlan, Signature, Volatility,
        expr::AggregateFunction,
        function::{AccumulatorArgs, StateFieldsArgs},
        utils::format_state_name,
    },
};

use self::{
    accumulator::{Groups, OneGroup},
    chunks::Chunks,
};
use crate::resources::spill::SpillDirectory;

pub(crate) const NAME: &str = "bounded_quantile";

/// The memory and the files that the quantiles of one query share.
pub(crate) struct Quantiles(Arc<Chunks>);

impl Quantiles {
    pub(crate) fn new(memory: &Arc<dyn MemoryPool>, directory: Arc<SpillDirectory>) -> Self {
        Self(Arc::new(Chunks::new(Arc::clone(memory), directory)))
    }

    /// Returns an aggregate with this function instead of `median` and `quantile_cont`; `None` if it has no such call.
    pub(crate) fn replaced(&self, aggregate: &Aggregate) -> Result<Option<LogicalPlan>> {
        let mut replaced = None;
        for (index, expr) in aggregate.aggr_expr.iter().enumerate() {
            let Some((call, value, fraction)) = quantile_call(expr, aggregate.input.schema()) else {
                continue;
            };
            let signature = Signature::any(1, Volatility::Immutable);
            let function =
                Arc::new(AggregateUDF::from(Quantile { fraction, signature, chunks: Arc::clone(&self.0) }));
            let (arguments, filter) = (vec![value.clone()], call.params.filter.clone());
            let call = AggregateFunction::new_udf(function, arguments, false, filter, Vec::new(), None);
            let call = Expr::AggregateFunction(call).alias(expr.name_for_alias()?);
            replaced.get_or_insert_with(|| aggregate.clone()).aggr_expr.splice(index..=index, [call]);
        }
        Ok(replaced.map(LogicalPlan::Aggregate))
    }
}

/// Returns a call for a constant quantile of floats, with its value and its fraction. Integers are cast to floats by now.
fn quantile_call<'e>(expr: &'e Expr, input: &DFSchema) -> Option<(&'e AggregateFunction, &'e Expr, f64)> {
    let call = match expr {
        Expr::Alias(alias) => return quantile_call(&alias.expr, input),
        Expr::AggregateFunction(call) if !call.params.distinct => call,
        _ => return None,
    };
    let is_descending = call.params.order_by.first().is_some_and(|order| !order.asc);
    let (value, fraction) = match (call.func.name(), call.params.args.as_slice()) {
        ("median", [value]) => (value, 0.5),
        ("percentile_cont", [value, Expr::Literal(ScalarValue::Float64(Some(part @ 0.0..=1.0)), _)]) => {
            (value, if is_descending { 1.0 - part } else { *part })
        }
        _ => return None,
    };
    value.get_type(input).ok()?.is_floating().then_some((call, value, fraction))
}

#[derive(derive_more::Debug)]
#[debug("Quantile({fraction})")]
struct Quantile {
    fraction: f64,
    signature: Signature,
    chunks: Arc<Chunks>,
}

impl PartialEq for Quantile {
    fn eq(&self, other: &Self) -> bool {
        self.fraction.to_bits() == other.fraction.to_bits() && Arc::ptr_eq(&self.chunks, &other.chunks)
    }
}

impl Eq for Quantile {}

impl Hash for Quantile {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.fraction.to_bits().hash(state);
    }
}

impl Quantile {
    fn groups(&self, args: &AccumulatorArgs<'_>) -> Groups {
        Groups::new(self.fraction, args.return_type().clone(), Arc::clone(&self.chunks))
    }
}

impl AggregateUDFImpl for Quantile {
    fn name(&self) -> &str {
        NAME
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        Ok(types.first().cloned().unwrap_or(DataType::Float64))
    }

    fn state_fields(&self, args: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        let words = DataType::LargeList(accumulator::word_field());
        Ok(vec![Arc::new(Field::new(format_state_name(args.name, "values"), words, true))])
    }

    fn accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(OneGroup(self.groups(&args))))
    }

    fn groups_accumulator_supported(&self, _: AccumulatorArgs<'_>) -> bool {
        true
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(self.groups(&args)))
    }
}
