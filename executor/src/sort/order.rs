//! The order of keys in Arrow's row format: by eight bytes at a time, from the first in which some of them differ.

use arrow::row::Rows;

/// So few keys are compared as a whole.
const COMPARED_MAX: usize = 12;

/// A row of one of several batches.
#[derive(Clone, Copy)]
pub(super) struct Entry {
    /// Eight bytes of its key.
    digit: u64,
    batch: u32,
    row: u32,
}

impl Entry {
    /// Returns the indexes of the batch and the row.
    #[inline]
    pub(super) fn position(&self) -> (usize, usize) {
        (self.batch as usize, self.row as usize)
    }
}

/// Returns the rows of some batches in the order of their `keys`; equal ones stay in their order.
///
/// No key of the row format begins with another whole key, so the zeros after its end decide nothing.
pub(super) fn of(keys: &[Rows]) -> Vec<Entry> {
    let mut all = Vec::with_capacity(keys.iter().map(Rows::num_rows).sum());
    for (batch, keys) in (0..).zip(keys) {
        all.extend((0..keys.num_rows() as u32).map(|row| Entry { digit: 0, batch, row }));
    }
    // Each range has keys whose first bytes, as many as its depth, are equal.
    let mut open = vec![(0..all.len(), 0)];
    while let Some((range, depth)) = open.pop() {
        let entries = all.get_mut(range.clone()).unwrap_or_default();
        let Some(depth) = first_difference(entries, keys, depth) else { continue };
        entries.iter_mut().for_each(|entry| entry.digit = digit(rest(entry, keys, depth)));
        entries.sort_by_key(|entry| entry.digit);
        let (mut start, depth) = (range.start, depth + 8);
        for equal in entries.chunk_by_mut(|one, next| one.digit == next.digit) {
            match equal.len() {
                ..=1 => {}
                2..=COMPARED_MAX => {
                    equal.sort_by(|one, other| rest(one, keys, depth).cmp(rest(other, keys, depth)))
                }
                length => open.push((start..start + length, depth)),
            }
            start += equal.len();
        }
    }
    all
}

/// Returns the key of a row from a depth on.
#[inline]
fn rest<'k>(entry: &Entry, keys: &'k [Rows], depth: usize) -> &'k [u8] {
    let (batch, row) = entry.position();
    keys.get(batch).and_then(|keys| keys.row(row).data().get(depth..)).unwrap_or_default()
}

/// Returns the first eight bytes as a number.
#[inline]
fn digit(bytes: &[u8]) -> u64 {
    match bytes.first_chunk() {
        Some(whole) => u64::from_be_bytes(*whole),
        None => {
            bytes.iter().zip((0..64).step_by(8).rev()).map(|(byte, shift)| u64::from(*byte) << shift).sum()
        }
    }
}

/// Returns the offset of the first byte in which some keys differ, which is at least `depth`; `None` if all are equal.
fn first_difference(entries: &[Entry], keys: &[Rows], depth: usize) -> Option<usize> {
    let first = rest(entries.first()?, keys, depth);
    let mut common = first;
    for entry in entries {
        let own = rest(entry, keys, depth);
        if !own.starts_with(common) {
            common = common.get(..common.iter().zip(own).take_while(|(one, other)| one == other).count())?;
        }
        if common.is_empty() {
            break;
        }
    }
    (common.len() < first.len()).then_some(depth + common.len())
}
