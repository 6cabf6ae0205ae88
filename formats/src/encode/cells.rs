//! The values of a column as the text of a field.

use std::{
    fmt::{Display, LowerExp},
    io::Write as _,
    ops::Range,
};

use arrow_array::{
    Array, ArrayRef, BooleanArray, Float32Array, Float64Array, Int64Array, ListArray, MapArray, RecordBatch,
    StringArray, cast::AsArray as _,
};
use arrow_cast::{CastOptions, cast_with_options};
use arrow_schema::DataType;
use genomdb_genome::{
    put_decimal, put_integer,
    variant::{Shape, ValueKind},
};

use crate::{Fault, error::printable};

/// A column of single values, or of lists of them.
pub(super) enum Cells {
    Flags(BooleanArray),
    Integers(Int64Array),
    Singles(Float32Array),
    Doubles(Float64Array),
    Strings(StringArray),
    Lists(ListArray, Box<Cells>),
}

/// Converts a column; a value that does not fit is an error.
pub(super) fn cast(name: &str, column: &ArrayRef, to: &DataType) -> Result<ArrayRef, Fault> {
    let options = CastOptions { safe: false, ..CastOptions::default() };
    cast_with_options(column, to, &options).map_err(|error| Fault::new(name, error.to_string()))
}

/// Returns a column of integers.
pub(super) fn integers(name: &str, column: &ArrayRef) -> Result<Int64Array, Fault> {
    match Cells::new(name, column)? {
        Cells::Integers(integers) => Ok(integers),
        _ if column.logical_null_count() == column.len() => Ok(Int64Array::new_null(column.len())),
        _ => Err(Fault::new(name, format!("its type is {}, not an integer", column.data_type()))),
    }
}

/// Returns the fields of a struct, which are NULL where the struct is.
pub(super) fn fields(name: &str, column: &ArrayRef) -> Result<Vec<(String, ArrayRef)>, Fault> {
    if *column.data_type() == DataType::Null {
        return Ok(Vec::new());
    }
    let record = column.as_struct_opt().ok_or_else(|| Fault::new(name, "it is not a struct"))?;
    let (names, columns) = record.flatten();
    Ok(names.iter().map(|field| field.name().clone()).zip(columns).collect())
}

/// A column of maps with strings as keys.
pub(super) struct Maps {
    pub(super) maps: MapArray,
    pub(super) keys: StringArray,
}

impl Maps {
    /// Returns `None` for the type NULL.
    pub(super) fn new(name: &str, column: &ArrayRef) -> Result<Option<Self>, Fault> {
        if *column.data_type() == DataType::Null {
            return Ok(None);
        }
        let maps = column.as_map_opt().ok_or_else(|| Fault::new(name, "it is not a map"))?.clone();
        let keys = cast(name, maps.keys(), &DataType::Utf8)?.as_string().clone();
        Ok(Some(Self { maps, keys }))
    }

    pub(super) fn entries(&self, row: usize) -> Range<usize> {
        if self.maps.is_valid(row) { items(self.maps.value_offsets(), row) } else { 0..0 }
    }
}

fn items(offsets: &[i32], row: usize) -> Range<usize> {
    let offset = |row| offsets.get(row).map_or(0, |offset: &i32| *offset as usize);
    offset(row)..offset(row + 1)
}

/// A position in the column of its 1-based or of its 0-based form, or in both.
pub(super) struct Positions {
    names: [&'static str; 2],
    columns: [Option<Int64Array>; 2],
}

impl Positions {
    pub(super) fn new<'a>(
        names: [&'static str; 2],
        batch: &'a RecordBatch,
        column: impl Fn(&'a RecordBatch, &str) -> Option<&'a ArrayRef>,
    ) -> Result<Self, Fault> {
        let [pos, start] =
            names.map(|name| column(batch, name).map(|column| integers(name, column)).transpose());
        Ok(Self { names, columns: [pos?, start?] })
    }

    /// Returns the 1-based position, 0 for NULL; `None` without a column.
    pub(super) fn get(&self, row: usize) -> Result<Option<i64>, Fault> {
        let ([pos, start], [pos_name, start_name]) = (&self.columns, self.names);
        let value = |column: &Int64Array, base| match column.is_valid(row) {
            true => column.value(row).saturating_add(base),
            false => 0,
        };
        match (pos.as_ref().map(|pos| value(pos, 0)), start.as_ref().map(|start| value(start, 1))) {
            (Some(pos), Some(start)) if pos != start => {
                let reason =
                    format!("it is {pos}, and `{start_name}` is {}; leave one of them out", start - 1);
                Err(Fault::new(pos_name, reason))
            }
            (Some(pos), _) if pos < 0 => Err(Fault::new(pos_name, format!("{pos} is negative"))),
            (None, Some(_))
                if start.as_ref().is_some_and(|start| start.is_valid(row) && start.value(row) < 0) =>
            {
                Err(Fault::new(start_name, "it is negative"))
            }
            (pos, start) => Ok(pos.or(start)),
        }
    }
}

impl Cells {
    /// Returns the form of the values of a type; `None` if they are nested in any other way than a list.
    pub(super) fn shape(data_type: &DataType) -> Option<Shape> {
        let kind = match data_type {
            DataType::Dictionary(_, values) => return Self::shape(values),
            DataType::List(item) | DataType::LargeList(item) | DataType::FixedSizeList(item, _) => {
                let item = Self::shape(item.data_type()).filter(|item| !item.is_list)?;
                return Some(Shape { kind: item.kind.max(ValueKind::Integer), is_list: true });
            }
            DataType::Boolean => ValueKind::Flag,
            other if other.is_nested() => return None,
            other if other.is_integer() => ValueKind::Integer,
            other if other.is_numeric() => ValueKind::Float,
            _ => ValueKind::Text,
        };
        Some(Shape { kind, is_list: false })
    }

    pub(super) fn new(name: &str, column: &ArrayRef) -> Result<Self, Fault> {
        let to = |data_type| cast(name, column, &data_type);
        let shape = Self::shape(column.data_type());
        let shape = shape
            .ok_or_else(|| Fault::new(name, "a map, a struct or a list of lists does not fit a field"))?;
        Ok(match (column.data_type(), shape.kind) {
            (DataType::List(item) | DataType::LargeList(item) | DataType::FixedSizeList(item, _), _) => {
                let lists: ListArray = to(DataType::List(item.clone()))?.as_list().clone();
                let items = Box::new(Self::new(name, lists.values())?);
                Self::Lists(lists, items)
            }
            (DataType::Float32, _) => Self::Singles(column.as_primitive().clone()),
            (_, ValueKind::Flag) => Self::Flags(to(DataType::Boolean)?.as_boolean().clone()),
            (_, ValueKind::Integer) => Self::Integers(to(DataType::Int64)?.as_primitive().clone()),
            (_, ValueKind::Float) => Self::Doubles(to(DataType::Float64)?.as_primitive().clone()),
            (_, ValueKind::Text) => Self::Strings(to(DataType::Utf8)?.as_string().clone()),
        })
    }

    /// Whether a row has neither a value nor a list of some.
    #[inline(always)]
    pub(super) fn is_missing(&self, row: usize) -> bool {
        match self {
            Self::Flags(flags) => flags.is_null(row),
            Self::Integers(integers) => integers.is_null(row),
            Self::Singles(floats) => floats.is_null(row),
            Self::Doubles(floats) => floats.is_null(row),
            Self::Strings(strings) => strings.is_null(row) || strings.value(row).is_empty(),
            Self::Lists(lists, _) => lists.is_null(row) || lists.value_length(row) == 0,
        }
    }

    /// Returns the column of single values, and those of a row.
    pub(super) fn items(&self, row: usize) -> (&Self, Range<usize>) {
        match self {
            _ if self.is_missing(row) => (self, 0..0),
            Self::Lists(lists, cells) => (cells, items(lists.value_offsets(), row)),
            _ => (self, row..row + 1),
        }
    }

    /// Returns the kind of the single values; flags count as integers.
    pub(super) fn kind(&self) -> ValueKind {
        match self {
            Self::Flags(_) | Self::Integers(_) => ValueKind::Integer,
            Self::Singles(_) | Self::Doubles(_) => ValueKind::Float,
            Self::Strings(_) => ValueKind::Text,
            Self::Lists(_, items) => items.kind(),
        }
    }

    /// Appends the value of a row: `.` if it is missing, and commas within a list.
    ///
    /// Fails for a string with a tab, a line break or one of the `reserved` characters.
    pub(super) fn put(&self, row: usize, reserved: &[u8], out: &mut Vec<u8>) -> Result<(), String> {
        match self {
            _ if self.is_missing(row) => out.push(b'.'),
            Self::Flags(flags) => out.push(b'0' + u8::from(flags.value(row))),
            Self::Integers(integers) => put_integer(integers.value(row), out),
            Self::Singles(floats) => put_float(floats.value(row), out),
            Self::Doubles(floats) => put_double(floats.value(row), out),
            Self::Strings(strings) => return put_string(strings.value(row).as_bytes(), reserved, out),
            Self::Lists(lists, cells) => {
                let items = items(lists.value_offsets(), row);
                for item in items.clone() {
                    out.extend((item > items.start).then_some(b','));
                    let start = out.len();
                    cells.put(item, reserved, out)?;
                    refuse(out.get(start..).unwrap_or_default(), |byte| byte == b',')?;
                }
            }
        }
        Ok(())
    }

    /// Appends `spelled` if that text is read as the value of the row, and otherwise does as [`Cells::put`].
    pub(super) fn put_as(
        &self,
        row: usize,
        spelled: Option<&[u8]>,
        reserved: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        let start = out.len();
        self.put(row, reserved, out)?;
        let written = out.get(start..).unwrap_or_default();
        if let Some(spelled) =
            spelled.filter(|spelled| *spelled != written && self.is_read_as(spelled, written))
        {
            out.truncate(start);
            out.extend_from_slice(spelled);
        }
        Ok(())
    }

    /// Whether two strings stand for the same values of this column.
    pub(super) fn is_read_as(&self, spelled: &[u8], written: &[u8]) -> bool {
        fn both<T: std::str::FromStr>(strings: [&[u8]; 2]) -> Option<(T, T)> {
            let [a, b] = strings.map(|text| std::str::from_utf8(text).ok()?.parse().ok());
            a.zip(b)
        }
        let is_same = |a: &[u8], b: &[u8]| match self.kind() {
            _ if a == b || (a.is_empty() && b == b".") => true,
            ValueKind::Integer => both::<i64>([a, b]).is_some_and(|(a, b)| a == b),
            ValueKind::Float => {
                both::<f64>([a, b]).is_some_and(|(a, b)| a == b || (a.is_nan() && b.is_nan()))
            }
            ValueKind::Flag | ValueKind::Text => false,
        };
        let mut written = written.split(|byte| *byte == b',');
        spelled.split(|byte| *byte == b',').all(|a| written.next().is_some_and(|b| is_same(a, b)))
            && written.next().is_none()
    }
}

/// As [`put_float`], but faster for a number with at most four decimals, as most of those in files are.
fn put_double(value: f64, out: &mut Vec<u8>) {
    const UNIT: u64 = 10_000;
    // Below this size, no two numbers with four decimals are read as the same one.
    const SIZE_MAX: f64 = 1e11;
    let scaled = (value.abs() * UNIT as f64 + 0.5) as u64;
    if value.abs() >= SIZE_MAX || scaled as f64 / UNIT as f64 != value.abs() {
        return put_float(value, out);
    }
    out.extend(value.is_sign_negative().then_some(b'-'));
    put_decimal(scaled / UNIT, out);
    if !scaled.is_multiple_of(UNIT) {
        // The leading 1 keeps the zeros after the point, and becomes the point.
        let point = out.len();
        put_decimal(UNIT + scaled % UNIT, out);
        out.get_mut(point).into_iter().for_each(|byte| *byte = b'.');
        while out.pop_if(|byte| *byte == b'0').is_some() {}
    }
}

/// Appends the fewest digits that are read as the same number.
fn put_float<T: Copy + Into<f64> + Display + LowerExp>(value: T, out: &mut Vec<u8>) {
    let size = value.into().abs();
    // Writing into memory does not fail.
    let _written = match size {
        _ if size.is_nan() => write!(out, "nan"),
        _ if size == 0.0 || (1e-4..1e16).contains(&size) => write!(out, "{value}"),
        _ => write!(out, "{value:e}"),
    };
}

pub(super) fn put_string(text: &[u8], reserved: &[u8], out: &mut Vec<u8>) -> Result<(), String> {
    refuse(text, |byte| (byte == b'\t') | (byte == b'\n') | (byte == b'\r'))?;
    reserved.iter().try_for_each(|own| refuse(text, |byte| byte == *own))?;
    out.extend_from_slice(text);
    Ok(())
}

fn refuse(text: &[u8], is_reserved: impl Fn(u8) -> bool) -> Result<(), String> {
    // A loop without a branch becomes vector instructions.
    let has_any = text.iter().fold(false, |any, byte| any | is_reserved(*byte));
    match has_any.then(|| text.iter().find(|byte| is_reserved(**byte))).flatten() {
        Some(byte) => Err(format!(
            "`{}` has a `{}`, which the format cannot hold there",
            printable(text),
            printable(&[*byte])
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow_array::types::Float64Type;

    use super::*;

    #[test]
    fn a_short_number_is_written_as_any_other() {
        let short = (0..30_000_i64)
            .flat_map(|own| [own, -own * 37, own * 33_333_333_343])
            .map(|own| own as f64 / 1e4);
        for value in short.chain([-0.0, 5e-5, 0.1 + 0.2, 1e11, 1e300, f64::INFINITY, f64::NAN]) {
            let (mut fast, mut general) = (Vec::new(), Vec::new());
            put_double(value, &mut fast);
            put_float(value, &mut general);
            assert_eq!(fast, general, "{value}");
        }
    }

    #[test]
    fn a_spelling_stays_only_with_its_value() {
        let lists = [Some(vec![Some(1000.0), None]), Some(vec![Some(1e-7)]), None];
        let column: ArrayRef = Arc::new(ListArray::from_iter_primitive::<Float64Type, _, _>(lists));
        let cells = Cells::new("x", &column).unwrap();
        for (row, spelled, expected) in [
            (0, "1e3,.", "1e3,."),
            (0, "1e3", "1000,."),
            (0, "1e3,.,.", "1000,."),
            (1, "0.00000010", "0.00000010"),
            (1, "0.00000011", "1e-7"),
            (2, "5", "."),
        ] {
            let mut out = Vec::new();
            cells.put_as(row, Some(spelled.as_bytes()), b"", &mut out).unwrap();
            assert_eq!(String::from_utf8(out).unwrap(), expected);
        }
    }
}
