//! Expiring history, and erasing the sources that no kept version, snapshot or reader needs.

use std::{
    collections::{HashMap, HashSet},
    sync::{Arc, atomic::Ordering},
    thread,
    time::Duration,
};

use genomdb_layout::{
    catalog::{Catalog, TableEntry},
    history::{HistoryEntry, Retired},
    key::{Record, SourceId, reader_key},
};
use genomdb_storage::{StorageError, Transaction, WriteBatch};

use super::snapshots;
use crate::{
    Database, Draft, Garbage, LoadError,
    archives::discard,
    catalog::{change_catalog, database_id, live::Live, pins::oldest_read, read_catalog, records},
    clock::now_ms,
    history::mark::mark,
    journal,
};

/// The result of expiring history.
#[derive(Debug, Default)]
pub struct Expired {
    /// The number of sources that were erased.
    pub erased: usize,
    /// The dropped sources that stay, although their history has expired.
    pub kept: Vec<RetainedSource>,
}

/// A dropped source that is not erased.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RetainedSource {
    /// The name of its table.
    pub table: String,
    /// The name of the source.
    pub source: String,
    /// The reason.
    pub holder: RetentionReason,
}

/// The reason for which a dropped source is not erased.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RetentionReason {
    /// The snapshot with this name has it.
    Snapshot(String),
    /// A query or a backup that began before the drop is still running.
    Reader,
    /// Its archive cannot be deleted, for this reason.
    Archive(String),
}

/// Expires the history that is older than the retention time. Blocks.
///
/// # Errors
///
/// If the storage fails; the next call goes on.
pub fn expire_history(database: &Database) -> Result<Expired, LoadError> {
    let catalog = read_catalog(database)?;
    let cutoff = now_ms().max(catalog.lifecycle.changed_ms).saturating_sub(catalog.lifecycle.retention_ms);
    expire(database, catalog, |entry| entry.time_ms <= cutoff)
}

/// Expires all history. Blocks.
///
/// # Errors
///
/// As [`expire_history`].
pub fn purge_history(database: &Database) -> Result<Expired, LoadError> {
    snapshots::delete_unnamed(database)?;
    expire_up_to(database, u64::MAX)
}

/// Expires the history before a version.
fn expire_up_to(database: &Database, version: u64) -> Result<Expired, LoadError> {
    expire(database, read_catalog(database)?, |entry| entry.version <= version)
}

/// Writes a batch; if a disk is full, history gives way to it.
pub(crate) fn write_reclaiming(database: &Database, batch: WriteBatch) -> Result<(), StorageError> {
    /// Freed pages can be used after the next checkpoint.
    const RETRIES: u32 = 10;
    const PAUSE: Duration = Duration::from_millis(300);
    let is_full = |written: &Result<(), _>| {
        matches!(written, Err(StorageError::DiskFull { .. } | StorageError::NodeFull { .. }))
    };
    let sweeps = &database.state.sweeps;
    let before = sweeps.fruitful.load(Ordering::Relaxed);
    let mut written = database.write_blocking(batch.clone());
    if !is_full(&written) {
        return written;
    }
    let has_dropped = records::scan(database, Record::Retired, 0..=u64::MAX).next().is_some();
    if has_dropped && let Ok(Expired { erased: erased @ 1.., .. }) = purge_history(database.outside_draft()) {
        tracing::warn!(
            erased,
            "the disk is full: dropped sources were erased before the end of their retention"
        );
    }
    for _ in 0..RETRIES {
        if !is_full(&written) || sweeps.fruitful.load(Ordering::Relaxed) == before {
            break;
        }
        thread::sleep(PAUSE);
        written = database.write_blocking(batch.clone());
    }
    written
}

fn expire(
    database: &Database,
    mut catalog: Arc<Catalog>,
    is_expired: impl Fn(&HistoryEntry) -> bool,
) -> Result<Expired, LoadError> {
    let mut last = None;
    for record in records::scan(database, Record::History, 0..=catalog.version) {
        let entry = HistoryEntry::from_bytes(&record?.1)?;
        if !is_expired(&entry) && entry.version > catalog.lifecycle.oldest {
            break;
        }
        last = Some((entry.version, entry.time_ms));
    }
    if let Some((version, time_ms)) = last {
        (catalog, ()) = change_catalog(database, |Catalog { lifecycle, .. }, transaction| {
            (lifecycle.oldest, lifecycle.oldest_ms) =
                (lifecycle.oldest.max(version), lifecycle.oldest_ms.max(time_ms));
            transaction.batch.for_deleting();
            Ok(())
        })?;
        let mut batch = WriteBatch::new();
        batch.delete_range(records::keys(Record::History, 0..=version));
        database.write_blocking(batch)?;
    }
    let sweeps = &database.state.sweeps;
    let _turn = sweeps.turn.lock();
    let mut sweep =
        Sweep { database, catalog: &catalog, snapshots: HashMap::new(), done: Expired::default() };
    let swept = records::scan(database, Record::Retired, 0..=catalog.lifecycle.oldest)
        .try_for_each(|record| sweep.erase(record?));
    sweeps.fruitful.fetch_add(u64::from(sweep.done.erased > 0), Ordering::Relaxed);
    swept.map(|()| sweep.done)
}

struct Sweep<'a> {
    database: &'a Database,
    catalog: &'a Catalog,
    /// The sources of the snapshots that were read so far, by version.
    snapshots: HashMap<u64, HashSet<SourceId>>,
    done: Expired,
}

impl Sweep<'_> {
    /// Erases the sources that a version removed, except for those that are still needed (HISTORY-1).
    fn erase(&mut self, (version, stored): (u64, Vec<u8>)) -> Result<(), LoadError> {
        let database = self.database;
        let mut retired = Retired::from_bytes(&stored)?;
        let mut reasons = self.retention_reasons(version, &retired)?;
        for table in &retired.0 {
            let free = table.sources.iter().map(|source| source.id).filter(|id| !reasons.contains_key(id));
            let failed = discard(database, database_id(database), table.id, &free.collect::<Vec<_>>())?;
            reasons.extend(
                failed.into_iter().map(|(id, error)| (id, RetentionReason::Archive(error.to_string()))),
            );
        }
        let free = retired.split_off(|table, source| {
            let holder = reasons.get(&source.id).cloned();
            let kept = holder.map(|holder| RetainedSource {
                table: table.name.clone(),
                source: source.name.clone(),
                holder,
            });
            kept.map(|kept| self.done.kept.push(kept)).is_some()
        });
        if free.0.is_empty() {
            return Ok(());
        }
        let marked =
            free.0.iter().map(|table| mark(database, table)).collect::<Result<Vec<Vec<Live>>, _>>()?;
        // From here on, the journals name the keys.
        let mut transaction = Transaction::default();
        let rest = (!retired.0.is_empty()).then(|| retired.to_bytes());
        records::replace(transaction.batch.for_deleting(), Record::Retired, (version, stored), rest);
        // If another sweep came first, these sources are free all the same.
        let _outcome = database.transact_blocking(transaction)?;
        let ids = |table: &Arc<TableEntry>| {
            table.sources.iter().map(|source| (table.id, source.id)).collect::<Vec<_>>()
        };
        journal::erase(database, database_id(database), free.0.iter().flat_map(ids))?;
        self.done.erased += marked.iter().map(Vec::len).sum::<usize>();
        Live::end(marked.into_iter().flatten().collect());
        Ok(())
    }

    /// Returns the snapshots and readers that need sources which a version removed.
    fn retention_reasons(
        &mut self,
        version: u64,
        retired: &Retired,
    ) -> Result<HashMap<SourceId, RetentionReason>, LoadError> {
        let ids = |tables: &[Arc<TableEntry>]| -> HashSet<SourceId> {
            tables.iter().flat_map(|table| &table.sources).map(|source| source.id).collect()
        };
        let (removed, mut reasons) = (ids(&retired.0), HashMap::new());
        if oldest_read(self.database)?.is_some_and(|oldest| oldest < version) {
            reasons.extend(removed.iter().map(|id| (*id, RetentionReason::Reader)));
        }
        for snapshot in self.catalog.lifecycle.snapshots.iter().filter(|snapshot| snapshot.version < version)
        {
            if !self.snapshots.contains_key(&snapshot.version) {
                let catalog = snapshots::read_snapshot(self.database, snapshot)?;
                self.snapshots.insert(snapshot.version, ids(&catalog.tables));
            }
            let held = self
                .snapshots
                .get(&snapshot.version)
                .into_iter()
                .flat_map(|held| held.intersection(&removed));
            reasons.extend(held.map(|id| (*id, RetentionReason::Snapshot(snapshot.name.clone()))));
        }
        Ok(reasons)
    }
}

impl Garbage {
    /// Expires the history before that version now, and deletes the data that no snapshot or pin needs. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails; the next load then deletes the rest.
    pub fn collect(self) -> Result<(), LoadError> {
        expire_up_to(self.database.outside_draft(), self.catalog_version()).map(drop)
    }

    /// Leaves the data to the retention time, unless the disk is full. Blocks.
    ///
    /// # Errors
    ///
    /// As [`Garbage::collect`].
    pub fn retain(self) -> Result<(), LoadError> {
        if let Some(draft) = Draft::of(&self.database) {
            draft.erase_unused();
            return Ok(());
        }
        // Only a write tells whether the nodes have space; this one leaves nothing.
        let mut probe = WriteBatch::new();
        probe.put(reader_key(0), "").delete(reader_key(0));
        match self.database.write_blocking(probe) {
            Err(StorageError::DiskFull { .. } | StorageError::NodeFull { .. }) => self.collect(),
            _ => expire_history(&self.database).map(drop),
        }
    }
}
