//! The memory, disk and threads of a query, and their limits.

pub(crate) mod begun;
pub(crate) mod bounded_functions;
pub(crate) mod cpu_time;
mod freed_memory;
pub(crate) mod memory;
pub(crate) mod phase;
pub(crate) mod reactor;
pub(crate) mod row_bytes;
pub(crate) mod sources_read;
pub(crate) mod spill;
pub(crate) mod usage;

use arrow::array::RecordBatch;
use datafusion::common::Result;
use futures::stream::BoxStream;

/// The rows of one partition.
pub(crate) type Batches = BoxStream<'static, Result<RecordBatch>>;

/// Cuts a batch into several; none if it is empty.
pub(crate) fn slices(batch: RecordBatch, rows_max: usize) -> impl Iterator<Item = Result<RecordBatch>> {
    let rows = batch.num_rows();
    (0..rows).step_by(rows_max.max(1)).map(move |from| Ok(batch.slice(from, rows_max.min(rows - from))))
}
