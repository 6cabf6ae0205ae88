//! `DoPut`: statements that return no rows, values of parameters, and rows.

use std::{pin::Pin, sync::Arc};

use arrow_flight::{
    FlightData, PutResult,
    sql::{Any, Command, DoPutPreparedStatementResult, DoPutUpdateResult},
};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _};
use genomdb_engine::Parameters;
use prost::Message as _;
use tonic::{Status, Streaming};

use super::{
    Caller, Flight,
    handle::{self, Handle},
    info::no_substrait,
    ingest, parameters, statement,
};

/// The most bytes of bound values for a statement that runs at once; they are held in memory.
const UPDATE_BYTES_MAX: usize = 64 << 20;

/// Carries out the command of the first message, with the rows of the later ones.
pub(super) async fn put(
    flight: &Flight,
    caller: &Caller,
    messages: Streaming<FlightData>,
) -> Result<super::Stream<PutResult>, Status> {
    let mut messages = messages.peekable();
    let descriptor = match Pin::new(&mut messages).peek().await {
        Some(Ok(first)) => first.flight_descriptor.clone(),
        Some(Err(status)) => return Err(status.clone()),
        // Success would be wrong for an ingest that creates or replaces its table.
        None => {
            return Err(Status::invalid_argument(
                "the call has no message, so its table and mode are unknown; ADBC sends none for a table without batches: give it an empty RecordBatch",
            ));
        }
    };
    let descriptor =
        descriptor.ok_or_else(|| Status::invalid_argument("the first message lacks a descriptor"))?;
    if !descriptor.path.is_empty() {
        return super::append::append(
            flight,
            &*flight.session_to_run(caller, None, flight.transaction_of(caller, &Handle::default())).await?,
            &descriptor.path,
            messages,
        );
    }
    let command = Any::decode(descriptor.cmd.as_ref()).ok().and_then(|any| Command::try_from(any).ok());
    let app_metadata = match command {
        Some(Command::CommandStatementUpdate(update)) => {
            self::update(
                flight,
                caller,
                &Handle::of(update.query).in_transaction(update.transaction_id),
                Parameters::default(),
            )
            .await?
        }
        Some(Command::CommandPreparedStatementUpdate(update)) => {
            let handle = Handle::from_bytes(&update.prepared_statement_handle)?;
            let bound = parameters::receive(messages, UPDATE_BYTES_MAX).await?;
            let bound = if bound.are_bound() { bound } else { parameters::from_bytes(&handle.parameters)? };
            self::update(flight, caller, &handle, bound).await?
        }
        Some(Command::CommandPreparedStatementQuery(query)) => {
            let handle = Handle::from_bytes(&query.prepared_statement_handle)?;
            let bound = parameters::receive(messages, handle::BYTES_MAX).await?;
            let parameters = parameters::to_bytes(&bound)?;
            let handle = Handle { parameters, ..handle };
            flight.bindings.put(caller, &handle);
            let handle = handle.to_bytes()?;
            // The values are part of the handle, so the client gets a new one.
            DoPutPreparedStatementResult { prepared_statement_handle: Some(handle) }.encode_to_vec().into()
        }
        Some(Command::CommandStatementIngest(command)) => {
            let record_count = ingest::ingest(flight, caller, command, messages).await?;
            DoPutUpdateResult { record_count }.encode_to_vec().into()
        }
        Some(Command::CommandStatementSubstraitPlan(_)) => return Err(no_substrait()),
        _ => return Err(Status::invalid_argument("the descriptor is not a valid DoPut command")),
    };
    Ok(futures::stream::iter([Ok(PutResult { app_metadata })]).boxed())
}

/// Carries out a statement; rows that it returns are read and forgotten.
async fn update(
    flight: &Flight,
    caller: &Caller,
    handle: &Handle,
    parameters: Parameters,
) -> Result<Bytes, Status> {
    let statement = statement::parse(&handle.text, caller)?;
    let (node, session) = (
        Arc::clone(&flight.node),
        flight.session_to_run(caller, Some(&statement), flight.transaction_of(caller, handle)).await?,
    );
    let registration = node.queries().begin_for(Arc::clone(statement.script()), &caller.sender);
    let work = async move {
        let run = statement::run(&node, &session, &statement, &parameters, None, registration).await?;
        run.rows.try_for_each(|_| futures::future::ready(Ok(()))).await?;
        Ok(run.changed)
    };
    let record_count = flight.run(work).await?;
    Ok(DoPutUpdateResult { record_count }.encode_to_vec().into())
}
