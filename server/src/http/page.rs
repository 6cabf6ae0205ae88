//! The web UI: its files, which `server/build.rs` puts into the program, and the rules for them.

use axum::{
    Router,
    http::header,
    response::{IntoResponse as _, Response},
    routing,
};

use super::App;

/// The path and the bytes of each file. All but `/` and the manual have a digest of their bytes in their path.
const FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page.rs"));

/// Scripts, styles and requests of this server only: none inline, none made of text, and no frame around the page.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: blob:; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// Returns whether a path is that of a files of the web UI.
pub(super) fn has(path: &str) -> bool {
    FILES.iter().any(|(own, _)| *own == path)
}

pub(super) fn router() -> Router<App> {
    FILES.iter().fold(Router::new(), |router, &(path, bytes)| {
        router.route(path, routing::get(async move || file(path, bytes)))
    })
}

fn file(path: &str, bytes: &'static [u8]) -> Response {
    let media_type = match path.rsplit_once('.') {
        None | Some((_, "html")) => "text/html; charset=utf-8",
        Some((_, "js")) => "text/javascript; charset=utf-8",
        Some((_, "css")) => "text/css; charset=utf-8",
        Some((_, "svg")) => "image/svg+xml",
        Some((_, "png")) => "image/png",
        Some(_) => "text/plain; charset=utf-8",
    };
    let may_change = path == "/" || path.starts_with("/page/manual.");
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CACHE_CONTROL, if may_change { "no-cache" } else { "max-age=31536000, immutable" }),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::REFERRER_POLICY, "no-referrer"),
    ];
    (headers, bytes).into_response()
}
