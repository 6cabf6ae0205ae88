//! The errors between a request and the end of its response.

use std::{path::PathBuf, time::Duration};

use arrow::error::ArrowError;
use serde::Deserialize;

/// The error of a request.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The address of the server is wrong.
    #[error("invalid server address `{address}`: {reason}")]
    Address {
        /// The address as given.
        address: String,
        /// The mistake in it.
        reason: &'static str,
    },
    /// The certificates that are to be trusted cannot be read.
    #[error("cannot read trusted certificates from {}: {reason}", path.display())]
    Certificates {
        /// The file.
        path: PathBuf,
        /// The reason.
        reason: String,
    },
    /// A value is invalid in a request.
    #[error("{0} cannot be sent")]
    Request(&'static str),
    /// The server cannot be reached.
    #[error("cannot reach {address}")]
    Connect {
        /// Its address.
        address: String,
        /// The error of the system.
        #[source]
        source: std::io::Error,
    },
    /// The server does not respond in time.
    #[error("cannot reach {address} within {} s", within.as_secs_f32())]
    ConnectTimeout {
        /// Its address.
        address: String,
        /// The time that the server had.
        within: Duration,
    },
    /// The connection broke before the response began.
    #[error("the server closed the connection without a response")]
    NoAnswer(#[source] hyper::Error),
    /// The connection broke in the middle of the response: the rows so far are not the whole result.
    #[error(
        "the response is truncated: the server disconnected, or the query failed after its first rows (see system.query_log)"
    )]
    Broken(#[source] hyper::Error),
    /// The response ended without an error of the connection, but it is not complete.
    #[error("the response is incomplete: {0}")]
    Truncated(&'static str),
    /// Bytes of the response are no Arrow stream.
    #[error("the response cannot be read")]
    Decode(#[source] ArrowError),
    /// A file that was to be sent cannot be read.
    #[error("cannot read {}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: std::io::Error,
    },
    /// The server refuses the request.
    #[error("{}", .0.detail)]
    Refused(Box<Problem>),
    /// The response is not one of GenomDB.
    #[error("the server returned {status}, which is not a GenomDB response: {detail}")]
    Unexpected {
        /// The status of HTTP.
        status: u16,
        /// The beginning of its text.
        detail: String,
    },
}

impl Error {
    /// Returns whether the server could not be reached at all.
    pub const fn is_unreachable(&self) -> bool {
        matches!(
            self,
            Self::Address { .. }
                | Self::Certificates { .. }
                | Self::Connect { .. }
                | Self::ConnectTimeout { .. }
                | Self::NoAnswer(_)
                | Self::Unexpected { .. }
        )
    }
}

/// The description of an error by the server (RFC 9457).
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Problem {
    /// The status of HTTP.
    pub status: u16,
    /// The kind of problem in a few words.
    pub title: String,
    /// The error in a sentence for people.
    pub detail: String,
    /// The error in a word for programs.
    pub code: String,
    /// The line in the statement, from 1.
    pub line: Option<u32>,
    /// The column in the statement, from 1.
    pub column: Option<u32>,
    /// The byte of the statement at which the error begins, from 0.
    pub offset: Option<u32>,
    /// The byte of the statement after the error.
    pub end: Option<u32>,
    /// A suggestion.
    pub hint: Option<String>,
    /// The query's id.
    pub query_id: Option<String>,
}
