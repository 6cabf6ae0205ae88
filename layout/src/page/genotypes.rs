//! The genotypes of a block, in two pages: each variant's palette with its counts, and the codes of its samples.
//!
//! Statistics of all samples need only the first. In the second, a plane may be stored as its differences from that of
//! an earlier variant, which are few under linkage disequilibrium.

mod encode;

use arrow_array::LargeBinaryArray;
use arrow_buffer::OffsetBuffer;
pub(crate) use encode::{encode_codes, encode_counts};
use genomdb_genome::variant::{Calls, CallsForm};

use super::{COLUMN_BYTES_MAX, blob, integers, strings::StringRows};
use crate::{LayoutError, cursor::Cursor};

/// The first byte of a stored palette.
const LISTED: u8 = 0;
const PLANES: u8 = 1;

/// The first number of a stored plane: its words follow, or its set bits, or the bits in which it differs from the plane
/// that is this number less `SET_BITS` before it.
const WORDS: u32 = 0;
const SET_BITS: u32 = 1;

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
    pub(crate) fn with_codes(&self, page: Option<&mut Cursor<'_>>) -> Result<LargeBinaryArray, LayoutError> {
        let mut streams = [Vec::new(), Vec::new(), Vec::new()];
        if let Some(page) = page {
            streams
                .iter_mut()
                .try_for_each(|stream| blob::decode(page, COLUMN_BYTES_MAX).map(|bytes| *stream = bytes))?;
        }
        let [numbers, codes, words] = streams.each_ref().map(|stream| Cursor::new("genotypes", stream));
        let (numbers, codes) = (numbers.small_varints()?, codes.small_varints()?);
        let mut streams = Codes { numbers: &numbers, codes: &codes, words, planes: Vec::new() };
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
        let mut bytes = 48 * rows + 4 * self.counts.len();
        if codes.is_some() {
            let others: usize =
                self.counts.iter().map(|count| (*count as usize * 8).min(self.samples / 4)).sum();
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
            Calls::put_head(self.samples, form, (palette, length), &mut out);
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

    #[inline(never)]
    fn list(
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
                out.extend_from_slice(self.words.take(bytes)?);
                self.planes.push(start);
                let last = out.last_chunk().map_or(0, |last| u64::from_le_bytes(*last));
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
        out.resize(start + bytes, 0);
        let ((before, plane), count) = (out.split_at_mut(start), self.number()?);
        let end = set_bits(self.gaps(count as usize)?, plane.as_chunks_mut().0);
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
