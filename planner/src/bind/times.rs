//! Arithmetic of times as PostgreSQL and DuckDB have it, where DataFusion would drop or repeat a part.

use std::sync::{Arc, LazyLock};

use arrow::{
    compute::kernels::{cast_utils::parse_interval_month_day_nano, numeric::mul},
    datatypes::{DataType, IntervalUnit, TimeUnit},
    temporal_conversions::NANOSECONDS_IN_DAY,
};
use datafusion::{
    common::{DFSchema, ScalarValue, utils::take_function_args},
    logical_expr::{ColumnarValue, Expr, Operator, ScalarUDF, Volatility, cast, create_udf},
};

use super::comparison::conversion::{Conversion, parse_time};
use crate::expressions::{string_literal, value_type};

/// Parses a string that is subtracted from a timestamp, or the reverse.
pub(super) fn bind_difference(left: &mut Expr, right: &mut Expr, schema: &DFSchema) {
    let is_timestamp = |known: &DataType| matches!(known, DataType::Timestamp(..));
    // The left operand may be a long chain, whose type is costly to find.
    let subtracted = value_type(right, schema);
    if subtracted.is_string() && is_timestamp(&value_type(left, schema)) {
        Conversion::Timestamp.wrap(right);
    } else if is_timestamp(&subtracted) && value_type(left, schema).is_string() {
        Conversion::Timestamp.wrap(left);
    }
}

/// Makes a date a timestamp if the interval that is added or subtracted may have a time of day.
pub(super) fn bind_sum(left: &mut Expr, right: &mut Expr, schema: &DFSchema) {
    let is_interval = |known: &DataType| matches!(known, DataType::Interval(_) | DataType::Duration(_));
    let (date, interval) = match value_type(right, schema) {
        DataType::Date32 if is_interval(&value_type(left, schema)) => (right, left),
        known if is_interval(&known) && value_type(left, schema) == DataType::Date32 => (left, right),
        _ => return,
    };
    if !is_whole_days(interval) {
        *date = cast(std::mem::take(date), DataType::Timestamp(TimeUnit::Microsecond, None));
    }
}

fn is_whole_days(interval: &Expr) -> bool {
    let constant = match interval {
        Expr::Literal(ScalarValue::IntervalMonthDayNano(own), _) => *own,
        Expr::Cast(own) => {
            string_literal(&own.expr).and_then(|text| parse_interval_month_day_nano(text).ok())
        }
        Expr::Negative(operand) => return is_whole_days(operand),
        Expr::BinaryExpr(sum) => return is_whole_days(&sum.left) && is_whole_days(&sum.right),
        _ => None,
    };
    constant.is_some_and(|own| own.nanoseconds % NANOSECONDS_IN_DAY == 0)
}

/// Makes `date_part` of a difference of timestamps take the field of days and a time of day, and not the total.
pub(super) fn bind_field(expr: &mut Expr, schema: &DFSchema) {
    if let Expr::ScalarFunction(call) = expr
        && call.func.name() == "date_part"
        && let [_, value] = call.args.as_mut_slice()
        && matches!(value_type(value, schema), DataType::Duration(_))
    {
        Conversion::DaysAndTime.wrap(value);
    }
}

/// Returns the product of an interval and a number; `None` for other operands.
pub(super) fn product(left: &Expr, right: &Expr, schema: &DFSchema) -> Option<Expr> {
    const INTERVAL: DataType = DataType::Interval(IntervalUnit::MonthDayNano);
    static MULTIPLY: LazyLock<ScalarUDF> = LazyLock::new(|| {
        let multiply = Arc::new(|values: &[ColumnarValue]| {
            let [intervals, factors] = take_function_args("*", ColumnarValue::values_to_arrays(values)?)?;
            Ok(ColumnarValue::Array(mul(&intervals, &factors)?))
        });
        create_udf(
            "multiply_interval",
            vec![INTERVAL, DataType::Float64],
            INTERVAL,
            Volatility::Immutable,
            multiply,
        )
    });
    // A product that is left to DataFusion is no interval, and may be a long chain whose type is costly to find.
    let is_interval = |expr: &Expr| {
        !matches!(expr, Expr::BinaryExpr(own) if own.op == Operator::Multiply)
            && matches!(value_type(expr, schema), DataType::Interval(_) | DataType::Duration(_))
    };
    let (interval, factor) = [(left, right), (right, left)].into_iter().find(|(own, _)| is_interval(own))?;
    Some(MULTIPLY.call(vec![cast(interval.clone(), INTERVAL), cast(factor.clone(), DataType::Float64)]))
}

/// Whether a time may have a part that a date, or a timestamp of whole seconds or milliseconds, cannot hold.
pub(crate) fn may_be_finer(value: &Expr, schema: &DFSchema, column: &DataType) -> bool {
    let nanoseconds = |known: &DataType| match known {
        DataType::Date32 => Some(i128::from(NANOSECONDS_IN_DAY)),
        DataType::Timestamp(TimeUnit::Second, _) => Some(1_000_000_000),
        DataType::Timestamp(TimeUnit::Millisecond, _) => Some(1_000_000),
        // `now()` has nanoseconds, which nobody misses.
        DataType::Timestamp(..) => Some(1),
        _ => None,
    };
    let Some(unit) = nanoseconds(column) else { return false };
    let has_finer_type = nanoseconds(&value_type(value, schema)).is_some_and(|own| own < unit);
    match value {
        Expr::Literal(text, _) if let Some(text) = text.try_as_str() => {
            text.and_then(parse_time).is_some_and(|(seconds, rest)| {
                (i128::from(seconds) * 1_000_000_000 + i128::from(rest)) % unit != 0
            })
        }
        Expr::Cast(cast) if has_finer_type && matches!(*cast.expr, Expr::Literal(..) | Expr::Cast(_)) => {
            may_be_finer(&cast.expr, schema, column)
        }
        _ => has_finer_type,
    }
}
