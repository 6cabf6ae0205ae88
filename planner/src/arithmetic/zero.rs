//! -0.0 equals 0.0, also in `nullif`, which compares floats by their bits.

use arrow::{compute::kernels::numeric::add, datatypes::DataType};
use datafusion::{
    common::{DFSchema, Result, ScalarValue, utils::take_function_args},
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
        Volatility,
    },
};

use crate::expressions::name_of_first;

/// Wraps the arguments that are floats; returns whether there is one.
pub(super) fn unsign(arguments: &mut [Expr], schema: &DFSchema) -> bool {
    let mut is_changed = false;
    for argument in arguments {
        if argument.get_type(schema).as_ref().is_ok_and(DataType::is_floating) {
            let function = ScalarUDF::from(UnsignedZero(Signature::any(1, Volatility::Immutable)));
            *argument = function.call(vec![std::mem::take(argument)]);
            is_changed = true;
        }
    }
    is_changed
}

/// The function that returns 0.0 for -0.0, and any other value as it is.
#[derive(Debug, PartialEq, Eq, Hash)]
struct UnsignedZero(Signature);

impl ScalarUDFImpl for UnsignedZero {
    fn name(&self) -> &str {
        "unsigned_zero"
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

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [given] = take_function_args(self.name(), args.args)?;
        let zero = ScalarValue::new_zero(&given.data_type())?.to_scalar()?;
        Ok(ColumnarValue::Array(add(&given.into_array(args.number_rows)?, &zero)?))
    }
}
