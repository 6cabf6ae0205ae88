//! `DoPut` to the path of a table: a stream whose batches are committed one by one, while it stays open.

use std::sync::Arc;

use arrow_flight::{
    FlightData, PutResult,
    decode::{DecodedPayload, FlightDataDecoder},
    error::FlightError,
};
use datafusion::{error::DataFusionError, physical_plan::stream::RecordBatchStreamAdapter};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use genomdb_engine::{IngestMode, IngestRequest, OwnedTask, Session, output::ClientTypes};
use genomdb_planner::DEFAULT_DATASET;
use tokio::sync::watch;
use tonic::Status;

use super::{Flight, Stream, done, ingest, wire_schema};

const NAME_BYTES_MAX: usize = 255;

/// Returns the acknowledgements: each has the number of the stream's rows that are durable, as decimal text.
pub(super) fn append(
    flight: &Flight,
    session: &Session,
    path: &[String],
    messages: impl futures::Stream<Item = Result<FlightData, Status>> + Send + 'static,
) -> Result<Stream<PutResult>, Status> {
    let (dataset, table) = match path {
        [table] => (DEFAULT_DATASET.to_owned(), name(table.as_bytes())?),
        [dataset, table] => (dataset.clone(), name(table.as_bytes())?),
        _ => return Err(Status::invalid_argument("the path is a table, or a dataset and a table")),
    };
    let request = IngestRequest { dataset, table, mode: IngestMode::CreateOrAppend };
    if session.in_transaction() {
        return Err(Status::failed_precondition(
            "a stream commits batch by batch; in a transaction, use bulk ingest",
        ));
    }
    let (node, sender) = (Arc::clone(&flight.node), session.identity());
    // A client that reads no acknowledgements does not hold up its stream.
    let (total, totals) = watch::channel(0);
    let work = OwnedTask::spawn(&flight.queries, async move {
        let mut messages = FlightDataDecoder::new(messages.map_err(FlightError::from));
        while let Some(message) = messages.try_next().await.map_err(ingest::unreadable)? {
            let DecodedPayload::RecordBatch(batch) = message.payload else { continue };
            if sender.has_expired() {
                return Err(Status::unauthenticated("the token of the login has expired; open a new stream"));
            }
            let mut session = node.session_of(&sender);
            if !message.inner.app_metadata.is_empty() {
                session = session.of_request(name(&message.inner.app_metadata)?);
            }
            let schema = wire_schema::of(batch.schema_ref());
            let rows = stream::iter([ClientTypes::convert(&schema, &batch).map_err(DataFusionError::from)]);
            let rows = Box::pin(RecordBatchStreamAdapter::new(schema, rows));
            let count = ingest::commit(&node, &session, (request.clone(), false), rows).await?;
            if count != batch.num_rows() as u64 {
                return Err(Status::already_exists("the table has another batch of this name"));
            }
            total.send_modify(|total| *total += count);
        }
        Ok(())
    });
    let acknowledgements = stream::try_unfold((totals, work), |(mut totals, work)| async move {
        if totals.changed().await.is_err() {
            return done(work).await.map(|()| None);
        }
        let app_metadata = totals.borrow_and_update().to_string().into();
        Ok(Some((PutResult { app_metadata }, (totals, work))))
    });
    Ok(acknowledgements.boxed())
}

fn name(bytes: &[u8]) -> Result<String, Status> {
    let is_valid =
        |name: &&str| (1..=NAME_BYTES_MAX).contains(&name.len()) && !name.contains(char::is_control);
    str::from_utf8(bytes).ok().filter(is_valid).map(str::to_owned).ok_or_else(|| {
        Status::invalid_argument(format!(
            "the name of a table or a batch is text of 1 to {NAME_BYTES_MAX} bytes"
        ))
    })
}
