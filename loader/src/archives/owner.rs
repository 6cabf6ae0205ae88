//! The directories that use an archive, and the deletion of packs that no other one needs.
//!
//! A copy of a data directory has the archive entries of the original. It finds out that it is a copy when it is
//! opened, since the original still exists. Besides, each directory that has packs in a target registers there by an
//! empty file `archive/writers/<database>-<writer>`.
//!
//! OWN-2: packs are deleted only if the target is not inherited from an original, and no other directory of the
//! database has registered there. Otherwise their entries are kept as leftovers, until a takeover.

use bytes::Bytes;
use genomdb_layout::{
    key::{leftover_key, versioned_key, writer_key},
    pack::{ArchiveEntry, Writer},
};
use genomdb_storage::{StorageError, WriteBatch};

use super::{directory_of, entries, marker};
use crate::{
    TieredStorage, location,
    packs::{hexadecimal, split},
    random::random,
    redacted,
};

const WRITERS: &str = "archive/writers";

pub(crate) fn stored(storage: &TieredStorage) -> Result<Option<Bytes>, StorageError> {
    Ok(storage.batch_get_blocking(&[writer_key().into()])?.pop().flatten())
}

/// Returns the writer, if the database has ever used an archive.
pub(crate) fn writer(storage: &TieredStorage) -> Result<Option<Writer>, StorageError> {
    stored(storage)?.as_deref().map(Writer::from_bytes).transpose().map_err(entries::unreadable)
}

pub(crate) fn current(storage: &TieredStorage) -> Result<Writer, StorageError> {
    update(storage, |_| {})
}

/// Changes the writer, which is first brought up to date with the location of the directory.
pub(crate) fn update(storage: &TieredStorage, change: impl Fn(&mut Writer)) -> Result<Writer, StorageError> {
    loop {
        let (key, stored) = (Bytes::from(writer_key()), stored(storage)?);
        let old = stored.as_deref().map(Writer::from_bytes).transpose().map_err(entries::unreadable)?;
        let mut new = old.clone().unwrap_or_default();
        if let Some(here) = location::current(storage)
            && let Some(before) = new.location.replace(here.clone())
            && !before.is_same_directory(&here)
        {
            if location::exists(storage, &before) != Some(false) {
                (new.ids, new.inherited) = (Vec::new(), entries::targets(storage)?.into_iter().collect());
            }
            new.ids.push(random());
        }
        if new.ids.is_empty() {
            new.ids.push(random());
        }
        change(&mut new);
        if old.as_ref() == Some(&new) {
            return Ok(new);
        }
        let mut batch = WriteBatch::new();
        batch.put(key.clone(), new.to_bytes());
        if entries::write_if_unchanged(storage, (key, stored), batch)? {
            return Ok(new);
        }
    }
}

/// Makes a restored database the successor of the one that was backed up, if that is gone. The archives that it
/// `keeps` stay those of the original in any case.
pub(crate) fn inherit(
    storage: &TieredStorage,
    original: Option<&Writer>,
    keeps: &[String],
) -> Result<(), StorageError> {
    let gone = original.filter(|original| {
        original.location.as_ref().and_then(|at| location::exists(storage, at)) == Some(false)
    });
    let inherited = update(storage, |writer| {
        if let Some(gone) = gone {
            writer.ids = [gone.ids.clone(), vec![random()]].concat();
            writer.inherited.extend_from_slice(&gone.inherited);
        }
        writer.inherited.extend_from_slice(keeps);
        writer.inherited.sort();
        writer.inherited.dedup();
    });
    inherited.map(drop)
}

/// Notes that packs which were found at `new` are those of `old`.
pub(crate) fn follow(storage: &TieredStorage, old: &str, new: &str) -> Result<(), StorageError> {
    let has = |writer: &Writer, target: &str| writer.inherited.iter().any(|known| known == target);
    let followed = update(storage, |writer| {
        if has(writer, old) && !has(writer, new) {
            writer.inherited.push(new.to_owned());
        }
    });
    followed.map(drop)
}

/// The files of a database's writers in a target.
pub(crate) struct Registered {
    own: Vec<String>,
    pub(crate) others: Vec<String>,
}

pub(crate) fn registered(
    storage: &TieredStorage,
    database: u64,
    address: &str,
    writer: &Writer,
) -> Result<Registered, StorageError> {
    let mut found = Registered { own: Vec::new(), others: Vec::new() };
    for file in marker::open(storage, address)?.list(WRITERS)? {
        let numbers = split(&file.name).1.split_once('-');
        match numbers.and_then(|(database, id)| hexadecimal(database, 16).zip(hexadecimal(id, 16))) {
            Some((_, id)) if writer.ids.contains(&(id as u64)) => found.own.push(file.name),
            Some((owner, _)) if owner == database.into() => found.others.push(file.name),
            _ => {}
        }
    }
    Ok(found)
}

/// Registers the directory in a target that is known to be there; returns whether another one uses it.
pub(crate) fn register(storage: &TieredStorage, database: u64, address: &str) -> Result<bool, StorageError> {
    let mut writer = current(storage)?;
    let Registered { mut own, others } = registered(storage, database, address, &writer)?;
    if own.is_empty() && !others.is_empty() {
        // Another directory may regard itself as the successor of the current id.
        writer = update(storage, |writer| writer.ids.push(random()))?;
    }
    let id = writer.ids.last().unwrap_or(&0);
    let (target, name) = (marker::open(storage, address)?, format!("{WRITERS}/{database:016x}-{id:016x}"));
    if own.extract_if(.., |known| *known == name).count() == 0 {
        target.put_raw(&name, "")?;
    }
    // Credentials that only add files leave the former ids.
    let _denied = target.delete(&own);
    Ok(!others.is_empty() || writer.inherited.iter().any(|known| known == address))
}

/// Deletes the packs of entries of one target, or leaves them if another directory may need them (OWN-2). Adds the
/// writes that note which it was.
pub(crate) fn release(
    storage: &TieredStorage,
    database: u64,
    address: &str,
    entries: &[&ArchiveEntry],
    batch: &mut WriteBatch,
) -> Result<(), StorageError> {
    batch.for_deleting();
    let is_inherited = current(storage)?.inherited.iter().any(|known| known == address);
    if is_inherited
        || marker::expect_marker(storage, address).and_then(|_| register(storage, database, address))?
    {
        entries.iter().for_each(|entry| _ = batch.put(leftover_key(entry), entry.to_bytes()));
        return Ok(());
    }
    for entry in entries {
        directory_of(storage, entry)?.clear()?;
        batch.delete(leftover_key(entry));
    }
    if marker::open(storage, address)?.keeps_versions() {
        batch.put(versioned_key(address), address.to_owned());
    }
    Ok(())
}

/// Ends the registration in a target in which the database has no more packs.
pub(crate) fn leave_if_unused(storage: &TieredStorage, database: u64, address: &str) {
    let leave = || match entries::uses(storage, address)? {
        true => Ok(()),
        false => marker::open(storage, address)?
            .delete(&registered(storage, database, address, &current(storage)?)?.own),
    };
    if let Err(error) = leave() {
        tracing::debug!(%error, "the registration in an archive stays");
    }
}

/// Returns the warning of a target that another directory uses as well.
pub(crate) fn shared_warning(address: &str) -> String {
    let address = redacted(address);
    format!(
        "another copy of this database uses the archive {address}, so nothing is deleted there; `genomdb take-over \
         {address}` deletes its packs too, so run that only if this directory replaces the other"
    )
}
