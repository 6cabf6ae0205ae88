//! Records on their way through a load, with their ordinals, and the positions that order them.

use std::sync::Arc;

use genomdb_genome::{Arena, ContigId, Head};
use parking_lot::Mutex;

/// Some records and the number of each in its file.
#[derive(Debug)]
pub(crate) struct Batch<H> {
    pub(crate) records: Arena<H>,
    pub(crate) ordinals: Ordinals,
}

/// The ordinals of a batch.
#[derive(Debug)]
pub(crate) enum Ordinals {
    /// In file order: the first one; the others follow.
    From(u64),
    /// After a sort: one for each record.
    Listed(Vec<u64>),
}

impl Default for Ordinals {
    fn default() -> Self {
        Self::From(0)
    }
}

impl Ordinals {
    /// Returns the ordinal of the record at `index`.
    #[expect(clippy::indexing_slicing, reason = "a list has one ordinal for each record of its batch")]
    pub(crate) fn get(&self, index: usize) -> u64 {
        match self {
            Self::From(first) => first + index as u64,
            Self::Listed(list) => list[index],
        }
    }
}

/// Memory of batches that are done with, for the next ones: a fresh arena costs a page fault every 4 KiB.
#[derive(Debug)]
pub(crate) struct Pool<H>(Mutex<Vec<Arena<H>>>);

impl<H> Default for Pool<H> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<H: Head> Pool<H> {
    /// The most batches whose memory is kept.
    const BATCHES_MAX: usize = 16;

    /// Returns empty records.
    pub(crate) fn take(&self) -> Arena<H> {
        self.0.lock().pop().unwrap_or_default()
    }

    /// Keeps the memory of a batch if nobody else holds it.
    pub(crate) fn put(&self, batch: Arc<Batch<H>>) {
        if let Some(batch) = Arc::into_inner(batch) {
            self.keep(batch.records);
        }
    }

    /// Returns a batch that has no more memory than its records need; that of `batch` is kept.
    pub(crate) fn fitted(&self, batch: Batch<H>) -> Batch<H> {
        let Batch { records, ordinals } = batch;
        let fitted = Batch { records: records.clone(), ordinals };
        self.keep(records);
        fitted
    }

    fn keep(&self, mut records: Arena<H>) {
        let mut kept = self.0.lock();
        if kept.len() < Self::BATCHES_MAX {
            records.clear();
            kept.push(records);
        }
    }
}

/// The position of a record. Keys sort as the blocks of a source do: contigs in the order of the table's
/// dictionary, unplaced records last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SortKey {
    contig: u32,
    start: i64,
}

impl SortKey {
    /// The position below every other.
    pub(crate) const FIRST: Self = Self { contig: 0, start: i64::MIN };

    /// Returns the position of the record at `index`.
    pub(crate) fn from_record(records: &Arena<impl Head>, index: usize) -> Self {
        let (contig, start) = records.position(index);
        Self::new(contig, start)
    }

    pub(crate) fn new(contig: Option<ContigId>, start: i64) -> Self {
        // No dictionary gives the number u32::MAX away (`Contigs::push`).
        Self { contig: contig.map_or(u32::MAX, |ContigId(id)| id), start }
    }

    /// Packs the position above 32 bits of the caller's, in the same order.
    pub(crate) fn pack(self, low: u32) -> u128 {
        let start = self.start.cast_unsigned() ^ (1 << 63);
        u128::from(self.contig) << 96 | u128::from(start) << 32 | u128::from(low)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn packed_positions_keep_their_order(
            a in any::<(Option<u32>, i64, u32)>(),
            b in any::<(Option<u32>, i64, u32)>(),
        ) {
            let position = |(contig, start, _): (Option<u32>, i64, u32)| {
                SortKey::new(contig.filter(|&id| id != u32::MAX).map(ContigId), start)
            };
            let plain = (position(a), a.2).cmp(&(position(b), b.2));
            prop_assert_eq!(plain, position(a).pack(a.2).cmp(&position(b).pack(b.2)));
        }
    }
}
