//! The result of a change that has dropped sources.

use crate::Database;

/// The data of dropped sources, which stays on the disk until their history expires.
#[derive(Debug)]
pub struct Garbage {
    pub(crate) database: Database,
    catalog_version: u64,
}

impl Garbage {
    pub(crate) fn new(database: &Database, catalog_version: u64) -> Self {
        Self { database: database.clone(), catalog_version }
    }

    /// Returns the first catalog version that does not show the dropped sources.
    pub fn catalog_version(&self) -> u64 {
        self.catalog_version
    }
}

/// The sweeps of this process, which erase expired data.
#[derive(Debug, Default)]
pub(crate) struct Sweeps {
    pub(crate) turn: parking_lot::Mutex<()>,
    /// The number of sweeps that erased something.
    pub(crate) fruitful: std::sync::atomic::AtomicU64,
}
