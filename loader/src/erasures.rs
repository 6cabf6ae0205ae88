//! The record of erasures, which has digests in place of names, and the other records that an erasure needs.

pub(crate) mod records;

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use genomdb_layout::{
    catalog::{Catalog, SourceSummary},
    erasure::{Erasure, Lineage},
    key::TableId,
};
use genomdb_storage::{Storage, WriteBatch};
use sha2::{Digest as _, Sha256};

use crate::{LoadError, clock::now_ms, pages::values_with_prefix};

/// The most records of one write.
const WRITES_MAX: usize = 1024;

/// Erasures of a database, by their keys.
#[derive(Clone, Debug)]
pub struct Erasures {
    /// The id of the database, which is a part of each digest.
    database: u64,
    records: BTreeMap<Bytes, Erasure>,
}

impl Erasures {
    /// Returns no erasures of the database of a catalog.
    pub const fn new(catalog: &Catalog) -> Self {
        Self { database: catalog.lifecycle.database, records: BTreeMap::new() }
    }

    /// Reads all erasures of a database. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails, or a record is damaged.
    pub fn read(storage: &Storage, catalog: &Catalog) -> Result<Self, LoadError> {
        let mut all = Self::new(catalog);
        values_with_prefix(storage, Erasure::prefix()).try_for_each(|found| all.add_stored(found?))?;
        Ok(all)
    }

    pub(crate) fn add_stored(&mut self, (key, value): (Bytes, Bytes)) -> Result<(), LoadError> {
        let (new, known) = (Erasure::from_bytes(&value)?, self.records.get(&key));
        if known.is_none_or(|known| known.time_ms < new.time_ms) {
            self.records.insert(key, new);
        }
        Ok(())
    }

    fn key(&self, parts: &[&[u8]]) -> Bytes {
        let start = Sha256::new().chain_update(self.database.to_le_bytes());
        let digest = parts.iter().fold(start, |hash, part| {
            hash.chain_update((part.len() as u64).to_le_bytes()).chain_update(part)
        });
        Erasure::key(&digest.finalize().into()).into()
    }

    pub(crate) fn add_parts(&mut self, parts: &[&[u8]]) {
        self.records.insert(self.key(parts), Erasure::new(now_ms(), None));
    }

    pub(crate) fn has_parts(&self, parts: &[&[u8]]) -> bool {
        !self.is_empty() && self.records.contains_key(&self.key(parts))
    }

    /// Begins the erasure of a name.
    pub fn add(&mut self, name: &str) {
        self.add_parts(&[name.as_bytes()]);
    }

    /// Whether a name is erased.
    pub fn has(&self, name: &str) -> bool {
        self.has_parts(&[name.as_bytes()])
    }

    /// Whether the sample is erased that has a name in the header of a source.
    pub fn has_in(&self, source: &SourceSummary, name: &str) -> bool {
        self.has_parts(&[name.as_bytes(), &source.checksum.to_le_bytes(), source.name.as_bytes()])
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Returns, as unfinished ones, those that another state of the database has not finished. A sample that was loaded
    /// again after its erasure stays.
    #[must_use]
    pub fn unfinished_in(&self, other: &Self) -> Self {
        let is_finished = |key, own: &Erasure| {
            other.records.get(key).is_some_and(|there| there.is_finished() && there.time_ms >= own.time_ms)
        };
        let open = self.records.iter().filter(|(key, own)| !is_finished(*key, own));
        Self {
            records: open.map(|(key, own)| (key.clone(), Erasure::new(own.time_ms, None))).collect(),
            ..*self
        }
    }

    /// Returns the erasures that had not reached a version of the catalog.
    pub(crate) fn after(&self, version: u64) -> Self {
        let later = self.records.iter().filter(|(_, own)| own.version > version);
        Self { records: later.map(|(key, own)| (key.clone(), *own)).collect(), ..*self }
    }

    /// Returns the keys and values of the records.
    pub(crate) fn stored(&self) -> impl Iterator<Item = (Bytes, Bytes)> {
        self.records.iter().map(|(key, own)| (key.clone(), own.to_bytes().into()))
    }

    /// Stores the erasures: as finished by a catalog version, or as unfinished. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails.
    pub fn store(&self, storage: &Storage, version: Option<u64>) -> Result<(), LoadError> {
        for records in Vec::from_iter(&self.records).chunks(WRITES_MAX) {
            let mut batch = WriteBatch::new();
            records.iter().for_each(|(key, own)| {
                _ = batch.put(Bytes::clone(key), Erasure::new(own.time_ms, version).to_bytes())
            });
            batch.for_deleting();
            storage.write_blocking(batch)?;
        }
        Ok(())
    }
}

/// Returns the origins of the tables that have one recorded. Blocks.
///
/// # Errors
///
/// If the storage fails, or a record is damaged.
pub fn lineages(storage: &Storage) -> Result<HashMap<TableId, Lineage>, LoadError> {
    let mut all = HashMap::new();
    for found in values_with_prefix(storage, Lineage::prefix()) {
        let (key, value) = found?;
        all.extend(Lineage::table_of_key(&key).zip(Some(Lineage::from_bytes(&value)?)));
    }
    Ok(all)
}
