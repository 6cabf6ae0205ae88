//! The values of large groups, in chunks that are kept in memory while there is room, and otherwise in a file.

use std::{collections::HashMap, ops::RangeInclusive, sync::Arc};

use datafusion::{
    common::{Result, internal_datafusion_err},
    execution::memory_pool::{MemoryConsumer, MemoryPool, MemoryReservation},
};
use parking_lot::Mutex;

use crate::resources::{
    memory::limit_bytes,
    spill::{Spill, SpillDirectory},
};

/// Some values of one group, as keys that sort like the values.
pub(super) struct Chunk {
    /// The lowest and the highest key.
    pub(super) bounds: RangeInclusive<u64>,
    /// The number of values, with repetitions.
    pub(super) count: u64,
    /// Whether each key is followed by the number of its occurrences.
    is_counted: bool,
    words: Words,
}

enum Words {
    Memory { words: Vec<u64>, reservation: Option<MemoryReservation> },
    File { file: Spill, offset: u64, bytes: usize },
}

impl Chunk {
    /// Makes a chunk of keys; `None` if there are none.
    pub(super) fn of_keys(keys: Vec<u64>) -> Option<Self> {
        let (bounds, count) = (bounds(keys.iter().copied())?, keys.len() as u64);
        Some(Self {
            bounds,
            count,
            is_counted: false,
            words: Words::Memory { words: keys, reservation: None },
        })
    }

    /// Makes a chunk of keys with their counts, in the smaller of the two forms; `None` if there are none.
    pub(super) fn of_counts(counts: Vec<[u64; 2]>) -> Option<Self> {
        let count = counts.iter().map(|[_, count]| count).sum();
        if count <= 2 * counts.len() as u64 {
            let mut keys = Vec::with_capacity(count as usize);
            keys.extend(counts.iter().flat_map(|&[key, count]| std::iter::repeat_n(key, count as usize)));
            return Self::of_keys(keys);
        }
        let bounds = bounds(counts.iter().map(|[key, _]| *key))?;
        let words = Words::Memory { words: counts.into_flattened(), reservation: None };
        Some(Self { bounds, count, is_counted: true, words })
    }

    /// Calls `visit` with each key within `wanted`, and the number of its occurrences.
    pub(super) fn for_each(
        &self,
        wanted: &RangeInclusive<u64>,
        mut visit: impl FnMut(u64, u64),
    ) -> Result<()> {
        let (&low, &high) = (wanted.start(), wanted.end());
        if *self.bounds.start() > high || *self.bounds.end() < low {
            return Ok(());
        }
        let read;
        let words = match &self.words {
            Words::Memory { words, .. } => words,
            Words::File { file, offset, bytes } => {
                let mut buffer = vec![0; *bytes];
                file.read_exact_at(&mut buffer, *offset)?;
                read = Vec::from_iter(buffer.as_chunks().0.iter().copied().map(u64::from_le_bytes));
                &read
            }
        };
        // One comparison, whose outcome is the same for nearly all keys.
        let is_wanted = |key: u64| key.wrapping_sub(low) <= high - low;
        if self.is_counted {
            words
                .as_chunks()
                .0
                .iter()
                .filter(|[key, _]| is_wanted(*key))
                .for_each(|&[key, count]| visit(key, count));
        } else {
            words.iter().filter(|key| is_wanted(**key)).for_each(|key| visit(*key, 1));
        }
        Ok(())
    }
}

fn bounds(keys: impl Iterator<Item = u64>) -> Option<RangeInclusive<u64>> {
    let (low, high) = keys.fold((u64::MAX, 0), |(low, high), key| (low.min(key), high.max(key)));
    (low <= high).then_some(low..=high)
}

/// The chunks of one plan.
pub(super) struct Chunks {
    memory: Arc<dyn MemoryPool>,
    directory: Arc<SpillDirectory>,
    kept: Mutex<Kept>,
}

#[derive(Default)]
struct Kept {
    chunks: HashMap<u64, Chunk>,
    next_number: u64,
    /// The memory of the chunks. It exists only while there are any, since it reduces the shares of other operators.
    reservation: Option<MemoryReservation>,
    file: Option<Spill>,
}

impl Chunks {
    pub(super) fn new(memory: Arc<dyn MemoryPool>, directory: Arc<SpillDirectory>) -> Self {
        Self { memory, directory, kept: Mutex::default() }
    }

    /// Reserves memory for a chunk; returns whether there was any.
    fn reserve(&self, kept: &mut Kept, bytes: usize) -> bool {
        /// The chunks take one part in so many of the memory. They never give it back to the aggregate that needs more.
        const MEMORY_PARTS: usize = 8;
        let register = || MemoryConsumer::new("QuantileValues").with_can_spill(true).register(&self.memory);
        let reservation = kept.reservation.get_or_insert_with(register);
        let is_over = reservation.size() + bytes > limit_bytes(self.memory.as_ref()) / MEMORY_PARTS;
        !is_over && reservation.try_grow(bytes).is_ok()
    }

    /// Keeps a chunk, and returns its number.
    pub(super) fn put(&self, mut chunk: Chunk) -> Result<u64> {
        let kept = &mut *self.kept.lock();
        if let Words::Memory { words, .. } = &chunk.words
            && !self.reserve(kept, size_of_val(&**words))
        {
            let file = match &kept.file {
                Some(file) => file,
                None => kept.file.insert(self.directory.create()?),
            };
            let bytes = Vec::from_iter(words.iter().map(|word| word.to_le_bytes())).into_flattened();
            chunk.words =
                Words::File { file: file.clone(), offset: file.append(&bytes)?, bytes: bytes.len() };
        }
        kept.next_number += 1;
        kept.chunks.insert(kept.next_number, chunk);
        Ok(kept.next_number)
    }

    /// Removes a chunk. Its memory stays reserved until it is dropped.
    pub(super) fn take(&self, number: u64) -> Result<Chunk> {
        let kept = &mut *self.kept.lock();
        let chunk = kept.chunks.remove(&number);
        let mut chunk =
            chunk.ok_or_else(|| internal_datafusion_err!("the values of a quantile are read twice"))?;
        if let Words::Memory { words, reservation } = &mut chunk.words {
            *reservation = kept.reservation.as_ref().map(|all| all.split(size_of_val(&**words)));
        }
        if kept.chunks.is_empty() {
            (kept.reservation, kept.file) = (None, None);
        }
        Ok(chunk)
    }
}
