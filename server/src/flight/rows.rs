//! `DoGet`: the rows that a ticket stands for.

use std::sync::Arc;

use arrow::{datatypes::SchemaRef, error::ArrowError};
use arrow_flight::{FlightData, Ticket};
use futures::{StreamExt as _, stream};
use genomdb_engine::{QueryId, RunningQuery, output::ClientTypes};
use tonic::{Response, Status};

use super::{
    Caller, Flight, Stream,
    body::{Body, Part},
    info::FlightRequest,
    message::MessageEncoder,
    metadata, statement,
    statement::Rows,
};
use crate::{reader::Reader, slices::slices, warnings};

/// The longest message, unless a single row is longer: clients refuse long ones.
const MESSAGE_BYTES: usize = 2 << 20;

/// Sends the rows that a ticket stands for.
pub(super) async fn get(
    flight: &Flight,
    caller: &Caller,
    ticket: Ticket,
) -> Result<Response<Stream<FlightData>>, Status> {
    let handle = match FlightRequest::of_bytes(&ticket.ticket)? {
        FlightRequest::Statement(handle) => handle,
        FlightRequest::Metadata(command) => {
            let batch = metadata::run(flight, caller, command).await?;
            let (schema, rows) = (batch.schema(), stream::iter([Ok(batch)]).boxed());
            return Ok(answer(caller, send(flight, schema, rows, None)));
        }
    };
    let run = match flight.begun.take(handle.query, caller) {
        Some(begun) => super::done(begun).await?,
        None => {
            let statement = statement::parse(&handle.text, caller)?;
            if handle.is_done && !statement::returns_rows(&statement) {
                let schema = Arc::new(arrow::datatypes::Schema::empty());
                return Ok(answer(caller, send(flight, schema, stream::empty().boxed(), None)));
            }
            flight.run(statement::begin(flight, caller, (statement, &handle), None)?).await?
        }
    };
    let id = run.query.id;
    let mut response =
        answer(caller, send(flight, caller.types.schema(&run.schema), run.rows, Some(run.query)));
    if let Ok(id) = id.to_string().parse() {
        response.metadata_mut().insert(QueryId::HEADER, id);
    }
    Ok(response)
}

/// Returns a response with a body of its own.
fn answer(caller: &Caller, body: Body) -> Response<Stream<FlightData>> {
    let mut response = caller.answer(stream::empty().boxed());
    response.extensions_mut().insert(body);
    response
}

/// Sends rows; the query runs as fast as they are read, and ends when the reader leaves.
fn send(flight: &Flight, schema: SchemaRef, rows: Rows, query: Option<Arc<RunningQuery>>) -> Body {
    let (sender, body) = Body::new();
    let reader = Reader { sender, timeout: flight.write_timeout };
    flight.queries.spawn(async move {
        let mut end = write(&schema, rows, &reader).await.err().unwrap_or_else(|| Status::ok(""));
        query.iter().for_each(|query| warnings::add(end.metadata_mut().as_mut(), query));
        let _gone = reader.sender.send(Part::End(end)).await;
    });
    body
}

/// Writes rows up to their end, or until nobody reads them.
async fn write(schema: &SchemaRef, mut rows: Rows, reader: &Reader<Part>) -> Result<(), Status> {
    let failed = |error: ArrowError| Status::internal(error.to_string());
    let (mut encoder, first) = MessageEncoder::new(schema).map_err(failed)?;
    let mut messages = vec![first];
    loop {
        for message in messages {
            if !reader.give(Part::Message(message)).await {
                return Err(Status::deadline_exceeded("the client stopped reading the rows"));
            }
        }
        let batch = tokio::select! {
            biased;
            () = reader.sender.closed() => return Ok(()),
            batch = rows.next() => batch,
        };
        let Some(batch) = batch.transpose()? else { return Ok(()) };
        let batch = ClientTypes::convert(schema, &batch).map_err(failed)?;
        messages = slices(batch, MESSAGE_BYTES)
            .iter()
            .map(|slice| encoder.encode(slice))
            .collect::<Result<_, _>>()
            .map_err(failed)?;
    }
}
