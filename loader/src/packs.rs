//! Writing and reading the packs of a source, in a directory or an object store.

mod cache;
mod directory;
mod encrypted;
pub(crate) mod markers;
mod objects;
mod read;
pub(crate) mod read_only;
mod upload;

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use genomdb_layout::{
    LayoutError,
    key::{Key, SourceId, TableId},
    pack::{PackManifest, PackSummary},
};
use genomdb_storage::StorageError;
use parking_lot::Mutex;

pub(crate) use directory::DRAFT_PREFIX;
pub use directory::is_target;
pub(crate) use encrypted::{HEADER_BYTES, key_of};
pub use objects::{ObjectInfo, Objects, OpenUrl, Target};
pub(crate) use objects::{is_absent, versions_warning};
pub(crate) use read::{PackReader, Tiers, requested};
pub(crate) use upload::{PackWriter, Packer};

/// A directory of packs.
#[derive(Clone, Debug)]
pub(crate) struct PackDirectory {
    pub(crate) target: Arc<Target>,
    pub(crate) path: String,
}

impl PackDirectory {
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

    /// Returns the key with which a pack is encrypted.
    pub(crate) fn key_of(&self, pack: &PackSummary) -> Result<Option<genomdb_storage::KeyId>, StorageError> {
        self.target.key_of(&self.name_of(pack))
    }

    /// Lists the packs that the directory has.
    pub(crate) fn list(&self) -> Result<Arc<PackFiles>, StorageError> {
        Ok(PackFiles::new(self.clone(), self.target.list(&self.path)?))
    }

    /// Deletes the packs of a source's own directory, and their drafts.
    pub(crate) fn clear(&self) -> Result<(), StorageError> {
        let is_own = |name: &String| {
            let (parent, file) = split(name);
            parent == self.path && (PackSummary::is_name(file) || is_draft(file) || is_old_draft(file))
        };
        let names = self.target.list(&self.path)?.into_iter().map(|file| file.name);
        self.target.delete(&names.filter(is_own).collect::<Vec<_>>())
    }
}

/// The packs that a target has, by their content.
#[derive(Debug)]
pub(crate) struct PackFiles {
    target: Arc<Target>,
    /// The directory of new packs.
    path: String,
    /// The directory and the size of each file, by its name.
    present: Mutex<HashMap<String, (String, u64)>>,
}

impl PackFiles {
    /// Of two files with one name, the later one counts.
    pub(crate) fn new(PackDirectory { target, path }: PackDirectory, files: Vec<ObjectInfo>) -> Arc<Self> {
        let present = files.into_iter().map(|file| {
            let (parent, name) = split(&file.name);
            (name.to_owned(), (parent.to_owned(), file.bytes))
        });
        Arc::new(Self { target, path, present: Mutex::new(present.collect()) })
    }

    /// Returns the directory that has a pack, or would get it.
    pub(crate) fn directory_of(&self, pack: &PackSummary) -> PackDirectory {
        let path = self.present.lock().get(&pack.name()).map_or(&self.path, |(path, _)| path).clone();
        PackDirectory { target: Arc::clone(&self.target), path }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.present.lock().is_empty()
    }

    /// Tells whether all packs are listed, encrypted or not.
    pub(crate) fn lists(&self, packs: &PackManifest) -> bool {
        let present = self.present.lock();
        packs.0.iter().all(|pack| present.contains_key(&pack.name()))
    }

    /// Tells whether a pack is there with the size that it would be written with; with `verifies`, also undamaged.
    pub(crate) fn has(&self, pack: &PackSummary, verifies: bool) -> bool {
        let bytes = self.present.lock().get(&pack.name()).map(|(_, bytes)| *bytes);
        bytes == Some(self.target.stored_bytes(pack.bytes))
            && (!verifies || self.directory_of(pack).check(pack).is_ok())
    }

    /// Writes a pack unless it is there; returns the bytes written.
    pub(crate) fn store(&self, pack: &PackSummary, file: Bytes, verifies: bool) -> Result<u64, StorageError> {
        if self.has(pack, verifies) {
            return Ok(0);
        }
        let directory = self.directory_of(pack);
        self.target.put(&directory.name_of(pack), file)?;
        if verifies {
            directory.check(pack)?;
        }
        self.present.lock().insert(pack.name(), (directory.path, self.target.stored_bytes(pack.bytes)));
        Ok(pack.bytes)
    }
}

/// Returns the directory of a file, and its name there.
pub(crate) fn split(name: &str) -> (&str, &str) {
    name.rsplit_once('/').unwrap_or(("", name))
}

/// Tells whether a file is what an interrupted write left.
pub(crate) fn is_draft(file: &str) -> bool {
    file.strip_prefix(DRAFT_PREFIX).is_some_and(is_random_suffix)
}

/// As [`is_draft`], of earlier releases. Other programs use such names too, so they count only among a source's packs.
pub(crate) fn is_old_draft(file: &str) -> bool {
    file.strip_prefix(".tmp").is_some_and(is_random_suffix)
}

fn is_random_suffix(suffix: &str) -> bool {
    suffix.len() == 6 && suffix.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

/// Parses a number that a file name has in so many lowercase hexadecimal digits.
pub(crate) fn hexadecimal(text: &str, digits: usize) -> Option<u128> {
    u128::from_str_radix(text, 16).ok().filter(|number| format!("{number:0digits$x}") == text)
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
