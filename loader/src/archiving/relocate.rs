//! Moves archived sources to another target, or finds them there.

use std::collections::{BTreeSet, HashSet};

use genomdb_layout::{
    key::{
        SourceId, TableId, all_archives_prefix, archive_key, archive_of_key, leftover_key, leftovers_prefix,
    },
    pack::ArchiveEntry,
};
use genomdb_storage::WriteBatch;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::{
    CancelToken, Database, LoadError,
    archives::{
        directory_of, directory_to_write,
        entries::{self, StoredEntry},
        marker, owner,
    },
    catalog::{change_catalog, database_id, read_catalog},
    random::random,
};

/// Relocates the archived sources of a table, or one of them; returns those that were in another target.
///
/// Those of the whole table include the sources that only history and snapshots have, and its rule follows them.
pub(super) fn relocate(
    database: &Database,
    (table, source): (TableId, Option<SourceId>),
    target: &str,
    cancel: &CancelToken,
) -> Result<HashSet<SourceId>, LoadError> {
    let (catalog, mut moved, mut left) = (read_catalog(database)?, HashSet::new(), BTreeSet::new());
    let mut of_dropped_tables = Vec::new();
    for found in
        entries::scan(database, source.map_or_else(all_archives_prefix, |source| archive_key(table, source)))?
    {
        let (of_table, id) = archive_of_key(&found.key)?;
        if found.entry.target == target || !found.entry.state.needs_packs() {
            continue;
        }
        if of_table == table {
            cancel.check()?;
            if !adopt(database, &found, target)? {
                copy(database, &found, target, cancel)?;
            }
            moved.insert(id);
            left.insert(found.entry.target);
        } else if catalog.tables.iter().all(|table| table.id != of_table) {
            of_dropped_tables.push(found);
        }
    }
    // No statement can name these, so they follow a directory that has moved.
    for found in of_dropped_tables.into_iter().chain(entries::scan(database, leftovers_prefix())?) {
        if left.contains(&found.entry.target)
            || found.entry.target != target && !found.entry.packs.0.is_empty()
        {
            adopt(database, &found, target)?;
        }
    }
    if source.is_none()
        && catalog
            .lifecycle
            .archive_rules
            .iter()
            .any(|rule| rule.table == table && left.contains(&rule.target))
    {
        change_catalog(database, |catalog, _| {
            let rules = catalog.lifecycle.archive_rules.iter_mut();
            let rules = rules.filter(|rule| rule.table == table && left.contains(&rule.target));
            rules.for_each(|rule| target.clone_into(&mut rule.target));
            Ok(())
        })?;
    }
    Ok(moved)
}

/// Changes an entry to a target that has its packs already; returns false if it lacks one. The old location is left
/// alone: it may be the same directory under another name, or be mirrored to the new one.
fn adopt(database: &Database, found: &StoredEntry, target: &str) -> Result<bool, LoadError> {
    let entry = ArchiveEntry { target: target.to_owned(), token: random(), ..found.entry.clone() };
    let directory = directory_of(database, &entry)?;
    if !directory.list()?.lists(&entry.packs)
        || entry.packs.0.iter().any(|pack| directory.check(pack).is_err())
    {
        return Ok(false);
    }
    owner::follow(database, &found.entry.target, target)?;
    owner::register(database, database_id(database), target)?;
    let mut batch = WriteBatch::new();
    match archive_of_key(&found.key) {
        Ok(_) => batch.put(found.key.clone(), entry.to_bytes()),
        Err(_) => batch.delete(found.key.clone()).put(leftover_key(&entry), entry.to_bytes()),
    };
    replace(database, found, batch).map(|()| true)
}

/// Copies the packs of an entry, and makes the old ones leftovers.
fn copy(
    database: &Database,
    found: &StoredEntry,
    target: &str,
    cancel: &CancelToken,
) -> Result<(), LoadError> {
    // The same statement continues in the same directory.
    let directory = xxh3_64_with_seed(target.as_bytes(), found.entry.directory);
    let entry = ArchiveEntry { target: target.to_owned(), directory, token: random(), ..found.entry.clone() };
    let (old, new) = (
        directory_of(database, &found.entry)?,
        directory_to_write(database, database_id(database), &entry)?.list()?,
    );
    for pack in entry.packs.0.iter().filter(|pack| !new.has(pack, true)) {
        cancel.check()?;
        let file =
            old.target.get(&old.name_of(pack)).map_err(|error| marker::explained(&old.target, error))?;
        pack.values(&file, TableId(0), SourceId(0))
            .map_err(|error| old.target.damaged(&old.name_of(pack), &error))?;
        new.store(pack, file, true)?;
    }
    let mut batch = WriteBatch::new();
    batch.put(found.key.clone(), entry.to_bytes()).put(leftover_key(&found.entry), found.stored.clone());
    replace(database, found, batch)
}

fn replace(database: &Database, found: &StoredEntry, batch: WriteBatch) -> Result<(), LoadError> {
    match entries::write_if_unchanged(database, (found.key.clone(), Some(found.stored.clone())), batch)? {
        true => Ok(()),
        false => Err(LoadError::refused(
            "another process has moved or erased an archived source; run the statement again",
        )),
    }
}
