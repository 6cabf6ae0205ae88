//! Named versions: each has a copy of its catalog, and so outlives the history.

use genomdb_layout::{
    catalog::{Catalog, SnapshotEntry},
    key::Record,
};
use genomdb_storage::WriteBatch;

use crate::{
    Database, LoadError,
    catalog::{change_catalog, read_catalog, records},
    clock::now_ms,
};

/// Gives the current version a name; returns false if the name is taken. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn create_snapshot(database: &Database, name: &str) -> Result<bool, LoadError> {
    let created = change_catalog(database, |catalog, transaction| {
        let is_free = catalog.lifecycle.snapshots.iter().all(|snapshot| snapshot.name != name);
        if is_free {
            let version = catalog.version;
            // The ids of its sources stay in the catalog, where an erasure reaches the names.
            let mut saved = catalog.clone();
            saved.lifecycle.people = Default::default();
            records::put(&mut transaction.batch, Record::Snapshot, version, saved.to_bytes());
            catalog.lifecycle.snapshots.push(SnapshotEntry {
                name: name.to_owned(),
                version,
                created_ms: now_ms(),
            });
        }
        Ok(is_free)
    });
    Ok(created?.1)
}

/// Adds a snapshot of a backup, and raises the version of the catalog to at least a later one.
pub(crate) fn add_snapshot(
    database: &Database,
    snapshot: &SnapshotEntry,
    saved: &Catalog,
    later_version: u64,
) -> Result<(), LoadError> {
    let added = change_catalog(database, |catalog, transaction| {
        let snapshots = &mut catalog.lifecycle.snapshots;
        if let Some(other) =
            snapshots.iter().find(|own| own.name == snapshot.name || own.version >= snapshot.version)
        {
            return Err(LoadError::refused(format!(
                "snapshot `{}` is in the way of the restore; drop it",
                other.name
            )));
        }
        records::put(&mut transaction.batch, Record::Snapshot, snapshot.version, saved.to_bytes());
        snapshots.push(snapshot.clone());
        catalog.version = catalog.version.max(later_version);
        Ok(())
    });
    added.map(drop)
}

/// Removes a snapshot; returns false if there is none with this name. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn drop_snapshot(database: &Database, name: &str) -> Result<bool, LoadError> {
    let (_, is_dropped) = change_catalog(database, |catalog, transaction| {
        transaction.batch.for_deleting();
        Ok(catalog.lifecycle.snapshots.extract_if(.., |snapshot| snapshot.name == name).count() > 0)
    })?;
    delete_unnamed(database).map(|()| is_dropped)
}

/// Returns the catalog of a snapshot. Blocks.
///
/// # Errors
///
/// If the storage fails, or the snapshot was dropped meanwhile.
pub fn read_snapshot(database: &Database, snapshot: &SnapshotEntry) -> Result<Catalog, LoadError> {
    let found = records::scan(database, Record::Snapshot, snapshot.version..=snapshot.version).next();
    let dropped = || LoadError::refused(format!("snapshot `{}` was dropped", snapshot.name));
    Ok(Catalog::from_bytes(&found.ok_or_else(dropped)??.1)?)
}

/// Deletes the catalogs of dropped snapshots.
pub(super) fn delete_unnamed(database: &Database) -> Result<(), LoadError> {
    let catalog = read_catalog(database)?;
    let (mut first, mut batch) = (0, WriteBatch::new());
    // A snapshot that is being created has the current version, or a later one.
    for kept in catalog.lifecycle.snapshots.iter().map(|snapshot| snapshot.version).chain([catalog.version]) {
        if first < kept {
            batch.delete_range(records::keys(Record::Snapshot, first..=kept - 1));
        }
        first = kept + 1;
    }
    Ok(database.write_blocking(batch)?)
}
