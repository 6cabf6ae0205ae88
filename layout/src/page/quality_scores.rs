//! QUAL: the scores of every row, one row after the other, entropy-coded in the context of those before.
//!
//! Sequencers give few distinct scores (NovaSeq four); the scores of a page are numbered, and coded in chunks
//! that a reader of few rows can decode alone.

use std::ops::Range;

use super::rans::wide;
use super::{
    blob,
    rans::{Decoder, Encoder, Frequencies, Shape, groups},
};
use crate::{
    LayoutError,
    cursor::{Cursor, put_bytes, put_varint},
};

const BLOB: u8 = 0;
const RANS: u8 = 1;
const GROUPS: u8 = 2;
const WIDE: u8 = 3;
/// The most distinct scores of binned qualities, for which longer contexts pay more than the cycle.
const BINS_MAX: usize = 8;
/// The scores of a chunk: small chunks cost bytes, large ones cost time where few rows are read.
const CHUNK: usize = 1 << 16;
/// The fewest scores for rANS: below, the frequencies cost more than they save.
const RANS_FROM: usize = 2_048;
/// The fewest scores that are coded in groups, whose frequencies take more bytes.
const GROUPS_FROM: usize = 1 << 16;
/// One score in this many is counted, as the frequencies of a page settle long before all scores are counted.
const SAMPLED: usize = 4;

/// Appends the scores of every row; without `has_groups`, as layouts before 12 do.
pub(crate) fn encode(scores: &[u8], has_groups: bool, out: &mut Vec<u8>) {
    let numbers = number(scores);
    let alphabet: Vec<u8> =
        (0..=u8::MAX).filter(|score| numbers.get(usize::from(*score)).is_some_and(Option::is_some)).collect();
    let numbers = numbers.map(Option::unwrap_or_default);
    let Some(shape) = Shape::new(alphabet.len()).filter(|_| scores.len() >= RANS_FROM && alphabet.len() > 1)
    else {
        out.push(BLOB);
        return blob::encode(scores, 1, out);
    };
    let grouped = has_groups && scores.len() >= GROUPS_FROM;
    match grouped.then(|| groups::Encoder::new(scores, CHUNK, &numbers)).flatten() {
        Some(encoder) => put_chunks(GROUPS, &alphabet, encoder.table(), encoder.chunks(CHUNK), out),
        None => encode_rans(scores, &alphabet, &numbers, shape, out),
    }
}

/// Appends the scores of reads in the order of their cycles; returns false if they are better left to [`encode`].
pub(crate) fn encode_reads(scores: &[u8], offsets: &[u64], flags: &[i64], out: &mut Vec<u8>) -> bool {
    if scores.get(..wide::SCORES_MIN).is_none_or(|first| number(first).iter().flatten().count() <= BINS_MAX) {
        return false;
    }
    let mut scores = scores.to_vec();
    reverse_reads(&mut scores, offsets, flags);
    let Some(code) = wide::encode(&scores, offsets) else { return false };
    out.push(WIDE);
    out.extend(code);
    true
}

/// Reverses the scores of the reads on the reverse strand.
fn reverse_reads(scores: &mut [u8], offsets: &[u64], flags: &[i64]) {
    for (word, flags) in flags.chunks(64).enumerate() {
        // A branch on the strand of each read could not be predicted.
        let reversed = flags.iter().rev().fold(0, |bits, flag| bits << 1 | u64::from(flag & 0x10 != 0));
        genomdb_genome::variant::each_bit(word, reversed, |row| {
            if let Some(&[start, end]) = offsets.get(row..row + 2) {
                genomdb_kernels::reverse(scores.get_mut(start as usize..end as usize).unwrap_or_default());
            }
        });
    }
}

/// Appends scores that are read again at once.
pub(crate) fn encode_fast(scores: &[u8], out: &mut Vec<u8>) {
    out.push(BLOB);
    blob::encode_fast(scores, out);
}

/// Numbers the scores that occur, ascending.
fn number(scores: &[u8]) -> [Option<u8>; 256] {
    let mut seen = [false; 256];
    #[expect(clippy::indexing_slicing, reason = "a byte indexes a table of 256")]
    scores.iter().for_each(|&score| seen[usize::from(score)] = true);
    let mut next = 0_u8;
    seen.map(|seen| {
        let number = next;
        next = next.wrapping_add(u8::from(seen));
        seen.then_some(number)
    })
}

fn encode_rans(scores: &[u8], alphabet: &[u8], numbers: &[u8; 256], shape: Shape, out: &mut Vec<u8>) {
    #[expect(clippy::indexing_slicing, reason = "a byte indexes a table of 256")]
    let symbols: Vec<u8> = scores.iter().map(|&score| numbers[usize::from(score)]).collect();
    let samples = symbols.chunks(CHUNK / SAMPLED).step_by(SAMPLED);
    let frequencies = Frequencies::count(shape, samples);
    let (mut table, mut encoder) = (Vec::new(), Encoder::new(&frequencies));
    frequencies.put(&mut table);
    let chunks = symbols.chunks(CHUNK).map(|chunk| {
        let mut bytes = Vec::new();
        encoder.encode(chunk, &mut bytes);
        bytes
    });
    put_chunks(RANS, alphabet, &table, chunks, out);
}

fn put_chunks(
    mode: u8,
    alphabet: &[u8],
    table: &[u8],
    chunks: impl Iterator<Item = Vec<u8>>,
    out: &mut Vec<u8>,
) {
    out.push(mode);
    put_bytes(out, alphabet);
    blob::encode(table, 1, out);
    let chunks: Vec<Vec<u8>> = chunks.collect();
    chunks.iter().for_each(|chunk| put_varint(out, chunk.len() as u64));
    chunks.iter().for_each(|chunk| out.extend_from_slice(chunk));
}

/// Quality scores read back, those of the selected rows at least.
#[derive(Debug)]
pub(crate) struct QualityScores {
    scores: Vec<u8>,
}

impl QualityScores {
    /// As [`QualityScores::decode`], also for what [`encode_reads`] wrote.
    pub(crate) fn decode_reads(
        cursor: &mut Cursor<'_>,
        offsets: &[u64],
        flags: impl FnOnce() -> Result<Vec<i64>, LayoutError>,
        selected: impl Iterator<Item = Range<usize>>,
    ) -> Result<Self, LayoutError> {
        if cursor.clone().u8()? != WIDE {
            return Self::decode(cursor, offsets.last().map_or(0, |end| *end as usize), selected);
        }
        cursor.u8()?;
        let mut scores = wide::decode(cursor, offsets, selected)?;
        reverse_reads(&mut scores, offsets, &flags()?);
        Ok(Self { scores })
    }

    /// Reads `count` scores: those of the `selected` ranges, which ascend, and the others of their chunks.
    pub(crate) fn decode(
        cursor: &mut Cursor<'_>,
        count: usize,
        selected: impl Iterator<Item = Range<usize>>,
    ) -> Result<Self, LayoutError> {
        match cursor.u8()? {
            BLOB => {
                let scores = blob::decode(cursor, count)?;
                let right = scores.len() == count;
                if right { Ok(Self { scores }) } else { Err(cursor.corrupt("its count of scores differs")) }
            }
            mode @ (RANS | GROUPS) => {
                let (alphabet, table) = (cursor.bytes()?, blob::decode(cursor, 1 << 16)?);
                let mut table = Cursor::new("page", &table);
                let mut scores = if mode == GROUPS {
                    let decoder = groups::Decoder::new(&mut table, alphabet)?;
                    let decode = |bytes: &mut Cursor<'_>, chunk: &mut [u8]| {
                        decoder.decode(bytes, chunk.as_chunks_mut().0)
                    };
                    Self::decode_chunks(cursor, count.next_multiple_of(groups::SCORES), selected, decode)?
                } else {
                    let shape = Shape::new(alphabet.len())
                        .ok_or_else(|| cursor.corrupt("its scores are too many"))?;
                    let decoder = Decoder::new(&Frequencies::read(&mut table, shape)?);
                    Self::decode_chunks(cursor, count, selected, |bytes, chunk| {
                        decoder.decode(bytes, chunk).map(|()| to_scores(chunk, alphabet))
                    })?
                };
                scores.truncate(count);
                table.finish().map(|()| Self { scores })
            }
            _ => Err(cursor.corrupt("its mode of quality scores is unknown")),
        }
    }

    fn decode_chunks(
        cursor: &mut Cursor<'_>,
        count: usize,
        selected: impl Iterator<Item = Range<usize>>,
        decode: impl Fn(&mut Cursor<'_>, &mut [u8]) -> Result<(), LayoutError>,
    ) -> Result<Vec<u8>, LayoutError> {
        let chunk_count = count.div_ceil(CHUNK);
        // A chunk takes a byte for its length at least: the count is bounded by the bytes.
        let mut lengths = Vec::new();
        for _ in 0..chunk_count {
            lengths.push(cursor.number(usize::MAX)?);
        }
        let mut needed = vec![false; chunk_count];
        for range in selected.filter(|range| range.start < range.end) {
            let chunks = range.start / CHUNK..range.end.div_ceil(CHUNK);
            needed.get_mut(chunks).into_iter().for_each(|needed| needed.fill(true));
        }
        let mut scores = vec![0; count];
        for ((chunk, length), needed) in scores.chunks_mut(CHUNK).zip(lengths).zip(needed) {
            let mut bytes = Cursor::new("page", cursor.take(length)?);
            if needed {
                decode(&mut bytes, chunk)?;
                bytes.finish()?;
            }
        }
        Ok(scores)
    }

    /// Returns every score.
    pub(crate) fn into_scores(self) -> Vec<u8> {
        self.scores
    }

    /// Returns the scores from `start` to before `end`.
    pub(crate) fn get(&self, start: usize, end: usize) -> &[u8] {
        self.scores.get(start..end).unwrap_or_default()
    }
}

/// Replaces the numbers of scores with the scores.
fn to_scores(numbers: &mut [u8], alphabet: &[u8]) {
    if let &[first, ref rest @ ..] = alphabet
        && rest.len() < 4
    {
        // Comparisons with a few scores replace the look-up: many are done in one instruction.
        let mut others = [first; 3];
        others.iter_mut().zip(rest).for_each(|(other, score)| *other = *score);
        let [second, third, fourth] = others;
        return numbers.iter_mut().for_each(|number| {
            *number = match *number {
                0 => first,
                1 => second,
                2 => third,
                _ => fourth,
            };
        });
    }
    let mut scores = [0; 256];
    scores.iter_mut().zip(alphabet).for_each(|(slot, score)| *slot = *score);
    #[expect(clippy::indexing_slicing, reason = "a byte indexes a table of 256")]
    numbers.iter_mut().for_each(|number| *number = scores[usize::from(*number)]);
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn check(scores: &[u8], selected: Range<usize>) -> Vec<u8> {
        check_with(scores, false, selected.clone());
        check_with(scores, true, selected)
    }

    fn check_with(scores: &[u8], has_groups: bool, selected: Range<usize>) -> Vec<u8> {
        let mut bytes = Vec::new();
        encode(scores, has_groups, &mut bytes);
        let mut cursor = Cursor::new("test", &bytes);
        let read =
            QualityScores::decode(&mut cursor, scores.len(), std::iter::once(selected.clone())).unwrap();
        cursor.finish().unwrap();
        assert_eq!(read.get(selected.start, selected.end), &scores[selected]);
        bytes
    }

    #[test]
    fn chunks_are_read_alone() {
        let scores: Vec<u8> =
            (0..200_000_u32).map(|index| [37, 37, 25, 37, 11, 2][(index / 7 * 31 % 6) as usize]).collect();
        for selected in [0..200_000, 0..1, 65_535..65_537, 199_999..200_000, 5..5] {
            check(&scores, selected);
        }
        for alphabet in [2_u32, 3, 5, 9, 17, 41, 94, 128, 200] {
            let scores: Vec<u8> = (0..3_000)
                .map(|index: u32| ((index.wrapping_mul(2_654_435_761) >> 7) ^ (index / 9)) % alphabet)
                .map(|score| score as u8)
                .collect();
            check(&scores, 0..3_000);
        }
    }

    /// Returns scores of which one in `rarity` differs from the one before.
    fn binned(count: usize, alphabet: u32, rarity: u32, mut state: u32) -> Vec<u8> {
        let mut score = 0;
        let next = |_| {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            if (state >> 8).is_multiple_of(rarity) {
                score = (state >> 24) % alphabet * 5;
            }
            score as u8
        };
        (0..count).map(next).collect()
    }

    #[test]
    fn binned_scores_are_grouped_at_about_the_same_size() {
        let scores = binned(600_000, 5, 6, 1);
        let [single, grouped] =
            [false, true].map(|has_groups| check_with(&scores, has_groups, 0..scores.len()));
        assert_eq!((single[0], grouped[0]), (RANS, GROUPS));
        assert!(grouped.len() * 100 < single.len() * 103, "{} and {}", grouped.len(), single.len());
        for varied in [binned(GROUPS_FROM, 8, 1, 1), binned(GROUPS_FROM, 9, 6, 1)] {
            assert_eq!(check(&varied, 0..GROUPS_FROM)[0], RANS);
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn groups_come_back_and_damage_is_safe(
            (more, alphabet, rarity, seed) in (0..70_usize, 2..=8_u32, 12..400_u32, any::<u32>()),
            flips in prop::collection::vec((prop_oneof![0..300_usize, 0..100_000_usize], any::<u8>()), 1..4),
        ) {
            let scores = binned(GROUPS_FROM + more, alphabet, rarity, seed);
            let mut bytes = check_with(&scores, true, 0..scores.len());
            prop_assert_eq!(bytes[0], GROUPS);
            let length = bytes.len();
            flips.iter().for_each(|(slot, byte)| bytes[slot % length] = *byte);
            let _ = QualityScores::decode(&mut Cursor::new("test", &bytes), scores.len(), std::iter::once(0..scores.len()));
        }

        #[test]
        fn scores_come_back_and_damage_is_safe(
            alphabet in prop::collection::vec(any::<u8>(), 1..140),
            picks in prop::collection::vec(any::<prop::sample::Index>(), 2_000..2_400),
            flips in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..6),
        ) {
            let scores: Vec<u8> = picks.iter().map(|pick| *pick.get(&alphabet)).collect();
            let mut bytes = check(&scores, 0..scores.len());
            flips.iter().for_each(|(slot, byte)| *slot.get_mut(&mut bytes) = *byte);
            let mut cursor = Cursor::new("test", &bytes);
            let _ = QualityScores::decode(&mut cursor, scores.len(), std::iter::once(0..scores.len()));
        }
    }
}
