//! `string_agg(… ORDER BY …)` that sorts for itself, so that one query can have several with different orders.

use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::{
    common::Result,
    functions_aggregate::string_agg::StringAgg,
    logical_expr::{
        Accumulator, AggregateUDF, AggregateUDFImpl, Signature,
        function::{AccumulatorArgs, StateFieldsArgs},
        planner::RawAggregateExpr,
        utils::AggregateOrderSensitivity,
    },
};

pub(super) fn overload(mut call: RawAggregateExpr) -> RawAggregateExpr {
    if !call.order_by.is_empty() {
        make_ordered(&mut call.func);
    }
    call
}

/// Replaces `string_agg`, for a call with an order.
pub(super) fn make_ordered(function: &mut Arc<AggregateUDF>) {
    if function.inner().is::<StringAgg>() {
        *function = Arc::new(AggregateUDF::from(Ordered(StringAgg::new())));
    }
}

/// DataFusion's function, whose accumulator sorts although it demands sorted input.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Ordered(StringAgg);

impl AggregateUDFImpl for Ordered {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        self.0.return_type(types)
    }

    fn state_fields(&self, args: StateFieldsArgs<'_>) -> Result<Vec<FieldRef>> {
        self.0.state_fields(args)
    }

    fn accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        self.0.accumulator(args)
    }

    fn with_beneficial_ordering(self: Arc<Self>, _: bool) -> Result<Option<Arc<dyn AggregateUDFImpl>>> {
        Ok(Some(self))
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::SoftRequirement
    }
}
