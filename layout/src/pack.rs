//! Packs: the values of a source in immutable files, for backups, archives and publications.
//!
//! ```text
//! pack      values of consecutive blocks, by column group, so that a scan reads few byte ranges; then the footer
//! footer    for each value: its key, its length, its xxh3
//! manifest  for each pack: its size, the size and checksum of its footer, its last block
//! ```
//! Keys in a pack have 0 for table and source, so that a source can be restored under other numbers. The index and
//! the header of a source are stored in the last pack.

mod archive;
mod backup;
mod publication;
mod publisher;
#[cfg(test)]
mod tests;
mod writer;

use std::{collections::HashMap, ops::Range};

pub use archive::{ArchiveEntry, ArchiveState};
pub use backup::{Backup, BackupLineage, BackupManifest, ClientItem, source_identity};
use bytes::Bytes;
pub use publication::Publication;
#[doc(hidden)]
pub use publisher::Publisher;
pub use writer::{Location, Writer};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

#[allow(deprecated)]
pub use crate::compat::Standing;
use crate::{
    LayoutError,
    catalog::codec::{put_list, read_list},
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
    key::{Key, SourceId, TableId},
};

/// The first layout in which a backup names its packs, and a database its writer.
const FIRST_WITH_OWNERS: u16 = 14;

/// The block number of keys that belong to no block.
const INDEX: u32 = u32::MAX;

/// The packs of a source, in the order of their blocks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PackManifest(pub Vec<PackSummary>);

/// A pack, as its manifest names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PackSummary {
    /// The bytes of the file.
    pub bytes: u64,
    footer_bytes: u32,
    /// xxh3-128 of the footer, and so of the whole content.
    pub checksum: u128,
    last_block: u32,
}

/// The locations of the values of a pack.
#[derive(Debug, Default)]
pub struct PackFooter(HashMap<Key, PackedValue>);

/// The location of a value in its pack.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackedValue {
    /// The bytes of the file.
    pub range: Range<u64>,
    checksum: u64,
}

/// Gathers the values of a pack.
#[derive(Debug, Default)]
pub struct PackBuilder {
    values: Vec<(Key, Bytes)>,
    bytes: usize,
}

fn block_of(key: Key) -> u32 {
    match key {
        Key::Block(key) => key.block,
        Key::Chunk(key) => key.chunk,
        _ => INDEX,
    }
}

fn anonymous(key: Key) -> Key {
    key.of_source(TableId(0), SourceId(0))
}

impl PackBuilder {
    /// Returns the bytes of the values so far.
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns whether the pack may end before a value: a block, and the index, are stored in one pack.
    pub fn may_end_before(&self, key: Key) -> bool {
        self.values.last().is_some_and(|(last, _)| block_of(*last) != block_of(key))
    }

    /// Adds a value; blocks come in their order, and before all other keys.
    pub fn push(&mut self, key: Key, value: Bytes) {
        self.bytes += value.len();
        self.values.push((anonymous(key), value));
    }

    /// Returns the summary and the bytes of the pack, and is ready for the next one; `None` without values.
    pub fn finish(&mut self) -> Option<(PackSummary, Bytes)> {
        let Self { mut values, bytes } = std::mem::take(self);
        let last_block = block_of(values.last()?.0);
        values.sort_by_key(|(key, _)| if let Key::Block(key) = key { u32::from(key.group.0) } else { INDEX });
        let mut footer = Vec::new();
        put_list(&mut footer, &values, |out, (key, value)| {
            put_bytes(out, &key.to_bytes());
            put_varint(out, value.len() as u64);
            out.extend_from_slice(&xxh3_64(value).to_le_bytes());
        });
        // The checksum does not depend on the compression of the footer.
        let (checksum, footer) = (xxh3_128(&footer), envelope::seal(&footer));
        let mut file = Vec::with_capacity(bytes + footer.len());
        values.iter().for_each(|(_, value)| file.extend_from_slice(value));
        file.extend_from_slice(&footer);
        let footer_bytes = u32::try_from(footer.len()).unwrap_or(u32::MAX);
        Some((PackSummary { bytes: file.len() as u64, footer_bytes, checksum, last_block }, file.into()))
    }
}

impl PackSummary {
    /// Returns the name of the file.
    pub fn name(&self) -> String {
        format!("{:032x}-{}.pack", self.checksum, self.bytes)
    }

    /// Returns whether a file name is one that [`PackSummary::name`] can return.
    pub fn is_name(name: &str) -> bool {
        let parts = name.strip_suffix(".pack").and_then(|stem| stem.split_once('-'));
        let numbers = parts
            .and_then(|(checksum, bytes)| u128::from_str_radix(checksum, 16).ok().zip(bytes.parse().ok()));
        numbers.is_some_and(|(checksum, bytes)| {
            Self { bytes, footer_bytes: 0, checksum, last_block: 0 }.name() == name
        })
    }

    /// Returns the byte range of the footer in the file.
    pub fn footer_range(&self) -> Range<u64> {
        self.bytes.saturating_sub(self.footer_bytes.into())..self.bytes
    }

    /// Reads the footer from its bytes.
    ///
    /// # Errors
    ///
    /// If they are damaged, or of another pack.
    pub fn footer(&self, bytes: &[u8]) -> Result<PackFooter, LayoutError> {
        envelope::read("pack footer", bytes, |cursor| {
            if xxh3_128(cursor.clone().rest()) != self.checksum {
                return Err(cursor.corrupt("it belongs to another pack"));
            }
            let mut end = 0_u64;
            let values = read_list(cursor, |cursor| {
                let (key, start) = (Key::from_bytes(cursor.bytes()?)?, end);
                end += cursor.number(self.footer_range().start - start)?;
                Ok((key, PackedValue { range: start..end, checksum: u64::from_le_bytes(cursor.array()?) }))
            })?;
            Ok(PackFooter(values.into_iter().collect()))
        })
    }

    /// Checks all bytes of the file, and returns its values by key, for a table and a source.
    ///
    /// # Errors
    ///
    /// If they are damaged.
    pub fn values(
        &self,
        file: &Bytes,
        table: TableId,
        source: SourceId,
    ) -> Result<Vec<(Key, Bytes)>, LayoutError> {
        if file.len() as u64 != self.bytes {
            return Err(LayoutError::Corrupt {
                what: "pack",
                offset: file.len(),
                reason: "it has another length",
            });
        }
        let part = |range: &Range<u64>| file.slice(range.start as usize..range.end as usize);
        let values = self.footer(&part(&self.footer_range()))?.0.into_iter();
        let values = values.map(|(key, location)| {
            Ok((key.of_source(table, source), location.check(part(&location.range))?))
        });
        let mut values = values.collect::<Result<Vec<_>, LayoutError>>()?;
        values.sort_unstable_by_key(|(key, _)| *key);
        Ok(values)
    }
}

impl PackFooter {
    /// Returns the location of a key's value, whatever its table and source.
    pub fn find(&self, key: Key) -> Option<&PackedValue> {
        self.0.get(&anonymous(key))
    }
}

impl PackedValue {
    /// Returns the value if it matches its checksum.
    ///
    /// # Errors
    ///
    /// If it does not.
    pub fn check(&self, value: Bytes) -> Result<Bytes, LayoutError> {
        let offset = usize::try_from(self.range.start).unwrap_or(usize::MAX);
        let damaged =
            LayoutError::Corrupt { what: "pack", offset, reason: "a value does not match its checksum" };
        if xxh3_64(&value) == self.checksum { Ok(value) } else { Err(damaged) }
    }
}

impl PackManifest {
    /// Returns the pack that has a key, if any has.
    pub fn pack_of(&self, key: Key) -> Option<&PackSummary> {
        self.0.get(self.0.partition_point(|pack| pack.last_block < block_of(key)))
    }

    /// Returns the bytes of all packs.
    pub fn bytes(&self) -> u64 {
        self.0.iter().map(|pack| pack.bytes).sum()
    }

    fn put(&self, out: &mut Vec<u8>) {
        put_list(out, &self.0, |out, pack| {
            [pack.bytes, pack.footer_bytes.into(), pack.last_block.into()]
                .into_iter()
                .for_each(|number| put_varint(out, number));
            out.extend_from_slice(&pack.checksum.to_le_bytes());
        });
    }

    fn read(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        let pack = |cursor: &mut Cursor<'_>| {
            let (bytes, footer_bytes, last_block) =
                (cursor.number(1 << 40)?, cursor.number(u32::MAX)?, cursor.number(u32::MAX)?);
            Ok(PackSummary {
                bytes,
                footer_bytes,
                last_block,
                checksum: u128::from_le_bytes(cursor.array()?),
            })
        };
        read_list(cursor, pack).map(Self)
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.put(&mut out);
        envelope::seal(&out)
    }

    /// Reads a manifest back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("pack manifest", bytes, Self::read)
    }
}
