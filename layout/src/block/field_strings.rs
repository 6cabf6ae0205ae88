//! The values of a field as its file had them, for those who write lines again.

use super::{BlockReader, Column, RowRanges, typed::Stored};
use crate::{LayoutError, page::decimals::Decimal};

/// The bytes after the last string, which let every short one be copied in one step.
const PADDING: usize = 32;

/// A string for each of some rows. It is quicker to make than an Arrow array.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct FieldStrings {
    /// A comma follows each string that is not empty.
    bytes: Vec<u8>,
    /// The start of each row, and the end of the last.
    offsets: Vec<usize>,
}

impl FieldStrings {
    /// Returns the number of bytes that the strings take with a separator after each, or a few more.
    pub const fn size(&self) -> usize {
        self.bytes.len()
    }

    /// Appends the string of a row.
    #[inline(always)]
    pub fn put(&self, row: usize, out: &mut Vec<u8>) {
        if let Some(&[start, end]) = self.offsets.get(row..).and_then(<[_]>::first_chunk) {
            genomdb_kernels::append_range(&self.bytes, start..end - usize::from(start < end), out);
        }
    }
}

/// Appends numbers, each with a comma, and the offset after each. No branch depends on the length of a list.
#[inline(never)]
fn put_numbers(numbers: &[Decimal], bytes: &mut Vec<u8>, ends: &mut Vec<usize>) {
    bytes.reserve(4 * numbers.len() + PADDING);
    let start = ends.len();
    ends.resize(start + numbers.len(), 0);
    for (number, end) in numbers.iter().zip(ends.split_at_mut(start).1) {
        number.put(bytes);
        bytes.push(b',');
        *end = bytes.len();
    }
}

impl BlockReader {
    /// Returns the strings of a column, which are empty where [`BlockReader::strings`] has NULL, and for a field that the
    /// reader [omits](BlockReader::omitting).
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    #[doc(hidden)]
    pub fn field_strings(&self, column: Column, rows: &RowRanges) -> Result<FieldStrings, LayoutError> {
        let is_omitted = matches!(column, Column::Named(own) if self.omitted.contains(&own.name));
        let stored = if is_omitted { None } else { self.stored(column, rows)? };
        let Some(stored) = stored else { return Ok(FieldStrings::default()) };
        let (mut bytes, mut offsets, mut ends) = (Vec::new(), Vec::with_capacity(rows.len() + 1), Vec::new());
        offsets.push(0);
        for range in rows.ranges() {
            match &stored {
                Stored::Strings(strings) => offsets.extend(range.clone().map(|row| {
                    let start = bytes.len();
                    strings.put(row, &mut bytes);
                    bytes.extend((bytes.len() > start).then_some(b','));
                    bytes.len()
                })),
                Stored::Decimals(lists) => {
                    match lists.bounds.as_ref().map(|all| all.get(range.start..=range.end)) {
                        None => put_numbers(
                            lists.numbers.get(range.clone()).unwrap_or_default(),
                            &mut bytes,
                            &mut offsets,
                        ),
                        Some(Some([first, bounds @ ..])) => {
                            ends.clear();
                            ends.push(bytes.len());
                            let numbers = lists.numbers.get(*first..*bounds.last().unwrap_or(first));
                            put_numbers(numbers.unwrap_or_default(), &mut bytes, &mut ends);
                            offsets.extend(
                                bounds
                                    .iter()
                                    .map(|bound| ends.get(bound - first).copied().unwrap_or(bytes.len())),
                            );
                        }
                        Some(_) => return Err(self.corrupt(column, "its row count differs from the block's")),
                    }
                }
            }
        }
        bytes.extend_from_slice(&[0; PADDING]);
        Ok(FieldStrings { bytes, offsets })
    }
}
