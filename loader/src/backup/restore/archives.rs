//! The archived sources of a backup, whose rows a restore may leave in their archives.

use std::collections::{BTreeMap, BTreeSet};

use genomdb_layout::{
    key::SourceId,
    pack::{ArchiveEntry, ArchiveState, Backup},
};
use genomdb_storage::StorageError;

use crate::{
    Database, LoadError,
    archives::{directory_of, marker::check_readable, owner},
    redacted,
};

/// The entries of the sources that stay archived, by their numbers in the backup.
pub(super) type ArchivedSources = BTreeMap<SourceId, ArchiveEntry>;

/// Returns the sources that stay archived: with `keeps`, those whose packs are still there.
pub(super) fn keep(
    database: &Database,
    backup: &Backup,
    keeps: bool,
    warnings: &mut Vec<String>,
) -> Result<ArchivedSources, LoadError> {
    let (mut archived, mut reached, mut unused) = (ArchivedSources::new(), BTreeSet::new(), BTreeSet::new());
    for (source, entry) in &backup.archives {
        if keeps && reached.insert(&entry.target) {
            check_readable(database, &entry.target)?;
        }
        if keeps && has_packs(database, entry)? {
            archived.insert(*source, ArchiveEntry { state: ArchiveState::Archived, ..entry.clone() });
        } else {
            unused.insert(redacted(&entry.target));
        }
    }
    warnings.extend(unused.into_iter().map(|target| match keeps {
        true => format!("sources that are no longer in the archive {target} were restored into the database"),
        false => format!(
            "the sources of the archive {target} were restored into the database, which will not read or erase \
             their packs there; --keep-archives leaves them archived"
        ),
    }));
    Ok(archived)
}

fn has_packs(database: &Database, entry: &ArchiveEntry) -> Result<bool, StorageError> {
    let directory = directory_of(database, entry)?;
    if !directory.list()?.lists(&entry.packs) {
        return Ok(false);
    }
    entry.packs.0.iter().take(1).try_for_each(|pack| directory.target.check_key(&directory.name_of(pack)))?;
    Ok(true)
}

/// Gives the restored database its lineage in the archives of the original.
pub(super) fn inherit(
    database: &Database,
    backup: &Backup,
    archived: &ArchivedSources,
) -> Result<(), StorageError> {
    if backup.writer.is_none() && archived.is_empty() {
        return Ok(());
    }
    let targets: Vec<_> = archived.values().map(|entry| entry.target.clone()).collect();
    owner::inherit(database, backup.writer.as_ref(), &targets)
}
