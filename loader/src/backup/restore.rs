//! Restores a backup, or one table of it. Nothing is written to the target.

mod archives;
mod later;
mod snapshots;
mod table;

use std::sync::Arc;

use bytes::Bytes;
use genomdb_layout::{
    access::Policy,
    catalog::{ArchiveRule, Catalog, TableKind},
    erasure::Lineage,
    key::{restore_key, tokens_prefix},
    pack::{Backup, BackupLineage},
};
use genomdb_storage::WriteBatch;

use self::{
    later::LaterChanges,
    table::{Job, Staged},
};
use super::{BackupInfo, Meter, Watch, contents, items, names, owner};
use crate::{
    Config, Database, Erasures, LoadError, Target, Warned,
    catalog::{change_catalog, read_catalog, summarize_indexes},
    leftovers,
};

pub(super) use later::erasures_of_target;
pub use later::learn_from_target;

/// The part of a backup that is restored.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RestoreRequest {
    /// The name of the backup; by default the newest.
    pub backup: Option<String>,
    /// The dataset and name of one table; by default everything, which needs an empty database.
    pub table: Option<(String, String)>,
    /// Another dataset and name for that table.
    pub rename: Option<(String, String)>,
    /// Whether the rows of archived sources stay in their archives; only without `table`.
    pub keeps_archives: bool,
}

/// Restores a backup, or one table of it. Returns the summary of that part, false if the database had it, and the later
/// erasures that the caller must apply. Blocks.
///
/// # Errors
///
/// If a name is taken, a file is damaged, or the storage or the target fails. The same call then goes on with the first
/// source that is missing.
pub fn restore_for_erasures(
    database: &Database,
    target: &Arc<Target>,
    (request, config): (&RestoreRequest, &Config),
    watch: Watch<'_>,
) -> Result<(Warned<(BackupInfo, bool)>, Erasures), LoadError> {
    let target = &target.for_store(database);
    let listed = names::some(target)?;
    let name = names::choose(target, &listed, request.backup.as_deref())?;
    let backup = &names::read(target, &name)?;
    let job = |tables: &[Staged], archived| {
        leftovers::collect_leftovers(database)?;
        let meter = Meter::new(watch, tables.iter().map(Staged::bytes).sum());
        let files = contents::pack_files(target)?;
        Ok::<_, LoadError>(Job { database, target, config, backup, files, archived, meter })
    };
    let (mut part, mut notes) = (backup.manifest.catalog.clone(), Vec::new());
    let later = LaterChanges::find((database, target), (&listed, &name, backup), &mut notes)?;
    if let Some((dataset, table)) = &request.table {
        let saved = backup.manifest.catalog.table(dataset, table).ok_or_else(|| {
            LoadError::refused(format!(
                "backup `{name}` has no table `{dataset}.{table}`; views come only with the whole backup"
            ))
        })?;
        let table = Staged::new(saved, request.rename.as_ref());
        let is_changed =
            job(std::slice::from_ref(&table), archives::ArchivedSources::new())?.restore(&table, None)?;
        summarize_indexes(database)?;
        part.tables.retain(|known| known.id == saved.id);
        notes.extend(cautions(&name, backup, &part));
        return Ok((Warned::new((BackupInfo::new(&name, &part), is_changed), notes), later.erasures));
    }
    let mut warnings = [notes, cautions(&name, backup, &part)].concat();
    if backup.name.is_none() {
        let lacking = part.lifecycle.snapshots.iter().map(|snapshot| &snapshot.name);
        warnings
            .extend(lacking.map(|snapshot| format!("backup `{name}` does not have snapshot `{snapshot}`")));
    }
    check_empty(database, &name, backup)?;
    let archived = archives::keep(database, backup, request.keeps_archives, &mut warnings)?;
    let mut batch = WriteBatch::new();
    batch.put(restore_key(), Bytes::from(name.clone()));
    database.write_blocking(batch)?;
    archives::inherit(database, backup, &archived)?;
    let mut tables =
        Vec::from_iter(part.tables.iter().map(|table| Staged::new(table, request.rename.as_ref())));
    snapshots::add_sources(&mut tables, &backup.snapshots);
    let newest = listed.last().map_or(&name, |newest| &newest.name);
    warnings.extend(restore_all(&job(&tables, archived)?, &tables, (&name, newest), &later)?);
    Ok((Warned::new((BackupInfo::new(&name, &part), true), warnings), later.erasures))
}

/// Restores the tables and everything else of the backup `name`, in a target whose newest backup is `newest`.
/// Returns the warnings about its tokens and grants.
fn restore_all(
    job: &Job<'_>,
    tables: &[Staged],
    (name, newest): (&str, &str),
    later: &LaterChanges,
) -> Result<Vec<String>, LoadError> {
    let Job { database, target, backup, .. } = *job;
    let mut filled = snapshots::restore(job, tables)?.into_iter();
    for table in tables {
        job.restore(table, filled.next())?;
    }
    summarize_indexes(database)?;
    let standing = if newest == name { Some(backup.standing) } else { lineage_of(target, newest, backup) };
    if let Some(standing) = standing {
        owner::note(database, newest, standing == BackupLineage::Shared)?;
    }
    crate::backup::targets::note_target(database, target, genomdb_layout::erasure::BackupTarget::stored_key)?;
    finish_all(database, target, (backup, later), job.meter.watch)
}

/// Returns the lineage of another backup, if it can be read and is of the same database.
fn lineage_of(target: &Target, name: &str, restored: &Backup) -> Option<BackupLineage> {
    let database = |backup: &Backup| backup.manifest.catalog.lifecycle.database;
    names::read(target, name)
        .ok()
        .filter(|other| database(other) == database(restored))
        .map(|other| other.standing)
}

/// Returns the reasons for which a backup may not have what its user expects.
fn cautions(name: &str, backup: &Backup, part: &Catalog) -> Vec<String> {
    let mut warnings = Vec::new();
    if backup.standing == BackupLineage::Shared {
        let location =
            backup.location.as_ref().map(|location| format!("{} on {}", location.path, location.host));
        let location = location.unwrap_or_else(|| "a cluster".to_owned());
        warnings.push(format!(
            "two copies of the database have written to the target; backup `{name}` is of {location}"
        ));
    }
    if backup.name.is_none() && part.tables.iter().any(|table| table.kind == TableKind::Rows) {
        warnings.push(format!(
            "backup `{name}` is of an earlier release, and may lack an UPDATE of a plain table"
        ));
    }
    warnings
}

/// Checks that the database is empty, or holds an interrupted restore of this backup.
fn check_empty(database: &Database, name: &str, backup: &Backup) -> Result<(), LoadError> {
    let catalog = read_catalog(database)?;
    let is_empty = catalog.tables.is_empty()
        && catalog.views.is_empty()
        && (catalog.lifecycle.snapshots.is_empty() || backup.snapshots.is_empty());
    match database.block_on(database.get(restore_key()))? {
        Some(begun) if begun == name => Ok(()),
        Some(begun) => {
            let begun = String::from_utf8_lossy(&begun);
            Err(LoadError::refused(format!(
                "the restore of backup `{begun}` is unfinished; --backup {begun} completes it"
            )))
        }
        None if is_empty && !items::has_any(database)? => Ok(()),
        None => Err(LoadError::refused(
            "the database is not empty; restore into a new one, or one table with --table",
        )),
    }
}

/// Restores all but the tables and the snapshots, and ends the restore.
fn finish_all(
    database: &Database,
    target: &Target,
    (backup, later): (&Backup, &LaterChanges),
    watch: Watch<'_>,
) -> Result<Vec<String>, LoadError> {
    let saved = &backup.manifest.catalog;
    // A token without its user has all rights, so the users come first.
    let policy = later.policy(saved);
    let (own, ()) = change_catalog(database, |catalog, _| {
        restore_users(catalog, &policy);
        Ok(())
    })?;
    let tokens = std::cell::Cell::new(0);
    let key_of = |key: Bytes, value: &Bytes| match Lineage::table_of_key(&key) {
        Some(id) => {
            let old = saved.tables.iter().find(|table| table.id == id)?;
            Some(Lineage::key(own.table(&old.dataset, &old.name)?.id).into())
        }
        None if key.starts_with(&tokens_prefix()) => {
            later.has_token(&key, value).then(|| tokens.update(|count| count + 1)).map(|()| key)
        }
        None => Some(key),
    };
    items::restore(database, target, &backup.manifest.item_files, key_of, watch.cancel)?;
    later.erasures.store(database, None)?;
    let finished = change_catalog(database, |catalog, transaction| {
        saved.datasets.iter().for_each(|dataset| catalog.add_dataset(dataset));
        let attachments =
            saved.lifecycle.attachments.iter().filter(|saved| catalog.attachment(&saved.name).is_none());
        let attachments: Vec<_> = attachments.cloned().collect();
        catalog.lifecycle.attachments.extend(attachments);
        let views = saved.views.iter().filter(|view| !catalog.has_name(&view.dataset, &view.name));
        let views: Vec<_> = views.cloned().collect();
        catalog.views.extend(views);
        restore_grants(catalog, &policy);
        let people = catalog.people_mut();
        people.renamed.extend(saved.people().renamed.clone());
        people.erasures += saved.people().erasures;
        for table in &saved.tables {
            // A reference may be younger than the table that names it.
            let reference = table::reference(catalog, saved, table);
            let Some(own) = catalog.table_mut(&table.dataset, &table.name) else { continue };
            own.reference = reference;
            let (id, rules) =
                (own.id, saved.lifecycle.archive_rules.iter().filter(|rule| rule.table == table.id));
            catalog.lifecycle.archive_rules.retain(|rule| rule.table != id);
            catalog
                .lifecycle
                .archive_rules
                .extend(rules.map(|rule| ArchiveRule { table: id, ..rule.clone() }));
        }
        // No version number of the backup's history gets another meaning.
        catalog.version = catalog.version.max(saved.version);
        let own = &mut catalog.lifecycle;
        (own.oldest, own.oldest_ms) = (catalog.version + 1, crate::clock::now_ms());
        (own.database, own.retention_ms) = (saved.lifecycle.database, saved.lifecycle.retention_ms);
        transaction.batch.delete(restore_key());
        Ok(())
    });
    finished?;
    let (tokens, ended) = (tokens.get(), saved.lifecycle.policy.grants.len() - policy.grants.len());
    let name = &later.name;
    let warnings = [
        (tokens > 0).then(|| format!("{tokens} tokens are valid again, and no revocation after backup `{name}` is known; check `genomdb token list` and SHOW GRANTS")),
        (ended > 0).then(|| format!("{ended} grants are not restored, since backup `{name}` no longer has them")),
    ];
    Ok(warnings.into_iter().flatten().collect())
}

fn restore_users(catalog: &mut Catalog, saved: &Policy) {
    let own = Arc::make_mut(&mut catalog.lifecycle.policy);
    own.is_production |= saved.is_production;
    own.identities.profiles.retain(|name, _| !saved.users.contains_key(name));
    own.identities.profiles.extend(saved.identities.profiles.clone());
    own.identities.groups.extend(saved.identities.groups.clone());
    own.identities.dropped_subjects.extend(saved.identities.dropped_subjects.clone());
    own.tenants.extend(saved.tenants.clone());
    own.users.extend(saved.users.clone());
    own.dropped_users.extend(saved.dropped_users.clone());
    own.dropped_users.retain(|name| !own.users.contains_key(name));
    own.quotas.extend(saved.quotas.clone());
    own.key_ttls.extend(saved.key_ttls.clone());
    own.audit_retention_ms = saved.audit_retention_ms;
}

fn restore_grants(catalog: &mut Catalog, saved: &Policy) {
    let (own, saved) = (Arc::make_mut(&mut catalog.lifecycle.policy), &saved.grants);
    own.grants.retain(|own| !saved.iter().any(|saved| (&own.to, &own.on) == (&saved.to, &saved.on)));
    own.grants.extend_from_slice(saved);
}
