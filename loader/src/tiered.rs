//! The store with the other locations of its sources: archives, and attached databases.

use std::{
    collections::HashMap,
    path::PathBuf,
    sync::{Arc, OnceLock},
    time::Instant,
};

use genomdb_storage::{Storage, StorageError};
use parking_lot::{Mutex, RwLock};

use crate::{mounts::Mounts, packs::Tiers};

/// A function that asks the nodes of a store's cluster whether this process may write packs to a target. Blocks.
pub type CheckNodes = fn(&Storage, &str) -> Result<(), StorageError>;

/// A handle of a store that also reads the sources which are archived or attached; cheap to clone.
#[derive(Clone, derive_more::Debug, derive_more::Deref)]
#[debug("{storage:?}")]
pub struct TieredStorage {
    #[deref]
    pub(crate) storage: Storage,
    pub(crate) tiers: Arc<Tiers>,
    pub(crate) mounts: Arc<RwLock<Mounts>>,
    pub(crate) site: Arc<Site>,
}

/// The facts by which a store decides whether it may write to a target.
pub(crate) struct Site {
    /// The data directory through which the store was opened.
    pub(crate) directory: OnceLock<PathBuf>,
    pub(crate) check_nodes: Mutex<CheckNodes>,
    /// The last time at which the nodes accepted each target.
    pub(crate) accepted: Mutex<HashMap<String, Instant>>,
}

impl TieredStorage {
    pub(crate) fn new(storage: Storage, check_nodes: CheckNodes) -> Self {
        let site =
            Site { directory: OnceLock::new(), check_nodes: check_nodes.into(), accepted: Mutex::default() };
        Self { storage, tiers: Arc::default(), mounts: Arc::default(), site: Arc::new(site) }
    }
}
