//! The bytes of a file of another machine: few requests, each for more than the one before, and some ahead.

use std::{
    collections::VecDeque,
    io::{self, Read, Seek, SeekFrom},
    sync::Arc,
};

use bytes::Bytes;

use super::location::{Fetch, RemoteFile};

/// The bytes of the first request, which hold most headers.
pub(super) const FIRST_BYTES: u64 = 128 << 10;
/// The bytes of the first request after a jump, which hold most regions: a request takes longer than these bytes.
const JUMP_BYTES: u64 = 512 << 10;
/// How many times larger each next request is, and the most bytes of one.
const GROWTH: u64 = 4;
const REQUEST_BYTES_MAX: u64 = 16 << 20;
/// The most requests that are on their way: one line to a store is slower than several.
const AHEAD_MAX: usize = 3;

/// Reads a file of another machine.
pub(super) struct RemoteReader {
    file: Arc<dyn RemoteFile>,
    position: u64,
    /// The bytes that came last, and where they begin.
    chunk: (u64, Bytes),
    /// The bytes of the next request.
    request_bytes: u64,
    /// The requests for the bytes after the chunk that are on their way, with where they begin and end.
    ahead: VecDeque<(u64, u64, Fetch)>,
}

impl RemoteReader {
    pub(super) fn new(file: Arc<dyn RemoteFile>) -> Self {
        Self {
            file,
            position: 0,
            chunk: (0, Bytes::new()),
            request_bytes: FIRST_BYTES,
            ahead: VecDeque::new(),
        }
    }

    /// Returns the bytes from the position on that have come.
    fn at_hand(&self) -> &[u8] {
        let (start, bytes) = &self.chunk;
        let skipped = self.position.checked_sub(*start).and_then(|skipped| usize::try_from(skipped).ok());
        skipped.and_then(|skipped| bytes.get(skipped..)).unwrap_or_default()
    }

    /// Waits for the bytes from the position on.
    fn fill(&mut self) -> io::Result<()> {
        let goes_on = !self.chunk.1.is_empty() && self.position == self.chunk.0 + self.chunk.1.len() as u64;
        self.request_bytes = match self.position {
            _ if goes_on => (GROWTH * self.request_bytes).min(REQUEST_BYTES_MAX),
            0 => FIRST_BYTES,
            _ => JUMP_BYTES,
        };
        if self.ahead.front().is_some_and(|(start, ..)| *start != self.position) {
            self.ahead.clear();
        }
        if self.ahead.is_empty() {
            self.request(self.position);
        }
        let Some((_, end, fetch)) = self.ahead.pop_front() else { return Ok(()) };
        // A reader that goes on in order needs the next bytes, too; one that jumps about does not.
        let most = if self.request_bytes < REQUEST_BYTES_MAX { 1 } else { AHEAD_MAX };
        let mut next = self.ahead.back().map_or(end, |(_, end, _)| *end);
        while goes_on && self.ahead.len() < most && next < self.file.size() {
            next = self.request(next);
        }
        let bytes = fetch()?;
        if bytes.is_empty() {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the file became shorter"));
        }
        self.chunk = (self.position, bytes);
        Ok(())
    }

    /// Begins to read bytes; returns where they end.
    fn request(&mut self, start: u64) -> u64 {
        let end = (start + self.request_bytes).min(self.file.size());
        self.ahead.push_back((start, end, self.file.fetch(start..end)));
        end
    }
}

impl Read for RemoteReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if buffer.is_empty() || self.position >= self.file.size() {
            return Ok(0);
        }
        if self.at_hand().is_empty() {
            self.fill()?;
        }
        let read = self.at_hand().read(buffer)?;
        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for RemoteReader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.file.size().checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

#[cfg(test)]
mod tests {
    use std::{ops::Range, time::SystemTime};

    use parking_lot::Mutex;

    use super::*;

    /// A file that notes its requests.
    #[derive(Debug)]
    struct Noted(Vec<u8>, Mutex<Vec<Range<u64>>>);

    impl RemoteFile for Noted {
        fn address(&self) -> &str {
            "there"
        }

        fn size(&self) -> u64 {
            self.0.len() as u64
        }

        fn changed(&self) -> Option<SystemTime> {
            None
        }

        fn fetch(&self, range: Range<u64>) -> Fetch {
            self.1.lock().push(range.clone());
            let bytes = self.0[range.start as usize..range.end as usize].to_vec();
            Box::new(move || Ok(bytes.into()))
        }

        fn beside(&self, _: &str) -> io::Result<Option<Arc<dyn RemoteFile>>> {
            Ok(None)
        }
    }

    #[test]
    fn few_requests_bring_a_whole_file() {
        let bytes: Vec<u8> = (0..5_000_000_u32).flat_map(u32::to_le_bytes).collect();
        let file = Arc::new(Noted(bytes, Mutex::default()));
        let mut reader = RemoteReader::new(Arc::clone(&file) as _);
        let mut read = Vec::new();
        reader.read_to_end(&mut read).unwrap();
        assert!(read == file.0);
        let requests = std::mem::take(&mut *file.1.lock());
        assert_eq!(requests.iter().map(|range| range.end - range.start).sum::<u64>(), 20_000_000);
        assert!(requests.len() < 7, "{requests:?}");
        // A jump brings little.
        reader.seek(SeekFrom::Start(7_000_000)).unwrap();
        let mut some = [0; 100];
        reader.read_exact(&mut some).unwrap();
        assert_eq!(some[..], file.0[7_000_000..7_000_100]);
        let requests = file.1.lock();
        assert_eq!((requests.len(), requests[0].clone()), (1, 7_000_000..7_000_000 + JUMP_BYTES));
    }
}
