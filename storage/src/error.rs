//! The errors of the store, in the words of the caller, who also decides whether to log them.

use std::{io, path::PathBuf, sync::Arc};

use genomdb_encryption::KeyError;

use crate::range::{NodeId, RangeId};

/// An error of the store.
///
/// Cloneable, since one failed fsync fails every writer that waited for it.
#[derive(Clone, Debug, thiserror::Error)]
pub enum StorageError {
    /// Another process holds the data directory.
    #[error("the data directory `{}` is in use by process {pid} (`{program}`, since {since})", path.display())]
    InUse {
        /// The data directory.
        path: PathBuf,
        /// The process that holds it; 0 if it did not write its number yet.
        pid: u32,
        /// The program that it runs.
        program: String,
        /// The time at which the process opened the directory, in seconds since 1970.
        since: String,
    },
    /// The data directory does not exist.
    #[error("there is no data directory `{}`", path.display())]
    NoFolder {
        /// The directory that is missing.
        path: PathBuf,
    },
    /// This process may read the data directory and not write to it.
    #[error("the data directory `{}` is read-only for you: only its owner may write to it, without --read-only", path.display())]
    ReadOnly {
        /// The data directory.
        path: PathBuf,
    },
    /// The process that has the data directory open does not respond.
    #[error(
        "process {pid} (`{program}`) has the data directory `{}` open and does not respond: if it was \
         stopped, resume it (`fg`), or end it",
        path.display()
    )]
    NoAnswer {
        /// The data directory.
        path: PathBuf,
        /// The process.
        pid: u32,
        /// The program that it runs.
        program: String,
    },
    /// The directory was written by a version that this one does not know.
    #[error("`{}` says format version {found}; this program reads version {known}", path.display())]
    UnknownFormat {
        /// The file that names the version.
        path: PathBuf,
        /// The version in that file.
        found: String,
        /// The version that this program writes and reads.
        known: u32,
    },
    /// A field of the configuration is out of bounds.
    #[error("configuration field `{field}` is {value}; it must be within {bounds}")]
    InvalidConfig {
        /// Name of the field.
        field: &'static str,
        /// The value that was set.
        value: u64,
        /// The bounds of the field.
        bounds: &'static str,
    },
    /// A key is empty or too long.
    #[error("a key of {length} bytes; a key has 1 to {max} bytes")]
    KeyLength {
        /// Length of the key.
        length: usize,
        /// Longest key.
        max: usize,
    },
    /// A value is too long.
    #[error("a value of {length} bytes for key {}; at most {max} bytes", key.escape_ascii())]
    ValueLength {
        /// The key of the value.
        key: bytes::Bytes,
        /// Length of the value.
        length: usize,
        /// Longest value.
        max: usize,
    },
    /// A batch is too large.
    #[error(
        "a batch of {bytes} bytes and {operations} operations; at most {bytes_max} bytes and {operations_max} operations"
    )]
    BatchSize {
        /// Size of the batch as it would be stored in the log.
        bytes: u64,
        /// Puts, deletes and conditions in it.
        operations: usize,
        /// Largest batch in bytes.
        bytes_max: u64,
        /// Largest batch in operations.
        operations_max: usize,
    },
    /// The disk is full; nothing of the write is or will be visible. Reads go on; writes work again
    /// when there is space.
    #[error("the disk of `{}` is full: {available} bytes are free, {needed} are needed to continue safely", path.display())]
    DiskFull {
        /// The data directory.
        path: PathBuf,
        /// Bytes free.
        available: u64,
        /// Bytes that the write could take, with the reserve.
        needed: u64,
    },
    /// An earlier write or fsync failed, so nothing more is written until the directory is opened again.
    /// Reads go on. Whether this write took effect is known only after opening again.
    #[error("writing has stopped until the directory is opened again, after: {reason}")]
    Poisoned {
        /// The failure that stopped it.
        reason: Arc<str>,
    },
    /// Stored bytes are not what was written.
    #[error("`{}` {}: {reason}", path.display(), corruption(*offset))]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// The offset of the damaged bytes in the file; `u64::MAX` for a directory that is an old copy.
        offset: u64,
        /// The kind of damage.
        reason: Arc<str>,
    },
    /// The operating system refused.
    #[error("cannot {operation} `{}`: {source}", path.display())]
    Io {
        /// The operation that failed.
        operation: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: Arc<io::Error>,
    },
    /// The state store refused.
    #[error("state store `{}`: {source}", path.display())]
    State {
        /// The file of the state store.
        path: PathBuf,
        /// The error of the state store.
        #[source]
        source: Arc<redb::Error>,
    },
    /// This node does not have the range, or not all of it yet.
    #[error("range {range} is not on this node")]
    RangeAbsent {
        /// The range.
        range: RangeId,
    },
    /// An entry of the log that this version does not understand; a newer node led when it was written.
    #[error(
        "entry {entry} of range {range} is of a newer version of GenomDB ({reason}): upgrade this node, nothing is lost"
    )]
    UnknownEntry {
        /// The range.
        range: RangeId,
        /// Index of the entry.
        entry: u64,
        /// The part of the entry that is unknown.
        reason: &'static str,
    },
    /// A snapshot that would take keys from another range of this node.
    #[error("range {range} overlaps range {other}, which this node has")]
    RangeOverlap {
        /// The range of the snapshot.
        range: RangeId,
        /// The range that this node has.
        other: RangeId,
    },
    /// A snapshot that is damaged or incomplete, or does not fit the range.
    #[error("the snapshot of range {range} cannot be installed: {reason}")]
    Snapshot {
        /// The range.
        range: RangeId,
        /// The fault of the snapshot.
        reason: &'static str,
    },
    /// The directory was not closed by the older version that wrote it.
    #[error("`{}` was written by an older version and not closed; open and close it with that version first", path.display())]
    NotClosed {
        /// The state file.
        path: PathBuf,
    },
    /// The directory belongs to a node of a cluster of several: alone it cannot decide anything.
    #[error(
        "`{}` is node {node} of a cluster: start it with `genomdb serve`, or connect to the cluster",
        path.display()
    )]
    Member {
        /// The data directory.
        path: PathBuf,
        /// The number of the node.
        node: NodeId,
    },
    /// The cluster did not respond in time; nothing was done.
    #[error("the cluster does not respond: {reason}")]
    Unavailable {
        /// The failure of the last attempt.
        reason: Arc<str>,
    },
    /// The response to a write was lost: it may have taken effect, or may still.
    #[error("it is not known whether the write took effect: {reason}")]
    Unknown {
        /// The reason for which the outcome is unknown.
        reason: Arc<str>,
    },
    /// A node that leads a range has a full disk: it takes no writes until there is space; reads go on.
    #[error(
        "the disk of node {node} is full: {available} bytes are free, {needed} are needed to continue safely"
    )]
    NodeFull {
        /// The number of the node.
        node: NodeId,
        /// Bytes free.
        available: u64,
        /// Bytes that the write could take, with the reserve.
        needed: u64,
    },
    /// The request can never succeed as it is.
    #[error("refused: {reason}")]
    Refused {
        /// The reason.
        reason: Arc<str>,
    },
    /// The changes since the last position of a watcher are no longer all known.
    #[error(
        "changes of range {range} before entry {oldest} are no longer known: read it, and watch from now on"
    )]
    Compacted {
        /// The range.
        range: RangeId,
        /// The first entry whose changes are known.
        oldest: u64,
    },
    /// The store was closed.
    #[error("the store is closed")]
    Closed,
}

/// The operation that [`StorageError::Io`] names for a data directory that cannot be made.
pub(crate) const CREATE_DIRECTORY: &str = "create directory";

/// The offset that stands for a whole directory which is an old copy.
const OLD_COPY: u64 = u64::MAX;

fn corruption(offset: u64) -> String {
    if offset == OLD_COPY { "is outdated".to_owned() } else { format!("is corrupt at byte {offset}") }
}

impl StorageError {
    /// Returns the error for a directory that lacks acknowledged votes or entries; it counts as damage.
    pub(crate) fn old_copy(directory: &std::path::Path, reason: String) -> Self {
        Self::corrupt(directory, OLD_COPY, reason)
    }

    pub(crate) const fn is_old_copy(&self) -> bool {
        matches!(self, Self::Corrupt { offset: OLD_COPY, .. })
    }

    /// Returns the error for a directory or file that cannot be opened because of its encryption keys.
    pub fn from_key_error(path: impl Into<PathBuf>, error: KeyError) -> Self {
        Self::io("open", path, io::Error::other(error))
    }

    /// Returns the cause if this is an error of the encryption keys; the data is intact then.
    pub fn key_error(&self) -> Option<&KeyError> {
        let Self::Io { source, .. } = self else { return None };
        source.get_ref()?.downcast_ref()
    }

    /// Whether the data directory is unreachable: it is not there and cannot be made, it may not be written to, or
    /// another process has it and does not respond.
    pub fn is_unreachable(&self) -> bool {
        match self {
            Self::NoFolder { .. }
            | Self::ReadOnly { .. }
            | Self::NoAnswer { .. }
            | Self::InUse { .. }
            | Self::Member { .. } => true,
            Self::Io { operation, .. } => *operation == CREATE_DIRECTORY,
            _ => false,
        }
    }

    /// Wraps an I/O error with the operation that failed and its file or directory.
    pub(crate) fn io(operation: &'static str, path: impl Into<PathBuf>, source: io::Error) -> Self {
        Self::Io { operation, path: path.into(), source: Arc::new(source) }
    }

    /// Returns the error for a response that does not fit its request.
    pub(crate) fn unexpected_reply() -> Self {
        Self::Refused { reason: "an unexpected response".into() }
    }

    /// Whether the disk is full: the operation may work when there is space.
    pub(crate) fn is_full(&self) -> bool {
        match self {
            Self::DiskFull { .. } => true,
            Self::Io { source, .. } => is_disk_full(source),
            _ => false,
        }
    }

    /// Whether another process changed the state file while this one read it.
    pub(crate) fn is_outdated(&self) -> bool {
        match self {
            Self::Io { source, .. } => source.kind() == io::ErrorKind::ResourceBusy,
            Self::State { source, .. } => {
                matches!(&**source, redb::Error::Io(source) if source.kind() == io::ErrorKind::ResourceBusy)
            }
            _ => false,
        }
    }

    /// Whether stored bytes are damaged, so that they must come from another copy.
    pub(crate) fn is_damage(&self) -> bool {
        match self {
            Self::Corrupt { .. } => true,
            Self::State { source, .. } => matches!(**source, redb::Error::Corrupted(_)),
            _ => false,
        }
    }

    /// Returns the error that names damaged bytes.
    pub(crate) fn corrupt(path: impl Into<PathBuf>, offset: u64, reason: impl Into<Arc<str>>) -> Self {
        Self::Corrupt { path: path.into(), offset, reason: reason.into() }
    }
}

/// Whether the system reported that there is no space left (or a quota is used up).
pub(crate) fn is_disk_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
