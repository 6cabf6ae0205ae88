//! Small numbers for the keys of a batch. Rows with equal codes have equal keys; equal keys may have several codes.

use arrow::{
    array::{Array, ArrayRef, AsArray as _, PrimitiveArray, StringArray, UInt8Array, downcast_integer_array},
    datatypes::{ArrowPrimitiveType, DataType},
};

/// The most codes of a batch: their table stays in the cache of a core.
const CODES_MAX: u32 = 1 << 15;
/// Hashing all rows is as fast, unless a code has so many of them on average.
const ROWS_PER_CODE_MIN: usize = 3;
/// The strings that are compared with their neighbours at once.
const STRINGS_AT_ONCE: usize = 64;
/// Strings are coded by their runs while these have so many rows on average.
const ROWS_PER_RUN_MIN: usize = 16;
/// The bits of a slot's index in the table of strings that do not form runs.
const SLOT_BITS: u32 = 9;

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
        DataType::Utf8 => string_codes(column.as_string(), out)?,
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

fn string_codes(column: &StringArray, out: &mut Vec<u32>) -> Option<u32> {
    match single_bytes(column) {
        Some(bytes) => integer_codes(&bytes, out),
        None => run_codes(column, out).or_else(|| slot_codes(column, out)),
    }
}

/// Returns strings as numbers if each has one byte, as bases and strands do.
fn single_bytes(column: &StringArray) -> Option<UInt8Array> {
    let (offsets, start) = (column.offsets(), column.offsets().first() as usize);
    let are_single = offsets.last() as usize - start == column.len()
        && offsets.array_windows().fold(true, |all, [start, end]| all & (end - start == 1));
    are_single.then(|| UInt8Array::new(column.values().slice_with_length(start, column.len()).into(), None))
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
        if run as usize * ROWS_PER_RUN_MIN > out.len() + STRINGS_AT_ONCE || run >= CODES_MAX {
            return None;
        }
    }
    Some(run + 1)
}

/// Codes strings in any order. Each has one slot in a table, and gets a new code if another string has taken it.
fn slot_codes(column: &StringArray, out: &mut Vec<u32>) -> Option<u32> {
    #[derive(Clone, Copy, Default)]
    struct Slot<'a> {
        /// The last eight bytes of the string.
        tail: u64,
        string: Option<&'a [u8]>,
        code: u32,
    }
    let (data, mut slots, mut count) = (column.value_data(), [Slot::default(); 1 << SLOT_BITS], 0);
    out.clear();
    for &[start, end] in column.value_offsets().array_windows() {
        let string = data.get(start as usize..end as usize)?;
        let tail = match data.get(..end as usize)?.last_chunk() {
            Some(last) => u64::from_be_bytes(*last) & !u64::MAX.unbounded_shl(8 * string.len().min(8) as u32),
            None => string.iter().fold(0, |tail, byte| tail << 8 | u64::from(*byte)),
        };
        let slot = slots.get_mut((tail.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - SLOT_BITS)) as usize)?;
        let is_same = |known: &[u8]| known.len() == string.len() && (known.len() <= 8 || known == string);
        if slot.tail != tail || !slot.string.is_some_and(is_same) {
            (*slot, count) = (Slot { tail, string: Some(string), code: count }, count + 1);
            if count > 1 << SLOT_BITS {
                return None;
            }
        }
        out.push(slot.code);
    }
    Some(count)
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
    fn strings_in_any_order_have_codes() {
        let texts = ["A", "", "C", "\0A", "first sample_1", "other sample_1", "sample_1"];
        let others = ["A", "C"].repeat(20);
        let all = [&texts[..], &others].concat().repeat(20);
        let keys = [Arc::new(StringArray::from(all.clone())) as ArrayRef];
        let mut codes = KeyCodes::default();
        let firsts = codes.first_rows(&keys).unwrap();
        let mut groups = Vec::from_iter(firsts.iter().map(|row| *row as usize));
        codes.spread(&firsts, &mut groups);
        assert_eq!(Vec::from_iter(groups.iter().map(|first| all[*first])), all);
        let bases = [Arc::new(StringArray::from(["A", "C", "GT"].repeat(200))) as ArrayRef];
        assert_eq!(codes.first_rows(&bases), Some(vec![0, 1, 2]));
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
