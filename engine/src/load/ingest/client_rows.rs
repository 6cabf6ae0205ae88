//! Rows that a client appends get the columns of their table, as those of a loaded file do.

use std::sync::Arc;

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::{execution::SendableRecordBatchStream, physical_plan::stream::RecordBatchStreamAdapter};
use futures::{StreamExt as _, TryStreamExt as _};
use genomdb_formats::with_columns_of;
use genomdb_layout::catalog::{TableEntry, TableKind, column_default};
use genomdb_loader::LoadError;
use genomdb_planner::{DEFAULT_DATASET, TableName};

use super::{IngestMode, IngestRequest};
use crate::{CancelToken, Node, QueryError, Session, session::Access, temporary::Gathered};

/// Matches columns by name and converts their types. Rows with an unknown column, or without one that has a default,
/// stay as they are, and the loader refuses them.
fn converted(rows: SendableRecordBatchStream, table: Option<&TableEntry>) -> SendableRecordBatchStream {
    let given = rows.schema();
    let fits = |schema: &SchemaRef| {
        let mut columns = schema.fields().iter().enumerate();
        let matched = schema.fields().iter().filter(|field| given.index_of(field.name()).is_ok());
        matched.count() == given.fields().len()
            && columns.all(|(index, own)| {
                given.index_of(own.name()).is_ok() || column_default(schema, index).is_none()
            })
    };
    let schema = table.filter(|own| own.kind == TableKind::Rows).map(|own| Arc::clone(&own.schema));
    let Some(schema) = schema.filter(fits) else { return rows };
    let wanted = with_columns_of(&schema, &RecordBatch::new_empty(given));
    let Ok(wanted) = wanted.map(|empty| empty.schema()) else { return rows };
    let rows = rows.map(move |batch| Ok(with_columns_of(&schema, &batch?)?));
    Box::pin(RecordBatchStreamAdapter::new(wanted, rows))
}

impl Session {
    /// Whether the session has a temporary table or view of this exact name.
    #[doc(hidden)]
    pub fn has_temporary(&self, table: &str) -> bool {
        self.temporary().has(&TableName::new(None, table))
    }

    /// Returns the future rows of a temporary table: the `first` ones, and then those of a stream, which are counted.
    pub(crate) async fn gather(
        &self,
        table: &TableName,
        first: Vec<RecordBatch>,
        mut rows: SendableRecordBatchStream,
    ) -> Result<(Vec<RecordBatch>, u64), QueryError> {
        let (bytes, bytes_max) = (self.temporary().bytes_except(table), self.query_options().max_memory);
        let (mut gathered, mut count) =
            (Gathered { batches: Vec::new(), bytes, bytes_max, reservations: Vec::new() }, 0);
        first.into_iter().try_for_each(|batch| gathered.push(batch, None))?;
        while let Some(batch) = rows.try_next().await? {
            count += batch.num_rows() as u64;
            gathered.push(batch, self.budget())?;
        }
        Ok((gathered.batches, count))
    }
}

impl Node {
    /// As [`Node::ingest`], but appended rows are converted to the columns of their table.
    #[doc(hidden)]
    pub async fn ingest_converted(
        &self,
        session: &Session,
        request: IngestRequest,
        mut rows: SendableRecordBatchStream,
        cancel: &CancelToken,
    ) -> Result<u64, QueryError> {
        // The ingest reports an error of the catalog.
        if matches!(request.mode, IngestMode::Append | IngestMode::CreateOrAppend)
            && let Ok(catalog) = self.catalog_in(session).await
        {
            let dataset = if request.dataset.is_empty() { DEFAULT_DATASET } else { &request.dataset };
            rows = converted(rows, catalog.table(dataset, &request.table));
        }
        self.ingest(session, request, rows, cancel).await
    }

    /// As [`Node::ingest`], into a temporary table of the session.
    #[doc(hidden)]
    pub async fn ingest_temporary(
        &self,
        session: &Session,
        request: IngestRequest,
        rows: SendableRecordBatchStream,
        cancel: &CancelToken,
    ) -> Result<u64, QueryError> {
        session.expect_kept("a temporary table")?;
        let scope = session.enter(self, Access::WriteTemporary, None).await?;
        let written = tokio::select! {
            biased;
            () = cancel.cancelled() => Err(LoadError::Cancelled.into()),
            written = scope.node().write_temporary(session, request, rows) => written,
        };
        scope.end(written, None)
    }

    async fn write_temporary(
        &self,
        session: &Session,
        IngestRequest { dataset, table, mode }: IngestRequest,
        mut rows: SendableRecordBatchStream,
    ) -> Result<u64, QueryError> {
        let (name, before) = (TableName::new(None, &table), session.temporary());
        let known = before.catalog().and_then(|own| own.table(&name.dataset, &table));
        let is_taken = known.is_none()
            && (before.has(&name)
                || self.catalog_with(session, &|_| false).await?.has_name(&name.dataset, &table));
        let refusal = match (mode, known) {
            _ if !["", DEFAULT_DATASET].contains(&dataset.as_str()) => {
                Some("is temporary, and has no dataset")
            }
            (IngestMode::Create, Some(_)) => Some("exists already"),
            (IngestMode::Append, None) => Some("is not a temporary table"),
            _ => is_taken.then_some("is the name of a view or a stored table"),
        };
        refusal.map_or(Ok(()), |reason| Err(QueryError::invalid(format!("`{table}` {reason}"))))?;
        let (mut schema, mut first) = (rows.schema(), Vec::new());
        if let Some(known) = known.filter(|_| mode != IngestMode::Replace) {
            (schema, rows) = (Arc::clone(&known.schema), converted(rows, Some(known)));
            if !rows
                .schema()
                .fields()
                .iter()
                .map(|own| own.name())
                .eq(schema.fields().iter().map(|own| own.name()))
            {
                return Err(QueryError::invalid(format!("the rows do not have the columns of `{table}`")));
            }
            first = before.rows(&name);
        }
        let (batches, count) = session.gather(&name, first, rows).await?;
        session.change_temporary(|own| own.put(&name, schema, batches)).map(|()| count)
    }
}
