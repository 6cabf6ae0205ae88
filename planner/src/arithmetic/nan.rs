//! NaN is neither less nor greater than a number: comparisons of order, `min`, `max` and quantiles read it as NULL.

use arrow::{
    array::{AsArray, BooleanArray},
    compute::{cast, nullif},
    datatypes::{DataType, Float64Type},
};
use datafusion::{
    common::{DFSchema, Result, ScalarValue, utils::take_function_args},
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
        Volatility,
    },
};

use crate::expressions::name_of_first;

/// Wraps the operands of a comparison that may be NaN; returns whether there is one.
pub(super) fn guard<const N: usize>(operands: [&mut Expr; N], schema: &DFSchema) -> bool {
    let mut is_changed = false;
    for operand in operands.into_iter().filter(|operand| may_be_nan(operand, schema)) {
        let function = ScalarUDF::from(NanToNull(Signature::any(1, Volatility::Immutable)));
        *operand = function.call(vec![std::mem::take(operand)]);
        is_changed = true;
    }
    is_changed
}

fn may_be_nan(expr: &Expr, schema: &DFSchema) -> bool {
    match expr {
        Expr::Literal(ScalarValue::Float64(value), _) => value.is_some_and(f64::is_nan),
        Expr::Cast(cast) if cast.expr.get_type(schema).as_ref().is_ok_and(DataType::is_integer) => false,
        _ => expr.get_type(schema).as_ref().is_ok_and(DataType::is_floating),
    }
}

/// The function that returns NULL for NaN, and any other value as it is.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct NanToNull(Signature);

impl ScalarUDFImpl for NanToNull {
    fn name(&self) -> &str {
        "nan_to_null"
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        Ok(name_of_first(args))
    }

    fn signature(&self) -> &Signature {
        &self.0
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
        let floats = cast(&values, &DataType::Float64)?;
        let is_nan = BooleanArray::from_unary(floats.as_primitive::<Float64Type>(), f64::is_nan);
        Ok(if is_nan.has_true() { ColumnarValue::Array(nullif(&values, &is_nan)?) } else { given })
    }
}
