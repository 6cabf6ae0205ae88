//! The records of a file or of a zoom level, in compressed blocks with their index.

use std::{
    io::{self, Write},
    path::Path,
};

use genomdb_encryption::TempFile;
use libdeflater::{CompressionLvl, Compressor};

use super::tree;

/// The most records of a block.
pub(super) const BLOCK_RECORDS: u16 = 1024;
/// The type of a bigWig's section whose values have a start and an end each.
const BEDGRAPH_SECTION: u8 = 1;

/// An interval on a contig, by the contig's number in the file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Span {
    pub(super) contig: u32,
    pub(super) start: u32,
    pub(super) end: u32,
}

/// Blocks in a temporary file.
pub(super) struct Blocks {
    file: TempFile,
    /// Whether each block begins with the header of a bigWig's section.
    are_sections: bool,
    /// The span and the compressed size of each block.
    written: Vec<(Span, u64)>,
    /// The span and the number of the records that are in no block yet.
    open: Option<(Span, u16)>,
    bytes: Vec<u8>,
    records: u64,
    /// The size of the largest block before compression.
    block_bytes: usize,
    compressor: Compressor,
}

impl Blocks {
    pub(super) fn new(directory: &Path, are_sections: bool) -> io::Result<Self> {
        let (file, compressor) = (TempFile::new_in(directory)?, Compressor::new(CompressionLvl::default()));
        let (written, bytes) = Default::default();
        Ok(Self { file, are_sections, written, open: None, bytes, records: 0, block_bytes: 0, compressor })
    }

    pub(super) const fn records(&self) -> u64 {
        self.records
    }

    pub(super) const fn blocks(&self) -> u64 {
        self.written.len() as u64
    }

    /// Adds a record, which begins at or after the one before.
    pub(super) fn push(&mut self, span: Span, fields: &[&[u8]]) -> io::Result<()> {
        if self.open.is_some_and(|(open, count)| open.contig != span.contig || count == BLOCK_RECORDS) {
            self.end_block()?;
        }
        let (open, count) = self.open.get_or_insert((span, 0));
        (open.end, *count) = (open.end.max(span.end), *count + 1);
        fields.iter().for_each(|field| self.bytes.extend_from_slice(field));
        self.records += 1;
        Ok(())
    }

    pub(super) fn end_block(&mut self) -> io::Result<()> {
        let Some((span, count)) = self.open.take() else { return Ok(()) };
        if self.are_sections {
            let position = [span.contig, span.start, span.end, 0, 0].into_iter().flat_map(u32::to_le_bytes);
            self.bytes.splice(..0, position.chain([BEDGRAPH_SECTION, 0]).chain(count.to_le_bytes()));
        }
        let mut compressed = vec![0; self.compressor.zlib_compress_bound(self.bytes.len())];
        let size = self.compressor.zlib_compress(&self.bytes, &mut compressed).map_err(io::Error::other)?;
        compressed.truncate(size);
        self.block_bytes = self.block_bytes.max(self.bytes.len());
        self.bytes.clear();
        self.written.push((span, size as u64));
        self.file.write_all(&compressed)
    }

    /// Lays out the ended blocks from an offset on: first a `count`, and last their index.
    pub(super) fn laid_out(self, count: Vec<u8>, offset: u64) -> Part {
        let first = offset + count.len() as u64;
        let index_offset = first + self.written.iter().map(|(_, size)| size).sum::<u64>();
        let index = tree::block_tree(&self.written, first, index_offset);
        let block_bytes = u32::try_from(self.block_bytes).unwrap_or(u32::MAX);
        Part { count, blocks: self.file, index, index_offset, block_bytes }
    }
}

/// Blocks with their offsets in the file.
pub(super) struct Part {
    count: Vec<u8>,
    blocks: TempFile,
    index: Vec<u8>,
    pub(super) index_offset: u64,
    /// The size of the largest block before compression.
    pub(super) block_bytes: u32,
}

impl Part {
    pub(super) const fn end(&self) -> u64 {
        self.index_offset + self.index.len() as u64
    }

    pub(super) fn write(mut self, output: &mut impl Write) -> io::Result<()> {
        output.write_all(&self.count)?;
        io::copy(&mut self.blocks, output)?;
        output.write_all(&self.index)
    }
}
