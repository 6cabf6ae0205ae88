//! Whether a database continues the backups of a target.
//!
//! A database knows the backups that it wrote, and the one that was newest when it was restored; a directory takes this
//! knowledge along when it is moved or copied. So if the newest backup is unknown, two directories write to the target.

use genomdb_layout::{key::known_backup_key, pack::Standing};
use genomdb_storage::{Storage, StorageError, WriteBatch};

use super::names::{self, Listed};
use crate::{LoadError, Target, latest_catalog, location};

/// Returns the standing of a new backup. Refuses a target of another database, or one whose owner cannot be read.
pub(super) fn standing(
    storage: &Storage,
    target: &Target,
    earlier: &[Listed],
    takes_over: bool,
) -> Result<Standing, LoadError> {
    let Some(Listed { name, .. }) = earlier.last() else { return Ok(Standing::Sole) };
    let is_shared = match storage.batch_get_blocking(&[known_backup_key(name).into()])?.pop().flatten() {
        Some(is_shared) => is_shared[..] != [0],
        None => {
            let newest = names::read(target, name).map_err(|error| unreadable(target, &error))?;
            if ![0, latest_catalog(storage).catalog.lifecycle.database]
                .contains(&newest.manifest.catalog.lifecycle.database)
            {
                let address = target.address();
                return Err(LoadError::refused(format!(
                    "{address} has the backups of another database; use another target"
                )));
            }
            // Earlier releases noted nothing, and a read-only directory cannot.
            let is_here = newest
                .location
                .zip(location::of(storage))
                .is_some_and(|(then, now)| then.is_same_directory(&now));
            newest.standing == Standing::Shared || newest.name.is_some() && !is_here
        }
    };
    Ok(match (takes_over, is_shared) {
        (true, _) => Standing::TakenOver,
        (false, true) => Standing::Shared,
        (false, false) => Standing::Sole,
    })
}

/// Notes that the database knows a backup.
pub(super) fn note(storage: &Storage, name: &str, is_shared: bool) -> Result<(), StorageError> {
    if storage.is_looking_on() {
        return Ok(());
    }
    let mut batch = WriteBatch::new();
    // A full disk is a reason for a backup.
    batch.put(known_backup_key(name), vec![u8::from(is_shared)]).for_deleting();
    storage.write_blocking(batch)
}

/// Tells from the standings of a target's backups, oldest first, whether two directories may need them.
pub(super) fn is_shared(standings: impl DoubleEndedIterator<Item = Standing>) -> bool {
    standings.rev().find(|standing| *standing != Standing::Sole) == Some(Standing::Shared)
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
