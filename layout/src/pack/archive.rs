//! The entry that records where the blocks of an archived source are.

use super::PackManifest;
use crate::{
    LayoutError,
    catalog::codec::read_text,
    cursor::{put_bytes, put_varint},
    envelope,
};

/// The archive of a source. Its index and its header stay in the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveEntry {
    /// The path or URL under which archives are.
    pub target: String,
    /// A random number that names the source's directory there.
    pub directory: u64,
    /// A random number of the last change: a process goes on with a step only while the entry is its own.
    pub token: u64,
    /// The progress.
    pub state: ArchiveState,
    /// The packs, once all are written.
    pub packs: PackManifest,
}

/// The progress of archiving a source, or of bringing it back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArchiveState {
    /// The store has all blocks, and packs are being written.
    Uploading,
    /// The packs are complete, and the blocks are being deleted from the store.
    Uploaded,
    /// Only the packs have the blocks.
    Archived,
    /// The packs are complete, and the blocks are being written to the store.
    Restoring,
    /// The store has all blocks, and the packs are being deleted.
    Restored,
}

impl ArchiveState {
    /// Returns whether the store may lack blocks.
    pub const fn needs_packs(self) -> bool {
        matches!(self, Self::Uploaded | Self::Archived | Self::Restoring)
    }
}

impl ArchiveEntry {
    /// Returns the directory of the packs, below the target.
    pub fn path(&self) -> String {
        format!("archive/{:016x}", self.directory)
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_bytes(&mut out, self.target.as_bytes());
        put_varint(&mut out, self.directory);
        put_varint(&mut out, self.token);
        out.push(self.state as u8);
        self.packs.put(&mut out);
        envelope::seal(&out)
    }

    /// Reads an entry back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        use ArchiveState::{Archived, Restored, Restoring, Uploaded, Uploading};
        envelope::read("archive entry", bytes, |cursor| {
            let (target, directory, token) = (read_text(cursor)?, cursor.varint()?, cursor.varint()?);
            let state =
                [Uploading, Uploaded, Archived, Restoring, Restored].get(usize::from(cursor.u8()?)).copied();
            let state = state.ok_or_else(|| cursor.corrupt("its state is unknown"))?;
            Ok(Self { target, directory, token, state, packs: PackManifest::read(cursor)? })
        })
    }
}
