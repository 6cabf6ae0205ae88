//! The bytes of a Parquet file: a local one, or a remote one that is read by range.

use std::{
    io::{self, BufReader, Read},
    ops::Range,
    sync::Arc,
};

use bytes::Bytes;
use genomdb_encryption::TempFile;
use parquet::{
    errors::{ParquetError, Result},
    file::reader::{ChunkReader, Length},
};

/// Begins to fetch a range of a remote file, and returns a function that waits for its bytes.
pub type FetchRange = Arc<dyn Fn(Range<u64>) -> Box<dyn FnOnce() -> io::Result<Bytes> + Send> + Send + Sync>;

/// Bytes that cost less than another request; most footers have fewer.
const GAP_BYTES: u64 = 64 << 10;
/// The most bytes of a row group that are fetched in advance. Of further columns, each page is a request.
const HELD_BYTES_MAX: u64 = 128 << 20;

#[derive(Clone)]
pub(super) struct ParquetFile {
    fetch: FetchRange,
    size: u64,
    /// Of a remote file: the ranges that have been fetched, each with its offset.
    held: Option<Arc<[(u64, Bytes)]>>,
}

impl ParquetFile {
    pub(super) fn local(file: TempFile) -> Result<Self> {
        let size = file.size()?;
        let fetch: FetchRange = Arc::new(move |range| {
            let mut bytes = vec![0; (range.end - range.start) as usize];
            let read = file.read_exact_at(&mut bytes, range.start);
            Box::new(move || read.map(|()| bytes.into()))
        });
        Ok(Self { fetch, size, held: None })
    }

    pub(super) fn remote(size: u64, fetch: FetchRange) -> Result<Self> {
        let footer = size.saturating_sub(GAP_BYTES)..size;
        Self { fetch, size, held: Some(Arc::default()) }.holding(vec![footer])
    }

    /// Fetches ranges of a remote file at the same time; neighbours share a request.
    pub(super) fn holding(self, mut ranges: Vec<Range<u64>>) -> Result<Self> {
        let Some(held) = &self.held else { return Ok(self) };
        let mut left = HELD_BYTES_MAX;
        ranges.retain(|range| {
            range.end <= self.size && (self.held_from(range.start).len() as u64) < range.end - range.start
        });
        ranges
            .retain(|range| left.checked_sub(range.end - range.start).inspect(|rest| left = *rest).is_some());
        ranges.sort_by_key(|range| range.start);
        ranges.dedup_by(|next, last| {
            let is_near = next.start <= last.end + GAP_BYTES;
            last.end = if is_near { last.end.max(next.end) } else { last.end };
            is_near
        });
        let requests = Vec::from_iter(ranges.into_iter().map(|range| (range.start, (self.fetch)(range))));
        let fetched = requests.into_iter().map(|(start, wait)| Ok((start, wait()?)));
        Ok(Self { held: Some(fetched.chain(held.iter().cloned().map(Ok)).collect::<Result<_>>()?), ..self })
    }

    /// Returns the bytes from an offset on that have been fetched.
    fn held_from(&self, offset: u64) -> Bytes {
        let mut held = self.held.as_deref().unwrap_or_default().iter();
        let own = held.find(|(start, bytes)| (*start..start + bytes.len() as u64).contains(&offset));
        own.map(|(start, bytes)| bytes.slice((offset - start) as usize..)).unwrap_or_default()
    }
}

impl Length for ParquetFile {
    fn len(&self) -> u64 {
        self.size
    }
}

impl ChunkReader for ParquetFile {
    type T = io::Chain<io::Cursor<Bytes>, BufReader<Rest>>;

    fn get_read(&self, start: u64) -> Result<Self::T> {
        let held = self.held_from(start);
        let rest = Rest { file: self.clone(), offset: start + held.len() as u64 };
        Ok(io::Cursor::new(held).chain(BufReader::new(rest)))
    }

    fn get_bytes(&self, start: u64, length: usize) -> Result<Bytes> {
        let mut bytes = self.held_from(start);
        if bytes.len() < length && length as u64 <= self.size.saturating_sub(start) {
            bytes = (self.fetch)(start..start + length as u64)()?;
        }
        if bytes.len() < length {
            return Err(ParquetError::EOF(format!("the file lacks {length} bytes at offset {start}")));
        }
        Ok(bytes.slice(..length))
    }
}

/// Reads a file from an offset on.
pub(super) struct Rest {
    file: ParquetFile,
    offset: u64,
}

impl Read for Rest {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.size.saturating_sub(self.offset).min(buffer.len() as u64);
        let bytes = self.file.get_bytes(self.offset, length as usize)?;
        self.offset += length;
        bytes.as_ref().read(buffer)
    }
}
