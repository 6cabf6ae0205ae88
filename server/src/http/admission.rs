//! Between authentication and a route: the quota of requests, the routes that restricted users lack, the trace of the
//! client, and the audit entries that the engine cannot make.

use std::time::Duration;

use axum::{
    extract::{Request, State},
    http::{HeaderMap, Method, StatusCode, header},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use genomdb_engine::{Identity, Queries, Role};
use genomdb_layout::access::AuditEntry;

use super::{App, activity::Activity, auth::needs_token, problem::Problem, query::QUERY_ID};

/// The longest wait of a first request for the mark of production.
const CATALOG_WITHIN: Duration = Duration::from_secs(1);
/// The routes about the whole installation. The bounds of ranges, for example, are keys of any user.
const OF_OPERATORS: [&str; 3] = ["/v1/cluster", "/v1/tokens", "/metrics"];

/// The object that a request has created, if its path does not name it.
#[derive(Clone, Debug)]
pub(super) struct Created(pub(super) String);

pub(super) async fn admit(State(app): State<App>, request: Request, next: Next) -> Response {
    let Some(sender) = request.extensions().get::<Identity>().cloned() else {
        return next.run(request).await;
    };
    let (method, uri) = (request.method().clone(), request.uri().clone());
    let is_of_operators = OF_OPERATORS.iter().any(|prefix| uri.path().starts_with(prefix));
    let record = |outcome: &str, problem: Option<&Problem>, created: Option<&Created>| {
        app.node.audit_record(sender.record(AuditEntry {
            request: format!("{method} {}", uri.path()),
            outcome: outcome.to_owned(),
            error: problem.map(Problem::detail).unwrap_or_default().to_owned(),
            changed: created.iter().map(|created| created.0.clone()).collect(),
            ..AuditEntry::default()
        }));
    };
    let connection = request.extensions().get::<Activity>().cloned();
    if let Err(problem) = check(&app, (&sender, connection), uri.path(), is_of_operators).await {
        record("refused", Some(&problem), None);
        return refusal(problem, request.headers());
    }
    let response = match request.headers().get("traceparent").and_then(|parent| parent.to_str().ok()) {
        Some(parent) => Queries::within_trace(parent.to_owned(), next.run(request)).await,
        None => next.run(request).await,
    };
    let is_recorded = response.headers().contains_key(QUERY_ID) || uri.path().starts_with("/v1/kv");
    let problem = response.extensions().get();
    if response.status() == StatusCode::FORBIDDEN && !is_recorded {
        record("refused", problem, None);
    } else if is_of_operators && method != Method::GET {
        record(if problem.is_some() { "failed" } else { "done" }, problem, response.extensions().get());
    }
    response
}

async fn check(
    app: &App,
    (sender, connection): (&Identity, Option<Activity>),
    path: &str,
    is_of_operators: bool,
) -> Result<(), Problem> {
    let (is_production, agreed) = &app.production;
    // While the catalog cannot be read, an operator must get in.
    if !is_production
        && !agreed.initialized()
        && !is_of_operators
        && needs_token(path)
        && let Ok(Ok(catalog)) = tokio::time::timeout(CATALOG_WITHIN, app.node.catalog()).await
    {
        if catalog.lifecycle.policy.is_production {
            return Err(Problem::unavailable("this database is in production, and this node is not"));
        }
        let _set_before = agreed.set(());
    }
    if sender.role == Role::Admin {
        return Ok(());
    }
    if connection.is_some_and(|connection| !connection.claim(&app.connections, sender)) {
        return Err(Problem::busy(format!("{} has {} connections", sender.name, app.connections.each_max())));
    }
    let problem = |error| Problem::of_statement(&error, "");
    if *is_production {
        agreed.get_or_try_init(|| app.node.enter_production()).await.map_err(problem)?;
    }
    app.node.admit_request(sender).await.map_err(problem)?;
    // In production, a token without a user is good for metrics alone.
    let is_refused = match path {
        "/metrics" => !app.node.is_operator(sender).await.map_err(problem)?,
        _ => is_of_operators && app.node.is_restricted(sender).await.map_err(problem)?,
    };
    if is_refused {
        return Err(Problem::forbidden(format!(
            "{} is a restricted user; this route is for operators",
            sender.name
        )));
    }
    Ok(())
}

/// Returns an error in the protocol of the request.
pub(super) fn refusal(problem: Problem, headers: &HeaderMap) -> Response {
    let is_grpc = headers
        .get(header::CONTENT_TYPE)
        .is_some_and(|value| value.as_bytes().starts_with(b"application/grpc"));
    if is_grpc { tonic::Status::from(problem).into_http() } else { problem.into_response() }
}
