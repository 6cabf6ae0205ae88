//! Merges the small batches of neighbouring blocks. A site takes a value from every source, and each array that it
//! reads from costs more time and memory than a few rows do.

use arrow::{
    array::{RecordBatch, UInt32Array},
    compute::{concat_batches, take_record_batch},
};
use datafusion::common::Result;
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};

use crate::interval_operator::IntervalColumns;

/// A merged batch is complete at so many rows, or bytes. One long record keeps all of it in memory.
const ROWS_MAX: usize = 2048;
const BYTES_MAX: usize = 16 << 20;

/// A batch of one contig in genome order, and the position before which no later one starts.
type Batch = (RecordBatch, i64);

/// Returns the same rows in fewer batches.
pub(super) fn merged(batches: BoxStream<'static, Result<Batch>>) -> BoxStream<'static, Result<Batch>> {
    let batches = batches.try_filter(|(batch, _)| std::future::ready(batch.num_rows() > 0)).fuse();
    let groups = stream::try_unfold((batches, None), async |(mut batches, mut next)| {
        let (mut group, mut rows, mut bytes) = (Vec::<RecordBatch>::new(), 0, 0);
        let (mut complete, mut first_contig) = (i64::MIN, None);
        while rows < ROWS_MAX && bytes < BYTES_MAX {
            let batch = if next.is_some() { next.take() } else { batches.try_next().await? };
            let Some((batch, start)) = batch else { break };
            let own = contig(&batch)?;
            if *first_contig.get_or_insert_with(|| own.clone()) != own {
                next = Some((batch, start));
                break;
            }
            (rows, bytes, complete) = (rows + batch.num_rows(), bytes + batch.get_array_memory_size(), start);
            group.push(batch);
        }
        Ok(by_start(&group)?.map(|batch| ((batch, complete), (batches, next))))
    });
    groups.boxed()
}

fn contig(batch: &RecordBatch) -> Result<Option<String>> {
    Ok(IntervalColumns::from_batch(batch)?.contigs().next().and_then(|(name, _)| name.map(str::to_owned)))
}

/// Returns all rows in the order of their starts, and otherwise in their own order; `None` without a batch.
fn by_start(batches: &[RecordBatch]) -> Result<Option<RecordBatch>> {
    let [first, _, ..] = batches else { return Ok(batches.first().cloned()) };
    let all = concat_batches(first.schema_ref(), batches)?;
    let (coordinates, mut rows) =
        (IntervalColumns::from_batch(&all)?, Vec::from_iter(0..all.num_rows() as u32));
    rows.sort_by_key(|row| coordinates.interval(*row as usize).0);
    Ok(Some(take_record_batch(&all, &UInt32Array::from(rows))?))
}
