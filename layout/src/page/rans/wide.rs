//! Codes the scores of reads in 32 lanes, which vector instructions decode.
//!
//! The context of a score is the score before it and, where that pays, the class of its cycle.

use std::ops::Range;

use genomdb_kernels::rans::{LANES, Model, ROUND, entry};

use super::{STATE_MIN, put_chunk, step};
use crate::{
    LayoutError,
    cursor::{Cursor, put_bytes, put_varint},
    page::blob,
};

/// The scores of a chunk. With a power of two, all lanes would compete for the same lines of the cache.
const CHUNK: usize = LANES * 33 * 64;
/// The fewest scores for which the tables pay.
pub(crate) const SCORES_MIN: usize = 1 << 15;
/// The classes of the first cycles, whose scores Illumina's software caps in steps. Later cycles have class 0.
const FIRST_CYCLES: [u8; 13] = [1, 1, 1, 2, 2, 2, 2, 2, 3, 3, 3, 3, 3];
const CLASSES: u8 = 4;

/// The contexts of a page.
#[derive(Clone, Copy)]
struct Contexts {
    least: u8,
    /// The number of values from the least score to the largest.
    width: u8,
    /// 1 or [`CLASSES`].
    classes: u8,
}

impl Contexts {
    fn count(self) -> usize {
        usize::from(self.width) * usize::from(self.classes)
    }

    /// Returns for each score, filled up to whole rounds, what the score before it must be raised by to be its context.
    fn shifts(self, offsets: &[u64]) -> Vec<u8> {
        let shift = |class: u8| class.wrapping_mul(self.width).wrapping_sub(self.least);
        let mut shifts =
            vec![shift(0); offsets.last().map_or(0, |end| *end as usize).next_multiple_of(ROUND)];
        let first = FIRST_CYCLES.map(shift);
        for &[start, end] in offsets.array_windows().take_while(|_| self.classes > 1) {
            if let Some(own) = shifts.get_mut(start as usize..end as usize).and_then(<[u8]>::first_chunk_mut)
            {
                *own = first;
            }
        }
        shifts
    }

    /// Returns the index of each score in a table of contexts and scores.
    fn cells(self, scores: &[u8], offsets: &[u64]) -> Vec<u16> {
        let shifts = self.shifts(offsets);
        let mut padded = Vec::with_capacity(shifts.len());
        padded.extend_from_slice(scores);
        padded.resize(shifts.len(), self.least);
        let cell = |before: u8, score: u8, shift: u8| {
            u16::from(before.wrapping_add(shift)) * u16::from(self.width) + u16::from(score - self.least)
        };
        let mut cells = Vec::with_capacity(shifts.len());
        for (scores, shifts) in padded.chunks(CHUNK).zip(shifts.chunks(CHUNK)) {
            for (scores, shifts) in
                scores.chunks(scores.len() / LANES).zip(shifts.chunks(shifts.len() / LANES))
            {
                let ([first, rest @ ..], [shift, shifts @ ..]) = (scores, shifts) else { continue };
                cells.push(cell(self.least, *first, *shift));
                cells.extend(
                    scores
                        .iter()
                        .zip(rest)
                        .zip(shifts)
                        .map(|((before, score), shift)| cell(*before, *score, *shift)),
                );
            }
        }
        cells
    }
}

/// Frequencies that sum up to `1 << precision` in each context that occurs.
struct Table {
    precision: u8,
    parts: Vec<u32>,
    /// An estimate for the scores and the table.
    bits: f64,
}

impl Table {
    /// Chooses the precision: the lower one keeps the decoder's table in the cache.
    fn from_counts(counts: &[u32], width: u8) -> Self {
        let [coarse, fine] = [10, 12].map(|precision: u8| {
            let parts =
                Vec::from_iter(counts.chunks(width.into()).flat_map(|counts| scaled(counts, 1 << precision)));
            let used = counts.iter().zip(&parts).filter(|(count, _)| **count > 0);
            let bits = used
                .map(|(count, parts)| {
                    f64::from(*count) * (f64::from(precision) - f64::from(*parts).log2()) + 7.0
                })
                .sum();
            Self { precision, parts, bits }
        });
        if fine.bits < 0.985 * coarse.bits { fine } else { coarse }
    }
}

/// Scales counts to a `total`, which is more than their number; only a count of 0 gets no part.
fn scaled(counts: &[u32], total: u32) -> Vec<u32> {
    let sum = counts.iter().map(|count| f64::from(*count)).sum::<f64>().max(1.0);
    let share =
        |count: &u32| ((f64::from(*count) * f64::from(total) / sum + 0.5) as u32).max((*count).min(1));
    let mut parts = Vec::from_iter(counts.iter().map(share));
    while let sum @ 1.. = parts.iter().sum::<u32>()
        && sum != total
        && let Some(most) = parts.iter_mut().max()
    {
        *most = (*most + total).saturating_sub(sum).max(*most - most.div_ceil(8));
    }
    parts
}

/// Returns the code of scores, of which each read has those between two `offsets`; `None` if they are too few or varied.
pub(crate) fn encode(scores: &[u8], offsets: &[u64]) -> Option<Vec<u8>> {
    let (least, largest) =
        scores.iter().fold((u8::MAX, 0), |(least, largest), score| (least.min(*score), largest.max(*score)));
    let width = largest.checked_sub(least).filter(|range| *range < 128 && scores.len() >= SCORES_MIN)? + 1;
    let contexts = Contexts { least, width, classes: if width <= 64 { CLASSES } else { 1 } };
    let cells = contexts.cells(scores, offsets);
    // With one counter, each score of a run would wait for the one before it.
    let mut counts = vec![[0_u32; 2]; contexts.count() * usize::from(width)];
    for &[even, odd] in cells.as_chunks().0 {
        counts.get_mut(usize::from(even))?[0] += 1;
        counts.get_mut(usize::from(odd))?[1] += 1;
    }
    let counts = Vec::from_iter(counts.iter().map(|[even, odd]| even + odd));
    let square = usize::from(width).pow(2);
    let merged = Vec::from_iter((0..square).map(|cell| counts.iter().skip(cell).step_by(square).sum()));
    let (by_cycle, plain) = (Table::from_counts(&counts, width), Table::from_counts(&merged, width));
    let Table { precision, parts, .. } = if by_cycle.bits < 0.98 * plain.bits { by_cycle } else { plain };
    let (mut steps, mut table) = (Vec::new(), Vec::new());
    for parts in parts.chunks(width.into()) {
        let mut start = 0;
        for &part in parts {
            put_varint(&mut table, part.into());
            steps.push(step(part, start, precision.into()));
            start += part;
        }
    }
    let steps = steps.repeat(counts.len() / parts.len());
    let mut out = vec![least, width, (parts.len() / square) as u8, precision];
    blob::encode(&table, 1, &mut out);
    let (mut words, mut chunk) = (Vec::new(), Vec::new());
    for cells in cells.chunks(CHUNK) {
        chunk.clear();
        put_chunk::<LANES>(&steps, cells, &mut words, &mut chunk);
        put_bytes(&mut out, &chunk);
    }
    Some(out)
}

/// Reads the scores of reads. Only those of the `selected` ranges, which ascend, are sure to be right.
pub(crate) fn decode(
    cursor: &mut Cursor<'_>,
    offsets: &[u64],
    selected: impl Iterator<Item = Range<usize>>,
) -> Result<Vec<u8>, LayoutError> {
    let [least, width, classes, precision] = cursor.array()?;
    let (contexts, count) =
        (Contexts { least, width, classes }, offsets.last().map_or(0, |end| *end as usize));
    if contexts.count() > 256 || precision > 12 {
        return Err(cursor.corrupt("its contexts are too many"));
    }
    let entries = entries(&blob::decode(cursor, 1 << 16)?, contexts, precision)?;
    let model =
        Model::new(&entries, precision.into(), least).ok_or_else(|| cursor.corrupt("it has no context"))?;
    let chunks = (0..count.div_ceil(CHUNK)).map(|_| cursor.bytes()).collect::<Result<Vec<_>, _>>()?;
    let (mut scores, mut selected) = (contexts.shifts(offsets), selected.peekable());
    for (index, (scores, bytes)) in scores.chunks_mut(CHUNK).zip(chunks).enumerate() {
        while selected.next_if(|range| range.end <= index * CHUNK).is_some() {}
        if selected.peek().is_some_and(|range| range.start < (index + 1) * CHUNK) {
            let (mut bytes, mut states) = (Cursor::new("page", bytes), [0; LANES]);
            states.iter_mut().try_for_each(|state| bytes.u32().map(|stored| *state = stored))?;
            let words = bytes.count(2)?;
            if model.decode(&mut states, bytes.take(2 * words)?.as_chunks().0, scores) != words
                || states != [STATE_MIN; LANES]
            {
                return Err(bytes.corrupt("its entropy code is damaged"));
            }
            bytes.finish()?;
        }
    }
    scores.truncate(count);
    Ok(scores)
}

/// Reads the frequencies as the entries of a [`Model`].
fn entries(table: &[u8], contexts: Contexts, precision: u8) -> Result<Vec<u32>, LayoutError> {
    let (mut table, mut entries) =
        (Cursor::new("page", table), Vec::with_capacity(contexts.count() << precision));
    for context in 1..=contexts.count() {
        let mut left = 1_u32 << precision;
        for symbol in 0..contexts.width {
            let (parts, score) = (table.number(left)?, contexts.least.wrapping_add(symbol));
            let first = entry(score, parts, 0);
            entries.extend((0..parts).map(move |index| first | entry(0, 1, index)));
            left -= parts;
        }
        entries.resize(context << precision, 0);
    }
    table.finish().map(|()| entries)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use xxhash_rust::xxh3::xxh3_64_with_seed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(40))]

        #[test]
        fn scores_come_back(
            seed: u64, least in 0..=128_u8, width in 1..=128_u64, usual in 1..300_u64, follows_cycles: bool,
            count in SCORES_MIN..3 * CHUNK, damaged in 0..400_usize,
        ) {
            let random = |index: usize| xxh3_64_with_seed(&index.to_le_bytes(), seed);
            let (mut scores, mut offsets) = (Vec::new(), vec![0]);
            while scores.len() < count {
                for cycle in 0..random(offsets.len()) % 60 {
                    let value = random(scores.len());
                    let is_varied = (value >> 32).is_multiple_of(usual) || follows_cycles && cycle < 8;
                    scores.push(least + if is_varied { (value % width) as u8 } else { 0 });
                }
                offsets.push(scores.len() as u64);
            }
            let mut bytes = encode(&scores, &offsets).unwrap();
            let read = |bytes: &[u8], range| decode(&mut Cursor::new("page", bytes), &offsets, std::iter::once(range));
            for range in [0..scores.len(), count / 2..count / 2 + 9_000] {
                prop_assert!(read(&bytes, range.clone()).unwrap()[range.clone()] == scores[range]);
            }
            prop_assert!(read(&bytes[..bytes.len() - 1], 0..count).is_err());
            let damaged = damaged % bytes.len();
            bytes[damaged] ^= seed as u8;
            prop_assert!(read(&bytes, 0..count).map_or(true, |found| found.len() == scores.len()));
        }
    }
}
