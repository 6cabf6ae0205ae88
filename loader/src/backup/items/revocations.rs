//! The revocations of tokens in a restore or a takeover: those of the database, of the restored backup and of the newest one all hold.

use bytes::Bytes;
use genomdb_layout::{access::Revocation, catalog::TokenEntry, key::tokens_prefix, pack::ClientItem};
use genomdb_storage::{StorageError, WriteBatch};

use super::read;
use crate::{Database, LoadError, Target, backup::names, pages::values_with_prefix};

/// Stores the revocations among some files and those of the target's newest backup, and deletes the tokens they name.
pub(crate) fn restore(database: &Database, target: &Target, files: &[u128]) -> Result<(), LoadError> {
    // The restore has already warned of a later backup that cannot be read.
    let newest = names::list(target)?.into_iter().rev().find_map(|listed| {
        read_files(target, &names::read(target, &listed.name).ok()?.manifest.item_files).ok()
    });
    store(database, read_files(target, files)?.into_iter().chain(newest.unwrap_or_default()))
}

/// Stores the revocations among the files of one backup, and deletes the tokens they name.
pub(crate) fn learn(database: &Database, target: &Target, files: &[u128]) -> Result<(), LoadError> {
    store(database, read_files(target, files)?)
}

fn store(database: &Database, batches: impl IntoIterator<Item = WriteBatch>) -> Result<(), LoadError> {
    for batch in batches {
        database.write_blocking(batch)?;
    }
    // A new installation imports its first token before the restore.
    let mut revoked = WriteBatch::new();
    for found in values_with_prefix(database, tokens_prefix()) {
        let (key, token) = found?;
        if has(database, &token)? {
            revoked.delete(key);
        }
    }
    if !revoked.is_empty() {
        database.write_blocking(revoked)?;
    }
    Ok(())
}

/// Tells whether the store has the revocation of a stored token.
pub(super) fn has(database: &Database, token: &Bytes) -> Result<bool, StorageError> {
    let Ok(token) = TokenEntry::from_bytes(token) else { return Ok(false) };
    Ok(database.block_on(database.get(Revocation::key(&token.hash)))?.is_some())
}

/// Returns the writes of each file of revocations; these are the first files of a backup.
fn read_files(target: &Target, files: &[u128]) -> Result<Vec<WriteBatch>, StorageError> {
    let (prefix, mut batches) = (Revocation::prefix(), Vec::new());
    for file in files {
        let mut batch = WriteBatch::new();
        for item in read(target, *file)? {
            match item {
                ClientItem::Value(key, value, _) if key.starts_with(&prefix) => batch.put(key, value),
                _ => return Ok(batches),
            };
        }
        batches.push(batch);
    }
    Ok(batches)
}
