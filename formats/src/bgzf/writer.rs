//! Writes BGZF, as `bgzip` does: any gunzip reads it, and samtools and tabix find their way in it.

use std::{
    collections::VecDeque,
    io::{self, Write},
    thread::{self, JoinHandle},
};

use libdeflater::{CompressionLvl, Compressor};

/// Bytes that go into one block: however little they shrink, the block stays below 64 KiB.
const BLOCK_BYTES: usize = 0xff00;
/// The header of a block up to its length: gzip with one extra field, `BC`, of two bytes.
const HEADER: [u8; 16] = [0x1f, 0x8b, 8, 4, 0, 0, 0, 0, 0, 0xff, 6, 0, b'B', b'C', 2, 0];
/// Bytes around the compressed ones: the header with the length, CRC32 and ISIZE.
const FRAME_BYTES: usize = HEADER.len() + 2 + 8;
/// SAM v1 § 4.1.2: an empty block, by which readers know that the file is whole.
const END: [u8; 28] =
    [0x1f, 0x8b, 8, 4, 0, 0, 0, 0, 0, 0xff, 6, 0, b'B', b'C', 2, 0, 0x1b, 0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// Blocks that a thread compresses at once.
const BLOCKS_PER_THREAD: usize = 16;

/// The offsets at which the blocks of a file begin, before and after compression.
#[derive(Clone, Debug)]
pub struct BlockStarts(Vec<(u64, u64)>);

impl Default for BlockStarts {
    fn default() -> Self {
        Self(vec![(0, 0)])
    }
}

impl BlockStarts {
    /// Appends a block of which the bytes are known before and after compression.
    fn push(&mut self, (bytes, packed): (usize, usize)) {
        let (start, packed_start) = self.0.last().copied().unwrap_or_default();
        self.0.push((start + bytes as u64, packed_start + packed as u64));
    }

    /// Returns the index that `bgzip` writes: for each block but the first, where it begins in the file, and where its
    /// bytes begin before compression.
    pub(crate) fn to_gzi(&self) -> io::Result<Vec<u8>> {
        // Behind the last block with bytes, an empty one ends the file.
        let blocks = self.0.get(1..self.0.len() - 1).unwrap_or_default();
        let blocks: Vec<_> = blocks.iter().map(|(start, packed)| (*packed, *start)).collect();
        let mut writer = noodles_bgzf::gzi::io::Writer::new(Vec::new());
        writer.write_index(&blocks.into())?;
        Ok(writer.into_inner())
    }

    /// Returns the offset of a byte as indexes have it: the start of its block in the file, and after it, in 16 bits,
    /// its offset in the block.
    pub fn virtual_offset(&self, byte: u64) -> u64 {
        let after = self.0.partition_point(|(start, _)| *start <= byte);
        let (start, packed_start) = self.0.get(after.saturating_sub(1)).copied().unwrap_or_default();
        packed_start << 16 | (byte - start)
    }
}

/// Compresses what is written into blocks.
pub struct BgzfWriter<W: Write> {
    output: W,
    blocks: BlockStarts,
    level: CompressionLvl,
    threads: usize,
    /// The threads that compress while more bytes come, in the order of their bytes.
    running: VecDeque<JoinHandle<(io::Result<Packed>, Work)>>,
    idle: Vec<Work>,
    /// Bytes that are not compressed yet.
    waiting: Vec<u8>,
    /// The number of bytes that are compressed together.
    waiting_max: usize,
}

impl<W: Write> BgzfWriter<W> {
    /// Compresses into `output`, on the caller's thread.
    pub fn new(output: W) -> Self {
        Self::with_threads(output, 1)
    }

    /// Writes blocks for a reader in the same process: their bytes stay as they are.
    pub(super) fn uncompressed(output: W) -> Self {
        Self::at_level(output, 1, CompressionLvl::new(0).unwrap_or_default())
    }

    /// Compresses into `output` with so many threads, from 1 to 64.
    pub fn with_threads(output: W, threads: usize) -> Self {
        Self::at_level(output, threads.clamp(1, 64), CompressionLvl::default())
    }

    /// As [`BgzfWriter::with_threads`], for a file whose size matters less than the time.
    pub fn fast(output: W, threads: usize) -> Self {
        Self::at_level(output, threads.clamp(1, 64), CompressionLvl::new(1).unwrap_or_default())
    }

    fn at_level(output: W, threads: usize, level: CompressionLvl) -> Self {
        let blocks = if threads == 1 { 1 } else { BLOCKS_PER_THREAD };
        Self {
            output,
            blocks: BlockStarts::default(),
            level,
            threads,
            running: VecDeque::new(),
            idle: Vec::new(),
            waiting: Vec::new(),
            waiting_max: blocks * BLOCK_BYTES,
        }
    }

    /// Returns the output. Between two blocks, after a flush, the caller may change it.
    pub const fn get_mut(&mut self) -> &mut W {
        &mut self.output
    }

    /// Returns where the blocks begin that are written; after a flush, these are all.
    pub const fn blocks(&self) -> &BlockStarts {
        &self.blocks
    }

    /// Writes the waiting bytes and the mark of the end, and returns the output.
    ///
    /// # Errors
    ///
    /// If the output refuses the bytes.
    pub fn finish(mut self) -> io::Result<W> {
        self.flush()?;
        self.output.write_all(&END)?;
        self.output.flush()?;
        Ok(self.output)
    }

    /// Has the waiting bytes compressed: by another thread, if there are several.
    fn send(&mut self) -> io::Result<()> {
        let mut work = self.idle.pop().unwrap_or_else(|| (Compressor::new(self.level), Vec::new()));
        std::mem::swap(&mut work.1, &mut self.waiting);
        let run = move || (pack(&work.1, &mut work.0), work);
        if self.threads == 1 {
            return self.put(run());
        }
        self.running.push_back(thread::Builder::new().spawn(run)?);
        self.catch_up(self.threads)
    }

    /// Writes what threads have compressed, until no more than `left` run.
    fn catch_up(&mut self, left: usize) -> io::Result<()> {
        while self.running.len() > left
            && let Some(thread) = self.running.pop_front()
        {
            self.put(thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))?;
        }
        Ok(())
    }

    fn put(&mut self, (packed, mut work): (io::Result<Packed>, Work)) -> io::Result<()> {
        work.1.clear();
        self.idle.push(work);
        let (packed, lengths) = packed?;
        self.output.write_all(&packed)?;
        lengths.into_iter().for_each(|lengths| self.blocks.push(lengths));
        Ok(())
    }
}

/// A compressor with its bytes.
type Work = (Compressor, Vec<u8>);

/// Compressed blocks, one after the other, and the bytes of each before and after compression.
type Packed = (Vec<u8>, Vec<(usize, usize)>);

fn pack(bytes: &[u8], compressor: &mut Compressor) -> io::Result<Packed> {
    let blocks = bytes.chunks(BLOCK_BYTES);
    let (mut packed, mut lengths) = (Vec::new(), Vec::with_capacity(blocks.len()));
    for block in blocks {
        let start = packed.len();
        packed.resize(start + FRAME_BYTES + compressor.deflate_compress_bound(block.len()), 0);
        let body = start + HEADER.len() + 2;
        let space = packed.get_mut(body..).unwrap_or_default();
        let deflated = compressor.deflate_compress(block, space).map_err(io::Error::other)?;
        packed.truncate(body + deflated);
        // The header holds the length of the whole block less one, so that 64 KiB fit into two bytes.
        let length = u16::try_from(FRAME_BYTES + deflated - 1).map_err(io::Error::other)?;
        let header = HEADER.into_iter().chain(length.to_le_bytes());
        packed.iter_mut().skip(start).zip(header).for_each(|(out, byte)| *out = byte);
        packed.extend(libdeflater::crc32(block).to_le_bytes());
        packed.extend(u32::try_from(block.len()).map_err(io::Error::other)?.to_le_bytes());
        lengths.push((block.len(), packed.len() - start));
    }
    Ok((packed, lengths))
}

impl<W: Write> Write for BgzfWriter<W> {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        let taken = new.len().min(self.waiting_max - self.waiting.len());
        self.waiting.extend_from_slice(new.get(..taken).unwrap_or_default());
        if self.waiting.len() == self.waiting_max {
            self.send()?;
        }
        Ok(taken)
    }

    /// Ends the block, so that all that was written can be read.
    fn flush(&mut self) -> io::Result<()> {
        if !self.waiting.is_empty() {
            self.send()?;
        }
        self.catch_up(0)?;
        self.output.flush()
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn what_is_written_is_read_again() {
        // Text, and bytes that do not shrink.
        let noise = (0..200_000_u64).map(|at| (at.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as u8);
        for bytes in [
            Vec::new(),
            b"a line\n".to_vec(),
            vec![b'A'; 1 << 18],
            noise.collect(),
            (0..1_000_001_u32).flat_map(u32::to_le_bytes).collect(),
        ] {
            let threads = 1 + bytes.len() % 3;
            let mut writer = BgzfWriter::with_threads(Vec::new(), threads);
            let (first, second) = bytes.split_at(bytes.len() / 3);
            writer.write_all(first).unwrap();
            writer.flush().unwrap();
            writer.write_all(second).unwrap();
            let written = writer.finish().unwrap();
            let mut read = Vec::new();
            flate2::read::MultiGzDecoder::new(written.as_slice()).read_to_end(&mut read).unwrap();
            assert!(read == bytes, "{} bytes", bytes.len());
            let mut read = Vec::new();
            noodles_bgzf::io::Reader::new(written.as_slice()).read_to_end(&mut read).unwrap();
            assert!(read == bytes && written.ends_with(&END), "{} bytes", bytes.len());
        }
    }
}
