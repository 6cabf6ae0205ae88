//! Writes the two pages of genotypes.

use genomdb_genome::variant::{Calls, CallsForm, each_bit};

use super::{LISTED, PLANES, SET_BITS, WORDS};
use crate::{
    cursor::put_varint,
    page::{
        blob, integers,
        strings::{self, Scratch, Strings},
    },
};

/// The number of earlier planes among which the most similar is sought.
const COMPARED_MAX: usize = 96;
/// A plane is stored as differences while at most one sample in this many differs: they are slower to read than words.
const DIFFERING_ONE_IN: usize = 8;
/// The words by which two planes are compared first.
const PROBES: usize = 4;
/// So many bytes of words stay uncompressed unless that saves a quarter: decompression would take most of a scan's time.
const MANY_WORD_BYTES: usize = 32 << 10;
const ZSTD_LEVEL: i32 = 1;

/// Appends the palettes and counts of packed `rows`.
pub(crate) fn encode_counts(rows: &Strings, samples: usize, scratch: &mut Scratch, out: &mut Vec<u8>) {
    let (mut palettes, mut counts) = (Strings::default(), Vec::new());
    for calls in rows.iter().map(Calls::of) {
        palettes.bytes.push(if calls.form() == CallsForm::Planes { PLANES } else { LISTED });
        palettes.push(calls.palette());
        counts.extend(calls.genotypes().skip(1).map(|(_, count)| i64::from(count)));
    }
    put_varint(out, samples as u64);
    strings::encode(&palettes, ZSTD_LEVEL, scratch, out);
    integers::encode_for_scans(&counts, out);
}

/// Appends the codes of packed `rows`; `is_small` spends time to save bytes. Returns whether any code is not 0.
pub(crate) fn encode_codes(rows: &Strings, is_small: bool, out: &mut Vec<u8>) -> bool {
    let (mut numbers, mut codes, mut words, mut planes) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let mut unlinked = 0_usize;
    for calls in rows.iter().map(Calls::of) {
        let (has_choice, mut next) = (calls.genotypes().count() > 2, 0);
        for (sample, code) in calls.list() {
            put_varint(&mut numbers, (sample - std::mem::replace(&mut next, sample + 1)) as u64);
            if has_choice {
                put_varint(&mut codes, code as u64 - 1);
            }
        }
        for plane in calls.planes() {
            // Without linkage, as on a sparse array, only some planes are compared with all earlier ones.
            let is_compared = unlinked < COMPARED_MAX || unlinked.is_multiple_of(16);
            let earlier = planes
                .get(if is_compared { 0 } else { planes.len().saturating_sub(4) }..)
                .unwrap_or_default();
            let own = Summary::new(if is_small { plane } else { &[] });
            let found =
                is_small.then(|| nearest(&own, earlier, calls.samples() / DIFFERING_ONE_IN)).flatten();
            unlinked = if found.is_some_and(|(_, back, _)| back > 4) { 0 } else { unlinked + 1 };
            match found {
                Some(found) => put_differences(plane, found, &mut numbers),
                None => {
                    put_varint(&mut numbers, WORDS.into());
                    words.extend_from_slice(plane.as_flattened());
                }
            }
            planes.push(own);
        }
    }
    let worthwhile = if words.len() < MANY_WORD_BYTES { words.len() } else { words.len() / 4 * 3 };
    for (stream, size) in [(&numbers, numbers.len()), (&codes, codes.len()), (&words, worthwhile)] {
        if is_small {
            blob::encode_below(stream, ZSTD_LEVEL, size, out)
        } else {
            blob::encode_fast(stream, out)
        }
    }
    !numbers.is_empty()
}

type Plane<'a> = &'a [[u8; 8]];

/// An earlier plane, the number of planes back to it, and the bits that differ from it. The empty plane is 0 back.
type Nearest<'a> = (Plane<'a>, usize, usize);

/// A plane, with what shows quickly that another is unlike it.
struct Summary<'a> {
    plane: Plane<'a>,
    bits: usize,
    /// Words from all parts of the plane; none have bits if it is short.
    probes: [u64; PROBES],
}

impl<'a> Summary<'a> {
    fn new(plane: Plane<'a>) -> Self {
        let probe = |index: usize| {
            let word = plane.get(plane.len() * (2 * index + 1) / (2 * PROBES));
            word.filter(|_| plane.len() > 2 * PROBES).map_or(0, |word| u64::from_le_bytes(*word))
        };
        Self { plane, bits: count_bits(plane), probes: std::array::from_fn(probe) }
    }
}

#[multiversion::multiversion(targets("x86_64+avx2+popcnt"))]
fn count_bits(plane: &[[u8; 8]]) -> usize {
    plane.iter().map(|word| u64::from_le_bytes(*word).count_ones() as usize).sum()
}

/// Finds the plane from which the fewest bits differ, unless these are more than `differing_max`. It may miss one whose
/// differences are mostly in the probes.
#[multiversion::multiversion(targets("x86_64+avx2+popcnt"))]
fn nearest<'a>(own: &Summary<'a>, earlier: &[Summary<'a>], differing_max: usize) -> Option<Nearest<'a>> {
    let count = |one: u64, other: u64| (one ^ other).count_ones() as usize;
    let may_be_nearer = |other: &Summary<'_>, limit: usize| {
        let probed: usize = own.probes.iter().zip(other.probes).map(|(own, other)| count(*own, other)).sum();
        // The probes may have a quarter more than their share, and two bits.
        let is_alike = 4 * probed * own.plane.len() <= 5 * PROBES * limit + 8 * own.plane.len();
        is_alike & (own.bits.abs_diff(other.bits) < limit)
    };
    let mut best = (own.bits <= differing_max).then_some((&[][..], 0, own.bits));
    let mut limit = own.bits.min(differing_max);
    // The candidates are found without a branch, which a processor could not predict.
    let (mut candidates, mut found) = ([0_u8; COMPARED_MAX], 0);
    for (other, back) in earlier.iter().rev().take(COMPARED_MAX).zip(1..) {
        candidates.get_mut(found).into_iter().for_each(|candidate| *candidate = back);
        found += usize::from(may_be_nearer(other, limit));
    }
    for back in candidates.iter().take(found).map(|back| usize::from(*back)) {
        let Some(other) = earlier.iter().nth_back(back - 1).filter(|other| may_be_nearer(other, limit))
        else {
            continue;
        };
        let mut differing = 0;
        for (own, other) in own.plane.chunks(64).zip(other.plane.chunks(64)) {
            for (own, other) in own.iter().zip(other) {
                differing += count(u64::from_le_bytes(*own), u64::from_le_bytes(*other));
            }
            if differing >= limit {
                break;
            }
        }
        if differing < limit {
            (best, limit) = (Some((other.plane, back, differing)), differing);
        }
    }
    best
}

fn put_differences(plane: Plane<'_>, (other, back, differing): Nearest<'_>, out: &mut Vec<u8>) {
    put_varint(out, u64::from(SET_BITS) + back as u64);
    put_varint(out, differing as u64);
    let mut next = 0;
    for (index, word) in plane.iter().enumerate() {
        let bits = u64::from_le_bytes(*word) ^ other.get(index).map_or(0, |other| u64::from_le_bytes(*other));
        each_bit(index, bits, |sample| {
            put_varint(out, (sample - std::mem::replace(&mut next, sample + 1)) as u64)
        });
    }
}
