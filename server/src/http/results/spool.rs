//! The rows of a result in a file without a name: when the result is deleted or expires, or the server ends, the
//! file system has the space back.
//!
//! The file is a series of *parts*, each an Arrow stream with its own dictionaries. So reading can begin at any
//! part, and the last rows of millions cost as much as the first.

use std::{
    io::{self, BufReader, BufWriter, Write},
    ops::Range,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use arrow::{
    array::RecordBatch,
    datatypes::SchemaRef,
    error::ArrowError,
    ipc::{reader::StreamReader, writer::StreamWriter},
};
use datafusion::{
    execution::SendableRecordBatchStream, physical_plan::stream::RecordBatchReceiverStreamBuilder,
};
use genomdb_engine::Statement;
use genomdb_storage::TempFile;
use parking_lot::Mutex;

/// The most bytes of all kept results.
const BYTES_MAX: u64 = 10 << 30;
/// The bytes at which a part ends. They count from the end of its first batch, which brings the dictionaries.
const PART_BYTES: u64 = 1 << 20;
/// The number of batches that are read ahead of a reader.
const READ_AHEAD: usize = 2;
const BUFFER_BYTES: usize = 64 << 10;

/// The rows of a result, as far as they are written.
#[derive(Debug)]
pub(in crate::http) struct Stored {
    pub(in crate::http) statement: Statement,
    schema: SchemaRef,
    file: TempFile,
    parts: Mutex<Vec<Part>>,
    bytes: AtomicU64,
    /// The bytes of all results.
    held: Arc<AtomicU64>,
}

#[derive(Clone, Debug)]
struct Part {
    /// The place of the part in the file.
    offset: u64,
    /// The numbers of the rows that are written whole.
    rows: Range<u64>,
}

impl Drop for Stored {
    fn drop(&mut self) {
        self.held.fetch_sub(*self.bytes.get_mut(), Ordering::Relaxed);
    }
}

impl Stored {
    /// Returns the number of rows that can be read.
    pub(in crate::http) fn count(&self) -> u64 {
        self.parts.lock().last().map_or(0, |part| part.rows.end)
    }

    /// Returns the rows with these numbers, as far as there are any. Needs a runtime; a thread that may block reads
    /// the file.
    pub(in crate::http) fn rows(self: &Arc<Self>, wanted: Range<u64>) -> SendableRecordBatchStream {
        let mut builder = RecordBatchReceiverStreamBuilder::new(Arc::clone(&self.schema), READ_AHEAD);
        let (stored, sender) = (Arc::clone(self), builder.tx());
        builder.spawn_blocking(move || {
            Ok(stored.read(&wanted, |batch| sender.blocking_send(Ok(batch)).is_ok())?)
        });
        builder.build()
    }

    /// Reads rows for as long as `take` takes them.
    fn read(&self, wanted: &Range<u64>, take: impl Fn(RecordBatch) -> bool) -> Result<(), ArrowError> {
        let shared = |rows: &Range<u64>| rows.start.max(wanted.start)..rows.end.min(wanted.end);
        let parts: Vec<_> =
            self.parts.lock().iter().filter(|part| !shared(&part.rows).is_empty()).cloned().collect();
        for Part { offset, rows } in parts {
            let source = BufReader::with_capacity(BUFFER_BYTES, self.file.reader_at(offset));
            let mut batches = StreamReader::try_new(source, None)?;
            let mut first = rows.start;
            while first < shared(&rows).end {
                let batch = batches.next().ok_or(io::Error::from(io::ErrorKind::UnexpectedEof))??;
                let next = first + batch.num_rows() as u64;
                let Range { start, end } = shared(&(first..next));
                if start < end && !take(batch.slice((start - first) as usize, (end - start) as usize)) {
                    return Ok(());
                }
                first = next;
            }
        }
        Ok(())
    }
}

/// The writer of a result.
pub(super) struct Spool {
    stored: Arc<Stored>,
    /// The stream of the last part, and the size of the file at which that ends.
    open: Option<(StreamWriter<BufWriter<Counted>>, u64)>,
}

impl Spool {
    pub(super) fn begin(
        folder: &Path,
        statement: Statement,
        schema: SchemaRef,
        held: Arc<AtomicU64>,
    ) -> io::Result<Self> {
        std::fs::create_dir_all(folder)?;
        let file = TempFile::new_in(folder)?;
        let stored =
            Stored { statement, schema, file, parts: Mutex::default(), bytes: AtomicU64::new(0), held };
        Ok(Self { stored: Arc::new(stored), open: None })
    }

    pub(super) fn stored(&self) -> Arc<Stored> {
        Arc::clone(&self.stored)
    }

    /// Adds rows, which can be read from then on.
    pub(super) fn write(&mut self, batch: &RecordBatch) -> io::Result<()> {
        let stored = &self.stored;
        let size = || stored.bytes.load(Ordering::Relaxed);
        let (mut writer, end) = match self.open.take().filter(|(_, end)| size() < *end) {
            Some((writer, end)) => (writer, Some(end)),
            None => {
                let first = stored.count();
                stored.parts.lock().push(Part { offset: size(), rows: first..first });
                let file = BufWriter::with_capacity(BUFFER_BYTES, Counted(Arc::clone(stored)));
                (StreamWriter::try_new(file, &stored.schema).map_err(io::Error::other)?, None)
            }
        };
        writer.write(batch).and_then(|()| writer.flush()).map_err(io::Error::other)?;
        if let Some(part) = stored.parts.lock().last_mut() {
            part.rows.end += batch.num_rows() as u64;
        }
        self.open = Some((writer, end.unwrap_or(size() + PART_BYTES)));
        Ok(())
    }
}

/// The end of a result's file; its bytes count among those of all results.
struct Counted(Arc<Stored>);

impl Write for Counted {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = bytes.len() as u64;
        self.0.bytes.fetch_add(count, Ordering::Relaxed);
        if self.0.held.fetch_add(count, Ordering::Relaxed) + count > BYTES_MAX {
            return Err(io::Error::other(format!("unfetched results take more than {BYTES_MAX} bytes")));
        }
        self.0.file.append(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
