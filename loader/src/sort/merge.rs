//! Merges sorted runs by a heap of their first records.

use std::{
    cmp::Reverse,
    collections::{BinaryHeap, binary_heap::PeekMut},
};

use super::{
    Order,
    batch::{Batch, Ordinals, Pool, SortKey},
    records::Sortable,
    spill::{Reader, Spill},
};
use crate::LoadError;

/// A merge in progress.
#[derive(Debug)]
pub(crate) struct Merge<H> {
    order: Order,
    runs: Vec<Reader<H>>,
    /// The first record of each run that has one: its key, its ordinal, the run.
    heads: BinaryHeap<Reverse<(SortKey, u64, usize)>>,
}

impl<H: Sortable> Merge<H> {
    pub(super) fn open(spills: Vec<Spill<H>>, order: Order) -> Result<Self, LoadError> {
        let mut runs = spills.into_iter().map(Reader::open).collect::<Result<Vec<_>, _>>()?;
        let mut heads = BinaryHeap::with_capacity(runs.len());
        for (number, run) in runs.iter_mut().enumerate() {
            if let Some((key, ordinal)) = head(run, order)? {
                heads.push(Reverse((key, ordinal, number)));
            }
        }
        Ok(Self { order, runs, heads })
    }

    /// Returns the next records in order, `None` at the end.
    #[expect(clippy::indexing_slicing, reason = "the heap holds numbers of runs")]
    pub(super) fn next_batch(
        &mut self,
        batch_bytes: usize,
        pool: &Pool<H>,
    ) -> Result<Option<Batch<H>>, LoadError> {
        let mut records = pool.take();
        let mut ordinals = Vec::new();
        while records.byte_count() < batch_bytes {
            let Some(mut first) = self.heads.peek_mut() else { break };
            let Reverse((_, _, number)) = *first;
            let run = &mut self.runs[number];
            let (record, ordinal, length) = run.peek()?;
            records.push(&record);
            ordinals.push(ordinal);
            run.consume(length);
            match head(run, self.order)? {
                // The heap restores its order when `first` goes: one pass down instead of a pop and a push.
                Some((key, ordinal)) => *first = Reverse((key, ordinal, number)),
                None => {
                    PeekMut::pop(first);
                }
            }
        }
        Ok((!ordinals.is_empty()).then_some(Batch { records, ordinals: Ordinals::Listed(ordinals) }))
    }
}

fn head<H: Sortable>(run: &mut Reader<H>, order: Order) -> Result<Option<(SortKey, u64)>, LoadError> {
    if !run.advance()? {
        return Ok(None);
    }
    let (record, ordinal, _) = run.peek()?;
    let (contig, start) = H::position_of(&record);
    Ok(Some((order.key(contig, start, ordinal), ordinal)))
}
