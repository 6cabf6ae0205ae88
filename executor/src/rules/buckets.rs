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
        utils::memory::get_record_batch_memory_size,
    },
    physical_expr::PhysicalExpr,
    physical_plan::SpillManager,
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use crate::{resources::reactor::off_the_reactor, rules::adapter::Batches};

/// The most times that rows are divided. What is still too large then has few keys.
pub(super) const DIVISIONS_MAX: u64 = 3;
const BUCKETS: usize = 16;
/// The bytes from which a batch is not made larger.
const SMALL_BYTES: usize = 256 << 10;

/// Returns the rows of each file. Rows that were divided before need another `seed`.
pub(super) async fn divide(
    mut rows: Batches,
    (keys, seed): (&[Arc<dyn PhysicalExpr>], u64),
    manager: SpillManager,
) -> Result<Vec<Batches>> {
    let files = (0..BUCKETS).map(|_| manager.create_in_progress_file("bucket"));
    let mut files = files.collect::<Result<Vec<_>>>()?;
    while let Some(batch) = rows.try_next().await? {
        off_the_reactor(|| {
            let buckets = files.iter_mut().zip(rows_by_bucket(&batch, keys, seed)?);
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
        Ok(concatenated(opened.try_flatten().boxed()))
    });
    rows.collect()
}

/// Returns batches of about the size that they had before they were divided.
fn concatenated(rows: Batches) -> Batches {
    let batches = stream::try_unfold(rows.fuse(), |mut rows| async move {
        let (mut batches, mut bytes) = (Vec::new(), 0);
        while batches.len() < BUCKETS
            && bytes < SMALL_BYTES
            && let Some(batch) = rows.try_next().await?
        {
            bytes += get_record_batch_memory_size(&batch);
            batches.push(batch);
        }
        let Some(first) = batches.first() else { return Ok(None) };
        Ok(Some((concat_batches(first.schema_ref(), &batches)?, rows)))
    });
    batches.boxed()
}

fn rows_by_bucket(
    batch: &RecordBatch,
    keys: &[Arc<dyn PhysicalExpr>],
    seed: u64,
) -> Result<[Vec<u32>; BUCKETS]> {
    let mut buckets = [const { Vec::new() }; BUCKETS];
    for (row, hash) in (0..).zip(hashes(batch, keys, seed)?) {
        buckets.get_mut(hash as usize % BUCKETS).into_iter().for_each(|bucket| bucket.push(row));
    }
    Ok(buckets)
}

/// Returns a hash of the keys of each row.
pub(super) fn hashes(batch: &RecordBatch, keys: &[Arc<dyn PhysicalExpr>], seed: u64) -> Result<Vec<u64>> {
    let keys = keys.iter().map(|key| key.evaluate(batch)?.into_array(batch.num_rows()));
    let (keys, mut hashes) = (keys.collect::<Result<Vec<_>>>()?, vec![0; batch.num_rows()]);
    create_hashes(&keys, &QualityRandomState::with_seed(seed), &mut hashes)?;
    Ok(hashes)
}
