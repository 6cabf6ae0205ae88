//! The index beside a file, and the parts of the file that it leads to.

use std::{
    io::{self, Read, Seek as _, SeekFrom},
    ops::Range,
};

use genomdb_formats::{CramIndex, CramParts, Format, RegionIndex, Stretch, Stretches, join_stretches};

use super::{
    data_file::unreadable,
    location::{Bytewise, Place},
};
use crate::LoadError;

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
    Blocks(Vec<Stretch>),
    Containers(Vec<Range<u64>>),
}

impl Index {
    /// Reads the index of a file; `None` if it is not one for its format.
    pub(super) fn read(
        location: &Place,
        (file, format): (&Place, Format),
    ) -> Result<Option<Self>, LoadError> {
        let format = format.indexed();
        let bytes = |location: &Place, length: u64| {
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
            return Ok(None);
        };
        if location.age_beside(file).is_some() {
            // The index may be that of an earlier file.
            let fits = index.ends_where(file, last).map_err(|source| unreadable(file, source))?;
            return Ok(fits.then_some(index));
        }
        if last > file.size() {
            let message = format!("it is truncated: its index {} points after its end", location.name());
            return Err(unreadable(file, io::Error::new(io::ErrorKind::UnexpectedEof, message)).into());
        }
        Ok(Some(index))
    }

    /// Returns the offset of the last block or container that the index knows; `None` if it knows no record.
    fn last_offset(&self) -> Option<u64> {
        match self {
            Self::Blocks(index) => index.placed().map(|(_, last)| last >> 16),
            Self::Containers(index) => index.last_container(),
        }
    }

    /// Whether the records of a file end where the index says.
    fn ends_where(&self, file: &Place, last: u64) -> io::Result<bool> {
        let mut reader = file.open()?;
        reader.seek(SeekFrom::Start(last))?;
        let mut bytes = Vec::new();
        reader.take(TAIL_BYTES).read_to_end(&mut bytes)?;
        let remaining = file.size().saturating_sub(last);
        Ok(match self {
            Self::Blocks(index) => index.ends_in(&bytes, remaining),
            Self::Containers(_) => CramIndex::is_last_container(&bytes, remaining),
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
                    regions.iter().map(|(contig, bases)| index.stretches(*contig, bases.start, bases.end));
                let mut stretches = vec![(0, first)];
                stretches.extend(found.flatten());
                stretches.extend(has_unplaced.then_some((last, u64::MAX)));
                join_stretches(&mut stretches);
                Parts::Blocks(stretches)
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
    pub(super) fn reader(self, file: Box<dyn Bytewise>) -> Box<dyn Read + Send> {
        match self {
            Self::Blocks(stretches) => Box::new(Stretches::new(file, stretches)),
            Self::Containers(parts) => Box::new(CramParts::new(file, parts)),
        }
    }
}
