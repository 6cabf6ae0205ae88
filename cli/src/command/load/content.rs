//! The hashes by which `--follow` recognizes a file after it has grown, moved or been compressed.

use std::{
    collections::{BTreeSet, HashSet},
    fs::File,
    io::{self, BufReader, Read as _},
    ops::Range,
    os::unix::fs::FileExt as _,
    path::Path,
};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::records::Records;

/// The bytes that tell most files apart without a read of all of them.
const TAIL_BYTES: u64 = 512;
const CHUNK_BYTES: u64 = 1 << 20;

/// The hashes of the decompressed bytes of a file. Notes of the previous release have those of its stored bytes.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Content {
    pub(super) bytes: u64,
    tail: u64,
    whole: u64,
    /// The hash of the first record, if the file is a FASTQ, SAM or VCF.
    #[serde(default)]
    pub(super) first_record: Option<u64>,
}

/// The relation of a file to a content with which it begins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Match {
    Longer,
    Equal,
}

/// A file that has been read once.
pub(super) struct Scan {
    file: File,
    pub(super) content: Content,
    /// The lengths and hashes of some of its beginnings.
    beginnings: HashSet<(u64, u64)>,
    /// The first records of the known contents that it has after its own first.
    later_records: HashSet<u64>,
}

impl Scan {
    /// Reads a file, so that it can be compared with these contents.
    pub(super) fn read(path: &Path, known: &[Content]) -> io::Result<Self> {
        let lengths = BTreeSet::from_iter(known.iter().map(|content| content.bytes));
        let mut records = Records::seeking(known.iter().filter_map(|content| content.first_record).collect());
        let file = File::open(path)?;
        let mut reader = genomdb_formats::decompressed(BufReader::new(&file))?;
        let (mut hash, mut beginnings, mut bytes) = (Xxh3::new(), HashSet::new(), 0);
        let (mut tail, mut chunk) = (Vec::new(), Vec::new());
        loop {
            let requested =
                lengths.range(bytes + 1..).next().map_or(CHUNK_BYTES, |end| CHUNK_BYTES.min(end - bytes));
            chunk.clear();
            // The load finds out what is wrong with compressed bytes.
            if let Err(error) = reader.by_ref().take(requested).read_to_end(&mut chunk)
                && error.raw_os_error().is_some()
            {
                return Err(error);
            }
            hash.update(&chunk);
            records.push(&chunk);
            tail.extend(chunk.iter().skip(chunk.len().saturating_sub(TAIL_BYTES as usize)));
            tail.drain(..tail.len().saturating_sub(TAIL_BYTES as usize));
            bytes += chunk.len() as u64;
            beginnings.insert((bytes, hash.digest()));
            if (chunk.len() as u64) < requested {
                break;
            }
        }
        drop(reader);
        let content =
            Content { bytes, tail: xxh3_64(&tail), whole: hash.digest(), first_record: records.first };
        Ok(Self { file, content, beginnings, later_records: records.later })
    }

    /// Returns whether the first record of a content is in the file, other than at its beginning.
    pub(super) fn has_later(&self, known: &Content) -> bool {
        known.first_record.is_some_and(|first| self.later_records.contains(&first))
    }

    /// Returns how the file relates to a content; `None` unless it begins with it.
    pub(super) fn compare(&self, known: &Content) -> Option<Match> {
        let is_stored = |start, hash| self.stored_hash(start..known.bytes).is_ok_and(|stored| stored == hash);
        let bytes = if self.beginnings.contains(&(known.bytes, known.whole)) {
            self.content.bytes
        } else if is_stored(known.bytes.saturating_sub(TAIL_BYTES), known.tail) && is_stored(0, known.whole) {
            self.file.metadata().ok()?.len()
        } else {
            return None;
        };
        Some(if bytes == known.bytes { Match::Equal } else { Match::Longer })
    }

    fn stored_hash(&self, range: Range<u64>) -> io::Result<u64> {
        let (mut hash, mut chunk) = (Xxh3::new(), Vec::new());
        for start in range.clone().step_by(CHUNK_BYTES as usize) {
            chunk.resize(CHUNK_BYTES.min(range.end - start) as usize, 0);
            self.file.read_exact_at(&mut chunk, start)?;
            hash.update(&chunk);
        }
        Ok(hash.digest())
    }
}
