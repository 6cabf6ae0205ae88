//! Changed copies replace sources of a plain table, in one transaction.

use std::sync::Arc;

use arrow_array::{BooleanArray, RecordBatch};
use arrow_schema::SchemaRef;
use genomdb_layout::{
    catalog::{Catalog, SourceSummary, TableEntry, unique_keys},
    index::IndexSummary,
};
use genomdb_storage::Transaction;

use super::{
    EditedRows, IngestMode, IngestRequest, Keys, Unpublished, compact, edit::Steps, merged::MergedInserts,
    write_by_rule,
};
use crate::{
    CancelToken, Config, Database, Garbage, LoadError,
    catalog::{change_catalog, names::is_unnamed, settled, source_numbered},
    write::carry_over,
};

/// A change of the rows or the columns of a plain table.
#[derive(Debug)]
pub struct Rewrite {
    /// The table as it was read. Its version must stay pinned.
    pub table: TableEntry,
    /// Its new columns.
    pub schema: SchemaRef,
    /// Conditions and writes that belong to the change.
    pub transaction: Transaction,
    /// The limits.
    pub config: Config,
}

/// A step of a [`Rewrite`]: rows of the current source, or its end, with the INSERTs that remain in a changed one.
pub(crate) enum Step {
    Rows(RecordBatch),
    Changed(MergedInserts),
    Unchanged,
}

/// The next step of a source; `None` is the end of the table.
type NextStep<'s, 'a> = dyn FnMut(Option<&'s SourceSummary>) -> Result<Step, LoadError> + 'a;

/// A source, its copy, and the INSERTs in that.
type Copies<'a> = Vec<(&'a SourceSummary, Unpublished<'a>, MergedInserts)>;

impl Rewrite {
    /// Writes copies from all rows of the table in their order, and makes them visible, all or none; returns the data of
    /// the old sources. Blocks.
    ///
    /// A copy keeps the index and the name of its source; one without rows removes it. Sources without a chosen row stay.
    ///
    /// # Errors
    ///
    /// [`LoadError::TableChanged`] if another client has changed the table; if the rows repeat a key, or are more or
    /// fewer than those of the table; if `next` or the storage fails; if cancelled.
    #[doc(hidden)]
    pub fn edit_rows(
        &self,
        database: &Database,
        next: &mut dyn FnMut() -> Result<Option<EditedRows>, LoadError>,
        cancel: &CancelToken,
    ) -> Result<Option<Garbage>, LoadError> {
        self.edit_sources(database, (&|_| true, false), next, cancel)
    }

    /// As [`Rewrite::edit_rows`]; [`finish_archiving`](crate::archiving::finish_archiving) then archives the copies of archived sources.
    ///
    /// # Errors
    ///
    /// As [`Rewrite::edit_rows`].
    #[doc(hidden)]
    pub fn edit_rows_in_place(
        &self,
        database: &Database,
        next: &mut dyn FnMut() -> Result<Option<EditedRows>, LoadError>,
        cancel: &CancelToken,
    ) -> Result<Option<Garbage>, LoadError> {
        self.edit_sources(database, (&|_| true, true), next, cancel)
    }

    fn edit_sources(
        &self,
        database: &Database,
        (is_edited, keeps_archives): (&dyn Fn(&SourceSummary) -> bool, bool),
        next: &mut dyn FnMut() -> Result<Option<EditedRows>, LoadError>,
        cancel: &CancelToken,
    ) -> Result<Option<Garbage>, LoadError> {
        let mut steps = Steps::new(database, &self.table, next);
        let mut next = |source| match source {
            Some(source) if is_edited(source) => steps.next(source),
            Some(_) => Ok(Step::Unchanged),
            None => steps.finish().map(|()| Step::Unchanged),
        };
        self.run_steps(database, (&mut next, keeps_archives), cancel)
    }

    pub(crate) fn run_steps<'s>(
        &'s self,
        database: &Database,
        (next, keeps_archives): (&mut NextStep<'s, '_>, bool),
        cancel: &CancelToken,
    ) -> Result<Option<Garbage>, LoadError> {
        let (dataset, table) = (self.table.dataset.clone(), self.table.name.clone());
        let (schema, config, mode) = (Arc::clone(&self.schema), self.config.clone(), IngestMode::Replace);
        let request = IngestRequest { dataset, table, mode, schema, name: None, file: None, config };
        let mut copies = Vec::new();
        let done = self
            .write((database, &request), (next, keeps_archives), &mut copies, cancel)
            .and_then(|()| self.publish(database, &copies, keeps_archives));
        done.inspect_err(|error| copies.iter().for_each(|(_, copy, _)| copy.undo(error)))
    }

    fn write<'s: 'a, 'a>(
        &'s self,
        (database, request): (&'a Database, &'a IngestRequest),
        (next, keeps_archives): (&mut NextStep<'s, '_>, bool),
        copies: &mut Copies<'a>,
        cancel: &CancelToken,
    ) -> Result<(), LoadError> {
        let (mut keys, mut unread) = (Keys::new(&self.table.name, &self.schema)?, Vec::new());
        for source in &self.table.sources {
            let (mut first, mut changed) = (Some(next(Some(source))?), None);
            if matches!(first, Some(Step::Unchanged)) {
                unread.push(source);
                continue;
            }
            let mut rows = || match first.take().map_or_else(|| next(Some(source)), Ok)? {
                Step::Rows(batch) => keys.add(&batch).map(|()| Some(batch)),
                Step::Changed(inserts) => {
                    changed = Some(inserts);
                    Ok(None)
                }
                Step::Unchanged => Ok(None),
            };
            let copy = write_by_rule((database, request), !keeps_archives, &mut rows, cancel)?;
            match changed {
                Some(inserts) => copies.push((source, copy, inserts)),
                None => copy.undo(&LoadError::Cancelled),
            }
        }
        next(None)?;
        unread.into_iter().try_for_each(|source| keys.check(database, self.table.id, source))?;
        cancel.check()
    }

    fn publish(
        &self,
        database: &Database,
        copies: &Copies<'_>,
        keeps_archives: bool,
    ) -> Result<Option<Garbage>, LoadError> {
        if copies.is_empty() && (!self.table.sources.is_empty() || self.schema == self.table.schema) {
            return Ok(None);
        }
        let kept = copies.iter().filter(|(_, copy, _)| keeps_archives && copy.written.rows > 0);
        let archives = carry_over(
            database,
            self.table.id,
            kept.map(|(old, copy, _)| (old.id, copy.job.reservation.source)),
        )?;
        let changed = change_catalog(database, |catalog, transaction| {
            transaction.batch.append(archives.clone());
            transaction.conditions.extend(self.transaction.conditions.iter().cloned());
            transaction.batch.append(self.transaction.batch.clone());
            self.apply(catalog, transaction, copies)
        });
        let find = |catalog: &Catalog| {
            let has = |source| source_numbered(catalog, self.table.id, source).is_some();
            let is_in_place = |(old, copy, _): &(&SourceSummary, Unpublished<'_>, _)| {
                !has(old.id) && (copy.written.rows == 0 || has(copy.job.reservation.source))
            };
            let table = catalog.tables.iter().find(|table| table.id == self.table.id)?;
            (table.schema == self.schema && copies.iter().all(is_in_place)).then_some(())
        };
        Ok(Some(Garbage::new(database, settled(database, changed, find)?.0.version)))
    }

    /// Whether the change applies to the table as it is now. Rows that were inserted meanwhile count as inserted
    /// afterwards, if these could have been the same.
    fn applies_to(&self, now: &TableEntry) -> bool {
        let TableEntry { id, schema, sources, .. } = &self.table;
        let takes_more = || *schema == self.schema && unique_keys(schema).is_empty();
        (now.id, &now.schema) == (*id, schema)
            && now.sources.starts_with(sources)
            && (now.sources.len() == sources.len() || takes_more())
    }

    fn apply(
        &self,
        catalog: &mut Catalog,
        transaction: &mut Transaction,
        copies: &Copies<'_>,
    ) -> Result<(), LoadError> {
        let TableEntry { id, dataset, name, .. } = &self.table;
        let has_own_copies = copies.iter().all(|(_, copy, _)| copy.job.reservation.table == *id);
        let table = catalog.table_mut(dataset, name).filter(|now| has_own_copies && self.applies_to(now));
        let table =
            table.ok_or_else(|| LoadError::TableChanged { dataset: dataset.clone(), table: name.clone() })?;
        table.schema = Arc::clone(&self.schema);
        for (old, Unpublished { job, written }, inserts) in copies {
            job.end_journal(transaction, written);
            let mut new = job.summary(written, Some(&old.name), table);
            new.entry_bytes = inserts.put(&mut transaction.batch, *id, new.id);
            if !is_unnamed(old) {
                let SourceSummary { format, checksum, samples, loaded_at_ms, .. } = SourceSummary::clone(old);
                new = SourceSummary { format, checksum, samples, loaded_at_ms, ..new };
            }
            if let Some(index) = table.sources.iter().position(|source| source.id == old.id) {
                table.sources.splice(index..=index, (written.rows > 0).then_some(new));
            }
        }
        for (_, Unpublished { job, written }, _) in copies.iter().filter(|(_, copy, _)| copy.written.rows > 0)
        {
            catalog.note_index(job.reservation.source, IndexSummary::of_rows(written.blocks));
        }
        Ok(())
    }
}

/// Removes the rows of an INSERT whose source has been merged with others; `None` if the table has no such rows.
pub(crate) fn drop_merged_insert(
    database: &Database,
    (dataset, table): (&str, &str),
    name: &str,
) -> Result<Option<Garbage>, LoadError> {
    let (_pin, catalog) = database.pin_newest()?;
    let Some(table) = catalog.table(dataset, table) else { return Ok(None) };
    for source in table.sources.iter().filter(|source| compact::is_merged(source) && is_unnamed(source)) {
        let Some(dropped) = MergedInserts::read(database, table, source)?.rows_of(name) else { continue };
        let (mut blocks, mut start) = (compact::blocks(database, table, std::slice::from_ref(source))?, 0);
        let mut next = || {
            let Some(batch) = blocks.next().transpose()? else { return Ok(None) };
            let rows = start..start + batch.num_rows() as u64;
            start = rows.end;
            let chosen = BooleanArray::from(Vec::from_iter(rows.map(|row| dropped.contains(&row))));
            Ok(Some(EditedRows::deleted(batch, chosen)))
        };
        let (transaction, config) = Default::default();
        let rewrite =
            Rewrite { table: table.clone(), schema: Arc::clone(&table.schema), transaction, config };
        return rewrite.edit_sources(
            database,
            (&|known| known.id == source.id, false),
            &mut next,
            &CancelToken::new(),
        );
    }
    Ok(None)
}
