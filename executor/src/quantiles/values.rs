//! The values of one group, and the search for a quantile among them.

use datafusion::common::{Result, internal_err};
use foldhash::{HashMap, HashSet};

use super::chunks::{Chunk, Chunks};
use crate::resources::reactor::off_the_reactor;

/// The number of values at which a group counts them, or makes a chunk of them.
const RECENT_MAX: usize = 4096;
/// The number of distinct values at which a group makes a chunk of its counts.
const COUNTS_MAX: usize = 4096;
/// The bits of a key that one pass over the chunks determines.
const PASS_BITS: u32 = 16;
const SIGN: u64 = 1 << 63;

/// Returns the key of a value. Keys sort as [`f64::total_cmp`] sorts their values.
const fn key(value: f64) -> u64 {
    let bits = value.to_bits();
    if bits & SIGN == 0 { bits | SIGN } else { !bits }
}

const fn value(key: u64) -> f64 {
    f64::from_bits(if key & SIGN == 0 { !key } else { key & !SIGN })
}

#[derive(Default)]
pub(super) struct Values {
    /// The keys that are neither counted nor in a chunk.
    recent: Vec<u64>,
    older: Option<Box<Older>>,
}

#[derive(Default)]
struct Older {
    counts: HashMap<u64, u64>,
    /// The numbers of the group's chunks.
    chunks: Vec<u64>,
    /// Whether few of the values that were counted last were new.
    is_repeating: bool,
}

impl Older {
    fn count(&mut self, counts: impl Iterator<Item = [u64; 2]>, chunks: &Chunks) -> Result<()> {
        counts.for_each(|[key, count]| *self.counts.entry(key).or_default() += count);
        if self.counts.len() >= COUNTS_MAX {
            let chunk = Chunk::of_counts(self.counts.drain().map(Into::into).collect());
            self.chunks.extend(chunk.map(|chunk| chunks.put(chunk)).transpose()?);
        }
        Ok(())
    }
}

/// Returns whether so many of the first keys are equal that counting is likely to save memory.
fn repeat_often(keys: &[u64]) -> bool {
    const SAMPLE: usize = 512;
    keys.iter().take(SAMPLE).collect::<HashSet<_>>().len() <= SAMPLE / 8 * 7
}

impl Values {
    pub(super) fn heap_bytes(&self) -> usize {
        // A map has an eighth more slots than its capacity, and a control byte for each.
        let older =
            |older: &Older| size_of::<Older>() + older.counts.capacity() * 20 + older.chunks.capacity() * 8;
        self.recent.capacity() * 8 + self.older.as_deref().map_or(0, older)
    }

    /// Adds a value if that takes no further memory; returns whether it did.
    #[inline]
    pub(super) fn push_in_place(&mut self, value: f64) -> bool {
        let has_room = self.recent.len() + 1 < self.recent.capacity().min(RECENT_MAX);
        if has_room {
            self.recent.push(key(value));
        }
        has_room
    }

    pub(super) fn push(&mut self, value: f64, chunks: &Chunks) -> Result<()> {
        self.recent.push(key(value));
        if self.recent.len() < RECENT_MAX { Ok(()) } else { self.compact(chunks) }
    }

    pub(super) fn extend(&mut self, values: &[f64], chunks: &Chunks) -> Result<()> {
        self.add(values, key, chunks)
    }

    fn add<T: Copy>(&mut self, mut items: &[T], key: impl Fn(T) -> u64, chunks: &Chunks) -> Result<()> {
        while let Some((first, rest)) = items.split_at_checked(RECENT_MAX - self.recent.len()) {
            self.recent.extend(first.iter().map(|item| key(*item)));
            self.compact(chunks)?;
            items = rest;
        }
        self.recent.extend(items.iter().map(|item| key(*item)));
        Ok(())
    }

    fn compact(&mut self, chunks: &Chunks) -> Result<()> {
        let older = self.older.get_or_insert_default();
        if older.is_repeating || repeat_often(&self.recent) {
            let before = older.counts.len();
            older.count(self.recent.drain(..).map(|key| [key, 1]), chunks)?;
            older.is_repeating = (before..before + RECENT_MAX / 8).contains(&older.counts.len());
            return Ok(());
        }
        let chunk = Chunk::of_keys(self.recent.clone());
        self.recent.clear();
        older.chunks.extend(chunk.map(|chunk| chunks.put(chunk)).transpose()?);
        Ok(())
    }

    /// Appends the state: a word with the number of counts in its upper half and that of chunks in its lower half, then
    /// each counted key with its count, the numbers of the chunks, and the recent keys. An empty state has no values.
    pub(super) fn write_state(self, words: &mut Vec<u64>) {
        let Older { counts, chunks, .. } = self.older.map(|older| *older).unwrap_or_default();
        words.push((counts.len() as u64) << 32 | chunks.len() as u64);
        words.extend(counts.into_iter().flat_map(<[u64; 2]>::from));
        words.extend(chunks);
        words.extend(self.recent);
    }

    /// Returns the state of a single value.
    pub(super) const fn state_of(value: f64) -> [u64; 2] {
        [0, key(value)]
    }

    pub(super) fn merge(&mut self, state: &[u64], chunks: &Chunks) -> Result<()> {
        let Some((&lengths, rest)) = state.split_first() else { return Ok(()) };
        let parts = rest.split_at_checked(2 * (lengths >> 32) as usize);
        let parts =
            parts.and_then(|(counts, rest)| Some((counts, rest.split_at_checked(lengths as u32 as usize)?)));
        let Some((counts, (numbers, recent))) = parts else {
            return internal_err!("the state of a quantile is incomplete");
        };
        if lengths != 0 {
            let older = self.older.get_or_insert_default();
            older.chunks.extend(numbers);
            older.count(counts.as_chunks().0.iter().copied(), chunks)?;
        }
        self.add(recent, |key| key, chunks)
    }

    /// Returns a quantile, interpolated between two values; `None` if there are no values.
    pub(super) fn quantile(mut self, fraction: f64, chunks: &Chunks) -> Result<Option<f64>> {
        let Some(older) = self.older else {
            let count = self.recent.len() as u64;
            return interpolate(count, fraction, |rank| Ok(select(&mut self.recent, rank)));
        };
        let mut own = older.chunks.iter().map(|number| chunks.take(*number)).collect::<Result<Vec<_>>>()?;
        own.extend(Chunk::of_keys(self.recent));
        own.extend(Chunk::of_counts(older.counts.into_iter().map(Into::into).collect()));
        let count = own.iter().map(|chunk| chunk.count).sum();
        off_the_reactor(|| interpolate(count, fraction, |rank| search(&own, count, rank)))
    }
}

/// The key of some rank, and the key of the next rank if that was found with it.
type Found = (u64, Option<u64>);

fn interpolate(count: u64, fraction: f64, mut find: impl FnMut(u64) -> Result<Found>) -> Result<Option<f64>> {
    let Some(last) = count.checked_sub(1) else { return Ok(None) };
    let position = fraction * last as f64;
    let (rank, weight) = (position as u64, position.fract());
    let (lower, upper) = match find(rank)? {
        (lower, _) if weight == 0.0 => (lower, lower),
        (lower, Some(upper)) => (lower, upper),
        (lower, None) => (lower, find(rank + 1)?.0),
    };
    let (low, high) = (value(lower), value(upper));
    Ok(Some(if lower == upper { low } else { low + (high - low) * weight }))
}

/// Finds a rank among keys in memory. The rank must be less than their number.
fn select(keys: &mut [u64], rank: u64) -> Found {
    let (_, found, above) = keys.select_nth_unstable(rank as usize);
    (*found, above.iter().min().copied())
}

/// Finds a rank among the `count` keys of some chunks. Each pass narrows the range that contains it, by a histogram.
fn search(chunks: &[Chunk], mut count: u64, mut rank: u64) -> Result<Found> {
    let mut low = chunks.iter().map(|chunk| *chunk.bounds.start()).min().unwrap_or_default();
    let mut high = chunks.iter().map(|chunk| *chunk.bounds.end()).max().unwrap_or_default();
    while low < high && count > 1 << PASS_BITS {
        let shift = ((high - low).ilog2() + 1).saturating_sub(PASS_BITS);
        let mut histogram = vec![0; ((high - low) >> shift) as usize + 1];
        for chunk in chunks {
            chunk.for_each(&(low..=high), |key, occurrences| {
                if let Some(bin) = histogram.get_mut(((key - low) >> shift) as usize) {
                    *bin += occurrences;
                }
            })?;
        }
        let mut bin = 0;
        for own in histogram {
            count = own;
            let Some(remaining) = rank.checked_sub(own) else { break };
            (rank, bin) = (remaining, bin + 1);
        }
        low += bin << shift;
        high = high.min(low.saturating_add((1 << shift) - 1));
    }
    if low == high {
        return Ok((low, (rank + 1 < count).then_some(low)));
    }
    let mut keys = Vec::with_capacity(count as usize);
    for chunk in chunks {
        chunk.for_each(&(low..=high), |key, occurrences| {
            keys.extend(std::iter::repeat_n(key, occurrences as usize))
        })?;
    }
    Ok(select(&mut keys, rank))
}
