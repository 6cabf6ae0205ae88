//! Counters: values that are decimal numbers.

use axum::{
    Extension, Json,
    body::Bytes,
    extract::{State, rejection::BytesRejection},
    http::{HeaderMap, Method, Uri},
};
use genomdb_engine::Identity;
use genomdb_storage::{OperationResult, Transaction, WriteBatch};
use serde::Serialize;
use utoipa::ToSchema;

use super::{Call, request, whole};
use crate::http::{App, openapi::Changing, problem::Problem};

/// A counter.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Counter {
    /// Value of the counter after the change.
    value: i64,
}

/// Adds a number to a counter.
///
/// The body is a 64-bit integer, in decimal digits. A key without a value counts as 0; a value that is not a
/// decimal number is refused (409). The time to live of the value does not change.
#[utoipa::path(
    post, path = "/v1/kv/{key}/add", tag = "keys and values",
    params(
        ("key" = String, Path, description = "The key: any bytes, percent-encoded; `-` if `key_base64` has the key."),
        ("key_base64" = Option<String>, Query, description = "The key in Base64."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, retained for 30 minutes: a repeated request takes effect once.", min_length = 1, max_length = 255),
    ),
    request_body(content((i64 = "application/json"), (String = "text/plain")), description = "The number to add; it may be negative."),
    responses((status = 200, description = "The new value.", body = Counter), Changing),
)]
pub(super) async fn add(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Result<Json<Counter>, Problem> {
    let body = whole(body)?;
    let call = Call::of(&app, &sender, &uri, "/add")?;
    call.parameters.finish()?;
    let text = genomdb_formats::text::decode(&body).ok();
    let change: i64 = text.and_then(|text| text.trim().parse().ok()).ok_or_else(|| {
        Problem::bad_request("the body must be the increment, a 64-bit integer").with_hint("curl -d 5 …")
    })?;
    let request = request(&sender, (&method, &uri), &headers, &body)?;
    let mut batch = WriteBatch::new();
    batch.add(call.key.clone(), change);
    let transaction = Transaction { conditions: Vec::new(), batch };
    let done = call.kv.change(transaction, request.as_ref()).await;
    match done.map_err(|error| Problem::of_kv(&error))?.1.pop() {
        Some(OperationResult::Counter(value)) => Ok(Json(Counter { value })),
        _ => Err(Problem::internal("the counter gave no value")),
    }
}
