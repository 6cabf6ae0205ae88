//! `Idempotency-Key`: the name of a request that a client may send again.

use axum::http::{HeaderMap, HeaderName};
use genomdb_engine::{Identity, kv::Request};
use xxhash_rust::xxh3::Xxh3;

use super::{problem::Problem, request_body::only};

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// Returns whether a request has an `Idempotency-Key`.
pub(super) fn is_named(headers: &HeaderMap) -> bool {
    headers.contains_key(IDEMPOTENCY_KEY)
}

/// Returns the `Idempotency-Key` of a request, with a digest of the parts of the request.
pub(super) fn request<'p>(
    sender: &Identity,
    headers: &HeaderMap,
    parts: impl IntoIterator<Item = &'p [u8]>,
) -> Result<Option<Request>, Problem> {
    let Some(name) = only(headers, &IDEMPOTENCY_KEY)? else { return Ok(None) };
    let mut digest = Xxh3::new();
    for part in parts {
        // The lengths keep different requests from giving the same bytes.
        digest.update(&(part.len() as u64).to_le_bytes());
        digest.update(part);
    }
    let request = Request::new(&sender.name, name, digest.digest128());
    request.map(Some).map_err(|error| Problem::of_kv(&error))
}
