//! Divides rows into files by their keys. Equal keys of two inputs are in files of the same number.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, RecordBatch, UInt32Array},
    buffer::NullBuffer,
    compute::{concat_batches, take_record_batch},
};
use datafusion::{
    common::{
        Result,
        hash_utils::{QualityRandomState, create_hashes},
        utils::memory::RecordBatchMemoryCounter,
    },
    execution::{SpillFile, TaskContext},
    physical_expr::PhysicalExpr,
    physical_expr_common::utils::evaluate_expressions_to_arrays,
    physical_plan::SpillManager,
};
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};

use crate::resources::{Batches, memory::limit_bytes, reactor::off_the_reactor};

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

/// The way in which rows are divided.
#[derive(Clone, Copy)]
pub(super) struct Division<'a> {
    pub(super) keys: &'a [Arc<dyn PhysicalExpr>],
    /// Rows that were divided before need another seed.
    pub(super) seed: u64,
    /// Whether the rows with a NULL key get the last bucket, and have it alone.
    pub(super) sets_nulls_apart: bool,
}

/// Rows in a file, which can be read several times.
#[derive(Clone)]
pub(super) struct Bucket {
    /// `None` if there are no rows.
    file: Option<Arc<dyn SpillFile>>,
    manager: SpillManager,
    batch_bytes: usize,
}

impl Bucket {
    /// Writes all rows to one file.
    pub(super) async fn of(
        mut rows: BoxStream<'_, Result<RecordBatch>>,
        manager: SpillManager,
    ) -> Result<Self> {
        let mut file = manager.create_in_progress_file("bucket")?;
        while let Some(batch) = rows.try_next().await? {
            off_the_reactor(|| file.append_batch(&batch))?;
            tokio::task::yield_now().await;
        }
        Ok(Self { file: file.finish()?, manager, batch_bytes: 0 })
    }

    pub(super) fn into_rows(self) -> Batches {
        let Self { file, manager, batch_bytes } = self;
        let opened = stream::iter(file).map(move |file| manager.read_spill_as_stream(file, None));
        concatenated(opened.try_flatten().boxed(), batch_bytes)
    }
}

/// Writes rows to the buckets of their keys.
pub(super) async fn divide(
    rows: Batches,
    division: Division<'_>,
    manager: SpillManager,
    context: &TaskContext,
) -> Result<Vec<Bucket>> {
    let partitions = context.session_config().target_partitions();
    let bytes_max = limit_bytes(context.memory_pool().as_ref()) / MEMORY_PARTS / partitions;
    let buckets = (bytes_max / WRITE_BYTES).min(ALL_BUCKETS_MAX / partitions).max(BUCKETS_MIN);
    let files = (0..buckets).map(|_| manager.create_in_progress_file("bucket"));
    let mut files = files.collect::<Result<Vec<_>>>()?;
    let mut rows = concatenated(rows, bytes_max.min(buckets * WRITE_BYTES));
    while let Some(batch) = rows.try_next().await? {
        off_the_reactor(|| {
            let buckets = files.iter_mut().zip(division.rows_by_bucket(&batch, buckets)?);
            buckets.filter(|(_, rows)| !rows.is_empty()).try_for_each(|(file, rows)| {
                file.append_batch(&take_record_batch(&batch, &UInt32Array::from(rows))?).map(drop)
            })
        })?;
        // Rows that wait in memory never let other tasks of the thread run.
        tokio::task::yield_now().await;
    }
    let batch_bytes = READ_BYTES.min(bytes_max);
    files
        .iter_mut()
        .map(|file| Ok(Bucket { file: file.finish()?, manager: manager.clone(), batch_bytes }))
        .collect()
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

impl Division<'_> {
    fn rows_by_bucket(&self, batch: &RecordBatch, count: usize) -> Result<Vec<Vec<u32>>> {
        let keys = evaluate_expressions_to_arrays(self.keys, batch)?;
        let nulls = keys.iter().filter(|_| self.sets_nulls_apart).map(|key| key.logical_nulls());
        let nulls = nulls.fold(None, |all, own| NullBuffer::union(all.as_ref(), own.as_ref()));
        let hashed = count - usize::from(self.sets_nulls_apart);
        let capacity = batch.num_rows() / hashed * 5 / 4;
        let mut buckets = Vec::from_iter((0..count).map(|_| Vec::with_capacity(capacity)));
        for (row, hash) in hashes(&keys, batch.num_rows(), self.seed)?.into_iter().enumerate() {
            let bucket = match &nulls {
                Some(nulls) if nulls.is_null(row) => hashed,
                // This maps the high half of the hash to a bucket, without a division.
                _ => (((hash >> 32) * hashed as u64) >> 32) as usize,
            };
            buckets.get_mut(bucket).into_iter().for_each(|bucket| bucket.push(row as u32));
        }
        Ok(buckets)
    }
}

/// Returns a hash of the keys of each row.
pub(super) fn hashes(keys: &[ArrayRef], rows: usize, seed: u64) -> Result<Vec<u64>> {
    let mut hashes = vec![0; rows];
    create_hashes(keys, &QualityRandomState::with_seed(seed), &mut hashes)?;
    Ok(hashes)
}
