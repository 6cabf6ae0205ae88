//! A file whose bytes a server sends in rows.

use std::path::Path;

use arrow::{
    array::{AsArray as _, RecordBatch},
    datatypes::UInt64Type,
};
use genomdb_engine::output::{OutputError, ResultFile, ResultFileError, ResultFileFormat, ResultFormat};

/// A file that is being received. It appears whole with [`Download::finish`], or not at all.
pub struct Download {
    file: ResultFile,
    records: u64,
}

impl Download {
    /// Begins the file.
    ///
    /// # Errors
    ///
    /// If it cannot be written.
    pub fn create(path: &Path) -> Result<Self, ResultFileError> {
        let format = ResultFileFormat { format: Some(ResultFormat::Bytes), is_compressed: false };
        Ok(Self { file: ResultFile::with_format(path, format)?, records: 0 })
    }

    /// Appends the bytes of a batch.
    ///
    /// # Errors
    ///
    /// If they cannot be written.
    pub fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        ResultFormat::Bytes.writer(batch.schema(), &mut self.file)?.write(batch)?;
        let counts = batch.columns().get(1).and_then(|column| column.as_primitive_opt::<UInt64Type>());
        self.records += counts.into_iter().flatten().flatten().sum::<u64>();
        Ok(())
    }

    /// Returns the number of records so far.
    pub const fn records(&self) -> u64 {
        self.records
    }

    /// Gives the file its name, and returns the number of its records.
    ///
    /// # Errors
    ///
    /// If it cannot be written.
    pub fn finish(self) -> Result<u64, ResultFileError> {
        self.file.finish().map(|()| self.records)
    }
}
