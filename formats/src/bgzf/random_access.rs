//! BGZF read at any offset, as a compressed FASTA needs it; blocks are found by an index, or by a walk over their lengths.

use std::io::{self, Read, Seek, SeekFrom};

use noodles_bgzf::{gzi, io::Reader};

use super::block::{
    BLOCK_INFLATED_BYTES_MAX, FIXED_HEADER_BYTES, extra_field_bytes, inflated_bytes, rest_bytes,
};

/// A BGZF file as the bytes that it holds.
pub(crate) struct RandomAccess<R> {
    reader: Reader<R>,
    index: gzi::Index,
    /// The number of inflated bytes.
    length: u64,
    position: u64,
}

fn corrupt(offset: u64, reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("BGZF block at byte {offset}: {reason}"))
}

impl<R: Read + Seek> RandomAccess<R> {
    /// Finds the blocks of a file. An index that `bgzip` wrote (`.gzi`) tells where all but the last begin.
    pub(crate) fn new(mut file: R, index: &[u8]) -> io::Result<Self> {
        let length = file.seek(SeekFrom::End(0))?;
        // Without an intact index, all blocks are found by their lengths.
        let known = gzi::io::Reader::new(index).read_index().unwrap_or_default();
        let mut starts: Vec<(u64, u64)> = [&[(0, 0)], known.as_ref()].concat();
        let (mut offset, mut inflated) = starts.last().copied().unwrap_or_default();
        if !starts.is_sorted() || offset > length {
            return Err(corrupt(offset, "its index (.gzi) belongs to another file"));
        }
        while offset < length {
            file.seek(SeekFrom::Start(offset))?;
            let mut header = vec![0; FIXED_HEADER_BYTES];
            file.read_exact(&mut header)?;
            let extra = extra_field_bytes(&header).map_err(|reason| corrupt(offset, reason))?;
            header.resize(FIXED_HEADER_BYTES + extra, 0);
            file.read_exact(header.get_mut(FIXED_HEADER_BYTES..).unwrap_or_default())?;
            let rest = rest_bytes(&header).map_err(|reason| corrupt(offset, reason))?;
            let end = offset + (header.len() + rest) as u64;
            let mut size = [0; 4];
            file.seek(SeekFrom::Start(end - size.len() as u64))?;
            file.read_exact(&mut size)?;
            let size = inflated_bytes(&size).filter(|&size| size <= BLOCK_INFLATED_BYTES_MAX);
            inflated += size.ok_or_else(|| corrupt(offset, "it claims to hold more than 64 KiB"))? as u64;
            offset = end;
            starts.push((offset, inflated));
        }
        file.rewind()?;
        Ok(Self { reader: Reader::new(file), index: starts.into(), length: inflated, position: 0 })
    }
}

impl<R: Read + Seek> Read for RandomAccess<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = if self.position < self.length { self.reader.read(buffer)? } else { 0 };
        self.position += length as u64;
        Ok(length)
    }
}

impl<R: Read + Seek> Seek for RandomAccess<R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.length.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        let position = position.ok_or(io::ErrorKind::InvalidInput)?;
        if position < self.length {
            self.reader.seek_by_uncompressed_position(&self.index, position)?;
        }
        self.position = position;
        Ok(position)
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Write};

    use super::*;
    use crate::BgzfWriter;

    #[test]
    fn reads_any_part() {
        let bytes: Vec<u8> = (0..200_000_u32).flat_map(u32::to_le_bytes).collect();
        let mut writer = BgzfWriter::new(Vec::new());
        writer.write_all(&bytes).unwrap();
        writer.flush().unwrap();
        let index = writer.blocks().to_gzi().unwrap();
        let packed = writer.finish().unwrap();
        assert!(index.len() > 100);
        for index in [&[][..], &index] {
            let mut file = RandomAccess::new(Cursor::new(packed.clone()), index).unwrap();
            for (start, length) in [(0, 10), (65_270, 100), (500_000, 200_000), (799_990, 10), (3, 799_997)] {
                let mut found = vec![0; length];
                file.seek(SeekFrom::Start(start as u64)).unwrap();
                file.read_exact(&mut found).unwrap();
                assert!(found == bytes[start..start + length], "{length} bytes at {start}");
            }
            assert_eq!(file.seek(SeekFrom::End(0)).unwrap(), bytes.len() as u64);
            assert_eq!(file.read(&mut [0; 4]).unwrap(), 0);
        }
        let wrong =
            |bytes: &[u8], index: &[u8]| RandomAccess::new(Cursor::new(bytes.to_vec()), index).is_err();
        assert!(wrong(&packed[..packed.len() - 30], &[]) && wrong(&packed[..100], &index));
        assert!(wrong(b"\x1f\x8b\x08\0\0\0\0\0\0\0\0\0", &[]));
    }
}
