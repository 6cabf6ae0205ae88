//! The few operations that the store needs of a disk, behind a trait, so that a test can lose writes.
//!
//! All files of the store pass through it: log, state file, checksums and blob files.

mod keyed;
mod local;
mod memory;
mod read_only;

use std::{
    fmt,
    io::{self, IoSlice},
    ops::Range,
    path::Path,
    sync::Arc,
};

use genomdb_encryption::Keyring;
pub(crate) use keyed::with_keys;
pub use local::LocalDisk;
pub use memory::MemoryDisk;
pub(crate) use read_only::ReadOnlyDisk;

/// A file system, as much of it as the store uses.
pub trait Disk: fmt::Debug + Send + Sync {
    /// Whether every change is refused; another process may then change the files that are read.
    fn is_read_only(&self) -> bool {
        false
    }
    /// Whether the files end with this process; a node on such a disk stays alone.
    fn is_volatile(&self) -> bool {
        false
    }
    /// Returns the keys with which the store encrypts data before it writes to this disk; see
    /// [`Config::with_encryption`](crate::Config::with_encryption).
    fn keys(&self) -> Option<&Keyring> {
        None
    }
    /// Creates a directory and its parents, if absent; the new names are durable when it returns.
    fn create_dir(&self, path: &Path) -> io::Result<()>;
    /// Opens a file for reading and writing; creates it if requested and absent.
    fn open(&self, path: &Path, create: bool) -> io::Result<Arc<dyn DiskFile>>;
    /// Names of the files in a directory, in no order.
    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>>;
    /// Renames a file, replacing the one that had the new name.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Removes an empty directory, if this disk keeps directories apart from their files.
    fn remove_dir(&self, _path: &Path) -> io::Result<()> {
        Ok(())
    }
    /// Makes names created, changed or removed in a directory durable.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    /// Returns the used and the available bytes of the disk of `path`, without those that it reserves.
    fn total_bytes(&self, path: &Path) -> io::Result<u64>;
    /// Bytes that this process can still write to the disk of `path`.
    fn free_bytes(&self, path: &Path) -> io::Result<u64>;
}

/// An open file. All methods may be called from many threads.
#[allow(clippy::len_without_is_empty, reason = "the length of a file, which can fail")]
pub trait DiskFile: fmt::Debug + Send + Sync {
    /// Length of the file.
    fn len(&self) -> io::Result<u64>;
    /// Bytes that the file takes on the disk.
    fn allocated_bytes(&self) -> io::Result<u64>;
    /// Cuts or extends (with zeros) the file.
    fn set_len(&self, length: u64) -> io::Result<()>;
    /// Reserves space from the start of the file up to `length`, and extends it to that.
    fn allocate(&self, length: u64) -> io::Result<()>;
    /// Fills `buffer` from `offset`; an error if the file ends before. An empty one is always full.
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
    /// Writes all of `bytes` at `offset`.
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Writes all of the slices, one after the other, at `offset`.
    fn write_vectored_at(&self, slices: &[IoSlice<'_>], offset: u64) -> io::Result<()>;
    /// Replaces bytes with zeros, and frees their space if the file system can. Never extends the file.
    #[doc(hidden)]
    fn erase(&self, bytes: Range<u64>) -> io::Result<()> {
        write_zeros(self, bytes)
    }
    /// Returns when everything written is durable.
    fn sync_data(&self) -> io::Result<()>;
    /// Locks the file against every other opening of it; false if another one holds the lock.
    ///
    /// The lock ends when the file is closed, if only because its process died.
    fn try_lock(&self) -> io::Result<bool>;
    /// Ends the lock before the file is closed: a child process has the file open until it starts its program.
    fn unlock(&self) -> io::Result<()> {
        Ok(())
    }
}

/// Overwrites those bytes of a span of a file that are not zero yet.
fn write_zeros(file: &(impl DiskFile + ?Sized), bytes: Range<u64>) -> io::Result<()> {
    const PIECE_BYTES: usize = 1 << 20;
    let end = bytes.end.min(file.len()?);
    for offset in (bytes.start..end).step_by(PIECE_BYTES) {
        let mut piece = vec![0; (end - offset).min(PIECE_BYTES as u64) as usize];
        file.read_exact_at(&mut piece, offset)?;
        if piece.iter().any(|byte| *byte != 0) {
            piece.fill(0);
            file.write_all_at(&piece, offset)?;
        }
    }
    Ok(())
}
