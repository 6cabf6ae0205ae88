//! Warnings about a statement.

use hyper::HeaderMap;
use serde::Deserialize;

/// A warning: the statement is valid, but probably does not compute what was meant.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Warning {
    /// The kind, such as `integer_division`.
    pub code: String,
    /// The finding.
    pub message: String,
    /// The correct spelling, or another remedy.
    pub hint: Option<String>,
    /// The byte offset of the cause in the statement.
    pub offset: Option<u32>,
    /// The byte offset after the cause.
    pub end: Option<u32>,
}

/// Reads the warnings in headers or trailers; `None` if they have none.
pub(crate) fn from_headers(headers: &HeaderMap) -> Option<Vec<Warning>> {
    serde_json::from_slice(headers.get("x-genomdb-warnings")?.as_bytes()).ok()
}
