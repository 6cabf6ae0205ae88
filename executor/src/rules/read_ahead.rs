//! Reads the start of an input, to find out whether a hash table of its rows would fit into memory.

use arrow::array::RecordBatch;
use datafusion::{
    common::{Result, utils::memory::RecordBatchMemoryCounter},
    execution::memory_pool::MemoryReservation,
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use crate::resources::Batches;

/// The bytes that a hash table takes for a row.
const ROW_BYTES: usize = 32;

/// An input with the batches that have been read of it.
pub(super) struct ReadAhead {
    rest: Batches,
    /// Each with its bytes.
    batches: Vec<(RecordBatch, usize)>,
    counter: RecordBatchMemoryCounter,
    pub(super) bytes: usize,
    bytes_max: usize,
    pub(super) is_full: bool,
    memory: MemoryReservation,
}

impl ReadAhead {
    pub(super) fn new(rows: Batches, bytes_max: usize, memory: MemoryReservation) -> Self {
        let (batches, counter) = Default::default();
        Self { rest: rows.fuse().boxed(), batches, counter, bytes: 0, bytes_max, is_full: false, memory }
    }

    /// Reads a batch; returns whether there was one.
    pub(super) async fn read(&mut self) -> Result<bool> {
        let Some(batch) = self.rest.try_next().await? else { return Ok(false) };
        let bytes = self.counter.count_batch(&batch) + ROW_BYTES * batch.num_rows();
        self.bytes += bytes;
        self.is_full = self.memory.try_grow(bytes).is_err() || self.bytes > self.bytes_max;
        self.batches.push((batch, bytes));
        Ok(true)
    }

    /// Reads until the memory is full or the input has ended.
    pub(super) async fn fill(mut self) -> Result<Self> {
        while !self.is_full && self.read().await? {}
        Ok(self)
    }

    pub(super) fn batches(&self) -> impl Iterator<Item = &RecordBatch> {
        self.batches.iter().map(|(batch, _)| batch)
    }

    /// Returns all rows. Their reader counts the memory of those that it keeps.
    pub(super) fn into_rows(self) -> Batches {
        let (read, rest) = self.into_parts();
        read.chain(rest).boxed()
    }

    /// Returns the rows that have been read, and the others.
    pub(super) fn into_parts(self) -> (Batches, Batches) {
        let memory = self.memory;
        let read = self.batches.into_iter().map(move |(batch, bytes)| {
            memory.shrink(bytes.min(memory.size()));
            Ok(batch)
        });
        (stream::iter(read).boxed(), self.rest)
    }
}
