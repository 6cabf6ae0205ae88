//! The one key of a target's backups, named by an empty file `keys/<id>`.
//!
//! Backups share files. With several keys in a target, a new backup would depend on a retired key, or on plain files.

use std::sync::Arc;

use genomdb_storage::{KeyId, Keyring, StorageError};

use super::{contents, items, names};
use crate::{
    LoadError, Target,
    packs::{hexadecimal, split},
};

/// Checks that the key of the target's backups is given, if they have one.
pub(super) fn check(target: &Target) -> Result<(), StorageError> {
    listed(target)?.into_iter().try_for_each(|key| target.require("backups", key).map(drop))
}

/// Checks that new files would have the key of the earlier ones; a new target gets the current key.
pub(super) fn claim(target: &Arc<Target>) -> Result<(), LoadError> {
    let Some(current) = target.keys().map(Keyring::current) else { return Ok(check(target)?) };
    let refused = |what| LoadError::refused(format!("{} has {what}; use a new target", target.address()));
    match listed(target)?.as_slice() {
        [] => {}
        [key] if *key == current => return Ok(()),
        _ => return Err(refused("backups under another encryption key")),
    }
    if names::has_backups(target)?
        || !contents::pack_files(target)?.is_empty()
        || target.list(items::ITEMS)?.iter().any(|file| items::is_own(target, file))
    {
        return Err(refused("unencrypted backups"));
    }
    Ok(target.put_raw(&format!("keys/{current}"), "")?)
}

fn listed(target: &Target) -> Result<Vec<KeyId>, StorageError> {
    let id = |name: &str| match split(name) {
        ("keys", id) => hexadecimal(id, 16).map(|id| KeyId(id as u64)),
        _ => None,
    };
    Ok(target.list("keys")?.iter().filter(|file| file.bytes == 0).filter_map(|file| id(&file.name)).collect())
}
