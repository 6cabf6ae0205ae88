//! Integers, and strings that repeat, in the encodings of records. These are read several times as fast as an array.

use std::sync::Arc;

use arrow_array::{Array, ArrayRef, StringArray, cast::AsArray as _, make_array};
use arrow_buffer::{ArrowNativeType, BooleanBuffer, Buffer, NullBuffer};
use arrow_data::ArrayData;
use arrow_schema::DataType;

use crate::{
    LayoutError,
    block::{RowRanges, gather},
    cursor::Cursor,
    page::{
        blob,
        integers::{self, Order, Whole, palette},
        strings::{self, Scratch, StringRows, Strings},
    },
};

/// Returns the bytes of a value, if the type is stored as integers.
fn integer_width(data_type: &DataType) -> Option<usize> {
    let is_one_integer = !data_type.is_floating() && !matches!(data_type, DataType::Interval(_));
    data_type.primitive_width().filter(|width| *width <= 8 && is_one_integer)
}

/// Appends a column, and returns whether this encoding suits it.
pub(super) fn encode(column: &dyn Array, level: i32, out: &mut Vec<u8>) -> bool {
    let nulls = column.nulls().filter(|nulls| nulls.null_count() > 0);
    out.push(u8::from(nulls.is_some()));
    if let Some(nulls) = nulls {
        blob::encode(nulls.inner().sliced().get(..column.len().div_ceil(8)).unwrap_or_default(), level, out);
    }
    if let Some(texts) = column.as_string_opt::<i32>() {
        let mut all = Strings::default();
        texts.iter().for_each(|text| all.push(text.unwrap_or_default().as_bytes()));
        return strings::encode_repeated(&all, level, &mut Scratch::default(), out);
    }
    let values = match integer_width(column.data_type()) {
        Some(1) => widened::<i8>(column),
        Some(2) => widened::<i16>(column),
        Some(4) => widened::<i32>(column),
        Some(8) => widened::<i64>(column),
        _ => return false,
    };
    // Positions descend only where a contig begins.
    let descents = values.array_windows().filter(|[one, next]| next < one).count();
    let ascents = values.array_windows().filter(|[one, next]| next > one).count();
    match ascents > 8 * descents {
        true => integers::encode(&values, Order::Delta, out),
        false => palette::encode(&values, out),
    }
    true
}

/// Returns the bits of each value as a signed integer. A NULL repeats the value before it.
fn widened<T: ArrowNativeType + Into<i64>>(column: &dyn Array) -> Vec<i64> {
    let (data, mut last) = (column.to_data(), 0);
    let values = data.buffer::<T>(0).iter().take(data.len()).enumerate();
    let values = values.map(|(row, value)| {
        last = if data.is_valid(row) { (*value).into() } else { last };
        last
    });
    values.collect()
}

/// Reads some rows of a column.
pub(crate) fn decode(
    cursor: &mut Cursor<'_>,
    data_type: &DataType,
    rows: &RowRanges,
) -> Result<ArrayRef, LayoutError> {
    let nulls = match cursor.u8()? {
        0 => None,
        1 => Some(read_nulls(cursor, rows)?),
        _ => return Err(cursor.corrupt("a choice is neither 0 nor 1")),
    };
    let values = match integer_width(data_type) {
        Some(1) => read_integers::<i8>(cursor, rows)?,
        Some(2) => read_integers::<i16>(cursor, rows)?,
        Some(4) => read_integers::<i32>(cursor, rows)?,
        Some(8) => read_integers::<i64>(cursor, rows)?,
        _ if *data_type == DataType::Utf8 => return read_strings(cursor, rows, nulls),
        _ => return Err(cursor.corrupt("its encoding does not suit its type")),
    };
    let data = ArrayData::builder(data_type.clone()).len(rows.len()).nulls(nulls).add_buffer(values).build();
    data.map(make_array).map_err(|_| cursor.corrupt("its values do not suit their type"))
}

fn read_nulls(cursor: &mut Cursor<'_>, rows: &RowRanges) -> Result<NullBuffer, LayoutError> {
    let bits = blob::decode(cursor, rows.total().div_ceil(8))?;
    if bits.len() < rows.total().div_ceil(8) {
        return Err(cursor.corrupt("its NULLs are too few"));
    }
    let all = BooleanBuffer::new(bits.into(), 0, rows.total());
    Ok(NullBuffer::new(if rows.is_all() { all } else { rows.iter().map(|row| all.value(row)).collect() }))
}

fn read_integers<T: Whole + ArrowNativeType>(
    cursor: &mut Cursor<'_>,
    rows: &RowRanges,
) -> Result<Buffer, LayoutError> {
    Ok(rows.select(integers::decode::<T>(cursor, rows.total())?).into())
}

fn read_strings(
    cursor: &mut Cursor<'_>,
    rows: &RowRanges,
    nulls: Option<NullBuffer>,
) -> Result<ArrayRef, LayoutError> {
    let (entries, numbers) = StringRows::decode(cursor, rows.total())?.into_dictionary();
    let texts = (0..entries.distinct()).map(|number| str::from_utf8(entries.string(number)).map(Some));
    let texts: StringArray =
        texts.collect::<Result<_, _>>().map_err(|_| cursor.corrupt("a string is not UTF-8"))?;
    let all = gather::strings(&texts, &rows.select(numbers), nulls);
    Ok(Arc::new(all.map_err(|_| cursor.corrupt("its strings are too long"))?))
}

#[cfg(test)]
mod tests {
    use arrow_array::{
        BooleanArray, Date32Array, Int8Array, Int64Array, TimestampMicrosecondArray, UInt16Array, UInt64Array,
    };
    use proptest::prelude::*;

    use super::*;

    fn columns(values: &[Option<i64>]) -> [ArrayRef; 7] {
        let each = || values.iter().copied();
        let text = |value: i64| ["", "chr1", "é", "a name of more than sixteen bytes"][value as usize % 4];
        [
            Arc::new(Int64Array::from_iter(each())),
            Arc::new(UInt64Array::from_iter(each().map(|value| Some(value? as u64)))),
            Arc::new(Date32Array::from_iter(each().map(|value| Some(value? as i32)))),
            Arc::new(UInt16Array::from_iter(each().map(|value| Some(value? as u16)))),
            Arc::new(Int8Array::from_iter(each().map(|value| Some(value? as i8)))),
            Arc::new(TimestampMicrosecondArray::from_iter(each()).with_timezone("+01:00")),
            Arc::new(StringArray::from_iter(each().map(|value| value.map(text)))),
        ]
    }

    proptest! {
        #[test]
        fn selected_rows_of_a_slice_come_back(
            mut values in prop::collection::vec(
                prop::option::weighted(0.9, prop_oneof![8 => Just(60), 2 => -300..300_i64, 1 => any::<i64>()]),
                20..700,
            ),
            (is_sorted, first, step) in (any::<bool>(), 0..9_usize, 1..4_usize),
            (flipped, flip) in any::<(prop::sample::Index, u8)>(),
        ) {
            if is_sorted {
                values.sort();
            }
            let mask = BooleanBuffer::collect_bool(values.len() - first, |row| row % step == 0);
            let rows = RowRanges::from_bits(&mask);
            for column in columns(&values) {
                let (column, mut bytes) = (column.slice(first, mask.len()), Vec::new());
                prop_assert!(encode(&column, 3, &mut bytes));
                let read = |bytes: &[u8]| decode(&mut Cursor::new("page", bytes), column.data_type(), &rows);
                let expected = arrow_select::filter::filter(&column, &BooleanArray::new(mask.clone(), None));
                prop_assert_eq!(&read(&bytes).unwrap(), &expected.unwrap());
                prop_assert!(read(&bytes[..flipped.index(bytes.len())]).is_err());
                *flipped.get_mut(&mut bytes) ^= flip;
                prop_assert!(read(&bytes).ok().is_none_or(|array| array.len() == rows.len()));
            }
        }
    }
}
