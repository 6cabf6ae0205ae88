//! The sizes of arguments: bytes of text and of lists, the value of numbers.

use datafusion::{
    arrow::{
        array::{Array, ArrayRef, AsArray, OffsetSizeTrait},
        compute::{CastOptions, cast_with_options},
        datatypes::{DataType, Int64Type, IntervalMonthDayNanoType, TimeUnit, TimestampMicrosecondType},
    },
    common::{Result, ScalarValue},
    logical_expr::ColumnarValue,
};

/// The sizes of an argument: one for all rows, or one for each.
pub(super) struct Sizes {
    /// The bytes of a number or a time, whose size is its value.
    width: Option<u64>,
    one: Option<i64>,
    each: Vec<i64>,
}

/// The bytes that a narrower number may take in a result.
const NUMBER_BYTES: u64 = 8;

impl Sizes {
    pub(super) fn measure(value: &ColumnarValue) -> Result<Self> {
        let width = value.data_type().primitive_width().map(|width| NUMBER_BYTES.max(width as u64));
        let (one, each) = match value {
            ColumnarValue::Scalar(
                ScalarValue::Utf8(Some(text))
                | ScalarValue::LargeUtf8(Some(text))
                | ScalarValue::Utf8View(Some(text)),
            ) => (Some(narrow(text.len())), Vec::new()),
            ColumnarValue::Scalar(value) => (sizes(&value.to_array()?)?.first().copied(), Vec::new()),
            ColumnarValue::Array(array) => (None, sizes(array)?),
        };
        Ok(Self { width, one, each })
    }

    /// The value of a number, a time or a difference of times.
    pub(super) fn number(&self, row: usize) -> i64 {
        self.one.or_else(|| self.each.get(row).copied()).unwrap_or_default()
    }

    /// Returns the bytes that the argument takes in a row.
    pub(super) fn bytes(&self, row: usize) -> u64 {
        self.width.unwrap_or_else(|| u64::try_from(self.number(row)).unwrap_or_default())
    }
}

fn narrow(bytes: usize) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

/// Returns the size of each value; times and their differences count in microseconds.
fn sizes(array: &ArrayRef) -> Result<Vec<i64>> {
    let cast = |to: &DataType| {
        let cast = cast_with_options(array, to, &CastOptions { safe: true, ..CastOptions::default() });
        Ok::<_, datafusion::error::DataFusionError>(cast?)
    };
    Ok(match array.data_type() {
        DataType::Utf8 => array.as_string::<i32>().offsets().lengths().map(narrow).collect(),
        DataType::LargeUtf8 => array.as_string::<i64>().offsets().lengths().map(narrow).collect(),
        DataType::Date32 | DataType::Date64 | DataType::Timestamp(..) => {
            let times = cast(&DataType::Timestamp(TimeUnit::Microsecond, None))?;
            times.as_primitive::<TimestampMicrosecondType>().iter().map(Option::unwrap_or_default).collect()
        }
        DataType::Interval(_) => {
            let steps = cast(&DataType::Interval(datafusion::arrow::datatypes::IntervalUnit::MonthDayNano))?;
            let steps = steps.as_primitive::<IntervalMonthDayNanoType>();
            let days = |step: &datafusion::arrow::datatypes::IntervalMonthDayNano| {
                i64::from(step.months) * 28 + i64::from(step.days)
            };
            let micros = |step| days(&step).saturating_mul(86_400_000_000) + step.nanoseconds / 1_000;
            steps.iter().map(|step| step.map_or(0, micros)).collect()
        }
        kind if kind.is_numeric() => cast(&DataType::Int64)?
            .as_primitive::<Int64Type>()
            .iter()
            .map(Option::unwrap_or_default)
            .collect(),
        _ => (0..array.len()).map(|row| narrow(bytes(array, row, row + 1))).collect(),
    })
}

/// Estimates the bytes of some rows.
pub(crate) fn bytes(array: &dyn Array, from: usize, to: usize) -> usize {
    fn between<O: OffsetSizeTrait>(offsets: &[O], from: usize, to: usize) -> std::ops::Range<usize> {
        let offset = |row: usize| offsets.get(row).map_or(0, |offset| offset.as_usize());
        offset(from)..offset(to)
    }
    fn list<O: OffsetSizeTrait>(values: &dyn Array, offsets: &[O], from: usize, to: usize) -> usize {
        let elements = between(offsets, from, to);
        bytes(values, elements.start, elements.end) + (to - from) * 8
    }
    fn text<O: OffsetSizeTrait>(offsets: &[O], from: usize, to: usize) -> usize {
        between(offsets, from, to).len() + (to - from) * 4
    }
    match array.data_type() {
        DataType::Utf8 => text(array.as_string::<i32>().value_offsets(), from, to),
        DataType::LargeUtf8 => text(array.as_string::<i64>().value_offsets(), from, to),
        DataType::Utf8View => {
            let lengths = array.as_string_view().lengths().skip(from).take(to - from);
            lengths.map(|length| length as usize + 16).sum()
        }
        DataType::List(_) => {
            list(array.as_list::<i32>().values(), array.as_list::<i32>().value_offsets(), from, to)
        }
        DataType::LargeList(_) => {
            list(array.as_list::<i64>().values(), array.as_list::<i64>().value_offsets(), from, to)
        }
        DataType::Binary => text(array.as_binary::<i32>().value_offsets(), from, to),
        DataType::LargeBinary => text(array.as_binary::<i64>().value_offsets(), from, to),
        DataType::Map(..) => list(array.as_map().entries(), array.as_map().value_offsets(), from, to),
        DataType::Struct(_) => array.as_struct().columns().iter().map(|column| bytes(column, from, to)).sum(),
        kind => (to - from) * kind.primitive_width().unwrap_or(8),
    }
}
