//! Writes record batches into a table of rows: all of them at once, or nothing.

mod blocks;
pub(crate) mod columns;
mod compact;
mod conversion;
mod cut;
mod edit;
mod keys;
pub(crate) mod merged;
mod publish;
pub(crate) mod rewrite;
mod small;

use arrow_array::RecordBatch;
use arrow_schema::SchemaRef;
use genomdb_layout::{
    catalog::{Catalog, TableEntry, TableKind},
    key::{SourceId, TableId},
    rows::check_schema,
};
use genomdb_storage::{Transaction, WriteBatch};

use self::{blocks::BlockWriter, columns::check_columns, cut::RowCutter, keys::Keys};
use crate::{
    CancelToken, Config, Database, Garbage, LoadError, OtherKind,
    catalog::policy::StorageQuota,
    leftovers,
    write::{
        journaled::JournaledWriter,
        replaced::Replaced,
        reservation::{Reservation, take_numbers},
        write_source,
    },
};

pub use compact::{columns_of, compact, rows_of, small_sources};
pub use conversion::Conversion;
pub use edit::EditedRows;
pub use rewrite::Rewrite;
pub(crate) use rewrite::drop_merged_insert;

/// The treatment of a table that exists, and of one that does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IngestMode {
    /// The table is made; there must be none of its name.
    Create,
    /// The rows are added to a table that must be there, with the same columns.
    Append,
    /// These columns and rows replace all that the table had before.
    Replace,
    /// The table is made, or added to if it is there.
    CreateOrAppend,
}

/// The table, the columns and the source of new rows.
#[derive(Clone, Debug)]
pub struct IngestRequest {
    /// The dataset of the table.
    pub dataset: String,
    /// The table.
    pub table: String,
    /// The treatment of a table that exists, and of one that does not.
    pub mode: IngestMode,
    /// The columns of all batches.
    pub schema: SchemaRef,
    /// The name of the rows' source; an error if the table has a source of that name. Default: a new name.
    pub name: Option<String>,
    /// The file from which the rows come, if they do.
    pub file: Option<RowsFile>,
    /// The limits.
    pub config: Config,
}

/// A file whose rows are written.
#[derive(Clone, Debug)]
pub struct RowsFile {
    /// The file, as messages name it.
    pub path: String,
    /// The name of the file, which the source gets.
    pub name: String,
    /// The format.
    pub format: String,
    /// The sample that the file belongs to, if the user named one.
    pub sample: Option<String>,
    /// Whether the rows are written even if the table has the same already.
    pub force: bool,
}

/// The result of an ingest.
#[derive(Debug)]
pub struct IngestReport {
    /// The table.
    pub table: TableId,
    /// The number of the source.
    pub source_id: SourceId,
    /// The name of the source that the rows became; none without rows.
    pub source: Option<String>,
    /// The rows.
    pub rows: u64,
    /// The blocks that they became.
    pub blocks: u32,
    /// The bytes of the blocks.
    pub bytes: u64,
    /// The data of the table that was replaced.
    pub garbage: Option<Garbage>,
}

/// The batches, until `None`.
pub(crate) type NextRows<'a> = dyn FnMut() -> Result<Option<RecordBatch>, LoadError> + 'a;

/// Writes batches into a table of rows: all of them at once, or nothing.
///
/// The steps are those of [`load()`](crate::load()), with the same journal and the same leases. The rows keep
/// their order. On any error, and when `cancel` is set, what was written is removed again; if even that fails,
/// as after a crash, the next load or ingest removes it.
///
/// Blocks, and calls `next` from this thread.
///
/// # Errors
///
/// If the table is not as the mode wants it or has other columns; if `next` or the storage fails; if
/// cancelled. The table is then as it was.
pub fn ingest(
    database: &Database,
    request: &IngestRequest,
    next: &mut dyn FnMut() -> Result<Option<RecordBatch>, LoadError>,
    cancel: &CancelToken,
) -> Result<IngestReport, LoadError> {
    let (mut has_rows, mut batches) = (false, std::iter::from_fn(|| next().transpose()).fuse());
    let mut watched = || {
        batches.next().transpose().inspect(|batch| has_rows |= batch.iter().any(|batch| batch.num_rows() > 0))
    };
    match ingest_typed(database, request, &mut watched, cancel) {
        // The columns of an empty data frame have arbitrary types.
        Err(LoadError::Columns { source, .. })
            if matches!(*source, crate::ColumnMismatch::Type { .. })
                && !has_rows
                && batches.all(|batch| batch.is_ok_and(|batch| batch.num_rows() == 0)) =>
        {
            let request = IngestRequest {
                schema: columns::untyped(&request.schema),
                mode: IngestMode::Append,
                ..request.clone()
            };
            ingest_typed(database, &request, &mut || Ok(None), cancel)
        }
        ended => ended,
    }
}

fn ingest_typed(
    database: &Database,
    request: &IngestRequest,
    next: &mut NextRows<'_>,
    cancel: &CancelToken,
) -> Result<IngestReport, LoadError> {
    leftovers::tidy(database);
    let mut head = small::Head::read(database, request, next)?;
    if let Some(report) = head.ingest(database, request, cancel)? {
        return Ok(report);
    }
    let rows = write(database, request, &mut || head.next_or(next), cancel)?;
    let report = cancel.check().and_then(|()| rows.publish(request.name.as_deref(), None, None));
    if let Err(error) = &report {
        rows.undo(error);
    }
    report
}

/// An ingest that is written, but not visible.
pub(crate) struct Unpublished<'a> {
    job: Job<'a>,
    written: Written,
}

/// Writes batches as [`ingest`] does, and makes nothing visible.
pub(crate) fn write<'a>(
    database: &'a Database,
    request: &'a IngestRequest,
    next: &mut NextRows<'_>,
    cancel: &CancelToken,
) -> Result<Unpublished<'a>, LoadError> {
    write_by_rule((database, request), true, next, cancel)
}

/// As [`write()`]; unless it `follows_rule`, no block goes into the archive of the table.
fn write_by_rule<'a>(
    (database, request): (&'a Database, &'a IngestRequest),
    follows_rule: bool,
    next: &mut NextRows<'_>,
    cancel: &CancelToken,
) -> Result<Unpublished<'a>, LoadError> {
    let job = Job::prepare(database, request)?;
    match job.write(follows_rule, next, cancel) {
        Ok(written) => Ok(Unpublished { job, written }),
        Err(error) => {
            job.undo(&error);
            Err(error)
        }
    }
}

/// Checks that the table of a request, if it exists, can take the rows.
pub(crate) fn check(request: &IngestRequest, catalog: &Catalog) -> Result<(), LoadError> {
    request.schema_of(request.find(catalog)?).map(drop)
}

impl Unpublished<'_> {
    /// Makes the rows visible, as a source of this name, together with other rows and in place of another source.
    pub(crate) fn publish(
        &self,
        name: Option<&str>,
        others: Option<&Unpublished<'_>>,
        replaced: Option<&Replaced>,
    ) -> Result<IngestReport, LoadError> {
        let Self { job, written } = self;
        let (source, garbage) = publish::publish(job, written, name, others, replaced)?;
        Ok(self.report(source, garbage))
    }

    fn report(&self, source: Option<String>, garbage: Option<Garbage>) -> IngestReport {
        let Reservation { table, source: source_id, .. } = self.job.reservation;
        let Written { rows, blocks, bytes, .. } = self.written;
        IngestReport { table, source_id, source, rows, blocks, bytes, garbage }
    }

    /// Makes the rows visible with everything else that the transaction changes.
    pub(crate) fn add_to(
        &self,
        catalog: &mut Catalog,
        transaction: &mut Transaction,
    ) -> Result<(), LoadError> {
        self.job.add_to(catalog, transaction, (&self.written, None)).map(drop)
    }

    /// Removes what was written, because the change failed with `error`.
    pub(crate) fn undo(&self, error: &LoadError) {
        self.job.undo(error);
    }
}

impl IngestRequest {
    /// Returns the table if it exists, as the mode wants it.
    fn find<'a>(&self, catalog: &'a Catalog) -> Result<Option<&'a TableEntry>, LoadError> {
        let (dataset, table) = (self.dataset.clone(), self.table.clone());
        if !catalog.datasets.contains(&dataset) {
            return Err(LoadError::UnknownDataset { dataset });
        }
        if catalog.view(&dataset, &table).is_some() {
            return Err(LoadError::NotRows { dataset, table, found: OtherKind::View });
        }
        match (catalog.table(&dataset, &table), self.mode) {
            (Some(known), IngestMode::Replace) if known.is_replaceable() => Ok(Some(known)),
            (Some(known), _) if known.kind != TableKind::Rows => {
                Err(LoadError::NotRows { dataset, table, found: OtherKind::Table(known.kind) })
            }
            (Some(_), IngestMode::Create) => Err(LoadError::TableExists { dataset, table }),
            (None, IngestMode::Append) => Err(LoadError::UnknownTable { dataset, table }),
            (known, _) => Ok(known),
        }
    }

    /// Returns the columns that the table will have, which are its own unless it is replaced.
    fn schema_of(&self, known: Option<&TableEntry>) -> Result<SchemaRef, LoadError> {
        let Some(known) = known.filter(|_| self.mode != IngestMode::Replace) else {
            return Ok(self.schema.clone());
        };
        check_columns(&known.schema, &self.schema).map_err(|mismatch| self.columns(mismatch))?;
        Ok(known.schema.clone())
    }

    fn columns(&self, mismatch: crate::ColumnMismatch) -> LoadError {
        let (dataset, table) = (self.dataset.clone(), self.table.clone());
        LoadError::Columns { dataset, table, source: Box::new(mismatch) }
    }
}

/// An ingest whose columns fit its table.
struct Job<'a> {
    database: &'a Database,
    request: &'a IngestRequest,
    /// The columns of the table after the ingest.
    schema: SchemaRef,
    reservation: Reservation,
}

/// The counts and the checksum of the blocks that an ingest has written.
#[derive(Debug, Default)]
struct Written {
    rows: u64,
    blocks: u32,
    /// Bytes of the blocks.
    bytes: u64,
    checksum: u128,
    index_bytes: usize,
    journal_parts: u32,
    /// The values that were not written yet, but go with the change of the catalog.
    pending: WriteBatch,
    keys: Keys,
}

impl<'a> Job<'a> {
    fn prepare(database: &'a Database, request: &'a IngestRequest) -> Result<Self, LoadError> {
        check_schema(&request.schema)?;
        let names = (request.dataset.as_str(), request.table.as_str());
        let (reservation, schema) = take_numbers(database, names, |catalog| {
            let known = request.find(catalog)?;
            Ok((known.map(|table| table.id), request.schema_of(known)?))
        })?;
        Ok(Self { database, request, schema, reservation })
    }

    fn undo(&self, error: &LoadError) {
        leftovers::undo(self.database, self.reservation.table, self.reservation.source, error);
    }

    /// Writes all blocks and their index; every write is durable on return.
    fn write(
        &self,
        follows_rule: bool,
        next: &mut NextRows<'_>,
        cancel: &CancelToken,
    ) -> Result<Written, LoadError> {
        let config = self.request.config.clone().bounded();
        let ids = (self.reservation.table, self.reservation.source);
        let quota = StorageQuota::for_table(self.database, &self.request.dataset, &self.request.table);
        write_source(self.database, ids, &config, |writer| {
            self.fill(writer.archiving(self.database, follows_rule)?.within(quota), next, cancel)
        })
    }

    /// Gives all blocks and their index to a writer.
    fn fill(
        &self,
        writer: JournaledWriter<'_>,
        next: &mut NextRows<'_>,
        cancel: &CancelToken,
    ) -> Result<Written, LoadError> {
        let mut writer = BlockWriter::new(self.database, &self.reservation, writer);
        let mut cutter =
            RowCutter::new(self.schema.clone(), self.request.config.clone().bounded().chunk_bytes);
        let mut keys = Keys::new(&self.request.table, &self.schema)?;
        while let Some(batch) = next()? {
            cancel.check()?;
            let fitting = crate::ingest::columns::fit(&batch, &self.schema);
            let fitting = fitting.map_err(|mismatch| self.request.columns(mismatch))?;
            keys.add(&fitting)?;
            cutter.push(fitting, &mut |block, rows| writer.push(block, rows))?;
            if writer.writer.has_failed() {
                // The writer that failed has set the error.
                return Ok(Written::default());
            }
        }
        cutter.finish(&mut |block, rows| writer.push(block, rows))?;
        Ok(Written { keys, ..writer.finish() })
    }
}
