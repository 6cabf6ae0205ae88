//! Files for data that a query cannot hold in memory. The files have no names, so none outlives its process.

use std::{
    fs,
    io::{self, Write},
    path::PathBuf,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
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
pub(crate) struct SpillDirectory(pub(crate) PathBuf);

impl TempFileFactory for SpillDirectory {
    fn create_temp_file(&self, _description: &str) -> Result<Arc<dyn SpillFile>> {
        let create = || {
            fs::create_dir_all(&self.0)?;
            TempFile::new_in(&self.0)
        };
        let file = create().map_err(|error| {
            exec_datafusion_err!(
                "the query exceeds its memory limit and cannot spill to {}: {error}",
                self.0.display()
            )
        })?;
        Ok(Arc::new(Spill { file, bytes: Arc::default() }))
    }
}

#[derive(Clone)]
struct Spill {
    file: TempFile,
    bytes: Arc<AtomicU64>,
}

impl SpillFile for Spill {
    fn size(&self) -> Option<u64> {
        Some(self.bytes.load(Ordering::Relaxed))
    }

    fn read_stream(&self) -> Result<Pin<Box<dyn Stream<Item = Result<Bytes>> + Send>>> {
        let file = self.file.clone();
        Ok(Box::pin(futures::stream::try_unfold(0, move |offset| {
            let file = file.clone();
            async move {
                let piece = SpawnedTask::spawn_blocking(move || read(&file, offset)).await;
                let piece = piece.map_err(|error| exec_datafusion_err!("{error}"))??;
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
        let written = self.file.write(bytes)?;
        self.bytes.fetch_add(written as u64, Ordering::Relaxed);
        Ok(written)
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
