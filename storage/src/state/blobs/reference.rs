//! The reference that a row of the state holds in place of a large value.
//!
//! ```text
//! marker u64, file u32, offset u32, length u32, checksum u64 (xxh3 of the stored bytes)
//! ```
//! Rows of earlier releases have no tag, so a reference is recognised by its length and its marker. Each state draws
//! its marker at random and never shows it, so no client can write a value that is taken for a reference.

use bytes::{Buf as _, BufMut as _};

/// The length of an encoded reference.
pub(in crate::state) const REFERENCE_BYTES: usize = 28;

/// The location and the checksum of a value in a blob file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::state) struct Reference {
    pub(in crate::state) file: u32,
    pub(super) offset: u32,
    /// The length of the value, without the trailer of its encryption.
    pub(super) length: u32,
    pub(super) checksum: u64,
}

impl Reference {
    pub(super) fn encode(self, marker: u64) -> [u8; REFERENCE_BYTES] {
        let mut row = [0; _];
        let mut rest = row.as_mut_slice();
        rest.put_u64_le(marker);
        [self.file, self.offset, self.length].into_iter().for_each(|number| rest.put_u32_le(number));
        rest.put_u64_le(self.checksum);
        row
    }

    pub(super) fn decode(mut row: &[u8], marker: u64) -> Option<Self> {
        (row.len() == REFERENCE_BYTES && row.get_u64_le() == marker).then(|| Self {
            file: row.get_u32_le(),
            offset: row.get_u32_le(),
            length: row.get_u32_le(),
            checksum: row.get_u64_le(),
        })
    }

    /// Returns the associated data with which the value is encrypted.
    pub(super) fn context(self) -> Vec<u8> {
        [*b"blob", self.file.to_le_bytes(), self.offset.to_le_bytes()].concat()
    }
}
