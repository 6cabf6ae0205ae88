//! Copies of short strings, for which a call of `memcpy` costs more than the copy.

use std::ops::Range;

/// Appends bytes.
#[inline(always)]
pub fn append(bytes: &[u8], out: &mut Vec<u8>) {
    match *bytes {
        [] => {}
        [first, ..] if bytes.len() < 4 => {
            let end = out.len() + bytes.len();
            out.extend_from_slice(&[first, bytes[bytes.len() / 2], bytes[bytes.len() - 1]]);
            out.truncate(end);
        }
        _ if bytes.len() <= 8 => append_both_ends::<4>(bytes, out),
        _ if bytes.len() <= 16 => append_both_ends::<8>(bytes, out),
        _ if bytes.len() <= 32 => append_both_ends::<16>(bytes, out),
        _ => out.extend_from_slice(bytes),
    }
}

/// Appends `N` to `2 * N` bytes in two copies that may overlap.
#[inline(always)]
fn append_both_ends<const N: usize>(bytes: &[u8], out: &mut Vec<u8>) {
    let rest = bytes.len() - N;
    let last = out.len() + rest;
    out.extend_from_slice(&bytes[..N]);
    out.truncate(last);
    out.extend_from_slice(&bytes[rest..][..N]);
}

/// Appends a range of bytes, or nothing if they have no such range. No branch depends on the length of a short one.
#[inline(always)]
pub fn append_range(bytes: &[u8], range: Range<usize>, out: &mut Vec<u8>) {
    const SHORT: usize = 32;
    match bytes.get(range.start..).and_then(<[u8]>::first_chunk::<SHORT>) {
        Some(short) if range.len() <= SHORT => {
            let end = out.len() + range.len();
            out.extend_from_slice(short);
            out.truncate(end);
        }
        _ => out.extend_from_slice(bytes.get(range).unwrap_or_default()),
    }
}

/// Reverses bytes, eight at a time.
#[inline]
pub fn reverse(mut bytes: &mut [u8]) {
    while let Some((&first, &last)) = bytes.first_chunk().zip(bytes.last_chunk()) {
        let rest = bytes.len() - 8;
        bytes[..8].copy_from_slice(&u64::from_le_bytes(last).to_be_bytes());
        bytes[rest..].copy_from_slice(&u64::from_le_bytes(first).to_be_bytes());
        bytes = bytes.get_mut(8..rest).unwrap_or_default();
    }
    bytes.reverse();
}
