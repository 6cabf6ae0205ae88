//! Small numbers for the keys of a batch. Rows with equal codes have equal keys; equal keys may have several codes.

use arrow::{
    array::{Array, ArrayRef, AsArray as _, PrimitiveArray, StringArray, downcast_integer_array},
    datatypes::{ArrowPrimitiveType, DataType},
};

/// The most codes of a batch: their table stays in the cache of a core.
const CODES_MAX: u32 = 1 << 15;
/// Hashing all rows is as fast, unless a code has so many of them on average.
const ROWS_PER_CODE_MIN: usize = 3;
/// The strings that are compared with their neighbours at once.
const STRINGS_AT_ONCE: usize = 64;

/// The codes of the last batch.
#[derive(Default)]
pub(crate) struct KeyCodes {
    of_rows: Vec<u32>,
    /// The codes of one column.
    own: Vec<u32>,
    /// For each code: whether a row has it, and later its group.
    table: Vec<u32>,
}

impl KeyCodes {
    /// Whether keys of a type can have codes.
    pub(crate) fn takes(data_type: &DataType) -> bool {
        match data_type {
            DataType::Dictionary(_, values) => values.is_string(),
            other => other.is_integer() || matches!(other, DataType::Utf8 | DataType::Boolean),
        }
    }

    /// Codes the rows of some columns, and returns the first row of each code; `None` if these would be too many.
    pub(crate) fn first_rows(&mut self, keys: &[ArrayRef]) -> Option<Vec<u32>> {
        let (first, others) = keys.split_first()?;
        let mut count = codes(first, &mut self.of_rows)?;
        for key in others {
            let own = codes(key, &mut self.own)?;
            count = count.checked_mul(own).filter(|count| *count <= CODES_MAX)?;
            self.of_rows.iter_mut().zip(&self.own).for_each(|(code, last)| *code = *code * own + last);
        }
        self.table.clear();
        self.table.resize(count as usize, 0);
        let mut firsts = Vec::new();
        for (row, code) in (0..).zip(&self.of_rows) {
            let seen = self.table.get_mut(*code as usize)?;
            if *seen == 0 {
                *seen = 1;
                firsts.push(row);
                if firsts.len() == count as usize {
                    break;
                }
            }
        }
        (firsts.len() * ROWS_PER_CODE_MIN <= self.of_rows.len() && !firsts.is_empty()).then_some(firsts)
    }

    /// Whether the rows of each code follow one another.
    pub(crate) fn are_runs(&self) -> bool {
        let steps = self.of_rows.iter().zip(self.of_rows.iter().skip(1));
        steps.fold(true, |all, (code, next)| all & (code <= next))
    }

    /// Replaces the `groups` of the `firsts` by those of all rows.
    pub(crate) fn spread(&mut self, firsts: &[u32], groups: &mut Vec<usize>) {
        for (row, group) in firsts.iter().zip(groups.drain(..)) {
            let entry = self.of_rows.get(*row as usize).and_then(|code| self.table.get_mut(*code as usize));
            entry.into_iter().for_each(|entry| *entry = group as u32);
        }
        let table = self.table.as_slice();
        groups.extend(
            self.of_rows.iter().map(|code| table.get(*code as usize).map_or(0, |group| *group as usize)),
        );
    }
}

/// Replaces `out` by the codes of a column; returns a number above all of them.
fn codes(column: &dyn Array, out: &mut Vec<u32>) -> Option<u32> {
    out.clear();
    let count = downcast_integer_array! {
        column => integer_codes(column, out)?,
        DataType::Dictionary(..) => return codes(column.as_any_dictionary().keys(), out),
        DataType::Utf8 => run_codes(column.as_string(), out)?,
        DataType::Boolean => {
            out.extend(column.as_boolean().values().iter().map(u32::from));
            2
        }
        _ => return None,
    };
    let Some(nulls) = column.nulls().filter(|nulls| nulls.null_count() > 0) else { return Some(count) };
    out.iter_mut().zip(nulls).for_each(|(code, is_valid)| *code = if is_valid { *code } else { count });
    Some(count + 1)
}

/// Codes integers by their distance from the smallest. The values below NULLs count too, which at worst gives no codes.
fn integer_codes<T: ArrowPrimitiveType>(column: &PrimitiveArray<T>, out: &mut Vec<u32>) -> Option<u32>
where
    T::Native: Ord + Into<i128>,
{
    let (values, first) = (column.values(), *column.values().first()?);
    let (least, most) =
        values.iter().fold((first, first), |(least, most), own| (least.min(*own), most.max(*own)));
    let span = u32::try_from(most.into() - least.into()).ok().filter(|span| *span < CODES_MAX)?;
    out.extend(values.iter().map(|own| ((*own).into() as u32).wrapping_sub(least.into() as u32)));
    Some(span + 1)
}

/// Codes strings by the number of their run of equal ones.
fn run_codes(column: &StringArray, out: &mut Vec<u32>) -> Option<u32> {
    let (offsets, data) = (column.value_offsets(), column.value_data());
    let bytes = |start: i32, end: i32| data.get(start as usize..end as usize);
    let mut run = 0;
    out.extend(column.iter().next().map(|_| 0));
    for first in (0..column.len().saturating_sub(1)).step_by(STRINGS_AT_ONCE) {
        // The string before the part comes first.
        let part = offsets.get(first..offsets.len().min(first + STRINGS_AT_ONCE + 2))?;
        let (&[start, second], &[last, end]) = (part.first_chunk()?, part.last_chunk()?);
        let lengths = part.iter().zip(part.get(1..)?).map(|(start, end)| end - start);
        if lengths.fold(true, |all, length| all & (length == second - start))
            && bytes(start, last) == bytes(second, end)
        {
            out.resize(out.len() + part.len() - 2, run);
            continue;
        }
        for &[before, start, end] in part.array_windows() {
            run += u32::from(bytes(before, start) != bytes(start, end));
            out.push(run);
        }
        if run as usize * ROWS_PER_CODE_MIN > column.len() || run >= CODES_MAX {
            return None;
        }
    }
    Some(run + 1)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::{
        array::{BooleanArray, DictionaryArray, Int64Array, UInt64Array},
        datatypes::Int32Type,
    };
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_row_has_the_key_of_the_first_row_of_its_code(
            runs in prop::collection::vec((prop::option::of(0..5_usize), 3..150_usize), 1..8),
            skipped in 0..2_usize,
            kinds in prop::collection::vec(0..5, 1..3),
        ) {
            let values = || runs.iter().flat_map(|(value, length)| std::iter::repeat_n(*value, length + skipped));
            let texts = || values().map(|value| Some(["", "a", "aa", "ab", "b"][value?]));
            let column = |kind: &i32| -> ArrayRef {
                match kind {
                    0 => Arc::new(StringArray::from_iter(texts())),
                    1 => Arc::new(DictionaryArray::<Int32Type>::from_iter(texts())),
                    2 => Arc::new(Int64Array::from_iter(values().map(|value| Some(value? as i64 - 2)))),
                    3 => Arc::new(UInt64Array::from_iter(values().map(|value| Some(value? as u64 * 30)))),
                    _ => Arc::new(BooleanArray::from_iter(values().map(|value| Some(value? > 2)))),
                }
            };
            let keys = Vec::from_iter(kinds.iter().map(column).map(|all| all.slice(skipped, all.len() - skipped)));
            let mut codes = KeyCodes::default();
            let firsts = codes.first_rows(&keys).unwrap();
            let mut groups = Vec::from_iter(firsts.iter().map(|row| *row as usize));
            codes.spread(&firsts, &mut groups);
            prop_assert_eq!(groups.len(), keys[0].len());
            for (row, first) in groups.into_iter().enumerate() {
                prop_assert!(keys.iter().all(|key| *key.slice(row, 1) == *key.slice(first, 1)), "row {}", row);
            }
        }
    }

    #[test]
    fn widely_spread_integers_have_no_codes() {
        for (values, has_codes) in
            [([i64::MIN, i64::MAX], false), ([0, 1 << 32], false), ([i64::MAX - 9, i64::MAX], true)]
        {
            let keys = [Arc::new(Int64Array::from(values.repeat(9))) as ArrayRef];
            assert_eq!(KeyCodes::default().first_rows(&keys), has_codes.then(|| vec![0, 1]));
        }
    }
}
