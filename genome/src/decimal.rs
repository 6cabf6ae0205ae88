//! Integers as decimal digits, for the loops that write text.

/// The digits of each number below 1,000, and last their count.
#[expect(clippy::indexing_slicing, reason = "the compiler runs it")]
static SHORT: [[u8; 4]; 1000] = {
    let (mut table, mut value) = ([[0; 4]; 1000], 0);
    while value < table.len() {
        let (digits, count) = decimal_word(value as u64);
        table[value] = (digits as u32 | (count as u32) << 24).to_le_bytes();
        value += 1;
    }
    table
};

/// Appends a number in decimal digits.
#[inline(always)]
pub fn put_decimal(value: u64, out: &mut Vec<u8>) {
    if let Some(short @ [.., count]) = SHORT.get(value as usize) {
        let end = out.len() + usize::from(*count);
        out.extend_from_slice(short);
        return out.truncate(end);
    }
    if value >= 100_000_000 {
        return put_long(value, out);
    }
    let (digits, count) = decimal_word(value);
    out.extend_from_slice(&digits.to_le_bytes());
    out.truncate(out.len() - (8 - count));
}

/// Returns the digits of a number below 10^8, the first in the lowest byte and zeros after the last, and their count.
#[inline]
pub const fn decimal_word(value: u64) -> (u64, usize) {
    // Eight digits are halved three times within one word. The products divide each part by 100 and by 10. No branch
    // depends on the number of digits, which is random in names.
    let fours = (value / 10_000) | ((value % 10_000) << 32);
    let hundreds = ((fours * 10_486) >> 20) & 0x0000_007f_0000_007f;
    let twos = hundreds | ((fours - hundreds * 100) << 16);
    let tens = ((twos * 103) >> 10) & 0x000f_000f_000f_000f;
    let digits = tens | ((twos - tens * 10) << 8);
    let zeros = (digits | 1 << 56).trailing_zeros() as usize / 8;
    ((digits | u64::from_le_bytes([b'0'; 8])) >> (8 * zeros), 8 - zeros)
}

fn put_long(value: u64, out: &mut Vec<u8>) {
    out.extend_from_slice(itoa::Buffer::new().format(value).as_bytes());
}

/// Appends a number in decimal digits, after a minus sign if it is negative.
#[inline(always)]
pub fn put_integer(value: i64, out: &mut Vec<u8>) {
    if value < 0 {
        out.push(b'-');
    }
    put_decimal(value.unsigned_abs(), out);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_half_of_a_number_has_its_digits() {
        let halves = (0..10_000).flat_map(|half| [half, half * 10_000, half * 10_001, half * 10_000 + 9_999]);
        for value in halves.chain([100_000_000, u64::MAX]) {
            let mut text = b"x".to_vec();
            put_decimal(value, &mut text);
            assert_eq!(text, format!("x{value}").as_bytes());
        }
    }

    #[test]
    fn a_negative_number_has_its_sign() {
        for value in [0, 7, -1, -100_000_000, i64::MIN, i64::MAX] {
            let mut text = Vec::new();
            put_integer(value, &mut text);
            assert_eq!(text, value.to_string().as_bytes());
        }
    }
}
