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
    let (mut bits, mut count) = (0_u128, 0);
    for (word, mask) in words.iter().zip(mask) {
        bits |= u128::from(extract(u64::from_le_bytes(*word), *mask)) << (count % 64);
        count += mask.count_ones();
        if count >= 64 {
            out.extend_from_slice(&(bits as u64).to_le_bytes());
            (bits, count) = (bits >> 64, count - 64);
        }
    }
    if count > 0 {
        out.extend_from_slice(&(bits as u64).to_le_bytes());
    }
}
