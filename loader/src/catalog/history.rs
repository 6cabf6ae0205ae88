//! Records each change of the catalog with the way back, and with the sources that it has removed (HISTORY-1).

use std::sync::Arc;

use genomdb_layout::{
    catalog::Catalog,
    history::{Action, HistoryEntry, Retired},
    key::Record,
};
use genomdb_storage::{Storage, WriteBatch};

use super::records;
use crate::{LoadError, clock::now_ms};

/// Adds the writes that record the change from `before` to `next`.
///
/// HISTORY-1: the sources that a change removes are listed in its own transaction, and nothing else deletes them.
pub(crate) fn record(batch: &mut WriteBatch, before: &Catalog, next: &mut Catalog) {
    let now = now_ms().max(before.lifecycle.changed_ms);
    let Some((entry, retired)) = HistoryEntry::between(before, next, now) else { return };
    if next.lifecycle.database == 0 {
        next.lifecycle.database = crate::random::random();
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
