//! Arrow Flight SQL, on the port of HTTP: for ADBC, JDBC and other clients that read Arrow over gRPC.
//!
//! | call | what it does |
//! |---|---|
//! | `Handshake` | a token for a name and a password |
//! | `GetFlightInfo`, `PollFlightInfo` | begins a query, or carries out a statement without rows |
//! | `GetSchema` | plans a statement and does no more |
//! | `DoGet` | returns the rows of a statement or of a catalog call |
//! | `DoPut` | carries a statement out, binds parameters, takes rows in |
//! | `DoAction` | prepared statements, cancelling, transactions, options of the session |
//! | `ListFlights` | the tables |
//!
//! The announced schema and the schema of the rows are one value ([`wire_schema`]). A ticket holds all that
//! it takes to run its statement ([`handle`]), so that any node can serve it at any time.

mod action;
mod append;
mod begun;
mod bindings;
mod body;
mod caller;
mod handle;
mod handshake;
mod info;
mod ingest;
mod message;
mod metadata;
mod parameters;
mod put;
mod rows;
mod service;
mod session;
mod session_options;
mod sql_info;
mod statement;
mod status;
mod transaction;
mod type_info;
mod wire_schema;

pub(crate) use self::caller::SIGNED_INTEGERS;

use std::{sync::Arc, time::Duration};

use arrow_flight::flight_service_server::FlightServiceServer;
use axum::{Router, middleware};
use futures::stream::BoxStream;
use genomdb_engine::{Node, OwnedTask};
use genomdb_planner::CATALOG;
use tokio::runtime::Handle;
use tonic::Status;

use self::{begun::Begun, bindings::Bindings, caller::Caller};
use crate::sessions::Sessions;

/// The longest message that is accepted: a batch of rows for a table.
const MESSAGE_BYTES_MAX: usize = 256 << 20;

/// The messages of a streamed response.
type Stream<T> = BoxStream<'static, Result<T, Status>>;

/// Returns the paths of the service.
pub(crate) fn routes<S: Clone + Send + Sync + 'static>(
    node: Arc<Node>,
    sessions: Arc<Sessions>,
    queries: Handle,
    write_timeout: Duration,
) -> Router<S> {
    let flight = Flight {
        sessions,
        node,
        queries,
        begun: Begun::default(),
        bindings: Bindings::default(),
        write_timeout,
    };
    let service = FlightServiceServer::new(service::Service(Box::new(move || flight.clone())))
        .max_decoding_message_size(MESSAGE_BYTES_MAX);
    Router::new()
        .route_service("/arrow.flight.protocol.FlightService/{method}", service)
        .layer(middleware::map_response(body::attach_body))
}

/// The Flight SQL service.
#[derive(Clone)]
struct Flight {
    node: Arc<Node>,
    /// The threads on which queries run.
    queries: Handle,
    sessions: Arc<Sessions>,
    begun: Begun,
    bindings: Bindings,
    /// The longest time that rows wait for a reader that takes none.
    write_timeout: Duration,
}

impl Flight {
    /// Runs work on the threads of queries; the work ends if its caller goes away.
    async fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, Status>> + Send + 'static,
    ) -> Result<T, Status> {
        done(OwnedTask::spawn(&self.queries, work)).await
    }
}

/// Waits for work; a panic becomes an error.
async fn done<T: Send + 'static>(work: OwnedTask<Result<T, Status>>) -> Result<T, Status> {
    work.await.unwrap_or_else(|_| Err(lost()))
}

/// Returns the error of a query whose task panicked.
fn lost() -> Status {
    Status::internal("the query failed in an unexpected way")
}
