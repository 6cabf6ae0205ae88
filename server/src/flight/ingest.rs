//! Bulk ingest: rows that a client sends become rows of a table, all of them or none.

use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use arrow_flight::{
    FlightData,
    decode::FlightRecordBatchStream,
    error::FlightError,
    sql::{CommandStatementIngest, TableExistsOption, TableNotExistOption},
};
use datafusion::{
    error::DataFusionError, execution::SendableRecordBatchStream,
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};
use genomdb_engine::{
    CancelToken, IngestMode, IngestRequest, LoadError, Node, Outcome, QueryError, QueryErrorKind, Session,
    output::ClientTypes,
};
use genomdb_loader::ColumnMismatch;
use genomdb_planner::DEFAULT_DATASET;
use tonic::Status;

use super::{CATALOG, Caller, Flight, handle::Handle, status, wire_schema};

/// Puts the rows of the messages into a table; returns their number.
pub(super) async fn ingest(
    flight: &Flight,
    caller: &Caller,
    command: CommandStatementIngest,
    messages: impl Stream<Item = Result<FlightData, Status>> + Send + 'static,
) -> Result<i64, Status> {
    let request = (request(&command)?, command.temporary);
    let transaction =
        flight.transaction_of(caller, &Handle::default().in_transaction(command.transaction_id));
    if command.temporary {
        flight.session_of_connection(caller)?;
    }
    let (node, session) = (Arc::clone(&flight.node), flight.session_to_run(caller, None, transaction).await?);
    let work = async move {
        let (schema, rows) = rows(messages).await?;
        let count =
            commit(&node, &session, request, Box::pin(RecordBatchStreamAdapter::new(schema, rows))).await?;
        Ok(i64::try_from(count).unwrap_or(i64::MAX))
    };
    flight.run(work).await
}

/// Writes rows as one listed statement; returns their number.
pub(super) async fn commit(
    node: &Node,
    session: &Session,
    (request, is_temporary): (IngestRequest, bool),
    rows: SendableRecordBatchStream,
) -> Result<u64, Status> {
    let text = format!("ingest into {}.{}", request.dataset, request.table);
    let (registration, cancel) =
        (node.queries().begin_for(text.into(), &session.identity()), CancelToken::new());
    let query = registration.query();
    let count = if is_temporary {
        registration.write(&cancel, node.ingest_temporary(session, request, rows, &cancel)).await
    } else {
        query.changes(&request.dataset, &request.table);
        registration.write(&cancel, node.ingest_converted(session, request, rows, &cancel)).await
    };
    let count = count.inspect_err(|error| query.fail(error)).map_err(refused)?;
    query.count_written(count);
    query.end(Outcome::Done);
    Ok(count)
}

/// Returns an error as ADBC clients expect it: a table with other columns counts as one that exists already.
fn refused(error: QueryError) -> Status {
    let has_other_columns = match error.kind() {
        QueryErrorKind::Load(LoadError::Columns { source, .. }) => {
            !matches!(source.as_ref(), ColumnMismatch::Null { .. })
        }
        _ => false,
    };
    let status = status::of(error);
    if has_other_columns { Status::already_exists(status.message()) } else { status }
}

fn request(command: &CommandStatementIngest) -> Result<IngestRequest, Status> {
    if let Some(catalog) = command.catalog.as_deref().filter(|name| !name.is_empty() && *name != CATALOG) {
        return Err(Status::invalid_argument(format!("there is no catalog `{catalog}`, only `{CATALOG}`")));
    }
    if command.table.is_empty() {
        return Err(Status::invalid_argument("the target table has no name"));
    }
    let options = command.table_definition_options.unwrap_or_default();
    let mode = match (options.if_not_exist(), options.if_exists()) {
        (TableNotExistOption::Create, TableExistsOption::Append) => IngestMode::CreateOrAppend,
        (TableNotExistOption::Create, TableExistsOption::Fail) => IngestMode::Create,
        (TableNotExistOption::Create, TableExistsOption::Replace) => IngestMode::Replace,
        (TableNotExistOption::Fail, TableExistsOption::Append) => IngestMode::Append,
        _ => {
            return Err(Status::invalid_argument(
                "invalid ingest options: the mode must be create, append, create-or-append or replace",
            ));
        }
    };
    let dataset = command.schema.as_deref().filter(|dataset| !dataset.is_empty()).unwrap_or(DEFAULT_DATASET);
    Ok(IngestRequest { dataset: dataset.to_owned(), table: command.table.clone(), mode })
}

/// Decodes rows; the schema comes with the first message.
async fn rows(
    messages: impl Stream<Item = Result<FlightData, Status>> + Send + 'static,
) -> Result<
    (SchemaRef, impl Stream<Item = Result<arrow::array::RecordBatch, DataFusionError>> + Send + 'static),
    Status,
> {
    let mut decoded = FlightRecordBatchStream::new_from_flight_data(messages.map_err(FlightError::from));
    let first = decoded.try_next().await.map_err(unreadable)?;
    let given = decoded.schema().cloned();
    let given = given.ok_or_else(|| Status::invalid_argument("no schema came with the rows"))?;
    let schema = wire_schema::of(&given);
    let wanted = Arc::clone(&schema);
    let batches = stream::iter(first.map(Ok)).chain(decoded);
    let batches = batches.map(move |batch| {
        let batch = batch.map_err(|error| DataFusionError::External(Box::new(error)))?;
        Ok(ClientTypes::convert(&wanted, &batch)?)
    });
    Ok((schema, batches))
}

pub(super) fn unreadable(error: FlightError) -> Status {
    match error {
        FlightError::Tonic(status) => *status,
        other => Status::invalid_argument(format!("the rows cannot be read: {other}")),
    }
}
