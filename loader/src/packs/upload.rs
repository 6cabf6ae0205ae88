//! Writes the values of a source as packs, of which several are sent at a time.

use std::{
    panic,
    sync::Arc,
    thread::{self, JoinHandle},
};

use bytes::Bytes;
use genomdb_layout::{
    key::Key,
    pack::{PackBuilder, PackManifest, PackSummary},
};
use genomdb_storage::StorageError;
use parking_lot::{Condvar, Mutex};

use super::PackFiles;

/// The size from which a pack ends at the next block.
const PACK_BYTES: usize = 32 << 20;
/// The most packs that are sent to a target while their sources are read further.
const UPLOADS_MAX: usize = 4;

/// Cuts the values of a source into packs.
#[derive(Debug, Default)]
pub(crate) struct Packer {
    builder: PackBuilder,
    pub(crate) manifest: PackManifest,
}

impl Packer {
    /// Adds a value, and returns the pack that ends before it. Blocks come in their order, and before all other keys.
    pub(crate) fn push(&mut self, key: Key, value: Bytes) -> Option<(PackSummary, Bytes)> {
        let is_full = self.builder.bytes() >= PACK_BYTES && self.builder.may_end_before(key);
        let pack = is_full.then(|| self.end_pack()).flatten();
        self.builder.push(key, value);
        pack
    }

    pub(crate) fn end_pack(&mut self) -> Option<(PackSummary, Bytes)> {
        self.builder.finish().inspect(|(pack, _)| self.manifest.0.push(*pack))
    }
}

/// Counts the running uploads to a target.
#[derive(Debug, Default)]
pub(super) struct Turns {
    running: Mutex<usize>,
    ended: Condvar,
}

struct Turn(Arc<Turns>);

impl Turn {
    fn wait_for(turns: &Arc<Turns>) -> Self {
        let mut running = turns.running.lock();
        turns.ended.wait_while(&mut running, |running| *running >= UPLOADS_MAX);
        *running += 1;
        Self(Arc::clone(turns))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        *self.0.running.lock() -= 1;
        self.0.ended.notify_one();
    }
}

/// Sends the packs that a target lacks. Packs are named by their content, so an interrupted copy resumes.
#[derive(Debug)]
pub(crate) struct PackWriter {
    files: Arc<PackFiles>,
    /// Whether each pack is read back, and a damaged one from before is replaced.
    verifies: bool,
    packer: Packer,
    uploads: Vec<JoinHandle<Result<u64, StorageError>>>,
    written_bytes: u64,
}

impl PackWriter {
    pub(crate) fn new(files: Arc<PackFiles>, verifies: bool) -> Self {
        Self { files, verifies, packer: Packer::default(), uploads: Vec::new(), written_bytes: 0 }
    }

    /// Adds a value, as [`Packer::push`].
    pub(crate) fn push(&mut self, key: Key, value: Bytes) -> Result<(), StorageError> {
        let Some((pack, file)) = self.packer.push(key, value) else { return Ok(()) };
        let turn = Turn::wait_for(&self.files.target.uploads);
        self.join(JoinHandle::is_finished)?;
        let (files, verifies) = (Arc::clone(&self.files), self.verifies);
        self.uploads.push(thread::spawn(move || {
            let _turn = turn;
            files.store(&pack, file, verifies)
        }));
        Ok(())
    }

    /// Writes the last pack; returns the manifest, and the bytes that the target lacked.
    pub(crate) fn finish(&mut self) -> Result<(PackManifest, u64), StorageError> {
        if let Some((pack, file)) = self.packer.end_pack() {
            self.written_bytes += self.files.store(&pack, file, self.verifies)?;
        }
        self.join(|_| true)?;
        Ok((std::mem::take(&mut self.packer.manifest), self.written_bytes))
    }

    fn join(
        &mut self,
        is_due: fn(&JoinHandle<Result<u64, StorageError>>) -> bool,
    ) -> Result<(), StorageError> {
        for upload in self.uploads.extract_if(.., |upload| is_due(upload)) {
            self.written_bytes += upload.join().unwrap_or_else(|cause| panic::resume_unwind(cause))?;
        }
        Ok(())
    }
}

impl Drop for PackWriter {
    /// No pack may arrive after the clean-up of a failed load.
    fn drop(&mut self) {
        self.uploads.drain(..).for_each(|upload| drop(upload.join()));
    }
}
