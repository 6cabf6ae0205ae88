//! `GetFlightInfo` and `GetSchema`: the schema of a result, and the ticket for its rows.

use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use arrow_flight::{
    FlightDescriptor, FlightEndpoint, FlightInfo, Ticket,
    flight_descriptor::DescriptorType,
    sql::{Any, Command, ProstMessageExt as _, TicketStatementQuery},
};
use bytes::Bytes;
use genomdb_engine::Statement;
use prost::Message as _;
use tonic::Status;

use super::{
    Caller, Flight,
    handle::Handle,
    metadata,
    statement::{self, Described},
    wire_schema,
};
use crate::warnings;

/// The request in a descriptor or a ticket.
pub(super) enum FlightRequest {
    /// The rows of a statement.
    Statement(Handle),
    /// The rows of a catalog call.
    Metadata(Command),
}

impl FlightRequest {
    fn of(descriptor: &FlightDescriptor) -> Result<Self, Status> {
        match descriptor.r#type() {
            DescriptorType::Path => match descriptor.path.as_slice() {
                [table] => Ok(Self::Statement(Handle::of(metadata::select(None, table).to_string()))),
                [dataset, table] => {
                    Ok(Self::Statement(Handle::of(metadata::select(Some(dataset), table).to_string())))
                }
                _ => Err(Status::invalid_argument("a path must be `table` or `dataset`, `table`")),
            },
            DescriptorType::Cmd => Self::of_bytes(&descriptor.cmd),
            DescriptorType::Unknown => Err(Status::invalid_argument("unknown descriptor type")),
        }
    }

    /// Reads a command of Flight SQL. Any other text is a statement, for clients that know only Flight.
    pub(super) fn of_bytes(bytes: &Bytes) -> Result<Self, Status> {
        let any = Any::decode(bytes.as_ref()).ok().filter(|any| any.type_url.contains("arrow.flight"));
        let Some(any) = any else {
            let text = std::str::from_utf8(bytes);
            let text = text.map_err(|_| Status::invalid_argument("neither a command nor query text"))?;
            return Ok(Self::Statement(Handle::of(text)));
        };
        let command = Command::try_from(any);
        match command.map_err(|error| Status::invalid_argument(error.to_string()))? {
            Command::CommandStatementQuery(query) => {
                Ok(Self::Statement(Handle::of(query.query).in_transaction(query.transaction_id)))
            }
            Command::CommandPreparedStatementQuery(query) => {
                Handle::from_bytes(&query.prepared_statement_handle).map(Self::Statement)
            }
            Command::TicketStatementQuery(ticket) => {
                Handle::from_bytes(&ticket.statement_handle).map(Self::Statement)
            }
            Command::CommandStatementSubstraitPlan(_) => Err(no_substrait()),
            other => Ok(Self::Metadata(other)),
        }
    }
}

pub(super) fn no_substrait() -> Status {
    Status::unimplemented("plans are taken as text, not as Substrait")
}

/// Plans a request; a statement that returns no rows is carried out.
pub(super) async fn execute(
    flight: &Flight,
    caller: &Caller,
    descriptor: FlightDescriptor,
) -> Result<FlightInfo, Status> {
    let mut found = None;
    let (schema, ticket) = match FlightRequest::of(&descriptor)? {
        FlightRequest::Statement(mut handle) => {
            statement::reserve(&mut handle);
            if let Some(values) =
                flight.bindings.take(caller, &handle).filter(|_| handle.parameters.is_empty())
            {
                handle.parameters = values;
            }
            let statement = statement::parse(&handle.text, caller)?;
            let schema = match statement::returns_rows(&statement) {
                true => {
                    let described = self::describe(flight, caller, (&statement, &handle)).await?;
                    let planned =
                        described.prepared.as_ref().map(|planned| planned.warnings(&flight.session(caller)));
                    found = warnings::to_json(&planned.unwrap_or_default(), &handle.text);
                    if let Some(planned) = described.prepared.filter(|_| flight.begun.has_room()) {
                        let run = statement::begin(flight, caller, (statement, &handle), Some(planned))?;
                        flight.begun.begin((handle.query, caller), &flight.queries, run);
                    }
                    described.schema
                }
                false => {
                    handle.is_done = true;
                    let run = statement::begin(flight, caller, (statement, &handle), None)?;
                    let run = flight.run(run).await?;
                    found = warnings::to_json(&run.query.warnings(), &handle.text);
                    run.schema
                }
            };
            let ticket = TicketStatementQuery { statement_handle: handle.to_bytes()? };
            (schema, ticket.as_any())
        }
        FlightRequest::Metadata(command) => {
            let any = command.clone().into_any();
            (metadata::run(flight, caller, command).await?.schema(), any)
        }
    };
    let endpoint = FlightEndpoint::new().with_ticket(Ticket::new(ticket.encode_to_vec()));
    Ok(FlightInfo {
        schema: wire_schema::to_bytes(&schema)?,
        flight_descriptor: Some(descriptor),
        endpoint: vec![endpoint],
        app_metadata: found.unwrap_or_default().into(),
        ..FlightInfo::new()
    })
}

/// Plans a request, and returns the schema of its rows.
pub(super) async fn schema(
    flight: &Flight,
    caller: &Caller,
    descriptor: FlightDescriptor,
) -> Result<SchemaRef, Status> {
    match FlightRequest::of(&descriptor)? {
        FlightRequest::Statement(handle) => {
            let statement = statement::parse(&handle.text, caller)?;
            Ok(self::describe(flight, caller, (&statement, &handle)).await?.schema)
        }
        FlightRequest::Metadata(command) => Ok(metadata::run(flight, caller, command).await?.schema()),
    }
}

/// Returns the schema, the parameters and the plan of a statement.
pub(super) async fn describe(
    flight: &Flight,
    caller: &Caller,
    (statement, handle): (&Statement, &Handle),
) -> Result<Described, Status> {
    let (node, session) = (Arc::clone(&flight.node), flight.session_to_plan(caller, handle).await?);
    let (statement, handle) = (statement.clone(), handle.clone());
    let work = async move { statement::describe(&node, &session, &statement, &handle).await };
    let Described { schema, parameters, prepared } = flight.run(work).await?;
    let parameters = Arc::unwrap_or_clone(caller.types.schema(&parameters));
    Ok(Described { schema: caller.types.schema(&schema), parameters, prepared })
}
