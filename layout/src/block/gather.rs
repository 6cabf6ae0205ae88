//! The values of a dictionary, repeated for the rows that have their numbers.
//!
//! Arrow's `take` copies each string and each list with a call of its own, which costs more than a short value.

use std::sync::Arc;

use arrow_array::{Array as _, ArrayRef, ListArray, StringArray, UInt32Array, cast::AsArray as _};
use arrow_buffer::{BooleanBuffer, NullBuffer, OffsetBuffer};
use arrow_schema::{ArrowError, DataType};

/// Returns the value of each number, which must be an index of the `values`.
pub(super) fn gather(values: &ArrayRef, numbers: Vec<u32>) -> Result<ArrayRef, ArrowError> {
    let nulls = || {
        let known = values.nulls().filter(|known| known.null_count() > 0)?;
        let is_valid = |row| numbers.get(row).is_some_and(|number| known.is_valid(*number as usize));
        Some(NullBuffer::new(BooleanBuffer::collect_bool(numbers.len(), is_valid)))
            .filter(|own| own.null_count() > 0)
    };
    Ok(match values.data_type() {
        DataType::Utf8 => Arc::new(strings(values.as_string(), &numbers, nulls())?),
        DataType::List(item) => {
            let (lists, nulls) = (values.as_list::<i32>(), nulls());
            let known = lists.value_offsets();
            let (offsets, elements) = match (0..).zip(known).all(|(index, offset)| index == *offset) {
                true => (OffsetBuffer::from_repeated_length(1, numbers.len()), numbers),
                false => {
                    let elements = numbers.iter().flat_map(|number| range(known, *number));
                    (offsets_of(known, &numbers)?, elements.map(|index| index as u32).collect())
                }
            };
            Arc::new(ListArray::try_new(Arc::clone(item), offsets, gather(lists.values(), elements)?, nulls)?)
        }
        _ => arrow_select::take::take(values, &UInt32Array::from(numbers), None)?,
    })
}

/// Returns the string of each number, with these `nulls`.
pub(crate) fn strings(
    values: &StringArray,
    numbers: &[u32],
    nulls: Option<NullBuffer>,
) -> Result<StringArray, ArrowError> {
    let offsets = offsets_of(values.value_offsets(), numbers)?;
    let bytes = bytes_of(values, numbers, &offsets);
    StringArray::try_new(offsets, bytes.into(), nulls)
}

#[inline]
fn range(offsets: &[i32], number: u32) -> std::ops::Range<usize> {
    match offsets.get(number as usize..) {
        Some(&[start, end, ..]) => start as usize..end as usize,
        _ => 0..0,
    }
}

/// Returns the offsets of the gathered values.
fn offsets_of(offsets: &[i32], numbers: &[u32]) -> Result<OffsetBuffer<i32>, ArrowError> {
    let lengths = Vec::from_iter(offsets.array_windows().map(|[start, end]| (end - start) as usize));
    let (mut ends, mut end) = (vec![0; numbers.len() + 1], 0);
    for (own, number) in ends.iter_mut().skip(1).zip(numbers) {
        end += lengths.get(*number as usize).copied().unwrap_or_default();
        *own = end as i32;
    }
    i32::try_from(end).map_err(|_| ArrowError::OffsetOverflowError(end))?;
    Ok(OffsetBuffer::new(ends.into()))
}

/// Returns the bytes of the gathered strings, which have these `offsets`.
fn bytes_of(strings: &StringArray, numbers: &[u32], offsets: &OffsetBuffer<i32>) -> Vec<u8> {
    /// The bytes that are copied for any string. The next one overwrites those that are too many.
    const HEAD: usize = 16;
    let head = |number| {
        let mut head = [0; HEAD];
        head.iter_mut().zip(strings.value(number).as_bytes()).for_each(|(byte, own)| *byte = *own);
        head
    };
    let (heads, length) = (Vec::from_iter((0..strings.len()).map(head)), offsets.last() as usize);
    let mut bytes = vec![0; length + HEAD];
    for (&[start, end], number) in offsets.array_windows().zip(numbers) {
        let (target, number) = (bytes.get_mut(start as usize..).unwrap_or_default(), *number as usize);
        match (target.first_chunk_mut(), heads.get(number)) {
            (Some(target), Some(head)) if end - start <= HEAD as i32 => *target = *head,
            _ => target.iter_mut().zip(strings.value(number).as_bytes()).for_each(|(byte, own)| *byte = *own),
        }
    }
    bytes.truncate(length);
    bytes
}

#[cfg(test)]
mod tests {
    use arrow_array::builder::{ListBuilder, StringBuilder};
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_values_are_those_of_take(
            lists in prop::collection::vec(prop::option::of(prop::collection::vec(prop::option::of("[aé]{0,20}"), 0..3)), 5),
            numbers in prop::collection::vec(0..5_u32, 0..50),
        ) {
            let mut builder = ListBuilder::new(StringBuilder::new());
            builder.extend(lists);
            let values: ArrayRef = Arc::new(builder.finish());
            let taken = arrow_select::take::take(&values, &UInt32Array::from(numbers.clone()), None).unwrap();
            prop_assert_eq!(&gather(&values, numbers).unwrap(), &taken);
        }
    }
}
