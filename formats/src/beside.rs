//! The files that belong beside another one, by which other programs find their way in it.

use std::io;

use crate::{BlockStarts, FileIndex};

/// A file beside another one.
#[derive(Debug)]
pub enum Beside {
    /// The index of the records of a BGZF file.
    Records(FileIndex),
    /// The places of the blocks of a BGZF file, as `bgzip -i` writes them.
    Blocks,
    /// Any other index: the ending that it adds to the name of the file, and its bytes.
    Other(&'static str, Vec<u8>),
}

impl Beside {
    /// Returns the reason for which the file cannot have the index, if there is one.
    pub const fn fault(&self) -> Option<&'static str> {
        match self {
            Self::Records(index) => index.fault(),
            Self::Blocks | Self::Other(..) => None,
        }
    }

    /// Returns the ending that the index adds to the name of its file.
    pub fn ending(&self) -> &'static str {
        match self {
            Self::Records(index) => index.ending(),
            Self::Blocks => "gzi",
            Self::Other(ending, _) => ending,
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
