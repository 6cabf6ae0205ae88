//! Blob files: large values are kept beside the state file, whose rows hold only references to them.
//!
//! ```text
//! writer    appends values to the current file, and counts the live bytes of each file in the same transaction
//! files     reads, writes and syncs the files; a commit of the state becomes durable after them (BLOB-1)
//! choice    decides which files have enough deleted values
//! reclaim   finds the bytes that no row refers to, and erases them once no reader can need them (BLOB-2)
//! ```
//! References never leave a node: snapshots, merges and checksums of ranges have the values themselves.

mod choice;
mod files;
mod readers;
mod reclaim;
mod reference;
mod tables;
mod writer;

use std::{
    io,
    path::Path,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use redb::ReadTransaction;
use xxhash_rust::xxh3::xxh3_64;

pub(crate) use self::{
    choice::{Effort, Method},
    files::{is_blob_file, is_plain_blob_file},
    readers::OlderReaders,
    reclaim::{STEP_BYTES, Survey},
};
pub(super) use self::{
    files::BlobFiles,
    readers::{Reader, Readers},
    reference::{REFERENCE_BYTES, Reference},
    tables::{Head, Totals, copy_tables, forget_counts},
    writer::BlobWriter,
};
use super::fault::Fault;
use crate::{
    disk::Disk,
    error::StorageError,
    kv::{Key, Value},
};

/// The length from which a value is stored in a blob file.
pub(crate) const BLOB_BYTES_MIN: usize = 1 << 10;

/// The blob files of a state. They outlive its state file, which a vacuum replaces.
#[derive(Debug)]
pub(crate) struct Blobs {
    pub(super) files: BlobFiles,
    pub(super) readers: Readers,
    /// The random number with which the references of this state begin.
    marker: OnceLock<u64>,
    /// The length at which a file is full; 0 while the format of the directory has no blob files.
    file_bytes: AtomicU64,
    /// Whether large values go to the free pages of the state file, as the disk has hardly any space.
    is_disk_short: AtomicBool,
    /// Whether values may have been deleted since [`Blobs::take_deletions`] was called.
    has_deletions: AtomicBool,
    damage: OnceLock<Damage>,
}

/// The first damaged value that a read has met.
#[derive(Debug)]
pub(in crate::state) struct Damage {
    pub(super) error: StorageError,
    pub(super) key: Key,
    pub(super) file: u32,
}

impl Blobs {
    /// Returns the blob files beside a state file. Touches no file.
    pub(super) fn beside(state_file: &Path, disk: Arc<dyn Disk>) -> Arc<Self> {
        Arc::new(Self {
            files: BlobFiles::new(state_file.parent().unwrap_or(Path::new(".")).to_owned(), disk),
            readers: Readers::default(),
            marker: OnceLock::new(),
            file_bytes: AtomicU64::new(0),
            is_disk_short: AtomicBool::new(false),
            has_deletions: AtomicBool::new(true),
            damage: OnceLock::new(),
        })
    }

    /// Takes the marker of an opened state, or draws one for a state without references.
    pub(super) fn load_marker(&self, transaction: &ReadTransaction) -> Result<(), Fault> {
        let stored = Head::read(transaction)?.map(|head| head.marker);
        self.marker.get_or_init(|| stored.unwrap_or_else(crate::runtime::random));
        Ok(())
    }

    pub(super) fn marker(&self) -> u64 {
        self.marker.get().copied().unwrap_or_default()
    }

    /// Lets large values go to files of about this length.
    pub(crate) fn enable(&self, file_bytes: u64) {
        /// With the longest value after it, an offset still fits into a reference.
        const FILE_BYTES_MAX: u64 = 1 << 30;
        self.file_bytes.store(file_bytes.min(FILE_BYTES_MAX), Ordering::Relaxed);
    }

    /// Returns the length at which a file is full, if blob files are enabled.
    pub(crate) fn file_bytes(&self) -> Option<u64> {
        Some(self.file_bytes.load(Ordering::Relaxed)).filter(|bytes| *bytes > 0)
    }

    pub(crate) fn set_disk_short(&self, is_short: bool) {
        self.is_disk_short.store(is_short, Ordering::Relaxed);
    }

    /// Returns whether values may have been deleted since the last call.
    pub(crate) fn take_deletions(&self) -> bool {
        self.has_deletions.swap(false, Ordering::Relaxed)
    }

    pub(crate) fn note_deletions(&self) {
        self.has_deletions.store(true, Ordering::Relaxed);
    }

    pub(super) fn damage(&self) -> Option<&Damage> {
        self.damage.get()
    }

    /// Returns the reference that a row of values holds; `None` if it holds the value itself.
    pub(super) fn reference(&self, row: &[u8]) -> Option<Reference> {
        Reference::decode(row, self.marker())
    }

    /// Returns the length of the value of a row.
    pub(super) fn value_length(&self, row: &[u8]) -> usize {
        self.reference(row).map_or(row.len(), |reference| reference.length as usize)
    }

    /// Returns the value that a row refers to; `None` if the row holds the value itself.
    pub(super) fn blob(&self, key: &[u8], row: &[u8]) -> Result<Option<Value>, StorageError> {
        self.reference(row).map(|reference| self.read(key, reference)).transpose()
    }

    /// Returns the value of a row.
    pub(super) fn value(&self, key: &[u8], row: &[u8]) -> Result<Value, StorageError> {
        Ok(self.blob(key, row)?.unwrap_or_else(|| Value::copy_from_slice(row)))
    }

    /// Reads and verifies a value, and notes any damage.
    pub(super) fn read(&self, key: &[u8], reference: Reference) -> Result<Value, StorageError> {
        let Reference { file, offset, .. } = reference;
        let reason = match self.files.read(file, offset, self.stored_bytes(reference)) {
            Ok(stored) => match self.decode(reference, stored) {
                Some(value) => return Ok(value),
                None => "the value does not match its checksum",
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => "the file is missing",
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => "the file ends before the value",
            Err(error) => return Err(StorageError::io("read", self.files.path(file), error)),
        };
        let error = StorageError::corrupt(self.files.path(file), offset.into(), reason);
        self.damage.get_or_init(|| Damage { error: error.clone(), key: Key::copy_from_slice(key), file });
        Err(error)
    }

    /// Returns the id of the key with which values are encrypted now; 0 without encryption.
    fn key_id(&self) -> u64 {
        self.files.keys().map_or(0, |keys| keys.current().0)
    }

    /// Returns the bytes that a value takes in its file.
    fn stored_bytes(&self, reference: Reference) -> u64 {
        u64::from(reference.length) + self.trailer_bytes()
    }

    /// Returns the bytes of all live values, without their trailers.
    pub(super) fn value_bytes(&self, totals: Totals) -> u64 {
        totals.live_bytes.saturating_sub(totals.live_values * self.trailer_bytes())
    }

    fn trailer_bytes(&self) -> u64 {
        self.files.keys().map_or(0, |_| genomdb_encryption::TRAILER_BYTES as u64)
    }

    /// Returns the bytes to store for a value at an offset of a file, and the reference to them.
    fn encode(&self, value: &Value, file: u32, offset: u32) -> io::Result<(Reference, Value)> {
        let length = u32::try_from(value.len()).map_err(io::Error::other)?;
        let reference = Reference { file, offset, length, checksum: 0 };
        let stored = match self.files.keys() {
            Some(keys) => {
                let mut stored = Vec::new();
                keys.encrypt_into(&reference.context(), value, &mut stored)?;
                stored.into()
            }
            None => value.clone(),
        };
        Ok((Reference { checksum: xxh3_64(&stored), ..reference }, stored))
    }

    fn decode(&self, reference: Reference, stored: Vec<u8>) -> Option<Value> {
        let stored = Some(stored).filter(|stored| xxh3_64(stored) == reference.checksum)?;
        match self.files.keys() {
            Some(keys) => keys.decrypt(&reference.context(), stored).map(Value::from),
            None => Some(stored.into()),
        }
    }
}
