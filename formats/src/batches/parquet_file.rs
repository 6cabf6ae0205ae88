//! The row groups of a Parquet file, each read on a thread of its own.

use std::{
    collections::VecDeque,
    num::NonZero,
    sync::{Arc, mpsc},
};

use arrow_array::RecordBatch;
use arrow_schema::ArrowError;
use parquet::{
    arrow::{
        ProjectionMask,
        arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions, ParquetRecordBatchReaderBuilder},
    },
    errors::Result,
};

use super::parquet_bytes::ParquetFile;
use super::{BATCH_BYTES, BATCH_ROWS, Batches, parquet_strings};
use crate::Workers;

/// The rows of a batch of large values.
const ROWS_MIN: usize = 1024;
/// A batch of narrow rows has more than usual, up to so many bytes and rows: each passes through several threads.
const NARROW_BYTES: usize = 1 << 20;
const ROWS_MAX: usize = 4 * BATCH_ROWS;
/// The batches and the bytes of a row group that may wait for their reader.
const AHEAD_MAX: usize = 16;
const AHEAD_BYTES: usize = 32 << 20;

/// The row groups and columns that are to be read.
pub(super) struct RowGroups {
    file: ParquetFile,
    pub(super) footer: ArrowReaderMetadata,
    pub(super) kept: VecDeque<usize>,
    /// Whether one of these is still needed when its turn comes.
    pub(super) is_needed: Box<dyn Fn(usize) -> bool + Send>,
    pub(super) columns: ProjectionMask,
}

impl RowGroups {
    pub(super) fn open(file: ParquetFile) -> Result<Self> {
        let footer = ArrowReaderMetadata::load(&file, ArrowReaderOptions::new())?;
        Ok(Self {
            file,
            kept: (0..footer.metadata().num_row_groups()).collect(),
            footer,
            is_needed: Box::new(|_| true),
            columns: ProjectionMask::all(),
        })
    }

    /// Returns the number of rows in the row groups that are kept.
    pub(super) fn rows(&self) -> u64 {
        let rows =
            self.kept.iter().map(|group| self.footer.metadata().row_group(*group).num_rows().unsigned_abs());
        rows.fold(0, u64::saturating_add)
    }

    /// Returns the mean size of the values that are read of a row.
    fn row_bytes(&self, group: usize) -> usize {
        let group = self.footer.metadata().row_group(group);
        let read = group.columns().iter().enumerate().filter(|(index, _)| self.columns.leaf_included(*index));
        let sizes = read.map(|(_, own)| {
            own.unencoded_byte_array_data_bytes()
                .unwrap_or(0)
                .max(own.uncompressed_size())
                .max(own.num_values().saturating_mul(8))
        });
        (sizes.fold(0, i64::saturating_add) / group.num_rows().max(1)).max(1) as usize
    }

    /// Returns the rows in the order of the file.
    pub(super) fn into_batches(mut self) -> Batches {
        let (mut workers, mut begun) =
            (Workers::new(std::thread::available_parallelism().map_or(1, NonZero::get)), VecDeque::new());
        Box::new(std::iter::from_fn(move || {
            loop {
                while workers.has_room()
                    && let Some(group) = self.kept.pop_front()
                {
                    if !(self.is_needed)(group) {
                        continue;
                    }
                    let bytes = self.row_bytes(group);
                    let rows = (BATCH_BYTES / bytes)
                        .clamp(ROWS_MIN, BATCH_ROWS)
                        .max((NARROW_BYTES / bytes).min(ROWS_MAX));
                    let (sender, batches) = mpsc::sync_channel((AHEAD_BYTES / rows / bytes).min(AHEAD_MAX));
                    let (file, footer, columns) =
                        (self.file.clone(), self.footer.clone(), self.columns.clone());
                    workers.push(move || read(file, (footer, group, columns), rows, &sender));
                    begun.push_back(batches);
                }
                if let Ok(batch) = begun.front()?.recv() {
                    return Some(Ok(batch));
                }
                begun.pop_front();
                if let Err(error) = workers.pop()? {
                    return Some(Err(error));
                }
            }
        }))
    }
}

/// Sends some columns of a row group, in batches of so many `rows`.
fn read(
    file: ParquetFile,
    (footer, group, columns): (ArrowReaderMetadata, usize, ProjectionMask),
    rows: usize,
    sender: &mpsc::SyncSender<RecordBatch>,
) -> Result<(), ArrowError> {
    let chunks = footer.metadata().row_group(group).columns().iter().enumerate();
    let chunks = Vec::from_iter(chunks.filter(|(leaf, _)| columns.leaf_included(*leaf)));
    let ranges = chunks.iter().filter_map(|(_, chunk)| {
        let start = u64::try_from(chunk.dictionary_page_offset().unwrap_or(chunk.data_page_offset())).ok()?;
        Some(start..start + u64::try_from(chunk.compressed_size()).ok()?)
    });
    let file = file.holding(ranges.collect())?;
    let mut roots =
        Vec::from_iter(chunks.iter().map(|(leaf, _)| footer.parquet_schema().get_column_root_idx(*leaf)));
    roots.dedup();
    let coded = parquet_strings::as_dictionaries(&footer, group, |leaf| columns.leaf_included(leaf));
    let schema = coded.as_ref().map(|_| footer.schema().project(&roots).map(Arc::new)).transpose()?;
    let reader = ParquetRecordBatchReaderBuilder::new_with_metadata(file, coded.unwrap_or(footer));
    for batch in reader.with_row_groups(vec![group]).with_projection(columns).with_batch_size(rows).build()? {
        let batch = match &schema {
            Some(schema) => parquet_strings::expanded(&batch?, schema)?,
            None => batch?,
        };
        let Ok(()) = sender.send(batch) else { break };
    }
    Ok(())
}
