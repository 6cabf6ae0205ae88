//! Whether a database continues the backups of a target.
//!
//! A database knows the backups that it wrote, and the one that was newest when it was restored; a directory takes this
//! knowledge along when it is moved or copied. So two directories write to the target if the newest backup is
//! unknown, or if another directory has written it and still exists.

use std::sync::Arc;

use genomdb_layout::{
    key::{known_backup_key, restore_key},
    pack::{Backup, BackupLineage, ClientItem},
};
use genomdb_storage::{StorageError, WriteBatch};
use xxhash_rust::xxh3::xxh3_128;

use super::{
    items,
    names::{self, Listed},
};
use crate::{Database, LoadError, Target, catalog::latest_catalog, location};

const ERASURES_PER_FILE: usize = 4096;

/// Returns the lineage of a new backup. Refuses a target of another database, or one whose owner cannot be read.
pub(super) fn lineage(
    database: &Database,
    target: &Target,
    earlier: &[Listed],
    takes_over: bool,
) -> Result<BackupLineage, LoadError> {
    let Some(Listed { name, .. }) = earlier.last() else { return Ok(BackupLineage::Sole) };
    let known = database.batch_get_blocking(&[known_backup_key(name).into()])?.pop().flatten();
    let newest = names::read(target, name);
    let written_in = newest.as_ref().ok().and_then(|newest| newest.location.as_ref());
    let is_here = written_in.is_some_and(|then| match location::current(database) {
        Some(now) => then.is_same_directory(&now),
        None => database.runs_in(then.path.as_ref()) && location::is_at_its_path(then),
    });
    let has_rival =
        !is_here && written_in.is_some_and(|other| location::exists(database, other) == Some(true));
    let is_shared = match known {
        Some(was_shared) => was_shared[..] != [0] || has_rival,
        None => {
            let newest = newest.map_err(|error| unreadable(target, &error))?;
            check_database(database, target, &newest)?;
            // Earlier releases noted nothing, and a read-only directory cannot.
            newest.standing == BackupLineage::Shared || newest.name.is_some() && !is_here
        }
    };
    Ok(match (takes_over, is_shared) {
        (true, _) => BackupLineage::TakenOver,
        (false, true) => BackupLineage::Shared,
        (false, false) => BackupLineage::Sole,
    })
}

fn check_database(database: &Database, target: &Target, newest: &Backup) -> Result<(), LoadError> {
    let own = latest_catalog(database).catalog.lifecycle.database;
    if [0, own].contains(&newest.manifest.catalog.lifecycle.database) {
        return Ok(());
    }
    Err(LoadError::refused(match database.block_on(database.get(restore_key()))? {
        Some(_) => {
            "a restore of this database is unfinished; the same `genomdb restore` completes it".to_owned()
        }
        None => format!("{} has the backups of another database; use another target", target.address()),
    }))
}

/// Notes that the database knows a backup.
pub(super) fn note(database: &Database, name: &str, is_shared: bool) -> Result<(), StorageError> {
    if database.is_read_only() {
        return Ok(());
    }
    let mut batch = WriteBatch::new();
    // A full disk is a reason for a backup.
    batch.put(known_backup_key(name), vec![u8::from(is_shared)]).for_deleting();
    database.write_blocking(batch)
}

/// Adds the erasures that the database lacks from the target's newest backup to the next one, so that restores still apply
/// them. Returns a warning if there are any, or they cannot be read.
pub(super) fn carry_erasures(
    database: &Database,
    target: &Arc<Target>,
    backup: &mut Backup,
) -> Option<String> {
    let address = target.address();
    let carried = super::restore::erasures_of_target(database, target).and_then(|(erasures, _)| {
        let items = Vec::from_iter(erasures.stored().map(|(key, value)| ClientItem::Value(key, value, None)));
        for items in items.chunks(ERASURES_PER_FILE) {
            let file = ClientItem::to_bytes(items);
            backup.manifest.item_files.push(xxh3_128(&file));
            target.put(&items::name(xxh3_128(&file)), file)?;
        }
        Ok(!items.is_empty())
    });
    match carried {
        Ok(has_any) => has_any.then(|| {
            format!(
                "the other copy has erased samples that this one may still have; restores apply these erasures, and \
                 `genomdb take-over {address}` applies them here"
            )
        }),
        Err(error) => Some(format!("the erasures of the other copy were not read, and restores may miss them: {error}")),
    }
}

/// Tells from the standings of a target's backups, newest first, whether two directories may need them.
pub(super) fn is_shared(lineages: &[BackupLineage]) -> bool {
    lineages.iter().find(|standing| **standing != BackupLineage::Sole) == Some(&BackupLineage::Shared)
}

pub(super) fn unreadable(target: &Target, error: &StorageError) -> LoadError {
    let advice = if matches!(error, StorageError::Corrupt { .. }) { "; move that file away" } else { "" };
    LoadError::refused(format!("cannot tell whose backups {} has: {error}{advice}", target.address()))
}

pub(super) fn warning(target: &Target) -> String {
    let address = target.address();
    format!(
        "two copies of this database have written backups to {address}, so prune deletes nothing there; give one \
         of them another target, and run `genomdb take-over {address}` on the other"
    )
}
