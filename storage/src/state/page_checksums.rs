//! A checksum for each page of the state file, in a file next to it.
//!
//! redb verifies its own checksums only when it repairs; these are verified whenever a page is read
//! from the disk. They stay true through a crash because redb never overwrites a page that its
//! durable root reaches, and because checksums are made durable before the pages that they describe:
//! a page that a crash leaves with a foreign checksum is a page that nothing points to. The file's
//! first page, which is overwritten in place, has redb's own checksum and none here.
//!
//! ```text
//! slot 0   b"GDBSUM\0\x01"
//! slot n   xxh3 of the page that begins at n · 4096, seeded with that offset; 0 if unknown
//! ```
//! In an encrypted directory the magic ends in 2, a slot has the trailer of the encrypted page, and no page is unknown.

use std::{
    borrow::Cow,
    collections::HashMap,
    io,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use genomdb_encryption::{Keyring, TRAILER_BYTES, Trailer};
use parking_lot::RwLock;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::{
    disk::{Disk, DiskFile},
    error::StorageError,
};

/// Size of redb's smallest page; larger pages are multiples of it and begin at multiples.
pub(super) const PAGE_BYTES: u64 = 4096;

const PLAIN_SLOT_BYTES: usize = 8;

/// The content of a slot: a trailer, or an xxh3 followed by zeros that are not stored.
pub(super) type Checksum = Trailer;
pub(super) const UNKNOWN: Checksum = [0; _];

/// Returns the stored bytes of a checksum.
pub(super) const fn slot_bytes(keys: Option<&Keyring>) -> usize {
    if keys.is_some() { TRAILER_BYTES } else { PLAIN_SLOT_BYTES }
}

/// The checksums of one state file.
#[derive(Debug)]
pub(super) struct PageChecksums {
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    keys: Option<Keyring>,
    /// Slots that the file does not have yet.
    dirty: RwLock<HashMap<u64, Written>>,
}

/// A page that was written since the files were last made durable.
#[derive(Clone, Copy, Debug)]
struct Written {
    checksum: Checksum,
    /// Length of the page; 0 if an earlier process wrote it.
    bytes: u64,
}

impl PageChecksums {
    /// Creates the file for a new state file.
    pub(super) fn create(path: PathBuf, disk: &dyn Disk) -> Result<Self, StorageError> {
        let failed = |error| StorageError::io("create", &path, error);
        let file = disk.open(&path, true).map_err(failed)?;
        file.set_len(0).and_then(|()| file.write_all_at(&magic(disk), 0)).map_err(failed)?;
        Ok(Self { path, file, keys: disk.keys().cloned(), dirty: RwLock::default() })
    }

    /// Opens the file.
    pub(super) fn open(path: PathBuf, disk: &dyn Disk) -> Result<Self, StorageError> {
        let file = disk.open(&path, false);
        let file = file.map_err(|error| StorageError::io("open", &path, error))?;
        let mut found = [0; _];
        let read = file.read_exact_at(&mut found, 0);
        if read.is_err() || found != magic(disk) {
            return Err(StorageError::corrupt(path, 0, "not a file of page checksums"));
        }
        Ok(Self { path, file, keys: disk.keys().cloned(), dirty: RwLock::default() })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn allocated_bytes(&self) -> io::Result<u64> {
        self.file.allocated_bytes()
    }

    pub(super) const fn is_encrypted(&self) -> bool {
        self.keys.is_some()
    }

    /// Notes the checksum of a page that is about to be written at `offset`; returns the bytes to write.
    pub(super) fn encode<'p>(&self, offset: u64, page: &'p [u8]) -> io::Result<Cow<'p, [u8]>> {
        let mut stored = Cow::Borrowed(page);
        if let Some(slot) = self.slot(offset, page)? {
            let checksum = match &self.keys {
                Some(keys) => keys.encrypt_in_place(&offset.to_le_bytes(), stored.to_mut())?,
                None => checksum(offset, page),
            };
            self.dirty.write().insert(slot, Written { checksum, bytes: page.len() as u64 });
        }
        Ok(stored)
    }

    /// Turns the stored bytes at `offset` into their page; returns whether they match their checksum. A plain page
    /// without one matches.
    pub(super) fn decode(&self, offset: u64, page: &mut [u8]) -> io::Result<bool> {
        let Some(slot) = self.slot(offset, page)? else { return Ok(true) };
        let dirty = self.dirty.read().get(&slot).map(|written| written.checksum);
        let stored = dirty.map_or_else(|| self.read(slot), Ok)?;
        Ok(match &self.keys {
            Some(keys) => keys.decrypt_in_place(&offset.to_le_bytes(), page, &stored).is_some(),
            None => stored == UNKNOWN || stored == checksum(offset, page),
        })
    }

    /// Leaves a page that does not match its checksum to redb's repair, which has checksums of its own. Without its
    /// trailer an encrypted page is lost: redb gets zeros, and takes the unfinished commit back.
    pub(super) fn tolerate(&self, offset: u64, page: &mut [u8]) -> io::Result<()> {
        if self.is_encrypted() {
            page.fill(0);
            return Ok(());
        }
        self.encode(offset, page).map(drop)
    }

    /// Returns the slot of a page; `None` for the header, the only bytes that are never encrypted.
    fn slot(&self, offset: u64, page: &[u8]) -> io::Result<Option<u64>> {
        let length = page.len() as u64;
        if offset > 0 && offset.is_multiple_of(PAGE_BYTES) && length.is_multiple_of(PAGE_BYTES) {
            Ok(Some(offset / PAGE_BYTES))
        } else if self.is_encrypted() && offset + length > PAGE_BYTES {
            Err(io::Error::other("an encrypted state file is accessed only in whole pages"))
        } else {
            Ok(None)
        }
    }

    /// Returns the offset of a slot in the file; no slot crosses the end of a block.
    fn position(&self, slot: u64) -> u64 {
        let bytes = slot_bytes(self.keys.as_ref()) as u64;
        let per_block = PAGE_BYTES / bytes;
        slot / per_block * PAGE_BYTES + slot % per_block * bytes
    }

    fn read(&self, slot: u64) -> io::Result<Checksum> {
        let mut checksum = UNKNOWN;
        let (stored, _) = checksum.split_at_mut(slot_bytes(self.keys.as_ref()));
        match self.file.read_exact_at(stored, self.position(slot)) {
            // The slot is past the end of the file: no checksum was written there.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(UNKNOWN),
            done => done.map(|()| checksum),
        }
    }

    /// Takes the space for checksums of a state file of this length.
    pub(super) fn allocate(&self, length: u64) -> io::Result<()> {
        self.file.allocate(self.position(length.div_ceil(PAGE_BYTES)).next_multiple_of(PAGE_BYTES))
    }

    /// Returns the slots that the file does not have yet, with their checksums.
    pub(super) fn dirty(&self) -> Vec<(u64, Checksum)> {
        self.dirty.read().iter().map(|(slot, written)| (*slot, written.checksum)).collect()
    }

    /// Returns the bytes of the state file that this process wrote and that a crash may take back.
    pub(super) fn volatile(&self) -> Vec<Range<u64>> {
        let range = |(slot, written): (&u64, &Written)| {
            let offset = slot * PAGE_BYTES;
            offset..offset + written.bytes
        };
        self.dirty.read().iter().map(range).collect()
    }

    /// Restores the slots that [`PageChecksums::dirty`] returned before a crash.
    pub(super) fn restore(&self, slots: Vec<(u64, Checksum)>) {
        let written = |(slot, checksum)| (slot, Written { checksum, bytes: 0 });
        self.dirty.write().extend(slots.into_iter().map(written));
    }

    /// Makes the file durable, even if nothing was recorded.
    pub(super) fn sync_always(&self) -> io::Result<()> {
        self.sync()?;
        self.file.sync_data()
    }

    /// Makes everything recorded durable.
    pub(super) fn sync(&self) -> io::Result<()> {
        let mut slots = self.dirty();
        if slots.is_empty() {
            return Ok(());
        }
        slots.sort_unstable();
        let length = self.file.len()?;
        let (block_of, width) =
            (|slot: &u64| self.position(*slot) / PAGE_BYTES, slot_bytes(self.keys.as_ref()));
        for group in slots.chunk_by(|(a, _), (b, _)| block_of(a) == block_of(b)) {
            let Some((first, _)) = group.first() else { continue };
            let start = block_of(first) * PAGE_BYTES;
            let mut block = [0; PAGE_BYTES as usize];
            let present = length.saturating_sub(start).min(PAGE_BYTES) as usize;
            if let Some(present) = block.get_mut(..present) {
                self.file.read_exact_at(present, start)?;
            }
            for (slot, sum) in group {
                let within = (self.position(*slot) - start) as usize;
                if let Some(bytes) = block.get_mut(within..within + width) {
                    bytes.copy_from_slice(sum.split_at(width).0);
                }
            }
            self.file.write_all_at(&block, start)?;
        }
        // A failed fsync must never look like a full disk: after a full disk, writing is tried again.
        self.file.sync_data().map_err(io::Error::other)?;
        let mut dirty = self.dirty.write();
        for (slot, sum) in slots {
            if dirty.get(&slot).is_some_and(|written| written.checksum == sum) {
                dirty.remove(&slot);
            }
        }
        Ok(())
    }
}

fn magic(disk: &dyn Disk) -> [u8; 8] {
    if disk.keys().is_some() { *b"GDBSUM\0\x02" } else { *b"GDBSUM\0\x01" }
}

/// Returns the checksum of a plain page: never [`UNKNOWN`].
fn checksum(offset: u64, page: &[u8]) -> Checksum {
    let mut checksum = UNKNOWN;
    checksum[..PLAIN_SLOT_BYTES].copy_from_slice(&xxh3_64_with_seed(page, offset).max(1).to_le_bytes());
    checksum
}
