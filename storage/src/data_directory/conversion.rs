//! The switch from the plain files of a directory to their encrypted copies.
//!
//! CRYPT-2: the change of `FORMAT` decides. Before it, an opening deletes the copies; after it, the plain files.

use std::{io, path::Path};

use super::{
    BLOB_FILES, ENCRYPTION, add_features, check_format, keys,
    own_files::{is_cache_file, is_recovered},
};
use crate::{disk::Disk, error::StorageError, quarantine::remove_quarantined, state::is_plain_blob_file};

/// The directory with the copy of the log, which is one segment. `wal/` may be a file system of its own.
pub(crate) const LOG_COPY: &str = "wal/encrypted";
/// The directory with the copy of the state, under the names of a finished VACUUM.
pub(crate) const STATE_COPY: &str = "state/encrypted";

/// Makes the directory an encrypted one; the copies are complete and durable.
pub(crate) fn commit(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    remove_quarantined(directory, disk)?;
    for (name, is_own) in [("cache", is_cache_file as fn(&str) -> bool), ("recovered", is_recovered)] {
        let path = directory.join(name);
        remove_directory(&path, is_own, disk).map_err(|error| StorageError::io("remove", path, error))?;
    }
    keys::list_only_current(directory, disk)?;
    add_features(directory, ENCRYPTION | BLOB_FILES, disk)
}

/// Finishes or undoes a conversion, if there is one. Can be repeated after a crash.
pub(crate) fn settle(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    let failed = |error| StorageError::io("finish the encryption of", directory, error);
    if check_format(directory, disk)?.has(ENCRYPTION) {
        replace_log(directory, disk).and_then(|()| replace_state(directory, disk)).map_err(failed)?;
    } else if disk.open(&directory.join(keys::NAME), false).is_ok() {
        disk.remove(&directory.join(keys::NAME)).map_err(failed)?;
    }
    [LOG_COPY, STATE_COPY]
        .iter()
        .try_for_each(|name| remove_directory(&directory.join(name), |_| true, disk))
        .map_err(failed)
}

/// Refuses a directory whose encrypted copies are not in place yet, for a process that cannot move them.
pub(super) fn expect_settled(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    if disk.keys().is_some() && disk.read_dir(&directory.join(STATE_COPY)).is_ok() {
        let reason = "its encryption is not finished; a process that may write to it has to open it";
        return Err(StorageError::io("open", directory, io::Error::other(reason)));
    }
    Ok(())
}

fn replace_log(directory: &Path, disk: &dyn Disk) -> io::Result<()> {
    let (copy, wal) = (directory.join(LOG_COPY), directory.join("wal"));
    let Some(segment) = list(&copy, disk)?.unwrap_or_default().pop() else { return Ok(()) };
    // After a kill, the new `FORMAT` may be visible and not durable.
    disk.sync_dir(directory)?;
    for name in disk.read_dir(&wal)?.iter().filter(|name| name.ends_with(".log") || name.ends_with(".spare"))
    {
        disk.remove(&wal.join(name))?;
    }
    disk.sync_dir(&wal)?;
    move_file(&segment, &copy, &wal, disk)
}

fn replace_state(directory: &Path, disk: &dyn Disk) -> io::Result<()> {
    let (copy, state) = (directory.join(STATE_COPY), directory.join("state"));
    let Some(names) = list(&copy, disk)?.filter(|names| !names.is_empty()) else { return Ok(()) };
    disk.sync_dir(directory)?;
    for name in disk.read_dir(&state)?.iter().filter(|name| is_plain_blob_file(name)) {
        disk.remove(&state.join(name))?;
    }
    disk.sync_dir(&state)?;
    names.iter().try_for_each(|name| move_file(name, &copy, &state, disk))
}

fn move_file(name: &str, from: &Path, to: &Path, disk: &dyn Disk) -> io::Result<()> {
    disk.rename(&from.join(name), &to.join(name))?;
    disk.sync_dir(to)?;
    disk.sync_dir(from)
}

fn remove_directory(path: &Path, is_own: fn(&str) -> bool, disk: &dyn Disk) -> io::Result<()> {
    let Some(names) = list(path, disk)? else { return Ok(()) };
    names.iter().filter(|name| is_own(name)).try_for_each(|name| disk.remove(&path.join(name)))?;
    // An empty directory does no harm, and may be a mount point.
    let _ignored = disk.remove_dir(path);
    Ok(())
}

fn list(path: &Path, disk: &dyn Disk) -> io::Result<Option<Vec<String>>> {
    match disk.read_dir(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        names => names.map(Some),
    }
}
