//! Watching keys: changes as they happen, and a position to go on from.
//!
//! The response is lines of JSON, or server-sent events. A position follows the changes of each moment. A
//! client that was cut off sends its last one to miss nothing, or learns that it is too old.

use std::time::{Duration, Instant};

use axum::{
    Extension,
    body::{Body, Bytes},
    extract::State,
    http::{HeaderMap, Uri, header},
    response::{IntoResponse as _, Response},
};
use base64::{Engine as _, prelude::BASE64_URL_SAFE_NO_PAD};
use futures::{Stream, StreamExt as _, stream};
use genomdb_engine::{
    Identity, Share,
    kv::{KeyValues, KvError, watch::Change},
};
use genomdb_storage::Position;
use serde::Serialize;
use utoipa::ToSchema;

use super::{deque::Side, json_bytes::JsonBytes, span};
use crate::http::{
    App, Unpacked, openapi::Reading, parameters::Parameters, problem::Problem, request_body::only,
};

/// The longest wait for a change. Then a position is sent, so that both sides know that the other is there.
pub(super) const WAIT: Duration = Duration::from_secs(10);
/// The header in which a returning reader of server-sent events sends its last position.
const LAST_EVENT_ID: axum::http::HeaderName = axum::http::HeaderName::from_static("last-event-id");
const LINES: &str = "application/x-ndjson";
const EVENTS: &str = "text/event-stream";

/// An event of a watch.
#[derive(Debug, Serialize, ToSchema)]
#[serde(tag = "event", rename_all = "snake_case")]
pub(super) enum Event {
    /// A key has a value.
    Put {
        key: JsonBytes,
        /// The value; absent if it is longer than 4 KiB, and then to be read from the key.
        #[serde(skip_serializing_if = "Option::is_none")]
        value: Option<JsonBytes>,
    },
    /// A key was deleted, or has expired.
    Deleted { key: JsonBytes },
    /// All keys of a span were deleted.
    DeletedSpan {
        from: JsonBytes,
        /// First key after the span; absent if the span has no end.
        #[serde(skip_serializing_if = "Option::is_none")]
        to: Option<JsonBytes>,
    },
    /// An element was added to a deque.
    Pushed {
        key: JsonBytes,
        side: Side,
        /// The element; absent if it is longer than 4 KiB.
        #[serde(skip_serializing_if = "Option::is_none")]
        value: Option<JsonBytes>,
    },
    /// An element was requested from a deque, which may have been empty.
    Popped { key: JsonBytes, side: Side },
    /// All changes up to this position were sent.
    Position {
        /// Value of the parameter `position` for a watch that continues from here.
        position: String,
    },
    /// The watch has failed and ends; another watch can continue from the last position before this event.
    Failed {
        /// Description of the error.
        detail: String,
    },
}

/// The formats of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    Lines,
    Events,
}

/// Streams the changes of keys as they happen.
///
/// The watch ends when the client disconnects, or after `timeout_ms`. A new watch begins with a position;
/// another one follows the changes of each moment, or comes every ten seconds. Changes within a range of keys
/// come in order; of a key that changes quickly, only the last state may be sent.
#[utoipa::path(
    get, path = "/v1/kv/watch", tag = "keys and values",
    params(
        ("prefix" = Option<String>, Query, description = "The key prefix."),
        ("prefix_base64" = Option<String>, Query, description = "`prefix` in Base64."),
        ("from" = Option<String>, Query, description = "The first key; it need not exist."),
        ("from_base64" = Option<String>, Query, description = "`from` in Base64."),
        ("to" = Option<String>, Query, description = "The end of the keys; this key is not included."),
        ("to_base64" = Option<String>, Query, description = "`to` in Base64."),
        ("position" = Option<String>, Query, description = "Position of an earlier watch, which continues with the same keys; by default, a new watch begins."),
        ("timeout_ms" = Option<u64>, Query, description = "Duration of the watch, in milliseconds."),
        ("Last-Event-ID" = Option<String>, Header, description = "The same as `position`, in the header that browsers send."),
        ("Accept" = Option<String>, Header, description = "`application/x-ndjson` (default) or `text/event-stream`."),
    ),
    responses(
        (status = 200, description = "Changes and positions, each as a line or an event.",
            content((Event = "application/x-ndjson"), (String = "text/event-stream"))),
        Reading,
        (status = 410, description = "The position is too old: start a new watch, then read the keys.", body = crate::http::problem::Details, content_type = "application/problem+json"),
    ),
)]
pub(super) async fn watch(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let mut parameters = Parameters::of(&uri)?;
    let mut token = parameters.base64("position")?;
    let timeout = parameters.number("timeout_ms")?.map(Duration::from_millis);
    // A browser repeats its first URL, keys included, beside `Last-Event-ID`.
    let is_ambiguous = token.is_some() && parameters.names().next().is_some();
    let span = span::choose(&mut parameters)?;
    parameters.finish()?;
    if token.is_none()
        && let Some(last) = only(&headers, &LAST_EVENT_ID)?
    {
        let decoded = BASE64_URL_SAFE_NO_PAD.decode(last);
        token = Some(decoded.map_err(|_| Problem::of_kv(&KvError::Position))?);
    }
    let form = form(&headers)?;
    let permit =
        app.watches.take_one(&sender).ok_or_else(|| Problem::unavailable("too many concurrent watches"))?;
    let kv = app.node.key_values_of(&sender);
    let failed = |error: KvError| Problem::of_kv(&error);
    let (changes, positions) = match token {
        Some(_) if is_ambiguous => {
            return Err(Problem::bad_request("a position already determines which keys are watched"));
        }
        // A position that is too old must be refused before the response begins.
        Some(token) => {
            let positions = kv.resume_watch(&token).await.map_err(failed)?;
            kv.watch(positions, Duration::ZERO).await.map_err(failed)?
        }
        None => (Vec::new(), kv.watch_from_now(&span).await.map_err(failed)?),
    };
    let first = written(changes, &kv.watch_token(&positions).await.map_err(failed)?, form);
    let deadline = timeout.and_then(|timeout| Instant::now().checked_add(timeout));
    let watching = Watching { kv, positions: Some(positions), deadline, form, _permit: permit };
    let body = Body::from_stream(chunks(first, watching));
    let media_type = if form == Form::Lines { LINES } else { EVENTS };
    let headers = [(header::CONTENT_TYPE, media_type), (header::CACHE_CONTROL, "no-store")];
    Ok((headers, Extension(Unpacked), body).into_response())
}

fn form(headers: &HeaderMap) -> Result<Form, Problem> {
    let mut media_ranges = headers.get_all(header::ACCEPT).iter().peekable();
    if media_ranges.peek().is_none() {
        return Ok(Form::Lines);
    }
    for wish in media_ranges {
        let text = wish.to_str().map_err(|_| Problem::bad_request("the Accept header is not valid text"))?;
        for media_type in text.split(',').map(|part| part.split(';').next().unwrap_or_default().trim()) {
            match media_type {
                EVENTS => return Ok(Form::Events),
                LINES | "application/*" | "*/*" => return Ok(Form::Lines),
                _ => {}
            }
        }
    }
    Err(Problem::not_acceptable(format!("the response can be {LINES} or {EVENTS}")))
}

/// The state of a watch.
struct Watching {
    kv: KeyValues,
    /// `None` when the watch has ended.
    positions: Option<Vec<Position>>,
    deadline: Option<Instant>,
    form: Form,
    _permit: Share,
}

fn chunks(
    first: Bytes,
    watching: Watching,
) -> impl Stream<Item = Result<Bytes, std::convert::Infallible>> + Send + 'static {
    let rest = stream::unfold(watching, |mut watching| async {
        let chunk = watching.next().await?;
        Some((Ok(chunk), watching))
    });
    stream::once(async { Ok(first) }).chain(rest)
}

impl Watching {
    async fn next(&mut self) -> Option<Bytes> {
        let positions = self.positions.take()?;
        let left = self.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        if left.is_some_and(|left| left.is_zero()) {
            return None;
        }
        let wait = left.map_or(WAIT, |left| left.min(WAIT));
        let page = async {
            let (changes, positions) = self.kv.watch(positions, wait).await?;
            Ok::<_, KvError>((
                written(changes, &self.kv.watch_token(&positions).await?, self.form),
                positions,
            ))
        };
        Some(match page.await {
            Ok((chunk, positions)) => {
                self.positions = Some(positions);
                chunk
            }
            Err(error) => {
                let mut out = Vec::new();
                write(&Event::Failed { detail: error.to_string() }, self.form, &mut out);
                out.into()
            }
        })
    }
}

/// Returns the text of changes, and of the position after them.
fn written(changes: Vec<Change>, token: &[u8], form: Form) -> Bytes {
    let mut out = Vec::new();
    changes.into_iter().for_each(|change| write(&change.into(), form, &mut out));
    let position = BASE64_URL_SAFE_NO_PAD.encode(token);
    if form == Form::Events {
        out.extend_from_slice(format!("id: {position}\n").as_bytes());
    }
    write(&Event::Position { position }, form, &mut out);
    out.into()
}

fn write(event: &Event, form: Form, out: &mut Vec<u8>) {
    // An event has only strings and numbers, which can always be written.
    let json = serde_json::to_string(event).unwrap_or_default();
    match form {
        Form::Lines => out.extend_from_slice(format!("{json}\n").as_bytes()),
        Form::Events => out.extend_from_slice(format!("data: {json}\n\n").as_bytes()),
    }
}

impl From<Change> for Event {
    fn from(change: Change) -> Self {
        let value = |value: genomdb_storage::Value| JsonBytes(value.to_vec());
        match change {
            Change::Put { key, value: new } => Self::Put { key: JsonBytes(key), value: new.map(value) },
            Change::Deleted { key } => Self::Deleted { key: JsonBytes(key) },
            Change::DeletedSpan { from, to } => {
                Self::DeletedSpan { from: JsonBytes(from), to: to.map(JsonBytes) }
            }
            Change::Pushed { key, end, value: new } => {
                Self::Pushed { key: JsonBytes(key), side: end.into(), value: new.map(value) }
            }
            Change::Popped { key, end } => Self::Popped { key: JsonBytes(key), side: end.into() },
        }
    }
}
