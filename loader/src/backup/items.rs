//! Tokens, the keys of clients and the audit log in a backup. A file ends at keys that their hashes choose, so that a
//! change of one key changes one file.

pub(super) mod revocations;

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use genomdb_layout::{
    LayoutError,
    access::{AuditEntry, Revocation, SampleSet, ViewBaseline},
    erasure::{BackupTarget, Erasure, Lineage},
    key::{client_prefix, tokens_prefix},
    pack::{ClientItem, Publisher},
};
use genomdb_storage::{End, KeyRange, ScanLimit, StorageError, Timestamp, WriteBatch};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::{
    CancelToken, Database, LoadError, ObjectInfo, Target,
    packs::{hexadecimal, split},
    pages::pages,
};

pub(super) const ITEMS: &str = "items";
/// A file ends after one key of this many.
const KEYS_PER_FILE: u64 = 4096;
/// A file ends when it has this many bytes.
const FILE_BYTES: usize = 8 << 20;

pub(super) fn name(checksum: u128) -> String {
    format!("{ITEMS}/{checksum:032x}")
}

/// Tells whether a file has items: other programs name files by checksums, too.
pub(super) fn is_own(target: &Target, file: &ObjectInfo) -> bool {
    let (parent, name) = split(&file.name);
    // A file ends with the value that exceeds its size.
    parent == ITEMS
        && file.bytes <= 16 * FILE_BYTES as u64
        && hexadecimal(name, 32).is_some_and(|checksum| read(target, checksum).is_ok())
}

pub(super) fn present(target: &Target) -> Result<HashSet<String>, StorageError> {
    Ok(target.list(ITEMS)?.into_iter().map(|file| file.name).collect())
}

pub(super) fn read(target: &Target, checksum: u128) -> Result<Vec<ClientItem>, StorageError> {
    target.decode(&name(checksum), |bytes| match xxh3_128(bytes) == checksum {
        true => ClientItem::from_bytes(bytes),
        false => Err(LayoutError::Corrupt {
            what: "key-value data",
            offset: 0,
            reason: "it does not match its name",
        }),
    })
}

/// Gathers items into files.
struct Files<'a> {
    target: &'a Target,
    present: HashSet<String>,
    verifies: bool,
    items: Vec<ClientItem>,
    bytes: usize,
    checksums: Vec<u128>,
    written: u64,
}

impl Files<'_> {
    fn push(&mut self, item: ClientItem) -> Result<(), StorageError> {
        let (ClientItem::Value(key, value, _) | ClientItem::Element(key, _, value)) = &item;
        self.bytes += key.len() + value.len();
        let is_last = matches!(item, ClientItem::Value(..)) && xxh3_64(key).is_multiple_of(KEYS_PER_FILE);
        self.items.push(item);
        if is_last || self.bytes >= FILE_BYTES { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<(), StorageError> {
        if self.items.is_empty() {
            return Ok(());
        }
        let file = ClientItem::to_bytes(&std::mem::take(&mut self.items));
        let checksum = xxh3_128(&file);
        if !self.present.contains(&name(checksum)) || self.verifies && read(self.target, checksum).is_err() {
            self.written += file.len() as u64;
            self.target.put(&name(checksum), file)?;
        }
        self.bytes = 0;
        self.checksums.push(checksum);
        Ok(())
    }
}

/// Writes the files that the target lacks; returns the checksums of all, and the bytes written.
pub(super) fn save(
    database: &Database,
    target: &Target,
    verifies: bool,
    cancel: &CancelToken,
) -> Result<(Vec<u128>, u64), LoadError> {
    let (present, limit) = (present(target)?, ScanLimit::default());
    let mut files =
        Files { target, present, verifies, items: Vec::new(), bytes: 0, checksums: Vec::new(), written: 0 };
    let push_values = |files: &mut Files<'_>, prefix| {
        for page in pages(KeyRange::prefix(prefix), |keys| database.scan_blocking(&keys, limit)) {
            let ((keys, values), mut expiries) = (page?, HashMap::new());
            for page in pages(keys, |keys| database.block_on(database.scan_expiries(keys, limit))) {
                expiries.extend(page?.1);
            }
            for (key, value) in values {
                let until = expiries.get(&key).map(|until| until.0);
                files.push(ClientItem::Value(key, value, until))?;
            }
            cancel.check()?;
        }
        Ok::<_, LoadError>(())
    };
    // These files come first, so that a restore finds them without reading the others.
    push_values(&mut files, Revocation::prefix())?;
    files.flush()?;
    push_values(&mut files, tokens_prefix())?;
    push_values(&mut files, client_prefix())?;
    for page in
        pages(KeyRange::prefix(client_prefix()), |keys| database.block_on(database.scan_deques(keys, limit)))
    {
        for (key, _) in page?.1 {
            let (mut position, mut length) = (0, 1);
            while position < length {
                let elements;
                (length, elements) = database.block_on(database.deque(key.clone(), position, limit))?;
                for element in elements {
                    files.push(ClientItem::Element(key.clone(), position, element))?;
                    position += 1;
                }
            }
        }
        cancel.check()?;
    }
    files.flush()?;
    for prefix in [
        AuditEntry::prefix(),
        SampleSet::prefix(),
        Erasure::prefix(),
        Lineage::prefix(),
        BackupTarget::prefix_of_publications(),
        Publisher::prefix(),
        ViewBaseline::prefix(),
    ] {
        push_values(&mut files, prefix)?;
        files.flush()?;
    }
    Ok((files.checksums, files.written))
}

/// Tells whether a client has stored anything.
pub(super) fn has_any(database: &Database) -> Result<bool, StorageError> {
    let (keys, limit) = (KeyRange::prefix(client_prefix()), ScanLimit { entries: 1, ..ScanLimit::default() });
    Ok(!database.scan_keys_blocking(&keys, limit)?.entries.is_empty()
        || !database.block_on(database.scan_deques(keys, limit))?.entries.is_empty())
}

/// Replaces the keys of clients by those of files, and adds the other values; of the tokens, those whose names are free
/// and that were not revoked. `key_of` gives a value its key here, or leaves it out.
pub(super) fn restore(
    database: &Database,
    target: &Target,
    files: &[u128],
    key_of: impl Fn(Bytes, &Bytes) -> Option<Bytes>,
    cancel: &CancelToken,
) -> Result<(), LoadError> {
    // An interrupted restore may have pushed elements.
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange::prefix(client_prefix()));
    database.write_blocking(batch)?;
    revocations::restore(database, target, files)?;
    let is_left_out = |key: &Bytes, value: &Bytes| {
        Ok::<_, StorageError>(
            key.starts_with(&tokens_prefix())
                && (database.block_on(database.get(key.clone()))?.is_some()
                    || revocations::has(database, value)?),
        )
    };
    for file in files {
        cancel.check()?;
        let mut batch = WriteBatch::new();
        for item in read(target, *file)? {
            match item {
                ClientItem::Value(key, value, _) if is_left_out(&key, &value)? => &mut batch,
                ClientItem::Value(key, value, until) => match (key_of(key, &value), until) {
                    (None, _) => &mut batch,
                    (Some(key), None) => batch.put(key, value),
                    (Some(key), Some(until)) => batch.put_until(key, value, Timestamp(until)),
                },
                ClientItem::Element(key, _, element) => batch.push(key, End::Back, element),
            };
        }
        database.write_blocking(batch)?;
    }
    Ok(())
}
