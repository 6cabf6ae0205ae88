//! Makes an ingest visible: one transaction on the catalog, which also ends its journal.

use std::collections::HashSet;

use genomdb_layout::{
    catalog::{Catalog, JournalEntry, SourceSummary, TableEntry, TableKind},
    index::IndexSummary,
    key::SourceId,
};
use genomdb_storage::{StorageError, Transaction};

use super::{IngestMode, Job, Unpublished, Written, compact::is_merged};
use crate::{
    Draft, Garbage, LoadError,
    catalog::{names::free_name, read_catalog, settled, source_numbered, try_change_together},
    clock::now_ms,
    lease::Lease,
    write::{replaced::Replaced, reservation::Reservation},
};

/// The reasons for which rows do not become visible.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error("another writer has added rows, whose keys are not yet compared")]
    UncheckedKeys,
    #[error(transparent)]
    Failed(#[from] LoadError),
}

/// Makes the rows visible, as a source of this name if one is given, together with other rows; returns the name of
/// their source, and the replaced sources.
///
/// LOAD-1: this one transaction makes all rows visible, and all replaced sources invisible.
pub(super) fn publish(
    job: &Job<'_>,
    written: &Written,
    name: Option<&str>,
    others: Option<&Unpublished<'_>>,
    replaced: Option<&Replaced>,
) -> Result<(Option<String>, Option<Garbage>), LoadError> {
    let mut checked = HashSet::new();
    let changed = loop {
        job.check_keys(written, replaced, &mut checked)?;
        let changed = try_change_together(job.database, &mut |catalog, transaction| {
            if let Some(others) = others {
                others.add_to(catalog, transaction)?;
            }
            if let Some(replaced) = replaced {
                replaced.remove(catalog);
            }
            if !job.unchecked(catalog, written, &checked).is_empty() {
                return Err(Refusal::UncheckedKeys);
            }
            Ok(job.add_to(catalog, transaction, (written, name))?)
        });
        match changed {
            Ok(changed) => break Ok(changed),
            Err(Refusal::Failed(error)) => break Err(error),
            Err(Refusal::UncheckedKeys) => {}
        }
    };
    let unknown = match &changed {
        Err(LoadError::Storage(error @ StorageError::Unknown { .. })) => Some(error.clone()),
        _ => None,
    };
    let find = |catalog: &Catalog| match job.added_to(catalog, written) {
        None if job.may_be_merged(catalog) => unknown.map(Err),
        found => found.map(Ok),
    };
    let (catalog, name) = settled(job.database, changed.map(|(catalog, name)| (catalog, Ok(name))), find)?;
    let name = name?;
    Ok((name, (job.request.mode == IngestMode::Replace).then(|| Garbage::new(job.database, catalog.version))))
}

impl Job<'_> {
    /// Returns the sources that may have a key of the new rows.
    fn unchecked(
        &self,
        catalog: &Catalog,
        written: &Written,
        checked: &HashSet<SourceId>,
    ) -> Vec<SourceSummary> {
        if written.keys.is_empty() || self.request.mode == IngestMode::Replace {
            return Vec::new();
        }
        let table = catalog
            .tables
            .iter()
            .filter(|table| table.id == self.reservation.table && table.schema == self.schema);
        table
            .flat_map(|table| &table.sources)
            .filter(|source| !checked.contains(&source.id))
            .cloned()
            .collect()
    }

    /// Compares the keys of the new rows with those of the sources that are not yet `checked`.
    fn check_keys(
        &self,
        written: &Written,
        replaced: Option<&Replaced>,
        checked: &mut HashSet<SourceId>,
    ) -> Result<(), LoadError> {
        if written.keys.is_empty() {
            return Ok(());
        }
        let _unerased = self.database.pin_before_reading();
        let mut catalog = Catalog::clone(&*read_catalog(self.database)?);
        replaced.inspect(|replaced| replaced.remove(&mut catalog));
        for source in self.unchecked(&catalog, written, checked) {
            written.keys.check(self.database, self.reservation.table, &source)?;
            checked.insert(source.id);
        }
        Ok(())
    }

    /// Has a transaction make the written values permanent.
    pub(super) fn end_journal(&self, transaction: &mut Transaction, written: &Written) {
        // LOAD-3: data that others have collected must not become visible.
        transaction.conditions.extend(self.reservation.live.lease().map(Lease::is_held));
        transaction.batch.append(written.pending.clone());
        let Reservation { table, source, .. } = self.reservation;
        for part in 0..written.journal_parts {
            transaction.batch.delete(JournalEntry::key(table, source, part).to_bytes());
        }
    }

    /// Returns the name of the new source, if there is one.
    pub(super) fn add_to(
        &self,
        catalog: &mut Catalog,
        transaction: &mut Transaction,
        (written, source_name): (&Written, Option<&str>),
    ) -> Result<Option<String>, LoadError> {
        let (dataset, name) = (&self.request.dataset, &self.request.table);
        let known = self.request.find(catalog)?;
        let same_table = match known {
            Some(table) => table.id == self.reservation.table,
            None => !self.reservation.table_exists,
        };
        // The chunks were written with the columns that the table had at the beginning.
        if !same_table || self.request.schema_of(known)? != self.schema {
            return Err(LoadError::TableChanged { dataset: dataset.clone(), table: name.clone() });
        }
        if known.is_none() {
            let table = TableEntry::new(self.reservation.table, dataset, name, TableKind::Rows);
            catalog.tables.push(table.into());
        }
        let table = catalog.table_mut(dataset, name);
        let table = table.expect("the table was there, or was pushed");
        if let Some(name) = source_name
            && table.sources.iter().any(|known| known.name == name)
        {
            let (dataset, table) = (dataset.clone(), self.request.table.clone());
            return Err(LoadError::NameTaken { dataset, table, name: name.to_owned() });
        }
        if let Some(file) = &self.request.file
            && let Some(same) = table.sources.iter().find(|known| known.checksum == written.checksum)
            && written.rows > 0
            && !file.force
        {
            let (file, dataset, table) = (file.path.clone(), dataset.clone(), self.request.table.clone());
            return Err(LoadError::Duplicate { file, dataset, table, existing: same.name.clone() });
        }
        if self.request.mode == IngestMode::Replace {
            *table = TableEntry::new(table.id, dataset, name, TableKind::Rows);
            Draft::of(self.database).inspect(|draft| _ = draft.replaced.lock().insert(table.id));
        }
        table.schema = self.schema.clone();
        Ok(self.push_source(catalog, transaction, (written, source_name)))
    }

    /// Ends the journal, and adds the rows to their table; returns the name of their source, if there are any.
    pub(super) fn push_source(
        &self,
        catalog: &mut Catalog,
        transaction: &mut Transaction,
        (written, name): (&Written, Option<&str>),
    ) -> Option<String> {
        self.end_journal(transaction, written);
        let table =
            catalog.table_mut(&self.request.dataset, &self.request.table).filter(|_| written.rows > 0)?;
        let source = self.summary(written, name, table);
        let name = source.name.clone();
        table.sources.push(source);
        catalog.note_index(self.reservation.source, IndexSummary::of_rows(written.blocks));
        Some(name)
    }

    /// Returns the result of `add_to` if the catalog shows that the change took effect.
    fn added_to(&self, catalog: &Catalog, written: &Written) -> Option<Option<String>> {
        let Reservation { table, source, .. } = self.reservation;
        if written.rows > 0 {
            return Some(Some(source_numbered(catalog, table, source)?.name.clone()));
        }
        // Without rows there is no source to find: the table must have the new columns, and no replaced
        // source.
        let table = catalog.tables.iter().find(|known| known.id == table)?;
        let is_replaced =
            self.request.mode != IngestMode::Replace || table.sources.iter().all(|known| known.id > source);
        (table.schema == self.schema && is_replaced).then_some(None)
    }

    /// Returns whether small sources of the table have been merged since the ingest began; its own may be among them.
    fn may_be_merged(&self, catalog: &Catalog) -> bool {
        let Reservation { table, source, .. } = self.reservation;
        let mut sources =
            catalog.tables.iter().filter(|known| known.id == table).flat_map(|known| &known.sources);
        sources.any(|known| known.id > source && is_merged(known))
    }

    pub(super) fn summary(&self, written: &Written, name: Option<&str>, table: &TableEntry) -> SourceSummary {
        let SourceId(number) = self.reservation.source;
        let file = self.request.file.as_ref();
        // No other source has this number.
        let own_name =
            || file.map_or_else(|| format!("ingest-{number}"), |file| free_name(table, &file.name));
        SourceSummary {
            id: self.reservation.source,
            name: name.map_or_else(own_name, str::to_owned),
            format: file.map_or_else(|| "Arrow".to_owned(), |file| file.format.clone()),
            records: written.rows,
            bytes: written.bytes,
            loaded_at_ms: now_ms(),
            checksum: written.checksum,
            index_root_bytes: u32::try_from(written.index_bytes).unwrap_or(u32::MAX),
            entry_bytes: 0,
            samples: file.and_then(|file| file.sample.clone()).into_iter().collect(),
            read_groups: Vec::new(),
        }
    }
}
