//! Local copies of segments of packs. Any of them may be missing or damaged: readers check each value.

use std::{
    fs,
    io::{self, Write as _},
    path::PathBuf,
    sync::atomic::{AtomicU64, Ordering},
};

use bytes::Bytes;
use genomdb_storage::{Disk as _, Keyring, LocalDisk, is_cache_file};

/// The most bytes of the cache.
const BYTES_MAX: u64 = 32 << 30;
/// The cache takes at most one part in this many of the space that the disk has without it.
const DISK_PART: u64 = 10;
/// The bytes that are added between two checks of the size.
const TRIM_EVERY: u64 = 64 << 20;

/// A directory of segments.
#[derive(Debug)]
pub(super) struct SegmentCache {
    directory: PathBuf,
    keys: Option<Keyring>,
    added: AtomicU64,
}

impl SegmentCache {
    pub(super) fn new(directory: PathBuf, keys: Option<Keyring>) -> Self {
        // The first segment of a process starts a check.
        Self { directory, keys, added: AtomicU64::new(TRIM_EVERY) }
    }

    pub(super) fn get(&self, name: &str) -> Option<Bytes> {
        let stored = fs::read(self.directory.join(name)).ok()?;
        let Some(keys) = &self.keys else { return Some(stored.into()) };
        keys.decrypt(name.as_bytes(), stored).map(Bytes::from)
    }

    pub(super) fn put(&self, name: &str, bytes: &[u8]) {
        if let Err(error) = self.try_put(name, bytes) {
            tracing::debug!(%error, "a segment of an archive was not cached");
        }
    }

    fn try_put(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        fs::create_dir_all(&self.directory)?;
        let free = LocalDisk.free_bytes(&self.directory)?;
        if self.added.fetch_add(bytes.len() as u64, Ordering::Relaxed) >= TRIM_EVERY {
            self.added.store(0, Ordering::Relaxed);
            self.trim(free)?;
        }
        if free < TRIM_EVERY * DISK_PART {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let mut draft = tempfile::NamedTempFile::new_in(&self.directory)?;
        match &self.keys {
            Some(keys) => {
                let mut stored = Vec::new();
                keys.encrypt_into(name.as_bytes(), bytes, &mut stored)?;
                draft.write_all(&stored)?;
            }
            None => draft.write_all(bytes)?,
        }
        Ok(draft.persist(self.directory.join(name)).map(drop)?)
    }

    /// Deletes the oldest segments until the rest fit.
    fn trim(&self, free: u64) -> io::Result<()> {
        let files = fs::read_dir(&self.directory)?.flatten();
        let files =
            files.filter(|entry| is_cache_file(&entry.file_name().to_string_lossy())).filter_map(|entry| {
                let file = entry.metadata().ok()?;
                Some((file.modified().ok()?, file.len(), entry.path()))
            });
        let mut files: Vec<_> = files.collect();
        files.sort_unstable();
        let mut bytes: u64 = files.iter().map(|(_, bytes, _)| bytes).sum();
        let limit = BYTES_MAX.min((free + bytes) / DISK_PART);
        for (_, length, path) in files {
            if bytes <= limit {
                break;
            }
            // Another process may have been faster.
            let _gone = fs::remove_file(path);
            bytes -= length;
        }
        Ok(())
    }
}
