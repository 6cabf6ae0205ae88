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
    common::runtime::SpawnedTask, error::DataFusionError, execution::SendableRecordBatchStream,
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use genomdb_engine::{Share, Statement};
use genomdb_storage::TempFile;
use parking_lot::Mutex;

use super::BYTES_MAX;

/// The bytes at which a part ends. They count from the end of its first batch, which brings the dictionaries.
const PART_BYTES: u64 = 1 << 20;
const BUFFER_BYTES: usize = 64 << 10;

/// The rows of a result, as far as they are written.
#[derive(Debug)]
pub(in crate::http) struct Stored {
    pub(in crate::http) statement: Statement,
    schema: SchemaRef,
    file: TempFile,
    parts: Mutex<Vec<Part>>,
    bytes: AtomicU64,
    /// These bytes, among those of all results.
    held: Mutex<Share>,
}

#[derive(Clone, Debug)]
struct Part {
    /// The offset of the part in the file.
    offset: u64,
    /// The numbers of the rows that are written whole.
    rows: Range<u64>,
}

impl Stored {
    /// Returns the number of rows that can be read.
    pub(in crate::http) fn count(&self) -> u64 {
        self.parts.lock().last().map_or(0, |part| part.rows.end)
    }

    /// Returns the rows with these numbers, as far as there are any. A part is read when the reader wants it, so that a
    /// reader who stalls keeps no thread.
    pub(in crate::http) fn rows(self: &Arc<Self>, wanted: Range<u64>) -> SendableRecordBatchStream {
        let overlaps = |part: &&Part| part.rows.start.max(wanted.start) < part.rows.end.min(wanted.end);
        let (parts, stored) =
            (Vec::from_iter(self.parts.lock().iter().filter(overlaps).cloned()), Arc::clone(self));
        let batches = stream::iter(parts).then(move |part| {
            let (stored, wanted) = (Arc::clone(&stored), wanted.clone());
            SpawnedTask::spawn_blocking(move || stored.read(part, &wanted))
        });
        let batches = batches
            .map(|read| Ok::<_, DataFusionError>(stream::iter(read.map_err(io::Error::other)??).map(Ok)));
        Box::pin(RecordBatchStreamAdapter::new(Arc::clone(&self.schema), batches.try_flatten()))
    }

    fn read(&self, Part { offset, rows }: Part, wanted: &Range<u64>) -> Result<Vec<RecordBatch>, ArrowError> {
        let source = BufReader::with_capacity(BUFFER_BYTES, self.file.reader_at(offset));
        let (mut batches, mut first, mut found) =
            (StreamReader::try_new(source, None)?, rows.start, Vec::new());
        while first < rows.end.min(wanted.end) {
            let batch = batches.next().ok_or(io::Error::from(io::ErrorKind::UnexpectedEof))??;
            let next = first + batch.num_rows() as u64;
            let (start, end) = (first.max(wanted.start), next.min(wanted.end));
            found
                .extend((start < end).then(|| batch.slice((start - first) as usize, (end - start) as usize)));
            first = next;
        }
        Ok(found)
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
        directory: &Path,
        statement: Statement,
        schema: SchemaRef,
        held: Share,
    ) -> io::Result<Self> {
        std::fs::create_dir_all(directory)?;
        let file = TempFile::new_in(directory)?;
        let stored = Stored {
            statement,
            schema,
            file,
            parts: Mutex::default(),
            bytes: AtomicU64::new(0),
            held: Mutex::new(held),
        };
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
        if !self.0.held.lock().grow(count) {
            return Err(io::Error::other(format!("unfetched results take more than {BYTES_MAX} bytes")));
        }
        self.0.file.append(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
