//! The directories that use an archive, and the deletion of packs that no other one needs.
//!
//! A copy of a data directory has the archive entries of the original. It finds out that it is a copy when it is
//! opened, since the original still exists. Besides, each directory that has packs in a target registers there by an
//! empty file `archive/writers/<database>-<writer>`.
//!
//! OWN-2: packs are deleted only if the target is not inherited from an original, and no other directory of the
//! database has registered there. Otherwise their entries are kept as leftovers, until a takeover.

use std::{collections::BTreeMap, path::Path};

use bytes::Bytes;
use genomdb_layout::{
    key::{all_archives_prefix, leftover_key, leftovers_prefix, versioned_key, versioned_prefix, writer_key},
    pack::{ArchiveEntry, Writer},
};
use genomdb_storage::{KeyRange, ScanLimit, Storage, StorageError, WriteBatch};

use super::{directory_of, entries, marker};
use crate::{
    LoadError, Warned,
    journal::lease::random,
    latest_catalog,
    lifecycle::{
        location,
        packs::{hexadecimal, split, versions_warning},
    },
    read::pages::values_with_prefix,
    read_catalog, redacted,
};

const WRITERS: &str = "archive/writers";

/// Tells a store its data directory, so that a copy of it never deletes from the archives of the original. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn note_directory(storage: &Storage, directory: &Path) -> Result<(), LoadError> {
    location::set(storage, directory);
    if storage.is_looking_on() {
        return Ok(());
    }
    let (keys, limit) =
        (KeyRange::prefix(all_archives_prefix()), ScanLimit { entries: 1, ..ScanLimit::default() });
    if stored(storage)?.is_some() {
        current(storage)?;
    } else if !storage.scan_keys_blocking(&keys, limit)?.entries.is_empty() {
        // An earlier release noted no location. A directory that is younger than its last change was copied.
        let changed_ms = read_catalog(storage)?.lifecycle.changed_ms;
        let is_copy = changed_ms > 0
            && location::current(storage).is_some_and(|here| here.created_ns / 1_000_000 > changed_ms);
        inherit(storage, None, &Vec::from_iter(entries::targets(storage)?.into_iter().filter(|_| is_copy)))?;
    }
    Ok(())
}

fn stored(storage: &Storage) -> Result<Option<Bytes>, StorageError> {
    Ok(storage.batch_get_blocking(&[writer_key().into()])?.pop().flatten())
}

/// Returns the writer, if the database has ever used an archive.
pub(crate) fn writer(storage: &Storage) -> Result<Option<Writer>, StorageError> {
    stored(storage)?.as_deref().map(Writer::from_bytes).transpose().map_err(entries::unreadable)
}

pub(super) fn current(storage: &Storage) -> Result<Writer, StorageError> {
    update(storage, |_| {})
}

/// Changes the writer, which is first brought up to date with the location of the directory.
fn update(storage: &Storage, change: impl Fn(&mut Writer)) -> Result<Writer, StorageError> {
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
    storage: &Storage,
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
pub(super) fn follow(storage: &Storage, old: &str, new: &str) -> Result<(), StorageError> {
    let has = |writer: &Writer, target: &str| writer.inherited.iter().any(|known| known == target);
    let followed = update(storage, |writer| {
        if has(writer, old) && !has(writer, new) {
            writer.inherited.push(new.to_owned());
        }
    });
    followed.map(drop)
}

/// The files of a database's writers in a target.
struct Registered {
    own: Vec<String>,
    others: Vec<String>,
}

fn registered(storage: &Storage, address: &str, writer: &Writer) -> Result<Registered, StorageError> {
    let database = latest_catalog(storage).catalog.lifecycle.database;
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
pub(super) fn register(storage: &Storage, address: &str) -> Result<bool, StorageError> {
    let mut writer = current(storage)?;
    let Registered { mut own, others } = registered(storage, address, &writer)?;
    if own.is_empty() && !others.is_empty() {
        // Another directory may regard itself as the successor of the current id.
        writer = update(storage, |writer| writer.ids.push(random()))?;
    }
    let (database, id) =
        (latest_catalog(storage).catalog.lifecycle.database, writer.ids.last().unwrap_or(&0));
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
pub(super) fn release(
    storage: &Storage,
    address: &str,
    entries: &[&ArchiveEntry],
    batch: &mut WriteBatch,
) -> Result<(), StorageError> {
    batch.for_deleting();
    let is_inherited = current(storage)?.inherited.iter().any(|known| known == address);
    if is_inherited || marker::expect_marker(storage, address).and_then(|_| register(storage, address))? {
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
pub(super) fn leave_if_unused(storage: &Storage, address: &str) {
    let leave = || match entries::uses(storage, address)? {
        true => Ok(()),
        false => {
            marker::open(storage, address)?.delete(&registered(storage, address, &current(storage)?)?.own)
        }
    };
    if let Err(error) = leave() {
        tracing::debug!(%error, "the registration in an archive stays");
    }
}

/// Returns the warning of a target that another directory uses as well.
pub(super) fn shared_warning(address: &str) -> String {
    let address = redacted(address);
    format!(
        "another copy of this database uses the archive {address}, so nothing is deleted there; `genomdb take-over \
         {address}` deletes its packs too, so run that only if this directory replaces the other"
    )
}

/// Deletes the packs that the database no longer needs. Returns a line for each archive that failed, and a warning for
/// each that keeps them. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn clean_archives(storage: &Storage) -> Result<Warned<Vec<String>>, LoadError> {
    let by_target = || {
        let mut found = BTreeMap::<_, Vec<_>>::new();
        for leftover in entries::scan(storage, leftovers_prefix())? {
            found.entry(leftover.entry.target.clone()).or_default().push(leftover.entry);
        }
        Ok::<_, StorageError>(found)
    };
    read_catalog(storage)?;
    let mut failures = BTreeMap::new();
    for (address, leftovers) in by_target()? {
        let released = leftovers.chunks(super::DELETES_MAX).try_for_each(|leftovers| {
            let mut batch = WriteBatch::new();
            release(storage, &address, &Vec::from_iter(leftovers), &mut batch)?;
            storage.write_blocking(batch)
        });
        match released {
            Ok(()) => leave_if_unused(storage, &address),
            Err(error) => {
                drop(failures.insert(address, format!("packs of an archive were not deleted: {error}")))
            }
        }
    }
    let shared = by_target()?.into_keys().filter(|address| !failures.contains_key(address));
    let (mut warnings, mut batch) =
        (Vec::from_iter(shared.map(|address| shared_warning(&address))), WriteBatch::new());
    for found in values_with_prefix(storage, versioned_prefix()) {
        let (key, address) = found?;
        warnings.push(versions_warning(&String::from_utf8_lossy(&address)));
        batch.delete(key);
    }
    storage.write_blocking(batch)?;
    Ok(Warned::new(failures.into_values().collect(), warnings))
}

/// Declares that no other directory of the database needs an archive; returns false if the target has none.
/// [`clean_archives`] then deletes what was left for them. Blocks.
///
/// # Errors
///
/// If the storage or the target fails.
pub fn take_over_archive(storage: &Storage, address: &str) -> Result<bool, LoadError> {
    let target = marker::open(storage, address)?;
    if marker::read(&target)?.is_none() {
        return Ok(false);
    }
    read_catalog(storage)?;
    register(storage, address)?;
    target.delete(&registered(storage, address, &current(storage)?)?.others)?;
    update(storage, |writer| writer.inherited.retain(|known| known != address))?;
    Ok(true)
}
