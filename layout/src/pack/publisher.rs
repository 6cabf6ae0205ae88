//! A database's note of the publication that it wrote last in a target. The readers of the target do not get it.

use xxhash_rust::xxh3::xxh3_128;

use super::Location;
use crate::{LayoutError, cursor::put_varint, envelope};

const PUBLISHER: u8 = 35;

/// The last publication of a database in one target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Publisher {
    /// The times of that publication and of the one before it, which stays if the command fails; in ms since 1970.
    pub times_ms: [u64; 2],
    /// The data directory that wrote it; `None` for a cluster.
    pub location: Option<Location>,
    /// Whether another copy of the database has published there since the last takeover.
    pub is_shared: bool,
}

impl Publisher {
    /// Returns the bytes with which all keys begin.
    pub fn prefix() -> Vec<u8> {
        vec![PUBLISHER]
    }

    /// Returns the key for a target.
    pub fn key(address: &str) -> Vec<u8> {
        [&[PUBLISHER][..], &xxh3_128(address.as_bytes()).to_be_bytes()].concat()
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = vec![self.is_shared.into()];
        self.times_ms.into_iter().for_each(|time_ms| put_varint(&mut out, time_ms));
        Location::put(&mut out, self.location.as_ref());
        envelope::seal_as(envelope::WITH_SAMPLE_IDS, &out)
    }

    /// Reads a note back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("publisher", bytes, |cursor| {
            Ok(Self {
                is_shared: cursor.number(1_u8)? == 1,
                times_ms: [cursor.varint()?, cursor.varint()?],
                location: Location::read(cursor)?,
            })
        })
    }
}
