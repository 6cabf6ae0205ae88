//! Work that nobody requests: expiring history, merging small sources, and archiving by age.

use std::{sync::Arc, time::Duration};

use genomdb_loader as loader;
use genomdb_loader::{CancelToken, Config, Database, LoadError};
use tokio::sync::OwnedSemaphorePermit;

use crate::Node;

const PERIOD: Duration = Duration::from_secs(60);
/// The sources of a table at which they are merged even though an open transaction may conflict with that.
const POSTPONED_SOURCES_MAX: usize = 1024;

/// Merges small sources, and completes the catalog's summaries of indexes. Blocks.
pub(crate) fn tidy(database: &Database, config: &Config, cancel: &CancelToken) -> Result<(), LoadError> {
    loader::ingest::compact(database, config, cancel)?;
    loader::catalog::summarize_indexes(database)
}

impl Node {
    /// Expires history, merges small sources and archives by age once a minute, until the node is closed.
    pub async fn keep_up(&self) {
        while tokio::time::timeout(PERIOD, self.upkeep.cancel.cancelled()).await.is_err() {
            let (config, turn) = (self.loader_config(), self.turn_to_compact());
            let work = self.run_writer(None, &self.upkeep.cancel, move |database, cancel| {
                let (tidied, expired) = (
                    turn.map_or(Ok(()), |_turn| tidy(database, &config, cancel)),
                    loader::history::expire_history(database),
                );
                loader::archiving::apply_archive_rules(database, cancel).and(expired).and(tidied)
            });
            match work.await {
                // Another node came first.
                Ok(()) | Err(LoadError::Cancelled | LoadError::TableChanged { .. }) => {}
                Err(error) => tracing::warn!(%error, "background maintenance failed, and will be repeated"),
            }
        }
    }

    fn turn_to_compact(&self) -> Option<OwnedSemaphorePermit> {
        let turn = Arc::clone(&self.upkeep.compacting).try_acquire_owned().ok()?;
        let catalog = loader::catalog::latest_catalog(self.database()).catalog;
        let is_urgent = catalog.tables.iter().any(|table| {
            table.sources.len() > POSTPONED_SOURCES_MAX && loader::small_sources(table).is_some()
        });
        (is_urgent || Arc::strong_count(&self.upkeep) == 1).then_some(turn)
    }

    /// Begins to merge small sources in the background, if a table has enough of them. Closing the node waits for it.
    pub(crate) fn compact_if_due(&self) {
        let catalog = loader::catalog::latest_catalog(self.database()).catalog;
        if loader::Draft::of(self.database()).is_some()
            || catalog.tables.iter().all(|table| loader::small_sources(table).is_none())
        {
            return;
        }
        let Some(turns) = self.turn_to_compact().zip(self.try_begin_load()) else { return };
        let (database, config) = (self.database().clone(), self.loader_config());
        drop(tokio::task::spawn_blocking(move || {
            let _turns = turns;
            if let Err(error) = loader::ingest::compact(&database, &config, &CancelToken::new()) {
                tracing::debug!(%error, "small sources were not merged");
            }
        }));
    }
}
