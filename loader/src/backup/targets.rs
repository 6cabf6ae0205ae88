//! The archives and backups of a database, with the encryption keys that their files need.

use std::collections::{BTreeMap, BTreeSet};

use genomdb_layout::erasure::BackupTarget;
use genomdb_storage::{KeyId, Keyring, StorageError, WriteBatch};

use crate::{
    Database, LoadError, Target,
    archives::{all_archives, directory_of},
    clock::now_ms,
    pages::values_with_prefix,
    redacted,
};

/// The packs of a database in one archive.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct ArchiveUse {
    /// The keys that they need.
    pub keys: BTreeSet<u64>,
    /// The reason why some could not be read.
    pub error: Option<String>,
    /// Whether the bucket keeps deleted files as older versions.
    pub keeps_versions: bool,
}

/// Returns the archives by their addresses, without credentials; with `reads_keys`, from the head of each pack. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn archive_uses(
    database: &Database,
    reads_keys: bool,
) -> Result<BTreeMap<String, ArchiveUse>, LoadError> {
    let mut all = BTreeMap::<_, ArchiveUse>::new();
    for entry in all_archives(database)?.into_values() {
        let own = all.entry(redacted(&entry.target)).or_default();
        if own.error.is_some() {
            continue;
        }
        let mut read = || {
            let directory = directory_of(database, &entry)?;
            own.keeps_versions = directory.target.keeps_versions();
            for pack in entry.packs.0.iter().filter(|_| reads_keys) {
                own.keys.extend(directory.key_of(pack)?.map(|KeyId(id)| id));
            }
            Ok::<_, StorageError>(())
        };
        own.error = read().err().map(|error| error.to_string());
    }
    Ok(all)
}

/// Returns the targets that have backups of the database, as far as it has recorded them. Blocks.
///
/// # Errors
///
/// If the storage fails, or a record is damaged.
pub fn backup_targets(database: &Database) -> Result<Vec<BackupTarget>, LoadError> {
    targets(database, BackupTarget::prefix())
}

/// As [`backup_targets`], for the targets of its publications.
///
/// # Errors
///
/// As [`backup_targets`].
pub fn publication_targets(database: &Database) -> Result<Vec<BackupTarget>, LoadError> {
    targets(database, BackupTarget::prefix_of_publications())
}

fn targets(database: &Database, prefix: Vec<u8>) -> Result<Vec<BackupTarget>, LoadError> {
    values_with_prefix(database, prefix).map(|found| Ok(BackupTarget::from_bytes(&found?.1)?)).collect()
}

/// Returns the absolute path of a target, or its URL without credentials.
pub(crate) fn address_of(target: &Target) -> String {
    let address = target.address();
    let path = std::path::absolute(address).ok().filter(|_| !crate::is_url(address));
    path.map_or_else(|| redacted(address), |path| path.to_string_lossy().into_owned())
}

/// Records that a target has data of the database; its `key` tells backups from publications.
pub(crate) fn note_target(
    database: &Database,
    target: &Target,
    key: fn(&BackupTarget) -> Vec<u8>,
) -> Result<(), StorageError> {
    let record = BackupTarget::new(
        address_of(target),
        now_ms(),
        target.keys().map(Keyring::current).map(|KeyId(id)| id),
    );
    let mut batch = WriteBatch::new();
    batch.put(key(&record), record.to_bytes()).for_deleting();
    database.write_blocking(batch)
}
