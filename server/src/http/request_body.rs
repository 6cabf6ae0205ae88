//! Bodies of requests: read as a whole, and in JSON.

use axum::{
    body::Bytes,
    extract::{Request, rejection::BytesRejection},
    http::{HeaderMap, HeaderName, HeaderValue, header},
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use serde::de::DeserializeOwned;

use genomdb_formats::text::{self, TextError};

use super::problem::Problem;

/// Refuses a partial body (`Content-Range`): it would be taken for the whole.
pub(super) async fn refuse_part(request: Request, next: Next) -> Response {
    if request.headers().contains_key(header::CONTENT_RANGE) {
        return Problem::bad_request("partial bodies (Content-Range) are not supported").into_response();
    }
    next.run(request).await
}

/// Returns a body, or the problem of reading it.
pub(super) fn whole(body: Result<Bytes, BytesRejection>) -> Result<Bytes, Problem> {
    body.map_err(|rejection| Problem::of_rejection(rejection.status(), rejection.body_text()))
}

/// Parses a body in JSON.
pub(super) fn json<T: DeserializeOwned>(headers: &HeaderMap, body: &[u8]) -> Result<T, Problem> {
    match media_type(headers)?.as_deref() {
        // `curl --data` sends the last of these types by default.
        None | Some("application/json" | "application/x-www-form-urlencoded") => {}
        Some(other) => {
            return Err(Problem::unsupported(format!("the body must be application/json, not {other}")));
        }
    }
    let body = decoded(text::decode(body))?;
    // The parser would also accept a list with the fields in their order.
    if !body.trim_start().starts_with('{') {
        return Err(Problem::bad_request("the body is not a JSON object"));
    }
    serde_json::from_str(&body)
        .map_err(|error| Problem::bad_request(format!("the body is not a valid JSON request: {error}")))
}

/// Returns the text of a body, unless its encoding is unknown.
pub(super) fn decoded<T>(text: Result<T, TextError>) -> Result<T, Problem> {
    text.map_err(|error| Problem::bad_request(format!("the body is not valid text: {error}")))
}

/// Returns the media type of a body, without its parameters.
pub(super) fn media_type(headers: &HeaderMap) -> Result<Option<String>, Problem> {
    let Some(said) = only(headers, &header::CONTENT_TYPE)? else { return Ok(None) };
    let text =
        std::str::from_utf8(said).map_err(|_| Problem::bad_request("the Content-Type is not valid text"))?;
    Ok(Some(text.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()))
}

/// Returns the value of a header that may be given only once.
pub(super) fn only<'h>(headers: &'h HeaderMap, name: &HeaderName) -> Result<Option<&'h [u8]>, Problem> {
    let mut values = headers.get_all(name).iter();
    match (values.next(), values.next()) {
        (value, None) => Ok(value.map(HeaderValue::as_bytes)),
        (_, Some(_)) => Err(Problem::bad_request(format!("the header {name} is given twice"))),
    }
}
