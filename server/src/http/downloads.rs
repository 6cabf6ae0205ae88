//! Downloads for browsers, which save a response of any size only if they fetch it themselves, and then send no
//! token.
//!
//! A request with a token begins the response. The response waits under a secret address, which serves once.

use std::{collections::HashMap, convert::Infallible, sync::Arc, time::Duration};

use axum::{
    Extension, Json,
    body::{Body, Bytes},
    extract::{Path, State},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use futures::{StreamExt as _, stream};
use genomdb_engine::{Identity, OwnedTask, Pool, RunningQuery, Share, Token};
use http_body_util::BodyExt as _;
use parking_lot::Mutex;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::{runtime::Handle, sync::mpsc};
use utoipa::ToSchema;

use super::{
    App, USERS_AT_LIMIT, format,
    load::LINES,
    openapi::{Operating, StatementErrors},
    problem::Problem,
    query::Request,
    request_body, session,
    statement::{self, Submitted},
};

/// The beginning of the addresses under which responses wait.
pub(super) const PREFIX: &str = "/v1/downloads/";
/// The time for which a response waits; its query keeps its permit meanwhile.
const WAITS_FOR: Duration = Duration::from_secs(30);
/// The most responses of a user that wait.
const WAITING_MAX: u64 = 256;

/// The responses that wait, by their secrets; clones share them.
#[derive(Clone, derive_more::Debug)]
// The secrets must not get into a log.
#[debug("Downloads")]
pub(super) struct Downloads(Arc<Mutex<HashMap<String, Waiting>>>, Pool);

impl Default for Downloads {
    fn default() -> Self {
        Self(Arc::default(), Pool::new(WAITING_MAX, USERS_AT_LIMIT))
    }
}

struct Waiting {
    answer: Response,
    /// The user and the query whose rights must still hold when the response is fetched.
    origin: (Identity, Arc<RunningQuery>),
    _place: Share,
    /// The task that drops the response when its time is over.
    _expiry: OwnedTask<()>,
}

impl Downloads {
    /// Lets a response wait, and returns its secret.
    fn keep(&self, answer: Response, origin: (Identity, Arc<RunningQuery>)) -> Result<String, Problem> {
        let random = Token::random().map_err(|error| Problem::internal(&error.to_string()))?;
        // Without its prefix, nobody takes the secret for a token.
        let secret = random.reveal().trim_start_matches("gdb_").to_owned();
        let place = self.1.take_one(&origin.0);
        let place =
            place.ok_or_else(|| Problem::busy(format!("{WAITING_MAX} downloads wait to be fetched")))?;
        let (downloads, expired) = (self.clone(), secret.clone());
        let expiry = OwnedTask::spawn(&Handle::current(), async move {
            tokio::time::sleep(WAITS_FOR).await;
            downloads.take(&expired);
        });
        self.0.lock().insert(secret.clone(), Waiting { answer, origin, _place: place, _expiry: expiry });
        Ok(secret)
    }

    fn take(&self, secret: &str) -> Option<Waiting> {
        self.0.lock().remove(secret)
    }
}

/// A file to download: the result of a `query`, or a kept `result`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = DownloadWanted)]
pub(super) struct DownloadRequest {
    /// The name under which the browser saves the file.
    name: String,
    /// Format of the file, as for `/v1/query`.
    format: Option<String>,
    /// A statement that only reads.
    query: Option<String>,
    /// The id of a query that was sent with `Prefer: respond-async`.
    result: Option<String>,
}

/// A pending download.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Download {
    /// The path of the file. It needs no token, and serves once within 30 seconds.
    path: String,
}

/// Prepares a download that a browser then fetches without a token.
///
/// With `Accept: application/x-ndjson`, the response stays open during the download; if that fails, a second line has
/// the reason as `error`.
#[utoipa::path(
    post, path = "/v1/downloads", tag = "queries",
    request_body = DownloadRequest,
    responses((status = 201, description = "The download is ready.", body = Download), StatementErrors, Operating),
)]
pub(super) async fn begin_download(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Problem> {
    let DownloadRequest { name, format, query, result } = request_body::json(&headers, &body)?;
    let is_followed = headers.get(header::ACCEPT).is_some_and(|accept| accept == LINES);
    // Without the mark, Excel reads UTF-8 in the code page of the machine.
    let mark = (format.as_deref() == Some("spreadsheet")).then(|| Ok(Bytes::from("\u{feff}")));
    // `Accept` is about the response to this request, not about the file.
    let no_headers = HeaderMap::new();
    let (query, mut answer) = match (query, result) {
        (Some(query), None) => {
            let (request, session) =
                (Request { format, ..Request::new(query) }, session::of_request(&app, &sender, &headers)?);
            let submitted = Submitted::new(&app, session, &request, &no_headers, true)?;
            (submitted.query(), submitted.now(&app).await?)
        }
        (None, Some(id)) => {
            let (found, format) =
                (app.results.named(&id, &sender).await?, format::choose(format.as_deref(), &no_headers)?);
            (Arc::clone(&found.query), statement::fetch(&app, &sender, found, format, None)?)
        }
        _ => return Err(Problem::bad_request("a download has either a `query` or a `result`")),
    };
    let saved = format!("attachment; filename*=UTF-8''{}", utf8_percent_encode(&name, NON_ALPHANUMERIC));
    let headers = answer.headers_mut();
    headers.extend(HeaderValue::from_str(&saved).map(|saved| (header::CONTENT_DISPOSITION, saved)));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if mark.is_some() {
        headers.remove(header::CONTENT_LENGTH);
        answer =
            answer.map(|body| Body::from_stream(stream::iter(mark).chain(body.into_data_stream()).fuse()));
    }
    let (failed, mut failure) = mpsc::channel(1);
    let report = move |error: axum::Error| {
        let _nobody_follows = failed.try_send(json!({ "error": error.to_string() }));
        error
    };
    let path = format!(
        "{PREFIX}{}",
        app.downloads.keep(answer.map(|body| Body::new(body.map_err(report))), (sender, query))?
    );
    if !is_followed {
        return Ok((StatusCode::CREATED, Json(Download { path })).into_response());
    }
    let lines = stream::iter([json!(Download { path })])
        .chain(stream::poll_fn(move |context| failure.poll_recv(context)));
    let body = Body::from_stream(lines.map(|line| Ok::<_, Infallible>(format!("{line}\n"))));
    Ok((StatusCode::CREATED, [(header::CONTENT_TYPE, LINES)], Extension(super::Unpacked), body)
        .into_response())
}

/// Returns the file of a download, once.
#[utoipa::path(
    get, path = "/v1/downloads/{secret}", tag = "queries",
    params(("secret" = String, Path, description = "The end of the download's `path`.")),
    responses((status = 200, description = "The file.", body = Vec<u8>, content_type = "*/*"), Operating),
)]
pub(super) async fn download(
    State(app): State<App>,
    Path(secret): Path<String>,
) -> Result<Response, Problem> {
    let waiting = app.downloads.take(&secret);
    let Waiting { answer, origin: (sender, query), .. } =
        waiting.ok_or_else(|| Problem::not_found("this download was fetched already, or has expired"))?;
    app.node.confirm(&sender, Some(&query)).await.map_err(|error| Problem::of_statement(&error, ""))?;
    Ok(answer)
}
