//! The function that makes the cells of one row of a PIVOT.

use std::{collections::BTreeMap, sync::Arc};

use arrow::{
    array::{Array as _, AsArray as _, ListArray, UInt32Array},
    buffer::OffsetBuffer,
    compute::{cast, concat, take},
    datatypes::{DataType, Field},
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

/// Turns a list of keys and a list of their values into a list with an element for each known key. The fields of a
/// struct would be searched by name for each column.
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
            [_, DataType::List(item), _] => Ok(DataType::new_list(item.data_type().clone(), true)),
            _ => plan_err!("`pivot` takes two lists and a value"),
        }
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [keys, values, empty] =
            take_function_args(self.name(), ColumnarValue::values_to_arrays(&args.args)?)?;
        let (keys, values) = (keys.as_list::<i32>(), values.as_list::<i32>());
        let names = cast(keys.values(), &DataType::Utf8)?;
        let cells = concat(&[values.values(), &cast(&empty, &values.value_type())?])?;
        let (width, of_empty) = (self.numbers.len(), values.values().len() as u32..cells.len() as u32);
        let mut positions = Vec::from_iter(of_empty.flat_map(|empty| std::iter::repeat_n(empty, width)));
        for (row, (own, first)) in keys.offsets().windows(2).zip(values.offsets().iter()).enumerate() {
            let &[start, end] = own else { continue };
            let own = names.as_string::<i32>().slice(start as usize, (end - start) as usize);
            for (name, position) in own.iter().zip(*first as u32..) {
                let cell = name.and_then(|name| positions.get_mut(row * width + self.numbers.get(name)?));
                cell.into_iter().for_each(|cell| *cell = position);
            }
        }
        let item = Arc::new(Field::new_list_field(values.value_type(), true));
        let offsets = OffsetBuffer::from_repeated_length(width, keys.len());
        let rows =
            ListArray::try_new(item, offsets, take(&cells, &UInt32Array::from(positions), None)?, None)?;
        Ok(ColumnarValue::Array(Arc::new(rows)))
    }
}
