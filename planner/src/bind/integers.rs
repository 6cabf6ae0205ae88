//! Whole numbers of other types where an integer is needed. R sends every number as a DOUBLE, and
//! `cardinality(x) + 1` is a DECIMAL.

use arrow::datatypes::DataType;
use datafusion::{
    common::{DFSchema, ScalarValue},
    logical_expr::{Expr, ExprSchemable as _, cast, lit, simplify::SimplifyContext},
    optimizer::simplify_expressions::ExprSimplifier,
};

use crate::expressions::value_type;

/// Window functions whose second argument counts rows, although their signatures take any type.
const WITH_OFFSET: [&str; 3] = ["lag", "lead", "nth_value"];

/// Returns the integer that a DOUBLE equals, unless a neighbouring integer would round to the same DOUBLE.
pub(crate) fn whole_number(value: &ScalarValue) -> Option<i64> {
    const EXACT_BELOW: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;
    let ScalarValue::Float64(Some(number)) = *value else { return None };
    (number.fract() == 0.0 && number.abs() < EXACT_BELOW).then_some(number as i64)
}

/// As [`whole_number`], for a list.
pub(crate) fn whole_numbers(list: &ScalarValue) -> Option<ScalarValue> {
    let ScalarValue::List(list) = list else { return None };
    let values = list.iter().next()??;
    let numbers =
        (0..values.len()).map(|index| whole_number(&ScalarValue::try_from_array(&values, index).ok()?));
    let numbers = numbers.map(|number| number.map(ScalarValue::from)).collect::<Option<Vec<_>>>()?;
    Some(ScalarValue::List(ScalarValue::new_list_nullable(&numbers, &DataType::Int64)))
}

/// Returns an expression as a BIGINT, if it has another type and cannot have a fraction.
pub(crate) fn as_integer(expr: &Expr, schema: &DFSchema) -> Option<Expr> {
    match value_type(expr, schema) {
        DataType::Decimal128(_, 0) | DataType::Decimal256(_, 0) => Some(cast(expr.clone(), DataType::Int64)),
        DataType::Float64 if !expr.any_column_refs() => {
            let simplifier = ExprSimplifier::new(SimplifyContext::default());
            let constant = simplifier.simplify(simplifier.coerce(expr.clone(), schema).ok()?).ok()?;
            whole_number(constant.as_literal()?).map(lit)
        }
        _ => None,
    }
}

fn arguments(call: &mut Expr) -> &mut [Expr] {
    match call {
        Expr::Alias(alias) => arguments(&mut alias.expr),
        Expr::ScalarFunction(call) => &mut call.args,
        Expr::AggregateFunction(call) => &mut call.params.args,
        Expr::WindowFunction(call) => &mut call.params.args,
        _ => &mut [],
    }
}

/// Converts the offset of `lag` and its like.
pub(super) fn convert_offset(call: &mut Expr, schema: &DFSchema) {
    if let Expr::WindowFunction(window) = call
        && WITH_OFFSET.contains(&window.fun.name())
        && let Some(offset) = window.params.args.get_mut(1)
        && let Some(integer) = as_integer(offset, schema)
    {
        *offset = integer;
    }
}

/// Returns an invalid call with the fewest arguments as integers that make it valid.
pub(super) fn with_integers(call: &Expr, schema: &DFSchema) -> Option<Expr> {
    let (mut converted, mut originals) = (call.clone(), Vec::new());
    for (index, argument) in arguments(&mut converted).iter_mut().enumerate() {
        originals.extend(as_integer(argument, schema).map(|own| (index, std::mem::replace(argument, own))));
    }
    converted.get_type(schema).ok()?;
    // In `round(10.0, 2.0)`, the first argument keeps its type.
    originals.into_iter().try_fold(converted, |converted, (index, original)| {
        let mut with_original = converted.clone();
        *arguments(&mut with_original).get_mut(index)? = original;
        Some(if with_original.get_type(schema).is_ok() { with_original } else { converted })
    })
}
