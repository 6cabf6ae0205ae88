//! The log of a node. Every acknowledged write of every group is in the log before anything else holds it.
//!
//! One log for all groups, cut into segments. One worker appends; one fsync serves all waiting requests.
//! The locations of all entries, and the newest entries themselves, are in memory: appended entries can be
//! read at once, and are acknowledged when they are durable.
//!
//! ```text
//! GroupLog::append → memory (readable) and inbox → Worker: one write, one fsync → `done`
//! ```
//! - Each segment begins with the hard state of every group, so that only entries pin old segments;
//!   the oldest segments go when no group has a live entry in them.
//! - Each segment holds the offset at which the records of the segment before it end. Bytes after that
//!   offset were never acknowledged. Records before it were, so a wrong checksum there is damage.
//! - In the last segment, bad bytes are damage if a record after them records that they were durable when it
//!   was written. Otherwise they are a tail that a crash cut off.
//! - Opening never continues an old segment, and writes nothing but a tail that may not be durable yet.
//! - In an encrypted directory the payloads of entries are encrypted; checksums are those of the stored bytes.
//! - Under [`RelaxedDurability`](crate::RelaxedDurability), some entries are acknowledged before their fsync.

mod copy;
mod encoder;
mod handle;
mod hard_state;
mod memory;
mod open;
mod read;
mod record;
mod segment;
#[cfg(test)]
mod tests;
mod worker;
mod writer;

use std::{path::PathBuf, sync::Arc};

use bytes::Bytes;

pub(crate) use self::{
    handle::{GroupLog, Log},
    worker::Worker,
};
use crate::{clock::Clock, disk::Disk, error::StorageError, log_id::LogId, range::NodeId};

/// An entry of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    /// Term and index of the entry.
    pub(crate) id: LogId,
    /// The kind of payload; the log only keeps it.
    pub(crate) tag: u8,
    /// The payload; the log only keeps it.
    pub(crate) payload: Bytes,
}

/// The vote of a node in the latest term that it knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Vote {
    /// The term.
    pub(crate) term: u64,
    /// The candidate.
    pub(crate) node: NodeId,
    /// Whether the candidate is known to lead.
    pub(crate) committed: bool,
}

/// The state of a group's log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogState {
    /// The last purged entry; `None` if none is purged.
    pub(crate) purged: Option<LogId>,
    /// The last entry, or the last purged one if there is none.
    pub(crate) last: Option<LogId>,
    /// The last vote.
    pub(crate) vote: Option<Vote>,
    /// The last entry known to be committed; it may lag behind.
    pub(crate) committed: Option<LogId>,
}

/// The end of a log; it only ever grows, through restarts too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
#[display("byte {} of segment {}", self.offset, self.segment)]
pub(crate) struct LogEnd {
    /// Number of its last segment.
    pub(crate) segment: u64,
    /// The byte at which the records of that segment end.
    pub(crate) offset: u64,
}

/// The settings of a log.
#[derive(Clone, Debug)]
pub(crate) struct LogOptions {
    /// Directory of the segments; it exists.
    pub(crate) directory: PathBuf,
    /// The disk that has the directory.
    pub(crate) disk: Arc<dyn Disk>,
    /// Size at which a segment is full.
    pub(crate) segment_bytes: u64,
    /// Finished segments retained for reuse; their blocks are already allocated.
    pub(crate) spare_segments_max: usize,
    /// Bytes that one fsync makes durable at most (one append may be larger).
    pub(crate) batch_bytes_max: u64,
    /// Bytes of the newest entries kept in memory. Those not yet durable are always kept.
    pub(crate) cache_bytes_max: u64,
    /// Number of the newest segments that groups may keep without being named by [`Log::pinned`].
    pub(crate) retained_segments: u64,
    /// Free space below which no new segment is begun.
    pub(crate) reserve_bytes: u64,
    /// A random number, so that old records in a file that is used again are not taken for new ones.
    pub(crate) salt: u64,
    /// The clock that measures how long an fsync takes.
    pub(crate) clock: Arc<dyn Clock>,
    /// Whether writes are reported as durable without an fsync: for tests that must notice.
    pub(crate) no_fsync: bool,
}

impl LogOptions {
    /// Returns the bytes by which the stored payload of an entry is longer than its own.
    fn trailer_bytes(&self) -> u32 {
        self.disk.keys().map_or(0, |_| genomdb_encryption::TRAILER_BYTES as u32)
    }

    /// Returns the size of a new segment for `bytes` on a disk with `free` bytes, or the number of bytes
    /// that are missing.
    ///
    /// A full disk gets short segments, from half of the reserve: for votes, deletes, and the entries of a
    /// leader that has space.
    fn segment_bytes(&self, bytes: u64, free: u64) -> Result<u64, u64> {
        const SHORTER: u64 = 16;
        let whole = bytes.max(self.segment_bytes).saturating_add(self.reserve_bytes);
        let short = bytes.max(self.segment_bytes / SHORTER);
        if free >= whole {
            Ok(self.segment_bytes)
        } else if free >= short.saturating_add(self.reserve_bytes / 2) {
            Ok(short)
        } else {
            Err(whole - free)
        }
    }
}

/// The callback for a request that is durable or has failed. The worker calls it, in order for each group, so
/// the callback must neither block nor wait.
pub(crate) type Done = Box<dyn FnOnce(Result<(), StorageError>) + Send>;
