//! Statements sent over HTTP, from their text to the response, which comes at once or later.

use std::{
    ops::Range,
    sync::Arc,
    time::{Duration, Instant},
};

use arrow::array::RecordBatch;
use axum::{
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use datafusion::{execution::SendableRecordBatchStream, physical_plan::stream::RecordBatchStreamAdapter};
use futures::{StreamExt as _, future::BoxFuture, stream};
use genomdb_engine::{
    Context, Effect, Identity, Node, Outcome, OwnedTask, Parameters, ParseQueryIdError, QueryError, QueryId,
    Registration, RunningQuery, Session, Share, Statement, StatementResult, json_parameters,
    kv::{self, KvError},
    output::{ClientTypes, ResultFormat},
    replayed_command_tag,
};
use serde_json::json;
use tokio::task::JoinError;

use super::{
    App,
    body::{ELAPSED, ROWS, Rows},
    format, idempotency,
    problem::Problem,
    queries::Listed,
    query::{QUERY_ID, Request},
    results::{Later, Results, StoredResult},
};
use crate::{flight::SIGNED_INTEGERS, server_files, warnings};

/// The time that a query has after its timeout to end by itself. Then the client gets its response, such as
/// while a long text is still planned. Statements that write are always waited for: they may be done by then.
const GRACE: Duration = Duration::from_millis(500);

/// The header by which a client requests a result without dictionaries.
const DICTIONARIES: &str = "x-genomdb-dictionaries";
/// The header with the number of all rows of a kept result.
const RESULT_ROWS: &str = "x-genomdb-result-rows";
/// The header that stands in its place while the query runs.
const RESULT_ROWS_SO_FAR: &str = "x-genomdb-result-rows-so-far";

/// A statement that was received, and has not begun.
pub(super) struct Submitted {
    id: QueryId,
    query: Arc<RunningQuery>,
    statement: Statement,
    format: ResultFormat,
    timeout: Option<Duration>,
    began: Instant,
    work: BoxFuture<'static, Result<Begun, Problem>>,
}

enum Begun {
    Done(String),
    Rows(Option<RecordBatch>, SendableRecordBatchStream),
}

impl Submitted {
    pub(super) fn new(
        app: &App,
        session: Arc<Session>,
        request: &Request,
        headers: &HeaderMap,
        only_reads: bool,
    ) -> Result<Self, Problem> {
        let began = Instant::now();
        let parsed = Statement::parse(request.query.trim_end().trim_end_matches(';'));
        let mut statement = parsed.map_err(|error| Problem::of_statement(&error, &request.query))?;
        let wished = request.format.as_deref();
        let format = if let Some(file) = format::file(wished, headers)? {
            let only = || Problem::not_acceptable(format!("only a query can return {file}"));
            statement = statement.as_file(file).ok_or_else(only)?;
            ResultFormat::Bytes
        } else {
            match format::choose(wished, headers)? {
                ResultFormat::Arrow => ResultFormat::Arrow,
                _ if statement.sent_format().is_some() => ResultFormat::Bytes,
                format => format,
            }
        };
        allow(&statement, only_reads, session.is_kept_by_server())?;
        let parameters =
            json_parameters(request.params.iter().map(|value| value.get())).map_err(Problem::bad_request)?;
        let (node, sender) = (Arc::clone(&app.node), &session.identity());
        let named = match statement.writes() {
            true => named(sender, request, headers)?,
            false => None,
        };
        if named.is_some()
            && (statement.effect() == Effect::Transaction || statement.loads() || session.in_transaction())
        {
            session.abort_transaction();
            return Err(Problem::bad_request(
                "COPY and the statements of a transaction take no Idempotency-Key",
            ));
        }
        let session = match statement.effect() {
            Effect::Setting => session,
            _ => Arc::new(
                own_session(session, request, format, named.clone())
                    .map_err(|error| Problem::of_statement(&error, &request.query))?,
            ),
        };
        let mut registration = begin(&node, &statement, sender, headers)?;
        let own = session.query_options().timeout.limit();
        let timeout = [own, request.timeout_ms.map(Duration::from_millis)].into_iter().flatten().min();
        if let Some(timeout) = timeout {
            registration.set_timeout(timeout);
        }
        let (id, query) = (registration.id(), Arc::clone(registration.query()));
        let (work, types) =
            (once(node, session, named, statement.clone(), parameters, registration), types(headers));
        let work = Box::pin(async move { Ok(with_types(work.await?, types)) });
        Ok(Self { id, query, statement, format, timeout, began, work })
    }

    pub(super) fn query(&self) -> Arc<RunningQuery> {
        Arc::clone(&self.query)
    }

    /// Responds when the first rows are there.
    pub(super) async fn now(self, app: &App) -> Result<Response, Problem> {
        let Self { id, query, statement, format, timeout, began, work } = self;
        let work = OwnedTask::spawn(&app.queries, work);
        let wait_max = timeout.filter(|_| !statement.writes()).and_then(|timeout| timeout.checked_add(GRACE));
        let begun = match wait_max {
            Some(timeout) => match tokio::time::timeout(timeout, work).await {
                Ok(begun) => begun,
                Err(_) => return Err(Problem::timed_out().of_query(id)),
            },
            None => work.await,
        };
        let lost = |error: JoinError| match error.is_cancelled() && !statement.writes() {
            true => Problem::unavailable("the server is stopping").of_query(id),
            false => Problem::internal("the query failed in an unexpected way").of_query(id),
        };
        let mut response = match begun.map_err(lost)?? {
            Begun::Done(message) => done(id, &message),
            Begun::Rows(first, rest) => {
                let rows = Rows {
                    id,
                    query: Some(Arc::clone(&query)),
                    statement,
                    format,
                    first,
                    rest,
                    began,
                    loss: None,
                };
                respond(app, rows, timeout.and_then(|timeout| began.checked_add(timeout)))?
            }
        };
        warnings::add(response.headers_mut(), &query);
        Ok(response)
    }

    /// Responds with the result if it is complete within `wait`, or else with the address of the query.
    pub(super) async fn later(
        self,
        app: &App,
        sender: &Identity,
        wait: Duration,
        prefix: &str,
    ) -> Result<Response, Problem> {
        let Self { id, query, statement, format, work, .. } = self;
        let writes = statement.writes();
        let bytes = app.results.expect(&query, sender)?;
        let work = app.queries.spawn(store(app.results.clone(), (id, statement, bytes), work));
        if !writes {
            app.results.work(id, work.abort_handle());
        }
        let is_over = !wait.is_zero() && tokio::time::timeout(wait, work).await.is_ok();
        let applied = HeaderValue::from_static("respond-async");
        if is_over && let Some(found) = app.results.find(id, sender) {
            let mut response = fetch(app, sender, found, format, None)?;
            warnings::add(response.headers_mut(), &query);
            response.headers_mut().insert("preference-applied", applied);
            return Ok(response);
        }
        let mut response = (StatusCode::ACCEPTED, axum::Json(Listed::from(query.as_ref()))).into_response();
        let headers = response.headers_mut();
        headers.insert(QUERY_ID, id_value(id));
        headers.insert("preference-applied", applied);
        if let Ok(location) = HeaderValue::from_str(&format!("{prefix}/v1/queries/{id}")) {
            headers.insert(header::LOCATION, location);
        }
        Ok(response)
    }
}

/// Returns the types that a request asks for, if any.
fn types(headers: &HeaderMap) -> Option<ClientTypes> {
    let has = |name, value| headers.get(name).is_some_and(|own| own == value);
    let signed = has(SIGNED_INTEGERS, "on");
    (signed || has(DICTIONARIES, "off")).then_some(ClientTypes { signed })
}

fn with_types(begun: Begun, types: Option<ClientTypes>) -> Begun {
    match (begun, types) {
        (Begun::Rows(first, rest), Some(types)) => {
            let (schema, rows) = (types.schema(&rest.schema()), stream::iter(first.map(Ok)).chain(rest));
            let wanted = Arc::clone(&schema);
            let rows = rows.map(move |batch| Ok(ClientTypes::convert(&wanted, &batch?)?));
            Begun::Rows(None, Box::pin(RecordBatchStreamAdapter::new(schema, rows)))
        }
        (begun, _) => begun,
    }
}

/// Returns the session with the settings of one request.
fn own_session(
    session: Arc<Session>,
    request: &Request,
    format: ResultFormat,
    named: Option<kv::Request>,
) -> Result<Session, QueryError> {
    let session = Arc::try_unwrap(session).unwrap_or_else(|kept| kept.for_one_statement());
    for (name, value) in &request.settings {
        session.set(name, &value.as_str().map_or_else(|| value.to_string(), str::to_owned))?;
    }
    format.setting().into_iter().try_for_each(|(name, value)| session.set(name, value))?;
    Ok(named.into_iter().fold(session, Session::of_named_request))
}

/// Returns the `Idempotency-Key` of a request, with a digest of the request.
fn named(sender: &Identity, request: &Request, headers: &HeaderMap) -> Result<Option<kv::Request>, Problem> {
    let Request { query, params, settings, .. } = request;
    let (params, settings) = (json!(params).to_string(), json!(settings).to_string());
    let parts = [b"POST /v1/query", query.as_bytes(), params.as_bytes(), settings.as_bytes()];
    idempotency::request(sender, headers, parts)
}

/// Runs a statement, unless the same request was served before: then only the response is repeated.
async fn once(
    node: Arc<Node>,
    session: Arc<Session>,
    named: Option<kv::Request>,
    statement: Statement,
    parameters: Parameters,
    registration: Registration,
) -> Result<Begun, Problem> {
    let Some(named) = named else { return work(node, session, statement, parameters, registration).await };
    let id = registration.id();
    let failed = |error: KvError| Problem::of_kv(&error).of_query(id);
    if named.was_done(node.storage()).await.map_err(failed)? {
        let catalog = node.catalog_for(session.principal()).await;
        let catalog = catalog.map_err(|error| Problem::of_statement(&error, "").of_query(id))?;
        registration.query().end(Outcome::Done);
        return Ok(Begun::Done(replayed_command_tag(&statement, &session, &catalog)));
    }
    let storage = node.storage().clone();
    let begun = work(node, session, statement, parameters, registration).await?;
    if let Err(error) = named.is_done(&storage).await {
        // The statement took effect. A repeated request finds its rows, or the object that it made.
        tracing::warn!(%error, "the response to an idempotent request was not stored");
    }
    Ok(begun)
}

/// Runs a statement up to its first rows.
async fn work(
    node: Arc<Node>,
    session: Arc<Session>,
    statement: Statement,
    parameters: Parameters,
    registration: Registration,
) -> Result<Begun, Problem> {
    let id = registration.id();
    let problem = |error: QueryError| Problem::of_statement(&error, statement.script()).of_query(id);
    let context = Context::new(&node, &session, &statement, registration).with_parameters(parameters);
    match context.run().await.map_err(problem)? {
        StatementResult::Done(message) => Ok(Begun::Done(message)),
        // An error before the first row can still be the whole response.
        StatementResult::Rows(mut rows) => match rows.next().await.transpose() {
            Ok(first) => Ok(Begun::Rows(first, rows)),
            Err(error) => Err(problem(statement.error(error))),
        },
    }
}

/// Runs a statement to its end, and keeps its result.
async fn store(
    results: Results,
    (id, statement, bytes): (QueryId, Statement, Share),
    work: BoxFuture<'static, Result<Begun, Problem>>,
) {
    let result = match work.await {
        Ok(Begun::Done(message)) => Later::Done(message),
        Ok(Begun::Rows(first, rest)) => match results.store((id, statement, bytes), first, rest).await {
            Ok(stored) => Later::Rows(stored),
            Err(problem) => Later::Failed(problem.of_query(id)),
        },
        Err(problem) => Later::Failed(problem),
    };
    results.keep(id, result);
}

/// Responds with the kept result of an earlier request: all of it, or the rows of a `window`. A query that still
/// runs responds as soon as the window is full.
pub(super) fn fetch(
    app: &App,
    sender: &Identity,
    StoredResult { query, result }: StoredResult,
    format: ResultFormat,
    window: Option<Range<u64>>,
) -> Result<Response, Problem> {
    let (id, window) = (query.id, window.unwrap_or(0..u64::MAX));
    let (stored, count_header) = match result {
        Later::Rows(stored) => (stored, RESULT_ROWS),
        Later::Growing(stored) if window.end <= stored.count() => (stored, RESULT_ROWS_SO_FAR),
        Later::Running | Later::Growing(_) => return Err(Problem::not_yet().of_query(id)),
        Later::Failed(problem) => return Err(problem),
        Later::Done(message) => return Ok(done(id, &message)),
    };
    app.node.audit_download(sender, &query, window.end.min(stored.count()).saturating_sub(window.start));
    let (began, rest) = (Instant::now(), app.node.while_allowed(sender, query, stored.rows(window)));
    let rows = Rows {
        id,
        query: None,
        statement: stored.statement.clone(),
        format,
        first: None,
        rest,
        began,
        loss: None,
    };
    let mut response = respond(app, rows, None)?;
    response.headers_mut().insert(count_header, stored.count().into());
    Ok(response)
}

/// Begins to send rows.
fn respond(app: &App, mut rows: Rows, deadline: Option<Instant>) -> Result<Response, Problem> {
    let (id, format, sent) = (rows.id, rows.format, rows.statement.sent_format());
    let fits = format.check(&rows.rest.schema());
    fits.map_err(|error| Problem::not_acceptable(error.to_string()).of_query(id))?;
    if let Some(first) = rows.first.clone() {
        rows.note_loss(&first).map_err(|error| Problem::of_statement(&error, "").of_query(id))?;
    }
    let mut response = rows.into_body(&app.queries, (deadline, app.write_timeout)).into_response();
    let headers = response.headers_mut();
    headers.insert(QUERY_ID, id_value(id));
    let media_type = match sent.filter(|_| format == ResultFormat::Bytes) {
        Some(file) => format::media_type_of_file(&file),
        None => format.media_type(),
    };
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    if let Ok(names) = HeaderValue::from_str(&format!("{ROWS}, {ELAPSED}, {}", warnings::HEADER)) {
        headers.insert(header::TRAILER, names);
    }
    Ok(response)
}

/// Lists the query, under the id that the client chose if there is one.
fn begin(
    node: &Node,
    statement: &Statement,
    sender: &Identity,
    headers: &HeaderMap,
) -> Result<Registration, Problem> {
    let Some(id) = headers.get(&QUERY_ID) else {
        return Ok(node.queries().begin_for(Arc::clone(statement.script()), sender));
    };
    let id = id.to_str().map_err(|_| ParseQueryIdError).and_then(str::parse);
    let id = id.map_err(|error: ParseQueryIdError| Problem::bad_request(error.to_string()))?;
    let registration = node.queries().begin_with_id(id, Arc::clone(statement.script()), sender);
    registration.ok_or_else(|| Problem::conflict(format!("query id `{id}` is already in use")))
}

/// Returns the response to a statement without rows.
fn done(id: QueryId, message: &str) -> Response {
    let body = json!({ "query_id": id.to_string(), "message": message });
    let mut response = (StatusCode::OK, axum::Json(body)).into_response();
    response.headers_mut().insert(QUERY_ID, id_value(id));
    response
}

fn id_value(id: QueryId) -> HeaderValue {
    // Hexadecimal digits are always a valid header value.
    HeaderValue::from_str(&id.to_string()).unwrap_or_else(|_| HeaderValue::from_static(""))
}

/// Refuses statements that have no use over HTTP, and changes in a GET.
fn allow(statement: &Statement, only_reads: bool, has_session: bool) -> Result<(), Problem> {
    match statement.effect() {
        Effect::Query | Effect::Report | Effect::Download => Ok(()),
        Effect::Setting if !has_session => {
            Err(Problem::forbidden("the request names no session, so a setting would be lost")
                .with_hint("POST /v1/sessions begins one"))
        }
        _ if let Some(reason) = server_files::refusal(statement) => Err(Problem::forbidden(reason)),
        _ if only_reads => {
            Err(Problem::forbidden("a GET request must be read-only")
                .with_hint("send the statement with POST"))
        }
        _ => Ok(()),
    }
}
