//! Statements executed by a server over HTTP. The settings are kept here and sent with each statement, so that they
//! outlast the server. A session begins with the first temporary object or transaction.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use futures::TryStreamExt as _;
use genomdb_client::{Client, Error, Problem, QueryId, QueryStatus, Request, StatementResult};
use genomdb_engine::SettingChange;

use super::{
    Event, Failure, QueryRequest,
    remote_session::RemoteSession,
    running::{Events, QueryLocation, Running},
};
use crate::args::Parameter;

/// The time that a server has to report the status of a query, or to end a session.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

type Settings = BTreeMap<String, String>;

/// A server, and the settings of this process.
#[derive(Debug)]
pub struct Remote {
    client: Client,
    settings: Arc<Mutex<Settings>>,
    pub(super) session: Arc<RemoteSession>,
}

impl Remote {
    pub(super) fn new(client: Client) -> Self {
        Self { client, settings: Arc::default(), session: Arc::default() }
    }

    /// Returns the client of the server.
    pub const fn client(&self) -> &Client {
        &self.client
    }

    pub(super) async fn close(&self) {
        let _expires = tokio::time::timeout(RESPONSE_TIMEOUT, self.client.end_session()).await;
    }

    pub(super) fn execute(&self, query: QueryRequest) -> Running {
        let (client, shared) = (self.client.clone(), Arc::clone(&self.settings));
        let (id, session, writes) = (QueryId::random(), Arc::clone(&self.session), query.statement.writes());
        Running::start(QueryLocation::Server(client.clone(), id), writes, move |events| async move {
            let settings = shared.lock().unwrap_or_else(PoisonError::into_inner).clone();
            let work = async {
                let Some(change) = query.statement.setting_change() else {
                    return run(&client, &query, &settings, id, &events).await;
                };
                let changed = change_setting(&client, &query, settings, change).await?;
                *shared.lock().unwrap_or_else(PoisonError::into_inner) = changed.0;
                Ok(Some(changed.1.to_owned()))
            };
            if let Some(message) = session.run(&client, &query.statement, Box::pin(work)).await? {
                events.send(Event::Done(message)).await;
            }
            Ok(())
        })
    }
}

/// Sends the rows of a statement as events, or returns its report.
async fn run(
    client: &Client,
    query: &QueryRequest,
    settings: &Settings,
    id: QueryId,
    events: &Events,
) -> Result<Option<String>, Failure> {
    let mut error = match receive(client, query, settings, id, events).await {
        Ok(report) => return Ok(report),
        Err(error) => error,
    };
    if matches!(error, Error::Broken(_) | Error::Truncated(_) | Error::NoAnswer(_) | Error::Unexpected { .. })
        && let Some(QueryStatus { error: cause, code: Some(code), .. }) = status(client, id).await
    {
        let detail = cause.unwrap_or_else(|| "the query was cancelled".to_owned());
        error = Error::Refused(Box::new(Problem { detail, code, ..Problem::default() }));
    }
    Err(Failure::of_server(&error, query.statement.script(), query.statement.span().start))
}

async fn status(client: &Client, id: QueryId) -> Option<QueryStatus> {
    tokio::time::timeout(RESPONSE_TIMEOUT, client.status(id)).await.ok()?.ok()?
}

async fn receive(
    client: &Client,
    query: &QueryRequest,
    settings: &Settings,
    id: QueryId,
    events: &Events,
) -> Result<Option<String>, Error> {
    let statement = &query.statement;
    let mut request =
        with_settings(Request::new(statement.span().text(statement.script())), settings).with_id(id);
    if let Some((name, value)) = query.setting {
        request = request.with_setting(name, value);
    }
    request = query.parameters.iter().map(Parameter::json).try_fold(request, Request::with_json_parameter)?;
    if let Some(timeout) = query.timeout {
        request = request.with_timeout(timeout);
    }
    let (result, warnings) = client.query_with_warnings(&request).await?;
    events.warnings.set_levels(
        settings.get("query.warnings").and_then(|levels| levels.parse().ok()).unwrap_or_default(),
    );
    events.warnings.set_remote(&warnings, statement);
    let mut rows = match result {
        StatementResult::Done(message) => return Ok(Some(message)),
        StatementResult::Rows(rows) => rows,
    };
    let mut is_open = events.send(Event::Columns(rows.schema().clone())).await;
    while is_open && let Some(batch) = rows.try_next().await? {
        is_open = events.send(Event::Batch(batch)).await;
    }
    events.warnings.set_remote(rows.warnings(), statement);
    // A proxy has dropped the trailers.
    if is_open
        && rows.totals().rows.is_none()
        && let Some(status) = status(client, id).await
    {
        events.warnings.set_remote(&status.warnings, statement);
    }
    Ok(None)
}

/// Checks a change of settings with the server; returns the new settings, and the message for the user.
async fn change_setting(
    client: &Client,
    query: &QueryRequest,
    mut settings: Settings,
    change: SettingChange,
) -> Result<(Settings, &'static str), Failure> {
    let (name, tag) = match change {
        SettingChange::Reset(None) => return Ok((Settings::new(), "RESET")),
        SettingChange::Reset(Some(name)) => {
            settings.remove(&name);
            (name, "RESET")
        }
        SettingChange::Set(name, value) => {
            settings.insert(name.clone(), value);
            (name, "SET")
        }
    };
    // With the change in force, `SHOW` reveals whether the server knows the name and takes the value.
    let request = with_settings(Request::new(format!("SHOW {name}")), &settings);
    match client.query(&request).await {
        Ok(_) => Ok((settings, tag)),
        Err(Error::Refused(mut problem)) => {
            // The error's span is in this `SHOW`; the user's whole statement is marked instead.
            let span = query.statement.span();
            (problem.offset, problem.end) = (Some(0), Some(span.end - span.start));
            let error = Error::Refused(problem);
            Err(Failure::of_server(&error, query.statement.script(), span.start))
        }
        Err(error) => Err(Failure::of_server(&error, "", 0)),
    }
}

fn with_settings(request: Request, settings: &Settings) -> Request {
    settings.iter().fold(request, |request, (name, value)| request.with_setting(name, value))
}
