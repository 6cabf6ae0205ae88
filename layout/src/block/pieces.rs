//! Cuts the bytes of a column group into values.
//!
//! redb keeps a value in a run of 4 KiB pages whose number is a power of two, with its key and 12 bytes of
//! framing: 65,500 bytes under a key of 29 take 131,072, and 65,492 take 65,536. A value below a page shares
//! its page with others.

use std::ops::Range;

use bytes::Bytes;

/// The most bytes of a piece.
pub const PIECE_BYTES_MAX: usize = (1 << 16) - FRAMING;

/// The bytes in addition to a value in its page: redb's framing and the key of a block, 12 + 29, and a little to
/// spare.
pub(super) const FRAMING: usize = 44;

/// Cuts bytes into pieces, each one value.
///
/// All but the last few are of [`PIECE_BYTES_MAX`] bytes; the rest is cut where one value would waste more
/// than an eighth of its pages.
pub fn cut(bytes: Bytes) -> Vec<Bytes> {
    ranges(bytes.len()).into_iter().map(|range| bytes.slice(range)).collect()
}

/// Returns the pieces into which [`cut`] cuts `length` bytes: the number and the bytes of each.
///
/// The result is part of the stored form: a reader computes from it which pieces hold a page. A damaged length
/// may request more pieces than a key can number; those are left out, and their bytes are then missing.
pub(crate) fn numbered(length: u64) -> impl Iterator<Item = (u16, Range<usize>)> {
    const LENGTH_MAX: usize = (u16::MAX as usize + 1) * PIECE_BYTES_MAX;
    let length = usize::try_from(length).unwrap_or(usize::MAX).min(LENGTH_MAX);
    (0..=u16::MAX).zip(ranges(length))
}

fn ranges(length: usize) -> Vec<Range<usize>> {
    let mut ranges = Vec::with_capacity(length / PIECE_BYTES_MAX + 4);
    let mut start = 0;
    while start < length {
        let end = start + piece_length(length - start);
        ranges.push(start..end);
        start = end;
    }
    ranges
}

fn piece_length(left: usize) -> usize {
    if left >= PIECE_BYTES_MAX {
        return PIECE_BYTES_MAX;
    }
    let run = (left + FRAMING).next_power_of_two();
    // A value of up to two pages is packed with other values, or wastes less than one page.
    if run <= 8_192 || run - (left + FRAMING) <= run / 8 { left } else { run / 2 - FRAMING }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_cover_the_bytes_and_waste_little() {
        for length in (0..400_000).step_by(97) {
            let ranges = ranges(length);
            assert_eq!(ranges.iter().map(Range::len).sum::<usize>(), length);
            assert!(ranges.windows(2).all(|pair| pair[0].end == pair[1].start));
            assert!(ranges.iter().all(|range| range.len() <= PIECE_BYTES_MAX));
            let stored: usize = ranges
                .iter()
                .map(|range| range.len() + FRAMING)
                .map(|bytes| if bytes <= 4_096 { bytes } else { bytes.next_power_of_two() })
                .sum();
            assert!(stored <= length + length / 8 + 4_300, "{length} bytes take {stored}");
        }
    }
}
