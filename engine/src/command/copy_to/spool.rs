//! Rows that wait for their file: in memory, and beyond a limit in a file without a name.

use std::{
    fs,
    io::{self, BufWriter},
    path::{Path, PathBuf},
};

use arrow::{
    array::RecordBatch,
    compute::concat_batches,
    error::ArrowError,
    ipc::{reader::StreamReader, writer::StreamWriter},
};
use genomdb_storage::TempFile;

use crate::QueryError;

/// The most bytes of rows that wait in memory.
const MEMORY_BYTES_MAX: usize = 64 << 20;

/// Batches of rows, read on a thread that may block.
pub(super) type Batches<'a> = Box<dyn Iterator<Item = Result<RecordBatch, QueryError>> + 'a>;

/// Keeps batches in their order.
pub(super) struct Spool {
    directory: PathBuf,
    first: Vec<RecordBatch>,
    bytes: usize,
    rest: Option<StreamWriter<BufWriter<TempFile>>>,
}

impl Spool {
    pub(super) fn new(directory: &Path) -> Self {
        Self { directory: directory.to_owned(), first: Vec::new(), bytes: 0, rest: None }
    }

    /// Returns spools that together keep as much in memory as one.
    pub(super) fn several(directory: &Path, count: usize) -> Vec<Self> {
        let bytes = MEMORY_BYTES_MAX - MEMORY_BYTES_MAX / count;
        (0..count).map(|_| Self { bytes, ..Self::new(directory) }).collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.first.is_empty() && self.rest.is_none()
    }

    pub(super) fn push(&mut self, batch: RecordBatch) -> Result<(), QueryError> {
        self.bytes += batch.get_array_memory_size();
        if self.bytes <= MEMORY_BYTES_MAX {
            self.first.push(batch);
            return Ok(());
        }
        self.spill(&batch).map_err(|error| failed(&self.directory, &error))
    }

    fn spill(&mut self, batch: &RecordBatch) -> Result<(), ArrowError> {
        if self.rest.is_none() {
            fs::create_dir_all(&self.directory)?;
            let file = TempFile::new_in(&self.directory)?;
            self.rest = Some(StreamWriter::try_new_buffered(file, &batch.schema())?);
        }
        self.rest.iter_mut().try_for_each(|rest| rest.write(batch))
    }

    pub(super) fn into_batches(self) -> Result<Batches<'static>, QueryError> {
        let Self { directory, first, rest, .. } = self;
        let read = |writer: StreamWriter<BufWriter<TempFile>>| {
            let file = writer.into_inner()?.into_inner().map_err(io::IntoInnerError::into_error)?;
            StreamReader::try_new_buffered(file, None)
        };
        let rest = rest.map(read).transpose().map_err(|error| failed(&directory, &error))?;
        let rest =
            rest.into_iter().flatten().map(move |batch| batch.map_err(|error| failed(&directory, &error)));
        Ok(Box::new(first.into_iter().map(Ok).chain(rest)))
    }
}

/// Joins small batches.
pub(super) fn joined(mut batches: Batches<'_>) -> Batches<'_> {
    const BYTES_MIN: usize = 8 << 20;
    let mut next = move || {
        let (mut parts, mut bytes) = (Vec::new(), 0);
        while bytes < BYTES_MIN
            && let Some(batch) = batches.next().transpose()?
        {
            bytes += batch.get_array_memory_size();
            parts.push(batch);
        }
        parts
            .first()
            .map(|first| concat_batches(first.schema_ref(), &parts).map_err(super::refused))
            .transpose()
    };
    Box::new(std::iter::from_fn(move || next().transpose()))
}

fn failed(directory: &Path, error: &ArrowError) -> QueryError {
    let kind = if let ArrowError::IoError(_, error) = error { error.kind() } else { io::ErrorKind::Other };
    super::failed(io::Error::new(kind, format!("cannot keep rows in {}: {error}", directory.display())))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, DictionaryArray, types::Int32Type};

    use super::*;

    #[test]
    fn batches_keep_their_order_beyond_the_limit() {
        let batch = |name: &str| {
            let names: ArrayRef = Arc::new(DictionaryArray::<Int32Type>::from_iter([name]));
            RecordBatch::try_from_iter([("name", names)]).unwrap()
        };
        let directory = tempfile::tempdir().unwrap();
        let mut spool = Spool::new(&directory.path().join("spill"));
        spool.push(batch("a")).unwrap();
        spool.bytes = MEMORY_BYTES_MAX;
        ["b", "c"].into_iter().for_each(|name| spool.push(batch(name)).unwrap());
        assert_eq!(spool.first.len(), 1);
        let read: Vec<_> = spool.into_batches().unwrap().map(Result::unwrap).collect();
        assert_eq!(read, ["a", "b", "c"].map(batch));
    }
}
