//! The address of the server, by the name under which a client reached it.

use axum::http::{HeaderMap, Uri};
use serde_json::{Value, json};

use super::App;

/// Returns a header of a reverse proxy; of several proxies, that of the first.
pub(super) fn forwarded<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    Some(headers.get(name)?.to_str().ok()?.split(',').next()?.trim()).filter(|value| !value.is_empty())
}

/// Returns the path below which a proxy serves this server, as `/genomdb`; empty without one.
pub(super) fn prefix(headers: &HeaderMap) -> &str {
    let is_path = |path: &&str| {
        path.starts_with('/') && !path.contains("//") && !path.contains(['?', '#', '\\', ' ', '\t'])
    };
    forwarded(headers, "x-forwarded-prefix").filter(is_path).unwrap_or_default().trim_end_matches('/')
}

/// Returns scheme, host, port and prefix, as in `https://example.org:7480/genomdb`.
pub(super) fn origin(app: &App, uri: &Uri, headers: &HeaderMap) -> String {
    let text = |name| forwarded(headers, name);
    let host = text("x-forwarded-host")
        .or_else(|| text("host"))
        .or_else(|| uri.authority().map(|authority| authority.as_str()));
    // A proxy before the server may be the one that encrypts.
    let scheme = text("x-forwarded-proto").filter(|scheme| ["http", "https"].contains(scheme));
    format!("{}://{}{}", scheme.unwrap_or(app.scheme), host.unwrap_or("localhost"), prefix(headers))
}

/// Returns the organization that a GA4GH service-info must name; the server knows only its address.
pub(super) fn organization(app: &App, uri: &Uri, headers: &HeaderMap) -> Value {
    let origin = origin(app, uri, headers);
    json!({ "name": origin, "url": origin })
}
