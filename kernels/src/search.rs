//! Separators that are a few bytes apart. `memchr` starts anew for each; here one comparison serves all in 64 bytes.

/// Returns the offset of the first such byte, which is expected to be near.
#[inline]
pub fn find(bytes: &[u8], needle: u8) -> Option<usize> {
    let mut start = 0;
    while start < bytes.len() {
        match matches_from(bytes, start, [needle]) {
            0 => start += 16,
            bits => return Some(start + bits.trailing_zeros() as usize),
        }
    }
    None
}

/// Iterates over the offsets of the bytes that are among the `needles`.
#[inline]
pub fn positions<const N: usize>(bytes: &[u8], needles: [u8; N]) -> impl Iterator<Item = usize> + Clone {
    Positions { bytes, needles, end: 0, bits: 0 }
}

#[derive(Clone)]
struct Positions<'a, const N: usize> {
    bytes: &'a [u8],
    needles: [u8; N],
    /// The end of the 64 bytes that were compared last, and their matches that are left.
    end: usize,
    bits: u64,
}

impl<const N: usize> Iterator for Positions<'_, N> {
    type Item = usize;

    #[inline(always)]
    fn next(&mut self) -> Option<usize> {
        while self.bits == 0 {
            let rest = self.bytes.get(self.end..).filter(|rest| !rest.is_empty())?;
            self.bits = match rest.first_chunk::<64>() {
                Some(whole) => {
                    whole.as_chunks().0.iter().rfold(0, |bits, own| bits << 16 | matches(own, self.needles))
                }
                None => last_matches(self.bytes, self.end, self.needles),
            };
            self.end += 64;
        }
        let position = self.end - 64 + self.bits.trailing_zeros() as usize;
        self.bits &= self.bits - 1;
        Some(position)
    }
}

/// Returns a bit for each of the fewer than 64 bytes from an offset on.
#[inline]
fn last_matches<const N: usize>(bytes: &[u8], start: usize, needles: [u8; N]) -> u64 {
    [0, 16, 32, 48]
        .into_iter()
        .fold(0, |bits, shift| bits | matches_from(bytes, start + shift, needles) << shift)
}

/// Divides bytes at each `separator`, as [`slice::split`] does.
#[inline]
pub fn split(bytes: &[u8], separator: u8) -> impl Iterator<Item = &[u8]> + Clone {
    let (mut ends, mut start) = (positions(bytes, [separator]), 0);
    std::iter::from_fn(
        #[inline(always)]
        move || {
            let end = ends.next().unwrap_or(bytes.len());
            bytes.get(std::mem::replace(&mut start, end + 1)..end)
        },
    )
}

/// Returns a bit for each of up to 16 bytes from an offset on.
#[inline(always)]
fn matches_from<const N: usize>(bytes: &[u8], start: usize, needles: [u8; N]) -> u64 {
    let rest = bytes.get(start..).unwrap_or_default();
    match (rest.first_chunk(), bytes.last_chunk()) {
        (Some(chunk), _) => matches(chunk, needles),
        (None, Some(last)) => matches(last, needles) >> (16 - rest.len()),
        (None, None) => scalar_matches(rest, needles),
    }
}

#[inline]
fn scalar_matches<const N: usize>(bytes: &[u8], needles: [u8; N]) -> u64 {
    let is_needle = |byte: &u8| needles.iter().fold(false, |any, needles| any | (needles == byte));
    bytes.iter().rev().fold(0, |bits, byte| bits << 1 | u64::from(is_needle(byte)))
}

#[cfg(not(target_arch = "x86_64"))]
#[inline(always)]
fn matches<const N: usize>(bytes: &[u8; 16], needles: [u8; N]) -> u64 {
    scalar_matches(bytes, needles)
}

#[cfg(target_arch = "x86_64")]
#[inline(always)]
fn matches<const N: usize>(bytes: &[u8; 16], needles: [u8; N]) -> u64 {
    use std::arch::x86_64::*;
    // SAFETY: every x86-64 has SSE2, and the load reads the 16 bytes of the array.
    unsafe {
        let (bytes, mut equal) = (_mm_loadu_si128(bytes.as_ptr().cast()), _mm_setzero_si128());
        for byte in needles {
            equal = _mm_or_si128(equal, _mm_cmpeq_epi8(bytes, _mm_set1_epi8(byte.cast_signed())));
        }
        _mm_movemask_epi8(equal) as u64
    }
}
