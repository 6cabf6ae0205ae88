//! Earlier versions of the catalog: reading them, keeping them as snapshots, undoing drops, and expiring them.

mod expire;
pub(crate) mod mark;
mod snapshots;
mod undrop;

use std::sync::Arc;

use genomdb_layout::{
    catalog::Catalog,
    erasure::{Lineage, Purge},
    history::{HistoryEntry, Retired},
    key::Record,
};
use genomdb_storage::WriteBatch;

use crate::{
    Database, LoadError,
    catalog::{history::history_since, read_catalog, records},
    erasures::lineages,
};

pub(crate) use expire::write_reclaiming;
pub use expire::{Expired, RetainedSource, RetentionReason, expire_history, purge_history};
pub(crate) use snapshots::add_snapshot;
pub use snapshots::{create_snapshot, drop_snapshot, read_snapshot};
pub use undrop::{undrop_source, undrop_table, undrop_view};

/// Gives the table whose sources a version removed another name, under which VACUUM reports them.
pub(crate) fn rename_retired(database: &Database, version: u64, name: &str) -> Result<(), LoadError> {
    let Some((_, stored)) = records::scan(database, Record::Retired, version..=version).next().transpose()?
    else {
        return Ok(());
    };
    let (mut retired, mut batch) = (Retired::from_bytes(&stored)?, WriteBatch::new());
    retired.0.iter_mut().for_each(|table| name.clone_into(&mut Arc::make_mut(table).name));
    records::replace(&mut batch, Record::Retired, (version, stored), Some(retired.to_bytes()));
    Ok(database.write_blocking(batch)?)
}

/// Returns the catalog as of an earlier version; `None` if that is not kept. Blocks.
///
/// # Errors
///
/// As [`history_since`].
pub fn catalog_at_version(
    database: &Database,
    catalog: &Catalog,
    version: u64,
) -> Result<Option<Catalog>, LoadError> {
    if !(catalog.lifecycle.oldest..=catalog.version).contains(&version) {
        return Ok(None);
    }
    let entries = history_since(database, catalog, version)?;
    // The entries are deleted after the oldest version is raised.
    let is_kept = read_catalog(database)?.lifecycle.oldest <= version;
    is_kept.then(|| undone(catalog, &entries)).transpose()
}

/// Returns the catalog as of a time in ms since 1970; `None` if that is not kept. Blocks.
///
/// # Errors
///
/// As [`history_since`].
pub fn catalog_at_time(
    database: &Database,
    catalog: &Catalog,
    time_ms: u64,
) -> Result<Option<Catalog>, LoadError> {
    let mut entries = history_since(database, catalog, catalog.lifecycle.oldest)?;
    entries.retain(|entry| entry.time_ms > time_ms);
    let is_kept = read_catalog(database)?.lifecycle.oldest_ms <= time_ms;
    is_kept.then(|| undone(catalog, &entries)).transpose()
}

fn undone(catalog: &Catalog, entries: &[HistoryEntry]) -> Result<Catalog, LoadError> {
    let mut catalog = catalog.clone();
    entries.iter().rev().try_for_each(|entry| entry.undo(&mut catalog))?;
    Ok(catalog)
}

/// After the history has gone: ends the results of earlier versions, and deletes the origins of dropped tables. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn note_purge(database: &Database) -> Result<(), LoadError> {
    let (known, catalog) = (lineages(database)?, read_catalog(database)?);
    let (mut batch, mut purge) = (WriteBatch::new(), WriteBatch::new());
    for id in known.into_keys().filter(|id| catalog.tables.iter().all(|table| table.id != *id)) {
        batch.delete(Lineage::key(id));
    }
    purge.put(Purge::key(), Purge::new(catalog.version).to_bytes());
    for mut batch in [purge, batch].into_iter().filter(|batch| !batch.operations().is_empty()) {
        batch.for_deleting();
        database.write_blocking(batch)?;
    }
    Ok(())
}
