//! One reference sequence, within a file or known to the program, read a chunk at a time.
//!
//! Bases are upper case, as SAM's `M5` (SAM v1 § 1.3.2) and CRAM want them.

use genomdb_genome::fifo::FifoMap;
use std::{
    io::{Read as _, Seek as _, SeekFrom},
    ops::Range,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use md5::{Digest, Md5};

use super::{fasta::SequenceFile, index::FaiRecord, known::KnownSequence};

/// Bases in a chunk.
pub(crate) const CHUNK_BASES: u64 = 1 << 18;

/// Chunks kept in memory: 32 MiB.
const CHUNKS_MAX: usize = 128;

/// The location of a sequence's bases.
#[derive(Debug)]
enum Origin {
    File(Arc<SequenceFile>, FaiRecord),
    Known(Arc<dyn KnownSequence>),
}

/// A sequence.
#[derive(Debug)]
pub(crate) struct Sequence {
    /// The name in the file; empty if the file holds one sequence without a name.
    name: String,
    origin: Origin,
    /// The MD5 of all bases, computed when it is first needed.
    md5: OnceLock<Result<[u8; 16], String>>,
    cache: Arc<Cache>,
    /// Its number in the cache.
    number: u64,
}

impl Sequence {
    pub(super) fn new(name: &[u8], file: Arc<SequenceFile>, record: FaiRecord, cache: Arc<Cache>) -> Self {
        Self::at(String::from_utf8_lossy(name).into_owned(), Origin::File(file, record), cache)
    }

    pub(super) fn known(name: &str, sequence: Arc<dyn KnownSequence>, cache: Arc<Cache>) -> Self {
        Self::at(name.to_owned(), Origin::Known(sequence), cache)
    }

    fn at(name: String, origin: Origin, cache: Arc<Cache>) -> Self {
        let number = cache.sequences.fetch_add(1, Ordering::Relaxed);
        Self { name, origin, md5: OnceLock::new(), cache, number }
    }

    /// Returns the number of bases.
    pub(crate) fn length(&self) -> u64 {
        match &self.origin {
            Origin::File(_, record) => record.length,
            Origin::Known(known) => known.length(),
        }
    }

    /// Returns the MD5 of all bases.
    pub(crate) fn md5(&self) -> Result<[u8; 16], String> {
        self.md5.get_or_init(|| self.md5_of(0..self.length())).clone()
    }

    /// Returns the MD5 of some bases; what is beyond the end does not count.
    pub(crate) fn md5_of(&self, bases: Range<u64>) -> Result<[u8; 16], String> {
        let mut hasher = Md5::new();
        let (mut position, end) = (bases.start, bases.end.min(self.length()));
        while position < end {
            let number = position / CHUNK_BASES;
            let stop = end.min((number + 1) * CHUNK_BASES);
            let chunk = self.chunk(number)?;
            let from = (position % CHUNK_BASES) as usize;
            let bases = chunk.get(from..from + (stop - position) as usize);
            hasher.update(bases.ok_or("the reference is shorter than its index says")?);
            position = stop;
        }
        Ok(hasher.finalize().into())
    }

    /// Returns the bases of a chunk, upper case; the last one is shorter.
    pub(crate) fn chunk(&self, number: u64) -> Result<Arc<[u8]>, String> {
        let key = (self.number, number);
        if let Some(chunk) = self.cache.chunks().get(&key) {
            return Ok(chunk);
        }
        let chunk: Arc<[u8]> = self.read_chunk(number)?.into();
        self.cache.chunks().insert(key, chunk.clone(), 1);
        Ok(chunk)
    }

    fn read_chunk(&self, number: u64) -> Result<Vec<u8>, String> {
        let start = number.saturating_mul(CHUNK_BASES);
        let mut bases = self.bases_verbatim(start..start.saturating_add(CHUNK_BASES))?;
        bases.make_ascii_uppercase();
        Ok(bases)
    }

    /// Returns the bases of an interval as they appear in the file, as far as the sequence goes.
    pub(super) fn bases_verbatim(&self, bases: Range<u64>) -> Result<Vec<u8>, String> {
        let end = bases.end.min(self.length());
        let start = bases.start.min(end);
        let (file, record) = match &self.origin {
            Origin::File(file, record) => (file, record),
            Origin::Known(known) => return Ok(known.letters(start..end)?.into_bytes()),
        };
        let path = file.path.display();
        if record.irregular {
            return Err(format!("the lines of `{}` in `{path}` differ in length", self.name));
        }
        let (from, to) = record.bytes(start..end).ok_or("the FASTA index is out of bounds")?;
        let mut bytes = Vec::new();
        {
            let mut text = file.text.lock().unwrap_or_else(PoisonError::into_inner);
            let read = text
                .seek(SeekFrom::Start(from))
                .and_then(|_| text.by_ref().take(to - from).read_to_end(&mut bytes));
            read.map_err(|error| format!("`{path}`: {error}"))?;
        }
        bytes.retain(u8::is_ascii_graphic);
        if bytes.len() as u64 == end - start {
            return Ok(bytes);
        }
        Err(match self.name.as_str() {
            "" => format!("`{path}` holds more than the bases of one sequence"),
            name => format!("`{name}` is not where the index of `{path}` (.fai) says; rebuild the index"),
        })
    }
}

/// Chunks by the numbers of their sequence and of themselves; each counts as one byte.
type Chunks = FifoMap<(u64, u64), Arc<[u8]>>;

/// The chunks of all sequences that were used last.
#[derive(Debug)]
pub(super) struct Cache {
    sequences: AtomicU64,
    chunks: Mutex<Chunks>,
}

impl Default for Cache {
    fn default() -> Self {
        Self { sequences: AtomicU64::new(0), chunks: Mutex::new(FifoMap::new(CHUNKS_MAX)) }
    }
}

impl Cache {
    fn chunks(&self) -> MutexGuard<'_, Chunks> {
        self.chunks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
