//! The number of boundaries of days, months or other units between two times, as in DuckDB.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, Int64Array},
    compute::{CastOptions, DatePart, cast_with_options, date_part},
    datatypes::{DataType, Int32Type, TimeUnit, TimestampMicrosecondType},
};
use datafusion::common::{Result, exec_err};

use super::{Function, Parameter};

pub(super) const FUNCTIONS: &[Function] = &[Function {
    name: "date_diff",
    aliases: &["datediff"],
    forms: &[&[Parameter::Text, Parameter::Value, Parameter::Value]],
    variadic: false,
    returns: DataType::Int64,
    purpose: "Counts the boundaries of a unit between two dates or timestamps. The unit is year, quarter, month, day, hour, minute, second, millisecond or microsecond. The unit 'week' counts whole periods of seven days.",
    example: ("date_diff('month', DATE '2024-01-31', DATE '2024-03-01')", "2"),
    evaluate: |arguments| {
        let (units, from, to) =
            (arguments.text(0)?, times(&arguments.array(1)?)?, times(&arguments.array(2)?)?);
        let rows = units.iter().zip(from).zip(to);
        let counts = rows.map(|((unit, from), to)| {
            unit.zip(from.zip(to)).map(|(unit, (from, to))| count(unit, from, to)).transpose()
        });
        Ok(Arc::new(counts.collect::<Result<Int64Array>>()?))
    },
}];

/// A time, with its month and day in its own zone, counted from the year 1.
#[derive(Clone, Copy)]
struct Time {
    microseconds: i64,
    month: i64,
    day: i64,
}

fn times(values: &ArrayRef) -> Result<Vec<Option<Time>>> {
    let zone = match values.data_type() {
        DataType::Timestamp(_, zone) => zone.clone(),
        other if other.is_numeric() => {
            return exec_err!("`date_diff` takes dates or timestamps; write date_diff('day', first, last)");
        }
        _ => None,
    };
    let exact = CastOptions { safe: false, ..CastOptions::default() };
    let values = cast_with_options(values, &DataType::Timestamp(TimeUnit::Microsecond, zone), &exact)?;
    let [years, months, days] =
        [DatePart::Year, DatePart::Month, DatePart::DayOfYear].map(|part| date_part(&values, part));
    let (years, months, days) = (years?, months?, days?);
    let time = |(row, microseconds): (usize, Option<i64>)| {
        let [year, month, day] =
            [&years, &months, &days].map(|part| i64::from(part.as_primitive::<Int32Type>().value(row)));
        let leap_days = (year - 1).div_euclid(4) - (year - 1).div_euclid(100) + (year - 1).div_euclid(400);
        Some(Time {
            microseconds: microseconds?,
            month: year * 12 + month - 1,
            day: (year - 1) * 365 + leap_days + day,
        })
    };
    Ok(values.as_primitive::<TimestampMicrosecondType>().iter().enumerate().map(time).collect())
}

fn count(unit: &str, from: Time, to: Time) -> Result<i64> {
    let months = |each| to.month.div_euclid(each) - from.month.div_euclid(each);
    let microseconds =
        |each| to.microseconds.div_euclid(each).saturating_sub(from.microseconds.div_euclid(each));
    let name = unit.to_ascii_lowercase();
    Ok(match name.strip_suffix('s').unwrap_or(&name) {
        "year" => months(12),
        "quarter" => months(3),
        "month" => months(1),
        "week" => (to.day - from.day) / 7,
        "day" => to.day - from.day,
        "hour" => microseconds(3_600_000_000),
        "minute" => microseconds(60_000_000),
        "second" => microseconds(1_000_000),
        "millisecond" => microseconds(1000),
        "microsecond" => microseconds(1),
        _ => {
            return exec_err!(
                "'{unit}' is no unit of `date_diff`; write 'year', 'quarter', 'month', 'week', 'day', 'hour', 'minute' or 'second'"
            );
        }
    })
}
