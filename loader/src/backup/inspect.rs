//! Listing, checking and pruning the backups of a target. None of this needs a database.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use genomdb_layout::{catalog::Catalog, pack::BackupManifest};
use genomdb_storage::StorageError;

use super::{Meter, Watch, each, folder_of, items, key, lock, read_packs, sources};
use crate::{LoadError, Target};

/// The summary of a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupInfo {
    /// The name.
    pub name: String,
    /// The catalog version.
    pub version: u64,
    /// The number of tables.
    pub tables: u64,
    /// The number of sources.
    pub sources: u64,
    /// The bytes of the tables.
    pub bytes: u64,
}

impl BackupInfo {
    pub(super) fn of(name: &str, BackupManifest { catalog, .. }: &BackupManifest) -> Self {
        let sources = sources(catalog);
        Self {
            name: name.to_owned(),
            version: catalog.version,
            tables: catalog.tables.len() as u64,
            sources: sources.len() as u64,
            bytes: sources.iter().map(|(_, source)| source.bytes).sum(),
        }
    }
}

/// The result of a prune.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pruned {
    /// The names of the deleted backups.
    pub backups: Vec<String>,
    /// The bytes of all deleted files.
    pub bytes: u64,
}

/// Returns the names of the backups, oldest first; an error if there is none, or their key is not given.
pub(super) fn names(target: &Target) -> Result<Vec<String>, LoadError> {
    let files = target.list("backups")?;
    key::check(target)?;
    let names = files.iter().filter_map(|file| file.name.strip_prefix("backups/"));
    // The draft of an interrupted write is hidden.
    let mut names: Vec<_> = names.filter(|name| !name.starts_with('.')).map(str::to_owned).collect();
    names.sort();
    if names.is_empty() {
        Err(LoadError::refused(format!("{} has no backup", target.address())))
    } else {
        Ok(names)
    }
}

/// Returns the name of a backup: the given one if it exists, or else that of the newest.
pub(super) fn choose(target: &Target, name: Option<&str>) -> Result<String, LoadError> {
    let found = names(target)?.into_iter().rfind(|known| name.is_none_or(|name| name == known));
    found.ok_or_else(|| {
        let (address, name) = (target.address(), name.unwrap_or_default());
        LoadError::refused(format!("{address} has no backup `{name}`; `genomdb backup list` lists them"))
    })
}

pub(super) fn read(target: &Target, name: &str) -> Result<BackupManifest, StorageError> {
    target.decode(&format!("backups/{name}"), BackupManifest::from_bytes)
}

/// Refuses a target whose newest backup is of another database: a prune would delete the backups of one of them.
pub(super) fn check_owner(target: &Target, catalog: &Catalog) -> Result<(), LoadError> {
    let newest = choose(target, None).ok().and_then(|name| read(target, &name).ok());
    match newest.map(|backup| backup.catalog.lifecycle.database) {
        Some(owner @ 1..) if owner != catalog.lifecycle.database => Err(LoadError::refused(format!(
            "{} has the backups of another database; use another target",
            target.address()
        ))),
        _ => Ok(()),
    }
}

/// Lists the backups, oldest first; an error stands for one that cannot be read. Blocks.
///
/// # Errors
///
/// If the target fails, or has no backup.
pub fn list_backups(target: &Target) -> Result<Vec<Result<BackupInfo, StorageError>>, LoadError> {
    Ok(names(target)?.iter().map(|name| Ok(BackupInfo::of(name, &read(target, name)?))).collect())
}

/// Reads every file of one backup, or of all; returns a line for each that is missing or damaged. Blocks.
///
/// # Errors
///
/// As [`list_backups`].
pub fn check_backups(
    target: &Arc<Target>,
    name: Option<&str>,
    watch: Watch<'_>,
) -> Result<Vec<String>, LoadError> {
    let names = if name.is_some() { vec![choose(target, name)?] } else { names(target)? };
    let (mut faults, mut folders, mut item_files) = (Vec::new(), BTreeMap::new(), BTreeSet::new());
    for name in &names {
        let Ok(manifest) = read(target, name).map_err(|error| faults.push(error.to_string())) else {
            continue;
        };
        for (table, source) in sources(&manifest.catalog) {
            let (folder, label) =
                (folder_of(target, table, source), format!("source '{}' of `{}`", source.name, table.name));
            folders.insert(folder.path.clone(), (folder, label, source.bytes));
        }
        item_files.extend(manifest.item_files);
    }
    let folders: Vec<_> = folders.into_values().collect();
    let meter = Meter::new(watch, folders.iter().map(|(.., bytes)| bytes).sum());
    let of_sources = each(&folders, |(folder, label, _)| {
        let mut faults = Vec::new();
        for pack in &read_packs(folder).map_err(|error| faults.push(error)).unwrap_or_default().0 {
            faults.extend(folder.check(pack).err());
            meter.add(pack.bytes)?;
        }
        Ok(faults.iter().map(|error| format!("{label}: {error}")).collect::<Vec<_>>())
    })?;
    faults.extend(of_sources.into_iter().flatten());
    faults.extend(
        item_files
            .into_iter()
            .filter_map(|file| items::read(target, file).err())
            .map(|error| error.to_string()),
    );
    faults.sort();
    Ok(faults)
}

/// Deletes all but the newest `keep` backups, and all files that the rest do not need. Blocks.
///
/// # Errors
///
/// If the target fails, a kept backup cannot be read, or a backup is running.
pub fn prune_backups(target: &Arc<Target>, keep: usize) -> Result<Pruned, LoadError> {
    // A mistyped target gets no lock.
    names(target)?;
    lock::holding(target, lock::PRUNE, || {
        let mut backups = names(target)?;
        let mut needed = BTreeSet::new();
        for name in backups.split_off(backups.len().saturating_sub(keep)) {
            let manifest = read(target, &name)?;
            needed.extend(
                sources(&manifest.catalog)
                    .into_iter()
                    .map(|(table, source)| folder_of(target, table, source).path),
            );
            needed.extend(manifest.item_files.iter().map(|file| items::name(*file)));
            needed.insert(format!("backups/{name}"));
        }
        let mut bytes = 0;
        // A file goes before those that it names.
        for directory in ["backups", "sources", "items"] {
            let mut files = target.list(directory)?;
            let parent =
                |name: &str| name.rsplit_once('/').map_or_else(String::new, |(parent, _)| parent.to_owned());
            files.retain(|file| {
                !needed.contains(&file.name) && !needed.contains(&parent(&file.name))
                    || file.name.contains("/.")
            });
            files.sort_by_key(|file| file.name.ends_with(".pack"));
            for file in files {
                target.delete(&file.name)?;
                bytes += file.bytes;
            }
        }
        Ok(Pruned { backups, bytes })
    })
}
