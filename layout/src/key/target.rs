//! The keys of a database's notes about the targets of its backups and archives.

use xxhash_rust::xxh3::xxh3_64;

use super::{SourceId, TableId};
use crate::pack::ArchiveEntry;

const PACKS: u8 = 23;
const KNOWN_BACKUP: u8 = 24;
const WRITER: u8 = 25;
const LEFTOVER: u8 = 26;
const VERSIONED: u8 = 27;

/// Returns the key of the [packs](crate::pack::PackManifest) that a backup makes of a source.
pub fn packs_key(table: TableId, source: SourceId) -> Vec<u8> {
    [&[PACKS][..], &table.0.to_be_bytes(), &source.0.to_be_bytes()].concat()
}

/// Returns the bytes with which every [`packs_key`] begins.
pub fn packs_prefix() -> Vec<u8> {
    vec![PACKS]
}

/// Returns the key that shows that the database wrote a backup, or was restored while it was the newest. The value
/// is one byte: 1 if another directory had written to the target, or else 0.
pub fn known_backup_key(name: &str) -> Vec<u8> {
    hashed(KNOWN_BACKUP, name)
}

/// Returns the key of the database's [`Writer`](crate::pack::Writer).
pub fn writer_key() -> Vec<u8> {
    vec![WRITER]
}

/// Returns the key of an archive entry whose packs the database no longer needs, and has not deleted.
pub fn leftover_key(entry: &ArchiveEntry) -> Vec<u8> {
    [hashed(LEFTOVER, &entry.target), entry.directory.to_be_bytes().to_vec()].concat()
}

/// Returns the bytes with which every [`leftover_key`] begins.
pub fn leftovers_prefix() -> Vec<u8> {
    vec![LEFTOVER]
}

/// Returns the key that names a bucket which has kept versions of deleted packs. The value is its address.
pub fn versioned_key(address: &str) -> Vec<u8> {
    hashed(VERSIONED, address)
}

/// Returns the bytes with which every [`versioned_key`] begins.
pub fn versioned_prefix() -> Vec<u8> {
    vec![VERSIONED]
}

fn hashed(kind: u8, text: &str) -> Vec<u8> {
    [&[kind][..], &xxh3_64(text.as_bytes()).to_be_bytes()].concat()
}
