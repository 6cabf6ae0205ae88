//! Sidecar files: the indexes by which other programs seek in a file.

use std::io;

use crate::{BlockStarts, FileIndex};

/// A sidecar file: an index that is stored next to its data file.
#[derive(Debug)]
pub enum SidecarFile {
    /// The index of the records of a BGZF file.
    Records(FileIndex),
    /// The offsets of the blocks of a BGZF file, as `bgzip -i` writes them.
    Blocks,
    /// Any other index: the extension that it adds to the name of the file, and its bytes.
    Other(&'static str, Vec<u8>),
}

impl SidecarFile {
    /// Returns the reason for which the file cannot have the index, if there is one.
    pub const fn fault(&self) -> Option<&'static str> {
        match self {
            Self::Records(index) => index.fault(),
            Self::Blocks | Self::Other(..) => None,
        }
    }

    /// Returns the extension that the index adds to the name of its file.
    pub fn extension(&self) -> &'static str {
        match self {
            Self::Records(index) => index.extension(),
            Self::Blocks => "gzi",
            Self::Other(extension, _) => extension,
        }
    }

    /// Returns the bytes of the index of a file with these blocks.
    ///
    /// # Errors
    ///
    /// If there is more than the index can number.
    pub fn into_bytes(self, blocks: &BlockStarts) -> io::Result<Vec<u8>> {
        match self {
            Self::Records(index) => index.to_bytes(blocks),
            Self::Blocks => blocks.to_gzi(),
            Self::Other(_, bytes) => Ok(bytes),
        }
    }
}
