//! A run: records in memory, sorted by an index of packed positions; the records themselves stay where they are.

use std::{hint::black_box, ops::Range, panic::resume_unwind, sync::mpsc::sync_channel, thread};

use super::{
    Order,
    batch::{Batch, Ordinals, Pool},
    records::Sortable,
    spill::{self, Spill},
};
use crate::{CancelToken, LoadError};

/// The records that are fetched at the same time.
const FETCHED: usize = 32;
/// The batches that wait to be moved into a run.
const BATCHES_WAITING: usize = 2;

/// Records that wait to be sorted, in file order.
#[derive(Debug)]
pub(super) struct Run<H> {
    batches: Vec<Batch<H>>,
    record_count: usize,
    byte_count: usize,
}

impl<H> Default for Run<H> {
    fn default() -> Self {
        Self { batches: Vec::new(), record_count: 0, byte_count: 0 }
    }
}

impl<H: Sortable> Run<H> {
    /// Reads a run of at least so many bytes; only the last one has fewer.
    ///
    /// Another thread moves each batch into memory of its own while the next one is read.
    pub(super) fn read(
        next: &mut dyn FnMut() -> Result<Option<Batch<H>>, LoadError>,
        byte_count: usize,
        pool: &Pool<H>,
    ) -> Result<Self, LoadError> {
        thread::scope(|scope| {
            let (batches, queue) = sync_channel(BATCHES_WAITING);
            let gathering = scope.spawn(move || {
                let mut run = Self::default();
                queue.into_iter().for_each(|batch| run.push(batch, pool));
                run
            });
            let mut read = 0;
            while read < byte_count {
                let Some(batch) = next()? else { break };
                read += bytes_of(&batch);
                if batches.send(batch).is_err() {
                    break;
                }
            }
            drop(batches);
            Ok(gathering.join().unwrap_or_else(|panic| resume_unwind(panic)))
        })
    }

    /// Joins runs, which are in file order.
    pub(super) fn joined(runs: Vec<Self>) -> Self {
        runs.into_iter().fold(Self::default(), |mut joined, run| {
            joined.record_count += run.record_count;
            joined.byte_count += run.byte_count;
            joined.batches.extend(run.batches);
            joined
        })
    }

    pub(super) fn push(&mut self, batch: Batch<H>, pool: &Pool<H>) {
        // A batch grew as it was read: up to half of its memory may be unused.
        let batch = pool.fitted(batch);
        self.record_count += batch.records.len();
        self.byte_count += bytes_of(&batch);
        self.batches.push(batch);
    }

    /// Returns the bytes that the run occupies, with the memory for sorting it.
    pub(super) fn byte_count(&self) -> usize {
        self.byte_count
    }

    pub(super) fn sort(self, by: Order) -> Sorted<H> {
        let longest = self.batches.iter().map(|batch| batch.records.len()).max().unwrap_or_default();
        let row_bits = longest.next_power_of_two().trailing_zeros();
        let mut order = Vec::with_capacity(self.record_count);
        for (number, batch) in self.batches.iter().enumerate() {
            let first = u32::try_from(number << row_bits);
            let first = first.expect("a run is limited to far fewer than 2^32 records");
            order.extend((first..).zip(0..batch.records.len()).map(|(number, index)| {
                let (contig, start) = batch.records.position(index);
                // The number follows the key, so that ties stay in file order.
                by.key(contig, start, batch.ordinals.get(index)).pack(number)
            }));
        }
        let half = order.len() / 2;
        let (first, second) = order.split_at_mut(half);
        thread::scope(|scope| {
            scope.spawn(|| first.sort_unstable());
            second.sort_unstable();
        });
        // This sort finds the two halves and merges them.
        order.sort();
        Sorted { batches: self.batches, row_bits, order, next: 0 }
    }
}

/// Returns the bytes that a batch takes in a run.
fn bytes_of<H: Sortable>(batch: &Batch<H>) -> usize {
    // 16: the packed position that `sort` makes of each record.
    batch.records.byte_count() + 16 * batch.records.len()
}

/// A sorted run.
#[derive(Debug)]
pub(crate) struct Sorted<H> {
    batches: Vec<Batch<H>>,
    /// The number of a record has its position in its batch in the last so many bits, and before them its batch.
    row_bits: u32,
    order: Vec<u128>,
    next: usize,
}

impl<H: Sortable> Sorted<H> {
    /// Returns the batch of a record, and its position there.
    #[expect(clippy::indexing_slicing, reason = "`order` holds the numbers that `sort` gave out")]
    fn locate(&self, index: usize) -> (&Batch<H>, usize) {
        let number = self.order[index] as u32 as usize;
        (&self.batches[number >> self.row_bits], number & ((1 << self.row_bits) - 1))
    }

    fn get(&self, index: usize) -> (H::Record<'_>, u64) {
        let (batch, row) = self.locate(index);
        (batch.records.get(row), batch.ordinals.get(row))
    }

    /// Reads a byte of each of the next records. They are anywhere in memory, and the processor fetches them at the same
    /// time; copied one by one, each would be waited for.
    fn fetch(&self, records: Range<usize>) {
        let byte = |index| {
            let (batch, row) = self.locate(index);
            batch.records.variable_bytes(row).first().copied().map_or(0, usize::from)
        };
        black_box(records.map(byte).sum::<usize>());
    }

    /// Returns the next records in order, `None` at the end.
    pub(super) fn next_batch(&mut self, batch_bytes: usize, pool: &Pool<H>) -> Option<Batch<H>> {
        let mut records = pool.take();
        let mut ordinals = Vec::new();
        while self.next < self.order.len() && records.byte_count() < batch_bytes {
            if self.next.is_multiple_of(FETCHED) {
                self.fetch(self.next..self.order.len().min(self.next + FETCHED));
            }
            let (record, ordinal) = self.get(self.next);
            records.push(&record);
            ordinals.push(ordinal);
            self.next += 1;
        }
        (!ordinals.is_empty()).then_some(Batch { records, ordinals: Ordinals::Listed(ordinals) })
    }

    /// Writes the run.
    pub(super) fn spill(
        self,
        writer: &mut spill::Writer,
        cancel: &CancelToken,
    ) -> Result<Spill<H>, LoadError> {
        for index in 0..self.order.len() {
            if index % 4096 == 0 {
                cancel.check()?;
            }
            let (record, ordinal) = self.get(index);
            writer.push::<H>(&record, ordinal)?;
        }
        writer.finish()
    }
}
