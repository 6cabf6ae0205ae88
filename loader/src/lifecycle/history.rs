//! Earlier versions of the catalog: each change is recorded with the way back, and expires after the retention time.

mod expire;
mod pins;
mod records;
mod snapshots;
mod undrop;

use std::sync::Arc;

use genomdb_layout::{
    catalog::Catalog,
    history::{Action, HistoryEntry, Retired},
    key::Record,
};
use genomdb_storage::{Storage, WriteBatch};

use crate::{LoadError, catalog::read_catalog, load::publish::now_ms};

pub use expire::{Expired, RetainedSource, RetentionReason, expire_history, purge_history};
pub(crate) use expire::{expire_up_to, write_reclaiming};
pub use pins::VersionPin;
pub(crate) use snapshots::add_snapshot;
pub use snapshots::{create_snapshot, drop_snapshot, read_snapshot};
pub use undrop::{undrop_source, undrop_table, undrop_view};

/// Adds the writes that record the change from `before` to `next`.
///
/// HISTORY-1: the sources that a change removes are listed in its own transaction, and nothing else deletes them.
pub(crate) fn record(batch: &mut WriteBatch, before: &Catalog, next: &mut Catalog) {
    let now = now_ms().max(before.lifecycle.changed_ms);
    let Some((entry, retired)) = HistoryEntry::between(before, next, now) else { return };
    if next.lifecycle.database == 0 {
        next.lifecycle.database = crate::journal::lease::random();
    }
    next.lifecycle.changed_ms = now;
    next.lifecycle.oldest_ms = next.lifecycle.oldest_ms.min(now);
    records::put(batch, Record::History, next.version, entry.to_bytes());
    retire(batch, (&entry, &retired), next);
}

/// Adds the write that lists the sources which a change removes.
pub(crate) fn retire(
    batch: &mut WriteBatch,
    (entry, retired): (&HistoryEntry, &Retired),
    next: &mut Catalog,
) {
    let is_drop = |action| {
        matches!(action, Action::DropTable | Action::DropSource | Action::DropView | Action::DropDataset)
    };
    if entry.changes.iter().all(|change| is_drop(change.action)) {
        batch.for_deleting();
    }
    if !retired.0.is_empty() {
        records::put(batch, Record::Retired, next.version, retired.to_bytes());
        let indexes = Arc::make_mut(&mut next.indexes);
        retired.0.iter().flat_map(|table| &table.sources).for_each(|source| _ = indexes.remove(&source.id));
    }
}

/// Gives the table whose sources a version removed another name, under which VACUUM reports them.
pub(crate) fn rename_retired(storage: &Storage, version: u64, name: &str) -> Result<(), LoadError> {
    let Some((_, stored)) = records::scan(storage, Record::Retired, version..=version).next().transpose()?
    else {
        return Ok(());
    };
    let (mut retired, mut batch) = (Retired::from_bytes(&stored)?, WriteBatch::new());
    retired.0.iter_mut().for_each(|table| name.clone_into(&mut Arc::make_mut(table).name));
    records::replace(&mut batch, Record::Retired, (version, stored), Some(retired.to_bytes()));
    Ok(storage.write_blocking(batch)?)
}

/// Returns the kept changes that made the versions after `version`, up to that of `catalog`, oldest first. Blocks.
///
/// # Errors
///
/// If the storage fails, or an entry is damaged.
pub fn history_since(
    storage: &Storage,
    catalog: &Catalog,
    version: u64,
) -> Result<Vec<HistoryEntry>, LoadError> {
    let entries = records::scan(storage, Record::History, version.saturating_add(1)..=catalog.version);
    entries.map(|record| Ok(HistoryEntry::from_bytes(&record?.1)?)).collect()
}

/// Returns the catalog as of an earlier version; `None` if that is not kept. Blocks.
///
/// # Errors
///
/// As [`history_since`].
pub fn catalog_at_version(
    storage: &Storage,
    catalog: &Catalog,
    version: u64,
) -> Result<Option<Catalog>, LoadError> {
    if !(catalog.lifecycle.oldest..=catalog.version).contains(&version) {
        return Ok(None);
    }
    let entries = history_since(storage, catalog, version)?;
    // The entries are deleted after the oldest version is raised.
    let is_kept = read_catalog(storage)?.lifecycle.oldest <= version;
    is_kept.then(|| undone(catalog, &entries)).transpose()
}

/// Returns the catalog as of a time in ms since 1970; `None` if that is not kept. Blocks.
///
/// # Errors
///
/// As [`history_since`].
pub fn catalog_at_time(
    storage: &Storage,
    catalog: &Catalog,
    time_ms: u64,
) -> Result<Option<Catalog>, LoadError> {
    let mut entries = history_since(storage, catalog, catalog.lifecycle.oldest)?;
    entries.retain(|entry| entry.time_ms > time_ms);
    let is_kept = read_catalog(storage)?.lifecycle.oldest_ms <= time_ms;
    is_kept.then(|| undone(catalog, &entries)).transpose()
}

fn undone(catalog: &Catalog, entries: &[HistoryEntry]) -> Result<Catalog, LoadError> {
    let mut catalog = catalog.clone();
    entries.iter().rev().try_for_each(|entry| entry.undo(&mut catalog))?;
    Ok(catalog)
}
