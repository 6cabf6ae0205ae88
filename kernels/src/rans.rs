//! Decodes 32 rANS states in lockstep, which share one stream of 16-bit words (Giesen, arXiv:1402.3392).

/// The number of states. Each decodes its own run of the symbols.
pub const LANES: usize = 32;
/// Symbols are decoded in multiples of this number.
pub const ROUND: usize = 4 * LANES;
/// A state takes the next word when it has fewer bits than this.
const STATE_BITS: i32 = 15;

/// The frequencies of symbols in their contexts.
#[derive(Clone, Copy, Debug)]
pub struct Model<'a> {
    /// `1 << precision` [entries](entry) for each context.
    entries: &'a [u32],
    precision: u32,
    /// The symbol that counts as preceding each run.
    first: u8,
}

/// Returns the entry for one of the `parts` of a symbol, by its `index` among them.
#[inline]
pub const fn entry(symbol: u8, parts: u32, index: u32) -> u32 {
    parts.wrapping_sub(1) << 20 | index << 8 | symbol as u32
}

impl<'a> Model<'a> {
    /// Takes `1 << precision` entries for each of up to 256 contexts, and the symbol before each run.
    pub fn new(entries: &'a [u32], precision: u32, first: u8) -> Option<Self> {
        (precision <= 12 && (1..=256 << 12).contains(&entries.len())).then_some(Self {
            entries,
            precision,
            first,
        })
    }

    /// Decodes the whole [rounds](ROUND) of `symbols`; returns the number of words used, which are 0 beyond their end.
    ///
    /// The context of a symbol is the wrapping sum of the symbol before it and the byte that it replaces.
    pub fn decode(self, states: &mut [u32; LANES], words: &[[u8; 2]], symbols: &mut [u8]) -> usize {
        #[cfg(target_arch = "x86_64")]
        if is_x86_feature_detected!("avx2") && is_x86_feature_detected!("popcnt") {
            // SAFETY: the processor has the instructions.
            return unsafe { vector::decode(self, states, words, symbols) };
        }
        self.scalar(states, words, symbols)
    }

    pub(crate) fn scalar(self, states: &mut [u32; LANES], words: &[[u8; 2]], symbols: &mut [u8]) -> usize {
        let (length, mut last, mut next) = (symbols.len() / ROUND * 4, [self.first; LANES], 0);
        for index in 0..length {
            for (lane, (state, last)) in states.iter_mut().zip(&mut last).enumerate() {
                let symbol = &mut symbols[lane * length + index];
                let slot = u32::from(last.wrapping_add(*symbol)) << self.precision
                    | *state & ((1 << self.precision) - 1);
                let entry = self.entries[(slot as usize).min(self.entries.len() - 1)];
                let rest = (*state >> self.precision)
                    .wrapping_mul((entry >> 20) + 1)
                    .wrapping_add(entry >> 8 & 0xfff);
                let (is_low, word) =
                    (rest >> STATE_BITS == 0, words.get(next).map_or(0, |word| u16::from_le_bytes(*word)));
                *state = std::hint::select_unpredictable(is_low, rest << 16 | u32::from(word), rest);
                next += usize::from(is_low);
                (*symbol, *last) = (entry as u8, entry as u8);
            }
        }
        next
    }
}

#[cfg(target_arch = "x86_64")]
mod vector {
    use std::{arch::x86_64::*, mem::transmute};

    use super::{LANES, Model, ROUND, STATE_BITS};

    /// For each set of the eight lanes that take a word: the index of each one's word.
    static WORD_INDEXES: [[u32; 8]; 256] = {
        let (mut table, mut index) = ([[0; 8]; 256], 0_usize);
        while index < 8 * 256 {
            table[index / 8][index % 8] = ((index / 8) & ((1 << (index % 8)) - 1)).count_ones();
            index += 1;
        }
        table
    };

    #[inline(always)]
    fn vectors(lanes: [u32; LANES]) -> [__m256i; 4] {
        // SAFETY: any bits are valid in both types.
        unsafe { transmute(lanes) }
    }

    #[inline(always)]
    fn lanes(vectors: [__m256i; 4]) -> [u32; LANES] {
        // SAFETY: any bits are valid in both types.
        unsafe { transmute(vectors) }
    }

    #[target_feature(enable = "avx2,popcnt")]
    pub(super) fn decode(
        model: Model<'_>,
        all: &mut [u32; LANES],
        words: &[[u8; 2]],
        symbols: &mut [u8],
    ) -> usize {
        let (rounds, padded) = (symbols.len() / ROUND, [words, &[[0; 2]; 8]].concat());
        let (fours, each) =
            (symbols.as_chunks_mut::<4>().0, |value: u32| _mm256_set1_epi32(value.cast_signed()));
        let (precision, part) = (each(model.precision), each((1 << model.precision) - 1));
        let slot_max = each(model.entries.len() as u32 - 1);
        let (mut states, mut entries, mut next) = (vectors(*all), [each(model.first.into()); 4], 0);
        for round in 0..rounds {
            // Four bytes of each lane leave at the low end, while its symbols enter at the high end.
            let mut bytes = [0; LANES];
            for (lane, bytes) in bytes.iter_mut().enumerate() {
                *bytes = u32::from_le_bytes(fours[lane * rounds + round]);
            }
            let mut bytes = vectors(bytes);
            for _ in 0..4 {
                let mut slots = [slot_max; 4];
                for group in 0..4 {
                    let context = _mm256_and_si256(_mm256_add_epi32(entries[group], bytes[group]), each(255));
                    let slot = _mm256_or_si256(
                        _mm256_sllv_epi32(context, precision),
                        _mm256_and_si256(states[group], part),
                    );
                    slots[group] = _mm256_min_epu32(slot, slot_max);
                }
                // On many Intel processors, the microcode against Downfall makes a gather twice as slow as single loads.
                // Indexes that pass through memory leave the vector units free.
                let slots = lanes(slots);
                for (entries, slots) in
                    entries.iter_mut().zip(std::hint::black_box(&slots).as_chunks::<8>().0)
                {
                    let [a, b, c, d, e, f, g, h] = slots.map(|slot| {
                        // SAFETY: no slot is beyond the last entry, and `Model::new` allows 1 to 2^20 of them.
                        unsafe { model.entries.get_unchecked(slot as usize) }.cast_signed()
                    });
                    *entries = _mm256_setr_epi32(a, b, c, d, e, f, g, h);
                }
                for group in 0..4 {
                    let (entry, high) = (entries[group], _mm256_srlv_epi32(states[group], precision));
                    bytes[group] =
                        _mm256_or_si256(_mm256_srli_epi32::<8>(bytes[group]), _mm256_slli_epi32::<24>(entry));
                    let index = _mm256_and_si256(_mm256_srli_epi32::<8>(entry), each(0xfff));
                    let rest = _mm256_mullo_epi32(high, _mm256_srli_epi32::<20>(entry));
                    let rest = _mm256_add_epi32(rest, _mm256_add_epi32(high, index));
                    let is_low = _mm256_cmpeq_epi32(_mm256_srli_epi32::<STATE_BITS>(rest), each(0));
                    let takers = _mm256_movemask_ps(_mm256_castsi256_ps(is_low)) as u8;
                    let (own, indexes) =
                        (&padded[next.min(words.len())..][..8], &WORD_INDEXES[usize::from(takers)]);
                    // SAFETY: these have 16 and 32 bytes.
                    let (own, indexes) = unsafe {
                        (_mm_loadu_si128(own.as_ptr().cast()), _mm256_loadu_si256(indexes.as_ptr().cast()))
                    };
                    let own = _mm256_permutevar8x32_epi32(_mm256_cvtepu16_epi32(own), indexes);
                    states[group] =
                        _mm256_blendv_epi8(rest, _mm256_or_si256(_mm256_slli_epi32::<16>(rest), own), is_low);
                    next += takers.count_ones() as usize;
                }
            }
            for (lane, bytes) in lanes(bytes).iter().enumerate() {
                fours[lane * rounds + round] = bytes.to_le_bytes();
            }
        }
        *all = lanes(states);
        next
    }
}
