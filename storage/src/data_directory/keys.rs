//! `KEYS`: the ids of all keys that the files of an encrypted directory may need.
//!
//! CRYPT-1: a key is listed before it is used, and the list is checked before the log or the state is read. So bytes
//! that do not decrypt are damaged, and a wrong key is never taken for damage.

use std::{io, path::Path};

use genomdb_encryption::{KeyError, KeyId};

use super::{ENCRYPTION, check_format, read_if_present, write_text};
use crate::{disk::Disk, error::StorageError};

pub(super) const NAME: &str = "KEYS";

/// Checks that the disk has all keys of a directory, and none if it is not encrypted; returns their ids.
pub(crate) fn check(directory: &Path, disk: &dyn Disk) -> Result<Vec<KeyId>, StorageError> {
    let checked = match (check_format(directory, disk)?.has(ENCRYPTION), disk.keys()) {
        (false, None) => Ok(Vec::new()),
        (false, Some(_)) => Err(KeyError::NotEncrypted),
        (true, None) => Err(KeyError::Missing),
        (true, Some(keys)) => {
            read(directory, disk)?.into_iter().map(|id| keys.require(id).map(|()| id)).collect()
        }
    };
    checked.map_err(|error| StorageError::from_key_error(directory, error))
}

/// Returns the ids of the encryption keys that the files of a data directory may need.
///
/// # Errors
///
/// If the directory cannot be read with this configuration.
pub fn keys_of_directory(directory: &Path, config: &crate::Config) -> Result<Vec<KeyId>, StorageError> {
    check(directory, &*config.disk)
}

/// As [`check`], for a process that may write: adds its current key to the list.
pub(super) fn admit(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    let mut ids = check(directory, disk)?;
    let Some(keys) = disk.keys().filter(|keys| !ids.contains(&keys.current())) else { return Ok(()) };
    ids.push(keys.current());
    write(directory, &ids, disk)
}

/// Lists only the current key, if there is one: no file has data under another.
pub(crate) fn list_only_current(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    disk.keys().map_or(Ok(()), |keys| write(directory, &[keys.current()], disk))
}

/// Decides whether a directory without `FORMAT` is encrypted: a new one is if the disk has keys.
pub(super) fn initialize(directory: &Path, disk: &dyn Disk) -> Result<bool, StorageError> {
    let has = |name| read_if_present(&directory.join(name), disk).map(|text| text.is_some());
    if !has(NAME)? && !has("NODE")? {
        list_only_current(directory, disk)?;
    }
    has(NAME)
}

fn read(directory: &Path, disk: &dyn Disk) -> Result<Vec<KeyId>, StorageError> {
    let path = directory.join(NAME);
    let text = read_if_present(&path, disk)?.unwrap_or_default();
    let ids: Option<Vec<_>> = text.lines().map(|id| id.parse().ok()).collect();
    ids.filter(|ids| !ids.is_empty()).ok_or_else(|| {
        let given = disk.keys().map(|keys| keys.current().to_string()).unwrap_or_default();
        let reason =
            format!("expected a line with the id of each encryption key; the given key has the id {given}");
        StorageError::io("read", path, io::Error::other(reason))
    })
}

fn write(directory: &Path, ids: &[KeyId], disk: &dyn Disk) -> Result<(), StorageError> {
    let lines: Vec<_> = ids.iter().map(|id| format!("{id}\n")).collect();
    write_text(directory, NAME, &lines.concat(), disk)
}
