//! Temporary files without a name, for every spill and spool of users' data.

use std::{
    fs::File,
    io::{self, Read, Seek, SeekFrom, Write},
    os::unix::fs::FileExt as _,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use parking_lot::Mutex;

use crate::{Keyring, TRAILER_BYTES};

/// The bytes that are encrypted as one message.
const CHUNK_BYTES: usize = 32 << 10;
const STORED_CHUNK_BYTES: usize = CHUNK_BYTES + TRAILER_BYTES;

static ENCRYPTS: AtomicBool = AtomicBool::new(false);

/// A file that is written at its end, and read at any offset. Clones share the bytes; each has its own read
/// position, which writes do not move.
#[derive(Clone, derive_more::Debug)]
#[debug("TempFile {{ position: {position:?}, .. }}")]
pub struct TempFile {
    content: Arc<Content>,
    position: u64,
}

enum Content {
    Plain(File),
    Encrypted(Mutex<Chunks>),
}

impl TempFile {
    /// Encrypts every later temporary file of this process, each with a key that is never stored.
    pub fn encrypt_all() {
        ENCRYPTS.store(true, Ordering::SeqCst);
    }

    /// Creates a file on the file system of a directory.
    ///
    /// # Errors
    ///
    /// If the directory is absent or cannot be written.
    pub fn new_in(directory: impl AsRef<Path>) -> io::Result<Self> {
        let file = tempfile::tempfile_in(directory)?;
        if ENCRYPTS.load(Ordering::SeqCst) { Self::encrypted(file) } else { Ok(file.into()) }
    }

    fn encrypted(file: File) -> io::Result<Self> {
        let chunks = Chunks { file, key: Keyring::ephemeral()?, stored: 0, tail: Vec::new(), cached: None };
        Ok(Self { content: Arc::new(Content::Encrypted(Mutex::new(chunks))), position: 0 })
    }

    /// Returns the number of bytes that can be read.
    ///
    /// # Errors
    ///
    /// If the system fails.
    pub fn size(&self) -> io::Result<u64> {
        match &*self.content {
            Content::Plain(file) => Ok(file.metadata()?.len()),
            Content::Encrypted(chunks) => Ok(chunks.lock().size()),
        }
    }

    /// Adds bytes, which can be read at once.
    ///
    /// # Errors
    ///
    /// If the disk fails or is full; some of the bytes may have been added.
    pub fn append(&self, bytes: &[u8]) -> io::Result<()> {
        match &*self.content {
            Content::Plain(file) => (&*file).write_all(bytes),
            Content::Encrypted(chunks) => chunks.lock().append(bytes),
        }
    }

    /// Reads from an offset; returns the number of bytes, which is 0 at the end.
    ///
    /// # Errors
    ///
    /// If the disk fails, or encrypted bytes were changed.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        match &*self.content {
            Content::Plain(file) => file.read_at(buffer, offset),
            Content::Encrypted(chunks) => chunks.lock().read_at(buffer, offset),
        }
    }

    /// Fills a buffer from an offset.
    ///
    /// # Errors
    ///
    /// As [`TempFile::read_at`], and if the file ends before.
    pub fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.reader_at(offset).read_exact(buffer)
    }

    /// Returns a clone that reads from an offset on.
    #[must_use]
    pub fn reader_at(&self, position: u64) -> Self {
        Self { content: Arc::clone(&self.content), position }
    }
}

/// Lets a regular file stand in for the temporary copy that a pipe needs; it is read as it is.
impl From<File> for TempFile {
    fn from(file: File) -> Self {
        Self { content: Arc::new(Content::Plain(file)), position: 0 }
    }
}

impl Write for TempFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.append(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for TempFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.read_at(buffer, self.position)?;
        self.position += length as u64;
        Ok(length)
    }
}

impl Seek for TempFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::Current(distance) => self.position.checked_add_signed(distance),
            SeekFrom::End(distance) => self.size()?.checked_add_signed(distance),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

/// Encrypted chunks in a file, and the last chunk in memory.
struct Chunks {
    file: File,
    key: Keyring,
    /// The number of chunks in the file.
    stored: u64,
    tail: Vec<u8>,
    /// The chunk that was decrypted last, with its number.
    cached: Option<(u64, Vec<u8>)>,
}

impl Chunks {
    const fn size(&self) -> u64 {
        self.stored * CHUNK_BYTES as u64 + self.tail.len() as u64
    }

    fn append(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        let mut encrypted = Vec::new();
        while let Some((part, rest)) = bytes.split_at_checked(CHUNK_BYTES - self.tail.len()) {
            self.tail.extend_from_slice(part);
            encrypted.clear();
            self.key.encrypt_into(&self.stored.to_le_bytes(), &self.tail, &mut encrypted)?;
            self.file.write_all_at(&encrypted, self.stored * STORED_CHUNK_BYTES as u64)?;
            self.tail.clear();
            self.stored += 1;
            bytes = rest;
        }
        self.tail.extend_from_slice(bytes);
        Ok(())
    }

    fn read_at(&mut self, mut buffer: &mut [u8], start: u64) -> io::Result<usize> {
        let mut offset = start;
        while !buffer.is_empty() && offset < self.size() {
            let chunk = self.chunk(offset / CHUNK_BYTES as u64)?;
            offset += buffer.write(chunk.split_at((offset % CHUNK_BYTES as u64) as usize).1)? as u64;
        }
        Ok((offset - start) as usize)
    }

    fn chunk(&mut self, number: u64) -> io::Result<&[u8]> {
        if number == self.stored {
            return Ok(&self.tail);
        }
        let chunk = match self.cached.take() {
            Some((cached, chunk)) if cached == number => chunk,
            other => {
                let (_, mut bytes) = other.unwrap_or_default();
                bytes.resize(STORED_CHUNK_BYTES, 0);
                self.file.read_exact_at(&mut bytes, number * STORED_CHUNK_BYTES as u64)?;
                let chunk = self.key.decrypt(&number.to_le_bytes(), bytes);
                chunk.ok_or_else(|| io::Error::other("a temporary file is damaged"))?
            }
        };
        Ok(&self.cached.insert((number, chunk)).1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_encrypted_file_reads_like_a_plain_one() {
        let raw = tempfile::tempfile().unwrap();
        let mut files =
            [TempFile::encrypted(raw.try_clone().unwrap()).unwrap(), tempfile::tempfile().unwrap().into()];
        let lengths = [0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, 7, 3 * CHUNK_BYTES + 5];
        for length in lengths {
            let bytes: Vec<u8> = (0..length).map(|index| (index % 251) as u8).collect();
            files.iter().for_each(|file| file.append(&bytes).unwrap());
            for (offset, length) in
                lengths.into_iter().flat_map(|offset| lengths.map(|length| (offset, length)))
            {
                let [encrypted, plain] = files.each_mut().map(|file| {
                    let mut buffer = vec![0; length];
                    let position = file.seek(SeekFrom::End(1 - offset as i64)).ok();
                    (position, file.read(&mut buffer).unwrap(), buffer)
                });
                assert!(encrypted == plain, "{length} bytes at {offset} from the end");
            }
        }
        raw.write_all_at(&[0; 16], 9).unwrap();
        assert!(files[0].read_at(&mut [0], 0).is_err());
    }
}
