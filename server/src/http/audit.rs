//! `/v1/audit`: the audit log as lines of JSON, for a collector.

use axum::{
    Extension,
    body::Body,
    extract::State,
    http::{Uri, header},
    response::{IntoResponse as _, Response},
};
use futures::TryStreamExt as _;
use genomdb_engine::{Identity, QueryError, Role};
use genomdb_layout::access::{AuditEntry, AuditRecord, SampleSet};
use serde::Serialize;
use utoipa::ToSchema;

use super::{App, Unpacked, load::LINES, openapi::Operating, parameters::Parameters, problem::Problem};

/// An entry of the audit log, with the columns of `system.audit_log`.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct AuditLine {
    /// The time at which the entry was stored, in milliseconds since 1970, as for `since_ms`.
    stored_ms: u64,
    /// The end of the request.
    time_ms: u64,
    user: Option<String>,
    outcome: String,
    read: Vec<String>,
    changed: Vec<String>,
    rows: u64,
    request: Option<String>,
    error: Option<String>,
    parameters: Vec<String>,
    address: Option<String>,
    token: Option<String>,
    sample_set: Option<String>,
}

fn line(stored_ms: u64, record: AuditRecord) -> String {
    let AuditEntry { time_ms, user, request, outcome, error, read, changed, rows } = record.entry;
    let [user, request, error, address, token] = [user, request, error, record.address, record.token]
        .map(|text| Some(text).filter(|text| !text.is_empty()));
    let (parameters, sample_set) =
        (record.parameters, (record.sample_set != 0).then(|| SampleSet::text_of(record.sample_set)));
    let line = AuditLine {
        stored_ms,
        time_ms,
        user,
        outcome,
        read,
        changed,
        rows,
        request,
        error,
        parameters,
        address,
        token,
        sample_set,
    };
    serde_json::to_string(&line).unwrap_or_default() + "\n"
}

/// Returns the audit log of all nodes, an entry on each line.
#[utoipa::path(
    get, path = "/v1/audit", tag = "tokens",
    params(
        ("since_ms" = Option<u64>, Query, description = "The earliest `stored_ms`."),
        ("follow" = Option<bool>, Query, description = "Whether the response stays open for new entries."),
    ),
    responses((status = 200, description = "The entries.", content((AuditLine = "application/x-ndjson"))), Operating),
)]
pub(super) async fn audit_log(
    State(App { node, .. }): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
) -> Result<Response, Problem> {
    Problem::unless_allowed(&sender, Role::Admin)?;
    let mut parameters = Parameters::of(&uri)?;
    let (since_ms, follows) = (parameters.number("since_ms")?.unwrap_or(0), parameters.flag("follow")?);
    parameters.finish()?;
    let (request, read) = (format!("GET {uri}"), vec!["system.audit_log".to_owned()]);
    node.audit_record(sender.record(AuditEntry {
        request,
        read,
        outcome: "begun".to_owned(),
        ..AuditEntry::default()
    }));
    let expired = sender.clone();
    let batches = node.read_audit(since_ms, follows);
    let lines = batches.try_take_while(move |_| std::future::ready(Ok(!follows || !expired.has_expired())));
    let lines = lines.and_then(move |(stored_ms, records)| {
        let (node, sender) = (std::sync::Arc::clone(&node), sender.clone());
        async move {
            node.confirm(&sender, None).await?;
            Ok::<String, QueryError>(records.into_iter().map(|record| line(stored_ms, record)).collect())
        }
    });
    let headers = [(header::CONTENT_TYPE, LINES), (header::CACHE_CONTROL, "no-store")];
    let body = Body::from_stream(lines.try_filter(|lines| std::future::ready(!lines.is_empty())));
    Ok((headers, Extension(Unpacked), body).into_response())
}
