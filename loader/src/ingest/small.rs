//! A few rows for an existing table are written by the transaction that makes them visible.
//!
//! Such rows need no lease and no write of their own, so concurrent INSERTs share all their writes.

use std::{cell::RefCell, collections::VecDeque};

use arrow_array::RecordBatch;
use genomdb_layout::{
    catalog::{Catalog, TableEntry},
    rows::rows_bytes,
};
use genomdb_storage::{StorageError, WriteBatch};

use super::{IngestMode, IngestReport, IngestRequest, Job, NextRows, Unpublished, Written};
use crate::{
    CancelToken, Database, Draft, LoadError,
    catalog::{change_together, latest_catalog, live::Live},
    write::{Failure, journaled::JournaledWriter, reservation::Reservation},
};

/// The most bytes of rows that go with a change of the catalog.
const ROWS_BYTES_MAX: usize = 16 << 10;

/// The first batches of an ingest.
#[derive(Default)]
pub(super) struct Head {
    batches: VecDeque<RecordBatch>,
    /// Whether no batch follows.
    is_all: bool,
}

impl Head {
    /// Reads batches until they are too many for one transaction; none if the table is not known to take them.
    pub(super) fn read(
        database: &Database,
        request: &IngestRequest,
        next: &mut NextRows<'_>,
    ) -> Result<Self, LoadError> {
        let (mut head, mut bytes) = (Self::default(), 0);
        if Draft::of(database).is_some() || destination(request, &latest_catalog(database).catalog).is_none()
        {
            return Ok(head);
        }
        while bytes <= ROWS_BYTES_MAX && !head.is_all {
            let batch = next()?;
            head.is_all = batch.is_none();
            bytes += batch.as_ref().map_or(0, |batch| rows_bytes(batch).max(1));
            head.batches.extend(batch);
        }
        Ok(head)
    }

    /// Returns the batches again, and then those of `next`.
    pub(super) fn next_or(&mut self, next: &mut NextRows<'_>) -> Result<Option<RecordBatch>, LoadError> {
        match self.batches.pop_front() {
            None if !self.is_all => next(),
            batch => Ok(batch),
        }
    }

    /// Adds the rows to the table if they are all; `None` if they have to be written as a load writes them.
    pub(super) fn ingest(
        &self,
        database: &Database,
        request: &IngestRequest,
        cancel: &CancelToken,
    ) -> Result<Option<IngestReport>, LoadError> {
        if !self.is_all {
            return Ok(None);
        }
        let (_, taken) = change_together(database, |catalog, _| {
            let table = destination(request, catalog).map(|table| (table.id, table.schema.clone()));
            Ok(table.map(|table| (table, catalog.take_source_id())))
        })?;
        let Some(((table, schema), source)) = taken else { return Ok(None) };
        let live = Live::load(database, table, source, None, None);
        let reservation = Reservation { table, source, table_exists: true, live };
        let job = Job { database, request, schema, reservation };
        let (pending, failure) = (RefCell::new(WriteBatch::new()), Failure::default());
        let keep = |batch| _ = pending.borrow_mut().append(batch);
        let mut batches = self.batches.iter().cloned();
        let writer = JournaledWriter::new((table, source), usize::MAX, &keep, &failure);
        let written = job.fill(writer, &mut || Ok(batches.next()), cancel)?;
        cancel.check()?;
        let rows = Unpublished { job, written: Written { pending: pending.take(), ..written } };
        match rows.publish(request.name.as_deref(), None, None) {
            // For the writes of a load, the history gives way.
            Err(LoadError::Storage(StorageError::DiskFull { .. } | StorageError::NodeFull { .. })) => {
                Ok(None)
            }
            published => published.map(Some),
        }
    }
}

/// Returns the table, if the rows can be appended to it and do not go straight into an archive.
fn destination<'a>(request: &IngestRequest, catalog: &'a Catalog) -> Option<&'a TableEntry> {
    let table = request.find(catalog).ok()?.filter(|_| request.mode != IngestMode::Replace)?;
    let is_archived = catalog.lifecycle.archive_rules.iter().any(|rule| rule.table == table.id);
    (!is_archived && request.schema_of(Some(table)).is_ok()).then_some(table)
}
