//! Arithmetic of times as PostgreSQL and DuckDB have it, where DataFusion would drop or repeat a part.

use arrow::{
    datatypes::{DataType, TimeUnit},
    temporal_conversions::NANOSECONDS_IN_DAY,
};
use datafusion::{
    common::{DFSchema, ScalarValue},
    logical_expr::{Expr, cast},
};

use super::comparison::conversion::Conversion;
use crate::expressions::value_type;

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
    match interval {
        Expr::Literal(ScalarValue::IntervalMonthDayNano(Some(own)), _) => {
            own.nanoseconds % NANOSECONDS_IN_DAY == 0
        }
        Expr::Negative(operand) => is_whole_days(operand),
        Expr::BinaryExpr(sum) => is_whole_days(&sum.left) && is_whole_days(&sum.right),
        _ => false,
    }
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
