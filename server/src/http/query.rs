//! `/v1/query`.

use std::{collections::BTreeMap, time::Duration};

use axum::{
    Extension,
    body::Bytes,
    extract::{Query as UrlQuery, State, rejection::QueryRejection},
    http::{HeaderMap, HeaderName, header},
    response::Response,
};
use genomdb_engine::{Identity, QueryId, script_text};
use genomdb_formats::text;
use serde::Deserialize;
use serde_json::{Value, value::RawValue};
use utoipa::ToSchema;

use super::{
    App, openapi::StatementResponses, own_address, problem::Problem, request_body::decoded, session,
    statement::Submitted,
};

/// The header with the id of a query, by which it can be stopped.
pub(super) const QUERY_ID: HeaderName = HeaderName::from_static(QueryId::HEADER);

/// The longest time for which a client can have the server wait for a result that may come later.
const WAIT_MAX: Duration = Duration::from_secs(60);

/// The parameters in the address.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Options {
    q: Option<String>,
    format: Option<String>,
    timeout_ms: Option<u64>,
}

/// A request in JSON.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = Query)]
#[serde(deny_unknown_fields)]
pub(super) struct Request {
    /// The statement.
    pub(super) query: String,
    /// Values of `$1`, `$2`, …: numbers, strings, true, false, null, or lists of these.
    #[serde(default)]
    #[schema(value_type = Vec<Value>)]
    pub(super) params: Vec<Box<RawValue>>,
    /// Format of the response: json, ndjson, csv, tsv, arrow, parquet or table; overrides Accept.
    pub(super) format: Option<String>,
    /// Time limit of the query, in milliseconds.
    pub(super) timeout_ms: Option<u64>,
    /// Settings for this statement alone, as `SET` takes them.
    #[serde(default)]
    pub(super) settings: BTreeMap<String, Value>,
}

impl Request {
    pub(super) fn new(query: String) -> Self {
        Self { query, params: Vec::new(), format: None, timeout_ms: None, settings: BTreeMap::new() }
    }
}

/// Runs a statement that only reads.
#[utoipa::path(
    get, path = "/v1/query", tag = "queries",
    params(
        ("q" = String, Query, description = "The statement: SELECT, SHOW, DESCRIBE or EXPLAIN."),
        ("format" = Option<String>, Query, description = "Format of the response: json, ndjson, csv, tsv, arrow, parquet or table; overrides Accept."),
        ("timeout_ms" = Option<u64>, Query, description = "Time limit of the query, in milliseconds."),
        ("Accept" = Option<String>, Header, description = "The media type of the response."),
        ("X-GenomDB-Query-Id" = Option<String>, Header, description = "An id for the query that was never used before: 16 hexadecimal digits."),
        ("X-GenomDB-Dictionaries" = Option<String>, Header, description = "`off`: the result has plain values instead of dictionaries."),
        ("X-GenomDB-Signed-Integers" = Option<String>, Header, description = "`on`: the result has plain values, and only signed integers."),
        ("Prefer" = Option<String>, Header, description = "`respond-async`: the result is fetched later; with `wait=N`, a result that is complete within \
             N seconds is the response."),
    ),
    responses(StatementResponses),
)]
pub(super) async fn get(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    options: Result<UrlQuery<Options>, QueryRejection>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let UrlQuery(options) = options.map_err(|error| Problem::bad_request(error.body_text()))?;
    let Options { q, format, timeout_ms } = options;
    let query = q.ok_or_else(|| {
        Problem::bad_request("the statement is missing").with_hint("GET /v1/query?q=SHOW%20TABLES")
    })?;
    let request = Request { format, timeout_ms, ..Request::new(query) };
    answer(&app, &sender, request, &headers, true).await
}

/// Runs the statement in the body, which is text or JSON.
#[utoipa::path(
    post, path = "/v1/query", tag = "queries",
    params(
        ("format" = Option<String>, Query, description = "Format of the response: json, ndjson, csv, tsv, arrow, parquet or table; overrides Accept."),
        ("timeout_ms" = Option<u64>, Query, description = "Time limit of the query, in milliseconds."),
        ("Accept" = Option<String>, Header, description = "The media type of the response."),
        ("X-GenomDB-Query-Id" = Option<String>, Header, description = "An id for the query that was never used before: 16 hexadecimal digits."),
        ("X-GenomDB-Dictionaries" = Option<String>, Header, description = "`off`: the result has plain values instead of dictionaries."),
        ("X-GenomDB-Signed-Integers" = Option<String>, Header, description = "`on`: the result has plain values, and only signed integers."),
        ("Prefer" = Option<String>, Header, description = "`respond-async`: the result is fetched later; with `wait=N`, a result that is complete within \
             N seconds is the response."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, retained for 30 minutes: a repeated statement that writes takes effect once.", min_length = 1, max_length = 255),
    ),
    request_body(content((Request = "application/json"), (String = "text/plain"), (String = "application/sql"))),
    responses(StatementResponses),
)]
pub(super) async fn post(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    options: Result<UrlQuery<Options>, QueryRejection>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Problem> {
    let UrlQuery(options) = options.map_err(|error| Problem::bad_request(error.body_text()))?;
    if options.q.is_some() {
        return Err(Problem::bad_request("the statement must be the body of a POST"));
    }
    let media_type = headers.get(header::CONTENT_TYPE).map(|value| value.to_str().unwrap_or_default());
    let media_type = media_type.map(|text| text.split(';').next().unwrap_or_default().trim());
    let mut request = match media_type.map(str::to_ascii_lowercase).as_deref() {
        Some("application/json") => {
            serde_json::from_str(&decoded(text::decode(&body))?).map_err(|error| {
                Problem::bad_request(format!("the body is not a valid JSON request: {error}"))
            })?
        }
        // `curl --data` sends the last of these types by default.
        None | Some("text/plain" | "application/sql" | "application/x-www-form-urlencoded") => {
            Request::new(decoded(script_text(&body))?.into_owned())
        }
        Some(other) => {
            let detail = format!("a statement must be text/plain or application/json, not {other}");
            return Err(Problem::unsupported(detail));
        }
    };
    request.format = request.format.or(options.format);
    request.timeout_ms = request.timeout_ms.or(options.timeout_ms);
    answer(&app, &sender, request, &headers, false).await
}

/// Responds at once, or later if the client prefers that.
async fn answer(
    app: &App,
    sender: &Identity,
    request: Request,
    headers: &HeaderMap,
    only_reads: bool,
) -> Result<Response, Problem> {
    let prefer = Prefer::of(headers);
    let submitted =
        Submitted::new(app, session::of_request(app, sender, headers)?, &request, headers, only_reads)?;
    if prefer.later {
        submitted.later(app, sender, prefer.wait, own_address::prefix(headers)).await
    } else {
        submitted.now(app).await
    }
}

/// The preferences in `Prefer` (RFC 7240); unknown ones are ignored, as the RFC demands.
#[derive(Debug, Default, PartialEq, Eq)]
struct Prefer {
    /// Whether the result may come later.
    later: bool,
    /// The time for which the client prefers to wait for the result.
    wait: Duration,
}

impl Prefer {
    fn of(headers: &HeaderMap) -> Self {
        let mut prefer = Self::default();
        let values = headers.get_all("prefer").into_iter().filter_map(|value| value.to_str().ok());
        for preference in values.flat_map(|value| value.split([',', ';'])) {
            match preference.trim().split_once('=') {
                None => prefer.later |= preference.trim().eq_ignore_ascii_case("respond-async"),
                Some((name, seconds)) if name.trim().eq_ignore_ascii_case("wait") => {
                    let seconds = seconds.trim().trim_matches('"').parse().unwrap_or(0);
                    prefer.wait = Duration::from_secs(seconds).min(WAIT_MAX);
                }
                Some(_) => {}
            }
        }
        prefer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preferences_are_read_and_what_is_unknown_is_ignored() {
        let of = |value: &'static str| {
            Prefer::of(&HeaderMap::from_iter([(
                HeaderName::from_static("prefer"),
                axum::http::HeaderValue::from_static(value),
            )]))
        };
        let later = |seconds| Prefer { later: true, wait: Duration::from_secs(seconds) };
        assert_eq!(of("respond-async"), later(0));
        assert_eq!(of("return=minimal, Respond-Async, wait=10"), later(10));
        assert_eq!(of("respond-async; wait=\"7\""), later(7));
        assert_eq!(of("respond-async, wait=soon"), later(0));
        assert_eq!(of("respond-async, wait=99999999"), later(WAIT_MAX.as_secs()));
        assert!(!of("respond-asynchronously, wait=1").later);
    }
}
