//! Encrypting an existing data directory, by copying its log and its state.

use std::{path::Path, sync::Arc};

use genomdb_encryption::KeyError;

use super::Opened;
use crate::{
    config::Config,
    data_directory::{
        DataDirectory,
        conversion::{self, LOG_COPY, STATE_COPY},
    },
    disk::{Disk, with_keys},
    error::StorageError,
    node::NodeIdentity,
    state::{NEXT, Phase, Rewrite},
};

/// Encrypts a data directory that no process has open, also that of a cluster's node, with the keys of
/// [`Config::with_encryption`]. Deletes its quarantined and cached files. Returns false if it was encrypted before.
/// Blocks.
///
/// # Errors
///
/// If the directory is absent, in use or damaged, or its disk has no room for a copy. After an error or a crash it has
/// all of its data, encrypted or not, and the call can be repeated.
pub fn encrypt(directory: &Path, config: &Config) -> Result<bool, StorageError> {
    config.validate()?;
    if config.disk.keys().is_none() {
        return Err(StorageError::Refused { reason: "no encryption key is given".into() });
    }
    let identity = NodeIdentity::read(directory, config.disk.as_ref())?;
    let identity = identity.ok_or_else(|| StorageError::NoFolder { path: directory.to_owned() })?;
    let open = |config: Config| {
        Opened::open(DataDirectory::open(directory, config.disk.as_ref())?, config, identity, false)
    };
    match open(config.clone()) {
        Err(error) if matches!(error.key_error(), Some(KeyError::NotEncrypted)) => {}
        opened => return opened.map(|opened| opened.close()).map(|()| false),
    }
    let plain = open(Config { disk: with_keys(Arc::clone(&config.disk), None), ..config.clone() })?;
    let converted = convert(&plain, &config.disk);
    plain.close();
    converted.and(conversion::settle(directory, config.disk.as_ref()))?;
    // Opening deletes the plain state file.
    Opened::open(plain.directory, config.clone(), identity, false)?.close();
    Ok(true)
}

fn convert(
    Opened { store, log, directory, config, .. }: &Opened,
    disk: &Arc<dyn Disk>,
) -> Result<(), StorageError> {
    if store.groups()?.iter().any(|group| group.phase == Phase::Installing) {
        let reason = "the node was installing a snapshot; start it without a key until it has caught up";
        return Err(StorageError::Refused { reason: reason.into() });
    }
    let [log_copy, state_copy] = [LOG_COPY, STATE_COPY].map(|name| directory.path().join(name));
    for path in [&log_copy, &state_copy] {
        disk.create_dir(path).map_err(|error| StorageError::io("create", path, error))?;
    }
    log.copy_to(log_copy, Arc::clone(disk))?;
    let mut rewrite = Rewrite::begin(&state_copy, Arc::clone(disk), config.blob_file_bytes())?;
    rewrite.catch_up(&store.view()?, &|| Ok(()))?;
    rewrite.publish(&state_copy.join(NEXT))?;
    conversion::commit(directory.path(), disk.as_ref())?;
    store.pages().retire();
    Ok(())
}
