//! `+`, `-` and `*` that fail on overflow.

use std::sync::Arc;

use arrow::{
    compute::kernels::numeric,
    datatypes::{DataType, Field, FieldRef},
    error::ArrowError,
};
use datafusion::{
    common::{DataFusionError, Result, exec_datafusion_err, internal_err},
    logical_expr::{
        ColumnarValue, Expr, Operator, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
        Signature, Volatility,
    },
    physical_expr_common::datum::apply,
};

/// Applies operators to its arguments from left to right; without operators, negates its argument.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct Checked {
    operators: Vec<Operator>,
    name: String,
    signature: Signature,
}

impl Checked {
    pub(crate) fn call(operators: Vec<Operator>, operands: Vec<Expr>) -> Expr {
        let name = format!("checked[{}]", operators.iter().map(Operator::to_string).collect::<String>());
        let signature = Signature::user_defined(Volatility::Immutable);
        ScalarUDF::from(Self { operators, name, signature }).call(operands)
    }

    pub(crate) fn multiplies(&self) -> bool {
        self.operators.contains(&Operator::Multiply)
    }
}

impl ScalarUDFImpl for Checked {
    fn name(&self) -> &str {
        &self.name
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        let mut names = args.iter().map(|operand| operand.schema_name().to_string());
        let first = names.next().unwrap_or_default();
        if self.operators.is_empty() {
            return Ok(format!("(- {first})"));
        }
        Ok(self.operators.iter().zip(names).fold(first, |all, (op, name)| all + &format!(" {op} {name}")))
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    /// The operands have one type, until a parameter gets a value of another.
    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        let common = match types {
            [first, rest @ ..] if first.is_integer() && rest.iter().all(|other| other == first) => {
                first.clone()
            }
            _ if types.iter().all(|known| known.is_integer() || known.is_null()) => DataType::Int64,
            _ => DataType::Float64,
        };
        Ok(vec![common; types.len()])
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        Ok(types.first().cloned().unwrap_or(DataType::Int64))
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        let data_type = args.arg_fields.first().map_or(DataType::Int64, |field| field.data_type().clone());
        let is_nullable = args.arg_fields.iter().any(|field| field.is_nullable());
        Ok(Arc::new(Field::new(self.name(), data_type, is_nullable)))
    }

    fn is_strict(&self) -> bool {
        true
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let mut operands = args.args.into_iter();
        let Some(first) = operands.next() else { return internal_err!("an operator has no operand") };
        if self.operators.is_empty() {
            let negated = numeric::neg(&first.into_array(args.number_rows)?);
            return negated.map(ColumnarValue::Array).map_err(|error| explain(error.into()));
        }
        self.operators.iter().zip(operands).try_fold(first, |left, (operator, right)| {
            let kernel = match operator {
                Operator::Plus => numeric::add,
                Operator::Minus => numeric::sub,
                _ => numeric::mul,
            };
            apply(&left, &right, kernel).map_err(explain)
        })
    }
}

fn explain(error: DataFusionError) -> DataFusionError {
    match &error {
        DataFusionError::ArrowError(cause, _)
            if let ArrowError::ArithmeticOverflow(text) = cause.as_ref() =>
        {
            overflow(text.rsplit(": ").next().unwrap_or(text))
        }
        _ => error,
    }
}

pub(crate) fn overflow(operation: &str) -> DataFusionError {
    exec_datafusion_err!("integer overflow in {operation}; cast an operand to DOUBLE or DECIMAL(38, 0)")
}
