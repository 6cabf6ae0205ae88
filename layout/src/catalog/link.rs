//! Linked sources: files that queries read directly. The store has only their source entries.

use xxhash_rust::xxh3::xxh3_64;

use super::{
    SourceSummary, TableEntry,
    codec::{put_list, read_list, read_text},
};
use crate::{
    LayoutError,
    cursor::{Cursor, put_bytes, put_varint},
};

/// The file of a linked source, as it was when it was linked.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Link {
    /// The absolute path, or the URL.
    pub address: String,
    /// Its ETag, or else the time of its last change.
    pub version: String,
    /// The absolute path of the FASTA that the user gave for a CRAM.
    pub reference: Option<String>,
    /// A hash of its last bytes, by which a copy of the file is recognized.
    pub fingerprint: u64,
}

impl Link {
    /// Returns a link.
    pub const fn new(address: String, version: String, reference: Option<String>, fingerprint: u64) -> Self {
        Self { address, version, reference, fingerprint }
    }

    /// Returns the checksum of the source: a hash of the address, then the size of the file.
    pub fn checksum(&self, file_bytes: u64) -> u128 {
        u128::from(xxh3_64(self.address.as_bytes())) << 64 | u128::from(file_bytes)
    }

    pub(super) fn put(&self, out: &mut Vec<u8>) {
        [&self.address, &self.version].into_iter().for_each(|text| put_bytes(out, text.as_bytes()));
        put_list(out, self.reference.as_slice(), |out, path| put_bytes(out, path.as_bytes()));
        put_varint(out, self.fingerprint);
    }

    pub(super) fn read(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        Ok(Self::new(
            read_text(cursor)?,
            read_text(cursor)?,
            read_list(cursor, read_text)?.pop(),
            cursor.varint()?,
        ))
    }
}

impl SourceSummary {
    /// Whether it is a linked file. It then has no index, its `bytes` are 0, and its `records` are unknown.
    pub const fn is_linked(&self) -> bool {
        self.index_root_bytes == 0 && self.entry_bytes > 0
    }

    /// Returns the bytes of its blocks, or of its linked file.
    pub const fn data_bytes(&self) -> u64 {
        if self.is_linked() { self.checksum as u64 } else { self.bytes }
    }

    /// Returns the number that a linked source shares with other versions of its file.
    pub const fn address_hash(&self) -> u64 {
        (self.checksum >> 64) as u64
    }
}

impl TableEntry {
    /// Whether its sources are linked files; a table never has both kinds.
    pub fn is_linked(&self) -> bool {
        self.sources.first().is_some_and(SourceSummary::is_linked)
    }
}
