//! Strings of a file as values of a column's type: numbers, strings, flags, and lists of them.

use std::sync::Arc;

use arrow_array::{ArrayRef, BooleanArray, ListArray, StringArray, new_null_array};
use arrow_array::{
    ArrowPrimitiveType, PrimitiveArray,
    types::{Float64Type, Int64Type},
};
use arrow_buffer::OffsetBuffer;
use arrow_schema::{DataType, FieldRef};
use genomdb_genome::variant::NO_VALUE;

use super::field_page::{base_of, bases};
use super::{
    BlockReader, Column, NamedColumn, RowRanges,
    decode::{StringsBuilder, arrow_offsets, nulls},
    gather::gather,
    genotypes::GT,
};
use crate::{
    LayoutError,
    cursor::Cursor,
    page::{
        Encoding,
        decimals::{Decimal, DecimalRows},
        strings::StringRows,
    },
};

/// The strings of a column, each of which may be a list with commas.
#[derive(Debug)]
pub(super) enum Stored {
    Strings(StringRows),
    Decimals(DecimalRows),
}

/// One value of a text.
#[derive(Clone, Copy, Debug)]
enum Value<'a> {
    Text(&'a [u8]),
    Number(Decimal),
}

impl Value<'_> {
    #[inline]
    fn integer(self) -> Option<i64> {
        match self {
            Self::Text(text) => std::str::from_utf8(text).ok()?.parse().ok(),
            Self::Number(number) => number.whole(),
        }
    }

    #[inline(always)]
    fn float(self) -> Option<f64> {
        match self {
            Self::Text(text) => std::str::from_utf8(text).ok()?.parse().ok(),
            Self::Number(number) => number.float(),
        }
    }

    /// Appends the value as a row of its own, NULL where it is missing.
    #[inline(always)]
    fn put(self, strings: &mut StringsBuilder) {
        let is_missing = match self {
            Self::Text(text) => text == b"." || text == NO_VALUE,
            Self::Number(number) => number.is_missing(),
        };
        match self {
            _ if is_missing => {}
            Self::Text(text) => genomdb_kernels::append(text, &mut strings.bytes),
            Self::Number(number) => number.put(&mut strings.bytes),
        }
        strings.end_row(!is_missing);
    }
}

impl Stored {
    fn decode(encoding: Encoding, rows: usize, cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        match encoding {
            Encoding::Strings => StringRows::decode(cursor, rows).map(Self::Strings),
            Encoding::Decimals => DecimalRows::decode(cursor, rows).map(Self::Decimals),
            _ => Err(cursor.corrupt("its encoding is not that of strings")),
        }
    }

    fn is_empty(&self, row: usize) -> bool {
        match self {
            Self::Strings(strings) => strings.get(row).is_empty(),
            Self::Decimals(numbers) => numbers.get(row).is_empty(),
        }
    }

    /// Returns an array for the strings of some rows.
    fn room_for(&self, rows: &RowRanges) -> StringsBuilder {
        StringsBuilder::with_capacity(
            rows.len(),
            match self {
                Self::Strings(strings) => {
                    rows.iter().map(|row| strings.get(row).len()).sum::<usize>().min(64 << 20)
                }
                Self::Decimals(_) => 12 * rows.len(),
            },
        )
    }

    /// Returns the value of a row that has exactly one.
    #[inline]
    fn only(&self, row: usize) -> Option<Value<'_>> {
        match self {
            Self::Strings(strings) => Some(strings.get(row)).filter(|text| !text.is_empty()).map(Value::Text),
            Self::Decimals(numbers) => match numbers.get(row) {
                [only] => Some(Value::Number(*only)),
                _ => None,
            },
        }
    }

    /// Passes on the values of some rows, and returns the end of each row among them, after a leading 0. With
    /// `skips_dots`, a row that is a dot has no values.
    fn lists<'a>(
        &'a self,
        (rows, skips_dots): (&RowRanges, bool),
        mut take: impl FnMut(Value<'a>),
    ) -> Vec<usize> {
        let (mut ends, mut count) = (Vec::with_capacity(rows.len() + 1), 0);
        ends.push(0);
        let mut take = |value| {
            take(value);
            1
        };
        for range in rows.ranges() {
            match self {
                Self::Strings(strings) => ends.extend(range.clone().map(|row| {
                    count += match strings.get(row) {
                        b"" => 0,
                        b"." if skips_dots => 0,
                        only @ &[letter] if letter != b',' => take(Value::Text(only)),
                        text => genomdb_kernels::split(text, b',').map(Value::Text).map(&mut take).sum(),
                    };
                    count
                })),
                Self::Decimals(numbers) => ends.extend(range.clone().map(|row| {
                    count += match numbers.get(row) {
                        [only] if skips_dots && only.is_missing() => 0,
                        all => all.iter().copied().map(Value::Number).map(&mut take).sum(),
                    };
                    count
                })),
            }
        }
        ends
    }

    /// Returns the rows that have exactly one value as numbers, and the others as NULL.
    fn numbers<'a, T: ArrowPrimitiveType>(
        &'a self,
        rows: &RowRanges,
        number: impl Fn(Value<'a>) -> Option<T::Native>,
    ) -> ArrayRef {
        let (mut values, mut valid) = (vec![T::Native::default(); rows.len()], vec![true; rows.len()]);
        let mut slots = values.iter_mut().zip(&mut valid);
        let put = |(found, (value, is_valid)): (Option<Value<'a>>, (&mut T::Native, &mut bool))| match found
            .and_then(&number)
        {
            Some(found) => *value = found,
            None => *is_valid = false,
        };
        for range in rows.ranges() {
            match self {
                Self::Decimals(DecimalRows { numbers, bounds: None }) => {
                    let own = numbers.get(range.clone()).unwrap_or_default().iter();
                    own.map(|own| Some(Value::Number(*own))).zip(&mut slots).for_each(put)
                }
                _ => range.clone().map(|row| self.only(row)).zip(&mut slots).for_each(put),
            }
        }
        Arc::new(PrimitiveArray::<T>::new(values.into(), nulls(valid.iter().copied())))
    }

    /// As [`Stored::lists`], and returns the values as numbers.
    fn number_lists<'a, T: ArrowPrimitiveType>(
        &'a self,
        rows: (&RowRanges, bool),
        number: impl Fn(Value<'a>) -> Option<T::Native>,
    ) -> (Vec<usize>, ArrayRef) {
        let (mut values, mut valid) = (Vec::with_capacity(rows.0.len()), Vec::with_capacity(rows.0.len()));
        let ends = self.lists(rows, |value| {
            let value = number(value);
            values.push(value.unwrap_or_default());
            valid.push(value.is_some());
        });
        (ends, Arc::new(PrimitiveArray::<T>::new(values.into(), nulls(valid.iter().copied()))))
    }

    /// Appends the text of a row as it appeared in the file.
    #[inline(always)]
    fn put_text(&self, row: usize, out: &mut Vec<u8>) {
        match self {
            Self::Strings(strings) => strings.put(row, out),
            Self::Decimals(numbers) => {
                for (index, number) in numbers.get(row).iter().enumerate() {
                    if index > 0 {
                        out.push(b',');
                    }
                    number.put(out);
                }
            }
        }
    }
}

/// A list of 32-bit integers for each row of a page.
#[derive(Debug)]
#[non_exhaustive]
pub struct IntegerLists {
    /// The numbers of all lists; [`i32::MIN`] is a missing one, and the next seven do not occur.
    pub numbers: Vec<i32>,
    /// The end of each list, after a leading 0.
    pub bounds: Vec<usize>,
}

impl BlockReader {
    /// Returns all values of a column that has so many `rows`, if they are lists of such integers.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn integer_lists(&self, column: Column, rows: usize) -> Result<Option<IntegerLists>, LayoutError> {
        let lists = match self.stored(column, &RowRanges::all(rows))? {
            Some(Stored::Decimals(lists)) => lists,
            Some(Stored::Strings(_)) => return Ok(None),
            None => return Ok(Some(IntegerLists { numbers: Vec::new(), bounds: vec![0; rows + 1] })),
        };
        let mut all_fit = true;
        let numbers = Vec::from_iter(lists.numbers.iter().map(|number| {
            let whole =
                number.whole().and_then(|whole| i32::try_from(whole).ok()).filter(|own| *own >= i32::MIN + 8);
            all_fit &= whole.is_some() | number.is_missing();
            whole.unwrap_or(i32::MIN)
        }));
        let bounds = lists.bounds.unwrap_or_else(|| (0..rows + 1).collect());
        Ok(all_fit.then_some(IntegerLists { numbers, bounds }))
    }

    /// Returns the strings of a column as they appeared in the file, NULL where one is empty.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn strings(&self, column: Column, rows: &RowRanges) -> Result<StringArray, LayoutError> {
        let Some(stored) = self.stored(column, rows)? else { return Ok(StringArray::new_null(rows.len())) };
        let mut strings = stored.room_for(rows);
        for row in rows.iter() {
            let before = strings.bytes.len();
            stored.put_text(row, &mut strings.bytes);
            let is_valid = strings.bytes.len() > before;
            strings.end_row(is_valid);
        }
        strings.finish(self, column)
    }

    /// Returns a column of strings as values of a type: Boolean, Int64, Float64, Utf8 or a list of them. A dot is
    /// NULL. The rows are those of the column's page, which may have several for a row of the block.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn typed(
        &self,
        column: Column,
        data_type: &DataType,
        rows: &RowRanges,
    ) -> Result<ArrayRef, LayoutError> {
        let stored = self.stored(column, rows)?;
        if *data_type == DataType::Boolean {
            let is_there = |row| stored.as_ref().is_some_and(|stored| !stored.is_empty(row));
            return Ok(Arc::new(BooleanArray::from_iter(rows.iter().map(|row| Some(is_there(row))))));
        }
        match stored {
            None => Ok(new_null_array(data_type, rows.len())),
            Some(Stored::Strings(strings))
                if strings.is_dictionary() && strings.distinct() * 4 < rows.len() =>
            {
                let (strings, numbers) = strings.into_dictionary();
                let all = RowRanges::all(strings.rows());
                let values = self.values(column, &Stored::Strings(strings), data_type, &all)?;
                gather(&values, rows.select(numbers)).map_err(|error| self.corrupt(column, error))
            }
            Some(stored) => self.values(column, &stored, data_type, rows),
        }
    }

    fn values(
        &self,
        column: Column,
        stored: &Stored,
        data_type: &DataType,
        rows: &RowRanges,
    ) -> Result<ArrayRef, LayoutError> {
        Ok(match data_type {
            DataType::Int64 => stored.numbers::<Int64Type>(rows, Value::integer),
            DataType::Float64 => stored.numbers::<Float64Type>(
                rows,
                #[inline(always)]
                |value| value.float(),
            ),
            DataType::List(item) => Arc::new(self.list(column, stored, item, rows)?),
            _ => {
                let mut strings = stored.room_for(rows);
                for row in rows.iter() {
                    match stored {
                        Stored::Strings(found) if found.get(row).is_empty() => strings.end_row(false),
                        Stored::Strings(found) => Value::Text(found.get(row)).put(&mut strings),
                        Stored::Decimals(numbers) => match numbers.get(row) {
                            [] => strings.end_row(false),
                            [number] => Value::Number(*number).put(&mut strings),
                            _ => {
                                stored.put_text(row, &mut strings.bytes);
                                strings.end_row(true);
                            }
                        },
                    }
                }
                Arc::new(strings.finish(self, column)?)
            }
        })
    }

    /// Reads the page of a column, which must have the rows of which some are selected.
    pub(super) fn stored(&self, column: Column, rows: &RowRanges) -> Result<Option<Stored>, LayoutError> {
        if let Column::Named(NamedColumn { name: GT, part }) = column
            && let Some(strings) = self.genotype_strings(part, rows)?
        {
            return Ok(Some(Stored::Strings(strings)));
        }
        self.decode_page(column, |encoding, found, cursor| {
            if found != rows.total() {
                return Err(cursor.corrupt("its row count differs from the block's"));
            }
            match (encoding, column) {
                (Encoding::Ranked, Column::Named(own)) if let Some((name, base)) = base_of(own.name) => {
                    let numbers = match self.stored(Column::Named(NamedColumn { name, ..own }), rows)? {
                        Some(Stored::Decimals(numbers)) => Some(numbers),
                        _ => None,
                    };
                    crate::page::ranked::decode(cursor, (base, &bases(numbers.as_ref(), found)))
                        .map(Stored::Decimals)
                }
                _ => Stored::decode(encoding, found, cursor),
            }
        })
    }

    fn list(
        &self,
        column: Column,
        stored: &Stored,
        item: &FieldRef,
        rows: &RowRanges,
    ) -> Result<ListArray, LayoutError> {
        // A field that is there may have a value that is missing; a variant without ALT has no allele.
        let rows = (rows, matches!(column, Column::Value(_)));
        if matches!(stored, Stored::Decimals(numbers) if numbers.bounds.is_none()) && !rows.1 {
            let (values, offsets) = (
                self.values(column, stored, item.data_type(), rows.0)?,
                OffsetBuffer::from_repeated_length(1, rows.0.len()),
            );
            return ListArray::try_new(Arc::clone(item), offsets, values, None)
                .map_err(|error| self.corrupt(column, error));
        }
        let (ends, values): (_, ArrayRef) = match item.data_type() {
            DataType::Int64 => stored.number_lists::<Int64Type>(rows, Value::integer),
            DataType::Float64 => stored.number_lists::<Float64Type>(rows, Value::float),
            _ => {
                let mut strings = stored.room_for(rows.0);
                (stored.lists(rows, |value| value.put(&mut strings)), Arc::new(strings.finish(self, column)?))
            }
        };
        let offsets = arrow_offsets(&ends);
        let offsets = offsets.ok_or_else(|| self.corrupt(column, "its lists are too long"))?;
        let valid = nulls(ends.array_windows().map(|[start, end]| start < end));
        ListArray::try_new(Arc::clone(item), offsets, values, valid)
            .map_err(|error| self.corrupt(column, error))
    }
}
