//! The lists AD and PL of calls, given DP and GQ, from which one of their numbers nearly always follows.
//!
//! A list is a *pattern*, which has the rank of each number, and its distinct positive numbers, ascending. Each of
//! these is stored as its difference from a prediction, in a stream of differences that are alike.

use super::{
    decimals::{Decimal, DecimalRows},
    integers::{self, Order},
    strings::{self, Scratch, StringRows, Strings},
};
use crate::{
    LayoutError,
    cursor::{Cursor, put_signed, put_varint},
};

/// The bytes of a pattern: a missing value, 0, and from here on the ranks of positive numbers.
const DOT: u8 = 0;
const ZERO: u8 = 1;
const FIRST_RANK: u8 = 2;
const STREAMS: usize = 6;
/// The largest GQ that callers write.
const QUALITY_MAX: i64 = 99;

/// How the *base* of a list, a number in another field of its call, follows from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Base {
    /// As DP from AD.
    Sum,
    /// As GQ from PL.
    LeastPositive,
}

/// The predictions of a page. They are part of the stored form.
#[derive(Clone, Copy)]
struct Model {
    base: Base,
    /// The usual ratio of the two positive likelihoods of a homozygous call, in sixteenths.
    ratio: i64,
}

fn is_homozygous(pattern: &[u8]) -> bool {
    pattern.get(1) != Some(&ZERO)
}

impl Model {
    /// Returns the stream and the prediction of the number after the `earlier` ones, of `count` in all.
    #[inline(always)]
    fn predict(self, (pattern, count): (&[u8], usize), base: i64, earlier: &[i64]) -> (usize, i64) {
        match (self.base, earlier) {
            (Base::Sum, _) if earlier.len() + 1 == count => {
                (0, earlier.iter().fold(base, |left, number| left.wrapping_sub(*number)))
            }
            (Base::Sum, []) => (1, 0),
            (Base::LeastPositive, []) => (usize::from(base >= QUALITY_MAX), base),
            (Base::LeastPositive, &[least]) if count == 2 && is_homozygous(pattern) => {
                (2 + usize::from(least > 15), least.wrapping_mul(self.ratio) >> 4)
            }
            (_, &[least]) => (4, least),
            (_, &[.., last]) => (5, last),
        }
    }
}

/// Appends lists with their `bases`; `None` unless they are of counts and dots, with at most 254 distinct counts each.
pub(crate) fn encode(
    lists: &DecimalRows,
    (base, bases): (Base, &[i64]),
    scratch: &mut Scratch,
    out: &mut Vec<u8>,
) -> Option<()> {
    let (mut patterns, mut all, mut counts) =
        (Strings::default(), Vec::new(), Vec::with_capacity(bases.len()));
    let (mut distinct, mut sums) = (Vec::new(), [1_i64, 0]);
    for list in lists.iter() {
        distinct.clear();
        for number in list.iter().filter(|number| !number.is_missing()) {
            if let positive @ 1.. = u32::try_from(number.whole()?).ok()? {
                distinct.push(i64::from(positive));
            }
        }
        if !distinct.is_sorted_by(|one, next| one < next) {
            distinct.sort_unstable();
            distinct.dedup();
        }
        let start = patterns.bytes.len();
        for number in list {
            let rank = |number| usize::from(ZERO) + distinct.iter().filter(|own| **own <= number).count();
            patterns.bytes.push(number.whole().map_or(DOT.into(), rank).try_into().ok()?);
        }
        if let [least, next] = distinct[..]
            && is_homozygous(patterns.bytes.get(start..)?)
        {
            sums = [sums[0] + least, sums[1] + next];
        }
        patterns.ends.push(patterns.bytes.len());
        counts.push(distinct.len());
        distinct.iter().for_each(|number| all.push(*number));
    }
    let model = Model { base, ratio: (sums[1].saturating_mul(16) + sums[0] / 2) / sums[0] };
    let (mut streams, mut left): ([Vec<i64>; STREAMS], _) = (Default::default(), &all[..]);
    for ((pattern, count), base) in patterns.iter().zip(counts).zip(bases) {
        let numbers = left.split_off(..count)?;
        for (index, number) in numbers.iter().enumerate() {
            let (stream, predicted) = model.predict((pattern, count), *base, numbers.get(..index)?);
            streams.get_mut(stream)?.push(number.wrapping_sub(predicted));
        }
    }
    put_signed(out, model.ratio);
    strings::encode(&patterns, 1, scratch, out);
    for stream in &streams {
        put_varint(out, stream.len() as u64);
        integers::encode(stream, Order::None, out);
    }
    Some(())
}

/// Reads a list for each of the `bases`.
pub(crate) fn decode(
    cursor: &mut Cursor<'_>,
    (base, bases): (Base, &[i64]),
) -> Result<DecimalRows, LayoutError> {
    let model = Model { base, ratio: cursor.signed()? };
    let patterns = StringRows::decode(cursor, bases.len())?;
    let total = cursor.elements((0..bases.len()).map(|row| patterns.get(row).len() as u64).sum())?;
    let mut streams = Vec::with_capacity(STREAMS);
    for _ in 0..STREAMS {
        let count = cursor.number(total)?;
        streams.push(integers::decode::<i64>(cursor, count)?.into_iter());
    }
    let count = |number| {
        patterns.string(number).iter().max().map_or(0, |last| usize::from(last.saturating_sub(ZERO)))
    };
    let counts = Vec::from_iter((0..patterns.distinct()).map(count));
    let (mut numbers, mut bounds) = (Vec::with_capacity(total), Vec::with_capacity(bases.len() + 1));
    bounds.push(0);
    let mut by_rank = [0; 256];
    let read = bases.iter().enumerate().try_for_each(|(row, base)| {
        let (pattern, count) = (patterns.get(row), *counts.get(patterns.number(row))?);
        for rank in FIRST_RANK.into()..usize::from(FIRST_RANK) + count {
            let (stream, predicted) =
                model.predict((pattern, count), *base, by_rank.get(FIRST_RANK.into()..rank)?);
            *by_rank.get_mut(rank)? = predicted.wrapping_add(streams.get_mut(stream)?.next()?);
        }
        for &rank in pattern {
            numbers.push(if rank == DOT {
                Decimal::DOT
            } else {
                Decimal::from_integer(*by_rank.get(usize::from(rank))?)
            });
        }
        bounds.push(numbers.len());
        Some(())
    });
    if read.is_none() || streams.iter().any(|stream| stream.len() > 0) {
        return Err(cursor.corrupt("its numbers differ from its patterns"));
    }
    Ok(DecimalRows { numbers, bounds: Some(bounds) })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn lists_come_back(
            calls in prop::collection::vec(("((0|\\.|[1-3]|[1-9][0-9]{0,8}),){0,6}", prop_oneof![0..120_i64, any::<i64>()]), 1..80),
            base in prop::sample::select(&[Base::Sum, Base::LeastPositive][..]),
            (damaged, bits) in any::<(prop::sample::Index, u8)>(),
        ) {
            let (mut strings, mut bytes) = (Strings::default(), Vec::new());
            calls.iter().for_each(|(text, _)| strings.push(text.trim_end_matches(',').as_bytes()));
            let (lists, bases) = (DecimalRows::parse(&strings).unwrap(), Vec::from_iter(calls.iter().map(|call| call.1)));
            let one_by_one = calls.iter().flat_map(|(text, _)| text.split_terminator(','));
            prop_assert!(one_by_one.map(|text| Decimal::parse(text.as_bytes()).unwrap()).eq(lists.numbers.iter().copied()));
            encode(&lists, (base, &bases), &mut Scratch::default(), &mut bytes).unwrap();
            let read = |bytes: &[u8]| decode(&mut Cursor::new("page", bytes), (base, &bases));
            prop_assert!(read(&bytes).unwrap().iter().eq(lists.iter()));
            *damaged.get_mut(&mut bytes) ^= bits;
            prop_assert!(read(&bytes).map_or(true, |found| found.iter().len() == calls.len()));
        }
    }
}
