//! Bases between the letters of SAM and the 4-bit codes of BAM, the first of two in the high half of a byte.

const LETTERS: [u8; 16] = *b"=ACMGRSVTWYHKDBN";

/// The code of each letter, by its five lowest bits.
const CODES: [[u8; 16]; 2] = {
    let (mut codes, mut code) = ([[15; 16]; 2], 0);
    while code < 16 {
        codes[(LETTERS[code] >> 4 & 1) as usize][(LETTERS[code] & 15) as usize] = code as u8;
        code += 1;
    }
    codes
};

/// Appends two letters for each byte of codes.
#[inline]
pub fn unpack_bases(codes: &[u8], out: &mut Vec<u8>) {
    #[cfg(target_arch = "x86_64")]
    if codes.len() >= 16 && is_x86_feature_detected!("sse4.1") {
        // SAFETY: the processor has the instructions.
        return unsafe { vector::unpack(codes, out) };
    }
    scalar_unpack(codes, out);
}

/// Appends the codes of letters, which are among `=ACMGRSVTWYHKDBN`. An unused last half is 0.
#[inline]
pub fn pack_bases(letters: &[u8], out: &mut Vec<u8>) {
    #[cfg(target_arch = "x86_64")]
    if letters.len() >= 16 && is_x86_feature_detected!("sse4.1") {
        let (pairs, last) = letters.split_at(letters.len() & !1);
        // SAFETY: the processor has the instructions.
        unsafe { vector::pack(pairs, out) };
        return scalar_pack(last, out);
    }
    scalar_pack(letters, out);
}

pub(crate) fn scalar_unpack(codes: &[u8], out: &mut Vec<u8>) {
    out.extend(codes.iter().flat_map(|pair| [pair >> 4, pair & 15].map(|code| LETTERS[usize::from(code)])));
}

#[inline]
pub(crate) fn scalar_pack(letters: &[u8], out: &mut Vec<u8>) {
    let code = |letter: &u8| CODES.as_flattened()[usize::from(letter & 31)];
    out.extend(letters.chunks(2).map(|pair| code(&pair[0]) << 4 | pair.get(1).map_or(0, code)));
}

/// These take at least 16 bytes; the last step overlaps the one before it.
#[cfg(target_arch = "x86_64")]
mod vector {
    use std::arch::x86_64::*;

    use super::{CODES, LETTERS};

    #[inline]
    fn load(bytes: &[u8]) -> __m128i {
        // SAFETY: the slice has 16 bytes.
        unsafe { _mm_loadu_si128(bytes[..16].as_ptr().cast()) }
    }

    #[target_feature(enable = "sse4.1")]
    pub(super) fn unpack(codes: &[u8], out: &mut Vec<u8>) {
        let before = out.len();
        let letters = |codes| _mm_shuffle_epi8(load(&LETTERS), _mm_and_si128(codes, _mm_set1_epi8(15)));
        for step in 0..codes.len().div_ceil(16) {
            let start = (16 * step).min(codes.len() - 16);
            let pairs = load(&codes[start..]);
            let (first, second) = (letters(_mm_srli_epi16::<4>(pairs)), letters(pairs));
            let both = [_mm_unpacklo_epi8(first, second), _mm_unpackhi_epi8(first, second)];
            out.truncate(before + 2 * start);
            // SAFETY: any bits are valid bytes.
            out.extend_from_slice(&unsafe { std::mem::transmute::<[__m128i; 2], [u8; 32]>(both) });
        }
    }

    #[target_feature(enable = "sse4.1")]
    pub(super) fn pack(letters: &[u8], out: &mut Vec<u8>) {
        let before = out.len();
        for step in 0..letters.len().div_ceil(16) {
            let start = (16 * step).min(letters.len() - 16);
            let own = load(&letters[start..]);
            let look_up = |table| _mm_shuffle_epi8(load(table), _mm_and_si128(own, _mm_set1_epi8(15)));
            let codes = _mm_blendv_epi8(look_up(&CODES[0]), look_up(&CODES[1]), _mm_slli_epi16::<3>(own));
            let pairs = _mm_maddubs_epi16(codes, _mm_set1_epi16(0x0110));
            out.truncate(before + start / 2);
            out.extend_from_slice(&_mm_cvtsi128_si64(_mm_packus_epi16(pairs, pairs)).to_le_bytes());
        }
    }
}
