//! The sidecar index of a file, and the parts of the file that it leads to.

use std::{
    fs::File,
    io::{self, Read},
    ops::Range,
    time::SystemTime,
};

use bytes::Bytes;
use genomdb_formats::{
    Chunk, ChunkReader, CramIndex, CramParts, Format, IndexedFormat, RegionIndex, merge_chunks,
};

use super::{
    data_file::unreadable,
    location::{FileLocation, ReadSeek},
    remote::FIRST_BYTES,
};
use crate::{LoadError, packs::read_only::read_range};

/// The bytes that hold the last indexed block of a file, and the one after it.
const TAIL_BYTES: u64 = 128 << 10;

/// An index that was read.
#[derive(Debug)]
pub(super) enum Index {
    /// Of a file of BGZF blocks.
    Blocks(RegionIndex),
    /// Of a CRAM.
    Containers(CramIndex),
}

/// The parts of a file with its header and some records.
pub(super) enum Parts {
    Blocks(Vec<Chunk>),
    Containers(Vec<Range<u64>>),
}

/// The outcome of reading an index.
#[derive(Debug)]
pub(super) enum IndexStatus {
    Fitting(Index),
    /// The index is not one for the format of the file, or knows no record.
    Useless,
    /// The index, with this time and size, belongs to another version of the file.
    Stale(Option<SystemTime>, u64),
}

impl Index {
    /// Reads the index of a file, and compares the two. Their times prove nothing: a copy gives an old index a new one.
    pub(super) fn read(
        location: &FileLocation,
        (file, format): (&FileLocation, Format),
    ) -> Result<IndexStatus, LoadError> {
        let stale = IndexStatus::Stale(location.changed(), location.size());
        let format = format.indexed();
        let bytes = |location: &FileLocation, length: u64| {
            let mut bytes = Vec::new();
            let read = location.open().and_then(|file| file.take(length).read_to_end(&mut bytes));
            read.map(|_| bytes).map_err(|source| unreadable(location, source))
        };
        let (name, content) = (location.address(), bytes(location, u64::MAX)?);
        let index = match format {
            Some(format) => RegionIndex::of(&name, content, format)?.map(Self::Blocks),
            // The mark that ends a file of an older version is another one.
            None if !bytes(file, 5)?.ends_with(&[3]) => None,
            None => Some(Self::Containers(CramIndex::of(&name, &content)?)),
        };
        let Some((index, last)) = index.and_then(|index| index.last_offset().map(|last| (index, last)))
        else {
            return Ok(IndexStatus::Useless);
        };
        if last > file.size() {
            if location.older_by(file).is_some() {
                return Ok(stale);
            }
            let message = format!("it is truncated: its index {} points after its end", location.name());
            return Err(unreadable(file, io::Error::new(io::ErrorKind::UnexpectedEof, message)).into());
        }
        let fits = index.fits(file, format, last).map_err(|source| unreadable(file, source))?;
        Ok(if fits { IndexStatus::Fitting(index) } else { stale })
    }

    /// Returns the offset of the last block or container that the index knows; `None` if it knows no record.
    fn last_offset(&self) -> Option<u64> {
        match self {
            Self::Blocks(index) => index.placed().map(|(_, last)| last >> 16),
            Self::Containers(index) => index.last_container(),
        }
    }

    /// Whether the records of a file begin and end where the index states.
    fn fits(&self, file: &FileLocation, format: Option<IndexedFormat>, last: u64) -> io::Result<bool> {
        // The first bytes of a remote file have been fetched for its header.
        let (head, remaining) = (part(file, 0..FIRST_BYTES)?, file.size().saturating_sub(last));
        let tail = match head.len() as u64 == file.size() {
            true => head.slice(head.len().saturating_sub(remaining as usize)..),
            false => part(file, last..last.saturating_add(TAIL_BYTES))?,
        };
        Ok(match self {
            Self::Blocks(index) => {
                index.ends_in(&tail, remaining) && format.is_none_or(|format| index.begins_in(&head, format))
            }
            Self::Containers(index) => index.ends_in(&tail, remaining),
        })
    }

    /// Returns the names of the contigs, if the index has them.
    pub(super) fn names(&self) -> &[String] {
        match self {
            Self::Blocks(index) => index.names(),
            Self::Containers(_) => &[],
        }
    }

    /// Returns the parts with the header and the records in some regions; `None` if the index has no records with coordinates.
    pub(super) fn parts(&self, regions: &[(usize, Range<u64>)], has_unplaced: bool) -> Option<Parts> {
        Some(match self {
            Self::Blocks(index) => {
                let (first, last) = index.placed()?;
                let found =
                    regions.iter().map(|(contig, bases)| index.chunks(*contig, bases.start, bases.end));
                let mut chunks = vec![(0, first)];
                chunks.extend(found.flatten());
                chunks.extend(has_unplaced.then_some((last, u64::MAX)));
                merge_chunks(&mut chunks);
                Parts::Blocks(chunks)
            }
            Self::Containers(index) => {
                let mut parts = vec![index.header()?];
                for (contig, bases) in regions {
                    parts.extend(index.containers(*contig, bases.start, bases.end));
                }
                parts.extend(index.unplaced().filter(|_| has_unplaced));
                Parts::Containers(parts)
            }
        })
    }
}

impl Parts {
    /// Reads the parts of a file as one of their own.
    pub(super) fn reader(self, file: Box<dyn ReadSeek>) -> Box<dyn Read + Send> {
        match self {
            Self::Blocks(chunks) => Box::new(ChunkReader::new(file, chunks)),
            Self::Containers(parts) => Box::new(CramParts::new(file, parts)),
        }
    }
}

/// Reads a range of a file, as far as the file goes; of a remote one in a single request.
fn part(file: &FileLocation, range: Range<u64>) -> io::Result<Bytes> {
    let range = range.start..range.end.min(file.size());
    match file {
        _ if range.is_empty() => Ok(Bytes::new()),
        FileLocation::Here(path) => read_range(&File::open(path)?, range),
        FileLocation::There(file) => file.fetch(range)(),
    }
}
