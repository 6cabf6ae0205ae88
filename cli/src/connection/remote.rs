//! Statements answered by a server over HTTP. The settings are kept here and sent with each statement, so that they
//! outlast the server. A session begins with the first temporary object or transaction.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use futures::TryStreamExt as _;
use genomdb_client::{Answer, Client, Error, Problem, QueryId, QueryStatus, Request};
use genomdb_engine::SettingChange;

use super::{
    Event, Failure, Question,
    remote_session::RemoteSession,
    running::{Events, Running, Whose},
};
use crate::args::Parameter;

/// The time that a server has to tell the status of a query, or to end a session.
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

    pub(super) fn ask(&self, question: Question) -> Running {
        let (client, kept) = (self.client.clone(), Arc::clone(&self.settings));
        let (id, session, writes) =
            (QueryId::random(), Arc::clone(&self.session), question.statement.writes());
        Running::start(Whose::Server(client.clone(), id), writes, move |events| async move {
            let settings = kept.lock().unwrap_or_else(PoisonError::into_inner).clone();
            let work = async {
                let Some(change) = question.statement.setting_change() else {
                    return answer(&client, &question, &settings, id, &events).await;
                };
                let changed = change_setting(&client, &question, settings, change).await?;
                *kept.lock().unwrap_or_else(PoisonError::into_inner) = changed.0;
                Ok(Some(changed.1.to_owned()))
            };
            if let Some(message) = session.run(&client, &question.statement, Box::pin(work)).await? {
                events.send(Event::Done(message)).await;
            }
            Ok(())
        })
    }
}

/// Sends the rows of a statement as events, or returns its report.
async fn answer(
    client: &Client,
    question: &Question,
    settings: &Settings,
    id: QueryId,
    events: &Events,
) -> Result<Option<String>, Failure> {
    let mut error = match receive(client, question, settings, id, events).await {
        Ok(report) => return Ok(report),
        Err(error) => error,
    };
    if matches!(error, Error::Broken(_) | Error::Truncated(_) | Error::NoAnswer(_) | Error::Unexpected { .. })
        && let Some(QueryStatus { error: cause, code: Some(code), .. }) = status(client, id).await
    {
        let detail = cause.unwrap_or_else(|| "the query was cancelled".to_owned());
        error = Error::Refused(Box::new(Problem { detail, code, ..Problem::default() }));
    }
    Err(Failure::of_server(&error, question.statement.script(), question.statement.span().start))
}

async fn status(client: &Client, id: QueryId) -> Option<QueryStatus> {
    tokio::time::timeout(RESPONSE_TIMEOUT, client.status(id)).await.ok()?.ok()?
}

async fn receive(
    client: &Client,
    question: &Question,
    settings: &Settings,
    id: QueryId,
    events: &Events,
) -> Result<Option<String>, Error> {
    let statement = &question.statement;
    let mut request =
        with_settings(Request::new(statement.span().text(statement.script())), settings).with_id(id);
    if let Some((name, value)) = question.setting {
        request = request.with_setting(name, value);
    }
    request =
        question.parameters.iter().map(Parameter::json).try_fold(request, Request::with_json_parameter)?;
    if let Some(timeout) = question.timeout {
        request = request.with_timeout(timeout);
    }
    let (answer, warnings) = client.query_with_warnings(&request).await?;
    events.warnings.set_levels(
        settings.get("query.warnings").and_then(|levels| levels.parse().ok()).unwrap_or_default(),
    );
    events.warnings.set_remote(&warnings, statement);
    let mut rows = match answer {
        Answer::Done(message) => return Ok(Some(message)),
        Answer::Rows(rows) => rows,
    };
    let mut wanted = events.send(Event::Columns(rows.schema().clone())).await;
    while wanted && let Some(batch) = rows.try_next().await? {
        wanted = events.send(Event::Batch(batch)).await;
    }
    events.warnings.set_remote(rows.warnings(), statement);
    // A proxy has dropped the trailers.
    if wanted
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
    question: &Question,
    mut settings: Settings,
    change: SettingChange,
) -> Result<(Settings, &'static str), Failure> {
    let (name, said) = match change {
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
    // With the change in force, `SHOW` tells whether the server knows the name and takes the value.
    let request = with_settings(Request::new(format!("SHOW {name}")), &settings);
    match client.query(&request).await {
        Ok(_) => Ok((settings, said)),
        Err(Error::Refused(mut problem)) => {
            // The error's place is in this `SHOW`; the user's whole statement is marked instead.
            let span = question.statement.span();
            (problem.offset, problem.end) = (Some(0), Some(span.end - span.start));
            let error = Error::Refused(problem);
            Err(Failure::of_server(&error, question.statement.script(), span.start))
        }
        Err(error) => Err(Failure::of_server(&error, "", 0)),
    }
}

fn with_settings(request: Request, settings: &Settings) -> Request {
    settings.iter().fold(request, |request, (name, value)| request.with_setting(name, value))
}
