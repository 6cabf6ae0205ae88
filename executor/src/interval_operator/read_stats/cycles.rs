//! The bases of each cycle and quality, in a table that is small enough for the first cache.

/// The counters of a cycle, by the character of QUAL. The spare ones spread the cycles over the sets of the cache.
type Cycle = [u32; 144];

/// The counters of one mate.
#[derive(Default)]
pub(super) struct Cycles(Vec<Cycle>);

impl Cycles {
    /// The cycles that it takes.
    pub(super) const MAX: usize = 10_000;

    /// Counts the qualities of a read, which has at most [`Self::MAX`].
    #[inline]
    pub(super) fn add(&mut self, qual: &[u8], is_reverse: bool) {
        if self.0.len() < qual.len() {
            self.0.resize(qual.len(), [0; _]);
        }
        // With eight characters in a register, no increment waits for the load of the next one.
        let (whole, rest) = self.0.get_mut(..qual.len()).unwrap_or_default().as_chunks_mut::<8>();
        if is_reverse {
            let (first, words) = qual.as_rchunks();
            whole
                .iter_mut()
                .zip(words.iter().rev())
                .for_each(|(own, word)| add_eight(own, u64::from_be_bytes(*word)));
            rest.iter_mut().zip(first.iter().rev()).for_each(|(own, character)| add_one(own, *character));
        } else {
            let (words, last) = qual.as_chunks();
            whole.iter_mut().zip(words).for_each(|(own, word)| add_eight(own, u64::from_le_bytes(*word)));
            rest.iter_mut().zip(last).for_each(|(own, character)| add_one(own, *character));
        }
    }

    pub(super) const fn bytes(&self) -> usize {
        self.0.capacity() * size_of::<Cycle>()
    }

    /// Returns each cycle, from 0, and character with their bases.
    pub(super) fn counts(&self) -> impl Iterator<Item = (usize, u8, i64)> {
        self.0.iter().enumerate().flat_map(|(cycle, counts)| {
            (0..).zip(counts).map(move |(character, count)| (cycle, character, i64::from(*count)))
        })
    }
}

#[inline]
fn add_one(cycle: &mut Cycle, character: u8) {
    cycle.get_mut(usize::from(character & 0x7f)).into_iter().for_each(|count| *count += 1);
}

#[inline]
fn add_eight(cycles: &mut [Cycle; 8], characters: u64) {
    for (index, cycle) in cycles.iter_mut().enumerate() {
        add_one(cycle, (characters >> (8 * index)) as u8);
    }
}
