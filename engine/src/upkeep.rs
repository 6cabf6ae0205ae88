//! Work that nobody asks for: expiring history, merging small sources, and archiving by age.

use std::{sync::Arc, time::Duration};

use genomdb_loader as loader;
use genomdb_loader::{CancelToken, Config, LoadError};
use genomdb_storage::Storage;

use crate::Node;

const PERIOD: Duration = Duration::from_secs(60);

/// Merges small sources, and completes the catalog's summaries of indexes. Blocks.
pub(crate) fn tidy(storage: &Storage, config: &Config, cancel: &CancelToken) -> Result<(), LoadError> {
    loader::compact(storage, config, cancel)?;
    loader::summarize_indexes(storage)
}

impl Node {
    /// Expires history, merges small sources and archives by age once a minute, until the node is closed.
    pub async fn keep_up(&self) {
        while tokio::time::timeout(PERIOD, self.upkeep.cancel.cancelled()).await.is_err() {
            let config = self.loader_config();
            let work = self.run_writer(&self.upkeep.cancel, move |storage, cancel| {
                let (expired, tidied) = (loader::expire_history(storage), tidy(storage, &config, cancel));
                loader::apply_archive_rules(storage, cancel).and(expired).and(tidied)
            });
            match work.await {
                // Another node came first.
                Ok(()) | Err(LoadError::Cancelled | LoadError::TableChanged { .. }) => {}
                Err(error) => tracing::warn!(%error, "background maintenance failed, and will be repeated"),
            }
        }
    }

    /// Begins to merge small sources in the background, if a table has enough of them. Closing the node waits for it.
    pub(crate) fn compact_if_due(&self) {
        let catalog = loader::latest_catalog(self.storage()).catalog;
        if catalog.tables.iter().all(|table| loader::small_sources(table).is_none()) {
            return;
        }
        let alone = Arc::clone(&self.upkeep.compacting).try_acquire_owned().ok();
        let Some(turns) = alone.zip(self.try_begin_load()) else { return };
        let (storage, config) = (self.storage().clone(), self.loader_config());
        drop(tokio::task::spawn_blocking(move || {
            let _turns = turns;
            if let Err(error) = loader::compact(&storage, &config, &CancelToken::new()) {
                tracing::debug!(%error, "small sources were not merged");
            }
        }));
    }
}
