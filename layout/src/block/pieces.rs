//! Cuts stored bytes into values.
//!
//! redb keeps a value in a run of 4 KiB pages whose number is a power of two, with its key and 12 bytes of
//! framing: 65,500 bytes under a key of 29 take 131,072, and 65,492 take 65,536. A value below a page shares
//! its page with others. A blob file wastes nothing, so the blocks of layout 19 have fewer and longer pieces.

use std::{
    iter::Zip,
    ops::{Range, RangeInclusive},
    vec,
};

use bytes::Bytes;

/// The most bytes of a piece that [`cut`] makes.
pub const PIECE_BYTES_MAX: usize = (1 << 16) - FRAMING;

/// The bytes in addition to a value in its page: redb's framing and the key of a block, 12 + 29, and a little to
/// spare.
pub(super) const FRAMING: usize = 44;

/// The most pieces that keys can number.
const PIECES_MAX: usize = u16::MAX as usize + 1;

/// Pieces in ascending order: the number and the bytes of each.
pub(crate) type Numbered = Zip<RangeInclusive<u16>, vec::IntoIter<Range<usize>>>;

/// The rule by which the column groups of a block are cut into pieces.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PieceRule {
    /// As [`cut`] does.
    #[default]
    ByLength,
    /// Between pages, so that a page is read without a copy. Layout 19 has this rule.
    ByPages,
}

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
pub(crate) fn numbered(length: u64) -> Numbered {
    const LENGTH_MAX: usize = PIECES_MAX * PIECE_BYTES_MAX;
    let length = usize::try_from(length).unwrap_or(usize::MAX).min(LENGTH_MAX);
    (0..=u16::MAX).zip(ranges(length))
}

/// As [`numbered`], for consecutive pages of these lengths and [`PieceRule::ByPages`].
pub(super) fn numbered_by_pages(lengths: impl Iterator<Item = u32>) -> Numbered {
    /// The most bytes of a piece with several pages, of which a query may need only one.
    const SHARED_BYTES_MAX: usize = 64 << 10;
    const OWN_BYTES_MAX: usize = 1 << 20;
    let mut ranges = Vec::<Range<usize>>::new();
    for length in lengths {
        let start = ranges.last().map_or(0, |last| last.end);
        let (end, room) = (start + length as usize, PIECES_MAX - ranges.len());
        match ranges.last_mut() {
            Some(last) if end - last.start <= SHARED_BYTES_MAX => last.end = end,
            _ => {
                let starts = (start..end).step_by(OWN_BYTES_MAX).take(room);
                ranges.extend(starts.map(|start| start..end.min(start + OWN_BYTES_MAX)));
            }
        }
    }
    (0..=u16::MAX).zip(ranges)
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
    fn short_pages_share_a_piece_and_long_ones_have_their_own() {
        let check = |pages: &[u32], expected: &[usize]| {
            let pieces = numbered_by_pages(pages.iter().copied());
            assert_eq!(Vec::from_iter(pieces.map(|(_, bytes)| bytes.len())), expected);
        };
        check(&[0], &[]);
        check(&[0, 65_000, 536, 0, 1], &[65_536, 1]);
        check(&[10, 300_000, 0, 20, 30], &[10, 300_000, 50]);
        check(&[(2 << 20) + 5, 7], &[1 << 20, 1 << 20, 12]);
        assert_eq!(numbered_by_pages([u32::MAX; 20].into_iter()).count(), PIECES_MAX);
    }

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
