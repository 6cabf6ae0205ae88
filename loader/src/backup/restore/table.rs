//! Restores a table: it is filled under a temporary name, source by source, and gets its own when it is complete.

use std::{collections::HashSet, sync::Arc};

use genomdb_layout::{
    catalog::{Catalog, JournalEntry, SourceSummary, TableEntry, TableKind, people::People},
    key::{Key, SourceId, TableId, archive_key, packs_key},
    pack::Backup,
    value_index::ValueIndex,
};

use super::archives::ArchivedSources;
use crate::{
    Config, Database, LoadError, Target,
    backup::{Meter, contents},
    catalog::{
        change_catalog,
        names::{STAGING_SUFFIX, unknown_table},
        read_catalog, settled, source_numbered,
    },
    history::rename_retired,
    lease::Lease,
    leftovers,
    packs::PackFiles,
    write::{reservation::take_numbers, write_source},
};

/// A table of a backup, and its names in the database.
pub(super) struct Staged {
    /// The table as it is saved; after its sources come those that only snapshots have.
    pub(super) entry: TableEntry,
    /// The number of its own sources; `None` if only snapshots have the table.
    own_sources: Option<usize>,
    dataset: String,
    name: String,
    staging: String,
}

impl Staged {
    pub(super) fn new(table: &TableEntry, rename: Option<&(String, String)>) -> Self {
        let (dataset, name) = rename.cloned().unwrap_or_else(|| (table.dataset.clone(), table.name.clone()));
        let staging = format!("{name}{STAGING_SUFFIX}");
        Self { entry: table.clone(), own_sources: Some(table.sources.len()), dataset, name, staging }
    }

    /// Several such tables may have had one name, and their datasets may be gone.
    pub(super) fn for_snapshots(table: &TableEntry, number: usize) -> Self {
        let (dataset, name) = ("main".to_owned(), table.name.clone());
        let staging = format!("{name} of snapshots, {number}{STAGING_SUFFIX}");
        Self { entry: table.clone(), own_sources: None, dataset, name, staging }
    }

    pub(super) fn is_for(&self, table: &TableEntry) -> bool {
        (self.entry.id, self.entry.kind) == (table.id, table.kind)
    }

    pub(super) fn add_sources(&mut self, table: &TableEntry) {
        let known: HashSet<_> = self.entry.sources.iter().map(|source| source.id).collect();
        self.entry.sources.extend(table.sources.iter().filter(|source| !known.contains(&source.id)).cloned());
    }

    pub(super) fn bytes(&self) -> u64 {
        self.entry.sources.iter().map(|source| source.bytes).sum()
    }

    /// Whether the sources of a table are described as the first saved ones, under any ids.
    fn begins_with(&self, table: &TableEntry) -> bool {
        let is_same = |(own, saved): (&SourceSummary, &SourceSummary)| {
            SourceSummary { id: saved.id, ..own.clone() } == *saved
        };
        table.kind == self.entry.kind
            && table.sources.len() <= self.entry.sources.len()
            && table.sources.iter().zip(&self.entry.sources).all(is_same)
    }

    fn exists(&self, table: &str) -> LoadError {
        LoadError::TableExists { dataset: self.dataset.clone(), table: table.to_owned() }
    }

    fn changed(&self) -> LoadError {
        LoadError::TableChanged { dataset: self.dataset.clone(), table: self.staging.clone() }
    }

    fn check_free(&self, catalog: &Catalog) -> Result<(), LoadError> {
        match self.own_sources.is_some() && catalog.has_name(&self.dataset, &self.name) {
            true => Err(self.exists(&self.name)),
            false => Ok(()),
        }
    }
}

/// Returns the table of the database that stands for the reference of a saved one.
pub(super) fn reference(catalog: &Catalog, saved: &Catalog, table: &TableEntry) -> Option<TableId> {
    let old = saved.reference_of(table)?;
    let new = catalog.table(&old.dataset, &old.name)?;
    (new.kind == TableKind::Sequences && new.contigs == old.contigs).then_some(new.id)
}

/// Gives a restored table its roster, and the database the names of those of its people whom it does not know.
fn keep_people(catalog: &mut Catalog, (saved, entry): (&People, &TableEntry), table: TableId) {
    let (roster, known) = (saved.rosters.get(&entry.id), Arc::clone(&catalog.lifecycle.people));
    let listed = entry.sources.iter().filter_map(|source| saved.sources.get(&source.id));
    let ids = listed
        .flat_map(|own| own.ids.iter())
        .chain(roster.iter().flat_map(|own| own.ids.iter()).map(|(_, id)| id));
    let (saved, known, people) = (saved.by_id(), known.by_id(), catalog.people_mut());
    for person in ids.filter(|id| !known.contains_key(id)).filter_map(|id| saved.get(id)) {
        people.put(Arc::clone(person));
    }
    people.rosters.extend(roster.map(|roster| (table, roster.clone())));
}

pub(super) struct Job<'a> {
    pub(super) database: &'a Database,
    pub(super) target: &'a Arc<Target>,
    pub(super) config: &'a Config,
    pub(super) backup: &'a Backup,
    pub(super) files: Arc<PackFiles>,
    pub(super) archived: ArchivedSources,
    pub(super) meter: Meter<'a>,
}

impl Job<'_> {
    /// Restores a table, whose temporary one may be `filled` already; returns false if the database has it, with the
    /// same columns and content.
    pub(super) fn restore(&self, table: &Staged, filled: Option<TableEntry>) -> Result<bool, LoadError> {
        let catalog = read_catalog(self.database)?;
        if let Some(own) = catalog.table(&table.dataset, &table.name)
            && Some(own.sources.len()) == table.own_sources
            && own.columns(false).fields() == table.entry.columns(false).fields()
            && self.has_first_sources(own, table)?
        {
            return self.meter.add(table.bytes()).map(|()| false);
        }
        let filled = table.own_sources.map(|_| filled.map_or_else(|| self.fill(table), Ok)).transpose()?;
        let (catalog, ()) = change_catalog(self.database, |catalog, _| match &filled {
            Some(filled) => self.give_name(catalog, table, filled),
            None => {
                catalog.tables.retain(|own| (&own.dataset, &own.name) != (&table.dataset, &table.staging));
                Ok(())
            }
        })?;
        if table.own_sources != Some(table.entry.sources.len()) {
            rename_retired(self.database, catalog.version, &table.name)?;
        }
        Ok(true)
    }

    /// Whether the sources of a table are the first saved ones, by their content (BACKUP-1).
    fn has_first_sources(&self, own: &TableEntry, table: &Staged) -> Result<bool, LoadError> {
        if !table.begins_with(own) {
            return Ok(false);
        }
        for (source, saved) in own.sources.iter().zip(&table.entry.sources) {
            let packs = contents::saved(self.target, self.backup, &table.entry, saved)?;
            if !contents::has_content(self.database, own, source, &packs)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Gives the temporary table all sources that it lacks, and returns it.
    pub(super) fn fill(&self, table: &Staged) -> Result<TableEntry, LoadError> {
        let Staged { entry: saved, dataset, staging, .. } = table;
        let (_, mut filled) = change_catalog(self.database, |catalog, _| {
            table.check_free(catalog)?;
            if let Some(begun) = catalog.table(dataset, staging) {
                return Ok(begun.clone());
            }
            catalog.add_dataset(dataset);
            // Later sources are named by their numbers, and must not get the name of a restored one.
            catalog.next_source = catalog.next_source.max(self.backup.manifest.catalog.next_source);
            let new = catalog.add_table(dataset, staging, saved.kind);
            (new.contigs, new.tags, new.schema) =
                (saved.contigs.clone(), saved.tags.clone(), Arc::clone(&saved.schema));
            Ok(new.clone())
        })?;
        if !self.has_first_sources(&filled, table)? {
            return Err(table.exists(staging));
        }
        self.meter.add(filled.sources.iter().map(|source| source.bytes).sum())?;
        for source in saved.sources.iter().skip(filled.sources.len()) {
            let id = self.write(table, source, filled.sources.len())?;
            filled.sources.push(SourceSummary { id, ..source.clone() });
        }
        Ok(filled)
    }

    fn give_name(&self, catalog: &mut Catalog, table: &Staged, filled: &TableEntry) -> Result<(), LoadError> {
        let (Staged { entry, dataset, name, staging, .. }, saved) = (table, &self.backup.manifest.catalog);
        table.check_free(catalog)?;
        let reference = reference(catalog, saved, entry);
        let own = catalog.table_mut(dataset, staging).filter(|own| own.sources == filled.sources);
        let own = own.ok_or_else(|| table.changed())?;
        *own = TableEntry {
            id: own.id,
            dataset: dataset.clone(),
            name: name.clone(),
            reference,
            ..entry.clone()
        };
        own.sources.truncate(table.own_sources.unwrap_or(0));
        own.renumber_sources(&Vec::from_iter(filled.sources.iter().map(|source| source.id)));
        keep_people(catalog, (saved.people(), entry), filled.id);
        for index in saved.lifecycle.value_indexes.iter().filter(|index| index.table == entry.id) {
            // The table that was backed up may still be here.
            let is_taken = catalog
                .value_indexes()
                .any(|(own, other)| own.dataset == *dataset && other.name == index.name);
            let name = if is_taken { format!("{name}_{}", index.name) } else { index.name.clone() };
            catalog.lifecycle.value_indexes.push(ValueIndex { table: filled.id, name, ..index.clone() });
        }
        Ok(())
    }

    /// Writes a source with a journal, as a load does, and adds it to the temporary table, which has `position` others.
    fn write(&self, table: &Staged, source: &SourceSummary, position: usize) -> Result<SourceId, LoadError> {
        let (database, Staged { dataset, staging, .. }) = (self.database, table);
        let (packs, archived) =
            (contents::saved(self.target, self.backup, &table.entry, source)?, self.archived.get(&source.id));
        let unknown = || unknown_table(dataset, staging);
        let (reserved, ()) = take_numbers(database, (dataset, staging), |catalog| {
            Ok((Some(catalog.table(dataset, staging).ok_or_else(unknown)?.id), ()))
        })?;
        let ids = (reserved.table, reserved.source);
        let written = write_source(database, ids, self.config, |mut writer| {
            for pack in &packs.0 {
                // An archived source needs only its index, which is in the last pack.
                if archived.is_none() || packs.0.last() == Some(pack) {
                    let mut values = self.files.directory_of(pack).read(pack, ids)?;
                    values.retain(|(key, _)| {
                        archived.is_none() || !matches!(key, Key::Block(_) | Key::Chunk(_))
                    });
                    writer.put_pieces(values);
                }
                self.meter.add(pack.bytes)?;
                if writer.has_failed() {
                    break;
                }
            }
            Ok(writer.finish().1)
        });
        let published = written.and_then(|journal_parts| {
            let changed = change_catalog(database, |catalog, transaction| {
                // LOAD-3: data that others have collected must not become visible.
                transaction.conditions.extend(reserved.live.lease().map(Lease::is_held));
                let batch = &mut transaction.batch;
                (0..journal_parts)
                    .for_each(|part| _ = batch.delete(JournalEntry::key(ids.0, ids.1, part).to_bytes()));
                batch.put(packs_key(ids.0, ids.1), packs.to_bytes());
                if let Some(entry) = archived {
                    batch.put(archive_key(ids.0, ids.1), entry.to_bytes());
                }
                let own =
                    catalog.table_mut(dataset, staging).filter(|own| own.id == ids.0).ok_or_else(unknown)?;
                if own.sources.len() != position {
                    return Err(table.changed());
                }
                own.sources.push(SourceSummary { id: ids.1, ..source.clone() });
                if let Some(listed) = self.backup.manifest.catalog.people().sources.get(&source.id) {
                    catalog.people_mut().sources.insert(ids.1, listed.clone());
                }
                Ok(())
            });
            settled(database, changed, |catalog| source_numbered(catalog, ids.0, ids.1).map(drop))
        });
        published.map(|_| ids.1).inspect_err(|error| leftovers::undo(database, ids.0, ids.1, error))
    }
}
