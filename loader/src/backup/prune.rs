//! Deletes old backups, and the files that only they need.
//!
//! OWN-1: a file of a target is deleted only if its name or its content proves that GenomDB wrote it, and only after
//! every backup there has been read.

use std::{collections::HashSet, sync::Arc};

use genomdb_layout::pack::{Backup, BackupLineage};

use super::{
    contents::{self, OLD_PACKS, PACKS},
    items, lock,
    names::{self, BACKUPS, Listed},
    owner,
};
use crate::{
    LoadError, ObjectInfo, Target, Warned,
    packs::{is_draft, is_old_draft, split, versions_warning},
};

/// The result of a prune.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pruned {
    /// The names of the deleted backups.
    pub backups: Vec<String>,
    /// The bytes of all deleted files.
    pub bytes: u64,
}

/// As [`prune_backups_with`]; warnings go to the log.
///
/// # Errors
///
/// As [`prune_backups_with`].
pub fn prune_backups(target: &Arc<Target>, keep: usize) -> Result<Pruned, LoadError> {
    prune_backups_with(target, keep).map(Warned::logged)
}

/// Deletes all but the newest `keep` backups, and all files that the rest do not need; nothing if two directories
/// write to the target. Blocks.
///
/// # Errors
///
/// If the target fails, a backup cannot be read, or one is running.
pub fn prune_backups_with(target: &Arc<Target>, keep: usize) -> Result<Warned<Pruned>, LoadError> {
    // A mistyped target gets no lock.
    names::some(target)?;
    lock::holding(target, lock::PRUNE, || {
        let plan = Plan::read(target, keep)?;
        if owner::is_shared(&plan.lineages) {
            return Ok(Warned::new(Pruned::default(), vec![owner::warning(target)]));
        }
        let mut pruned = Pruned::default();
        for Listed { name, bytes, .. } in plan.old.iter().rev() {
            pruned.backups.push(name.clone());
            pruned.bytes += bytes;
        }
        // A file goes before those that it names.
        target.delete(&pruned.backups.iter().map(|name| names::file(name)).collect::<Vec<_>>())?;
        for files in plan.unneeded(target)? {
            pruned.bytes += files.iter().map(|file| file.bytes).sum::<u64>();
            target.delete(&files.into_iter().map(|file| file.name).collect::<Vec<_>>())?;
        }
        let mut warnings = Vec::new();
        if plan.foreign > 0 {
            warnings.push(format!(
                "{} has {} backups of another database, which stay",
                target.address(),
                plan.foreign
            ));
        }
        if pruned.bytes > 0 && target.keeps_versions() {
            warnings.push(versions_warning(target.address()));
        }
        Ok(Warned::new(pruned, warnings))
    })
}

/// The backups of a target, newest first, and what they name.
#[derive(Default)]
struct Plan {
    lineages: Vec<BackupLineage>,
    old: Vec<Listed>,
    /// The number of backups of other databases.
    foreign: usize,
    /// The packs by their file names, the items, and the directories of sources of the backups that stay.
    needed: HashSet<String>,
    /// Those of the backups that go.
    released: HashSet<String>,
}

impl Plan {
    fn read(target: &Target, keep: usize) -> Result<Self, LoadError> {
        let (mut plan, mut database, mut kept) = (Self::default(), None, 0);
        for listed in names::some(target)?.into_iter().rev() {
            let backup =
                names::read(target, &listed.name).map_err(|error| owner::unreadable(target, &error))?;
            let of = backup.manifest.catalog.lifecycle.database;
            let is_foreign = ![0, *database.get_or_insert(of)].contains(&of);
            plan.foreign += usize::from(is_foreign);
            if is_foreign || listed.is_renamed {
                plan.needed.extend(named_by(&backup));
                continue;
            }
            plan.lineages.push(backup.standing);
            if kept < keep {
                kept += 1;
                plan.needed.extend(named_by(&backup));
            } else {
                plan.released.extend(named_by(&backup));
                plan.old.push(listed);
            }
        }
        Ok(plan)
    }

    /// Returns the own files that no backup needs, in groups that are deleted one after the other.
    fn unneeded(&self, target: &Target) -> Result<Vec<Vec<ObjectInfo>>, LoadError> {
        let is_draft_in = |directory: &str, name: &str| matches!(split(name), (parent, file) if parent == directory && is_draft(file));
        let mut old = target.list(OLD_PACKS)?;
        old.retain(|file| matches!(split(&file.name), (parent, _) if contents::is_old_directory(parent) && !self.needed.contains(parent)));
        let (mut old_packs, mut lists): (Vec<_>, Vec<_>) =
            old.into_iter().partition(|file| contents::is_pack(&file.name));
        let with_packs: HashSet<_> = old_packs.iter().map(|file| split(&file.name).0).collect();
        lists.retain(|file| {
            let (parent, name) = split(&file.name);
            (with_packs.contains(parent) || self.released.contains(parent))
                && (name == "manifest" || is_draft(name) || is_old_draft(name))
        });
        let is_unneeded_pack = |name: &str| contents::is_pack(name) && !self.needed.contains(split(name).1);
        old_packs.retain(|file| is_unneeded_pack(&file.name));
        let [mut drafts, mut packs, mut items] =
            [target.list(BACKUPS)?, target.list(PACKS)?, target.list(items::ITEMS)?];
        drafts.retain(|file| is_draft_in(BACKUPS, &file.name));
        packs.retain(|file| is_unneeded_pack(&file.name) || is_draft_in(PACKS, &file.name));
        items.retain(|file| {
            !self.needed.contains(&file.name)
                && (self.released.contains(&file.name)
                    || is_draft_in(items::ITEMS, &file.name)
                    || items::is_own(target, file))
        });
        Ok(vec![drafts, lists, old_packs, packs, items])
    }
}

fn named_by(backup: &Backup) -> Vec<String> {
    let of_sources = contents::sources(backup).into_iter().flat_map(|(table, source)| {
        match backup.packs.get(&source.id) {
            Some(packs) => packs.0.iter().map(|pack| pack.name()).collect(),
            None => vec![contents::old_directory(table, source)],
        }
    });
    of_sources.chain(backup.manifest.item_files.iter().map(|file| items::name(*file))).collect()
}
