//! Reading the values of many keys.

use axum::{
    Extension, Json,
    body::Bytes,
    extract::{State, rejection::BytesRejection},
    http::{HeaderMap, Uri},
    response::{IntoResponse as _, Response},
};
use genomdb_engine::{Identity, kv::KeyValues};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{freshness, json, json_bytes::JsonBytes, whole};
use crate::http::{App, openapi::Reading, parameters::Parameters, problem::Problem};

/// The most keys of a request.
const KEYS_MAX: usize = 1_000;
/// The number of keys that are read at a time: values may be long.
const KEYS_AT_ONCE: usize = 16;
/// The bytes of values after which no more are read.
const RESPONSE_BYTES_MAX: usize = 8 << 20;

/// Keys whose values are to be read.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = KeysWanted)]
#[serde(deny_unknown_fields)]
pub(super) struct BatchRequest {
    /// The keys, at most 1,000.
    #[schema(max_items = 1000)]
    keys: Vec<JsonBytes>,
}

/// A key and its value.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = KeyAndValue)]
pub(super) struct Entry {
    key: JsonBytes,
    /// The value; null if the key has none.
    value: Option<JsonBytes>,
}

/// The values of the keys.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Values {
    /// Keys and values, in the order of the request.
    entries: Vec<Entry>,
    /// Number of keys at the end that were not read, because the values before them reach 8 MiB; request
    /// these keys again.
    left: usize,
}

/// Reads the values of many keys.
///
/// The keys are read 16 at a time. Of these, the values in one range come from the same snapshot.
#[utoipa::path(
    post, path = "/v1/kv/batch", tag = "keys and values",
    params(
        ("freshness" = Option<String>, Query, description = "Freshness of the response: `linearizable` (default), `nearby` or `stale`."),
        ("stale_ms" = Option<u64>, Query, description = "Maximum age of the response, in milliseconds."),
    ),
    request_body = BatchRequest,
    responses(
        (status = 200, description = "The values.", body = Values,
            headers(("X-GenomDB-Freshness" = String, description = "The guaranteed freshness of the response."))),
        Reading,
        (status = 413, description = "The body is too large.", body = crate::http::problem::Details, content_type = "application/problem+json"),
        (status = 415, description = "The body is not JSON.", body = crate::http::problem::Details, content_type = "application/problem+json"),
    ),
)]
pub(super) async fn get(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> Result<Response, Problem> {
    let body = whole(body)?;
    let mut parameters = Parameters::of(&uri)?;
    let freshness = freshness::choose(&mut parameters)?;
    parameters.finish()?;
    let BatchRequest { keys } = json(&headers, &body)?;
    let names: Vec<&[u8]> = keys.iter().map(|key| key.0.as_slice()).collect();
    let kv = app.node.key_values_of(&sender).with_freshness(freshness);
    let values = first_values(&kv, &names, RESPONSE_BYTES_MAX).await?;
    let left = keys.len() - values.len();
    let entries = keys.into_iter().zip(values);
    let entries = entries
        .map(|(key, value)| Entry { key, value: value.map(|value| JsonBytes(value.into())) })
        .collect();
    let mut response = Json(Values { entries, left }).into_response();
    response.headers_mut().extend([freshness::header(freshness)]);
    Ok(response)
}

/// Returns the values of the first keys, and reads no further once they reach `bytes_max`.
pub(super) async fn first_values(
    kv: &KeyValues,
    keys: &[&[u8]],
    bytes_max: usize,
) -> Result<Vec<Option<Bytes>>, Problem> {
    if keys.len() > KEYS_MAX {
        return Err(Problem::bad_request(format!("{} keys, more than {KEYS_MAX}", keys.len())));
    }
    let (mut values, mut bytes) = (Vec::new(), 0);
    for some in keys.chunks(KEYS_AT_ONCE) {
        if bytes >= bytes_max {
            break;
        }
        let found = kv.get_many(some).await.map_err(|error| Problem::of_kv(&error))?;
        bytes += found.iter().flatten().map(Bytes::len).sum::<usize>();
        values.extend(found);
    }
    Ok(values)
}
