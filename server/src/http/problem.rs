//! Errors as the body of a response: RFC 9457.

use axum::{
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use genomdb_engine::{ErrorClass, Interruption, Principal, QueryError, QueryId, Role, kv::KvError};
use genomdb_grammar::{LineColumn, line_column};
use genomdb_storage::StorageError;
use serde::Serialize;
use utoipa::ToSchema;

/// An error, as the response to a request.
#[derive(Clone, Debug)]
pub(super) struct Problem(Box<Details>);

/// An error (RFC 9457).
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Problem)]
pub(super) struct Details {
    #[serde(rename = "type")]
    kind: &'static str,
    title: &'static str,
    status: u16,
    /// Description of the error.
    detail: String,
    /// Kind of the error, as a fixed word for programs.
    code: &'static str,
    /// Line of the error in the statement, from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    line: Option<u32>,
    /// Column of the error in its line, in characters from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    column: Option<u32>,
    /// Start of the invalid part of the statement, as a byte offset.
    #[serde(skip_serializing_if = "Option::is_none")]
    offset: Option<u32>,
    /// End of the invalid part, as a byte offset; exclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    end: Option<u32>,
    /// Advice that may help.
    #[serde(skip_serializing_if = "Option::is_none")]
    hint: Option<String>,
    /// The file that cannot be loaded.
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<String>,
    /// Number of the invalid record in the file, from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    record: Option<u64>,
    /// The invalid field of the record, named as in the specification of the format.
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<String>,
    /// The id of the query.
    #[serde(skip_serializing_if = "Option::is_none")]
    query_id: Option<String>,
    /// Seconds after which the client may try again.
    #[serde(skip)]
    retry_after: Option<u32>,
}

impl Problem {
    pub(super) fn new(status: StatusCode, code: &'static str, detail: impl Into<String>) -> Self {
        Self(Box::new(Details {
            kind: "about:blank",
            title: status.canonical_reason().unwrap_or("Error"),
            status: status.as_u16(),
            detail: detail.into(),
            code,
            line: None,
            column: None,
            offset: None,
            end: None,
            hint: None,
            file: None,
            record: None,
            field: None,
            query_id: None,
            retry_after: None,
        }))
    }

    pub(super) fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad_request", detail)
    }

    pub(super) fn unauthorized(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::UNAUTHORIZED, "unauthorized", detail)
    }

    pub(super) fn not_found(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, "not_found", detail)
    }

    /// Returns an error if the user has a lower role than `role`.
    pub(super) fn unless_allowed(principal: &Principal, role: Role) -> Result<(), Self> {
        let Principal { name, role: has } = principal;
        match *has >= role {
            true => Ok(()),
            false => {
                let (has, role) = (has.with_article(), role.with_article());
                Err(Self::forbidden(format!("{name} is {has}; this needs {role}")))
            }
        }
    }

    pub(super) fn conflict(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, "conflict", detail)
    }

    pub(super) fn precondition_failed(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::PRECONDITION_FAILED, "precondition_failed", detail)
    }

    pub(super) fn too_large(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", detail)
    }

    /// Returns the problem of a request whose body or path was rejected.
    pub(super) fn of_rejection(status: StatusCode, detail: impl Into<String>) -> Self {
        match status {
            StatusCode::PAYLOAD_TOO_LARGE => Self::too_large(detail),
            StatusCode::UNSUPPORTED_MEDIA_TYPE => Self::unsupported(detail),
            _ => Self::bad_request(detail),
        }
    }

    /// Returns the problem for an error of the store.
    pub(super) fn of_storage(error: &StorageError) -> Self {
        let (status, code) = of_storage(error);
        let problem = Self::new(status, code, error.to_string());
        // A change that may have taken effect is not to be repeated automatically.
        if matches!(error, StorageError::Unknown { .. }) { problem } else { problem.with_retry() }
    }

    /// Returns the problem for an error of keys and values.
    pub(super) fn of_kv(error: &KvError) -> Self {
        match error {
            KvError::Storage(error) => Self::of_storage(error),
            KvError::KeyLength { .. } | KvError::RequestName | KvError::Position => {
                Self::bad_request(error.to_string())
            }
            KvError::Denied(reason) => Self::forbidden(reason),
            KvError::OtherRequest => {
                Self::new(StatusCode::UNPROCESSABLE_ENTITY, "other_request", error.to_string())
            }
            KvError::Layout(_) => Self::new(StatusCode::INTERNAL_SERVER_ERROR, "corrupt", error.to_string()),
        }
    }

    /// Adds the time after which to try again, if that may help.
    pub(super) fn with_retry(mut self) -> Self {
        if self.0.status == StatusCode::SERVICE_UNAVAILABLE.as_u16() {
            self.0.retry_after = Some(1);
        }
        self
    }

    pub(super) fn method_not_allowed() -> Self {
        Self::new(StatusCode::METHOD_NOT_ALLOWED, "method_not_allowed", "method not allowed for this path")
    }

    pub(super) fn not_acceptable(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_ACCEPTABLE, "not_acceptable", detail)
    }

    pub(super) fn unsupported(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "unsupported_media_type", detail)
    }

    pub(super) fn forbidden(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, "forbidden", detail)
    }

    pub(super) fn busy(detail: impl Into<String>) -> Self {
        let mut problem = Self::new(StatusCode::TOO_MANY_REQUESTS, "busy", detail);
        problem.0.retry_after = Some(5);
        problem
    }

    /// Returns the problem of a result that is fetched too early.
    pub(super) fn not_yet() -> Self {
        let mut problem = Self::new(StatusCode::CONFLICT, "running", "the query has not ended yet");
        problem.0.retry_after = Some(1);
        problem
    }

    /// Returns the problem of a result that cannot be kept or read back.
    pub(super) fn spool(error: std::io::Error) -> Self {
        let detail = format!("the result cannot be kept: {error}");
        Self::new(StatusCode::INSUFFICIENT_STORAGE, "result_not_kept", detail)
    }

    pub(super) fn request_timeout() -> Self {
        Self::new(StatusCode::REQUEST_TIMEOUT, "request_timeout", "the body of the request came too slowly")
    }

    pub(super) fn internal(detail: &str) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", detail)
    }

    pub(super) fn timed_out() -> Self {
        Self::new(StatusCode::GATEWAY_TIMEOUT, "timeout", "the query took longer than its timeout")
    }

    pub(super) fn unavailable(detail: impl Into<String>) -> Self {
        let mut problem = Self::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", detail);
        problem.0.retry_after = Some(1);
        problem
    }

    /// Adds the file, the record and the field of the error.
    pub(super) fn of_record(mut self, file: &str, record: u64, field: Option<&str>) -> Self {
        (self.0.record, self.0.field) = (Some(record), field.map(str::to_owned));
        self.of_file(file)
    }

    pub(super) fn of_file(mut self, file: &str) -> Self {
        self.0.file = Some(file.to_owned());
        self
    }

    /// Returns the details, as a part of a longer response.
    pub(super) fn into_details(self) -> Details {
        *self.0
    }

    pub(super) fn is_server_error(&self) -> bool {
        self.0.status >= 500
    }

    pub(super) fn detail(&self) -> &str {
        &self.0.detail
    }

    pub(super) fn with_hint(mut self, hint: &str) -> Self {
        self.0.hint = Some(hint.to_owned());
        self
    }

    pub(super) fn of_query(mut self, id: QueryId) -> Self {
        self.0.query_id = Some(id.to_string());
        self
    }

    /// Returns the problem for an error of the statement `text`.
    pub(super) fn of_statement(error: &QueryError, text: &str) -> Self {
        let class = error.class();
        let status = if error.is_conflict() { StatusCode::CONFLICT } else { status(class) };
        let mut problem = Self::new(status, error.code(), error.to_string());
        if let Some(span) = error.span() {
            let LineColumn { line, column } = line_column(text, span.range().start);
            let details = problem.0.as_mut();
            (details.line, details.column) = (Some(line), Some(column));
            (details.offset, details.end) = (Some(span.start), Some(span.end));
        }
        problem.0.hint = error.hint().map(str::to_owned);
        problem.0.retry_after = match Interruption::of_query(error) {
            Some(Interruption::Busy(busy)) => {
                Some(u32::try_from(busy.retry_after.as_secs()).unwrap_or(u32::MAX))
            }
            // Memory may soon be free: other queries end, or spill what they hold.
            _ if class == ErrorClass::Busy => Some(5),
            _ => (status == StatusCode::SERVICE_UNAVAILABLE && !error.is_unknown()).then_some(1),
        };
        problem
    }
}

const fn status(class: ErrorClass) -> StatusCode {
    match class {
        // The statement is wrong, not the path: the resource is there.
        ErrorClass::Syntax
        | ErrorClass::Invalid
        | ErrorClass::NotFound
        | ErrorClass::Exists
        | ErrorClass::NotImplemented => StatusCode::BAD_REQUEST,
        ErrorClass::Forbidden => StatusCode::FORBIDDEN,
        ErrorClass::Cancelled => StatusCode::CONFLICT,
        ErrorClass::Timeout => StatusCode::GATEWAY_TIMEOUT,
        ErrorClass::Busy => StatusCode::TOO_MANY_REQUESTS,
        // A query over its limit would exceed it again, so there is no `Retry-After`.
        ErrorClass::Failed | ErrorClass::Load | ErrorClass::Limit | ErrorClass::Resources => {
            StatusCode::UNPROCESSABLE_ENTITY
        }
        ErrorClass::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        ErrorClass::DiskFull => StatusCode::INSUFFICIENT_STORAGE,
        ErrorClass::Corrupt | ErrorClass::Storage | ErrorClass::Internal => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

/// Returns the status and the code for an error of the store. Requests about keys can fail in more ways than
/// statements.
fn of_storage(error: &StorageError) -> (StatusCode, &'static str) {
    match error {
        StorageError::Poisoned { .. } => (StatusCode::SERVICE_UNAVAILABLE, "stopped"),
        StorageError::KeyLength { .. } => (StatusCode::BAD_REQUEST, "bad_request"),
        StorageError::ValueLength { .. } | StorageError::BatchSize { .. } => {
            (StatusCode::PAYLOAD_TOO_LARGE, "too_large")
        }
        StorageError::RangeAbsent { .. } => (StatusCode::NOT_FOUND, "not_found"),
        StorageError::Refused { .. } => (StatusCode::CONFLICT, "refused"),
        StorageError::Compacted { .. } => (StatusCode::GONE, "gone"),
        other => {
            let class = ErrorClass::of_storage(other);
            (status(class), class.code())
        }
    }
}

impl From<Problem> for tonic::Status {
    fn from(Problem(details): Problem) -> Self {
        use tonic::Code;
        let code = match details.status {
            400 | 422 => Code::InvalidArgument,
            401 => Code::Unauthenticated,
            403 => Code::PermissionDenied,
            404 => Code::NotFound,
            409 | 412 => Code::FailedPrecondition,
            410 => Code::OutOfRange,
            413 | 429 | 507 => Code::ResourceExhausted,
            503 if details.retry_after.is_some() => Code::Unavailable,
            // The change may have taken effect, so a client must not repeat it by itself.
            503 => Code::Unknown,
            _ => Code::Internal,
        };
        Self::new(code, details.detail)
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.0.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        // The details are only strings and numbers, which can always be written.
        let body = serde_json::to_vec(&self.0).unwrap_or_default();
        let mut response = (status, body).into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if let Some(seconds) = self.0.retry_after {
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        if let Some(id) = self.0.query_id.as_ref().and_then(|id| HeaderValue::from_str(id).ok()) {
            headers.insert(super::query::QUERY_ID, id);
        }
        // For the audit log.
        response.extensions_mut().insert(self);
        response
    }
}

/// Turns an error in plain text, as `axum` gives for malformed requests, into a problem.
pub(super) async fn instead_of_text(response: Response) -> Response {
    /// The most bytes of the text that are read.
    const TEXT_BYTES_MAX: usize = 4 << 10;
    let status = response.status();
    let is_text = response.headers().get(header::CONTENT_TYPE).is_some_and(|media_type| {
        let media_type = media_type.to_str().unwrap_or_default();
        media_type.starts_with("text/plain")
    });
    if !(status.is_client_error() || status.is_server_error()) || !is_text {
        return response;
    }
    let text = axum::body::to_bytes(response.into_body(), TEXT_BYTES_MAX).await.unwrap_or_default();
    Problem::of_rejection(status, String::from_utf8_lossy(&text)).into_response()
}
