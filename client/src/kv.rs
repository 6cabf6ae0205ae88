//! The key-value store of a server.

use std::time::Duration;

use base64::{
    Engine as _,
    prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD},
};
use bytes::Bytes;
use hyper::{
    Method, Response, StatusCode,
    body::Incoming,
    header::{self, HeaderValue},
};
use serde::Deserialize;

use crate::{
    Client, Error,
    client::{TEXT_BYTES_MAX, json, refusal, text},
    connection::Lease,
};

/// The longest response with stored values: a page of them, whose bytes may take six characters each in JSON.
const VALUES_BYTES_MAX: usize = 128 << 20;

/// The keys and values of a server. Each method fails if the server cannot be reached, or refuses.
#[derive(Clone, Copy, Debug)]
pub struct KeyValues<'a>(&'a Client);

/// An end of a deque.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// Before the first element.
    Front,
    /// After the last element.
    Back,
}

/// A page of a scan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The keys in order, with their values.
    pub entries: Vec<(Vec<u8>, Vec<u8>)>,
    /// The key at which the next page begins, if there is one.
    pub next: Option<Vec<u8>>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum JsonBytes {
    Text(String),
    Encoded { base64: String },
}

impl JsonBytes {
    fn decode(self) -> Result<Vec<u8>, base64::DecodeError> {
        match self {
            Self::Text(text) => Ok(text.into_bytes()),
            Self::Encoded { base64 } => BASE64_STANDARD.decode(base64),
        }
    }
}

impl Side {
    const fn parameter(self) -> &'static str {
        match self {
            Self::Front => "&side=front",
            Self::Back => "&side=back",
        }
    }
}

impl Client {
    /// Returns the key-value store of the server.
    pub const fn key_values(&self) -> KeyValues<'_> {
        KeyValues(self)
    }
}

impl KeyValues<'_> {
    /// Returns the value of a key.
    pub async fn get(self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        match body(self.send(Method::GET, &path(key, "", ""), Vec::new()).await?).await {
            Err(Error::Refused(problem)) if problem.status == StatusCode::NOT_FOUND => Ok(None),
            found => found,
        }
    }

    /// Stores a value, which expires after `ttl`. Returns false if `if_absent` is set, and the key has a value.
    pub async fn put(
        self,
        key: &[u8],
        value: Vec<u8>,
        ttl: Option<Duration>,
        if_absent: bool,
    ) -> Result<bool, Error> {
        let ttl = ttl.map(|ttl| format!("&ttl_ms={}", ttl.as_millis())).unwrap_or_default();
        let mut request = self.0.request(Method::PUT, &path(key, "", &ttl), value)?;
        request
            .headers_mut()
            .extend(if_absent.then_some((header::IF_NONE_MATCH, HeaderValue::from_static("*"))));
        match body(self.0.send(request).await?).await {
            Err(Error::Refused(problem)) if problem.status == StatusCode::PRECONDITION_FAILED => Ok(false),
            stored => stored.map(|_| true),
        }
    }

    /// Removes the value and the deque of a key.
    pub async fn delete(self, key: &[u8]) -> Result<(), Error> {
        body(self.send(Method::DELETE, &path(key, "", ""), Vec::new()).await?).await.map(drop)
    }

    /// Adds a number to a counter, and returns the sum.
    pub async fn add(self, key: &[u8], delta: i64) -> Result<i64, Error> {
        #[derive(Deserialize)]
        struct Counter {
            value: i64,
        }
        let (response, lease) =
            self.send(Method::POST, &path(key, "/add", ""), delta.to_string().into()).await?;
        json(response, lease, TEXT_BYTES_MAX).await.map(|Counter { value }| value)
    }

    /// Adds an element to a deque, and returns its length.
    pub async fn push(self, key: &[u8], side: Side, element: Vec<u8>) -> Result<u64, Error> {
        #[derive(Deserialize)]
        struct Length {
            length: u64,
        }
        let (response, lease) =
            self.send(Method::POST, &path(key, "/push", side.parameter()), element).await?;
        json(response, lease, TEXT_BYTES_MAX).await.map(|Length { length }| length)
    }

    /// Removes an element from a deque, and returns it.
    pub async fn pop(self, key: &[u8], side: Side) -> Result<Option<Bytes>, Error> {
        body(self.send(Method::POST, &path(key, "/pop", side.parameter()), Vec::new()).await?).await
    }

    /// Returns a page of the keys with a prefix; `from` is the `next` of the page before.
    pub async fn scan(self, prefix: &[u8], from: Option<&[u8]>) -> Result<Page, Error> {
        #[derive(Deserialize)]
        struct Entry {
            key: JsonBytes,
            value: JsonBytes,
        }
        #[derive(Deserialize)]
        struct Sent {
            entries: Vec<Entry>,
            r#continue: Option<String>,
        }
        let from =
            from.map(|key| format!("&continue={}", BASE64_URL_SAFE_NO_PAD.encode(key))).unwrap_or_default();
        let path = format!("/v1/kv?prefix_base64={}{from}", BASE64_URL_SAFE_NO_PAD.encode(prefix));
        let (response, lease) = self.send(Method::GET, &path, Vec::new()).await?;
        let Sent { entries, r#continue } = json(response, lease, VALUES_BYTES_MAX).await?;
        let entries = entries.into_iter().map(|Entry { key, value }| Ok((key.decode()?, value.decode()?)));
        let page = || -> Result<Page, base64::DecodeError> {
            let next = r#continue.map(|key| BASE64_URL_SAFE_NO_PAD.decode(key)).transpose()?;
            Ok(Page { entries: entries.collect::<Result<_, _>>()?, next })
        };
        page().map_err(|error| Error::Unexpected { status: 200, detail: error.to_string() })
    }

    async fn send(
        self,
        method: Method,
        path: &str,
        body: Vec<u8>,
    ) -> Result<(Response<Incoming>, Lease), Error> {
        self.0.send(self.0.request(method, path, body)?).await
    }
}

fn path(key: &[u8], operation: &str, parameters: &str) -> String {
    format!("/v1/kv/-{operation}?key_base64={}{parameters}", BASE64_URL_SAFE_NO_PAD.encode(key))
}

/// Reads the body of a response; `None` for the status "no content".
async fn body((response, lease): (Response<Incoming>, Lease)) -> Result<Option<Bytes>, Error> {
    match response.status() {
        status if status.is_success() => {
            let value = text(response, lease, VALUES_BYTES_MAX).await?;
            Ok((status != StatusCode::NO_CONTENT).then_some(value))
        }
        _ => Err(refusal(response, lease).await),
    }
}
