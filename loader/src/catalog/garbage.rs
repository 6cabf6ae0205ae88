//! The result of a change that has dropped sources.

use genomdb_storage::Storage;

/// The data of dropped sources, which stays on the disk until their history expires.
#[derive(Debug)]
pub struct Garbage {
    pub(crate) storage: Storage,
    catalog_version: u64,
}

impl Garbage {
    pub(crate) fn new(storage: &Storage, catalog_version: u64) -> Self {
        Self { storage: storage.clone(), catalog_version }
    }

    /// Returns the first catalog version that does not show the dropped sources.
    pub fn catalog_version(&self) -> u64 {
        self.catalog_version
    }
}
