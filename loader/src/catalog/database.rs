//! A database that is open in this process.

use std::sync::Arc;

use genomdb_layout::catalog::{Catalog, StoredCatalog};
use genomdb_storage::{Freshness, Storage};
use parking_lot::Mutex;

use super::{
    attachments::Attachments, garbage::Sweeps, live::Running, pins::Pins, recent_policy::RecentPolicy,
    round::Writers,
};
use crate::{CheckNodes, LoadError, TieredStorage};

/// A rule for the catalog before and after each change, which may block.
pub(crate) type CatalogRule = fn(&Database, &Catalog, &Catalog) -> Result<(), LoadError>;

/// A handle of a store, with the state of this process that belongs to its catalog; cheap to clone.
#[derive(Clone, derive_more::Debug, derive_more::Deref)]
// The catalog has grants, and the addresses of attachments may have passwords.
#[debug("{tiered:?}")]
pub struct Database {
    #[deref]
    pub(crate) tiered: TieredStorage,
    pub(crate) state: Arc<State>,
}

/// The state that all handles of a database share.
pub(crate) struct State {
    /// The rule that each change obeys, in addition to those of the policy.
    pub(super) rule: CatalogRule,
    /// The catalog that this process read or wrote last.
    pub(super) latest: Mutex<StoredCatalog>,
    pub(super) policy: Mutex<RecentPolicy>,
    pub(super) writers: Writers,
    pub(super) running: Arc<Running>,
    pub(super) pins: Arc<Pins>,
    pub(crate) sweeps: Sweeps,
    pub(crate) attachments: Attachments,
}

impl Database {
    /// Returns the database in a store. Each change of its catalog must pass `rule`, and each archive `check_nodes`.
    pub fn new(storage: Storage, rule: CatalogRule, check_nodes: CheckNodes) -> Self {
        let (latest, policy, writers, running, pins, sweeps, attachments) = Default::default();
        let state = State { rule, latest, policy, writers, running, pins, sweeps, attachments };
        let database = Self { tiered: TieredStorage::new(storage, check_nodes), state: Arc::new(state) };
        #[expect(deprecated, reason = "released functions are given only the store")]
        database.share_with_released_functions();
        database
    }

    /// Returns the database in a store that has neither views nor other nodes, or that is only read.
    pub fn unchecked(storage: Storage) -> Self {
        Self::new(storage, |_, _, _| Ok(()), |_, _| Ok(()))
    }

    /// Returns the store.
    pub const fn storage(&self) -> &Storage {
        &self.tiered.storage
    }

    /// Returns the same database, whose reads are as fresh as this.
    #[must_use]
    pub fn with_freshness(&self, freshness: Freshness) -> Self {
        self.with_handle(self.storage().with_freshness(freshness))
    }

    /// Returns the same database with another handle of its store.
    pub(crate) fn with_handle(&self, storage: Storage) -> Self {
        Self { tiered: TieredStorage { storage, ..self.tiered.clone() }, state: Arc::clone(&self.state) }
    }
}
