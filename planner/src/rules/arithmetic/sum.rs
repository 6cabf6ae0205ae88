//! `sum` of 64-bit integers that fails on overflow: DataFusion adds them as 128-bit decimals.
//!
//! Only the total must fit, so the outcome does not depend on the order of the rows.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray, BooleanArray},
    datatypes::{DataType, Decimal128Type, Field, FieldRef, Int64Type, UInt64Type},
};
use datafusion::{
    common::{DFSchema, Result, ScalarValue},
    functions_aggregate::sum::Sum,
    logical_expr::{
        Accumulator, AggregateUDF, AggregateUDFImpl, EmitTo, Expr, ExprSchemable, GroupsAccumulator,
        ReversedUDAF, Signature,
        function::{AccumulatorArgs, StateFieldsArgs},
        utils::AggregateOrderSensitivity,
    },
};

use crate::functions::checked::overflow;

const WIDE: DataType = DataType::Decimal128(38, 0);

/// Replaces `sum` if it can overflow; returns whether it did.
pub(super) fn check(function: &mut Arc<AggregateUDF>, arguments: &[Expr], schema: &DFSchema) -> bool {
    let width = |expr: &Expr| expr.get_type(schema).ok().filter(DataType::is_integer)?.primitive_width();
    let can_overflow = function.inner().is::<Sum>()
        && match arguments {
            // 2^47 values of 16 bits fit.
            [Expr::Cast(cast)] if width(&cast.expr).is_some_and(|bytes| bytes <= 2) => false,
            [argument] => width(argument).is_some(),
            _ => false,
        };
    if can_overflow {
        *function = Arc::new(AggregateUDF::from(CheckedSum(Sum::new())));
    }
    can_overflow
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct CheckedSum(Sum);

/// Returns the field in which a total is computed. A parameter may have made the argument a float.
fn wide(total: &FieldRef) -> FieldRef {
    match total.data_type().is_integer() {
        true => Arc::new(Field::clone(total).with_data_type(WIDE)),
        false => Arc::clone(total),
    }
}

impl AggregateUDFImpl for CheckedSum {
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
        self.0.state_fields(StateFieldsArgs { return_field: wide(&args.return_field), ..args })
    }

    fn accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(Widened::new(args, |args| self.0.accumulator(args))?))
    }

    fn create_sliding_accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(Widened::new(args, |args| self.0.create_sliding_accumulator(args))?))
    }

    fn groups_accumulator_supported(&self, args: AccumulatorArgs<'_>) -> bool {
        self.0.groups_accumulator_supported(args)
    }

    fn create_groups_accumulator(&self, args: AccumulatorArgs<'_>) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(Widened::new(args, |args| self.0.create_groups_accumulator(args))?))
    }

    fn reverse_expr(&self) -> ReversedUDAF {
        self.0.reverse_expr()
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        self.0.order_sensitivity()
    }
}

/// An accumulator of decimals that takes and returns integers.
#[derive(Debug)]
struct Widened<A> {
    inner: A,
    total: DataType,
}

impl<A> Widened<A> {
    fn new(args: AccumulatorArgs<'_>, create: impl FnOnce(AccumulatorArgs<'_>) -> Result<A>) -> Result<Self> {
        let total = args.return_field.data_type().clone();
        Ok(Self { inner: create(AccumulatorArgs { return_field: wide(&args.return_field), ..args })?, total })
    }

    fn narrow(&self, totals: ArrayRef) -> Result<ArrayRef> {
        let decimals = || totals.as_primitive::<Decimal128Type>();
        let narrowed = match self.total {
            DataType::Int64 => {
                decimals().try_unary::<_, Int64Type, _>(i64::try_from).map(|all| Arc::new(all) as _)
            }
            DataType::UInt64 => {
                decimals().try_unary::<_, UInt64Type, _>(u64::try_from).map(|all| Arc::new(all) as _)
            }
            _ => return Ok(totals),
        };
        narrowed.map_err(|_| overflow("sum"))
    }
}

fn widen(columns: &[ArrayRef]) -> Vec<ArrayRef> {
    let widen = |values: &ArrayRef| -> ArrayRef {
        let decimals = match values.data_type() {
            DataType::Int64 => values.as_primitive::<Int64Type>().unary::<_, Decimal128Type>(i128::from),
            DataType::UInt64 => values.as_primitive::<UInt64Type>().unary(i128::from),
            _ => return Arc::clone(values),
        };
        Arc::new(decimals.with_data_type(WIDE))
    };
    columns.iter().map(widen).collect()
}

impl Accumulator for Widened<Box<dyn Accumulator>> {
    fn update_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        self.inner.update_batch(&widen(values))
    }

    fn retract_batch(&mut self, values: &[ArrayRef]) -> Result<()> {
        self.inner.retract_batch(&widen(values))
    }

    fn supports_retract_batch(&self) -> bool {
        self.inner.supports_retract_batch()
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        let total = self.inner.evaluate()?.to_array()?;
        ScalarValue::try_from_array(&self.narrow(total)?, 0)
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        self.inner.state()
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.inner.merge_batch(states)
    }

    fn size(&self) -> usize {
        self.inner.size()
    }
}

impl GroupsAccumulator for Widened<Box<dyn GroupsAccumulator>> {
    fn update_batch(
        &mut self,
        values: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        group_count: usize,
    ) -> Result<()> {
        self.inner.update_batch(&widen(values), groups, filter, group_count)
    }

    fn evaluate(&mut self, emit_to: EmitTo) -> Result<ArrayRef> {
        let totals = self.inner.evaluate(emit_to)?;
        self.narrow(totals)
    }

    fn state(&mut self, emit_to: EmitTo) -> Result<Vec<ArrayRef>> {
        self.inner.state(emit_to)
    }

    fn merge_batch(&mut self, states: &[ArrayRef], groups: &[usize], group_count: usize) -> Result<()> {
        self.inner.merge_batch(states, groups, group_count)
    }

    fn convert_to_state(&self, values: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        self.inner.convert_to_state(&widen(values), filter)
    }

    fn size(&self) -> usize {
        self.inner.size()
    }

    fn shrink_to_fit(&mut self) {
        self.inner.shrink_to_fit();
    }
}
