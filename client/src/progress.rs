//! The progress of a query.

use serde::Deserialize;

use crate::Warning;

/// The progress of a query, as its server reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Progress {
    /// `running`, or the outcome.
    pub state: String,
    /// Rows that it has returned.
    pub rows: u64,
    /// Milliseconds since it began.
    pub elapsed_ms: u64,
    /// Bytes that it has read from the store.
    pub bytes_read: u64,
    /// Blocks that it has read.
    pub blocks_read: u64,
    /// Blocks that it need not read.
    pub blocks_pruned: u64,
}

/// The error and the warnings of a query so far.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct QueryStatus {
    /// The message of its error.
    pub error: Option<String>,
    /// The kind of its error, as [`Problem::code`](crate::Problem::code).
    pub code: Option<String>,
    /// Its warnings.
    pub warnings: Vec<Warning>,
    /// Its current phase, if it has run for some seconds and the end of that phase is known.
    pub phase: Option<Phase>,
    /// Its progress.
    #[doc(hidden)]
    #[serde(flatten)]
    pub progress: Progress,
}

/// A phase of a running query.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Phase {
    /// `reading tables` or `reading spilled rows`.
    pub name: String,
    /// The share of the phase that is done, from 0 to 99.
    pub percent: u8,
    /// The estimated milliseconds until the phase ends.
    pub remaining_ms: u64,
}
