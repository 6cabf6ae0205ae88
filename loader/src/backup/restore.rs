//! Restoring a backup. A table is filled under another name, source by source, and gets its own when it is complete.

use std::sync::Arc;

use bytes::Bytes;
use genomdb_layout::{
    catalog::{Catalog, JournalEntry, SourceSummary, TableEntry, TableKind},
    key::{SourceId, restore_key},
    value_index::ValueIndex,
};
use genomdb_storage::{Storage, WriteBatch};

use super::{BackupInfo, Meter, Watch, folder_of, inspect, items, read_packs};
use crate::{
    Config, LoadError, Target,
    catalog::{change_catalog, read_catalog, settled, source_numbered},
    drop::unknown_table,
    lease::Lease,
    leftovers,
    pipeline::write_source,
    reserve::take_numbers,
    stored::summarize_indexes,
};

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
}

/// Restores a backup, or one table of it; returns the summary of the restored part. Blocks.
///
/// # Errors
///
/// If a name is taken, a file is damaged, or the storage or the target fails. The same call then goes on with the first
/// source that is missing.
pub fn restore(
    storage: &Storage,
    target: &Arc<Target>,
    (request, config): (&RestoreRequest, &Config),
    watch: Watch<'_>,
) -> Result<BackupInfo, LoadError> {
    let target = &target.for_store(storage);
    let name = inspect::choose(target, request.backup.as_deref())?;
    let mut manifest = inspect::read(target, &name)?;
    let saved = manifest.catalog.clone();
    match &request.table {
        Some((dataset, table)) => {
            manifest.catalog.tables.retain(|known| known.dataset == *dataset && known.name == *table);
            if manifest.catalog.tables.is_empty() {
                return Err(LoadError::refused(format!(
                    "backup `{name}` has no table `{dataset}.{table}`; views come only with the whole backup"
                )));
            }
        }
        None => begin_all(storage, &name)?,
    }
    leftovers::collect_leftovers(storage)?;
    let info = BackupInfo::of(&name, &manifest);
    let job = Job { storage, target, config, saved: &saved, meter: Meter::new(watch, info.bytes) };
    for table in &manifest.catalog.tables {
        let (dataset, name) =
            request.rename.as_ref().map_or((&table.dataset, &table.name), |(dataset, name)| (dataset, name));
        job.table(table, dataset, name)?;
    }
    summarize_indexes(storage)?;
    if request.table.is_none() {
        // A token without its user has all rights, so the users come first.
        change_catalog(storage, |catalog, _| {
            restore_users(catalog, &saved);
            Ok(())
        })?;
        items::restore(storage, target, &manifest.item_files, watch.cancel)?;
        change_catalog(storage, |catalog, transaction| {
            saved.datasets.iter().for_each(|dataset| catalog.add_dataset(dataset));
            let is_free = |dataset, name| {
                catalog.view(dataset, name).is_none() && catalog.table(dataset, name).is_none()
            };
            let views: Vec<_> =
                saved.views.iter().filter(|view| is_free(&view.dataset, &view.name)).cloned().collect();
            catalog.views.extend(views);
            restore_grants(catalog, &saved);
            // No version number of the backup's history gets another meaning.
            catalog.version = catalog.version.max(saved.version);
            let own = &mut catalog.lifecycle;
            (own.oldest, own.oldest_ms) = (catalog.version + 1, crate::publish::now_ms());
            (own.database, own.retention_ms) = (saved.lifecycle.database, saved.lifecycle.retention_ms);
            transaction.batch.delete(restore_key());
            Ok(())
        })?;
    }
    Ok(info)
}

fn restore_users(catalog: &mut Catalog, saved: &Catalog) {
    let (own, saved) = (Arc::make_mut(&mut catalog.lifecycle.policy), &saved.lifecycle.policy);
    own.tenants.extend(saved.tenants.clone());
    own.users.extend(saved.users.clone());
    own.dropped_users.extend(saved.dropped_users.clone());
    own.dropped_users.retain(|name| !own.users.contains_key(name));
    own.quotas.extend(saved.quotas.clone());
    own.key_ttls.extend(saved.key_ttls.clone());
    own.audit_retention_ms = saved.audit_retention_ms;
}

fn restore_grants(catalog: &mut Catalog, saved: &Catalog) {
    let (own, saved) = (Arc::make_mut(&mut catalog.lifecycle.policy), &saved.lifecycle.policy.grants);
    own.grants.retain(|own| !saved.iter().any(|saved| (&own.to, &own.on) == (&saved.to, &saved.on)));
    own.grants.extend_from_slice(saved);
}

/// Checks that the database is empty, or holds an interrupted restore of this backup, and notes the restore.
fn begin_all(storage: &Storage, name: &str) -> Result<(), LoadError> {
    let catalog = read_catalog(storage)?;
    match storage.block_on(storage.get(restore_key()))? {
        Some(begun) if begun == name => return Ok(()),
        Some(begun) => {
            let begun = String::from_utf8_lossy(&begun);
            return Err(LoadError::refused(format!(
                "the restore of backup `{begun}` is unfinished; --backup {begun} completes it"
            )));
        }
        None if catalog.tables.is_empty() && catalog.views.is_empty() && !items::has_any(storage)? => {}
        None => {
            return Err(LoadError::refused(
                "the database is not empty; restore into a new one, or one table with --table",
            ));
        }
    }
    let mut batch = WriteBatch::new();
    batch.put(restore_key(), Bytes::from(name.to_owned()));
    Ok(storage.write_blocking(batch)?)
}

struct Job<'a> {
    storage: &'a Storage,
    target: &'a Arc<Target>,
    config: &'a Config,
    /// The catalog of the backup.
    saved: &'a Catalog,
    meter: Meter<'a>,
}

/// Whether the sources of a table are the first ones of its saved form, under any ids.
fn is_start_of(table: &TableEntry, saved: &TableEntry) -> bool {
    let is_same = |(own, saved): (&SourceSummary, &SourceSummary)| {
        SourceSummary { id: saved.id, ..own.clone() } == *saved
    };
    table.kind == saved.kind
        && table.sources.len() <= saved.sources.len()
        && table.sources.iter().zip(&saved.sources).all(is_same)
}

impl Job<'_> {
    fn table(&self, saved: &TableEntry, dataset: &str, name: &str) -> Result<(), LoadError> {
        let staging = format!("{name} (restoring)");
        let exists =
            |table: &str| LoadError::TableExists { dataset: dataset.to_owned(), table: table.to_owned() };
        let is_complete =
            |table: &TableEntry| is_start_of(table, saved) && table.sources.len() == saved.sources.len();
        let check_free = |catalog: &Catalog| match catalog.has_name(dataset, name) {
            true => Err(exists(name)),
            false => Ok(()),
        };
        let is_restored = |table: &TableEntry| {
            is_complete(table) && table.columns(false).fields() == saved.columns(false).fields()
        };
        if read_catalog(self.storage)?.table(dataset, name).is_some_and(is_restored) {
            return self.meter.add(saved.sources.iter().map(|source| source.bytes).sum());
        }
        let (_, done) = change_catalog(self.storage, |catalog, _| {
            check_free(catalog)?;
            catalog.add_dataset(dataset);
            if let Some(begun) = catalog.table(dataset, &staging) {
                return if is_start_of(begun, saved) {
                    Ok(begun.sources.len())
                } else {
                    Err(exists(&staging))
                };
            }
            // Later sources are named by their numbers, and must not get the name of a restored one.
            catalog.next_source = catalog.next_source.max(self.saved.next_source);
            let table = catalog.add_table(dataset, &staging, saved.kind);
            (table.contigs, table.tags, table.schema) =
                (saved.contigs.clone(), saved.tags.clone(), Arc::clone(&saved.schema));
            Ok(0)
        })?;
        self.meter.add(saved.sources.iter().take(done).map(|source| source.bytes).sum())?;
        saved
            .sources
            .iter()
            .skip(done)
            .try_for_each(|source| self.source(saved, source, (dataset, &staging)))?;
        let finished = change_catalog(self.storage, |catalog, _| {
            check_free(catalog)?;
            let reference = self.saved.reference_of(saved).and_then(|old| {
                catalog
                    .table(&old.dataset, &old.name)
                    .filter(|new| new.kind == TableKind::Sequences && new.contigs == old.contigs)
            });
            let reference = reference.map(|reference| reference.id);
            let table = catalog.table_mut(dataset, &staging).filter(|table| is_complete(table));
            let table = table.ok_or_else(|| LoadError::TableChanged {
                dataset: dataset.to_owned(),
                table: staging.clone(),
            })?;
            let ids: Vec<SourceId> = table.sources.iter().map(|source| source.id).collect();
            *table = TableEntry {
                id: table.id,
                dataset: dataset.to_owned(),
                name: name.to_owned(),
                reference,
                ..saved.clone()
            };
            table.renumber_sources(&ids);
            let (table, indexes) = (table.id, &self.saved.lifecycle.value_indexes);
            for index in indexes.iter().filter(|index| index.table == saved.id) {
                // The table that was backed up may still be here.
                let is_taken = catalog
                    .value_indexes()
                    .any(|(own, other)| own.dataset == dataset && other.name == index.name);
                let name = if is_taken { format!("{name}_{}", index.name) } else { index.name.clone() };
                catalog.lifecycle.value_indexes.push(ValueIndex { table, name, ..index.clone() });
            }
            Ok(())
        });
        finished.map(drop)
    }

    /// Writes a source with a journal, as a load does, and adds it to the table that is being filled.
    fn source(
        &self,
        saved: &TableEntry,
        source: &SourceSummary,
        (dataset, staging): (&str, &str),
    ) -> Result<(), LoadError> {
        let (storage, folder) = (self.storage, folder_of(self.target, saved, source));
        let packs = read_packs(&folder)?;
        let unknown = || unknown_table(dataset, staging);
        let (reserved, ()) = take_numbers(storage, (dataset, staging), |catalog| {
            Ok((Some(catalog.table(dataset, staging).ok_or_else(unknown)?.id), ()))
        })?;
        let ids = (reserved.table, reserved.source);
        let written = write_source(storage, ids, self.config, |mut writer| {
            for pack in &packs.0 {
                writer.put_pieces(folder.read(pack, ids)?);
                self.meter.add(pack.bytes)?;
                if writer.has_failed() {
                    break;
                }
            }
            Ok(writer.finish().1)
        });
        let published = written.and_then(|journal_parts| {
            let changed = change_catalog(storage, |catalog, transaction| {
                // LOAD-3: data that others have collected must not become visible.
                transaction.conditions.extend(reserved.live.lease().map(Lease::is_held));
                (0..journal_parts).for_each(|part| {
                    _ = transaction.batch.delete(JournalEntry::key(ids.0, ids.1, part).to_bytes())
                });
                let table = catalog
                    .table_mut(dataset, staging)
                    .filter(|table| table.id == ids.0)
                    .ok_or_else(unknown)?;
                table.sources.push(SourceSummary { id: ids.1, ..source.clone() });
                match is_start_of(table, saved) {
                    true => Ok(()),
                    false => Err(LoadError::TableChanged {
                        dataset: dataset.to_owned(),
                        table: staging.to_owned(),
                    }),
                }
            });
            settled(storage, changed, |catalog| source_numbered(catalog, ids.0, ids.1).map(drop))
        });
        published.map(drop).inspect_err(|error| leftovers::undo(storage, ids.0, ids.1, error))
    }
}
