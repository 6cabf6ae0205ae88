//! `string_agg` and `array_agg` with ORDER BY, and `string_agg` with DISTINCT. They sort for themselves, so that one
//! query can have several with different orders, and they keep all groups in one state.

use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::{
    common::Result,
    logical_expr::{
        Accumulator, AggregateUDF, AggregateUDFImpl, GroupsAccumulator, Signature,
        function::{AccumulatorArgs, StateFieldsArgs},
        planner::RawAggregateExpr,
        utils::AggregateOrderSensitivity,
    },
};

mod groups;

pub(super) fn overload(mut call: RawAggregateExpr) -> RawAggregateExpr {
    if !call.order_by.is_empty() || call.distinct && call.func.name() == "string_agg" {
        make_ordered(&mut call.func);
    }
    call
}

/// Replaces one of these functions, for a call with an order.
pub(super) fn make_ordered(function: &mut Arc<AggregateUDF>) {
    if matches!(function.name(), "string_agg" | "array_agg") {
        *function = Arc::new(AggregateUDF::from(Ordered(Arc::clone(function))));
    }
}

/// DataFusion's function, whose accumulator sorts unless it is told that its input is sorted.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Ordered(Arc<AggregateUDF>);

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
        let fields = self.0.state_fields(args)?.into_iter();
        Ok(fields.map(|field| Arc::new(Arc::unwrap_or_clone(field).with_nullable(true))).collect())
    }

    fn accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        self.0.accumulator(args)
    }

    fn groups_accumulator_supported(&self, args: AccumulatorArgs<'_>) -> bool {
        self.create_groups_accumulator(args).is_ok()
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn GroupsAccumulator>> {
        match self.0.groups_accumulator_supported(args.clone()) {
            true => self.0.create_groups_accumulator(args),
            false => Ok(Box::new(groups::Lists::new(&args)?)),
        }
    }

    fn supports_null_handling_clause(&self) -> bool {
        self.0.supports_null_handling_clause()
    }

    fn with_beneficial_ordering(self: Arc<Self>, _: bool) -> Result<Option<Arc<dyn AggregateUDFImpl>>> {
        Ok(Some(self))
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::SoftRequirement
    }
}
