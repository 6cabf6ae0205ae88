//! Query warnings on the wire: a JSON array beside the result, never within it.

use std::fmt::Write as _;

use axum::http::{HeaderMap, HeaderValue};
use genomdb_engine::{RunningQuery, Warning};
use genomdb_grammar::line_column;
use serde::Serialize;
use utoipa::ToSchema;

/// The name of the header and the trailer, in HTTP and gRPC.
pub(crate) const HEADER: &str = "x-genomdb-warnings";

/// The most bytes of the header: proxies such as nginx allow all headers of a response 4 KiB.
const HEADER_BYTES_MAX: usize = 3 << 10;

/// The most characters of a message or a hint, which may quote long names.
const TEXT_CHARACTERS_MAX: usize = 400;

/// A warning: the query is valid, but probably does not compute what was meant.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct QueryWarning {
    /// The kind of the warning, such as `integer_division`.
    code: &'static str,
    message: String,
    /// The correct spelling, or another remedy.
    hint: Option<String>,
    /// Line and column of the cause in the statement, from 1.
    line: Option<u32>,
    column: Option<u32>,
    /// Byte offsets of the cause in the statement; the end is exclusive.
    offset: Option<u32>,
    end: Option<u32>,
}

/// Describes the warnings of the statement `text`.
pub(crate) fn describe(warnings: &[Warning], text: &str) -> Vec<QueryWarning> {
    let cut = |text: &String| text.chars().take(TEXT_CHARACTERS_MAX).collect();
    let described = warnings.iter().map(|Warning { code, message, hint, span, .. }| {
        let start = span.map(|span| line_column(text, span.range().start));
        QueryWarning {
            code: code.name(),
            message: cut(message),
            hint: hint.as_ref().map(cut),
            line: start.map(|start| start.line),
            column: start.map(|start| start.column),
            offset: span.map(|span| span.start),
            end: span.map(|span| span.end),
        }
    });
    described.collect()
}

/// Returns as many warnings as fit into a header, as JSON in ASCII; `None` if there are none.
pub(crate) fn to_json(warnings: &[Warning], text: &str) -> Option<String> {
    let mut described = describe(warnings, text);
    while !described.is_empty() {
        let mut json = String::new();
        for unit in serde_json::to_string(&described).ok()?.encode_utf16() {
            match u8::try_from(unit) {
                Ok(byte @ b' '..=b'~') => json.push(char::from(byte)),
                _ => write!(json, "\\u{unit:04x}").ok()?,
            }
        }
        if json.len() <= HEADER_BYTES_MAX || described.len() == 1 {
            return Some(json);
        }
        // A repetition of a code goes first.
        let repeats = |&index: &usize| {
            let mut before = described.iter().take(index);
            described.get(index).is_some_and(|warning| before.any(|other| other.code == warning.code))
        };
        let last = (0..described.len()).rfind(repeats).unwrap_or(described.len() - 1);
        described.remove(last);
    }
    None
}

/// Adds the warnings that a query has so far to headers or trailers.
pub(crate) fn add(headers: &mut HeaderMap, query: &RunningQuery) {
    let json = to_json(&query.warnings(), &query.text);
    if let Some(value) = json.and_then(|json| HeaderValue::try_from(json).ok()) {
        headers.insert(HEADER, value);
    }
}
