//! The address of the server, by the name under which a client reached it.

use axum::http::{HeaderMap, Uri};
use serde_json::{Value, json};

use super::App;

/// Returns scheme, host and port, as in `https://genomes.example.org:7480`.
pub(super) fn origin(app: &App, uri: &Uri, headers: &HeaderMap) -> String {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let host = text("host").or_else(|| uri.authority().map(|authority| authority.as_str()));
    // A proxy before the server may be the one that encrypts.
    let scheme = text("x-forwarded-proto").filter(|scheme| ["http", "https"].contains(scheme));
    format!("{}://{}", scheme.unwrap_or(app.scheme), host.unwrap_or("localhost"))
}

/// Returns the organization that a GA4GH service-info must name; the server knows only its address.
pub(super) fn organization(app: &App, uri: &Uri, headers: &HeaderMap) -> Value {
    let origin = origin(app, uri, headers);
    json!({ "name": origin, "url": origin })
}
