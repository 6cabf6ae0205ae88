//! Backups of a database in a directory or an object store, and their restoration.

use std::sync::Arc;

pub use genomdb_loader::{
    BackupInfo, Pruned, RestoreRequest, Target, Watch, check_backups, list_backups, prune_backups,
};
use genomdb_loader::{LoadError, check_source, read_catalog};

use crate::{Node, files::open_bucket};

/// Opens the path or URL of a target; nothing is read or created yet.
///
/// # Errors
///
/// If the URL cannot be used.
pub fn target(address: &str) -> Result<Arc<Target>, LoadError> {
    Ok(Arc::new(Target::open(address, Some(open_bucket))?))
}

impl Node {
    /// Writes a backup, named by its time; returns it with the bytes that the target lacked. With `verifies`, every
    /// pack is read back, and damaged ones are written again. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage or the target fails; the next call does not send the finished packs again.
    pub fn backup(
        &self,
        target: &Arc<Target>,
        verifies: bool,
        watch: Watch<'_>,
    ) -> Result<(BackupInfo, u64), LoadError> {
        let now = arrow::temporal_conversions::timestamp_ms_to_datetime(self.storage().now().0.cast_signed());
        let name = now.unwrap_or_default().format("%Y-%m-%dT%H-%M-%S%.3fZ").to_string();
        genomdb_loader::backup(self.storage(), target, (&name, verifies), watch)
    }

    /// Restores a backup, or one table of it. Blocks.
    ///
    /// # Errors
    ///
    /// If a name is taken, a file is damaged, or the storage or the target fails; the same call then goes on.
    pub fn restore(
        &self,
        target: &Arc<Target>,
        request: &RestoreRequest,
        watch: Watch<'_>,
    ) -> Result<BackupInfo, LoadError> {
        let restored =
            genomdb_loader::restore(self.storage(), target, (request, &self.loader_config()), watch)?;
        crate::value_indexes::update((self.executor(), self.storage()), &|_| true, watch.cancel);
        Ok(restored)
    }

    /// Reads every stored value of every table; returns a line for each source that lacks one. Blocks.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read.
    pub fn incomplete_sources(&self) -> Result<Vec<String>, LoadError> {
        let catalog = read_catalog(self.storage())?;
        let sources =
            catalog.tables.iter().flat_map(|table| table.sources.iter().map(move |source| (table, source)));
        let faults = sources.filter_map(|(table, source)| {
            let error = check_source(self.storage(), table, source).err()?;
            Some(format!("source '{}' of `{}.{}`: {error}", source.name, table.dataset, table.name))
        });
        Ok(faults.collect())
    }
}
