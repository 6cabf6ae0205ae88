//! Snapshots on their way: read from the state while they are sent, stored in a file while they arrive.

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::message::{RaftRequest, SnapshotMeta};
use crate::{
    applier::Applier,
    disk::{Disk, DiskFile},
    error::StorageError,
    fields::{Reason, take_u64},
    range::{RangeDescriptor, RangeId},
    runtime,
    state::{Group, Membership, Merging, Phase, SnapshotReader, Store},
};

/// The content of a snapshot.
#[derive(Debug)]
pub(crate) enum SnapshotData {
    /// A snapshot that is only known to exist: its content is read when it is sent.
    Known,
    /// A snapshot to be sent.
    Outgoing { descriptor: RangeDescriptor, reader: Box<Outgoing>, transfer: u64 },
    /// A snapshot that was received as a whole.
    Incoming(Box<Incoming>),
}

/// A snapshot being sent.
#[derive(derive_more::Debug)]
#[debug("Outgoing")]
pub(crate) struct Outgoing(SnapshotReader);

impl Outgoing {
    pub(crate) const fn new(reader: SnapshotReader) -> Self {
        Self(reader)
    }

    pub(crate) const fn merging(&self) -> Merging {
        self.0.group.merging
    }

    /// Returns the next piece, `None` after the last one, and the snapshot for the pieces after it.
    pub(crate) async fn next_chunk(mut self: Box<Self>) -> Result<(Option<Bytes>, Box<Self>), StorageError> {
        runtime::blocking(move || {
            let chunk = self.0.next_chunk()?;
            Ok((chunk, self))
        })
        .await
    }
}

/// An arriving snapshot: a file of its pieces, each after its length. The replica does not change before
/// the snapshot is whole and Raft has accepted it.
#[derive(Debug)]
pub(crate) struct Incoming {
    /// A number that no other snapshot has, of any sender.
    pub(crate) transfer: u64,
    pub(crate) descriptor: RangeDescriptor,
    pub(crate) meta: SnapshotMeta,
    /// Pieces received.
    pub(crate) chunks: u64,
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    /// Bytes of the pieces, with their lengths.
    bytes: u64,
    /// Whether the replica would be lost without this file.
    needed: bool,
}

/// Bytes of the length in front of a piece.
const LENGTH_BYTES: u64 = 4;

/// The file extension of a snapshot that is whole and durable.
///
/// After its pieces come the message with which it began, the checksum (xxh3) of this message, and the
/// message's offset.
const WHOLE: &str = "whole";
const TAIL_BYTES: u64 = 16;

/// Largest size of that message, which has two keys and a membership.
const BEGIN_BYTES_MAX: u64 = 1 << 20;

impl Incoming {
    pub(crate) fn create(
        disk: Arc<dyn Disk>,
        directory: &Path,
        transfer: u64,
        descriptor: RangeDescriptor,
        meta: SnapshotMeta,
    ) -> Result<Self, StorageError> {
        let path = directory.join(format!("{}-{transfer:016x}.snapshot", descriptor.id));
        let file = disk.open(&path, true).map_err(|error| StorageError::io("create", &path, error))?;
        Ok(Self { transfer, descriptor, meta, chunks: 0, disk, path, file, bytes: 0, needed: false })
    }

    /// Whether a file of this name is a whole snapshot of a range.
    pub(crate) fn is_whole(name: &str, range: RangeId) -> bool {
        name.starts_with(&format!("{range}-")) && Path::new(name).extension().is_some_and(|end| end == WHOLE)
    }

    /// Files with whole snapshots of a range.
    fn whole(disk: &dyn Disk, directory: &Path, range: RangeId) -> Result<Vec<PathBuf>, StorageError> {
        let names = disk.read_dir(directory).map_err(|error| StorageError::io("list", directory, error))?;
        let names = names.iter().filter(|name| Self::is_whole(name, range));
        Ok(names.map(|name| directory.join(name)).collect())
    }

    /// The snapshot that was being installed when the process ended, if it is still there and undamaged.
    pub(crate) fn find(
        disk: &Arc<dyn Disk>,
        directory: &Path,
        group: &Group,
    ) -> Result<Option<Box<Self>>, StorageError> {
        for path in Self::whole(disk.as_ref(), directory, group.descriptor.id)? {
            match Self::reopen(Arc::clone(disk), path) {
                Ok(incoming) if incoming.meta.applied == group.applied => {
                    return Ok(Some(Box::new(incoming)));
                }
                Ok(_) => {}
                Err(error) if error.is_damage() => tracing::error!(%error, "a snapshot is damaged"),
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    fn reopen(disk: Arc<dyn Disk>, path: PathBuf) -> Result<Self, StorageError> {
        let failed = |error| StorageError::io("read", &path, error);
        let damaged = |reason: Reason| StorageError::corrupt(&path, 0, reason);
        let file = disk.open(&path, false).map_err(failed)?;
        let end = file.len().map_err(failed)?.checked_sub(TAIL_BYTES).ok_or_else(|| damaged("cut off"))?;
        let mut tail = [0; TAIL_BYTES as usize];
        file.read_exact_at(&mut tail, end).map_err(failed)?;
        let mut tail = Bytes::copy_from_slice(&tail);
        let (sum, bytes) = (take_u64(&mut tail).map_err(damaged)?, take_u64(&mut tail).map_err(damaged)?);
        let length = end.checked_sub(bytes).filter(|length| *length <= BEGIN_BYTES_MAX);
        let mut begin = vec![0; length.ok_or_else(|| damaged("no snapshot"))? as usize];
        file.read_exact_at(&mut begin, bytes).map_err(failed)?;
        if xxh3_64(&begin) != sum {
            return Err(damaged("how it began does not match its checksum"));
        }
        let begin = decrypt(disk.as_ref(), &path, bytes, begin)?;
        let (_, begin) = RaftRequest::decode(begin.into()).map_err(damaged)?;
        let RaftRequest::SnapshotBegin { transfer, descriptor, meta } = begin else {
            return Err(damaged("it begins with something else"));
        };
        Ok(Self { transfer, descriptor, meta, chunks: 0, disk, path, file, bytes, needed: true })
    }

    /// Removes the files of whole snapshots of a range.
    pub(crate) fn discard(disk: &dyn Disk, directory: &Path, range: RangeId) {
        // Files that cannot be removed here are removed by the next opening.
        for path in Self::whole(disk, directory, range).unwrap_or_default() {
            let _removed = disk.remove(&path);
        }
    }

    /// Returns whether this is the snapshot `transfer`, with so many pieces.
    pub(crate) const fn is(&self, transfer: u64, chunks: u64) -> bool {
        self.transfer == transfer && self.chunks == chunks
    }

    /// Writes the next piece to the file.
    pub(crate) fn push(&mut self, chunk: &Bytes) -> Result<(), StorageError> {
        let chunk = &self.encrypt(chunk)?;
        let length = u32::try_from(chunk.len()).unwrap_or(u32::MAX).to_le_bytes();
        let slices = [io::IoSlice::new(&length), io::IoSlice::new(chunk)];
        let written = self.file.write_vectored_at(&slices, self.bytes);
        written.map_err(|error| StorageError::io("write", &self.path, error))?;
        self.bytes += LENGTH_BYTES + chunk.len() as u64;
        self.chunks += 1;
        Ok(())
    }

    /// Returns the bytes to store for a piece at the end of the file.
    fn encrypt(&self, piece: &Bytes) -> Result<Bytes, StorageError> {
        let Some(keys) = self.disk.keys() else { return Ok(piece.clone()) };
        let mut stored = Vec::new();
        let encrypted = keys.encrypt_into(&context(self.bytes), piece, &mut stored);
        encrypted.map(|()| stored.into()).map_err(|error| StorageError::io("encrypt", &self.path, error))
    }

    /// Makes the snapshot durable, so that a crash during its installation costs no replica.
    pub(crate) fn keep(&mut self) -> Result<(), StorageError> {
        let failed = |error| StorageError::io("write", &self.path, error);
        let (transfer, range) = (self.transfer, self.descriptor.id);
        let (descriptor, meta) = (self.descriptor.clone(), self.meta.clone());
        let begin = self.encrypt(&RaftRequest::SnapshotBegin { transfer, descriptor, meta }.encode(range))?;
        let (sum, start) = (xxh3_64(&begin).to_le_bytes(), self.bytes.to_le_bytes());
        let slices = [io::IoSlice::new(&begin), io::IoSlice::new(&sum), io::IoSlice::new(&start)];
        self.file.write_vectored_at(&slices, self.bytes).map_err(failed)?;
        self.file.sync_data().map_err(failed)?;
        let path = self.path.with_extension(WHOLE);
        self.disk.rename(&self.path, &path).map_err(failed)?;
        self.path = path;
        let directory = self.path.parent().unwrap_or(Path::new(""));
        self.disk.sync_dir(directory).map_err(|error| StorageError::io("write", directory, error))?;
        self.needed = true;
        Ok(())
    }

    /// Replaces the data of the replica, piece by piece, so that other groups can write in between; waits for
    /// space while the disk is full.
    pub(crate) async fn install(mut self: Box<Self>, applier: &Applier) -> Result<(), StorageError> {
        let group = self.group();
        let mut installer = applier.run_when_space(move |store| store.installer(&group)).await?;
        let mut offset = 0;
        loop {
            let piece;
            (piece, self) = runtime::blocking(move || Ok((self.chunk_at(offset)?, self))).await?;
            let Some((chunk, next)) = piece else { break };
            offset = next;
            // On a full disk the rest of the snapshot would be held in memory.
            applier.run_when_space(Store::durable).await?;
            installer = applier
                .run(move |store| {
                    installer.chunk(store, chunk)?;
                    Ok(installer)
                })
                .await?;
        }
        match applier.run(move |store| installer.finish(store)).await {
            Err(error) if error.is_full() => applier.run_when_space(Store::durable).await?,
            finished => drop(finished?),
        }
        self.needed = false;
        Ok(())
    }

    /// Returns the row of the replica's group once the snapshot is installed.
    fn group(&self) -> Group {
        let SnapshotMeta { applied, membership_id, membership, merging } = self.meta.clone();
        Group {
            descriptor: self.descriptor.clone(),
            applied,
            membership: Membership { id: membership_id.unwrap_or_default(), bytes: membership },
            phase: Phase::Live,
            merging,
        }
    }

    /// Reads the piece at `offset`; returns it with the offset of the next one, or `None` after the last.
    fn chunk_at(&self, offset: u64) -> Result<Option<(Bytes, u64)>, StorageError> {
        if offset >= self.bytes {
            return Ok(None);
        }
        let failed = |error| StorageError::io("read", &self.path, error);
        let mut length = [0; LENGTH_BYTES as usize];
        self.file.read_exact_at(&mut length, offset).map_err(failed)?;
        let (start, length) = (offset + LENGTH_BYTES, u64::from(u32::from_le_bytes(length)));
        if start + length > self.bytes {
            return Err(StorageError::corrupt(&self.path, offset, "a piece of a snapshot is truncated"));
        }
        let mut chunk = vec![0; length as usize];
        self.file.read_exact_at(&mut chunk, start).map_err(failed)?;
        Ok(Some((decrypt(self.disk.as_ref(), &self.path, offset, chunk)?.into(), start + length)))
    }
}

/// Returns the piece that is stored at `offset` of a snapshot's file.
fn decrypt(disk: &dyn Disk, path: &Path, offset: u64, stored: Vec<u8>) -> Result<Vec<u8>, StorageError> {
    let Some(keys) = disk.keys() else { return Ok(stored) };
    let piece = keys.decrypt(&context(offset), stored);
    piece.ok_or_else(|| StorageError::corrupt(path, offset, "a piece of a snapshot does not decrypt"))
}

fn context(offset: u64) -> Vec<u8> {
    [*b"snapshot", offset.to_le_bytes()].concat()
}

impl Drop for Incoming {
    fn drop(&mut self) {
        if !self.needed {
            // A file that cannot be removed here is removed when the directory is opened.
            let _removed = self.disk.remove(&self.path);
        }
    }
}
