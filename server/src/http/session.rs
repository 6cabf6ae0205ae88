//! `/v1/sessions`, and the header by which a request names its session.

use std::{sync::Arc, time::Duration};

use axum::{
    Extension, Json,
    extract::{Path, State},
    http::{HeaderMap, HeaderName, StatusCode, Uri},
};
use genomdb_engine::{Identity, Session};
use serde::Serialize;
use utoipa::ToSchema;

use super::{App, openapi::Operating, parameters::Parameters, problem::Problem, request_body::only};
use crate::sessions::{IDLE_MAX, random_name};

const SESSION: HeaderName = HeaderName::from_static("x-genomdb-session");
const WAY: &str = "http";

/// Returns the session that a request names, or else a new one.
pub(super) fn of_request(app: &App, sender: &Identity, headers: &HeaderMap) -> Result<Arc<Session>, Problem> {
    let Some(id) = only(headers, &SESSION)? else { return Ok(unnamed(app, sender)) };
    app.sessions.find(app.sessions.key(sender, WAY, &String::from_utf8_lossy(id)), sender).ok_or_else(|| {
        let detail = "the session has ended, or is that of another node; its temporary objects and uncommitted changes are gone";
        Problem::new(StatusCode::GONE, "session_lost", detail)
    })
}

/// Returns a session for one request.
pub(super) fn unnamed(app: &App, sender: &Identity) -> Arc<Session> {
    Arc::new(app.node.session_of(sender))
}

/// A new session.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct NewSession {
    /// The value of the header `X-GenomDB-Session`; it serves only the same token or login, on this node.
    id: String,
    /// Seconds without a request after which the session ends; within a transaction, at most 600.
    idle_timeout_s: u64,
}

/// Begins a session, which keeps settings, temporary objects, variables and a transaction between requests.
#[utoipa::path(
    post, path = "/v1/sessions", tag = "queries",
    params(("idle_timeout_s" = Option<u64>, Query, description = "Seconds without a request after which the session ends.", minimum = 1, maximum = 3600)),
    responses((status = 201, description = "The session.", body = NewSession), Operating),
)]
pub(super) async fn begin_session(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
) -> Result<(StatusCode, Json<NewSession>), Problem> {
    let (mut parameters, max) = (Parameters::of(&uri)?, IDLE_MAX.as_secs());
    let idle_timeout_s = parameters.number("idle_timeout_s")?.unwrap_or(max);
    parameters.finish()?;
    if !(1..=max).contains(&idle_timeout_s) {
        return Err(Problem::bad_request(format!("`idle_timeout_s` must be from 1 to {max}")));
    }
    let (id, session) = (random_name(), app.node.kept_session(&unnamed(&app, &sender)));
    let kept =
        app.sessions.keep(app.sessions.key(&sender, WAY, &id), session, Duration::from_secs(idle_timeout_s));
    kept.map_err(|error| Problem::busy(error.to_string()))?;
    Ok((StatusCode::CREATED, Json(NewSession { id, idle_timeout_s })))
}

/// Ends a session, and rolls back its transaction.
#[utoipa::path(
    delete, path = "/v1/sessions/{id}", tag = "queries",
    params(("id" = String, Path, description = "The id of the session.")),
    responses((status = 204, description = "The session has ended."), Operating),
)]
pub(super) async fn end_session(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    Path(id): Path<String>,
) -> Result<StatusCode, Problem> {
    let was_open = app.sessions.close(app.sessions.key(&sender, WAY, &id)).await;
    was_open
        .then_some(StatusCode::NO_CONTENT)
        .ok_or_else(|| Problem::not_found("this node knows no such session"))
}
