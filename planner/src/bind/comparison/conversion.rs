//! The functions that make values comparable.

use std::{
    fmt::Write as _,
    sync::{Arc, LazyLock},
};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BinaryArray, IntervalMonthDayNanoArray, StringArray,
        StringBuilder, TimestampMicrosecondArray, timezone::Tz,
    },
    compute::{
        CastOptions, cast_with_options,
        kernels::cast_utils::{Parser as _, string_to_datetime},
    },
    datatypes::{
        DataType, Date32Type, Decimal128Type, Float64Type, Int64Type, IntervalMonthDayNano,
        IntervalMonthDayNanoType, IntervalUnit, TimeUnit,
    },
    temporal_conversions::{MICROSECONDS_IN_DAY, NANOSECONDS_IN_DAY, timestamp_s_to_datetime},
};
use datafusion::{
    common::{Result, exec_datafusion_err, utils::take_function_args},
    logical_expr::{
        ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
    },
};

use crate::{Warning, WarningCode, Warnings, expressions::name_of_conversion};

const INTERVAL: DataType = DataType::Interval(IntervalUnit::MonthDayNano);
const LENGTH: DataType = DataType::Decimal128(38, 0);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(in crate::bind) enum Conversion {
    /// An interval or a duration as nanoseconds. A month has 30 days, as in PostgreSQL and DuckDB.
    IntervalLength,
    /// An interval as bytes that sort by its length.
    EncodeInterval,
    DecodeInterval,
    /// A duration as an interval of days and a time of day.
    DaysAndTime,
    /// A DOUBLE as the FLOAT that prints the same, if there is one.
    PrintedFloat,
    /// A string of a date or a timestamp as a timestamp; any other string is an error.
    Timestamp,
    /// A string of a timestamp in one format, in UTC; any other string stays.
    SortableTime,
}

impl Conversion {
    pub(in crate::bind) fn wrap(self, expr: &mut Expr) {
        *expr = ScalarUDF::from(self).call(vec![std::mem::take(expr)]);
    }

    fn apply(self, values: &ArrayRef) -> Result<ArrayRef> {
        let cast =
            |to| cast_with_options(values, &to, &CastOptions { safe: false, ..CastOptions::default() });
        Ok(match self {
            Self::IntervalLength => {
                let lengths = match values.data_type() {
                    DataType::Duration(unit) => {
                        cast(DataType::Int64)?
                            .as_primitive::<Int64Type>()
                            .unary::<_, Decimal128Type>(|units| i128::from(units) * nanoseconds(*unit))
                    }
                    _ => cast(INTERVAL)?.as_primitive::<IntervalMonthDayNanoType>().unary(length),
                };
                Arc::new(lengths.with_data_type(LENGTH))
            }
            Self::EncodeInterval => Arc::new(BinaryArray::from_iter(
                cast(INTERVAL)?.as_primitive::<IntervalMonthDayNanoType>().iter().map(|own| own.map(encode)),
            )),
            Self::DecodeInterval => Arc::new(IntervalMonthDayNanoArray::from_iter(
                cast(DataType::Binary)?.as_binary::<i32>().iter().map(|bytes| decode(bytes?)),
            )),
            Self::DaysAndTime => {
                let (lengths, day) = (Self::IntervalLength.apply(values)?, i128::from(NANOSECONDS_IN_DAY));
                let split = |length: i128| match i32::try_from(length / day) {
                    Ok(days) => Ok(IntervalMonthDayNano::new(0, days, (length % day) as i64)),
                    Err(_) => Err(exec_datafusion_err!("the duration has too many days for an interval")),
                };
                Arc::new(
                    lengths
                        .as_primitive::<Decimal128Type>()
                        .try_unary::<_, IntervalMonthDayNanoType, _>(split)?,
                )
            }
            Self::PrintedFloat => Arc::new(
                cast(DataType::Float64)?.as_primitive::<Float64Type>().unary::<_, Float64Type>(printed_float),
            ),
            Self::Timestamp => {
                let texts = cast(DataType::Utf8)?;
                let times = texts.as_string::<i32>().iter().map(|text| text.map(microseconds).transpose());
                Arc::new(times.collect::<Result<TimestampMicrosecondArray>>()?)
            }
            Self::SortableTime => Arc::new(sortable_times(cast(DataType::Utf8)?.as_string())?),
        })
    }
}

const fn nanoseconds(unit: TimeUnit) -> i128 {
    match unit {
        TimeUnit::Second => 1_000_000_000,
        TimeUnit::Millisecond => 1_000_000,
        TimeUnit::Microsecond => 1_000,
        TimeUnit::Nanosecond => 1,
    }
}

fn length(interval: IntervalMonthDayNano) -> i128 {
    let days = i128::from(interval.months) * 30 + i128::from(interval.days);
    days * i128::from(NANOSECONDS_IN_DAY) + i128::from(interval.nanoseconds)
}

fn encode(interval: IntervalMonthDayNano) -> Vec<u8> {
    let IntervalMonthDayNano { months, days, nanoseconds } = interval;
    let unsigned = (length(interval) ^ i128::MIN).to_be_bytes();
    [&unsigned[..], &months.to_be_bytes(), &days.to_be_bytes(), &nanoseconds.to_be_bytes()].concat()
}

fn decode(bytes: &[u8]) -> Option<IntervalMonthDayNano> {
    let (bytes, nanoseconds) = bytes.split_last_chunk()?;
    let (bytes, days) = bytes.split_last_chunk()?;
    let months = i32::from_be_bytes(*bytes.last_chunk()?);
    Some(IntervalMonthDayNano::new(months, i32::from_be_bytes(*days), i64::from_be_bytes(*nanoseconds)))
}

fn printed_float(number: f64) -> f64 {
    let nearest = number as f32;
    if nearest.to_string() == number.to_string() { nearest.into() } else { number }
}

/// Reads an ISO 8601 date or timestamp as seconds since 1970, and nanoseconds.
pub(in crate::bind) fn parse_time(text: &str) -> Option<(i64, u32)> {
    static UTC: LazyLock<Option<Tz>> = LazyLock::new(|| "+00:00".parse().ok());
    // Most strings are no times, and Arrow would format an error for each.
    text.as_bytes().get(4).filter(|byte| **byte == b'-')?;
    let with_seconds = (text.len() == "2024-05-01 08:30".len()).then(|| format!("{text}:00"));
    let time = string_to_datetime(UTC.as_ref()?, with_seconds.as_deref().unwrap_or(text)).ok()?;
    Some((time.timestamp(), time.timestamp_subsec_nanos()))
}

fn microseconds(text: &str) -> Result<i64> {
    parse_time(text)
        .map(|(seconds, nanoseconds)| seconds * 1_000_000 + i64::from(nanoseconds / 1000))
        .or_else(|| i64::from(Date32Type::parse(text)?).checked_mul(MICROSECONDS_IN_DAY))
        .ok_or_else(|| exec_datafusion_err!("'{text}' is not a date or a timestamp; TRY_CAST makes it NULL"))
}

/// Whether a string begins like `15/01/2023` or `1.2.23`.
fn has_year_last(text: &str) -> bool {
    let is_number = |part: Option<&str>, digits: &[usize]| {
        part.is_some_and(|part| {
            digits.contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit())
        })
    };
    let mut parts = text.split(['/', '.', '-', ' ']);
    is_number(parts.next(), &[1, 2]) && is_number(parts.next(), &[1, 2]) && is_number(parts.next(), &[2, 4])
}

fn sortable_times(texts: &StringArray) -> Result<StringArray> {
    let mut sortable = StringBuilder::with_capacity(texts.len(), texts.values().len());
    for text in texts {
        match text
            .and_then(parse_time)
            .and_then(|(seconds, nanoseconds)| Some((timestamp_s_to_datetime(seconds)?, nanoseconds)))
        {
            Some((time, nanoseconds)) => {
                write!(sortable, "{time}.{nanoseconds:09}")?;
                sortable.append_value("");
            }
            None => sortable.append_option(text),
        }
    }
    Ok(sortable.finish())
}

impl ScalarUDFImpl for Conversion {
    fn name(&self) -> &str {
        match self {
            Self::IntervalLength => "interval_length",
            Self::EncodeInterval => "encode_interval",
            Self::DecodeInterval => "decode_interval",
            Self::DaysAndTime => "days_and_time",
            Self::PrintedFloat => "printed_float",
            Self::Timestamp => "parse_timestamp",
            Self::SortableTime => "sortable_time",
        }
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        Ok(name_of_conversion(args))
    }

    fn signature(&self) -> &Signature {
        static ONE_VALUE: LazyLock<Signature> = LazyLock::new(|| Signature::any(1, Volatility::Immutable));
        &ONE_VALUE
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(match self {
            Self::IntervalLength => LENGTH,
            Self::EncodeInterval => DataType::Binary,
            Self::DecodeInterval | Self::DaysAndTime => INTERVAL,
            Self::PrintedFloat => DataType::Float64,
            Self::Timestamp => DataType::Timestamp(TimeUnit::Microsecond, None),
            Self::SortableTime => DataType::Utf8,
        })
    }

    fn is_strict(&self) -> bool {
        true
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [values] = take_function_args(self.name(), args.args)?;
        let values = self.apply(&values.into_array(args.number_rows)?)?;
        if let Some(texts) = values.as_string_opt::<i32>()
            && texts.iter().flatten().any(has_year_last)
        {
            let warning =
                Warning::new(WarningCode::StringOrder, "dates such as 15/01/2023 are compared as strings");
            Warnings::from_options(&args.config_options)
                .report(warning.with_hint("write to_date(x, '%d/%m/%Y'), or '%m/%d/%Y'"))?;
        }
        Ok(ColumnarValue::Array(values))
    }
}
