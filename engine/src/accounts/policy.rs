//! The policy for requests that read no catalog, such as those of keys. It is at most [`FRESH_FOR`] old.

use std::{sync::Arc, time::Instant};

use genomdb_layout::{access::Policy, catalog::StoredCatalog};
use genomdb_loader::{
    Database, Draft,
    catalog::{latest_catalog, note_catalog},
};
use genomdb_storage::Freshness;

use super::FRESH_FOR;

pub(crate) async fn recent<E>(database: &Database) -> Result<Arc<Policy>, E>
where
    E: From<genomdb_storage::StorageError> + From<genomdb_layout::LayoutError>,
{
    if let Some(policy) = database.recent_policy(FRESH_FOR) {
        return Ok(policy);
    }
    let stored = read_stored::<E>(&database.outside_draft().with_freshness(Freshness::Linearizable)).await?;
    Ok(Arc::clone(&stored.catalog.lifecycle.policy))
}

/// Reads the catalog: its root, and more only if that is another. Waits without keeping a thread: its range may have no
/// leader.
pub(crate) async fn read_stored<E>(database: &Database) -> Result<StoredCatalog, E>
where
    E: From<genomdb_storage::StorageError> + From<genomdb_layout::LayoutError>,
{
    if Draft::of(database).is_some() {
        return Ok(latest_catalog(database));
    }
    let (mut reader, began) = (latest_catalog(database).reader(), Instant::now());
    loop {
        let keys = reader.keys().into_iter().map(|key| key.to_bytes().into()).collect();
        let values = database.batch_get(keys).await?;
        if let Some(read) = reader.take(values)? {
            note_catalog(database, &read);
            database.note_policy(&read.catalog, began);
            return Ok(read);
        }
    }
}
