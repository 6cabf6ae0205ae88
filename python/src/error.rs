//! Errors as the exceptions of `genomdb.errors`.

use genomdb_cli::{connection::Failure, exit};
use genomdb_engine::{ErrorClass, QueryError};
use pyo3::prelude::*;

/// An error that has not met Python yet, so that it can be made without the GIL.
#[derive(Debug)]
pub(crate) struct Error {
    code: String,
    message: String,
    missing_table: Option<String>,
}

impl Error {
    /// Creates an error whose `code` is one of the HTTP API, or `interface` for a misuse of the package.
    pub(crate) fn new(code: &str, message: impl Into<String>) -> Self {
        Self { code: code.to_owned(), message: message.into(), missing_table: None }
    }

    pub(crate) fn with_class(class: ErrorClass, error: &dyn std::error::Error) -> Self {
        Self::new(class.code(), exit::chain(error))
    }

    pub(crate) fn closed() -> Self {
        Self::new("interface", "the connection is closed")
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        let text = failure.to_string();
        let error = Self::new(failure.kind(), text.strip_prefix("error: ").unwrap_or(&text));
        Self { missing_table: failure.missing_table().map(str::to_owned), ..error }
    }
}

impl From<QueryError> for Error {
    fn from(error: QueryError) -> Self {
        Failure::of_statement(&error).into()
    }
}

impl From<genomdb_client::Error> for Error {
    fn from(error: genomdb_client::Error) -> Self {
        Failure::of_server(&error, "", 0).into()
    }
}

impl From<Error> for PyErr {
    fn from(Error { code, message, missing_table }: Error) -> Self {
        Python::attach(|py| {
            let made = py
                .import("genomdb.errors")
                .and_then(|errors| errors.call_method1("_create", (code, message, missing_table)));
            made.map_or_else(|error| error, Self::from_value)
        })
    }
}
