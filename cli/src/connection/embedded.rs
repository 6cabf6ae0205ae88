//! Statements executed in this process.

use std::sync::Arc;

use arrow::array::RecordBatch;
use futures::StreamExt as _;
use genomdb_engine::{Context, Node, Observer, Session, StatementResult, json_parameters};

use super::{
    Event, Failure, QueryRequest,
    running::{Events, QueryLocation, Running},
};
use crate::{args::Parameter, progress::LoadBar};

/// A data directory or cluster, and the session of this process.
#[derive(Debug)]
pub struct Embedded {
    node: Arc<Node>,
    session: Arc<Session>,
}

impl Embedded {
    pub(super) fn new(node: Arc<Node>, session: Session) -> Self {
        Self { node, session: Arc::new(session) }
    }

    /// Returns the node.
    pub const fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// Returns the session.
    pub fn session(&self) -> &Session {
        &self.session
    }

    pub(super) fn execute(&self, request: QueryRequest) -> Running {
        self.execute_in(Arc::clone(&self.session), request)
    }

    /// Starts to execute a request in another session. It must be called on a runtime.
    pub fn execute_in(&self, session: Arc<Session>, request: QueryRequest) -> Running {
        let node = Arc::clone(&self.node);
        let location = QueryLocation::Node(Arc::clone(&node), Arc::clone(request.statement.script()));
        let (writes, loads) = (request.statement.writes(), request.statement.loads());
        let running = Running::start(location, writes, move |events| async move {
            let work = run(&node, &session, &request, &events);
            // A statement that writes has no timeout: it may be done when the time is up.
            match request.timeout.filter(|_| !writes) {
                None => work.await,
                Some(timeout) => tokio::time::timeout(timeout, work)
                    .await
                    .unwrap_or_else(|_| Err(Failure::of_timeout(timeout))),
            }
        });
        running.with_bar(loads)
    }
}

async fn run(node: &Node, session: &Session, request: &QueryRequest, events: &Events) -> Result<(), Failure> {
    let QueryRequest { statement, parameters, quiet, timeout, setting } = request;
    let fail = |error| Failure::of_statement(&error);
    let bar: Arc<dyn Observer> = Arc::new(LoadBar::new(*quiet));
    let values = Vec::from_iter(parameters.iter().map(Parameter::json));
    let values = json_parameters(values.iter().map(String::as_str)).map_err(Failure::new)?;
    events.warnings.set_levels(session.query_options().warnings);
    // SET and RESET change the settings of the session itself.
    let setting = setting.filter(|_| statement.setting_change().is_none());
    let own = setting.map(|(name, value)| session.with_setting(name, value)).transpose().map_err(fail)?;
    let session = own.as_ref().unwrap_or(session);
    let mut registration = node.queries().begin(Arc::clone(statement.script()), session.principal());
    if let Some(timeout) = timeout {
        registration.set_timeout(*timeout);
    }
    let query = Arc::clone(registration.query());
    let note_warnings = || events.warnings.set_local(&query.warnings(), statement);
    // The context owns the bar, which is thus erased before the result is printed.
    let context =
        Context::new(node, session, statement, registration).with_parameters(values).with_observer(bar);
    let result = context.run().await.map_err(fail)?;
    note_warnings();
    match result {
        StatementResult::Done(message) => {
            events.send(Event::Done(message)).await;
        }
        StatementResult::Rows(mut rows) => {
            let read = |batch: Result<RecordBatch, _>| batch.map_err(|error| fail(statement.error(error)));
            // The first batch is computed before the columns are sent: an early error then comes before any
            // output.
            let mut next = rows.next().await.map(read).transpose()?;
            note_warnings();
            let mut is_open = events.send(Event::Columns(rows.schema())).await;
            while is_open && let Some(batch) = next {
                is_open = events.send(Event::Batch(batch)).await;
                next = rows.next().await.map(read).transpose()?;
                note_warnings();
            }
        }
    }
    Ok(())
}
