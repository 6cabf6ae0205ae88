//! The two floats that DataFusion compares by their bits.
//!
//! NaN is neither less nor greater than a number: comparisons of order, `min`, `max` and quantiles read it as NULL.
//! -0.0 equals 0.0, also in `nullif` and in keys.

use std::sync::LazyLock;

use arrow::{
    array::{AsArray, BooleanArray},
    compute::{cast, kernels::numeric::add, nullif},
    datatypes::{DataType, Float64Type},
};
use datafusion::{common::tree_node::Transformed, logical_expr::LogicalPlan};
use datafusion::{
    common::{DFSchema, Result, ScalarValue, utils::take_function_args},
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
        Volatility,
    },
};

use crate::expressions::name_of_first;

/// A function that replaces one special float, and returns any other value as it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FloatGuard {
    /// Returns NULL for NaN.
    NanToNull,
    /// Returns 0.0 for -0.0.
    UnsignedZero,
}

impl FloatGuard {
    /// Wraps the operands that may be the special float; returns whether there is one.
    pub(super) fn wrap<'a>(
        self,
        operands: impl IntoIterator<Item = &'a mut Expr>,
        schema: &DFSchema,
    ) -> bool {
        let mut is_changed = false;
        for operand in operands.into_iter().filter(|operand| self.is_needed(operand, schema)) {
            *operand = ScalarUDF::from(self).call(vec![std::mem::take(operand)]);
            is_changed = true;
        }
        is_changed
    }

    fn is_needed(self, expr: &Expr, schema: &DFSchema) -> bool {
        match expr {
            Expr::Literal(ScalarValue::Float64(value), _) if self == Self::NanToNull => {
                value.is_some_and(f64::is_nan)
            }
            Expr::Cast(cast) if cast.expr.get_type(schema).as_ref().is_ok_and(DataType::is_integer) => false,
            _ => expr.get_type(schema).as_ref().is_ok_and(DataType::is_floating),
        }
    }
}

impl ScalarUDFImpl for FloatGuard {
    fn name(&self) -> &str {
        match self {
            Self::NanToNull => "nan_to_null",
            Self::UnsignedZero => "unsigned_zero",
        }
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        Ok(name_of_first(args))
    }

    fn signature(&self) -> &Signature {
        static ONE_VALUE: LazyLock<Signature> = LazyLock::new(|| Signature::any(1, Volatility::Immutable));
        &ONE_VALUE
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        Ok(types.first().cloned().unwrap_or(DataType::Float64))
    }

    fn is_strict(&self) -> bool {
        true
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [given] = take_function_args(self.name(), args.args)?;
        let values = given.to_array(args.number_rows)?;
        Ok(ColumnarValue::Array(match self {
            Self::NanToNull => {
                let floats = cast(&values, &DataType::Float64)?;
                let is_nan = BooleanArray::from_unary(floats.as_primitive::<Float64Type>(), f64::is_nan);
                if !is_nan.has_true() {
                    return Ok(given);
                }
                nullif(&values, &is_nan)?
            }
            Self::UnsignedZero => add(&values, &ScalarValue::new_zero(values.data_type())?.to_scalar()?)?,
        }))
    }
}

/// Makes both zeros one value in the keys of a sort. In the last key, equal values may have any order.
pub(super) fn guard_sort(mut node: LogicalPlan, schema: &DFSchema) -> Transformed<LogicalPlan> {
    let keys = match &mut node {
        LogicalPlan::Sort(sort) => &mut sort.expr[..],
        _ => &mut [],
    };
    let is_changed =
        FloatGuard::UnsignedZero.wrap(keys.iter_mut().rev().skip(1).map(|key| &mut key.expr), schema);
    Transformed::new_transformed(node, is_changed)
}

/// Makes both zeros one value in the keys and the distinct arguments of an aggregate or a window.
pub(super) fn guard_keys(expr: &mut Expr, schema: &DFSchema) -> bool {
    let (arguments, is_distinct, order, partition) = match expr {
        Expr::AggregateFunction(call) if !call.func.supports_within_group_clause() => {
            (&mut call.params.args, call.params.distinct, &mut call.params.order_by, &mut [][..])
        }
        Expr::WindowFunction(call) => (
            &mut call.params.args,
            call.params.distinct,
            &mut call.params.order_by,
            &mut call.params.partition_by[..],
        ),
        _ => return false,
    };
    let keys = order.iter_mut().map(|key| &mut key.expr).chain(partition);
    FloatGuard::UnsignedZero.wrap(keys.chain(arguments.first_mut().filter(|_| is_distinct)), schema)
}
