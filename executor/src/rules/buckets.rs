//! Divides rows into files by their keys. Equal keys of two inputs are in files of the same number.

use std::sync::Arc;

use arrow::{
    array::{RecordBatch, UInt32Array},
    compute::{concat_batches, take_record_batch},
};
use datafusion::{
    common::{
        Result,
        hash_utils::{QualityRandomState, create_hashes},
        utils::memory::RecordBatchMemoryCounter,
    },
    execution::TaskContext,
    physical_expr::PhysicalExpr,
    physical_plan::SpillManager,
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use crate::{
    resources::{memory::limit_bytes, reactor::off_the_reactor},
    rules::adapter::Batches,
};

/// The most times that rows are divided. What is still too large then has few keys.
pub(super) const DIVISIONS_MAX: u64 = 3;
/// The buckets of one partition, and the most of all partitions together. Each is an open file.
const BUCKETS_MIN: usize = 16;
const ALL_BUCKETS_MAX: usize = 128;
/// The bytes that are written to a bucket at a time, if the memory allows.
const WRITE_BYTES: usize = 64 << 10;
/// The rows that all partitions divide at a time take one part in so many of the query's memory.
const MEMORY_PARTS: usize = 32;
/// The bytes to which the batches of a bucket are joined when they are read.
const READ_BYTES: usize = 256 << 10;

/// Returns the rows of each file. Rows that were divided before need another `seed`.
pub(super) async fn divide(
    rows: Batches,
    (keys, seed): (&[Arc<dyn PhysicalExpr>], u64),
    manager: SpillManager,
    context: &TaskContext,
) -> Result<Vec<Batches>> {
    let partitions = context.session_config().target_partitions();
    let bytes_max = limit_bytes(context.memory_pool().as_ref()) / MEMORY_PARTS / partitions;
    let buckets = (bytes_max / WRITE_BYTES).min(ALL_BUCKETS_MAX / partitions).max(BUCKETS_MIN);
    let files = (0..buckets).map(|_| manager.create_in_progress_file("bucket"));
    let mut files = files.collect::<Result<Vec<_>>>()?;
    let mut rows = concatenated(rows, bytes_max.min(buckets * WRITE_BYTES));
    while let Some(batch) = rows.try_next().await? {
        off_the_reactor(|| {
            let buckets = files.iter_mut().zip(rows_by_bucket(&hashes(&batch, keys, seed)?, buckets));
            buckets.filter(|(_, rows)| !rows.is_empty()).try_for_each(|(file, rows)| {
                file.append_batch(&take_record_batch(&batch, &UInt32Array::from(rows))?).map(drop)
            })
        })?;
        // Rows that wait in memory never let other tasks of the thread run.
        tokio::task::yield_now().await;
    }
    let rows = files.iter_mut().map(|file| {
        let (file, manager) = (file.finish()?, manager.clone());
        let opened = stream::iter(file).map(move |file| manager.read_spill_as_stream(file, None));
        Ok(concatenated(opened.try_flatten().boxed(), READ_BYTES.min(bytes_max)))
    });
    rows.collect()
}

/// Joins batches until they have so many bytes.
fn concatenated(rows: Batches, bytes_min: usize) -> Batches {
    let batches = stream::try_unfold(rows.fuse(), move |mut rows| async move {
        let (mut batches, mut counter, mut bytes) = (Vec::new(), RecordBatchMemoryCounter::default(), 0);
        while bytes <= bytes_min
            && let Some(batch) = rows.try_next().await?
        {
            // A row counts even if it has no bytes of its own.
            bytes += counter.count_batch(&batch) + batch.num_rows();
            batches.push(batch);
        }
        let Some(first) = batches.first() else { return Ok(None) };
        Ok(Some((concat_batches(first.schema_ref(), &batches)?, rows)))
    });
    batches.boxed()
}

fn rows_by_bucket(hashes: &[u64], count: usize) -> Vec<Vec<u32>> {
    let mut buckets = Vec::from_iter((0..count).map(|_| Vec::with_capacity(hashes.len() / count * 5 / 4)));
    for (row, hash) in (0..).zip(hashes) {
        // This maps the high half of the hash to a bucket, without a division.
        let bucket = ((hash >> 32) * count as u64) >> 32;
        buckets.get_mut(bucket as usize).into_iter().for_each(|bucket| bucket.push(row));
    }
    buckets
}

/// Returns a hash of the keys of each row.
pub(super) fn hashes(batch: &RecordBatch, keys: &[Arc<dyn PhysicalExpr>], seed: u64) -> Result<Vec<u64>> {
    let keys = keys.iter().map(|key| key.evaluate(batch)?.into_array(batch.num_rows()));
    let (keys, mut hashes) = (keys.collect::<Result<Vec<_>>>()?, vec![0; batch.num_rows()]);
    create_hashes(&keys, &QualityRandomState::with_seed(seed), &mut hashes)?;
    Ok(hashes)
}
