//! Byte strings: one after the other, or a dictionary and the number of each row's string there.

use std::ops::Range;

use genomdb_kernels::{append, append_range};
use xxhash_rust::xxh3::xxh3_64;

use super::rans::wide;
use super::{
    COLUMN_BYTES_MAX, blob,
    integers::{self, Order},
};
use crate::{LayoutError, cursor::Cursor, cursor::put_varint};

const PLAIN: u8 = 0;
const DICTIONARY: u8 = 1;
const SPARSE: u8 = 2;
const SCORES: u8 = 3;

/// Bytes after a dictionary, with which [`append_range`] copies its last strings as fast as the others.
pub(crate) const PADDING: [u8; 32] = [0; 32];

/// A column of byte strings being collected.
#[derive(Clone, Debug, Default)]
pub(crate) struct Strings {
    pub(crate) ends: Vec<usize>,
    pub(crate) bytes: Vec<u8>,
}

impl Strings {
    #[inline]
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        append(bytes, &mut self.bytes);
        self.ends.push(self.bytes.len());
    }

    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    pub(crate) fn clear(&mut self) {
        self.ends.clear();
        self.bytes.clear();
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let mut start = 0;
        self.ends
            .iter()
            .map(move |&end| self.bytes.get(std::mem::replace(&mut start, end)..end).unwrap_or_default())
    }
}

/// Numbers byte strings by their first occurrence.
#[derive(Debug, Default)]
pub(crate) struct Distinct {
    /// Open addressing: a number plus one, or 0.
    slots: Vec<u32>,
    ranges: Vec<Range<usize>>,
    hashes: Vec<u64>,
}

impl Distinct {
    pub(crate) fn clear(&mut self, rows: usize) {
        self.slots.clear();
        self.slots.resize((rows * 2).next_power_of_two(), 0);
        self.ranges.clear();
        self.hashes.clear();
    }

    /// Returns the number of the string `bytes[range]`; a new string gets the next number.
    pub(crate) fn number(&mut self, bytes: &[u8], range: Range<usize>) -> u32 {
        let string = bytes.get(range.clone()).unwrap_or_default();
        let hash = xxh3_64(string);
        let mask = self.slots.len() - 1;
        let mut slot = hash as usize & mask;
        while let Some(&number) = self.slots.get(slot).filter(|&&number| number != 0) {
            let known = number as usize - 1;
            let same = self.hashes.get(known) == Some(&hash)
                && self.ranges.get(known).and_then(|range| bytes.get(range.clone())) == Some(string);
            if same {
                return number - 1;
            }
            slot = (slot + 1) & mask;
        }
        self.ranges.push(range);
        self.hashes.push(hash);
        let number = self.ranges.len() as u32;
        if let Some(free) = self.slots.get_mut(slot) {
            *free = number;
        }
        number - 1
    }

    pub(crate) fn ranges(&self) -> &[Range<usize>] {
        &self.ranges
    }
}

/// The buffers for encoding, reused from block to block.
#[derive(Debug, Default)]
pub(crate) struct Scratch {
    pub(crate) distinct: Distinct,
    numbers: Vec<i64>,
}

/// Appends byte strings, compressed at `level`.
pub(crate) fn encode(strings: &Strings, level: i32, scratch: &mut Scratch, out: &mut Vec<u8>) {
    if number_rows(strings, scratch) {
        put_numbered(strings, (level, Order::None), scratch, out);
    } else {
        put_plain(strings, level, scratch, out);
    }
}

/// Appends byte strings if they repeat so often that a dictionary pays, and returns whether they do. Runs of equal
/// ones, as in a sorted column, take next to nothing.
pub(crate) fn encode_repeated(
    strings: &Strings,
    level: i32,
    scratch: &mut Scratch,
    out: &mut Vec<u8>,
) -> bool {
    let repeat = number_rows(strings, scratch);
    if repeat {
        let order = if scratch.numbers.is_sorted() { Order::Delta } else { Order::None };
        put_numbered(strings, (level, order), scratch, out);
    }
    repeat
}

/// Appends the dictionary, and the number of each row's string.
fn put_numbered(strings: &Strings, (level, order): (i32, Order), scratch: &Scratch, out: &mut Vec<u8>) {
    out.push(DICTIONARY);
    put_dictionary(strings, level, scratch, out);
    integers::encode(&scratch.numbers, order, out);
}

/// Appends byte strings that are quality scores.
pub(crate) fn encode_scores(strings: &Strings, level: i32, scratch: &mut Scratch, out: &mut Vec<u8>) {
    let offsets = Vec::from_iter([0].iter().chain(&strings.ends).map(|end| *end as u64));
    let Some(code) = wide::encode(&strings.bytes, &offsets) else {
        return encode(strings, level, scratch, out);
    };
    out.push(SCORES);
    integers::encode(&Vec::from_iter(strings.iter().map(|text| text.len() as i64)), Order::None, out);
    out.extend(code);
}

/// Appends byte strings as [`encode`] does, but if most rows have the same one, only the others are stored.
pub(crate) fn encode_sparse(strings: &Strings, level: i32, scratch: &mut Scratch, out: &mut Vec<u8>) {
    if !number_rows(strings, scratch) {
        return put_plain(strings, level, scratch, out);
    }
    let mut counts = vec![0_usize; scratch.distinct.ranges().len()];
    for &number in &scratch.numbers {
        counts.get_mut(number as usize).into_iter().for_each(|count| *count += 1);
    }
    let common = (0_i64..).zip(&counts).max_by_key(|(_, count)| **count).map_or(0, |(number, _)| number);
    let others = strings.len() - counts.get(common as usize).copied().unwrap_or(0);
    if others > strings.len() / 4 {
        return put_numbered(strings, (level, Order::None), scratch, out);
    }
    out.push(SPARSE);
    put_dictionary(strings, level, scratch, out);
    let (mut gaps, mut numbers) = (Vec::with_capacity(others), Vec::with_capacity(others));
    let mut next = 0;
    for (row, &number) in (0..).zip(&scratch.numbers).filter(|(_, number)| **number != common) {
        gaps.push(row - next);
        numbers.push(number);
        next = row + 1;
    }
    put_varint(out, common as u64);
    put_varint(out, others as u64);
    integers::encode(&gaps, Order::None, out);
    integers::encode(&numbers, Order::None, out);
}

/// Appends the distinct strings.
fn put_dictionary(strings: &Strings, level: i32, scratch: &Scratch, out: &mut Vec<u8>) {
    let ranges = scratch.distinct.ranges();
    put_varint(out, ranges.len() as u64);
    let lengths: Vec<i64> = ranges.iter().map(|range| range.len() as i64).collect();
    integers::encode(&lengths, Order::None, out);
    let mut entries = Vec::new();
    ranges.iter().for_each(|range| append_range(&strings.bytes, range.clone(), &mut entries));
    blob::encode(&entries, level, out);
}

fn put_plain(strings: &Strings, level: i32, scratch: &mut Scratch, out: &mut Vec<u8>) {
    out.push(PLAIN);
    scratch.numbers.clear();
    let mut start = 0;
    scratch.numbers.extend(strings.ends.iter().map(|&end| (end - std::mem::replace(&mut start, end)) as i64));
    integers::encode(&scratch.numbers, Order::None, out);
    blob::encode(&strings.bytes, level, out);
}

/// Numbers the rows; false where a dictionary would not pay.
fn number_rows(strings: &Strings, scratch: &mut Scratch) -> bool {
    let rows = strings.len();
    // For one query, only short strings are worth their hashes.
    if super::Uncompressed::is_enabled() && strings.bytes.len() > 16 * rows {
        return false;
    }
    scratch.distinct.clear(rows);
    scratch.numbers.clear();
    let mut start = 0;
    let (mut last, mut number) = (None, 0);
    for (row, &end) in strings.ends.iter().enumerate() {
        let range = std::mem::replace(&mut start, end)..end;
        // Most rows have the string of the row before.
        let string = strings.bytes.get(range.clone()).unwrap_or_default();
        if !last.is_some_and(|last| is_same(last, string)) {
            number = scratch.distinct.number(&strings.bytes, range);
            last = Some(string);
        }
        scratch.numbers.push(i64::from(number));
        // Most strings so far are new, so a dictionary will not pay: give up early.
        if row == 1023 && number > 640 {
            return false;
        }
    }
    rows > 0 && scratch.distinct.ranges().len() <= rows.div_ceil(2)
}

/// Returns whether two strings are the same; short ones are compared without a call.
#[inline]
pub(crate) fn is_same(one: &[u8], other: &[u8]) -> bool {
    match one.len() {
        length if length != other.len() => false,
        length @ ..4 => {
            (one.first(), one.get(length / 2), one.last())
                == (other.first(), other.get(length / 2), other.last())
        }
        4..8 => (one.first_chunk::<4>(), one.last_chunk::<4>()) == (other.first_chunk(), other.last_chunk()),
        8..=16 => {
            (one.first_chunk::<8>(), one.last_chunk::<8>()) == (other.first_chunk(), other.last_chunk())
        }
        _ => one == other,
    }
}

/// Reads the number of each row's string, where most rows have the same.
fn decode_sparse(cursor: &mut Cursor<'_>, rows: usize) -> Result<Vec<u32>, LayoutError> {
    let mut all = vec![cursor.number(u32::MAX)?; rows];
    let count = cursor.number(rows)?;
    let gaps: Vec<u32> = integers::decode(cursor, count)?;
    let mut next = 0_usize;
    for (gap, number) in gaps.into_iter().zip(integers::decode(cursor, count)?) {
        next += gap as usize + 1;
        *all.get_mut(next - 1).ok_or_else(|| cursor.corrupt("a row is beyond the last"))? = number;
    }
    Ok(all)
}

/// Byte strings read back: the distinct ones, and the number of each row's string.
#[derive(Debug)]
pub(crate) struct StringRows {
    bytes: Vec<u8>,
    /// The end of each string, after a leading 0.
    bounds: Vec<usize>,
    /// The string of each row; `None` where each row has its own.
    numbers: Option<Vec<u32>>,
}

impl StringRows {
    /// Reads `rows` byte strings.
    pub(crate) fn decode(cursor: &mut Cursor<'_>, rows: usize) -> Result<Self, LayoutError> {
        let mode = cursor.u8()?;
        let count = match mode {
            PLAIN | SCORES => rows,
            DICTIONARY | SPARSE => cursor.number(rows)?,
            _ => return Err(cursor.corrupt("its mode of strings is unknown")),
        };
        let lengths: Vec<u32> = integers::decode(cursor, count)?;
        let mut bounds = Vec::with_capacity(count + 1);
        bounds.push(0);
        let mut end = 0_usize;
        for length in lengths {
            end += length as usize;
            bounds.push(end);
        }
        if end > COLUMN_BYTES_MAX {
            return Err(cursor.corrupt("its strings are too long"));
        }
        let mut bytes = match mode {
            SCORES => wide::decode(
                cursor,
                &Vec::from_iter(bounds.iter().map(|end| *end as u64)),
                std::iter::once(0..end),
            )?,
            _ => blob::decode(cursor, end)?,
        };
        if bytes.len() != end {
            return Err(cursor.corrupt("its strings differ from their lengths"));
        }
        let numbers = match mode {
            PLAIN | SCORES => None,
            SPARSE => Some(decode_sparse(cursor, rows)?),
            _ => Some(integers::decode::<u32>(cursor, rows)?),
        };
        if numbers
            .as_ref()
            .and_then(|numbers| numbers.iter().copied().max())
            .is_some_and(|number| number as usize >= count)
        {
            return Err(cursor.corrupt("a row names no string"));
        }
        if end < 64 * PADDING.len() {
            bytes.extend(PADDING);
        }
        Ok(Self { bytes, bounds, numbers })
    }

    /// Returns rows that have these `numbers` of some `strings`.
    pub(crate) fn from_dictionary<'a>(strings: impl Iterator<Item = &'a [u8]>, numbers: Vec<u32>) -> Self {
        let mut all = Strings { ends: vec![0], bytes: Vec::new() };
        strings.for_each(|string| all.push(string));
        all.bytes.extend(PADDING);
        Self { bytes: all.bytes, bounds: all.ends, numbers: Some(numbers) }
    }

    /// Returns a row for each string of the dictionary, and the number of each row's string.
    pub(crate) fn into_dictionary(mut self) -> (Self, Vec<u32>) {
        let numbers = self.numbers.take().unwrap_or_else(|| (0..self.distinct() as u32).collect());
        (self, numbers)
    }

    /// Returns the number of the string of a row.
    #[inline]
    pub(crate) fn number(&self, row: usize) -> usize {
        match &self.numbers {
            Some(numbers) => numbers.get(row).map_or(0, |&number| number as usize),
            None => row,
        }
    }

    /// Returns a string by its number; empty beyond the last.
    #[inline]
    pub(crate) fn string(&self, number: usize) -> &[u8] {
        let bound = |index: usize| self.bounds.get(index).copied();
        match (bound(number), bound(number + 1)) {
            (Some(start), Some(end)) => self.bytes.get(start..end).unwrap_or_default(),
            _ => &[],
        }
    }

    /// Returns the number of rows.
    #[inline]
    pub(crate) fn rows(&self) -> usize {
        self.numbers.as_ref().map_or(self.distinct(), Vec::len)
    }

    /// Returns the number of strings: of the dictionary, or of the rows.
    #[inline]
    pub(crate) fn distinct(&self) -> usize {
        self.bounds.len() - 1
    }

    /// Returns whether rows share the strings of a dictionary.
    pub(crate) fn is_dictionary(&self) -> bool {
        self.numbers.is_some()
    }

    /// Returns the string of a row.
    #[inline]
    pub(crate) fn get(&self, row: usize) -> &[u8] {
        self.string(self.number(row))
    }

    /// Appends the string of a row.
    #[inline(always)]
    pub(crate) fn put(&self, row: usize, out: &mut Vec<u8>) {
        if let Some(&[start, end]) = self.bounds.get(self.number(row)..).and_then(<[_]>::first_chunk) {
            append_range(&self.bytes, start..end, out);
        }
    }
}
