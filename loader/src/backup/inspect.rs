//! Listing and checking the backups of a target. Neither needs a database, or writes to the target.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use genomdb_layout::catalog::Catalog;
use genomdb_storage::StorageError;

use super::{Meter, Watch, contents, each, items, names};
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
    pub(super) fn new(name: &str, catalog: &Catalog) -> Self {
        let sources = || catalog.tables.iter().flat_map(|table| &table.sources);
        Self {
            name: name.to_owned(),
            version: catalog.version,
            tables: catalog.tables.len() as u64,
            sources: sources().count() as u64,
            bytes: sources().map(|source| source.bytes).sum(),
        }
    }
}

/// Lists the backups, oldest first; an error stands for one that cannot be read. Blocks.
///
/// # Errors
///
/// If the target fails, or has no backup.
pub fn list_backups(target: &Target) -> Result<Vec<Result<BackupInfo, StorageError>>, LoadError> {
    let info = |name: &str| Ok(BackupInfo::new(name, &names::read(target, name)?.manifest.catalog));
    Ok(names::some(target)?.iter().map(|listed| info(&listed.name)).collect())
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
    let listed = names::some(target)?;
    let names = match name {
        Some(_) => vec![names::choose(target, &listed, name)?],
        None => listed.into_iter().map(|listed| listed.name).collect(),
    };
    let (mut faults, mut packs, mut item_files) = (BTreeSet::new(), BTreeMap::new(), BTreeSet::new());
    let mut old_directories = BTreeSet::new();
    for name in &names {
        let Ok(backup) = names::read(target, name).map_err(|error| faults.insert(error.to_string())) else {
            continue;
        };
        for (table, source) in contents::sources(&backup) {
            if backup.name.is_none() && !old_directories.insert(contents::old_directory(table, source)) {
                continue;
            }
            let label = format!("source '{}' of `{}`", source.name, table.name);
            match contents::saved(target, &backup, table, source) {
                Ok(saved) => {
                    packs.extend(saved.0.into_iter().map(|pack| (pack.name(), (pack, label.clone()))))
                }
                Err(error) => drop(faults.insert(format!("{label}: {error}"))),
            }
        }
        item_files.extend(backup.manifest.item_files);
    }
    let (files, packs) = (contents::pack_files(target)?, Vec::from_iter(packs.into_values()));
    let meter = Meter::new(watch, packs.iter().map(|(pack, _)| pack.bytes).sum());
    let of_packs = each(&packs, |(pack, label)| {
        let fault = files.directory_of(pack).check(pack).err();
        meter.add(pack.bytes).map(|()| fault.map(|error| format!("{label}: {error}")))
    })?;
    faults.extend(of_packs.into_iter().flatten());
    faults
        .extend(item_files.into_iter().filter_map(|file| Some(items::read(target, file).err()?.to_string())));
    Ok(faults.into_iter().collect())
}
