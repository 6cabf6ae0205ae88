//! The health of the node: whether it lives, and whether it can respond.

use std::time::Duration;

use axum::extract::State;

use super::{App, problem::Problem};

/// The longest time that reading the catalog may take.
const READY_WITHIN: Duration = Duration::from_secs(2);

/// Returns 200 while the process is alive.
#[utoipa::path(
    get, path = "/healthz", tag = "state",
    responses((status = 200, description = "The process is alive.", body = String, content_type = "text/plain")),
)]
pub(super) async fn live() -> &'static str {
    "ok\n"
}

/// Returns 200 while the catalog can be read, so that statements can be executed.
#[utoipa::path(
    get, path = "/readyz", tag = "state",
    responses(
        (status = 200, description = "Statements can be executed.", body = String, content_type = "text/plain"),
        (status = 503, description = "Statements cannot be executed.", body = super::problem::Details, content_type = "application/problem+json"),
    ),
)]
pub(super) async fn ready(State(App { node, .. }): State<App>) -> Result<&'static str, Problem> {
    match tokio::time::timeout(READY_WITHIN, node.ready()).await {
        Ok(Ok(())) => Ok("ok\n"),
        Ok(Err(error)) => Err(Problem::unavailable(error.to_string())),
        Err(_) => Err(Problem::unavailable("the catalog cannot be read in time")),
    }
}
