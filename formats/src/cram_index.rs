//! The index of a CRAM: the containers that hold the records of a region.

use std::{
    io::{self, Cursor, Read, Seek, SeekFrom},
    ops::Range,
    sync::Arc,
    vec,
};

use flate2::read::MultiGzDecoder;

use crate::{
    FormatError,
    cram::{FILE_END, container_start},
};

/// An index that was read.
#[derive(Debug)]
pub struct CramIndex {
    slices: Vec<Slice>,
    /// The bytes at which the containers begin, ascending.
    containers: Vec<u64>,
}

/// The records of a slice on one contig.
#[derive(Clone, Copy, Debug)]
struct Slice {
    /// The number of the contig in the file's header; `None` for records without one.
    contig: Option<usize>,
    start: u64,
    end: u64,
    container: u64,
    /// The offset of its end within the data of its container, if the index tells.
    data_end: Option<u64>,
}

/// The size at which an inflated index is refused; that of a genome at 30× has a few megabytes.
const BYTES_MAX: u64 = 256 << 20;

impl CramIndex {
    /// Reads the index file `name`.
    ///
    /// # Errors
    ///
    /// If it is damaged.
    pub fn of(name: &str, bytes: &[u8]) -> Result<Self, FormatError> {
        let damaged = |reason: String| FormatError::Container {
            file: Arc::from(name),
            place: "index",
            offset: None,
            reason,
        };
        let mut text = String::new();
        let read = match bytes.starts_with(&[0x1f, 0x8b]) {
            true => MultiGzDecoder::new(bytes).take(BYTES_MAX).read_to_string(&mut text),
            false => Cursor::new(bytes).read_to_string(&mut text),
        };
        if read.map_err(|error| damaged(error.to_string()))? as u64 >= BYTES_MAX {
            return Err(damaged("it has more than 256 MiB".to_owned()));
        }
        let slices = text.lines().map(Slice::read).collect::<Option<Vec<_>>>();
        let slices = slices.ok_or_else(|| damaged("a line does not describe a slice".to_owned()))?;
        let mut containers: Vec<u64> = slices.iter().map(|slice| slice.container).collect();
        containers.sort_unstable();
        containers.dedup();
        Ok(Self { slices, containers })
    }

    /// Returns the bytes before the first container with records; `None` if there is none.
    pub fn header(&self) -> Option<Range<u64>> {
        self.containers.first().map(|first| 0..*first)
    }

    /// Returns the offset of the last container with records.
    pub fn last_container(&self) -> Option<u64> {
        self.containers.last().copied()
    }

    /// Whether `bytes`, the first of the `remaining` ones of a file, begin its last container with records.
    pub fn is_last_container(bytes: &[u8], remaining: u64) -> bool {
        /// A container's header lists its slices, of which writers make few.
        const HEADER_BYTES_MAX: u64 = 256;
        let length = bytes.first_chunk().map(|length| u64::from(u32::from_le_bytes(*length)));
        let header = length.and_then(|length| remaining.checked_sub(length + FILE_END.len() as u64));
        header.is_some_and(|header| header <= HEADER_BYTES_MAX)
    }

    /// As [`CramIndex::is_last_container`], and that container has the size and the contig that the index gives its last.
    pub fn ends_in(&self, bytes: &[u8], remaining: u64) -> bool {
        let Some((length, contig)) = container_start(bytes) else { return false };
        let slices = || self.slices.iter().filter(|slice| Some(slice.container) == self.last_container());
        // CRAM v3 § 7: a container with several contigs has the number -2.
        Self::is_last_container(bytes, remaining)
            && slices().filter_map(|slice| slice.data_end).max().is_none_or(|end| end == u64::from(length))
            && (contig == -2 || slices().all(|slice| slice.contig == usize::try_from(contig).ok()))
    }

    /// Returns the bytes of the containers with records of a region.
    pub fn containers(&self, contig: usize, start: u64, end: u64) -> impl Iterator<Item = Range<u64>> {
        self.those(move |slice| slice.contig == Some(contig) && slice.start < end && start < slice.end)
    }

    /// Returns the bytes of the containers with records that are on no contig.
    pub fn unplaced(&self) -> impl Iterator<Item = Range<u64>> {
        self.those(|slice| slice.contig.is_none())
    }

    fn those(&self, is_wanted: impl Fn(&Slice) -> bool) -> impl Iterator<Item = Range<u64>> {
        let wanted = self.slices.iter().filter(move |slice| is_wanted(slice));
        wanted.map(|slice| {
            let next = self.containers.partition_point(|container| *container <= slice.container);
            slice.container..self.containers.get(next).copied().unwrap_or(u64::MAX)
        })
    }
}

impl Slice {
    /// Reads a line: the contig, the first base, the number of bases, the byte of the container, and the offset and the
    /// size of the slice in it.
    fn read(line: &str) -> Option<Self> {
        let mut fields = line.split('\t').map(str::parse::<i64>);
        let mut next = || fields.next()?.ok();
        let (contig, start, span, container) = (next()?, next()?, next()?, next()?);
        let start = u64::try_from(start.checked_sub(1)?.max(0)).ok()?;
        Some(Self {
            contig: usize::try_from(contig).ok(),
            start,
            // A slice whose records cover no base has them all at its first one.
            end: start.checked_add(u64::try_from(span).ok()?.max(1))?,
            container: u64::try_from(container).ok()?,
            data_end: next().zip(next()).and_then(|(offset, size)| offset.checked_add(size)?.try_into().ok()),
        })
    }
}

/// Reads parts of a CRAM as one of their own: its header, some containers, and the mark of the end.
pub struct CramParts<R> {
    file: R,
    waiting: vec::IntoIter<Range<u64>>,
    /// The bytes that are left of the part.
    left: u64,
    end: Cursor<[u8; FILE_END.len()]>,
}

impl<R: Read + Seek> CramParts<R> {
    /// Prepares to read parts of a file, which may overlap.
    pub fn new(file: R, mut parts: Vec<Range<u64>>) -> Self {
        parts.sort_unstable_by_key(|part| (part.start, part.end));
        parts.dedup_by(|next, last| {
            let meets = next.start <= last.end;
            if meets {
                last.end = last.end.max(next.end);
            }
            meets
        });
        Self { file, waiting: parts.into_iter(), left: 0, end: Cursor::new(FILE_END) }
    }
}

impl<R: Read + Seek> Read for CramParts<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if buffer.is_empty() {
            return Ok(0);
        }
        loop {
            let read = self.file.by_ref().take(self.left).read(buffer)?;
            self.left -= read as u64;
            if read > 0 {
                return Ok(read);
            }
            // A part to the end of the file has the mark in it, and a second one does no harm.
            let Some(part) = self.waiting.next() else { return self.end.read(buffer) };
            self.file.seek(SeekFrom::Start(part.start))?;
            self.left = part.end - part.start;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_region_has_its_containers() {
        let text = "0\t1\t100\t50\t9\t9\n0\t90\t50\t200\t9\t9\n1\t5\t0\t200\t9\t9\n-1\t0\t0\t300\t9\t9\n";
        let index = CramIndex::of("x.cram.crai", text.as_bytes()).unwrap();
        let ends = |part: Range<u64>| (part.start, part.end);
        let found = |contig, start, end| index.containers(contig, start, end).map(ends).collect::<Vec<_>>();
        assert_eq!(index.header(), Some(0..50));
        assert_eq!(found(0, 0, 89), [(50, 200)]);
        assert_eq!(found(0, 99, 100), [(50, 200), (200, 300)]);
        assert_eq!((found(0, 139, 500), found(1, 4, 5), found(1, 5, 9)), (vec![], vec![(200, 300)], vec![]));
        assert_eq!(index.unplaced().map(ends).collect::<Vec<_>>(), [(300, u64::MAX)]);
        assert!(CramIndex::of("x", b"0\t1\t100\n").is_err());
        assert!(CramIndex::of("x", b"\x1f\x8b broken").is_err());
    }

    #[test]
    fn parts_are_read_once() {
        let file = Cursor::new((0..100).collect::<Vec<u8>>());
        let mut parts = CramParts::new(file, vec![40..45, 0..5, 3..10, 98..u64::MAX]);
        let mut read = Vec::new();
        parts.read_to_end(&mut read).unwrap();
        let expected = (0..10).chain(40..45).chain(98..100).chain(FILE_END);
        assert_eq!(read, expected.collect::<Vec<u8>>());
    }
}
