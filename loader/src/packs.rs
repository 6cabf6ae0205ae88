//! Writing and reading the packs of a source, in a directory or an object store.

mod cache;
mod encrypted;
mod objects;
mod read;

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use genomdb_layout::{
    LayoutError,
    key::{Key, SourceId, TableId},
    pack::{PackBuilder, PackManifest, PackSummary},
};
use genomdb_storage::StorageError;
pub use objects::{ObjectInfo, Objects, OpenUrl, Target};
pub(crate) use read::{PackReader, Tiers};

/// The size from which a pack ends at the next block.
const PACK_BYTES: usize = 32 << 20;

/// The directory of one source's packs.
#[derive(Clone, Debug)]
pub(crate) struct PackFolder {
    pub(crate) target: Arc<Target>,
    pub(crate) path: String,
}

impl PackFolder {
    pub(crate) fn name_of(&self, pack: &PackSummary) -> String {
        format!("{}/{}", self.path, pack.name())
    }

    /// Reads and checks a whole pack; returns its values in key order, for a table and a source.
    pub(crate) fn read(
        &self,
        pack: &PackSummary,
        (table, source): (TableId, SourceId),
    ) -> Result<Vec<(Key, Bytes)>, StorageError> {
        let name = self.name_of(pack);
        pack.values(&self.target.get(&name)?, table, source)
            .map_err(|error| self.target.damaged(&name, &error))
    }

    /// Reads a whole pack only to check it.
    pub(crate) fn check(&self, pack: &PackSummary) -> Result<(), StorageError> {
        self.read(pack, (TableId(0), SourceId(0))).map(drop)
    }

    /// Deletes all files.
    pub(crate) fn clear(&self) -> Result<(), StorageError> {
        self.target.list(&self.path)?.iter().try_for_each(|file| self.target.delete(&file.name))
    }
}

/// Writes the values of a source as packs. Packs are named by their content, so an interrupted copy resumes.
#[derive(Debug)]
pub(crate) struct PackWriter {
    folder: PackFolder,
    /// The sizes of the files in the folder.
    present: HashMap<String, u64>,
    /// Whether each pack is read back, and a damaged one from before is replaced.
    verifies: bool,
    builder: PackBuilder,
    manifest: PackManifest,
    written_bytes: u64,
}

impl PackWriter {
    pub(crate) fn begin(folder: PackFolder, verifies: bool) -> Result<Self, StorageError> {
        let files = folder.target.list(&folder.path)?.into_iter();
        let present = files.map(|file| (file.name, file.bytes)).collect();
        let (builder, manifest) = Default::default();
        Ok(Self { folder, present, verifies, builder, manifest, written_bytes: 0 })
    }

    /// Adds a value; blocks come in their order, and before all other keys.
    pub(crate) fn push(&mut self, key: Key, value: Bytes) -> Result<(), StorageError> {
        if self.builder.bytes() >= PACK_BYTES && self.builder.may_end_before(key) {
            self.flush()?;
        }
        self.builder.push(key, value);
        Ok(())
    }

    /// Writes the last pack; returns the manifest, and the bytes that the target lacked.
    pub(crate) fn finish(&mut self) -> Result<(PackManifest, u64), StorageError> {
        self.flush()?;
        Ok((std::mem::take(&mut self.manifest), self.written_bytes))
    }

    fn flush(&mut self) -> Result<(), StorageError> {
        let Some((pack, file)) = self.builder.finish() else { return Ok(()) };
        let name = self.folder.name_of(&pack);
        let verify = || if self.verifies { self.folder.check(&pack) } else { Ok(()) };
        if self.present.get(&name) != Some(&self.folder.target.stored_bytes(pack.bytes)) || verify().is_err()
        {
            self.folder.target.put(&name, file)?;
            verify()?;
            self.written_bytes += pack.bytes;
        }
        self.manifest.0.push(pack);
        Ok(())
    }
}

impl Target {
    /// Reads a whole file, and decodes it.
    pub(crate) fn decode<T>(
        &self,
        name: &str,
        decode: impl FnOnce(&[u8]) -> Result<T, LayoutError>,
    ) -> Result<T, StorageError> {
        decode(&self.get(name)?).map_err(|error| self.damaged(name, &error))
    }

    pub(crate) fn damaged(&self, name: &str, error: &LayoutError) -> StorageError {
        let (offset, reason) = match error {
            LayoutError::Corrupt { offset, reason, .. } => (*offset as u64, (*reason).into()),
            other => (0, other.to_string().into()),
        };
        StorageError::Corrupt { path: self.address_of(name), offset, reason }
    }
}
