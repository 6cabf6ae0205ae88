//! Reading, writing and removing one value.

use axum::{
    Extension, Json,
    body::Bytes,
    extract::{State, rejection::BytesRejection},
    http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header},
    response::{IntoResponse as _, Response},
};
use genomdb_engine::Identity;
use genomdb_storage::{Condition, Outcome, Transaction, WriteBatch};
use serde::Serialize;
use utoipa::ToSchema;

use super::{Call, conditions, freshness, request, until, whole};
use crate::http::{
    App,
    openapi::{Changing, Reading},
    problem::Problem,
};

/// The expiry of a value.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Expiry {
    /// Time when the value expires, in milliseconds since 1970; null if it does not expire.
    pub(super) expires_at: Option<u64>,
    /// Time until the value expires, in milliseconds; null if it does not expire.
    pub(super) ttl_ms: Option<u64>,
}

/// Reads the value of a key.
///
/// The response is the bytes as they were stored. The value of a counter is a decimal number.
#[utoipa::path(
    get, path = "/v1/kv/{key}", tag = "keys and values",
    params(
        ("key" = String, Path, description = "The key: any bytes, percent-encoded; `-` if `key_base64` has the key."),
        ("key_base64" = Option<String>, Query, description = "The key in Base64."),
        ("freshness" = Option<String>, Query, description = "Freshness of the response. `linearizable` (default): read from the leader. `nearby`: as fresh, \
             read from a nearby replica. `stale`: up to `stale_ms` old."),
        ("stale_ms" = Option<u64>, Query, description = "Maximum age of the response, in milliseconds."),
        ("If-None-Match" = Option<String>, Header, description = "The ETag of a known value; the response is 304 if the value still has it."),
    ),
    responses(
        (status = 200, description = "The value.", body = Vec<u8>, content_type = "application/octet-stream",
            headers(("ETag" = String, description = "A digest of the value."), ("X-GenomDB-Freshness" = String, description = "The guaranteed freshness of the response."))),
        (status = 304, description = "The value has the ETag.", headers(("ETag" = String))),
        Reading,
        (status = 404, description = "The key has no value.", body = crate::http::problem::Details, content_type = "application/problem+json"),
    ),
)]
pub(super) async fn get(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let mut call = Call::of(&app, &sender, &uri, "")?;
    let freshness = freshness::choose(&mut call.parameters)?;
    call.parameters.finish()?;
    let found = call.kv.with_freshness(freshness).get(&call.name).await;
    let value = found.map_err(|error| Problem::of_kv(&error))?.ok_or_else(absent)?;
    let known = conditions::is_known(&headers, &value)?;
    let mut response = match known {
        true => StatusCode::NOT_MODIFIED.into_response(),
        false => value.clone().into_response(),
    };
    let headers = response.headers_mut();
    headers.insert(header::ETAG, tag(&value));
    headers.extend([freshness::header(freshness)]);
    Ok(response)
}

/// Stores a value under a key.
///
/// The body is the value. With `If-None-Match: *`, it is stored only if the key has no value; with
/// `If-Match`, only over a value with that ETag. A request that is repeated with the same `Idempotency-Key`
/// takes effect once.
#[utoipa::path(
    put, path = "/v1/kv/{key}", tag = "keys and values",
    params(
        ("key" = String, Path, description = "The key: any bytes, percent-encoded; `-` if `key_base64` has the key."),
        ("key_base64" = Option<String>, Query, description = "The key in Base64."),
        ("ttl_ms" = Option<u64>, Query, description = "Time until the value expires, in milliseconds.", minimum = 1),
        ("expires_at" = Option<u64>, Query, description = "Time when the value expires, in milliseconds since 1970."),
        ("If-Match" = Option<String>, Header, description = "ETags, one of which the present value must have; or `*`: the key must have a value."),
        ("If-None-Match" = Option<String>, Header, description = "`*`: the key must have no value."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, retained for 30 minutes: a repeated request takes effect once.", min_length = 1, max_length = 255),
    ),
    request_body(content = Vec<u8>, content_type = "application/octet-stream", description = "The value."),
    responses((status = 204, description = "The value was stored.", headers(("ETag" = String))), Changing),
)]
pub(super) async fn put(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Result<Response, Problem> {
    let body = whole(body)?;
    let mut call = Call::of(&app, &sender, &uri, "")?;
    let until = until(&call.kv, call.parameters.number("expires_at")?, call.parameters.number("ttl_ms")?)?;
    call.parameters.finish()?;
    let mut batch = WriteBatch::new();
    match until {
        Some(until) => batch.put_until(call.key.clone(), body.clone(), until),
        None => batch.put(call.key.clone(), body.clone()),
    };
    let request = request(&sender, (&method, &uri), &headers, &body)?;
    let conditions = conditions::of_change(&call, &headers).await?;
    change(&call, Transaction { conditions, batch }, request.as_ref()).await?;
    let mut response = StatusCode::NO_CONTENT.into_response();
    response.headers_mut().insert(header::ETAG, tag(&body));
    Ok(response)
}

/// Removes the value and the deque of a key, if the key has them.
#[utoipa::path(
    delete, path = "/v1/kv/{key}", tag = "keys and values",
    params(
        ("key" = String, Path, description = "The key: any bytes, percent-encoded; `-` if `key_base64` has the key."),
        ("key_base64" = Option<String>, Query, description = "The key in Base64."),
        ("If-Match" = Option<String>, Header, description = "ETags, one of which the present value must have; or `*`: the key must have a value."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, retained for 30 minutes: a repeated request takes effect once.", min_length = 1, max_length = 255),
    ),
    responses((status = 204, description = "The key has no value and no deque."), Changing),
)]
pub(super) async fn delete(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
) -> Result<StatusCode, Problem> {
    let call = Call::of(&app, &sender, &uri, "")?;
    call.parameters.finish()?;
    let mut batch = WriteBatch::new();
    batch.delete(call.key.clone());
    let request = request(&sender, (&method, &uri), &headers, b"")?;
    let conditions = conditions::of_change(&call, &headers).await?;
    change(&call, Transaction { conditions, batch }, request.as_ref()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Returns when the value of a key expires.
#[utoipa::path(
    get, path = "/v1/kv/{key}/ttl", tag = "keys and values",
    params(
        ("key" = String, Path, description = "The key: any bytes, percent-encoded; `-` if `key_base64` has the key."),
        ("key_base64" = Option<String>, Query, description = "The key in Base64."),
    ),
    responses(
        (status = 200, description = "The expiry of the value.", body = Expiry),
        Reading,
        (status = 404, description = "The key has no value.", body = crate::http::problem::Details, content_type = "application/problem+json"),
    ),
)]
pub(super) async fn expiry(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
) -> Result<Json<Expiry>, Problem> {
    let call = Call::of(&app, &sender, &uri, "/ttl")?;
    call.parameters.finish()?;
    expiry_of(&call.kv, &call.name).await.map(Json)
}

pub(super) async fn expiry_of(kv: &super::KeyValues, key: &[u8]) -> Result<Expiry, Problem> {
    let failed = |error| Problem::of_kv(&error);
    let expires_at = kv.expires(key).await.map_err(failed)?.map(|moment| moment.0);
    kv.get(key).await.map_err(failed)?.ok_or_else(absent)?;
    Ok(Expiry { expires_at, ttl_ms: expires_at.map(|moment| moment.saturating_sub(kv.now().0)) })
}

/// Changes the key if its conditions hold.
async fn change(
    call: &Call,
    transaction: Transaction,
    request: Option<&genomdb_engine::kv::Request>,
) -> Result<(), Problem> {
    let wants_nothing = matches!(transaction.conditions.as_slice(), [Condition::Absent(_)]);
    let (outcome, _) = call.kv.change(transaction, request).await.map_err(|error| Problem::of_kv(&error))?;
    match outcome {
        Outcome::Committed => Ok(()),
        Outcome::ConditionFailed { .. } => Err(Problem::precondition_failed(match wants_nothing {
            true => "the key has a value",
            false => "the key has no value with this ETag",
        })),
    }
}

pub(super) fn absent() -> Problem {
    Problem::not_found("the key has no value")
}

fn tag(value: &[u8]) -> HeaderValue {
    // Hexadecimal digits between quotes are always a valid header value.
    HeaderValue::from_str(&conditions::tag(value)).unwrap_or_else(|_| HeaderValue::from_static("\"\""))
}
