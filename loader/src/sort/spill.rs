//! Sorted runs in a file without a name: frames of records, each compressed by itself.
//!
//! A process may have far fewer files open than a sort has runs, so each worker writes all of its own into one.
//!
//! A frame is two little-endian u32 (its bytes, its compressed bytes) and a zstd frame with a checksum.
//! The file lives as long as the load, so its format may change at any time.

use std::{
    fs, io,
    marker::PhantomData,
    ops::Range,
    path::{Path, PathBuf},
};

use genomdb_storage::TempFile;
use zstd::bulk::{Compressor, Decompressor};

use super::spill_error;
use crate::{LoadError, sort::records::Sortable};

/// Bytes of records in a frame; one more record may follow.
pub(super) const FRAME_BYTES: usize = 256 << 10;

/// On 2 cores a spill is bound by compression, not by the disk: of a load of 5 M unsorted reads, which takes 16
/// processor seconds with level 1, this level saves 1.4.
const COMPRESSION_LEVEL: i32 = -3;

/// A spilled run, ready to be read from its start.
#[derive(Debug)]
pub(super) struct Spill<H> {
    directory: PathBuf,
    file: TempFile,
    /// The bytes of the file that have the rest of the run.
    rest: Range<u64>,
    kind: PhantomData<fn() -> H>,
}

/// Writes runs, one after the other.
pub(super) struct Writer {
    directory: PathBuf,
    file: TempFile,
    /// The bytes of the file that have the present run.
    run: Range<u64>,
    compressor: Compressor<'static>,
    frame: Vec<u8>,
    compressed: Vec<u8>,
}

impl Writer {
    pub(super) fn create(directory: &Path) -> Result<Self, LoadError> {
        let open = || {
            fs::create_dir_all(directory)?;
            let mut compressor = Compressor::new(COMPRESSION_LEVEL)?;
            compressor.include_checksum(true)?;
            Ok((TempFile::new_in(directory)?, compressor))
        };
        let (file, compressor) = open().map_err(spill_error(directory))?;
        let (directory, frame, compressed) = (directory.to_owned(), Vec::new(), Vec::new());
        Ok(Self { directory, file, run: 0..0, compressor, frame, compressed })
    }

    pub(super) fn push<H: Sortable>(
        &mut self,
        record: &H::Record<'_>,
        ordinal: u64,
    ) -> Result<(), LoadError> {
        self.frame.extend_from_slice(&ordinal.to_le_bytes());
        H::put(record, &mut self.frame);
        if self.frame.len() < FRAME_BYTES { Ok(()) } else { self.write_frame() }
    }

    fn write_frame(&mut self) -> Result<(), LoadError> {
        let result = self.try_write_frame();
        self.frame.clear();
        result.map_err(spill_error(&self.directory))
    }

    fn try_write_frame(&mut self) -> io::Result<()> {
        self.compressed.resize(8 + zstd::zstd_safe::compress_bound(self.frame.len()), 0);
        let (head, body) = self.compressed.split_first_chunk_mut::<8>().ok_or(io::ErrorKind::Other)?;
        let length = self.compressor.compress_to_buffer(&self.frame, body)?;
        let narrow = |length| u32::try_from(length).map_err(|_| io::ErrorKind::FileTooLarge);
        *head = (u64::from(narrow(self.frame.len())?) | u64::from(narrow(length)?) << 32).to_le_bytes();
        let written = self.compressed.get(..8 + length).ok_or(io::ErrorKind::Other)?;
        self.file.append(written)?;
        self.run.end += written.len() as u64;
        Ok(())
    }

    /// Ends the run; records that are pushed later belong to the next one.
    pub(super) fn finish<H>(&mut self) -> Result<Spill<H>, LoadError> {
        if !self.frame.is_empty() {
            self.write_frame()?;
        }
        let end = self.run.end;
        let rest = std::mem::replace(&mut self.run, end..end);
        Ok(Spill { directory: self.directory.clone(), file: self.file.clone(), rest, kind: PhantomData })
    }
}

/// Reads a spill record by record.
#[derive(derive_more::Debug)]
#[debug("Reader {{ rest: {:?}, .. }}", self.spill.rest)]
pub(super) struct Reader<H> {
    spill: Spill<H>,
    decompressor: Decompressor<'static>,
    frame: Vec<u8>,
    compressed: Vec<u8>,
    /// The offset of the next record in the frame.
    offset: usize,
}

impl<H: Sortable> Reader<H> {
    pub(super) fn open(spill: Spill<H>) -> Result<Self, LoadError> {
        let decompressor = Decompressor::new().map_err(spill_error(&spill.directory))?;
        Ok(Self { spill, decompressor, frame: Vec::new(), compressed: Vec::new(), offset: 0 })
    }

    /// Makes sure that a record is at the offset; false at the end.
    pub(super) fn advance(&mut self) -> Result<bool, LoadError> {
        if self.offset < self.frame.len() {
            return Ok(true);
        }
        self.read_frame().map_err(spill_error(&self.spill.directory))
    }

    fn read_frame(&mut self) -> io::Result<bool> {
        let Spill { file, rest, .. } = &mut self.spill;
        if rest.is_empty() {
            return Ok(false);
        }
        let mut head = [0; 8];
        file.read_exact_at(&mut head, rest.start)?;
        let lengths = u64::from_le_bytes(head);
        // This process wrote the lengths, and both are those of one frame.
        self.compressed.resize((lengths >> 32) as usize, 0);
        file.read_exact_at(&mut self.compressed, rest.start + 8)?;
        rest.start += 8 + (lengths >> 32);
        self.frame.clear();
        self.frame.reserve((lengths & 0xffff_ffff) as usize);
        self.decompressor.decompress_to_buffer(&self.compressed, &mut self.frame)?;
        self.offset = 0;
        Ok(true)
    }

    /// Returns the record at the offset, without copying its variable fields, its ordinal and its length.
    pub(super) fn peek(&self) -> Result<(H::Record<'_>, u64, usize), LoadError> {
        let parsed = self.frame.get(self.offset..).and_then(|bytes| {
            let (ordinal, rest) = bytes.split_first_chunk()?;
            let (record, length) = H::take(rest)?;
            Some((record, u64::from_le_bytes(*ordinal), ordinal.len() + length))
        });
        parsed.ok_or_else(|| spill_error(&self.spill.directory)(io::ErrorKind::InvalidData.into()))
    }

    /// Steps over a record of `length` bytes, as [`Reader::peek`] told.
    pub(super) fn consume(&mut self, length: usize) {
        self.offset += length;
    }
}
