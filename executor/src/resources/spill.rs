//! Files for data that a query cannot hold in memory. The files have no names, so none outlives its process.

use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Instant,
};

use arrow::datatypes::SchemaRef;
use bytes::Bytes;
use datafusion::{
    common::{Result, exec_datafusion_err, runtime::SpawnedTask},
    execution::{SpillFile, SpillWriter, TaskContext, TempFileFactory},
    physical_plan::{
        SpillManager,
        metrics::{ExecutionPlanMetricsSet, SpillMetrics},
    },
};
use futures::Stream;
use genomdb_storage::TempFile;

use super::phase::Phases;

/// Bytes that are read at a time.
const PIECE_BYTES: usize = 256 << 10;

/// Returns the writer and reader of the files to which an operator spills rows.
pub(crate) fn files(
    schema: SchemaRef,
    metrics: &ExecutionPlanMetricsSet,
    context: &TaskContext,
) -> SpillManager {
    SpillManager::new(context.runtime_env(), SpillMetrics::new(metrics, 0), schema)
}

/// The directory for spill files, created with the first of them.
#[derive(Debug)]
pub(crate) struct SpillDirectory {
    path: PathBuf,
    /// The bytes of the files that still exist.
    bytes: AtomicU64,
    phases: Arc<Phases>,
}

impl SpillDirectory {
    pub(crate) fn new(path: &Path, phases: Arc<Phases>) -> Arc<Self> {
        Arc::new(Self { path: path.to_owned(), bytes: AtomicU64::new(0), phases })
    }

    pub(crate) fn create(self: &Arc<Self>) -> Result<Spill> {
        let create = || {
            fs::create_dir_all(&self.path)?;
            TempFile::new_in(&self.path)
        };
        let file = create().map_err(|error| {
            exec_datafusion_err!(
                "the query exceeds its memory limit and cannot spill to {}: {error}",
                self.path.display()
            )
        })?;
        Ok(Spill { file, size: Arc::new(Size { bytes: AtomicU64::new(0), directory: Arc::clone(self) }) })
    }

    /// Adds to the error of a write of `bytes` how much space the query needed.
    fn explain(&self, error: &io::Error, bytes: u64) -> io::Error {
        let (path, needed) = (self.path.display(), self.bytes.load(Ordering::Relaxed) + bytes);
        let message = format!(
            "the query exceeds its memory limit, and needs at least {} MiB to spill to {path}: {error}",
            needed.div_ceil(1 << 20)
        );
        io::Error::new(error.kind(), message)
    }
}

/// Creates the files of DataFusion's operators.
#[derive(Debug)]
pub(crate) struct SpillFactory(pub(crate) Arc<SpillDirectory>);

impl TempFileFactory for SpillFactory {
    fn create_temp_file(&self, _description: &str) -> Result<Arc<dyn SpillFile>> {
        Ok(Arc::new(self.0.create()?))
    }
}

/// A spill file. Its clones share it.
#[derive(Clone)]
pub(crate) struct Spill {
    file: TempFile,
    size: Arc<Size>,
}

/// The size of a file, which counts for its directory as long as the file exists.
struct Size {
    bytes: AtomicU64,
    directory: Arc<SpillDirectory>,
}

impl Drop for Size {
    fn drop(&mut self) {
        self.directory.bytes.fetch_sub(*self.bytes.get_mut(), Ordering::Relaxed);
    }
}

impl Spill {
    /// Adds bytes, and returns their offset. Only one thread at a time may append.
    pub(crate) fn append(&self, bytes: &[u8]) -> io::Result<u64> {
        let (length, directory) = (bytes.len() as u64, &self.size.directory);
        self.file.append(bytes).map_err(|error| directory.explain(&error, length))?;
        directory.phases.write_spill(length);
        directory.bytes.fetch_add(length, Ordering::Relaxed);
        Ok(self.size.bytes.fetch_add(length, Ordering::Relaxed))
    }

    pub(crate) fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.size.directory.phases.read_spill(buffer.len() as u64, Instant::now());
        self.file.read_exact_at(buffer, offset)
    }
}

impl SpillFile for Spill {
    fn size(&self) -> Option<u64> {
        Some(self.size.bytes.load(Ordering::Relaxed))
    }

    fn read_stream(&self) -> Result<Pin<Box<dyn Stream<Item = Result<Bytes>> + Send>>> {
        let (file, directory) = (self.file.clone(), Arc::clone(&self.size.directory));
        Ok(Box::pin(futures::stream::try_unfold(0, move |offset| {
            let (file, phases) = (file.clone(), Arc::clone(&directory.phases));
            async move {
                let piece = SpawnedTask::spawn_blocking(move || read(&file, offset)).await;
                let piece = piece.map_err(|error| exec_datafusion_err!("{error}"))??;
                phases.read_spill(piece.len() as u64, Instant::now());
                let next = offset + piece.len() as u64;
                Ok((!piece.is_empty()).then_some((piece, next)))
            }
        })))
    }

    fn open_writer(&self) -> Result<Box<dyn SpillWriter>> {
        Ok(Box::new(self.clone()))
    }
}

fn read(file: &TempFile, offset: u64) -> io::Result<Bytes> {
    let mut piece = vec![0; PIECE_BYTES];
    loop {
        match file.read_at(&mut piece, offset) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            read => {
                piece.truncate(read?);
                return Ok(piece.into());
            }
        }
    }
}

impl Write for Spill {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.append(bytes).map(|_| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl SpillWriter for Spill {
    fn finish(&mut self) -> Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_reports_the_space_of_the_files_that_still_exist() {
        let path = tempfile::tempdir().unwrap();
        let directory = SpillDirectory::new(path.path(), Arc::default());
        let (kept, dropped) = (directory.create().unwrap(), directory.create().unwrap());
        assert_eq!([kept.append(&[1; 1 << 20]).unwrap(), kept.append(&[2; 1 << 20]).unwrap()], [0, 1 << 20]);
        dropped.append(&[3; 1 << 20]).unwrap();
        drop(dropped);
        let error = directory.explain(&io::ErrorKind::StorageFull.into(), 100);
        assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        assert!(error.to_string().contains("needs at least 3 MiB to spill to "), "{error}");
    }
}
