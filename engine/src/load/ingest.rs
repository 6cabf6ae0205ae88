//! The ingest path: record batches from a client or a query become rows of a table.

mod client_rows;
pub(crate) mod copied;
pub(crate) mod plain;

use arrow::array::RecordBatch;
use datafusion::execution::SendableRecordBatchStream;
use futures::StreamExt;
use genomdb_loader::{CancelToken, IngestReport, LoadError};
use genomdb_planner::{DEFAULT_DATASET, TableName};
use tokio::sync::mpsc;

use self::copied::CopiedTable;
use crate::{
    Identity, Node, QueryError, Role, Session,
    runtime::blocking::{CancelOnDrop, ended},
    session::{Access, authorize::name_in},
    statement::bind::Need,
};

pub use genomdb_loader::IngestMode;

/// The most batches that wait between the stream and the store.
const BATCHES_WAITING_MAX: usize = 1;
/// The most bytes of an ingest that does not wait for a turn among the loads.
const SMALL_BYTES_MAX: usize = 256 << 10;

/// The destination of rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IngestRequest {
    /// The dataset of the table; empty is the default one.
    pub dataset: String,
    /// The table, by its exact name.
    pub table: String,
    /// The treatment of a table that exists, or does not.
    pub mode: IngestMode,
}

impl Node {
    /// Refuses rows for a table that a user may not change, or no longer.
    async fn authorize_ingest(&self, sender: &Identity, request: &IngestRequest) -> Result<(), QueryError> {
        self.confirm(sender, None).await?;
        self.check_rights(sender, &[Need::Write(name_in(&request.dataset, &request.table))]).await
    }

    /// Writes the rows of a stream into a table of rows, all of them or none; returns their number.
    ///
    /// A table that `CREATE TABLE … AS` copied from records becomes a plain table.
    ///
    /// The stream is read as fast as the store writes. Readers see the table as it was until all of the rows
    /// are written, and then with all of them. Dropping the future cancels the ingest, too; [`Node::close`]
    /// waits until the rows written so far are removed.
    ///
    /// # Errors
    ///
    /// If the user may not write; if the table is not as the mode wants it, is of another kind, or has other
    /// columns; if the stream yields an error; if the rows cannot be stored; if cancelled. The table is then
    /// as it was.
    pub async fn ingest(
        &self,
        session: &Session,
        request: IngestRequest,
        batches: SendableRecordBatchStream,
        cancel: &CancelToken,
    ) -> Result<u64, QueryError> {
        let scope = session.enter(self, Access::Write, None).await?;
        session.expect_stored(&request.dataset, &request.table)?;
        let written = scope.node().write_rows(session, request, batches, cancel).await;
        scope.end(written, None)
    }

    /// As [`Node::ingest`], for a statement that has joined its transaction.
    pub(crate) async fn write_rows(
        &self,
        session: &Session,
        request: IngestRequest,
        batches: SendableRecordBatchStream,
        cancel: &CancelToken,
    ) -> Result<u64, QueryError> {
        session.require(Role::Writer, "an ingest")?;
        let (name, user) = (session.source_name(), session.identity());
        self.authorize_ingest(&user, &request).await?;
        if name.is_some()
            && let Some(rows) = self.rows_before(session, &request).await?
        {
            return Ok(rows);
        }
        let running = self.begin_ingest(Some(&user), cancel).await?;
        let stop_when_dropped = CancelOnDrop::new(cancel);
        let wanted = request.clone();
        let IngestRequest { dataset, table, mode } = request;
        let dataset = if dataset.is_empty() { DEFAULT_DATASET.to_owned() } else { dataset };
        let mut conversion = None;
        if matches!(mode, IngestMode::Append | IngestMode::CreateOrAppend)
            && let Some(copy) = CopiedTable::find(self, &TableName::new(Some(&dataset), &table)).await?
        {
            conversion = Some(copy.start(self).await?);
        }
        let (schema, config) = (batches.schema(), self.loader_config());
        let request =
            genomdb_loader::IngestRequest { dataset, table, mode, schema, name, file: None, config };
        // `None` is the end; a channel that closes without it belongs to a future that was dropped.
        let (sender, mut receiver) = mpsc::channel(BATCHES_WAITING_MAX);
        let (database, watched) = (self.database().clone(), cancel.clone());
        let work = tokio::task::spawn_blocking(move || {
            let _running = running;
            let mut next = || receiver.blocking_recv().unwrap_or(Err(LoadError::Cancelled));
            let mut report = match conversion {
                Some(conversion) => conversion().append_rows(&database, &request, &mut next, &watched)?,
                None => genomdb_loader::ingest::ingest(&database, &request, &mut next, &watched)?,
            };
            report.garbage.take().into_iter().for_each(crate::catalog::retain);
            Ok(report)
        });
        let mut load = None;
        let as_load = async { load = self.begin_load(Some(&user), cancel).await.ok() };
        let failed = tokio::select! {
            biased;
            () = cancel.cancelled() => None,
            failed = feed(batches, sender, as_load, self.authorize_ingest(&user, &wanted)) => failed,
        };
        let result: Result<IngestReport, LoadError> = ended(work).await.unwrap_or(Err(LoadError::Cancelled));
        drop(load);
        stop_when_dropped.ended();
        self.compact_if_due();
        match (failed, result) {
            (Some(error), Err(LoadError::Cancelled)) => Err(error),
            // The same request was sent twice at the same time, and the other one was faster.
            (_, Err(taken @ LoadError::NameTaken { .. })) => {
                self.rows_before(session, &wanted).await?.ok_or_else(|| taken.into())
            }
            (_, result) => Ok(result?.rows),
        }
    }

    async fn rows_before(
        &self,
        session: &Session,
        IngestRequest { dataset, table, .. }: &IngestRequest,
    ) -> Result<Option<u64>, QueryError> {
        let dataset = if dataset.is_empty() { DEFAULT_DATASET } else { dataset };
        Ok(session.rows_before(&*self.catalog().await?, dataset, table))
    }
}

/// A message from the stream to the store; `None` is the end.
type Item = Result<Option<RecordBatch>, LoadError>;

/// Sends the batches of a stream, of many rows only after `as_load`, and its end only if `may_end`; returns the error that ended it.
async fn feed(
    mut batches: SendableRecordBatchStream,
    sender: mpsc::Sender<Item>,
    as_load: impl Future<Output = ()>,
    may_end: impl Future<Output = Result<(), QueryError>>,
) -> Option<QueryError> {
    let (mut as_load, mut bytes) = (Some(as_load), 0);
    loop {
        let batch = tokio::select! {
            biased;
            // The ingest has failed, and reports its own error.
            () = sender.closed() => return None,
            batch = batches.next() => batch,
        };
        match batch.transpose() {
            Ok(Some(batch)) => {
                bytes += batch.get_array_memory_size();
                if let Some(turn) = as_load.take_if(|_| bytes > SMALL_BYTES_MAX) {
                    turn.await;
                }
                drop(sender.send(Ok(Some(batch))).await);
            }
            Ok(None) => {
                // The stream may keep rows that the new ones replace from being deleted.
                drop(batches);
                if let Err(refusal) = may_end.await {
                    return Some(refusal);
                }
                drop(sender.send(Ok(None)).await);
                return None;
            }
            Err(error) => return Some(error.into()),
        }
    }
}
