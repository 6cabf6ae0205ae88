//! Numbers of which most are one of a few, as flags are: a code of a few bits for each row, and the other rows apart.
//!
//! This takes about the bytes of `pco`, and a fraction of its time.

use super::{Order, PALETTE, Whole};
use crate::{
    LayoutError,
    cursor::{Cursor, put_signed, put_varint},
};

/// The values by which a palette is chosen; fewer have none.
const SAMPLED: usize = 256;
/// About the bits of a row that is stored apart, with its gap.
const OTHER_BITS: usize = 10;

/// Returns the bits of a code and the palette, unless more than a quarter of the values would be stored apart.
fn choose(values: &[i64]) -> Option<(usize, Vec<i64>)> {
    // An odd step meets both mates of neighbouring pairs.
    let mut sample: Vec<i64> =
        values.iter().step_by((values.len() / SAMPLED).checked_sub(1)? | 1).copied().collect();
    sample.sort_unstable();
    let mut counts: Vec<(usize, i64)> =
        sample.chunk_by(i64::eq).filter_map(|run| Some((run.len(), *run.first()?))).collect();
    counts.sort_unstable_by(|left, right| right.cmp(left));
    let others = |bits: usize| counts.iter().skip(1 << bits).map(|(count, _)| count).sum::<usize>();
    let bits = [0, 1, 2].into_iter().min_by_key(|bits| bits * sample.len() + OTHER_BITS * others(*bits))?;
    let palette = counts.iter().map(|(_, value)| *value).cycle().take(1 << bits);
    (others(bits) <= sample.len() / 4).then(|| (bits, palette.collect()))
}

/// Appends values, with a palette if they suit one.
pub(crate) fn encode(values: &[i64], out: &mut Vec<u8>) {
    let is_constant = values.array_windows().all(|[left, right]| left == right);
    let Some((bits, palette)) = (!is_constant).then_some(values).and_then(choose) else {
        return super::encode(values, Order::None, out);
    };
    out.extend([PALETTE, bits as u8]);
    palette.iter().for_each(|value| put_signed(out, *value));
    let (mut codes, mut gaps, mut others, mut next) = (vec![0; values.len()], Vec::new(), Vec::new(), 0);
    for (code, known) in (0_u8..).zip(&palette).skip(1) {
        codes.iter_mut().zip(values).for_each(|(own, value)| *own = if value == known { code } else { *own });
    }
    for (row, (value, code)) in (0..).zip(values.iter().zip(&codes)) {
        if palette.get(usize::from(*code)) != Some(value) {
            gaps.push(row - std::mem::replace(&mut next, row + 1));
            others.push(*value);
        }
    }
    if let Some(per_byte) = 8_usize.checked_div(bits) {
        out.extend(
            codes.chunks(per_byte).map(|codes| codes.iter().rfold(0, |byte, code| byte << bits | code)),
        );
    }
    put_varint(out, others.len() as u64);
    super::encode(&gaps, Order::None, out);
    super::encode(&others, Order::None, out);
}

/// Reads `count` values after their mode.
pub(super) fn decode<T: Whole>(cursor: &mut Cursor<'_>, count: usize) -> Result<Vec<T>, LayoutError> {
    let bits: usize = cursor.number(2)?;
    let mut palette = [T::cast(0); 4];
    for known in palette.iter_mut().take(1 << bits) {
        let value = cursor.signed()?;
        if !(T::RANGE.0..=T::RANGE.1).contains(&value) {
            return Err(cursor.corrupt("a number is out of range"));
        }
        *known = T::cast(value);
    }
    let codes = cursor.take((count * bits).div_ceil(8))?;
    let mut values = match bits {
        0 => vec![palette[0]; count],
        1 => expand::<T, 8>(codes, palette),
        _ => expand::<T, 4>(codes, palette),
    };
    values.truncate(count);
    let others = cursor.number(count)?;
    let (gaps, mut next) = (super::decode_plain::<u32>(cursor, others)?, 0);
    for (gap, other) in gaps.into_iter().zip(super::decode_plain(cursor, others)?) {
        next += gap as usize + 1;
        *values.get_mut(next - 1).ok_or_else(|| cursor.corrupt("a row is beyond the last"))? = other;
    }
    Ok(values)
}

/// Returns the `N` values of each byte.
#[expect(clippy::indexing_slicing, reason = "a byte indexes a table of 256, and a code has at most two bits")]
fn expand<T: Copy, const N: usize>(codes: &[u8], palette: [T; 4]) -> Vec<T> {
    let bits = 8 / N;
    let table: [[T; N]; 256] = std::array::from_fn(|byte| {
        std::array::from_fn(|index| palette[(byte >> (index * bits)) % (1 << bits)])
    });
    Vec::from_iter(codes.iter().map(|byte| table[usize::from(*byte)])).into_flattened()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn encoded(values: &[i64]) -> Vec<u8> {
        let mut bytes = Vec::new();
        encode(values, &mut bytes);
        let mut cursor = Cursor::new("test", &bytes);
        assert_eq!(super::super::decode::<i64>(&mut cursor, values.len()).unwrap(), values);
        cursor.finish().unwrap();
        bytes
    }

    #[test]
    fn the_bits_follow_the_number_of_common_values() {
        let values = |common: i64| {
            Vec::from_iter((0..1001).map(|row| if row % 50 == 0 { -row } else { row / 7 % common }))
        };
        assert_eq!(
            [1, 2, 4].map(|common| encoded(&values(common))[..2].to_vec()),
            [[PALETTE, 0], [PALETTE, 1], [PALETTE, 2]]
        );
        assert_ne!(encoded(&values(9))[0], PALETTE);
        assert!(super::super::decode::<u8>(&mut Cursor::new("test", &encoded(&values(2))), 1001).is_err());
    }

    proptest! {
        #[test]
        fn values_come_back_and_damage_is_safe(
            values in (1..5_i64).prop_flat_map(|common| prop::collection::vec(prop_oneof![9 => 0..common, 1 => any::<i64>()], 0..900)),
            (index, byte) in any::<(usize, u8)>(),
        ) {
            let mut bytes = encoded(&values);
            let length = bytes.len();
            bytes[index % length] = byte;
            let _ = super::super::decode::<i64>(&mut Cursor::new("test", &bytes), values.len());
        }
    }
}
