//! Codes four scores in one step, for the few distinct scores of binned qualities.
//!
//! A *group* is the numbers of four scores in their alphabet, three bits each, the last lowest. Its context is the last
//! score of the group before it. Only the groups that occur in a context have a frequency there.

use std::hint::select_unpredictable;

use super::{LANES, PRECISION, STATE_MIN, Step, TOTAL, in_lockstep, put_chunk, read_chunk, scale, step};
use crate::{
    LayoutError,
    cursor::{Cursor, put_varint},
};

/// The scores of a group.
pub(crate) const SCORES: usize = 4;
const BITS: usize = 3;
const CONTEXTS: usize = 1 << BITS;
const GROUPS: usize = 1 << (BITS * SCORES);
/// With more groups in a context, the least frequency that each needs would waste too many bits.
const SEEN_MAX: usize = 512;

/// Encodes the chunks of one page.
pub(crate) struct Encoder {
    steps: Vec<Step>,
    /// The index of each group's step.
    indexes: Vec<u16>,
    /// For each context the number of its groups, and for each of these the gap from the last one and its frequency.
    table: Vec<u8>,
}

impl Encoder {
    /// Counts scores, in chunks of so many, by their `numbers` in an alphabet; `None` if they are too varied.
    #[expect(clippy::indexing_slicing, reason = "a byte indexes a table of 256, and a key has 15 bits")]
    pub(crate) fn new(scores: &[u8], chunk: usize, numbers: &[u8; 256]) -> Option<Self> {
        if numbers.iter().any(|number| usize::from(*number) >= CONTEXTS) {
            return None;
        }
        let group = |scores: &[u8; SCORES]| {
            scores.iter().fold(0, |group, score| group << BITS | u16::from(numbers[usize::from(*score)]))
        };
        let (whole, rest) = scores.as_chunks();
        let last = rest.last().map(|last| std::array::from_fn(|index| *rest.get(index).unwrap_or(last)));
        let mut indexes: Vec<u16> = whole.iter().chain(&last).map(group).collect();
        let mut counts = vec![0_u32; CONTEXTS * GROUPS];
        for chunk in indexes.chunks_mut(chunk / SCORES) {
            for lane in chunk.chunks_mut(chunk.len().div_ceil(LANES)) {
                let mut context = 0;
                for slot in lane {
                    (*slot, context) = (context << (BITS * SCORES) | *slot, *slot % CONTEXTS as u16);
                    counts[usize::from(*slot)] += 1;
                }
            }
        }
        let (mut steps, mut table) = (Vec::new(), Vec::new());
        for counts in counts.chunks_mut(GROUPS) {
            let (groups, seen): (Vec<usize>, Vec<u32>) =
                counts.iter().copied().enumerate().filter(|(_, count)| *count > 0).unzip();
            if seen.len() > SEEN_MAX {
                return None;
            }
            let (mut parts, mut start, mut next) = (vec![0; seen.len()], 0, 0);
            scale(&seen, seen.len(), &mut parts);
            put_varint(&mut table, seen.len() as u64);
            for (group, part) in groups.into_iter().zip(parts) {
                put_varint(&mut table, (group - std::mem::replace(&mut next, group + 1)) as u64);
                put_varint(&mut table, part.into());
                // From here on, the table has the index of each step.
                counts[group] = steps.len() as u32;
                steps.push(step(part.into(), start, PRECISION));
                start += u32::from(part);
            }
        }
        indexes.iter_mut().for_each(|slot| *slot = counts[usize::from(*slot)] as u16);
        Some(Self { steps, indexes, table })
    }

    /// Returns the bytes of the frequencies.
    pub(crate) fn table(&self) -> &[u8] {
        &self.table
    }

    /// Returns the bytes of each chunk of so many scores.
    pub(crate) fn chunks(&self, chunk: usize) -> impl Iterator<Item = Vec<u8>> {
        let mut words = Vec::new();
        self.indexes.chunks(chunk / SCORES).map(move |indexes| {
            let mut out = Vec::new();
            put_chunk::<LANES>(&self.steps, indexes, &mut words, &mut out);
            out
        })
    }
}

/// A group in a context.
#[derive(Clone, Copy, Default)]
#[repr(align(8))]
struct Entry {
    scores: [u8; SCORES],
    /// Its first part, and above these bits the context that follows.
    start: u16,
    width: u16,
}

/// Decodes the chunks of one page.
pub(crate) struct Decoder {
    /// The index of the entry of each context and part.
    indexes: Vec<u16>,
    entries: Vec<Entry>,
}

impl Decoder {
    /// Reads the frequencies.
    pub(crate) fn new(table: &mut Cursor<'_>, alphabet: &[u8]) -> Result<Self, LayoutError> {
        let (mut indexes, mut entries) = (Vec::with_capacity(CONTEXTS << PRECISION), Vec::new());
        for context in 0..CONTEXTS {
            let (count, mut next) = (table.number(SEEN_MAX)?, 0);
            for _ in 0..count {
                let (group, width) = (next + table.number(GROUPS)?, table.number(TOTAL as u16)?);
                let score = |index: usize| alphabet.get((group >> (BITS * (SCORES - 1 - index))) % CONTEXTS);
                let [Some(a), Some(b), Some(c), Some(d)] = [0, 1, 2, 3].map(score) else {
                    return Err(table.corrupt("a score is not in its alphabet"));
                };
                let start = (indexes.len() % TOTAL as usize) | (group % CONTEXTS) << PRECISION;
                indexes.resize(indexes.len() + usize::from(width), entries.len() as u16);
                entries.push(Entry { scores: [*a, *b, *c, *d], start: start as u16, width });
                next = group + 1;
            }
            if count > 0 && indexes.len() != (context + 1) << PRECISION {
                return Err(table.corrupt("its frequencies do not sum up"));
            }
            indexes.resize((context + 1) << PRECISION, 0);
        }
        entries.resize(CONTEXTS * SEEN_MAX, Entry::default());
        Ok(Self { indexes, entries })
    }

    /// Fills the groups of a chunk.
    pub(crate) fn decode(
        &self,
        cursor: &mut Cursor<'_>,
        groups: &mut [[u8; SCORES]],
    ) -> Result<(), LayoutError> {
        read_chunk(cursor, |words, states| {
            run((self.indexes.first_chunk()?, self.entries.first_chunk()?), words, states, groups)
        })
    }
}

/// Decodes every lane in lockstep; returns how many words were used, `None` where a state is impossible.
#[inline(never)]
#[expect(clippy::indexing_slicing, reason = "a lane is below LANES, and the other indexes are remainders")]
fn run(
    (indexes, entries): (&[u16; CONTEXTS << PRECISION], &[Entry; CONTEXTS * SEEN_MAX]),
    words: &[u16],
    mut states: [u32; LANES],
    groups: &mut [[u8; SCORES]],
) -> Option<usize> {
    const PART: u32 = TOTAL - 1;
    let (mut contexts, mut next) = ([0_u32; LANES], 0);
    in_lockstep(
        groups,
        #[inline(always)]
        |lane| {
            let (state, part) = (states[lane], states[lane] & PART);
            let index = indexes[(contexts[lane] | part) as usize % indexes.len()];
            let entry = &entries[usize::from(index) % entries.len()];
            let start = u32::from(entry.start);
            let state = u32::from(entry.width)
                .wrapping_mul(state >> PRECISION)
                .wrapping_add(part.wrapping_sub(start) & PART);
            let (is_low, word) = (state < STATE_MIN, words.get(next).copied().unwrap_or(0));
            states[lane] = select_unpredictable(is_low, state << 16 | u32::from(word), state);
            contexts[lane] = start & !PART;
            next += usize::from(is_low);
            entry.scores
        },
    );
    (states == [STATE_MIN; LANES]).then_some(next)
}
