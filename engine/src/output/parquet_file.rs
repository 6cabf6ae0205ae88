//! Writes Parquet. Row groups are encoded on several threads, and written in their order.

use std::{io::Write, sync::Arc};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::common::utils::memory::RecordBatchMemoryCounter;
use genomdb_formats::Workers;
use parquet::{
    arrow::{
        ArrowSchemaConverter, ArrowWriter,
        arrow_writer::{ArrowColumnChunk, ArrowColumnWriter, ArrowRowGroupWriterFactory, compute_leaves},
    },
    basic::{Compression, Type, ZstdLevel},
    errors::ParquetError,
    file::{properties::WriterProperties, writer::SerializedFileWriter},
};

use super::{OutputError, ResultWriter, distinct, portable::Limits, renamed};

/// A row group ends at so many rows, or when they take so much memory. Each thread holds one.
const GROUP_ROWS: usize = 1 << 20;
const GROUP_BYTES: usize = 16 << 20;
/// Numbers with a larger dictionary, such as positions, are smaller and quicker without one.
const NUMBER_DICTIONARY_BYTES: usize = 32 << 10;

pub(super) struct Parquet<W: Write + Send> {
    file: SerializedFileWriter<W>,
    columns: ArrowRowGroupWriterFactory,
    schema: SchemaRef,
    group: Group,
    workers: Workers<Result<Vec<ArrowColumnChunk>, ParquetError>>,
    groups: usize,
}

/// The rows of the next row group.
#[derive(Default)]
struct Group {
    batches: Vec<RecordBatch>,
    counter: RecordBatchMemoryCounter,
    rows: usize,
    bytes: usize,
}

impl<W: Write + Send> Parquet<W> {
    pub(super) fn new(schema: &SchemaRef, output: W) -> Result<Self, OutputError> {
        let schema = distinct(schema);
        let written = Limits::KeysAndStructs.apply(&RecordBatch::new_empty(Arc::clone(&schema)))?.schema();
        let mut properties =
            WriterProperties::builder().set_compression(Compression::ZSTD(ZstdLevel::default()));
        for column in ArrowSchemaConverter::new().convert(&written)?.columns() {
            if column.physical_type() != Type::BYTE_ARRAY {
                properties = properties
                    .set_column_dictionary_page_size_limit(column.path().clone(), NUMBER_DICTIONARY_BYTES);
            }
        }
        let (file, columns) =
            ArrowWriter::try_new(output, written, Some(properties.build()))?.into_serialized_writer()?;
        let workers = Workers::new(std::thread::available_parallelism().map_or(1, usize::from));
        Ok(Self { file, columns, schema, group: Group::default(), workers, groups: 0 })
    }

    /// Passes the current row group to a thread.
    fn end_group(&mut self) -> Result<(), ParquetError> {
        if !self.workers.has_room() {
            self.write_oldest()?;
        }
        let (writers, group) =
            (self.columns.create_column_writers(self.groups)?, std::mem::take(&mut self.group));
        self.workers.push(move || encode(writers, group.batches));
        self.groups += 1;
        Ok(())
    }

    /// Waits for the oldest row group, and writes it. Returns whether there was one.
    fn write_oldest(&mut self) -> Result<bool, ParquetError> {
        let Some(chunks) = self.workers.pop().transpose()? else { return Ok(false) };
        let mut group = self.file.next_row_group()?;
        chunks.into_iter().try_for_each(|chunk| chunk.append_to_row_group(&mut group))?;
        group.close().map(|_| true)
    }
}

fn encode(
    mut writers: Vec<ArrowColumnWriter>,
    batches: Vec<RecordBatch>,
) -> Result<Vec<ArrowColumnChunk>, ParquetError> {
    for batch in batches {
        let mut writers = writers.iter_mut();
        for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
            compute_leaves(field, column)?
                .iter()
                .zip(&mut writers)
                .try_for_each(|(leaf, own)| own.write(leaf))?;
        }
    }
    writers.into_iter().map(ArrowColumnWriter::close).collect()
}

impl<W: Write + Send> ResultWriter for Parquet<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        if batch.num_rows() == 0 {
            return Ok(());
        }
        let (batch, group) = (Limits::KeysAndStructs.apply(&renamed(batch, &self.schema)?)?, &mut self.group);
        group.rows += batch.num_rows();
        // The counter takes a shared dictionary once, but a slice with all of its buffers.
        let sliced = batch.columns().iter().map(|column| column.to_data().get_slice_memory_size());
        group.bytes += group.counter.count_batch(&batch).min(sliced.sum::<Result<_, _>>()?);
        group.batches.push(batch);
        if group.rows >= GROUP_ROWS || group.bytes >= GROUP_BYTES {
            self.end_group()?;
        }
        Ok(())
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        if self.group.rows > 0 {
            self.end_group()?;
        }
        while self.write_oldest()? {}
        Ok(self.file.into_inner()?.flush()?)
    }
}
