//! The genotypes of one variant in all its samples, packed into bytes.
//!
//! A *palette* lists the variant's genotypes as text, with the number of samples that have each. The index of a genotype
//! in it is its *code*. Most samples have code 0. The codes of the others are a list if they are few, and bit planes
//! otherwise. All numbers are little-endian `u32`:
//!
//! `samples · form · genotypes · palette bytes · palette (length · text)… · count… · (sample · code)… or plane…`
//!
//! No bytes make a function here panic.

mod builder;
mod dictionary;
mod roster;
mod subset;
mod text;
mod two_bits;

pub use builder::CallsBuilder;
pub use dictionary::GenotypeDictionary;
use multiversion::multiversion;
pub use roster::Roster;
pub use subset::SampleSubset;

/// The genotype of a sample whose call a condition has left out.
pub const LEFT_OUT: &[u8] = b"\0";

/// The form in which the codes of the samples follow the counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallsForm {
    /// No codes: only the counts are known.
    Counts,
    /// Each sample whose code is not 0, ascending, with its code.
    List,
    /// A plane of 64-bit words for each bit of a code, the lowest first. The number of genotypes is a power of two.
    Planes,
}

/// The packed genotypes of a variant.
///
/// # Examples
///
/// ```
/// use genomdb_genome::variant::{Calls, CallsBuilder};
///
/// let (mut builder, mut bytes) = (CallsBuilder::default(), Vec::new());
/// builder.set_all(b"0|0\t0|1\t0|0");
/// builder.finish(3, &mut bytes);
/// assert!(Calls::of(&bytes).genotypes().eq([(&b"0|0"[..], 2), (b"0|1", 1)]));
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Calls<'a> {
    samples: usize,
    form: CallsForm,
    palette: &'a [u8],
    counts: &'a [[u8; 4]],
    codes: &'a [u8],
}

#[inline]
fn put(out: &mut Vec<u8>, number: usize) {
    out.extend_from_slice(&(number as u32).to_le_bytes());
}

#[inline]
fn number(bytes: &[u8]) -> Option<(usize, &[u8])> {
    bytes.split_first_chunk().map(|(number, rest)| (u32::from_le_bytes(*number) as usize, rest))
}

/// Calls `take` with the position of each set bit in the word with this `index`.
#[inline]
pub fn each_bit(index: usize, mut word: u64, mut take: impl FnMut(usize)) {
    while word != 0 {
        take(index * 64 + word.trailing_zeros() as usize);
        word &= word - 1;
    }
}

/// Sets one bit of a set of samples.
#[inline]
pub fn set_bit(words: &mut [u64], sample: usize) {
    words.get_mut(sample / 64).into_iter().for_each(|word| *word |= 1 << (sample % 64));
}

/// Whether a set of samples has one.
#[inline]
pub fn has_bit(words: &[u64], sample: usize) -> bool {
    words.get(sample / 64).is_some_and(|word| word >> (sample % 64) & 1 == 1)
}

impl<'a> Calls<'a> {
    /// Reads packed genotypes; bytes that are none give no samples.
    #[inline]
    pub fn of(bytes: &'a [u8]) -> Self {
        let read = || {
            let (samples, rest) = number(bytes)?;
            let (form, rest) = number(rest)?;
            let (genotypes, rest) = number(rest)?;
            let (palette, rest) = number(rest).and_then(|(length, rest)| rest.split_at_checked(length))?;
            let (counts, codes) = rest.split_at_checked(genotypes * 4)?;
            let form = *[CallsForm::Counts, CallsForm::List, CallsForm::Planes].get(form)?;
            Some(Self { samples, form, palette, counts: counts.as_chunks().0, codes })
        };
        read().unwrap_or(Self { samples: 0, form: CallsForm::Counts, palette: &[], counts: &[], codes: &[] })
    }

    /// Appends all that comes before the counts; `palette` has so many `genotypes`.
    #[inline]
    pub fn put_head(
        samples: usize,
        form: CallsForm,
        (palette, genotypes): (&[u8], usize),
        out: &mut Vec<u8>,
    ) {
        let head =
            [samples, form as usize, genotypes, palette.len()].map(|number| (number as u32).to_le_bytes());
        out.extend_from_slice(head.as_flattened());
        out.extend_from_slice(palette);
    }

    /// Returns the genotypes of a palette.
    #[inline]
    pub fn palette_genotypes(mut palette: &[u8]) -> impl Iterator<Item = &[u8]> {
        std::iter::from_fn(move || {
            let text;
            (text, palette) = number(palette).and_then(|(length, rest)| rest.split_at_checked(length))?;
            Some(text)
        })
    }

    /// Returns the number of samples, with those that [`Calls::put_among`] has left out.
    pub const fn samples(&self) -> usize {
        self.samples
    }

    /// Returns the form of the codes.
    pub const fn form(&self) -> CallsForm {
        self.form
    }

    /// Returns the bytes of the palette.
    pub const fn palette(&self) -> &'a [u8] {
        self.palette
    }

    /// Returns the genotype of each code, and its number of samples, which may be 0. Several codes may have one genotype.
    #[inline]
    pub fn genotypes(&self) -> impl Iterator<Item = (&'a [u8], u32)> + use<'a> {
        Self::palette_genotypes(self.palette).zip(self.counts.iter().map(|count| u32::from_le_bytes(*count)))
    }

    /// Returns the listed samples, each with its code.
    #[inline]
    pub fn list(&self) -> impl ExactSizeIterator<Item = (usize, usize)> + use<'a> {
        self.entries().iter().map(entry)
    }

    #[inline]
    fn entries(&self) -> &'a [[u8; 8]] {
        if self.form == CallsForm::List { self.codes.as_chunks().0 } else { &[] }
    }

    /// Returns the planes.
    #[inline]
    pub fn planes(&self) -> impl ExactSizeIterator<Item = &'a [[u8; 8]]> + use<'a> {
        let words = if self.form == CallsForm::Planes { self.codes.as_chunks().0 } else { &[] };
        words.chunks_exact(self.samples.div_ceil(64).max(1))
    }

    /// Returns the code of one sample.
    #[inline]
    pub fn code(&self, sample: usize) -> usize {
        let entries = self.entries();
        if self.form == CallsForm::List {
            let found = entries.binary_search_by_key(&sample, |found| entry(found).0).ok();
            return found.and_then(|index| entries.get(index)).map_or(0, |found| entry(found).1);
        }
        let bit = |plane: &[[u8; 8]]| {
            plane.as_flattened().get(sample / 8).map_or(0, |byte| byte >> (sample % 8) & 1)
        };
        self.planes().zip(0..32).map(|(plane, shift)| usize::from(bit(plane)) << shift).sum()
    }

    /// Calls `take` with each sample of a range whose code is not 0, and that code.
    #[inline]
    pub fn each_in(&self, samples: std::ops::Range<usize>, mut take: impl FnMut(usize, usize)) {
        let entries = self.entries();
        let before = if samples.start == 0 {
            0
        } else {
            entries.partition_point(|found| entry(found).0 < samples.start)
        };
        let listed = entries.iter().skip(before).map(entry).take_while(|(sample, _)| *sample < samples.end);
        listed.for_each(|(sample, code)| take(sample, code));
        self.each_in_planes(samples, take);
    }

    /// Calls `take` with each sample whose code is not 0, and that code.
    #[inline]
    pub fn each(&self, mut take: impl FnMut(usize, usize)) {
        self.list().for_each(|(sample, code)| take(sample, code));
        self.each_in_planes(0..self.samples, take);
    }

    #[inline]
    fn each_in_planes(&self, samples: std::ops::Range<usize>, mut take: impl FnMut(usize, usize)) {
        if self.form != CallsForm::Planes {
            return;
        }
        let words = samples.start / 64..samples.end.div_ceil(64);
        let within = |index: usize| {
            (u64::MAX << samples.start.saturating_sub(64 * index))
                & (u64::MAX >> (64 * index + 64).saturating_sub(samples.end))
        };
        let mut planes = self.planes();
        // Most variants have at most four genotypes, whose codes need no search.
        let (Some(low), high, None) = (planes.next(), planes.next().unwrap_or_default(), planes.next())
        else {
            return self.each_word(words, |index, code, word| {
                each_bit(index, word & within(index), |sample| take(sample, code))
            });
        };
        for index in words.start..words.end.min(low.len()) {
            let word = |plane: &[[u8; 8]]| plane.get(index).map_or(0, |bits| u64::from_le_bytes(*bits));
            let (low, high) = (word(low), word(high));
            each_bit(index, (low | high) & within(index), |sample| {
                take(sample, (low >> (sample % 64) & 1 | (high >> (sample % 64) & 1) << 1) as usize)
            });
        }
    }

    /// Calls `take` with the index of a word of the planes, a code but 0, and the samples in that word that have it.
    #[inline]
    fn each_word(&self, words: std::ops::Range<usize>, mut take: impl FnMut(usize, usize, u64)) {
        if self.form != CallsForm::Planes {
            return;
        }
        let mut word = [0_u64; 32];
        for index in words.start..words.end.min(self.samples.div_ceil(64)) {
            let bits =
                self.planes().map(|plane| plane.get(index).map_or(0, |bits| u64::from_le_bytes(*bits)));
            let count = word.iter_mut().zip(bits).map(|(slot, bits)| *slot = bits).count();
            let word = word.get(..count).unwrap_or_default();
            let mut left = word.iter().fold(0, |any, bits| any | bits);
            while left != 0 {
                let (first, mut code, mut alike) = (left.trailing_zeros(), 0, left);
                for (shift, bits) in word.iter().enumerate() {
                    let bit = bits >> first & 1;
                    code |= (bit as usize) << shift;
                    alike &= bits ^ bit.wrapping_sub(1);
                }
                take(index, code, alike);
                left &= !alike;
            }
        }
    }

    /// Replaces `words` by the samples that have a code but 0.
    #[inline]
    pub fn samples_with(&self, code: usize, words: &mut Vec<u64>) {
        words.clear();
        let mut planes = self.planes().zip(0..32).map(|(plane, shift)| {
            let flip = (code as u64 >> shift & 1).wrapping_sub(1);
            plane.iter().map(move |bits| u64::from_le_bytes(*bits) ^ flip)
        });
        match (planes.next(), planes.next()) {
            (Some(low), Some(high)) => words.extend(low.zip(high).map(|(low, high)| low & high)),
            (Some(only), None) => words.extend(only),
            (None, _) => words.resize(self.samples.div_ceil(64), 0),
        }
        planes.for_each(|plane| words.iter_mut().zip(plane).for_each(|(word, bits)| *word &= bits));
        self.list().filter(|(_, own)| *own == code).for_each(|(sample, _)| set_bit(words, sample));
    }

    /// Appends the counts alone.
    pub fn put_counts(&self, out: &mut Vec<u8>) {
        Self::put_head(self.samples, CallsForm::Counts, (self.palette, self.counts.len()), out);
        out.extend_from_slice(self.counts.as_flattened());
    }

    /// Appends the calls of the samples of a roster. The others keep their positions, get code 0, and are not counted.
    pub fn put_among(&self, roster: &Roster, has_codes: bool, out: &mut Vec<u8>) {
        let (form, kept) = (if has_codes { self.form } else { CallsForm::Counts }, roster.present());
        Self::put_head(self.samples, form, (self.palette, self.counts.len()), out);
        let (start, mut others) = (out.len(), 0);
        out.resize(start + 4 * self.counts.len(), 0);
        let mut add = |out: &mut [u8], code: usize, more: u32| {
            if let Some(count) = out.get_mut(start + 4 * code..).and_then(<[u8]>::first_chunk_mut) {
                *count = u32::from_le_bytes(*count).wrapping_add(more).to_le_bytes();
                others += more as usize;
            }
        };
        if self.counts.len() <= 4 && self.entries().len() < 1 << 21 {
            // Three counters in one register do not wait for one another, as they would in memory.
            let counts =
                self.list().map(|(sample, code)| u64::from(has_bit(kept, sample)) << ((21 * code + 43) % 64));
            let counts = counts.fold(0, u64::wrapping_add);
            (1..4).for_each(|code| add(out, code, (counts >> (21 * (code - 1))) as u32 & 0x1f_ffff));
        } else {
            self.list().for_each(|(sample, code)| add(out, code, u32::from(has_bit(kept, sample))));
        }
        let mut planes = self.planes();
        match (planes.len(), planes.next(), planes.next()) {
            (2, Some(low), Some(high)) => {
                (1..).zip(count_codes(low, high, kept)).for_each(|(code, count)| add(out, code, count));
            }
            _ => self.each_word(0..kept.len(), |index, code, word| {
                add(out, code, (word & kept.get(index).unwrap_or(&0)).count_ones());
            }),
        }
        if let Some(count) = out.get_mut(start..).and_then(<[u8]>::first_chunk_mut) {
            *count = (roster.count().saturating_sub(others) as u32).to_le_bytes();
        }
        if has_codes && roster.is_whole() {
            out.extend_from_slice(self.codes);
        } else if has_codes {
            self.entries()
                .iter()
                .filter(|found| has_bit(kept, entry(found).0))
                .for_each(|found| out.extend_from_slice(found));
            for plane in self.planes() {
                out.extend(
                    plane
                        .iter()
                        .zip(kept)
                        .flat_map(|(bits, kept)| (u64::from_le_bytes(*bits) & kept).to_le_bytes()),
                );
            }
        }
    }

    /// Appends the same calls with other genotypes, which `rewrite` appends.
    pub fn put_rewritten(&self, mut rewrite: impl FnMut(&[u8], &mut Vec<u8>), out: &mut Vec<u8>) {
        let (mut palette, mut text) = (Vec::with_capacity(self.palette.len()), Vec::new());
        for old in Self::palette_genotypes(self.palette) {
            text.clear();
            rewrite(old, &mut text);
            put(&mut palette, text.len());
            palette.extend_from_slice(&text);
        }
        Self::put_head(self.samples, self.form, (&palette, self.counts.len()), out);
        out.extend_from_slice(self.counts.as_flattened());
        out.extend_from_slice(self.codes);
    }
}

/// Counts the `kept` samples with the codes 1, 2 and 3 in two planes.
#[multiversion(targets("x86_64+avx2+popcnt"))]
fn count_codes(low: &[[u8; 8]], high: &[[u8; 8]], kept: &[u64]) -> [u32; 3] {
    let (mut lows, mut highs, mut both) = (0, 0, 0);
    for ((low, high), kept) in low.iter().zip(high).zip(kept) {
        let (low, high) = (u64::from_le_bytes(*low) & kept, u64::from_le_bytes(*high) & kept);
        lows += u64::from(low.count_ones());
        highs += u64::from(high.count_ones());
        both += u64::from((low & high).count_ones());
    }
    [lows - both, highs - both, both].map(|count| count as u32)
}

#[inline]
fn entry(bytes: &[u8; 8]) -> (usize, usize) {
    let both = u64::from_le_bytes(*bytes);
    (both as u32 as usize, (both >> 32) as usize)
}

#[cfg(test)]
mod tests;
