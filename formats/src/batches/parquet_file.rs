//! A file, or the temporary copy of a pipe, as the input of the Parquet reader.

use std::io::BufReader;

use bytes::Bytes;
use genomdb_encryption::TempFile;
use parquet::{
    errors::{ParquetError, Result},
    file::reader::{ChunkReader, Length},
};

pub(super) struct ParquetFile {
    file: TempFile,
    size: u64,
}

impl ParquetFile {
    pub(super) fn new(file: TempFile) -> Result<Self> {
        Ok(Self { size: file.size()?, file })
    }
}

impl Length for ParquetFile {
    fn len(&self) -> u64 {
        self.size
    }
}

impl ChunkReader for ParquetFile {
    type T = BufReader<TempFile>;

    fn get_read(&self, start: u64) -> Result<Self::T> {
        Ok(BufReader::new(self.file.reader_at(start)))
    }

    fn get_bytes(&self, start: u64, length: usize) -> Result<Bytes> {
        if length as u64 > self.size.saturating_sub(start) {
            return Err(ParquetError::EOF(format!("the file lacks {length} bytes at offset {start}")));
        }
        let mut bytes = vec![0; length];
        self.file.read_exact_at(&mut bytes, start)?;
        Ok(bytes.into())
    }
}
