//! Scans: keys in order, with their values.

use axum::{
    Extension, Json,
    extract::State,
    http::Uri,
    response::{IntoResponse as _, Response},
};
use base64::{Engine as _, prelude::BASE64_URL_SAFE_NO_PAD};
use genomdb_engine::Identity;
use genomdb_storage::ScanLimit;
use serde::Serialize;
use utoipa::ToSchema;

use super::{freshness, json_bytes::JsonBytes, span};
use crate::http::{App, openapi::Reading, parameters::Parameters, problem::Problem};

/// The default number of entries in a page.
pub(super) const ENTRIES_DEFAULT: usize = 1_000;
/// The most entries in a page.
pub(super) const ENTRIES_MAX: usize = 10_000;
/// The bytes of keys and values after which a page ends; the entry that reaches them is included.
const PAGE_BYTES_MAX: usize = 4 << 20;

/// A key and its value.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ScanEntry)]
pub(super) struct Entry {
    key: JsonBytes,
    /// The value; absent with `keys_only`.
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<JsonBytes>,
}

/// Entries of a scan.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Page {
    /// Keys and values, ordered bytewise by key.
    entries: Vec<Entry>,
    /// Value of the parameter `continue` for the next page; absent on the last page.
    #[serde(rename = "continue", skip_serializing_if = "Option::is_none")]
    next: Option<String>,
}

/// Lists keys with their values, in order.
///
/// A page ends after `limit` entries, or when its entries reach 4 MiB. The pages of one scan may come from
/// different snapshots. Deques are not listed.
#[utoipa::path(
    get, path = "/v1/kv", tag = "keys and values",
    params(
        ("prefix" = Option<String>, Query, description = "The key prefix."),
        ("prefix_base64" = Option<String>, Query, description = "`prefix` in Base64."),
        ("from" = Option<String>, Query, description = "The first key; it need not exist."),
        ("from_base64" = Option<String>, Query, description = "`from` in Base64."),
        ("to" = Option<String>, Query, description = "The end of the keys; this key is not included."),
        ("to_base64" = Option<String>, Query, description = "`to` in Base64."),
        ("limit" = Option<u32>, Query, description = "Maximum number of entries in a page; by default 1,000.", minimum = 1, maximum = 10_000),
        ("continue" = Option<String>, Query, description = "The `continue` of the previous page."),
        ("keys_only" = Option<bool>, Query, description = "Leaves out the values."),
        ("freshness" = Option<String>, Query, description = "Freshness of the response: `linearizable` (default), `nearby` or `stale`."),
        ("stale_ms" = Option<u64>, Query, description = "Maximum age of the response, in milliseconds."),
    ),
    responses(
        (status = 200, description = "A page of keys and values.", body = Page,
            headers(("X-GenomDB-Freshness" = String, description = "The guaranteed freshness of the response."))),
        Reading,
    ),
)]
pub(super) async fn scan(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
) -> Result<Response, Problem> {
    let mut parameters = Parameters::of(&uri)?;
    let span = span::choose(&mut parameters)?;
    let freshness = freshness::choose(&mut parameters)?;
    let after = parameters.base64("continue")?;
    let keys_only = parameters.flag("keys_only")?;
    let entries: usize = parameters.number("limit")?.unwrap_or(ENTRIES_DEFAULT);
    parameters.finish()?;
    if entries == 0 {
        return Err(Problem::bad_request("`limit` must be at least 1"));
    }
    let limit = ScanLimit { entries: entries.min(ENTRIES_MAX), bytes: PAGE_BYTES_MAX };
    let kv = app.node.key_values_of(&sender).with_freshness(freshness);
    let page = match keys_only {
        true => kv.scan_keys(&span, after.as_deref(), limit).await.map(|page| Page {
            entries: page.entries.into_iter().map(|key| Entry { key: JsonBytes(key), value: None }).collect(),
            next: page.next.map(|next| BASE64_URL_SAFE_NO_PAD.encode(next)),
        }),
        false => kv.scan(&span, after.as_deref(), limit).await.map(|page| {
            let entry = |(key, value): (Vec<u8>, genomdb_storage::Value)| Entry {
                key: JsonBytes(key),
                value: Some(JsonBytes(value.to_vec())),
            };
            Page {
                entries: page.entries.into_iter().map(entry).collect(),
                next: page.next.map(|next| BASE64_URL_SAFE_NO_PAD.encode(next)),
            }
        }),
    };
    let mut response = Json(page.map_err(|error| Problem::of_kv(&error))?).into_response();
    response.headers_mut().extend([freshness::header(freshness)]);
    Ok(response)
}
