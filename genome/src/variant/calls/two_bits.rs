//! Packs genotypes that come with two bits for each sample, without a step for each sample.

use multiversion::multiversion;

use super::{CallsBuilder, CallsForm, builder::is_listed, each_bit};

impl CallsBuilder {
    /// Appends what [`CallsBuilder::finish`] would for so many samples. Each has the index of its genotype in two bits of
    /// `codes`, from the lowest bits on.
    #[doc(hidden)]
    pub fn finish_two_bits(
        &mut self,
        genotypes: [&[u8]; 4],
        codes: &[u8],
        samples: usize,
        out: &mut Vec<u8>,
    ) {
        let numbers = genotypes.map(|text| self.dictionary.number(text));
        let [low, high] = split_bits(codes, samples);
        let counts = count_codes(&low, &high, samples);
        self.found.clear();
        self.found.extend(numbers.into_iter().zip(counts).filter(|(_, count)| *count > 0));
        self.sort_found();
        let (usual, most) = self.found.first().copied().unwrap_or_default();
        if is_listed(samples - most as usize, samples) {
            self.begin(usual);
            let words = select(&low, &high, numbers.map(|number| number != usual), samples);
            for (index, word) in words.into_iter().enumerate() {
                each_bit(index, word, |sample| {
                    let code = codes.get(sample / 4).map_or(0, |byte| byte >> (sample % 4 * 2) & 3);
                    numbers.get(usize::from(code)).into_iter().for_each(|own| self.set_number(sample, *own));
                });
            }
            return self.finish(samples, out);
        }
        self.spread_over_planes();
        self.put_counts(samples, CallsForm::Planes, out);
        let new_codes =
            numbers.map(|number| self.found.iter().position(|(own, _)| *own == number).unwrap_or(0));
        for shift in 0..self.found.len().trailing_zeros() {
            let plane = select(&low, &high, new_codes.map(|code| code >> shift & 1 == 1), samples);
            out.extend(plane.into_iter().flat_map(u64::to_le_bytes));
        }
    }
}

/// Clears the bits after the last sample.
fn trim(words: &mut [u64], samples: usize) {
    words.last_mut().into_iter().for_each(|last| *last &= u64::MAX >> (samples.wrapping_neg() % 64));
}

/// Returns the low and the high bits of all codes.
#[multiversion(targets("x86_64+avx2"))]
fn split_bits(codes: &[u8], samples: usize) -> [Vec<u64>; 2] {
    #[inline(always)]
    fn even_bits(word: u64) -> u32 {
        let word = word & 0x5555_5555_5555_5555;
        let word = (word | word >> 1) & 0x3333_3333_3333_3333;
        let word = (word | word >> 2) & 0x0f0f_0f0f_0f0f_0f0f;
        let word = (word | word >> 4) & 0x00ff_00ff_00ff_00ff;
        let word = (word | word >> 8) & 0x0000_ffff_0000_ffff;
        (word | word >> 16) as u32
    }
    let mut padded = codes.to_vec();
    padded.resize(samples.div_ceil(64) * 16, 0);
    let mut planes = [Vec::new(), Vec::new()];
    let mut halves = vec![0_u32; padded.len() / 8];
    for (shift, plane) in planes.iter_mut().enumerate() {
        for (half, word) in halves.iter_mut().zip(padded.as_chunks().0) {
            *half = even_bits(u64::from_le_bytes(*word) >> shift);
        }
        plane.extend(halves.as_chunks().0.iter().map(|[low, high]| u64::from(*low) | u64::from(*high) << 32));
        trim(plane, samples);
    }
    planes
}

#[multiversion(targets("x86_64+avx2+popcnt"))]
fn count_codes(low: &[u64], high: &[u64], samples: usize) -> [u32; 4] {
    let (mut lows, mut highs, mut both) = (0, 0, 0);
    for (low, high) in low.iter().zip(high) {
        lows += u64::from(low.count_ones());
        highs += u64::from(high.count_ones());
        both += u64::from((low & high).count_ones());
    }
    [samples as u64 + both - lows - highs, lows - both, highs - both, both].map(|count| count as u32)
}

/// Returns the samples whose code is chosen.
#[multiversion(targets("x86_64+avx2"))]
fn select(low: &[u64], high: &[u64], is_chosen: [bool; 4], samples: usize) -> Vec<u64> {
    let [none, lows, highs, both] = is_chosen.map(|is_chosen| u64::from(is_chosen).wrapping_neg());
    let mut words = vec![0; low.len()];
    for ((word, low), high) in words.iter_mut().zip(low).zip(high) {
        *word = !high & (!low & none | low & lows) | high & (!low & highs | low & both);
    }
    trim(&mut words, samples);
    words
}
