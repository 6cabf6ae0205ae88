//! The genotypes of a block, in two pages: each variant's palette with its counts, and the codes of its samples.
//!
//! Statistics of all samples need only the first. In the second, a plane may be stored as its differences from that of
//! an earlier variant, which are few under linkage disequilibrium.

mod encode;

use std::borrow::Cow;

use arrow_array::LargeBinaryArray;
use arrow_buffer::OffsetBuffer;
pub(crate) use encode::{encode_codes, encode_counts};
use genomdb_genome::variant::{Calls, CallsForm, SampleSubset};

use super::{COLUMN_BYTES_MAX, blob, integers, strings::StringRows};
use crate::{LayoutError, cursor::Cursor};

/// The first byte of a stored palette.
const LISTED: u8 = 0;
const PLANES: u8 = 1;

/// The first number of a stored plane: its words follow, or its set bits, or the bits in which it differs from the plane
/// that is this number less `SET_BITS` before it.
const WORDS: u32 = 0;
const SET_BITS: u32 = 1;

/// The gaps that are skipped together if they lead to no wanted sample.
const GAPS_AT_ONCE: usize = 16;

/// The palettes and counts of a block.
#[derive(Debug)]
pub(crate) struct Counts {
    pub(crate) samples: usize,
    palettes: StringRows,
    /// The number of genotypes of each distinct palette.
    lengths: Vec<usize>,
    /// The counts of all codes but 0, variant by variant.
    counts: Vec<u32>,
}

/// The streams of the page of codes.
struct Codes<'a> {
    numbers: &'a [u32],
    codes: &'a [u32],
    words: Cursor<'a>,
    /// The start of each plane so far in the packed bytes.
    planes: Vec<usize>,
    /// The samples whose codes are wanted, unless all are.
    subset: Option<&'a SampleSubset>,
    /// The list or the plane of all samples, from which those are taken.
    whole: Vec<u8>,
}

impl Counts {
    pub(crate) fn decode(cursor: &mut Cursor<'_>, rows: usize) -> Result<Self, LayoutError> {
        let samples = cursor.number(COLUMN_BYTES_MAX / 4)?;
        let palettes = StringRows::decode(cursor, rows)?;
        let length = |number| {
            let (form, palette) = palettes.string(number).split_first()?;
            let length = Calls::palette_genotypes(palette).count();
            (length > 0 && (*form == LISTED || *form == PLANES && length.is_power_of_two())).then_some(length)
        };
        let lengths: Option<Vec<usize>> = (0..palettes.distinct()).map(length).collect();
        let lengths = lengths.ok_or_else(|| cursor.corrupt("a palette is invalid"))?;
        let longest = (0..palettes.distinct()).map(|number| palettes.string(number).len()).max().unwrap_or(0);
        let bytes = || (0..rows).map(|row| palettes.get(row).len()).sum::<usize>();
        if longest.saturating_mul(rows) > COLUMN_BYTES_MAX && bytes() > COLUMN_BYTES_MAX {
            return Err(cursor.corrupt("its palettes are too long"));
        }
        let of_rows = (0..rows).filter_map(|row| lengths.get(palettes.number(row)));
        // The palettes of a single sample have one genotype each.
        let has_others = lengths.iter().any(|length| *length > 1);
        let count = if has_others { of_rows.map(|length| length - 1).sum() } else { 0 };
        let counts = integers::decode(cursor, count)?;
        Ok(Self { samples, palettes, lengths, counts })
    }

    /// Returns the packed counts of each variant.
    pub(crate) fn without_codes(&self) -> Result<LargeBinaryArray, LayoutError> {
        self.packed(None)
    }

    /// Returns the packed genotypes of each variant; `page` is that of the codes, which a block lacks if all are 0.
    /// For a `subset`, the result is that of [`SampleSubset::put`].
    pub(crate) fn with_codes(
        &self,
        page: Option<&mut Cursor<'_>>,
        subset: Option<&SampleSubset>,
    ) -> Result<LargeBinaryArray, LayoutError> {
        let mut streams = <[Cow<'_, [u8]>; 3]>::default();
        if let Some(page) = page {
            streams
                .iter_mut()
                .try_for_each(|stream| blob::read(page, COLUMN_BYTES_MAX).map(|bytes| *stream = bytes))?;
        }
        let [numbers, codes, words] = streams.each_ref().map(|stream| Cursor::new("genotypes", stream));
        let (numbers, codes) = (numbers.small_varints()?, codes.small_varints()?);
        let mut streams =
            Codes { numbers: &numbers, codes: &codes, words, planes: Vec::new(), subset, whole: Vec::new() };
        let packed = self.packed(Some(&mut streams))?;
        if !streams.numbers.is_empty() || !streams.codes.is_empty() {
            return Err(invalid("numbers follow the end"));
        }
        streams.words.finish().map(|()| packed)
    }

    /// Returns the genotype of each variant's code 0, as the calls of so many `samples`. Only the `selected` are right.
    pub(crate) fn usual(&self, samples: usize, selected: impl Iterator<Item = usize>) -> StringRows {
        let strings = (0..self.palettes.distinct()).map(|number| {
            let palette = self.palettes.string(number).get(1..).unwrap_or_default();
            Calls::palette_genotypes(palette).next().unwrap_or_default()
        });
        let mut numbers = vec![0; self.palettes.rows() * samples];
        for call in selected {
            numbers
                .get_mut(call)
                .into_iter()
                .for_each(|number| *number = self.palettes.number(call / samples) as u32);
        }
        StringRows::from_dictionary(strings, numbers)
    }

    fn packed(&self, mut codes: Option<&mut Codes<'_>>) -> Result<LargeBinaryArray, LayoutError> {
        let rows = self.palettes.rows();
        let subset = codes.as_ref().and_then(|codes| codes.subset);
        let kept = subset.map_or(self.samples, |subset| subset.positions().len());
        let mut bytes = 48 * rows + 4 * self.counts.len();
        if codes.is_some() {
            let others: usize = self.counts.iter().map(|count| (*count as usize * 8).min(kept / 4)).sum();
            bytes += others.min(COLUMN_BYTES_MAX / 16);
        }
        let (mut out, mut ends, mut left) =
            (Vec::with_capacity(bytes), Vec::with_capacity(rows + 1), &self.counts[..]);
        ends.push(0);
        for row in 0..rows {
            let number = self.palettes.number(row);
            let length = self.lengths.get(number).copied().unwrap_or(1);
            let (stored, palette) = self.palettes.string(number).split_first().unwrap_or((&LISTED, &[]));
            let counts = left.split_off(..length - 1).unwrap_or_default();
            let others: usize = counts.iter().map(|count| *count as usize).sum();
            let common =
                self.samples.checked_sub(others).ok_or_else(|| invalid("its counts exceed the samples"))?;
            let form = match (&codes, *stored) {
                (None, _) => CallsForm::Counts,
                (_, LISTED) => CallsForm::List,
                _ => CallsForm::Planes,
            };
            Calls::put_head(kept, form, (palette, length), &mut out);
            out.extend_from_slice(&(common as u32).to_le_bytes());
            counts.iter().for_each(|count| out.extend_from_slice(&count.to_le_bytes()));
            match &mut codes {
                Some(codes) if form == CallsForm::List => {
                    codes.list((self.samples, length), others, &mut out)?
                }
                Some(codes) => {
                    (0..length.trailing_zeros()).try_for_each(|_| codes.plane(self.samples, &mut out))?
                }
                None => {}
            }
            if out.len() > COLUMN_BYTES_MAX {
                return Err(invalid("its genotypes are too many"));
            }
            ends.push(out.len() as i64);
        }
        Ok(LargeBinaryArray::new(OffsetBuffer::new(ends.into()), out.into(), None))
    }
}

fn invalid(reason: &'static str) -> LayoutError {
    Cursor::new("genotypes", &[]).corrupt(reason)
}

/// Fails unless the sample before `end` is one of so many.
fn check_end(end: usize, samples: usize) -> Result<(), LayoutError> {
    if end > samples { Err(invalid("a sample is beyond the last")) } else { Ok(()) }
}

impl<'a> Codes<'a> {
    fn number(&mut self) -> Result<u32, LayoutError> {
        self.numbers.split_off_first().copied().ok_or_else(|| invalid("it is truncated"))
    }

    /// Reads the gaps before `count` samples.
    #[inline]
    fn gaps(&mut self, count: usize) -> Result<&'a [u32], LayoutError> {
        self.numbers.split_off(..count).ok_or_else(|| invalid("it is truncated"))
    }

    fn list(
        &mut self,
        (samples, genotypes): (usize, usize),
        count: usize,
        out: &mut Vec<u8>,
    ) -> Result<(), LayoutError> {
        let Some(subset) = self.subset else { return self.whole_list((samples, genotypes), count, out) };
        let mut whole = std::mem::take(&mut self.whole);
        whole.clear();
        self.whole_list((samples, genotypes), count, &mut whole)?;
        subset.put_entries(whole.as_chunks().0, out);
        self.whole = whole;
        Ok(())
    }

    #[inline(never)]
    fn whole_list(
        &mut self,
        (samples, genotypes): (usize, usize),
        count: usize,
        out: &mut Vec<u8>,
    ) -> Result<(), LayoutError> {
        let (gaps, start) = (self.gaps(count)?, out.len());
        out.resize(start + 8 * count, 0);
        let entries = out.get_mut(start..).unwrap_or_default().as_chunks_mut::<8>().0.iter_mut().zip(gaps);
        let (mut end, mut largest) = (0, 0);
        let mut put = |((entry, gap), code): ((&mut [u8; 8], &u32), &u32)| {
            (end, largest) = (end + u64::from(*gap) + 1, largest.max(*code));
            *entry = ((end - 1) | (u64::from(*code) + 1) << 32).to_le_bytes();
        };
        if genotypes == 2 {
            entries.for_each(|entry| put((entry, &0)));
        } else {
            entries
                .zip(self.codes.split_off(..count).ok_or_else(|| invalid("it is truncated"))?)
                .for_each(put);
        }
        if count > 0 && largest as usize + 1 >= genotypes {
            return Err(invalid("a code has no genotype"));
        }
        check_end(end as usize, samples)
    }

    #[inline(never)]
    fn plane(&mut self, samples: usize, out: &mut Vec<u8>) -> Result<(), LayoutError> {
        let (start, bytes) = (out.len(), samples.div_ceil(64) * 8);
        let earlier = match self.number()? {
            WORDS => {
                let words = self.words.take(bytes)?;
                match self.subset {
                    Some(subset) => subset.put_plane(words.as_chunks().0, out),
                    None => out.extend_from_slice(words),
                }
                self.planes.push(start);
                let last = words.last_chunk().map_or(0, |last| u64::from_le_bytes(*last));
                return match samples.is_multiple_of(64) || last >> (samples % 64) == 0 {
                    true => Ok(()),
                    false => Err(invalid("a sample is beyond the last")),
                };
            }
            SET_BITS => None,
            back => {
                let earlier = self.planes.iter().nth_back((back - SET_BITS - 1) as usize);
                Some(*earlier.ok_or_else(|| invalid("a plane refers to none"))?)
            }
        };
        self.planes.push(start);
        let count = self.number()?;
        let gaps = self.gaps(count as usize)?;
        let end = match self.subset {
            None => set_bits(gaps, zeros(out, bytes).as_chunks_mut().0),
            Some(subset) if subset.positions().len() * GAPS_AT_ONCE < gaps.len() => set_bits_among(
                gaps,
                subset.positions(),
                zeros(out, subset.positions().len().div_ceil(64) * 8),
            ),
            Some(subset) => {
                self.whole.clear();
                let end = set_bits(gaps, zeros(&mut self.whole, bytes).as_chunks_mut().0);
                subset.put_plane(self.whole.as_chunks().0, out);
                end
            }
        };
        let (before, plane) = out.split_at_mut(start);
        let earlier = earlier.and_then(|earlier| before.get(earlier..)).unwrap_or_default();
        plane.iter_mut().zip(earlier).for_each(|(byte, earlier)| *byte ^= earlier);
        check_end(end, samples)
    }
}

/// Sets the bits that follow some gaps in an empty plane; returns the position after the last.
#[multiversion::multiversion(targets("x86_64+bmi2"))]
fn set_bits(gaps: &[u32], plane: &mut [[u8; 8]]) -> usize {
    // The word stays in a register: loading it would wait for the store before.
    let (mut last, mut word) = (usize::MAX, 0_u64);
    for gap in gaps {
        let sample = last.wrapping_add(*gap as usize + 1);
        word = std::hint::select_unpredictable(sample ^ last < 64, word, 0) | 1 << (sample % 64);
        plane.get_mut(sample / 64).into_iter().for_each(|own| *own = word.to_le_bytes());
        last = sample;
    }
    last.wrapping_add(1)
}

/// As [`set_bits`], for a plane that has only the samples at some ascending `positions`.
#[multiversion::multiversion(targets("x86_64+avx2"))]
fn set_bits_among(gaps: &[u32], positions: &[usize], plane: &mut [u8]) -> usize {
    let (mut wanted, mut end) = (positions.iter().copied().enumerate().peekable(), 0);
    for gaps in gaps.chunks(GAPS_AT_ONCE) {
        // A gap has at most 28 bits.
        let mut next = end;
        end += gaps.len() + gaps.iter().fold(0_u32, |sum, gap| sum.wrapping_add(*gap)) as usize;
        if wanted.peek().is_none_or(|(_, position)| *position >= end) {
            continue;
        }
        for gap in gaps {
            next += *gap as usize + 1;
            while let Some((index, position)) = wanted.next_if(|(_, position)| *position < next) {
                let bit = u8::from(position + 1 == next) << (index % 8);
                plane.get_mut(index / 8).into_iter().for_each(|byte| *byte |= bit);
            }
        }
    }
    end
}

/// Appends so many zeros, and returns them.
fn zeros(out: &mut Vec<u8>, count: usize) -> &mut [u8] {
    let start = out.len();
    out.resize(start + count, 0);
    out.split_at_mut(start).1
}

#[cfg(test)]
mod tests {
    use genomdb_genome::variant::CallsBuilder;
    use proptest::prelude::*;

    use super::*;
    use crate::page::strings::{Scratch, Strings};

    const SAMPLES: usize = 3000;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(20))]

        /// Each variant changes some calls of the one before, so that planes are stored in all three forms.
        #[test]
        fn a_subset_is_decoded_as_it_is_taken_from_all_samples(
            changes in prop::collection::vec(prop::collection::vec((0..SAMPLES, 0..3_usize), 0..900), 1..6),
            positions in prop_oneof![prop::collection::btree_set(0..SAMPLES, 1..9), prop::collection::btree_set(0..SAMPLES, 1..900)],
        ) {
            let (mut builder, mut rows, mut codes) = (CallsBuilder::default(), Strings::default(), [0; SAMPLES]);
            for changes in changes {
                changes.into_iter().for_each(|(sample, code)| codes[sample] = code);
                (0..).zip(codes).for_each(|(sample, code)| builder.set(sample, [b"0/0", b"0/1", b"1/1"][code]));
                builder.finish(SAMPLES, &mut rows.bytes);
                rows.ends.push(rows.bytes.len());
            }
            let (mut counts, mut page) = (Vec::new(), Vec::new());
            encode_counts(&rows, SAMPLES, &mut Scratch::default(), &mut counts);
            encode_codes(&rows, true, &mut page);
            let counts = Counts::decode(&mut Cursor::new("test", &counts), rows.ends.len()).unwrap();
            let subset = SampleSubset::new(&Vec::from_iter(positions)).unwrap();
            let decoded = counts.with_codes(Some(&mut Cursor::new("test", &page)), Some(&subset)).unwrap();
            for (whole, decoded) in rows.iter().zip(&decoded) {
                let mut expected = Vec::new();
                subset.put(Calls::of(whole), &mut expected);
                prop_assert_eq!(Some(&expected[..]), decoded);
            }
        }
    }
}
