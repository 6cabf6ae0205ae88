//! The freshness of a response: the requested one, and the header that tells it.

use std::time::Duration;

use axum::http::{HeaderName, HeaderValue};
use genomdb_storage::Freshness;

use crate::http::{parameters::Parameters, problem::Problem};

/// The header that tells how fresh a response is at least.
pub(super) const FRESHNESS: HeaderName = HeaderName::from_static("x-genomdb-freshness");

/// Returns the freshness that `freshness` and `stale_ms` request.
pub(super) fn choose(parameters: &mut Parameters) -> Result<Freshness, Problem> {
    let stale_ms: Option<u64> = parameters.number("stale_ms")?;
    match (parameters.text("freshness")?.as_deref(), stale_ms) {
        (None | Some("stale"), Some(bound)) => Ok(Freshness::Stale(Duration::from_millis(bound))),
        (None | Some("linearizable"), None) => Ok(Freshness::Linearizable),
        (Some("nearby"), None) => Ok(Freshness::LinearizableNearby),
        (Some("stale"), None) => {
            Err(Problem::bad_request("`stale_ms` is required: it sets the maximum staleness"))
        }
        (Some("linearizable" | "nearby"), Some(_)) => {
            Err(Problem::bad_request("`stale_ms` requires `freshness=stale`"))
        }
        (Some(_), _) => Err(Problem::bad_request("`freshness` must be linearizable, nearby or stale")),
    }
}

/// Returns the header that tells the freshness of a response.
pub(super) fn header(freshness: Freshness) -> (HeaderName, HeaderValue) {
    let text = match freshness {
        Freshness::Linearizable => return (FRESHNESS, HeaderValue::from_static("linearizable")),
        Freshness::LinearizableNearby => return (FRESHNESS, HeaderValue::from_static("nearby")),
        Freshness::Stale(bound) => format!("stale; max_ms={}", bound.as_millis()),
    };
    // Digits and a few letters are always a valid header value.
    (FRESHNESS, HeaderValue::from_str(&text).unwrap_or_else(|_| HeaderValue::from_static("stale")))
}
