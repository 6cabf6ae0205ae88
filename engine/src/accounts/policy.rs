//! The policy for requests that read no catalog, such as those of keys. It is at most [`FRESH_FOR`] old.

use std::{sync::Arc, time::Instant};

use genomdb_layout::{
    access::Policy,
    catalog::{Catalog, StoredCatalog},
};
use genomdb_loader::{Draft, latest_catalog, note_catalog};
use genomdb_storage::{Freshness, Storage};
use parking_lot::Mutex;

use super::FRESH_FOR;

#[derive(Default)]
struct Cache(Mutex<Latest>);

#[derive(Default)]
struct Latest {
    policy: Arc<Policy>,
    version: u64,
    /// The policy has all changes from before this moment.
    read: Option<Instant>,
    forgotten: Option<Instant>,
}

/// Notes a catalog whose read or write began at a moment.
pub(crate) fn note(storage: &Storage, catalog: &Catalog, began: Instant) {
    let cache = storage.companion::<Cache>();
    let latest = &mut *cache.0.lock();
    if catalog.version >= latest.version && Draft::of(storage).is_none() {
        (latest.policy, latest.version) = (Arc::clone(&catalog.lifecycle.policy), catalog.version);
        latest.read = latest.read.max(Some(began));
    }
}

/// Makes the next request read the policy again.
pub(super) fn forget(storage: &Storage) {
    storage.companion::<Cache>().0.lock().forgotten = Some(Instant::now());
}

pub(crate) async fn recent<E>(storage: &Storage) -> Result<Arc<Policy>, E>
where
    E: From<genomdb_storage::StorageError> + From<genomdb_layout::LayoutError>,
{
    {
        let cache = storage.companion::<Cache>();
        let latest = cache.0.lock();
        if latest.read > latest.forgotten && latest.read.is_some_and(|read| read.elapsed() < FRESH_FOR) {
            return Ok(Arc::clone(&latest.policy));
        }
    }
    let stored = read_stored::<E>(&Draft::outside(storage).with_freshness(Freshness::Linearizable)).await?;
    Ok(Arc::clone(&stored.catalog.lifecycle.policy))
}

/// Reads the catalog: its root, and more only if that is another. Waits without keeping a thread: its range may have no
/// leader.
pub(crate) async fn read_stored<E>(storage: &Storage) -> Result<StoredCatalog, E>
where
    E: From<genomdb_storage::StorageError> + From<genomdb_layout::LayoutError>,
{
    if Draft::of(storage).is_some() {
        return Ok(latest_catalog(storage));
    }
    let (mut reader, began) = (latest_catalog(storage).reader(), Instant::now());
    loop {
        let keys = reader.keys().into_iter().map(|key| key.to_bytes().into()).collect();
        let values = storage.batch_get(keys).await?;
        if let Some(read) = reader.take(values)? {
            note_catalog(storage, &read);
            note(storage, &read.catalog, began);
            return Ok(read);
        }
    }
}
