//! The function that makes the cells of one row of a PIVOT.

use std::{collections::BTreeMap, sync::Arc};

use arrow::{
    array::{AsArray as _, StructArray, UInt32Array},
    compute::{cast, take},
    datatypes::{DataType, Field, Fields},
};
use datafusion::{
    common::{Result, plan_err, utils::take_function_args},
    logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility},
};

/// Turns a list of keys and a list of their values into a struct with a field for each known key, named by its number.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct Spread {
    numbers: BTreeMap<String, usize>,
    signature: Signature,
}

impl Spread {
    pub(crate) fn function(keys: &[String]) -> ScalarUDF {
        let numbers = keys.iter().cloned().zip(0..).collect();
        ScalarUDF::from(Self { numbers, signature: Signature::any(2, Volatility::Immutable) })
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
            [_, DataType::List(item)] => Ok(DataType::Struct(self.fields(item.data_type()))),
            _ => plan_err!("`pivot` takes two lists"),
        }
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [keys, values] = take_function_args(self.name(), ColumnarValue::values_to_arrays(&args.args)?)?;
        let (keys, values) = (keys.as_list::<i32>(), values.as_list::<i32>());
        let names = cast(keys.values(), &DataType::Utf8)?;
        let mut places = vec![vec![None; keys.offsets().len() - 1]; self.numbers.len()];
        for (row, (own, first)) in keys.offsets().windows(2).zip(values.offsets().iter()).enumerate() {
            let &[start, end] = own else { continue };
            let own = names.as_string::<i32>().slice(start as usize, (end - start) as usize);
            for (name, place) in own.iter().zip(*first as u32..) {
                let column = name.and_then(|name| places.get_mut(*self.numbers.get(name)?));
                column
                    .and_then(|column| column.get_mut(row))
                    .into_iter()
                    .for_each(|cell| *cell = Some(place));
            }
        }
        let columns =
            places.into_iter().map(|places| take(values.values(), &UInt32Array::from(places), None));
        let row = StructArray::try_new(
            self.fields(&values.value_type()),
            columns.collect::<Result<_, _>>()?,
            None,
        )?;
        Ok(ColumnarValue::Array(Arc::new(row)))
    }
}
