//! Chunks of a BGZF file as a BGZF file of their own: whole blocks as they are, and those that a chunk begins or
//! ends in packed anew.

use std::{
    io::{self, Cursor, Read, Seek, SeekFrom, Write as _},
    vec,
};

use super::{
    BgzfWriter,
    block::{BLOCK_INFLATED_BYTES_MAX, FIXED_HEADER_BYTES, Inflater, extra_field_bytes, rest_bytes},
};
use crate::region_index::Chunk;

/// Reads chunks of a file, one after the other, with the mark of the end after the last.
pub struct ChunkReader<R> {
    file: R,
    waiting: vec::IntoIter<Chunk>,
    /// Bytes that were packed anew.
    packed: Cursor<Vec<u8>>,
    /// The number of bytes that are handed out from the file as they are, and the offset after these at which the
    /// chunk ends.
    whole: (u64, u64),
    has_ended: bool,
}

impl<R: Read + Seek> ChunkReader<R> {
    /// Prepares to read chunks of a BGZF file.
    pub fn new(file: R, chunks: Vec<Chunk>) -> Self {
        let waiting = chunks.into_iter();
        Self { file, waiting, packed: Cursor::default(), whole: (0, 0), has_ended: false }
    }

    /// Reads the block at an offset: its bytes, inflated, and the offset after it. At the end of the file, there are
    /// none.
    fn block(&mut self, offset: u64) -> io::Result<(Vec<u8>, u64)> {
        let wrong = |reason: &str| {
            let reason = format!("the index does not match the file: at byte {offset}, {reason}");
            io::Error::new(io::ErrorKind::InvalidData, reason)
        };
        let mut block = Vec::new();
        self.file.seek(SeekFrom::Start(offset))?;
        if !self.append(FIXED_HEADER_BYTES, &mut block)? && block.is_empty() {
            return Ok((block, offset));
        }
        let extra = extra_field_bytes(&block).map_err(wrong)?;
        self.append(extra, &mut block)?;
        let rest = rest_bytes(&block).map_err(wrong)?;
        if !self.append(rest, &mut block)? {
            return Err(wrong("a block is truncated"));
        }
        let mut inflated = vec![0; BLOCK_INFLATED_BYTES_MAX];
        let length = Inflater::default().inflate(&block, &mut inflated).map_err(wrong)?;
        inflated.truncate(length);
        Ok((inflated, offset + block.len() as u64))
    }

    /// Appends the next bytes of the file; false, and fewer, where it ends.
    fn append(&mut self, length: usize, block: &mut Vec<u8>) -> io::Result<bool> {
        block.reserve(length);
        Ok(self.file.by_ref().take(length as u64).read_to_end(block)? == length)
    }

    fn pack(&mut self, bytes: &[u8]) -> io::Result<()> {
        let mut writer = BgzfWriter::uncompressed(Vec::new());
        writer.write_all(bytes)?;
        writer.flush()?;
        self.packed = Cursor::new(std::mem::take(writer.get_mut()));
        Ok(())
    }

    /// Prepares the next bytes; false after the last.
    fn advance(&mut self) -> io::Result<bool> {
        let (_, end) = std::mem::take(&mut self.whole);
        if end & 0xffff > 0 {
            // The last block of the chunk.
            let (bytes, _) = self.block(end >> 16)?;
            self.pack(bytes.get(..(end & 0xffff) as usize).unwrap_or(&bytes))?;
            return Ok(true);
        }
        if let Some((start, end)) = self.waiting.next() {
            let (offset, skipped) = (start >> 16, (start & 0xffff) as usize);
            let (bytes, next) = self.block(offset)?;
            let length = if end >> 16 == offset { (end & 0xffff) as usize } else { bytes.len() };
            self.pack(bytes.get(skipped..length.min(bytes.len())).unwrap_or_default())?;
            if end >> 16 > offset {
                self.file.seek(SeekFrom::Start(next))?;
                self.whole = ((end >> 16).saturating_sub(next), end);
            }
            return Ok(true);
        }
        if !std::mem::replace(&mut self.has_ended, true) {
            self.packed = Cursor::new(BgzfWriter::new(Vec::new()).finish()?);
            return Ok(true);
        }
        Ok(false)
    }
}

impl<R: Read + Seek> Read for ChunkReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if buffer.is_empty() {
            return Ok(0);
        }
        loop {
            let read = self.packed.read(buffer)?;
            if read > 0 {
                return Ok(read);
            }
            if self.whole.0 > 0 {
                let read = self.file.by_ref().take(self.whole.0).read(buffer)?;
                // A chunk to the end of the file goes on for ever.
                self.whole.0 = if read == 0 { 0 } else { self.whole.0 - read as u64 };
                if read > 0 {
                    return Ok(read);
                }
                self.whole.1 = 0;
            }
            if !self.advance()? {
                return Ok(0);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_are_a_file_of_their_own() {
        let bytes: Vec<u8> = (0..100_000_u32).flat_map(u32::to_le_bytes).collect();
        let mut writer = BgzfWriter::with_threads(Vec::new(), 2);
        writer.write_all(&bytes).unwrap();
        writer.flush().unwrap();
        let starts = writer.blocks().clone();
        let file = writer.finish().unwrap();
        let at = |byte: usize| starts.virtual_offset(byte as u64);
        for parts in [
            vec![],
            vec![(0, 1)],
            vec![(5, 70_000), (70_001, 70_002), (200_000, 399_999)],
            vec![(0, 65_280), (65_280, 130_560), (130_560, 400_000)],
            vec![(65_270, 65_290)],
        ] {
            let chunks = parts.iter().map(|(start, end)| (at(*start), at(*end))).collect();
            let mut packed = Vec::new();
            ChunkReader::new(Cursor::new(&file), chunks).read_to_end(&mut packed).unwrap();
            let mut found = Vec::new();
            noodles_bgzf::io::Reader::new(packed.as_slice()).read_to_end(&mut found).unwrap();
            let expected: Vec<u8> =
                parts.iter().flat_map(|(start, end)| &bytes[*start..*end]).copied().collect();
            assert!(found == expected, "{parts:?}");
        }
        // Up to the end, wherever that is.
        let mut packed = Vec::new();
        let chunks = vec![(at(399_000), u64::MAX)];
        ChunkReader::new(Cursor::new(&file), chunks).read_to_end(&mut packed).unwrap();
        let mut found = Vec::new();
        flate2::read::MultiGzDecoder::new(packed.as_slice()).read_to_end(&mut found).unwrap();
        assert!(found == bytes[399_000..]);
        // An index of another file.
        let wrong = ChunkReader::new(Cursor::new(&file), vec![(77 << 16, 99 << 16)]).read_to_end(&mut packed);
        assert!(
            wrong.unwrap_err().to_string().starts_with("the index does not match the file: at byte 77, it ")
        );
    }
}
