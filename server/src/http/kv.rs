//! `/v1/kv`: the keys and values of clients.
//!
//! A key is any bytes: percent-encoded in the path, or in Base64 in `key_base64`, with `-` in its place in
//! the path. In JSON, bytes that are no text are `{"base64": "…"}`.

mod batch;
mod conditions;
mod counter;
mod deque;
mod freshness;
pub(super) mod grpc;
mod json_bytes;
mod scan;
mod span;
mod transaction;
mod value;
mod watch;

use axum::{
    extract::DefaultBodyLimit,
    http::{HeaderMap, HeaderValue, Method, Uri, header},
};
use genomdb_engine::{
    Identity,
    kv::{KeyValues, Request},
};
use genomdb_storage::{Key, Timestamp};
use utoipa_axum::{router::OpenApiRouter, routes};

use super::{
    App, idempotency,
    parameters::{self, Parameters},
    problem::Problem,
    request_body::{json, whole},
};

/// The longest body: the longest value in Base64, with JSON around it.
const BODY_BYTES_MAX: usize = 16 << 20;
/// The path in front of a key.
const KEYS: &str = "/v1/kv/";
/// The placeholder in the path for a key that is given in `key_base64`.
const ELSEWHERE: &str = "-";

pub(super) fn router() -> OpenApiRouter<App> {
    OpenApiRouter::new()
        .routes(routes!(scan::scan))
        .routes(routes!(batch::get))
        .routes(routes!(transaction::transact))
        .routes(routes!(watch::watch))
        .routes(routes!(value::get, value::put, value::delete))
        .routes(routes!(value::expiry))
        .routes(routes!(counter::add))
        .routes(routes!(deque::push))
        .routes(routes!(deque::pop))
        .routes(routes!(deque::peek))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
}

/// A request about one key.
struct Call {
    kv: KeyValues,
    /// The key as the client names it.
    name: Vec<u8>,
    /// The key in the store.
    key: Key,
    parameters: Parameters,
}

impl Call {
    /// Takes the key from the path, or from `key_base64`; `operation` follows it in the path.
    fn of(app: &App, sender: &Identity, uri: &Uri, operation: &str) -> Result<Self, Problem> {
        let mut parameters = Parameters::of(uri)?;
        let path = uri.path().strip_prefix(KEYS).unwrap_or_default();
        let text = path.strip_suffix(operation).unwrap_or(path);
        let name = match parameters.base64("key_base64")? {
            Some(name) if text == ELSEWHERE => name,
            Some(_) => {
                let problem = Problem::bad_request("the key is given both in the path and in key_base64");
                return Err(problem.with_hint("/v1/kv/-?key_base64=…"));
            }
            None => parameters::decode(text)?,
        };
        let kv = app.node.key_values_of(sender);
        let key = kv.key(&name).map_err(|error| Problem::of_kv(&error))?;
        Ok(Self { kv, name, key, parameters })
    }
}

/// Returns the `Idempotency-Key` of a request, with a digest of the request.
fn request(
    sender: &Identity,
    (method, uri): (&Method, &Uri),
    headers: &HeaderMap,
    body: &[u8],
) -> Result<Option<Request>, Problem> {
    let header = |name| headers.get(name).map_or(&b""[..], HeaderValue::as_bytes);
    let target = uri.path_and_query().map_or("", |target| target.as_str()).as_bytes();
    let parts =
        [method.as_str().as_bytes(), target, header(header::IF_MATCH), header(header::IF_NONE_MATCH), body];
    idempotency::request(sender, headers, parts)
}

/// Returns the time at which a value expires, given as a time or as a duration.
fn until(kv: &KeyValues, expires_at: Option<u64>, ttl_ms: Option<u64>) -> Result<Option<Timestamp>, Problem> {
    match (expires_at, ttl_ms) {
        (None, None) => Ok(None),
        (Some(moment), None) => Ok(Some(Timestamp(moment))),
        (None, Some(0)) => Err(Problem::bad_request("`ttl_ms` must be at least 1")),
        (None, Some(ttl_ms)) => {
            let until = kv.now().0.checked_add(ttl_ms);
            until.map(|until| Some(Timestamp(until))).ok_or_else(|| {
                Problem::bad_request("`ttl_ms` is too large; without it, the value never expires")
            })
        }
        (Some(_), Some(_)) => Err(Problem::bad_request("use either `expires_at` or `ttl_ms`")),
    }
}
