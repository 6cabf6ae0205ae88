//! A table of records that a query copied becomes a plain table, in the transaction that adds rows to it.

use arrow_array::RecordBatch;
use arrow_schema::SchemaRef;
use genomdb_layout::catalog::{
    Catalog, TableEntry,
    people::{Listed, NameHash, Roster},
};

use super::{IngestMode, IngestReport, IngestRequest, NextRows, Unpublished, write};
use crate::{
    CancelToken, Database, Garbage, LoadError,
    catalog::{change_catalog, settled, source_numbered},
    ingest::columns::check_columns,
};

/// The conversion of a copied table into a plain one.
pub struct Conversion<'a> {
    table: TableEntry,
    schema: SchemaRef,
    rows: Box<NextRows<'a>>,
}

impl<'a> Conversion<'a> {
    /// Describes the conversion of a table, with its columns and its rows as a plain table has them.
    pub fn new(
        table: TableEntry,
        schema: SchemaRef,
        rows: impl FnMut() -> Result<Option<RecordBatch>, LoadError> + 'a,
    ) -> Self {
        Self { table, schema, rows: Box::new(rows) }
    }

    /// Converts the table and appends rows as [`ingest`](super::ingest) does: both or neither. Blocks.
    ///
    /// # Errors
    ///
    /// As [`ingest`](super::ingest); [`LoadError::TableChanged`] if another client has changed the table.
    #[doc(hidden)]
    pub fn append_rows(
        mut self,
        database: &Database,
        request: &IngestRequest,
        next: &mut dyn FnMut() -> Result<Option<RecordBatch>, LoadError>,
        cancel: &CancelToken,
    ) -> Result<IngestReport, LoadError> {
        check_columns(&self.schema, &request.schema).map_err(|mismatch| request.columns(mismatch))?;
        let request =
            IngestRequest { mode: IngestMode::Replace, schema: self.schema.clone(), ..request.clone() };
        let new = write(database, &request, next, cancel)?;
        if new.written.rows == 0 {
            new.undo(&LoadError::Cancelled);
            return Ok(new.report(None, None));
        }
        let old = write(database, &request, &mut self.rows, cancel).inspect_err(|error| new.undo(error))?;
        let published = cancel.check().and_then(|()| self.publish(database, &old, &new));
        published.inspect_err(|error| [&old, &new].into_iter().for_each(|rows| rows.undo(error)))
    }

    fn publish(
        &self,
        database: &Database,
        old: &Unpublished<'_>,
        new: &Unpublished<'_>,
    ) -> Result<IngestReport, LoadError> {
        let TableEntry { id, dataset, name, .. } = &self.table;
        let changed = change_catalog(database, |catalog, transaction| {
            if catalog.table(dataset, name) != Some(&self.table) || new.job.reservation.table != *id {
                return Err(LoadError::TableChanged { dataset: dataset.clone(), table: name.clone() });
            }
            keep_sample_ids(catalog, &self.table);
            old.add_to(catalog, transaction)?;
            Ok(new.job.push_source(catalog, transaction, (&new.written, new.job.request.name.as_deref())))
        });
        let find = |catalog: &Catalog| {
            source_numbered(catalog, *id, new.job.reservation.source).map(|source| Some(source.name.clone()))
        };
        let (catalog, source) = settled(database, changed, find)?;
        Ok(new.report(source, Some(Garbage::new(database, catalog.version))))
    }
}

/// Gives the plain table the ids of the samples of its records.
fn keep_sample_ids(catalog: &mut Catalog, table: &TableEntry) {
    let mut roster = Roster::new();
    for source in &table.sources {
        let names = source.samples.iter().map(|name| NameHash::new(name));
        roster.extend(names.zip(catalog.people().ids(source, &source.samples).iter().copied()));
    }
    if !roster.is_empty() {
        catalog.people_mut().rosters.insert(table.id, Listed::new(roster));
    }
}
