//! The failure of a statement, in the words that the user sees.

use std::time::Duration;

use genomdb_client::Error;
use genomdb_engine::{
    ErrorClass, LoadError, QueryError, QueryErrorKind,
    grammar::{Span, render_caret},
};
use genomdb_server::cluster::StorageError;

use crate::exit;

/// The failure of a statement.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{text}")]
pub struct Failure {
    text: String,
    exit_code: u8,
    code: String,
    missing_table: Option<String>,
}

impl std::error::Error for Failure {}

impl Failure {
    /// Creates a failure from a message of one line.
    pub fn new(message: impl std::fmt::Display) -> Self {
        Self {
            text: format!("error: {message}"),
            exit_code: exit::FAILED,
            code: ErrorClass::Failed.code().to_owned(),
            missing_table: None,
        }
    }

    pub(super) fn with_hint(self, hint: &str) -> Self {
        Self { text: format!("{} ({hint})", self.text), ..self }
    }

    pub(crate) fn closed_output() -> Self {
        Self {
            exit_code: exit::OUTPUT_CLOSED,
            ..Self::new("the output was closed, so the rest of the script did not run")
        }
    }

    /// Creates the failure of a query that took too long.
    pub fn of_timeout(timeout: Duration) -> Self {
        let message = format!("the query took longer than its timeout of {} ms", timeout.as_millis());
        Self { code: ErrorClass::Timeout.code().to_owned(), ..Self::new(message) }
    }

    /// Creates the failure of a statement that is wrong or failed.
    pub fn of_statement(error: &QueryError) -> Self {
        let storage_error = match error.kind() {
            QueryErrorKind::Storage(error) | QueryErrorKind::Load(LoadError::Storage(error)) => Some(error),
            _ => None,
        };
        Self {
            text: error.render(),
            exit_code: exit_code(storage_error.is_some_and(StorageError::is_unreachable)),
            code: error.code().to_owned(),
            missing_table: error.missing_table().map(str::to_owned),
        }
    }

    /// Creates the failure of a statement on a server; it starts at byte `begin` of `script`.
    pub fn of_server(error: &Error, script: &str, begin: u32) -> Self {
        let text = match error {
            Error::Refused(problem) => {
                let hint = problem.hint.as_deref();
                match (problem.offset, problem.end) {
                    (Some(offset), end) => {
                        let start = begin.saturating_add(offset);
                        let end = begin.saturating_add(end.unwrap_or(offset)).max(start);
                        let text = render_caret(script, Span { start, end }, &problem.detail, hint);
                        text.trim_end().to_owned()
                    }
                    _ => match hint {
                        Some(hint) => format!("error: {} ({hint})", problem.detail),
                        None => format!("error: {}", problem.detail),
                    },
                }
            }
            error => format!("error: {}", exit::chain(error)),
        };
        let (code, missing_table) = match error {
            Error::Refused(problem) => {
                let name =
                    problem.detail.strip_prefix("unknown table `").and_then(|rest| rest.strip_suffix('`'));
                (problem.code.as_str(), name.map(str::to_owned))
            }
            Error::File { .. } => (ErrorClass::NotFound.code(), None),
            _ => (ErrorClass::Unavailable.code(), None),
        };
        Self { text, exit_code: exit_code(error.is_unreachable()), code: code.to_owned(), missing_table }
    }

    /// Returns the kind of the failure in a word, as the `code` of an HTTP error.
    pub fn kind(&self) -> &str {
        &self.code
    }

    /// Returns the name of the table for lack of which the statement failed.
    pub fn missing_table(&self) -> Option<&str> {
        self.missing_table.as_deref()
    }

    /// Returns the exit code of the failure.
    pub const fn code(&self) -> u8 {
        self.exit_code
    }
}

const fn exit_code(is_unreachable: bool) -> u8 {
    if is_unreachable { exit::UNREACHABLE } else { exit::FAILED }
}

#[cfg(test)]
mod tests {
    use genomdb_client::Problem;
    use genomdb_engine::Statement;

    use super::*;

    #[test]
    fn a_server_points_as_this_process_does() {
        let script = "SHOW TABLES;\nSELECT 1 +";
        let here = Failure::of_statement(&Statement::parse(script.split_at(13).1).unwrap_err());
        let problem = Problem {
            detail: "unexpected end of text, expected an expression".to_owned(),
            offset: Some(10),
            end: Some(10),
            ..Problem::default()
        };
        let there = Failure::of_server(&Error::Refused(Box::new(problem)), script, 13);
        let caret = |failure: &Failure| failure.to_string().lines().last().unwrap().to_owned();
        assert_eq!(caret(&there).find('^'), caret(&here).find('^'), "{there}\n{here}");
        assert!(there.to_string().contains("line 2, column 11"), "{there}");
        assert_eq!(there.code(), exit::FAILED);
        assert_eq!(Failure::of_server(&Error::Truncated("x"), "", 0).code(), exit::FAILED);
        let gone = Error::Unexpected { status: 500, detail: String::new() };
        assert_eq!(Failure::of_server(&gone, "", 0).code(), exit::UNREACHABLE);
    }
}
