//! Values of parameters as JSON has them.

use std::sync::Arc;

use arrow::{
    array::RecordBatch,
    datatypes::{DataType, Field, Schema},
};
use datafusion::scalar::ScalarValue;
use genomdb_planner::Parameters;
use serde_json::Value;

/// Returns the value that a parameter in JSON stands for.
///
/// # Errors
///
/// If the JSON stands for no value; the error says why.
pub fn sql_value(value: &Value) -> Result<ScalarValue, &'static str> {
    Ok(match value {
        Value::Null => ScalarValue::Null,
        Value::Bool(value) => ScalarValue::Boolean(Some(*value)),
        Value::String(text) => ScalarValue::Utf8(Some(text.clone())),
        Value::Number(number) if number.is_u64() && !number.is_i64() => ScalarValue::UInt64(number.as_u64()),
        Value::Number(number) => match (number.as_i64(), number.as_f64()) {
            (Some(number), _) => ScalarValue::Int64(Some(number)),
            (None, Some(number)) => ScalarValue::Float64(Some(number)),
            (None, None) => return Err("a numeric parameter is out of range"),
        },
        Value::Array(values) => list(values)?,
        Value::Object(_) => {
            return Err("a parameter must be a number, a string, true, false, null or a list");
        }
    })
}

/// Returns a list whose values have one type; integers among fractions become DOUBLE.
fn list(values: &[Value]) -> Result<ScalarValue, &'static str> {
    const MIXED: &str = "a list must have only numbers, only strings, or only true and false";
    let values = values.iter().map(sql_value).collect::<Result<Vec<_>, _>>()?;
    let mut types = values.iter().map(ScalarValue::data_type).filter(|own| !own.is_null());
    let common = types.try_fold(DataType::Null, |known, own| match known {
        _ if own.is_nested() => Err(MIXED),
        _ if known.is_null() || known == own => Ok(own),
        _ if known.is_numeric() && own.is_numeric() => Ok(DataType::Float64),
        _ => Err(MIXED),
    })?;
    let values = values.iter().map(|own| own.cast_to(&common)).collect::<Result<Vec<_>, _>>();
    Ok(ScalarValue::List(ScalarValue::new_list_nullable(&values.map_err(|_| MIXED)?, &common)))
}

/// Returns the parameters of one run from the JSON text of each. Numbers keep all their characters.
///
/// # Errors
///
/// As [`sql_value`].
pub fn json_parameters<'t>(texts: impl IntoIterator<Item = &'t str>) -> Result<Parameters, &'static str> {
    const INVALID: &str = "a parameter is out of range, or is not JSON";
    let (mut fields, mut columns) = (Vec::new(), Vec::new());
    for (text, number) in texts.into_iter().zip(1_usize..) {
        let value = sql_value(&serde_json::from_str(text).map_err(|_| INVALID)?)?;
        let field = Field::new(number.to_string(), value.data_type(), true);
        fields.push(if field.data_type().is_numeric() {
            Parameters::spelled(field, text.trim())
        } else {
            field
        });
        columns.push(value.to_array().map_err(|_| INVALID)?);
    }
    if fields.is_empty() {
        return Ok(Parameters::default());
    }
    Ok(Parameters::new(vec![
        RecordBatch::try_new(Arc::new(Schema::new(fields)), columns).map_err(|_| INVALID)?,
    ]))
}
