//! The function that makes the cells of one row of a PIVOT.

use std::{collections::BTreeMap, sync::Arc};

use arrow::{
    array::{AsArray as _, StructArray, UInt32Array},
    compute::{cast, concat, take},
    datatypes::{DataType, Field, Fields},
};
use datafusion::{
    common::{DFSchema, Result, ScalarValue, plan_err, tree_node::Transformed, utils::take_function_args},
    functions::expr_fn::nullif,
    logical_expr::{
        BinaryExpr, ColumnarValue, Expr, ExprSchemable as _, Operator, ScalarFunctionArgs, ScalarUDF,
        ScalarUDFImpl, Signature, Volatility, lit,
    },
};

use crate::{expressions::value_type, traversal::Traversal as _};

/// Returns the value that an expression of aggregates has without any row; a division by 0 is NULL there.
pub(crate) fn without_rows(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    let empty = expr.rewrite_up(|mut expr| {
        match &mut expr {
            Expr::AggregateFunction(call) => {
                let function = Arc::clone(&call.func);
                expr = lit(function.default_value(&expr.get_type(schema)?)?);
            }
            Expr::WindowFunction(_) => expr = lit(ScalarValue::try_from(expr.get_type(schema)?)?),
            Expr::BinaryExpr(BinaryExpr { op: Operator::Divide | Operator::Modulo, right, .. })
                if let Ok(zero) = ScalarValue::new_zero(&value_type(right, schema)) =>
            {
                **right = nullif(std::mem::take(right), lit(zero));
            }
            _ => return Ok(Transformed::no(expr)),
        }
        Ok(Transformed::yes(expr))
    })?;
    Ok(empty.data)
}

/// Turns a list of keys and a list of their values into a struct with a field for each known key, named by its number.
/// The third argument is the value for a key that the list lacks.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct Spread {
    numbers: BTreeMap<String, usize>,
    signature: Signature,
}

impl Spread {
    pub(crate) fn function(keys: &[String]) -> ScalarUDF {
        let numbers = keys.iter().cloned().zip(0..).collect();
        ScalarUDF::from(Self { numbers, signature: Signature::any(3, Volatility::Immutable) })
    }

    fn fields(&self, values: &DataType) -> Fields {
        (0..self.numbers.len()).map(|number| Field::new(number.to_string(), values.clone(), true)).collect()
    }
}

impl ScalarUDFImpl for Spread {
    fn name(&self) -> &str {
        "pivot"
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        match types {
            [_, DataType::List(item), _] => Ok(DataType::Struct(self.fields(item.data_type()))),
            _ => plan_err!("`pivot` takes two lists and a value"),
        }
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [keys, values, empty] =
            take_function_args(self.name(), ColumnarValue::values_to_arrays(&args.args)?)?;
        let (keys, values) = (keys.as_list::<i32>(), values.as_list::<i32>());
        let names = cast(keys.values(), &DataType::Utf8)?;
        let cells = concat(&[values.values(), &cast(&empty, &values.value_type())?])?;
        let of_empty = Vec::from_iter(values.values().len() as u32..cells.len() as u32);
        let mut positions = vec![of_empty; self.numbers.len()];
        for (row, (own, first)) in keys.offsets().windows(2).zip(values.offsets().iter()).enumerate() {
            let &[start, end] = own else { continue };
            let own = names.as_string::<i32>().slice(start as usize, (end - start) as usize);
            for (name, position) in own.iter().zip(*first as u32..) {
                let column = name.and_then(|name| positions.get_mut(*self.numbers.get(name)?));
                column.and_then(|column| column.get_mut(row)).into_iter().for_each(|cell| *cell = position);
            }
        }
        let columns =
            positions.into_iter().map(|positions| take(&cells, &UInt32Array::from(positions), None));
        let row = StructArray::try_new(
            self.fields(&values.value_type()),
            columns.collect::<Result<_, _>>()?,
            None,
        )?;
        Ok(ColumnarValue::Array(Arc::new(row)))
    }
}
