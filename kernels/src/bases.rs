//! Bases as the text of SAM, as the 4-bit codes of BAM, the first of two in the high half of a byte, and in two bits.

use std::ops::Range;

const BASE_CHARS: [u8; 16] = *b"=ACMGRSVTWYHKDBN";

/// The code of each base, by its five lowest bits.
const CODES: [[u8; 16]; 2] = {
    let (mut codes, mut code) = ([[15; 16]; 2], 0);
    while code < 16 {
        codes[(BASE_CHARS[code] >> 4 & 1) as usize][(BASE_CHARS[code] & 15) as usize] = code as u8;
        code += 1;
    }
    codes
};

/// The characters of each byte of four bases.
const FOUR_BASE_CHARS: [[u8; 4]; 256] = {
    let (mut table, mut index) = ([[0; 4]; 256], 0);
    while index < 1024 {
        table[index / 4][index % 4] = b"ACGT"[(index / 4) >> (2 * (index % 4)) & 3];
        index += 1;
    }
    table
};

/// Appends two characters for each byte of codes.
#[inline]
pub fn unpack_bases(codes: &[u8], out: &mut Vec<u8>) {
    #[cfg(target_arch = "x86_64")]
    if codes.len() >= 16 && is_x86_feature_detected!("sse4.1") {
        // SAFETY: the processor has the instructions.
        return unsafe { vector::unpack(codes, out) };
    }
    scalar_unpack(codes, out);
}

/// Appends the codes of bases, which are among `=ACMGRSVTWYHKDBN`. An unused last half is 0.
#[inline]
pub fn pack_bases(chars: &[u8], out: &mut Vec<u8>) {
    #[cfg(target_arch = "x86_64")]
    if chars.len() >= 16 && is_x86_feature_detected!("sse4.1") {
        let (pairs, last) = chars.split_at(chars.len() & !1);
        // SAFETY: the processor has the instructions.
        unsafe { vector::pack(pairs, out) };
        return scalar_pack(last, out);
    }
    scalar_pack(chars, out);
}

/// Appends `ACGT` for a range of bases of two bits, the first in the lowest of a byte; nothing if there is no such range.
#[inline]
pub fn unpack_two_bits(packed: &[u8], range: Range<usize>, out: &mut Vec<u8>) {
    #[cfg(target_arch = "x86_64")]
    if is_x86_feature_detected!("avx2") {
        // SAFETY: the processor has the instructions.
        return unsafe { vector::unpack_two_bits(packed, range, out) };
    }
    scalar_unpack_two_bits(packed, range, out);
}

/// Counts the bases `C` and `G`, in either case.
#[inline]
pub fn count_gc(chars: &[u8]) -> usize {
    #[cfg(target_arch = "x86_64")]
    if chars.len() >= 16 && is_x86_feature_detected!("popcnt") {
        // SAFETY: the processor has the instructions.
        return unsafe { vector::count_gc(chars) };
    }
    // Sums of bytes make the loop a vector loop.
    let in_chunk = |chars: &[u8]| chars.iter().map(|base| u8::from(base & AS_C == b'C')).sum::<u8>();
    chars.chunks(255).map(|chars| usize::from(in_chunk(chars))).sum()
}

/// The bits in which `c`, `G` and `g` equal `C`.
const AS_C: u8 = 0xdb;

pub(crate) fn scalar_unpack_two_bits(packed: &[u8], range: Range<usize>, out: &mut Vec<u8>) {
    by_words(packed, range, out, |word| word.to_le_bytes().map(|byte| FOUR_BASE_CHARS[usize::from(byte)]));
}

/// Appends the `chars` of each 32 bases.
#[inline(always)]
fn by_words(packed: &[u8], range: Range<usize>, out: &mut Vec<u8>, chars: impl Fn(u64) -> [[u8; 4]; 8]) {
    if range.end.div_ceil(4) > packed.len() {
        return;
    }
    let end = out.len() + range.len();
    for first in range.step_by(32) {
        let rest = &packed[first / 4..];
        let bits = match rest.first_chunk() {
            Some(bytes) => u128::from_le_bytes(*bytes),
            None => rest.iter().rev().fold(0, |bits, byte| bits << 8 | u128::from(*byte)),
        };
        out.extend_from_slice(chars((bits >> (2 * (first % 4))) as u64).as_flattened());
    }
    out.truncate(end);
}

pub(crate) fn scalar_unpack(codes: &[u8], out: &mut Vec<u8>) {
    out.extend(
        codes.iter().flat_map(|pair| [pair >> 4, pair & 15].map(|code| BASE_CHARS[usize::from(code)])),
    );
}

#[inline]
pub(crate) fn scalar_pack(chars: &[u8], out: &mut Vec<u8>) {
    let code = |base: &u8| CODES.as_flattened()[usize::from(base & 31)];
    out.extend(chars.chunks(2).map(|pair| code(&pair[0]) << 4 | pair.get(1).map_or(0, code)));
}

/// Those that take all of a slice need at least 16 bytes; the last step overlaps the one before it.
#[cfg(target_arch = "x86_64")]
mod vector {
    use std::arch::x86_64::*;

    use super::{AS_C, BASE_CHARS, CODES, Range, by_words};

    #[inline]
    fn load(bytes: &[u8]) -> __m128i {
        // SAFETY: the slice has 16 bytes.
        unsafe { _mm_loadu_si128(bytes[..16].as_ptr().cast()) }
    }

    #[target_feature(enable = "sse4.1")]
    pub(super) fn unpack(codes: &[u8], out: &mut Vec<u8>) {
        let before = out.len();
        let chars = |codes| _mm_shuffle_epi8(load(&BASE_CHARS), _mm_and_si128(codes, _mm_set1_epi8(15)));
        for step in 0..codes.len().div_ceil(16) {
            let start = (16 * step).min(codes.len() - 16);
            let pairs = load(&codes[start..]);
            let (first, second) = (chars(_mm_srli_epi16::<4>(pairs)), chars(pairs));
            let both = [_mm_unpacklo_epi8(first, second), _mm_unpackhi_epi8(first, second)];
            out.truncate(before + 2 * start);
            // SAFETY: any bits are valid bytes.
            out.extend_from_slice(&unsafe { std::mem::transmute::<[__m128i; 2], [u8; 32]>(both) });
        }
    }

    #[target_feature(enable = "avx2")]
    pub(super) fn unpack_two_bits(packed: &[u8], range: Range<usize>, out: &mut Vec<u8>) {
        // Each base is masked in a copy of its byte, and so is its code times 1 or 4 in one half of that.
        let table = _mm256_broadcastsi128_si256(load(b"ACGTC...G...T..."));
        let bytes = _mm256_mullo_epi32(_mm256_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7), _mm256_set1_epi8(1));
        by_words(packed, range, out, |word| {
            let copies = _mm256_shuffle_epi8(_mm256_set1_epi64x(word.cast_signed()), bytes);
            let own = _mm256_and_si256(copies, _mm256_set1_epi32(0xc030_0c03_u32.cast_signed()));
            let codes =
                _mm256_and_si256(_mm256_or_si256(own, _mm256_srli_epi16::<4>(own)), _mm256_set1_epi8(15));
            // SAFETY: any bits are valid bytes.
            unsafe { std::mem::transmute::<__m256i, [[u8; 4]; 8]>(_mm256_shuffle_epi8(table, codes)) }
        });
    }

    #[target_feature(enable = "sse2,popcnt")]
    pub(super) fn count_gc(chars: &[u8]) -> usize {
        let marks = |chars: &[u8]| {
            let own = _mm_and_si128(load(chars), _mm_set1_epi8(AS_C.cast_signed()));
            _mm_movemask_epi8(_mm_cmpeq_epi8(own, _mm_set1_epi8(b'C'.cast_signed())))
        };
        let (whole, rest) = chars.as_chunks::<16>();
        let last = marks(&chars[chars.len() - 16..]) >> (16 - rest.len());
        whole.iter().fold(last.count_ones() as usize, |sum, own| sum + marks(own).count_ones() as usize)
    }

    #[target_feature(enable = "sse4.1")]
    pub(super) fn pack(chars: &[u8], out: &mut Vec<u8>) {
        let before = out.len();
        for step in 0..chars.len().div_ceil(16) {
            let start = (16 * step).min(chars.len() - 16);
            let own = load(&chars[start..]);
            let look_up = |table| _mm_shuffle_epi8(load(table), _mm_and_si128(own, _mm_set1_epi8(15)));
            let codes = _mm_blendv_epi8(look_up(&CODES[0]), look_up(&CODES[1]), _mm_slli_epi16::<3>(own));
            let pairs = _mm_maddubs_epi16(codes, _mm_set1_epi16(0x0110));
            out.truncate(before + start / 2);
            out.extend_from_slice(&_mm_cvtsi128_si64(_mm_packus_epi16(pairs, pairs)).to_le_bytes());
        }
    }
}
