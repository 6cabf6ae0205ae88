//! The client of a server.

use std::{path::Path, sync::Arc};

use bytes::{Bytes, BytesMut};
use http_body_util::{BodyExt as _, Full};
use hyper::{
    Method, Response, StatusCode,
    body::Incoming,
    header::{self, HeaderValue},
};
use serde::Deserialize;

use crate::{
    Config, Error, Load, LoadReport, Loaded, Problem, Progress, QueryId, QueryStatus, Request, Rows, Warning,
    connection::{Body, Connections, Lease},
    load,
    login::SavedLogin,
    session::Session,
    warning,
};

/// The media type of results.
const ARROW: &str = "application/vnd.apache.arrow.stream";
const QUERY_ID: &str = "x-genomdb-query-id";
/// The longest response without rows or stored values.
pub(crate) const TEXT_BYTES_MAX: usize = 4 << 20;
/// The characters that are quoted of an unexpected response.
const QUOTE_CHARACTERS: usize = 200;

/// The client of a server. Clones share their connections and their session.
#[derive(Clone, derive_more::Debug)]
#[debug("Client {{ address: {:?}, .. }}", self.address())]
pub struct Client {
    pub(crate) connections: Connections,
    authorization: Option<HeaderValue>,
    pub(crate) login: Option<Arc<SavedLogin>>,
    pub(crate) session: Session,
}

/// The result of a statement.
#[derive(Debug)]
pub enum StatementResult {
    /// Rows, as they come.
    Rows(Box<Rows>),
    /// The report of a statement without rows, in the words of psql: `CREATE TABLE`.
    Done(String),
}

impl Client {
    /// Creates a client; nothing is sent yet.
    ///
    /// # Errors
    ///
    /// If the address, the token or the file of trusted certificates is wrong.
    pub fn new(config: &Config) -> Result<Self, Error> {
        let authorization = config.token.as_ref().map(|token| bearer(token.secret()));
        Ok(Self {
            connections: Connections::new(config)?,
            authorization: authorization.transpose()?,
            login: None,
            session: Session::default(),
        })
    }

    /// Returns the address of the server.
    pub fn address(&self) -> String {
        self.connections.address().to_string()
    }

    /// Runs one statement.
    ///
    /// Dropping the future, or the rows, ends the query.
    ///
    /// # Errors
    ///
    /// If the server cannot be reached or refuses, or the query fails before its first row.
    pub async fn query(&self, request: &Request) -> Result<StatementResult, Error> {
        Ok(self.query_with_warnings(request).await?.0)
    }

    /// Runs one statement, and also returns its warnings so far: all, if it has no rows.
    ///
    /// # Errors
    ///
    /// As [`Client::query`].
    pub async fn query_with_warnings(
        &self,
        request: &Request,
    ) -> Result<(StatementResult, Vec<Warning>), Error> {
        // A request is made of strings, numbers and maps of strings, which can always be written.
        let body = serde_json::to_vec(request).map_err(|_| Error::Request("the statement"))?;
        let mut http = self.request(Method::POST, "/v1/query", body)?;
        let headers = http.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        headers.insert(header::ACCEPT, HeaderValue::from_static(ARROW));
        headers.insert(header::TE, HeaderValue::from_static("trailers"));
        if let Some(id) = request.id {
            // Hexadecimal digits are always a valid header value.
            headers.extend(HeaderValue::try_from(id.to_string()).map(|value| (QUERY_ID_NAME, value)));
        }
        let (response, lease) = self.send(http).await?;
        let id = response.headers().get(QUERY_ID).and_then(|id| id.to_str().ok()?.parse().ok());
        let warnings = warning::from_headers(response.headers()).unwrap_or_default();
        if response.status().is_success() && media_type(&response) == ARROW {
            let rows = Rows::begin(id, response.into_body(), lease, warnings.clone()).await?;
            return Ok((StatementResult::Rows(Box::new(rows)), warnings));
        }
        #[derive(Deserialize)]
        struct Done {
            message: String,
        }
        let done: Done = json(response, lease, TEXT_BYTES_MAX).await?;
        Ok((StatementResult::Done(done.message), warnings))
    }

    /// Sends a file into a table: all of it becomes visible at once, or nothing.
    ///
    /// Dropping the future takes back what was loaded.
    ///
    /// # Errors
    ///
    /// If the file cannot be read, or the server cannot be reached or refuses.
    pub async fn load(&self, load: &Load, file: &Path) -> Result<Loaded, Error> {
        Ok(self.load_with(load, &[], file).await?.loaded)
    }

    /// As [`Client::load`], with further options of `/v1/load`, and with the whole report.
    ///
    /// # Errors
    ///
    /// As [`Client::load`].
    pub async fn load_with(
        &self,
        load: &Load,
        options: &[(String, String)],
        file: &Path,
    ) -> Result<LoadReport, Error> {
        let mut request = self.request(Method::POST, &load.path(options), Vec::new())?;
        *request.body_mut() = load::body(file).await?;
        let headers = request.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
        headers.insert(header::ACCEPT, HeaderValue::from_static("application/json"));
        let (response, lease) = self.send(request).await?;
        json(response, lease, TEXT_BYTES_MAX).await
    }

    /// Returns the progress of a query; `None` if no query with this id runs.
    ///
    /// # Errors
    ///
    /// If the server cannot be reached or refuses.
    pub async fn progress(&self, id: QueryId) -> Result<Option<Progress>, Error> {
        self.listed(id).await
    }

    /// Returns the error and the warnings of a recent query; `None` if the server does not know it.
    ///
    /// A truncated response cannot name its cause, and proxies drop the warnings that follow the rows.
    ///
    /// # Errors
    ///
    /// As [`Client::progress`].
    pub async fn status(&self, id: QueryId) -> Result<Option<QueryStatus>, Error> {
        self.listed(id).await
    }

    async fn listed<T: for<'de> Deserialize<'de>>(&self, id: QueryId) -> Result<Option<T>, Error> {
        let request = self.request(Method::GET, &format!("/v1/queries/{id}"), Vec::new())?;
        let (response, lease) = self.send(request).await?;
        match response.status() {
            StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED => {
                text(response, lease, TEXT_BYTES_MAX).await?;
                Ok(None)
            }
            _ => json(response, lease, TEXT_BYTES_MAX).await.map(Some),
        }
    }

    /// Stops a query; returns false if no query with this id runs.
    ///
    /// # Errors
    ///
    /// If the server cannot be reached or refuses.
    pub async fn cancel(&self, id: QueryId) -> Result<bool, Error> {
        let request = self.request(Method::DELETE, &format!("/v1/queries/{id}"), Vec::new())?;
        let (response, lease) = self.send(request).await?;
        match response.status() {
            status if status.is_success() || status == StatusCode::NOT_FOUND => {
                text(response, lease, TEXT_BYTES_MAX).await?;
                Ok(status.is_success())
            }
            _ => Err(refusal(response, lease).await),
        }
    }

    /// Checks that the server can execute statements.
    ///
    /// # Errors
    ///
    /// If it cannot be reached, or is not ready.
    pub async fn ready(&self) -> Result<(), Error> {
        let request = self.request(Method::GET, "/readyz", Vec::new())?;
        let (response, lease) = self.send(request).await?;
        match response.status().is_success() {
            true => text(response, lease, TEXT_BYTES_MAX).await.map(drop),
            false => Err(refusal(response, lease).await),
        }
    }

    /// Sends a request, with the current token of the login if there is one.
    pub(crate) async fn send(
        &self,
        mut request: hyper::Request<Body>,
    ) -> Result<(Response<Incoming>, Lease), Error> {
        if let Some(token) = self.login_token().await? {
            request.headers_mut().insert(header::AUTHORIZATION, bearer(&token)?);
        }
        self.connections.send(request).await
    }

    pub(crate) fn request(
        &self,
        method: Method,
        path: &str,
        body: Vec<u8>,
    ) -> Result<hyper::Request<Body>, Error> {
        let body = Full::new(Bytes::from(body)).map_err(|never| match never {}).boxed_unsync();
        let mut request = hyper::Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.connections.address().prefix))
            .header(header::HOST, self.connections.address().authority())
            .header(header::USER_AGENT, concat!("genomdb-client/", env!("CARGO_PKG_VERSION")))
            .body(body)
            .map_err(|_| Error::Request("a request with an invalid path"))?;
        if let Some(authorization) = &self.authorization {
            request.headers_mut().insert(header::AUTHORIZATION, authorization.clone());
        }
        self.session.name_in(request.headers_mut());
        Ok(request)
    }
}

fn bearer(token: &str) -> Result<HeaderValue, Error> {
    let mut value = HeaderValue::from_str(&format!("Bearer {token}"))
        .map_err(|_| Error::Request("a token with invalid characters"))?;
    value.set_sensitive(true);
    Ok(value)
}

const QUERY_ID_NAME: header::HeaderName = header::HeaderName::from_static(QUERY_ID);

/// Returns the media type of a response, without parameters.
fn media_type(response: &Response<Incoming>) -> &str {
    let value = response.headers().get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    value.unwrap_or_default().split(';').next().unwrap_or_default().trim()
}

/// Reads a response to its end.
pub(crate) async fn text(
    response: Response<Incoming>,
    lease: Lease,
    bytes_max: usize,
) -> Result<Bytes, Error> {
    let mut body = response.into_body();
    let mut bytes = BytesMut::new();
    while let Some(frame) = body.frame().await {
        if let Ok(data) = frame.map_err(Error::Broken)?.into_data() {
            if bytes.len() + data.len() > bytes_max {
                return Err(Error::Truncated("it exceeds the size limit for this response"));
            }
            bytes.extend_from_slice(&data);
        }
    }
    lease.give_back();
    Ok(bytes.freeze())
}

/// Reads a response in JSON; any status but success is an error.
pub(crate) async fn json<T: for<'de> Deserialize<'de>>(
    response: Response<Incoming>,
    lease: Lease,
    bytes_max: usize,
) -> Result<T, Error> {
    let status = response.status();
    if !status.is_success() || media_type(&response) != "application/json" {
        return Err(refusal(response, lease).await);
    }
    let bytes = text(response, lease, bytes_max).await?;
    serde_json::from_slice(&bytes).map_err(|_| unexpected(status, &bytes))
}

/// Reads the error from a response without success.
pub(crate) async fn refusal(response: Response<Incoming>, lease: Lease) -> Error {
    let status = response.status();
    let is_problem = media_type(&response) == "application/problem+json";
    match text(response, lease, TEXT_BYTES_MAX).await {
        Err(error) => error,
        Ok(bytes) => match serde_json::from_slice::<Problem>(&bytes) {
            Ok(problem) if is_problem => Error::Refused(Box::new(problem)),
            _ => unexpected(status, &bytes),
        },
    }
}

fn unexpected(status: StatusCode, bytes: &[u8]) -> Error {
    let text = String::from_utf8_lossy(bytes);
    let detail: String = text.chars().filter(|c| !c.is_control()).take(QUOTE_CHARACTERS).collect();
    Error::Unexpected { status: status.as_u16(), detail }
}
