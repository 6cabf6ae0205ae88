//! The zones of a source of rows: the smallest and the largest value of a column in each block, by which a query
//! leaves blocks out.

use std::sync::Arc;

use arrow_array::{
    Array, ArrayRef, ArrowNativeTypeOp, ArrowPrimitiveType, PrimitiveArray, UInt32Array, cast::AsArray,
    downcast_primitive_array, new_null_array,
};
use arrow_schema::DataType;
use arrow_select::{concat::concat, take::take};

use super::{
    array,
    types::{put_type, read_type},
};
use crate::{
    LayoutError,
    cursor::{Cursor, put_bytes, put_varint},
};

/// The columns of a table that have zones, at most: the first ones.
const COLUMNS_MAX: u16 = 64;
/// Bytes of the longest text that a zone holds.
const TEXT_BYTES_MAX: usize = 64;

/// The values of a column in a block.
#[derive(Clone, Debug)]
pub struct Zone {
    column: u16,
    /// The smallest and the largest value, as arrays of one; NULL if they are not known.
    bounds: [ArrayRef; 2],
    nulls: u32,
}

/// The zones of a column: a value for each block of an index page.
#[derive(Clone, Debug)]
pub struct ColumnZones {
    /// The index of the column in the table's schema.
    pub column: u16,
    /// The smallest values; NULL where a block has no value, or its smallest one is not known.
    pub smallest: ArrayRef,
    /// The largest values, likewise.
    pub largest: ArrayRef,
    /// How many values are NULL.
    pub nulls: Vec<u32>,
}

/// A function that decides which blocks may hold a matching row, from their zones and their numbers of rows.
pub type KeepBlocks = Arc<dyn Fn(&[ColumnZones], &[u64]) -> Vec<bool> + Send + Sync>;

impl PartialEq for ColumnZones {
    fn eq(&self, other: &Self) -> bool {
        let Self { column, smallest, largest, nulls } = self;
        *column == other.column
            && **smallest == *other.smallest
            && **largest == *other.largest
            && *nulls == other.nulls
    }
}

// A zone has no value that differs from itself.
impl Eq for ColumnZones {}

impl ColumnZones {
    /// Returns the bytes that the zones take in memory.
    pub(crate) fn memory_bytes(&self) -> usize {
        let bounds = [&self.smallest, &self.largest].map(|bounds| bounds.get_array_memory_size());
        bounds.iter().sum::<usize>() + self.nulls.len() * size_of::<u32>()
    }
}

/// Whether the values of a type have an order that comparisons of queries keep to.
fn has_order(data_type: &DataType) -> bool {
    use DataType::{Date32, Date64, LargeUtf8, Time32, Time64, Timestamp, Utf8, Utf8View};
    data_type.is_numeric()
        || matches!(
            data_type,
            Date32 | Date64 | Time32(_) | Time64(_) | Timestamp(..) | Utf8 | LargeUtf8 | Utf8View
        )
}

/// Returns the zone of a column in a block; `None` if the column has none.
pub(super) fn zone(column: u16, values: &ArrayRef) -> Result<Option<Zone>, LayoutError> {
    if column >= COLUMNS_MAX || !has_order(values.data_type()) {
        return Ok(None);
    }
    let bound = |index: usize| take(values, &UInt32Array::from(vec![index as u32]), None);
    let bounds = match extremes(values) {
        // The indexes are those of the array's own values.
        Some((smallest, largest)) => [bound(smallest), bound(largest)]
            .map(|bound| bound.unwrap_or_else(|_| new_null_array(values.data_type(), 1))),
        None => [(); 2].map(|()| new_null_array(values.data_type(), 1)),
    };
    Ok(Some(Zone { column, bounds, nulls: values.null_count() as u32 }))
}

/// Returns the indexes of the smallest and of the largest value; `None` if there is none, or it is too long, or no
/// number.
fn extremes(values: &dyn Array) -> Option<(usize, usize)> {
    downcast_primitive_array!(
        values => number_extremes(values),
        DataType::Utf8 => string_extremes(values.as_string::<i32>().iter()),
        DataType::LargeUtf8 => string_extremes(values.as_string::<i64>().iter()),
        DataType::Utf8View => string_extremes(values.as_string_view().iter()),
        _ => None
    )
}

fn number_extremes<T: ArrowPrimitiveType>(values: &PrimitiveArray<T>) -> Option<(usize, usize)> {
    let known = values.iter().enumerate().filter_map(|(index, value)| Some((index, value?)));
    let mut found: Option<[(usize, T::Native); 2]> = None;
    for value in known {
        let [smallest, largest] = found.get_or_insert([value; 2]);
        if value.1.is_lt(smallest.1) {
            *smallest = value;
        } else if value.1.is_gt(largest.1) {
            *largest = value;
        }
    }
    let [smallest, largest] = found?;
    // NaNs are at one end of the order, or at the other.
    let is_number = |value: T::Native| value.sub_checked(value).is_ok_and(|zero| zero.is_zero());
    (is_number(smallest.1) && is_number(largest.1)).then_some((smallest.0, largest.0))
}

fn string_extremes<'a>(values: impl Iterator<Item = Option<&'a str>>) -> Option<(usize, usize)> {
    let known = values.enumerate().filter_map(|(index, value)| Some((value?, index)));
    let mut found: Option<[(&str, usize); 2]> = None;
    for value in known {
        let [smallest, largest] = found.get_or_insert([value; 2]);
        if value.0 < smallest.0 {
            *smallest = value;
        } else if value.0 > largest.0 {
            *largest = value;
        }
    }
    let [smallest, largest] = found?;
    let is_short = smallest.0.len().max(largest.0.len()) <= TEXT_BYTES_MAX;
    is_short.then_some((smallest.1, largest.1))
}

/// Joins the zones of blocks, which all have the same columns.
pub(crate) fn join(blocks: &[Vec<Zone>]) -> Vec<ColumnZones> {
    let Some(first) = blocks.first() else { return Vec::new() };
    let joined = first.iter().enumerate().filter_map(|(index, Zone { column, .. })| {
        let zones: Vec<&Zone> = blocks.iter().filter_map(|block| block.get(index)).collect();
        let bounds = |which: usize| {
            let values: Vec<&dyn Array> =
                zones.iter().filter_map(|zone| Some(zone.bounds.get(which)?.as_ref())).collect();
            concat(&values).ok()
        };
        let nulls = zones.iter().map(|zone| zone.nulls).collect();
        Some(ColumnZones { column: *column, smallest: bounds(0)?, largest: bounds(1)?, nulls })
    });
    joined.collect()
}

/// Appends the zones of a page.
pub(super) fn put_zones(out: &mut Vec<u8>, zones: &[ColumnZones]) {
    put_varint(out, zones.len() as u64);
    for ColumnZones { column, smallest, largest, nulls } in zones {
        put_varint(out, u64::from(*column));
        put_type(out, smallest.data_type(), 0);
        nulls.iter().for_each(|count| put_varint(out, u64::from(*count)));
        for bounds in [smallest, largest] {
            let mut bytes = Vec::new();
            // An index page has far fewer blocks than an array may have values.
            let _fits = array::encode(bounds, &mut bytes);
            put_bytes(out, &bytes);
        }
    }
}

/// Reads the zones of a page of so many blocks.
pub(super) fn read_zones(cursor: &mut Cursor<'_>, blocks: usize) -> Result<Vec<ColumnZones>, LayoutError> {
    let count: u16 = cursor.number(COLUMNS_MAX)?;
    let zones = (0..count).map(|_| {
        let column = cursor.number(COLUMNS_MAX)?;
        let data_type = read_type(cursor, 0)?;
        if !has_order(&data_type) {
            return Err(cursor.corrupt("the values of a zone have no order"));
        }
        let nulls = (0..blocks).map(|_| cursor.number(u32::MAX)).collect::<Result<_, _>>()?;
        let mut bounds = || {
            let bytes = cursor.bytes()?;
            array::decode(Cursor::new("zone", bytes), &data_type, blocks)
        };
        Ok(ColumnZones { column, smallest: bounds()?, largest: bounds()?, nulls })
    });
    zones.collect()
}
