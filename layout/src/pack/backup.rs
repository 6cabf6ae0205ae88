//! The files of a backup beside its packs: its manifest, and the parts of the key-value data.

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_128;

use crate::{
    LayoutError,
    catalog::{
        Catalog, SourceSummary, TableEntry,
        codec::{put_list, put_source, read_list},
    },
    cursor::{put_bytes, put_varint},
    envelope,
    key::SourceId,
};

/// A backup: one catalog version, and the key-value data of about the same time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupManifest {
    /// The time at which the backup began, in ms since 1970.
    pub time_ms: u64,
    /// The catalog; [`source_identity`] names the packs of its sources.
    pub catalog: Catalog,
    /// xxh3-128 of each file of [`ClientItem`]s, which is its name.
    pub item_files: Vec<u128>,
}

/// A value of a token or of a client's key, or an element of a client's deque.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientItem {
    /// A key, its value, and the time at which that expires.
    Value(Bytes, Bytes, Option<u64>),
    /// A key, a position from the front, and the element there.
    Element(Bytes, u64, Bytes),
}

/// Returns a number that identifies the content of a source, also after a restore has given it another id.
pub fn source_identity(table: &TableEntry, source: &SourceSummary) -> u128 {
    let mut out = Vec::new();
    [&table.dataset, &table.name].into_iter().for_each(|name| put_bytes(&mut out, name.as_bytes()));
    put_source(&mut out, &SourceSummary { id: SourceId(0), ..source.clone() });
    xxh3_128(&out)
}

impl BackupManifest {
    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_varint(&mut out, self.time_ms);
        put_bytes(&mut out, &self.catalog.to_bytes());
        put_list(&mut out, &self.item_files, |out, checksum| out.extend_from_slice(&checksum.to_le_bytes()));
        envelope::seal(&out)
    }

    /// Reads a manifest back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("backup manifest", bytes, |cursor| {
            let (time_ms, catalog) = (cursor.varint()?, Catalog::from_bytes(cursor.bytes()?)?);
            Ok(Self {
                time_ms,
                catalog,
                item_files: read_list(cursor, |cursor| cursor.array().map(u128::from_le_bytes))?,
            })
        })
    }
}

impl ClientItem {
    /// Returns the stored bytes of a file of items.
    pub fn to_bytes(items: &[Self]) -> Vec<u8> {
        let mut out = Vec::new();
        put_list(&mut out, items, |out, item| {
            let (kind, key, number, value) = match item {
                Self::Value(key, value, None) => (0, key, 0, value),
                Self::Value(key, value, Some(until)) => (1, key, *until, value),
                Self::Element(key, position, element) => (2, key, *position, element),
            };
            out.push(kind);
            put_bytes(out, key);
            put_varint(out, number);
            put_bytes(out, value);
        });
        envelope::seal(&out)
    }

    /// Reads a file of items back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Vec<Self>, LayoutError> {
        envelope::read("key-value data", bytes, |cursor| {
            read_list(cursor, |cursor| {
                let (kind, key) = (cursor.u8()?, Bytes::copy_from_slice(cursor.bytes()?));
                let (number, value) = (cursor.varint()?, Bytes::copy_from_slice(cursor.bytes()?));
                match kind {
                    0 | 1 => Ok(Self::Value(key, value, (kind == 1).then_some(number))),
                    2 => Ok(Self::Element(key, number, value)),
                    _ => Err(cursor.corrupt("an item is of an unknown kind")),
                }
            })
        })
    }
}
