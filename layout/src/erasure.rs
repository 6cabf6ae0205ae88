//! The records by which an erasure finds the copies of a sample, and is remembered without its name.

use std::collections::BTreeSet;

use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::{
    LayoutError,
    catalog::codec::{put_list, read_list, read_text},
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
    key::TableId,
};

const LINEAGE: u8 = 28;
const ERASURE: u8 = 29;
const BACKUP_TARGET: u8 = 30;
const PURGE: u8 = 31;
const PUBLICATION: u8 = 34;

/// The most samples that a lineage tells apart.
const MARKS_MAX: usize = 4096;

fn seal(payload: &[u8]) -> Vec<u8> {
    envelope::seal_as(envelope::WITH_IDENTITIES, payload)
}

/// The origin of the rows that queries have written into a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Lineage {
    /// The names of the tables and files that they read, at that time.
    pub parents: BTreeSet<String>,
    /// Whether these may have had any sample.
    pub is_open: bool,
    /// Otherwise, a short hash of each sample that they had.
    marks: BTreeSet<u32>,
}

impl Lineage {
    /// Returns the bytes with which the keys of all lineages begin.
    pub fn prefix() -> Vec<u8> {
        vec![LINEAGE]
    }

    /// Returns the key of the lineage of a table.
    pub fn key(table: TableId) -> Vec<u8> {
        [&[LINEAGE][..], &table.0.to_be_bytes()].concat()
    }

    /// Returns the table of a key; `None` if it is not that of a lineage.
    pub fn table_of_key(key: &[u8]) -> Option<TableId> {
        Some(TableId(u32::from_be_bytes(key.strip_prefix(&[LINEAGE])?.try_into().ok()?)))
    }

    /// Notes samples of a parent.
    pub fn add_samples<'a>(&mut self, names: impl IntoIterator<Item = &'a str>) {
        self.add_marks(names.into_iter().map(|name| xxh3_64(name.as_bytes()) as u32));
    }

    /// Notes the samples that the rows of another lineage may come from.
    pub fn inherit(&mut self, other: &Self) {
        self.is_open |= other.is_open;
        self.add_marks(other.marks.iter().copied());
    }

    fn add_marks(&mut self, marks: impl Iterator<Item = u32>) {
        for mark in marks {
            self.is_open |= self.marks.len() >= MARKS_MAX;
            if self.is_open {
                break;
            }
            self.marks.insert(mark);
        }
        self.marks.retain(|_| !self.is_open);
    }

    /// Whether a parent had a sample, or may have had it.
    pub fn may_have(&self, name: &str) -> bool {
        self.is_open || self.marks.contains(&(xxh3_64(name.as_bytes()) as u32))
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = vec![self.is_open.into()];
        put_list(&mut out, &Vec::from_iter(&self.parents), |out, name| put_bytes(out, name.as_bytes()));
        put_list(&mut out, &Vec::from_iter(&self.marks), |out, mark| out.extend(mark.to_le_bytes()));
        seal(&out)
    }

    /// Reads a lineage back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("lineage", bytes, |cursor| {
            Ok(Self {
                is_open: cursor.number(1_u8)? == 1,
                parents: read_list(cursor, read_text)?.into_iter().collect(),
                marks: read_list(cursor, |cursor| cursor.array().map(u32::from_le_bytes))?
                    .into_iter()
                    .collect(),
            })
        })
    }
}

/// The record that a sample was erased, under a digest of its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Erasure {
    /// The beginning of the erasure, in ms since 1970.
    pub time_ms: u64,
    /// The first catalog version without the sample; `u64::MAX` while the erasure is unfinished.
    pub version: u64,
}

impl Erasure {
    /// Returns the record of an erasure that began at a time, and has ended with a catalog version or not at all.
    pub fn new(time_ms: u64, version: Option<u64>) -> Self {
        Self { time_ms, version: version.unwrap_or(u64::MAX) }
    }

    /// Whether the old data is gone.
    pub const fn is_finished(&self) -> bool {
        self.version != u64::MAX
    }

    /// Returns the bytes with which the keys of all erasures begin.
    pub fn prefix() -> Vec<u8> {
        vec![ERASURE]
    }

    /// Returns the key of the erasure with a digest.
    pub fn key(digest: &[u8; 32]) -> Vec<u8> {
        [&[ERASURE][..], digest].concat()
    }

    /// Returns the stored bytes.
    pub fn to_bytes(self) -> Vec<u8> {
        let mut out = Vec::new();
        put_varint(&mut out, self.time_ms);
        put_varint(&mut out, self.version);
        seal(&out)
    }

    /// Reads a record back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("erasure", bytes, |cursor| {
            Ok(Self { time_ms: cursor.varint()?, version: cursor.varint()? })
        })
    }
}

/// A target to which the database has written a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BackupTarget {
    /// Its path, or its URL without credentials.
    pub address: String,
    /// The time of the last backup, in ms since 1970.
    pub time_ms: u64,
    /// The id of the key of its files, if they are encrypted.
    pub key: Option<u64>,
}

impl BackupTarget {
    /// Returns the record of a backup.
    pub const fn new(address: String, time_ms: u64, key: Option<u64>) -> Self {
        Self { address, time_ms, key }
    }

    /// Returns the bytes with which the keys of all targets begin.
    pub fn prefix() -> Vec<u8> {
        vec![BACKUP_TARGET]
    }

    /// Returns the key under which the record is stored.
    pub fn stored_key(&self) -> Vec<u8> {
        [&[BACKUP_TARGET][..], &xxh3_128(self.address.as_bytes()).to_be_bytes()].concat()
    }

    /// Returns the bytes with which the keys of all targets with a publication begin.
    pub fn prefix_of_publications() -> Vec<u8> {
        vec![PUBLICATION]
    }

    /// Returns the key of the record, if its target has a publication.
    pub fn key_of_publication(&self) -> Vec<u8> {
        [&[PUBLICATION][..], &xxh3_128(self.address.as_bytes()).to_be_bytes()].concat()
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_bytes(&mut out, self.address.as_bytes());
        put_varint(&mut out, self.time_ms);
        put_list(&mut out, self.key.as_slice(), |out, key| put_varint(out, *key));
        seal(&out)
    }

    /// Reads a record back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("backup target", bytes, |cursor| {
            Ok(Self::new(read_text(cursor)?, cursor.varint()?, read_list(cursor, Cursor::varint)?.pop()))
        })
    }
}

/// The oldest catalog version after the last `VACUUM`. No result of an earlier one may be kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Purge {
    /// The version.
    pub version: u64,
}

impl Purge {
    /// Returns the record of a version.
    pub const fn new(version: u64) -> Self {
        Self { version }
    }

    /// Returns the key of the record.
    pub fn key() -> Vec<u8> {
        vec![PURGE]
    }

    /// Returns the stored bytes.
    pub fn to_bytes(self) -> Vec<u8> {
        seal(&self.version.to_le_bytes())
    }

    /// Reads the record back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("version of the last VACUUM", bytes, |cursor| cursor.array().map(u64::from_le_bytes))
            .map(Self::new)
    }
}
