//! The file that marks a target of archives, and the checks that come before packs are written there.

use std::{
    io,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use genomdb_layout::key::all_archives_prefix;
use genomdb_storage::{KeyError, KeyId, StorageError};

use super::{directory_of, entries, owner};
use crate::{
    Target, TieredStorage, location,
    packs::{
        is_absent,
        markers::{MARKER, exposure, has_publication},
    },
};

const TEXT: &str = "This directory holds the only copy of archived rows.\n";
/// The last line of the marker once a process with keys has archived there.
const ENCRYPTED: &str = "They are encrypted.\n";
/// The time for which the nodes are not asked about a target again.
const CHECK_EVERY: Duration = Duration::from_secs(60);

/// Checks that this node could read packs that are written to a target under a key. The node of a cluster of one gives
/// its `directory`, whose copies must then not delete them. Blocks.
///
/// # Errors
///
/// If it lacks the key, or does not reach the target.
pub fn expect_archive(
    storage: &TieredStorage,
    (address, key): (&str, Option<KeyId>),
    directory: Option<&Path>,
) -> Result<(), StorageError> {
    let target = open(storage, address)?;
    key.map(|key| target.require("archive", key)).transpose()?;
    read(&target)?.ok_or_else(|| not_mounted(&target))?;
    if let Some(directory) = directory {
        location::set(storage, directory);
        owner::current(storage)?;
    }
    Ok(())
}

pub(crate) fn open(storage: &TieredStorage, address: &str) -> Result<Arc<Target>, StorageError> {
    storage.tiers.target(storage, address)
}

pub(crate) fn read(target: &Target) -> Result<Option<Bytes>, StorageError> {
    match target.get_raw(MARKER, None) {
        Err(error) if is_absent(&error) => Ok(None),
        found => found.map(Some),
    }
}

/// Tells whether a target has the marker of an archive.
pub(crate) fn is_archive(target: &Target) -> Result<bool, StorageError> {
    read(target).map(|marker| marker.is_some())
}

/// Returns the marker of a target that must be there: in an absent one, writes and deletes would seem to succeed.
pub(crate) fn expect_marker(storage: &TieredStorage, address: &str) -> Result<Bytes, StorageError> {
    let target = open(storage, address)?;
    let marker = read(&target)?.ok_or_else(|| not_mounted(&target))?;
    // A process without a key must not add plain packs to an encrypted archive.
    if target.keys().is_none() && marker.ends_with(ENCRYPTED.as_bytes()) {
        return Err(StorageError::from_key_error(target.address(), KeyError::Missing));
    }
    Ok(marker)
}

/// Says whether an absent pack is lost, or its whole target is away.
pub(crate) fn explained(target: &Target, mut error: StorageError) -> StorageError {
    match (is_absent(&error).then(|| read(target)), &mut error) {
        (Some(Ok(None)), _) => return not_mounted(target),
        (Some(Ok(Some(_))), StorageError::Io { source, .. }) => {
            let reason =
                "the archive no longer has this file; `genomdb restore --table` gets its rows from a backup";
            *source = Arc::new(io::Error::new(io::ErrorKind::NotFound, reason));
        }
        _ => {}
    }
    error
}

fn not_mounted(target: &Target) -> StorageError {
    let reason =
        format!("{MARKER} is missing there; mount it, or name its new location with ARCHIVE TABLE … TO");
    let source = Arc::new(io::Error::other(reason));
    StorageError::Io { operation: "reach the archive", path: target.address().into(), source }
}

/// Makes a path or URL a target of archives. Blocks.
///
/// # Errors
///
/// If it cannot be written, the nodes could not read it, or it should have packs of the database and is empty.
pub fn create_archive(storage: &TieredStorage, target: &str) -> Result<(), StorageError> {
    let (address, target) = (target, open(storage, target)?);
    if read(&target)?.is_none() {
        let mut entries = entries::scan(storage, all_archives_prefix())?.into_iter().map(|found| found.entry);
        if let Some(entry) = entries.find(|entry| entry.target == address && entry.state.needs_packs())
            && !directory_of(storage, &entry)?.list()?.lists(&entry.packs)
        {
            return Err(not_mounted(&target));
        }
        if has_publication(&target)? {
            return Err(StorageError::Refused { reason: exposure(target.address(), "an archive").into() });
        }
        target.put_raw(MARKER, TEXT)?;
    }
    check_writable(storage, address)
}

/// Returns the marker of a target that this process and all nodes can read.
pub(crate) fn check_readable(storage: &TieredStorage, address: &str) -> Result<Bytes, StorageError> {
    let (marker, site) = (expect_marker(storage, address)?, &storage.site);
    let is_accepted = site.accepted.lock().get(address).is_some_and(|since| since.elapsed() < CHECK_EVERY);
    if !is_accepted {
        let check = *site.check_nodes.lock();
        check(storage, address)?;
        site.accepted.lock().insert(address.to_owned(), Instant::now());
    }
    Ok(marker)
}

/// Checks that packs which this process writes to a target can be read back, and are encrypted if the database is.
pub(crate) fn check_writable(storage: &TieredStorage, address: &str) -> Result<(), StorageError> {
    let (marker, target) = (check_readable(storage, address)?, open(storage, address)?);
    if target.keys().is_some() && !marker.ends_with(ENCRYPTED.as_bytes()) {
        target.put_raw(MARKER, [&marker, ENCRYPTED.as_bytes()].concat())?;
    }
    Ok(())
}
