//! Finds out whether a directory is a copy, deletes leftover packs, and takes over an archive from another directory (OWN-2).

use std::{collections::BTreeMap, path::Path};

use genomdb_layout::key::{all_archives_prefix, leftovers_prefix, versioned_prefix};
use genomdb_storage::{KeyRange, ScanLimit, StorageError, WriteBatch};

use crate::{
    Database, LoadError, Warned,
    archives::{DELETES_MAX, entries, marker, owner},
    catalog::read_catalog,
    location,
    packs::versions_warning,
    pages::values_with_prefix,
};

/// Tells a store its data directory, so that a copy of it never deletes from the archives of the original. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn note_directory(database: &Database, directory: &Path) -> Result<(), LoadError> {
    location::set(database, directory);
    if database.is_read_only() {
        return Ok(());
    }
    let (keys, limit) =
        (KeyRange::prefix(all_archives_prefix()), ScanLimit { entries: 1, ..ScanLimit::default() });
    if owner::stored(database)?.is_some() {
        owner::current(database)?;
    } else if !database.scan_keys_blocking(&keys, limit)?.entries.is_empty() {
        // An earlier release noted no location. A directory that is younger than its last change was copied.
        let changed_ms = read_catalog(database)?.lifecycle.changed_ms;
        let is_copy = changed_ms > 0
            && location::current(database).is_some_and(|here| here.created_ns / 1_000_000 > changed_ms);
        owner::inherit(
            database,
            None,
            &Vec::from_iter(entries::targets(database)?.into_iter().filter(|_| is_copy)),
        )?;
    }
    Ok(())
}

/// Deletes the packs that the database no longer needs. Returns a line for each archive that failed, and a warning for
/// each that keeps them. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn clean_archives(database: &Database) -> Result<Warned<Vec<String>>, LoadError> {
    let by_target = || {
        let mut found = BTreeMap::<_, Vec<_>>::new();
        for leftover in entries::scan(database, leftovers_prefix())? {
            found.entry(leftover.entry.target.clone()).or_default().push(leftover.entry);
        }
        Ok::<_, StorageError>(found)
    };
    let id = read_catalog(database)?.lifecycle.database;
    let mut failures = BTreeMap::new();
    for (address, leftovers) in by_target()? {
        let released = leftovers.chunks(DELETES_MAX).try_for_each(|leftovers| {
            let mut batch = WriteBatch::new();
            owner::release(database, id, &address, &Vec::from_iter(leftovers), &mut batch)?;
            database.write_blocking(batch)
        });
        match released {
            Ok(()) => owner::leave_if_unused(database, id, &address),
            Err(error) => {
                drop(failures.insert(address, format!("packs of an archive were not deleted: {error}")))
            }
        }
    }
    let shared = by_target()?.into_keys().filter(|address| !failures.contains_key(address));
    let (mut warnings, mut batch) =
        (Vec::from_iter(shared.map(|address| owner::shared_warning(&address))), WriteBatch::new());
    for found in values_with_prefix(database, versioned_prefix()) {
        let (key, address) = found?;
        warnings.push(versions_warning(&String::from_utf8_lossy(&address)));
        batch.delete(key);
    }
    database.write_blocking(batch)?;
    Ok(Warned::new(failures.into_values().collect(), warnings))
}

/// Declares that no other directory of the database needs an archive; returns false if the target has none.
/// [`clean_archives`] then deletes what was left for them. Blocks.
///
/// # Errors
///
/// If the storage or the target fails.
pub fn take_over_archive(database: &Database, address: &str) -> Result<bool, LoadError> {
    let target = marker::open(database, address)?;
    if marker::read(&target)?.is_none() {
        return Ok(false);
    }
    let id = read_catalog(database)?.lifecycle.database;
    owner::register(database, id, address)?;
    target.delete(&owner::registered(database, id, address, &owner::current(database)?)?.others)?;
    owner::update(database, |writer| writer.inherited.retain(|known| known != address))?;
    Ok(true)
}
