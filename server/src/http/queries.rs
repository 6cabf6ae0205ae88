//! The queries of a node: listing them, fetching their results, and stopping them.

use axum::{
    Extension, Json,
    extract::{Path, Query as UrlQuery, State, rejection::QueryRejection},
    http::{HeaderMap, StatusCode},
    response::Response,
};
use genomdb_engine::{Identity, QueryId, QuerySummary, RunningQuery};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{App, format, openapi::StatementResponses, problem::Problem, statement};
use crate::warnings::{self, QueryWarning};

/// A running or ended query.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ListedQuery)]
pub(super) struct Listed {
    id: String,
    /// Id of the node that coordinates the query; only in the list of a cluster with several nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<u64>,
    user: String,
    text: String,
    /// State of the query: `planning`, `queued`, `running` or `ended`.
    state: String,
    /// Outcome of an ended query: `done`, `cancelled`, `abandoned`, `refused` or `failed`.
    #[serde(skip_serializing_if = "Option::is_none")]
    outcome: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// Kind of the error, as in a problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    code: Option<&'static str>,
    /// Priority of the query: `low`, `normal` or `high`.
    priority: String,
    /// Start of the query, in milliseconds since 1970.
    began_ms: u64,
    elapsed_ms: u64,
    queued_ms: u64,
    /// Rows returned so far.
    rows: u64,
    rows_read: u64,
    bytes_read: u64,
    blocks_read: u64,
    /// Blocks skipped with the index.
    blocks_pruned: u64,
    memory_bytes: u64,
    /// The current phase of a long query; only if it is requested by its id, and the end of the phase is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    phase: Option<QueryPhase>,
    /// The warnings so far.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<QueryWarning>,
}

/// A phase of a running query.
#[derive(Debug, Serialize, ToSchema)]
struct QueryPhase {
    /// Name of the phase: `reading tables` or `reading spilled rows`.
    name: &'static str,
    /// Share of the phase that is done, from 0 to 99.
    percent: u8,
    /// Estimated time until the phase ends.
    remaining_ms: u64,
}

impl From<QuerySummary> for Listed {
    fn from(query: QuerySummary) -> Self {
        Self {
            id: QueryId::from_number(query.id).to_string(),
            node: query.node,
            user: query.user,
            text: query.text,
            state: query.state,
            outcome: None,
            error: None,
            code: None,
            priority: query.priority,
            began_ms: query.began_ms,
            elapsed_ms: query.elapsed_ms,
            queued_ms: query.queued_ms,
            rows: query.rows,
            rows_read: query.rows_read,
            bytes_read: query.bytes_read,
            blocks_read: query.blocks_read,
            blocks_pruned: query.blocks_pruned,
            memory_bytes: query.memory_bytes,
            phase: None,
            warnings: Vec::new(),
        }
    }
}

impl From<&RunningQuery> for Listed {
    fn from(query: &RunningQuery) -> Self {
        Self {
            outcome: query.outcome().map(genomdb_engine::Outcome::name),
            error: query.outcome().and_then(genomdb_engine::Outcome::error).map(str::to_owned),
            code: query.error_class().map(genomdb_engine::ErrorClass::code),
            phase: query.phase().map(|phase| QueryPhase {
                name: phase.name,
                percent: phase.percent,
                remaining_ms: phase.remaining.as_millis().try_into().unwrap_or(u64::MAX),
            }),
            warnings: warnings::describe(&query.warnings(), &query.text),
            ..QuerySummary::from(query).into()
        }
    }
}

/// Lists the running queries of all nodes, the oldest first; only an admin sees those of other users.
#[utoipa::path(
    get, path = "/v1/queries", tag = "queries",
    responses((status = 200, description = "The running queries.", body = [Listed])),
)]
pub(super) async fn list(
    State(App { node, .. }): State<App>,
    Extension(sender): Extension<Identity>,
) -> Json<Vec<Listed>> {
    let listed = |query: QuerySummary| {
        let own = node.queries().find(QueryId::from_number(query.id), &sender);
        let warnings = own.map(|own| warnings::describe(&own.warnings(), &own.text)).unwrap_or_default();
        Listed { warnings, ..query.into() }
    };
    Json(node.queries_of_cluster(&sender).await.into_iter().map(listed).collect())
}

/// Shows the progress or the outcome of a query.
#[utoipa::path(
    get, path = "/v1/queries/{id}", tag = "queries",
    params(("id" = String, Path, description = "The id of the query, from the header X-GenomDB-Query-Id.")),
    responses(
        (status = 200, description = "The progress or the outcome of the query.", body = Listed),
        (status = 400, description = "The path is not UTF-8.", body = super::problem::Details, content_type = "application/problem+json"),
        (status = 404, description = "This node does not know the query, or the query belongs to another user.", body = super::problem::Details, content_type = "application/problem+json"),
    ),
)]
pub(super) async fn get(
    State(App { node, .. }): State<App>,
    Extension(sender): Extension<Identity>,
    Path(id): Path<String>,
) -> Result<Json<Listed>, Problem> {
    let query =
        id.parse().ok().and_then(|id| node.queries().find(id, &sender)).filter(|query| sender.may_see(query));
    let query = query.ok_or_else(|| Problem::not_found(format!("this node knows no query `{id}`")))?;
    Ok(Json(query.as_ref().into()))
}

/// Returns the result of a query that was sent with `Prefer: respond-async`.
#[utoipa::path(
    get, path = "/v1/queries/{id}/result", tag = "queries",
    params(
        ("id" = String, Path, description = "The id of the query, from the header X-GenomDB-Query-Id."),
        ("format" = Option<String>, Query, description = "Format of the response: json, ndjson, csv, tsv, arrow, parquet or table; overrides Accept."),
        ("offset" = Option<u64>, Query, description = "Number of rows to skip."),
        ("limit" = Option<u64>, Query, description = "Maximum number of rows; a query that is still running responds once it has that many."),
        ("Accept" = Option<String>, Header, description = "The media type of the response."),
    ),
    responses(
        StatementResponses,
        (status = 404, description = "This node has no result of the query.", body = super::problem::Details, content_type = "application/problem+json"),
    ),
)]
pub(super) async fn result(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    Path(id): Path<String>,
    options: Result<UrlQuery<ResultOptions>, QueryRejection>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let UrlQuery(options) = options.map_err(|error| Problem::bad_request(error.body_text()))?;
    let format = format::choose(options.format.as_deref(), &headers)?;
    let found = app.results.named(&id, &sender).await?;
    let (query, end) = (
        std::sync::Arc::clone(&found.query),
        options.offset.saturating_add(options.limit.unwrap_or(u64::MAX)),
    );
    let mut response = statement::fetch(&app, &sender, found, format, Some(options.offset..end))?;
    warnings::add(response.headers_mut(), &query);
    Ok(response)
}

/// The parameters of a request for a result.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ResultOptions {
    format: Option<String>,
    #[serde(default)]
    offset: u64,
    limit: Option<u64>,
}

/// Stops a query, and deletes its result.
///
/// A statement that writes may be complete before it is stopped; its response, or `GET`, tells the outcome.
#[utoipa::path(
    delete, path = "/v1/queries/{id}", tag = "queries",
    params(("id" = String, Path, description = "The id of the query, from the header X-GenomDB-Query-Id.")),
    responses(
        (status = 204, description = "The query is being stopped."),
        (status = 400, description = "The path is not UTF-8.", body = super::problem::Details, content_type = "application/problem+json"),
        (status = 404, description = "The query does not run, or belongs to another user.", body = super::problem::Details, content_type = "application/problem+json"),
    ),
)]
pub(super) async fn cancel(
    State(App { node, results, .. }): State<App>,
    Extension(sender): Extension<Identity>,
    Path(id): Path<String>,
) -> Result<StatusCode, Problem> {
    let gone = match id.parse() {
        Ok(id) => {
            let stopped = node.queries().cancel(id, &sender);
            results.forget(id, &sender) || stopped || node.cancel_in_cluster(id, &sender).await
        }
        Err(_) => false,
    };
    match gone {
        true => Ok(StatusCode::NO_CONTENT),
        false => Err(Problem::not_found(format!("no query `{id}` runs here"))),
    }
}
