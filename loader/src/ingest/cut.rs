//! Batches of any size become blocks of about one size.

use arrow_array::RecordBatch;
use arrow_schema::SchemaRef;
use arrow_select::concat::concat_batches;
use genomdb_layout::{
    LayoutError,
    block::EncodedBlock,
    rows::{CHUNK_ROWS_MAX, encode_rows, rows_bytes},
};

use crate::LoadError;

/// Gathers rows until they are worth a block.
pub(super) struct RowCutter {
    schema: SchemaRef,
    chunk_bytes: usize,
    pending: Vec<RecordBatch>,
    pending_rows: usize,
    pending_bytes: usize,
    /// The number of rows in finished blocks.
    rows: u64,
    /// The number of finished blocks.
    blocks: u32,
}

/// The function that takes finished blocks, each with its rows.
type Sink<'a> = dyn FnMut(EncodedBlock, &RecordBatch) + 'a;

impl RowCutter {
    pub(super) fn new(schema: SchemaRef, chunk_bytes: usize) -> Self {
        Self {
            schema,
            chunk_bytes,
            pending: Vec::new(),
            pending_rows: 0,
            pending_bytes: 0,
            rows: 0,
            blocks: 0,
        }
    }

    /// Takes rows of the schema.
    pub(super) fn push(&mut self, batch: RecordBatch, sink: &mut Sink<'_>) -> Result<(), LoadError> {
        let rows = batch.num_rows();
        let bytes = rows_bytes(&batch);
        // A batch may be a whole table; its rows are about the same size.
        let fitting = rows.saturating_mul(self.chunk_bytes) / bytes.max(1);
        let step = fitting.clamp(1, CHUNK_ROWS_MAX);
        for start in (0..rows).step_by(step) {
            let slice = batch.slice(start, step.min(rows - start));
            if self.pending_rows + slice.num_rows() > CHUNK_ROWS_MAX {
                self.flush(sink)?;
            }
            self.pending_rows += slice.num_rows();
            self.pending_bytes += bytes * slice.num_rows() / rows;
            self.pending.push(slice);
            if self.pending_bytes >= self.chunk_bytes {
                self.flush(sink)?;
            }
        }
        Ok(())
    }

    /// Makes a block of the remaining rows.
    pub(super) fn finish(mut self, sink: &mut Sink<'_>) -> Result<(), LoadError> {
        self.flush(sink)
    }

    fn flush(&mut self, sink: &mut Sink<'_>) -> Result<(), LoadError> {
        let pending = std::mem::take(&mut self.pending);
        (self.pending_rows, self.pending_bytes) = (0, 0);
        match concat_batches(&self.schema, &pending) {
            Ok(joined) if joined.num_rows() > 0 => self.encode(&joined, sink),
            Ok(_) => Ok(()),
            // Some batches cannot be joined: dictionaries may together have more values than their keys can
            // number.
            Err(_) => pending.iter().try_for_each(|batch| self.encode(batch, sink)),
        }
    }

    /// Makes a block of rows, or several where one would be too large.
    fn encode(&mut self, batch: &RecordBatch, sink: &mut Sink<'_>) -> Result<(), LoadError> {
        let rows = batch.num_rows();
        match encode_rows(batch, self.blocks) {
            Ok(block) => {
                sink(block, batch);
                self.rows += rows as u64;
                // 4 billion blocks have more rows than a disk holds.
                self.blocks += 1;
                Ok(())
            }
            Err(LayoutError::RecordTooLarge { .. }) if rows > 1 => {
                self.encode(&batch.slice(0, rows / 2), sink)?;
                self.encode(&batch.slice(rows / 2, rows - rows / 2), sink)
            }
            Err(source) => Err(LoadError::Row { row: self.rows + 1, source }),
        }
    }
}
