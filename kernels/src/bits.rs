//! Some bits of a bit plane, moved together.

/// Appends the bits of `words` that are set in `mask`, as little-endian words; the last is filled up with zeros.
pub fn extract_bits(words: &[[u8; 8]], mask: &[u64], out: &mut Vec<u8>) {
    #[cfg(target_arch = "x86_64")]
    if is_x86_feature_detected!("bmi2") && is_x86_feature_detected!("popcnt") {
        // SAFETY: the processor has the instructions.
        return unsafe { with_pext(words, mask, out) };
    }
    scalar(words, mask, out);
}

#[cfg(target_arch = "x86_64")]
#[target_feature(enable = "bmi2,popcnt")]
fn with_pext(words: &[[u8; 8]], mask: &[u64], out: &mut Vec<u8>) {
    join(words, mask, out, |word, mask| std::arch::x86_64::_pext_u64(word, mask));
}

pub(crate) fn scalar(words: &[[u8; 8]], mask: &[u64], out: &mut Vec<u8>) {
    join(words, mask, out, |word, mask| {
        let (mut left, mut bits) = (word & mask, 0);
        while left != 0 {
            bits |= 1 << (mask & (left - 1) & !left).count_ones();
            left &= left - 1;
        }
        bits
    });
}

#[inline(always)]
fn join(words: &[[u8; 8]], mask: &[u64], out: &mut Vec<u8>, extract: impl Fn(u64, u64) -> u64) {
    let (start, mask) = (out.len(), &mask[..mask.len().min(words.len())]);
    let all: usize = mask.iter().map(|mask| mask.count_ones() as usize).sum();
    out.resize(start + all / 64 * 8 + 16, 0);
    let joined = out[start..].as_chunks_mut::<8>().0;
    // No branch depends on whether a word is full, which a processor cannot predict. The open word stays in a register.
    let (mut open, mut end) = (0_u64, 0);
    for (word, mask) in words.iter().zip(mask) {
        let (bits, shift) = (extract(u64::from_le_bytes(*word), *mask), end % 64);
        let (low, high) = (open | bits << shift, bits >> 1 >> (63 - shift));
        joined[end / 64] = low.to_le_bytes();
        let length = mask.count_ones() as usize;
        (open, end) = (std::hint::select_unpredictable(shift + length < 64, low, high), end + length);
    }
    joined[end / 64] = open.to_le_bytes();
    out.truncate(start + all.div_ceil(64) * 8);
}
