//! The files of a backup other than its packs: its manifest, and the parts of the key-value data.

use std::collections::BTreeMap;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_128;

use super::{ArchiveEntry, FIRST_WITH_OWNERS, Location, PackManifest, Writer};
use crate::{
    LayoutError,
    catalog::{
        Catalog, SourceSummary, TableEntry,
        codec::{put_list, put_source, read_list, read_text},
    },
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
    key::SourceId,
};

/// The file of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Backup {
    /// The parts that the backups of all layouts have.
    pub manifest: BackupManifest,
    /// The name under which it was written; `None` before layout 14, which added all that follows.
    pub name: Option<String>,
    /// The relation of its database to the earlier backups of the target.
    pub standing: BackupLineage,
    /// The data directory that wrote it; `None` for a cluster.
    pub location: Option<Location>,
    /// The catalogs of the snapshots, in the order in which the catalog lists them.
    pub snapshots: Vec<Catalog>,
    /// The packs of each source of all its catalogs.
    pub packs: BTreeMap<SourceId, PackManifest>,
    /// The entries of the sources that were archived.
    pub archives: BTreeMap<SourceId, ArchiveEntry>,
    /// The database as the writer of these archives.
    pub writer: Option<Writer>,
}

/// The relation of a backup's database to the earlier backups of its target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum BackupLineage {
    /// The database continues them.
    Sole,
    /// Another directory has written some of them.
    Shared,
    /// The user has declared that no other directory needs them.
    TakenOver,
}

/// A backup: one catalog version, and the key-value data of about the same time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupManifest {
    /// The time at which the backup began, in ms since 1970.
    pub time_ms: u64,
    /// The catalog.
    pub catalog: Catalog,
    /// xxh3-128 of each file of [`ClientItem`]s, which is its name.
    pub item_files: Vec<u128>,
}

/// A value of a token, of the audit log or of a client's key, or an element of a client's deque.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientItem {
    /// A key, its value, and the time at which that expires.
    Value(Bytes, Bytes, Option<u64>),
    /// A key, a position from the front, and the element there.
    Element(Bytes, u64, Bytes),
}

/// Returns the number that names the directory of a source in backups before layout 14. Two sources with different
/// content can have the same one.
pub fn source_identity(table: &TableEntry, source: &SourceSummary) -> u128 {
    let mut out = Vec::new();
    [&table.dataset, &table.name].into_iter().for_each(|name| put_bytes(&mut out, name.as_bytes()));
    put_source(&mut out, &SourceSummary { id: SourceId(0), ..source.clone() });
    xxh3_128(&out)
}

impl BackupManifest {
    /// Returns the stored bytes, as layout 13 has them.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.put(&mut out);
        envelope::seal(&out)
    }

    /// Reads a manifest back, from a backup of any layout.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        Backup::from_bytes(bytes).map(|backup| backup.manifest)
    }

    fn put(&self, out: &mut Vec<u8>) {
        put_varint(out, self.time_ms);
        put_bytes(out, &self.catalog.to_bytes());
        put_list(out, &self.item_files, |out, checksum| out.extend_from_slice(&checksum.to_le_bytes()));
    }
}

impl Backup {
    /// Returns a backup that has only a manifest.
    pub const fn new(manifest: BackupManifest) -> Self {
        Self {
            manifest,
            name: None,
            standing: BackupLineage::Sole,
            location: None,
            snapshots: Vec::new(),
            packs: BTreeMap::new(),
            archives: BTreeMap::new(),
            writer: None,
        }
    }

    /// Tells from the first bytes of a file whether it is worth reading as a backup.
    pub fn may_begin_with(first: &[u8]) -> bool {
        (1..=crate::FORMAT_VERSION).contains(&envelope::version(first))
    }

    /// Returns the catalog, and then those of the snapshots.
    pub fn catalogs(&self) -> impl Iterator<Item = &Catalog> {
        std::iter::once(&self.manifest.catalog).chain(&self.snapshots)
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let Some(name) = &self.name else { return self.manifest.to_bytes() };
        let mut out = Vec::new();
        self.manifest.put(&mut out);
        put_bytes(&mut out, name.as_bytes());
        out.push(self.standing as u8);
        Location::put(&mut out, self.location.as_ref());
        put_list(&mut out, &self.snapshots, |out, catalog| put_bytes(out, &catalog.to_bytes()));
        put_by_source(&mut out, &self.packs, |out, packs| packs.put(out));
        put_by_source(&mut out, &self.archives, |out, entry| put_bytes(out, &entry.to_bytes()));
        put_list(&mut out, self.writer.as_slice(), |out, writer| put_bytes(out, &writer.to_bytes()));
        envelope::seal_as(FIRST_WITH_OWNERS, &out)
    }

    /// Reads a backup back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("backup manifest", bytes, |cursor| {
            let (time_ms, catalog) = (cursor.varint()?, Catalog::from_bytes(cursor.bytes()?)?);
            let item_files = read_list(cursor, |cursor| cursor.array().map(u128::from_le_bytes))?;
            let manifest = BackupManifest { time_ms, catalog, item_files };
            if envelope::version(bytes) < FIRST_WITH_OWNERS {
                return Ok(Self::new(manifest));
            }
            let name = Some(read_text(cursor)?);
            let standings = [BackupLineage::Sole, BackupLineage::Shared, BackupLineage::TakenOver];
            let standing = standings.get(usize::from(cursor.u8()?)).copied();
            Ok(Self {
                manifest,
                name,
                standing: standing.ok_or_else(|| cursor.corrupt("its standing is unknown"))?,
                location: Location::read(cursor)?,
                snapshots: read_list(cursor, |cursor| Catalog::from_bytes(cursor.bytes()?))?,
                packs: read_by_source(cursor, PackManifest::read)?,
                archives: read_by_source(cursor, |cursor| ArchiveEntry::from_bytes(cursor.bytes()?))?,
                writer: read_list(cursor, |cursor| Writer::from_bytes(cursor.bytes()?))?.pop(),
            })
        })
    }
}

pub(super) fn put_by_source<T>(
    out: &mut Vec<u8>,
    items: &BTreeMap<SourceId, T>,
    put: impl Fn(&mut Vec<u8>, &T),
) {
    put_list(out, &Vec::from_iter(items), |out, (source, item)| {
        put_varint(out, source.0.into());
        put(out, item);
    });
}

pub(super) fn read_by_source<T>(
    cursor: &mut Cursor<'_>,
    read: impl Fn(&mut Cursor<'_>) -> Result<T, LayoutError>,
) -> Result<BTreeMap<SourceId, T>, LayoutError> {
    read_list(cursor, |cursor| Ok((SourceId(cursor.number(u32::MAX)?), read(cursor)?)))
        .map(BTreeMap::from_iter)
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
