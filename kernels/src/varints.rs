//! Numbers of one to four bytes, seven bits in each and the lowest first; a byte's high bit means that another follows.

/// Reads all bytes as numbers; `None` if one has more than four bytes, or lacks its last.
pub fn small_varints(bytes: &[u8]) -> Option<Vec<u32>> {
    #[cfg(target_arch = "x86_64")]
    if is_x86_feature_detected!("avx2") && is_x86_feature_detected!("popcnt") {
        // SAFETY: the processor has the instructions.
        return unsafe { vector::decode(bytes) };
    }
    scalar(bytes)
}

/// No branch depends on the length of a number, which a processor cannot predict.
pub(crate) fn scalar(bytes: &[u8]) -> Option<Vec<u32>> {
    let mut numbers = vec![0; bytes.len()];
    let (mut count, mut value, mut shift, mut longest) = (0, 0_u32, 0_u32, 0);
    for byte in bytes {
        value |= u32::from(byte & 0x7f).wrapping_shl(shift);
        numbers[count] = value;
        let goes_on = (i32::from(byte.cast_signed()) >> 7).cast_unsigned();
        count += usize::from(*byte < 0x80);
        (value, shift) = (value & goes_on, shift.wrapping_add(7) & goes_on);
        longest = longest.max(shift);
    }
    numbers.truncate(count);
    (longest <= 21 && shift == 0).then_some(numbers)
}

#[cfg(target_arch = "x86_64")]
mod vector {
    use std::arch::x86_64::*;

    /// For each set of eight lanes: their indexes.
    static INDEXES: [[u32; 8]; 256] = {
        let (mut table, mut index) = ([[0; 8]; 256], 0_usize);
        while index < 8 * 256 {
            let (lanes, lane) = (index / 8, index % 8);
            table[lanes][(lanes & ((1 << lane) - 1)).count_ones() as usize] = lane as u32;
            index += 1;
        }
        table
    };

    /// Each lane reads the number that would begin at its byte, and those that follow a last byte are kept.
    #[target_feature(enable = "avx2,popcnt")]
    pub(super) fn decode(bytes: &[u8]) -> Option<Vec<u32>> {
        // The scalar code takes the numbers that begin in the last 16 bytes or so.
        let rounds = bytes.len().saturating_sub(8) / 8;
        let (mut numbers, mut count) = (Vec::<u32>::with_capacity(bytes.len()), 0);
        let each = |value: u32| _mm256_set1_epi32(value.cast_signed());
        let order: [u8; 32] = std::array::from_fn(|index| (index / 4 + index % 4) as u8);
        // SAFETY: it has 32 bytes.
        let order = unsafe { _mm256_loadu_si256(order.as_ptr().cast()) };
        let (mut goes_on, mut too_long) = (0, each(0));
        for round in 0..rounds {
            // SAFETY: the slice has 16 bytes.
            let own = unsafe { _mm_loadu_si128(bytes[8 * round..][..16].as_ptr().cast()) };
            let words = _mm256_shuffle_epi8(_mm256_broadcastsi128_si256(own), order);
            let lasts = _mm256_andnot_si256(words, each(0x8080_8080));
            too_long = _mm256_or_si256(too_long, _mm256_cmpeq_epi32(lasts, each(0)));
            let up_to_last = _mm256_xor_si256(lasts, _mm256_sub_epi32(lasts, each(1)));
            let sevens = _mm256_and_si256(_mm256_and_si256(words, each(0x7f7f_7f7f)), up_to_last);
            let values =
                _mm256_madd_epi16(_mm256_maddubs_epi16(each(0x8001_8001), sevens), each(0x4000_0001));
            let high_bits = _mm_movemask_epi8(own).cast_unsigned();
            let firsts = !(high_bits << 1 | goes_on) as u8;
            goes_on = high_bits >> 7 & 1;
            // SAFETY: the indexes have 32 bytes. `count` is at most `8 * round`, so the vector has room for eight more.
            unsafe {
                let indexes = _mm256_loadu_si256(INDEXES[usize::from(firsts)].as_ptr().cast());
                let packed = _mm256_permutevar8x32_epi32(values, indexes);
                _mm256_storeu_si256(numbers.as_mut_ptr().add(count).cast(), packed);
            }
            count += firsts.count_ones() as usize;
        }
        // SAFETY: these have been written.
        unsafe { numbers.set_len(count) };
        let rest = &bytes[8 * rounds..];
        let read = if goes_on == 0 { 0 } else { rest.iter().position(|byte| *byte < 0x80)? + 1 };
        numbers.extend(super::scalar(&rest[read..])?);
        (_mm256_movemask_epi8(too_long) == 0).then_some(numbers)
    }
}
