//! The reasons for which a query is refused or stopped before its end.

use std::time::Duration;

use datafusion::error::DataFusionError;

use super::{QueryError, QueryErrorKind};

/// The refusal of a query: too many wait, or it has waited too long.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}; retry in {} s", .retry_after.as_secs())]
pub struct Busy {
    pub(crate) reason: String,
    /// The time after which to retry.
    pub retry_after: Duration,
}

/// The reason why a query was ended before its end.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Interruption {
    /// Somebody stopped the query.
    #[error("the query was cancelled")]
    Cancelled,
    /// The query took longer than its timeout.
    #[error("the query took longer than its timeout of {} ms", .0.as_millis())]
    Timeout(Duration),
    /// The query returns more rows than it may.
    #[error("the query returns more than {0} rows, which is its query.max_result_rows")]
    ResultRows(u64),
    /// The query returns more bytes than it may.
    #[error("the query returns more than {0} bytes, which is its query.max_result_bytes")]
    ResultBytes(u64),
    /// The query was not admitted.
    #[error(transparent)]
    Busy(Busy),
}

impl From<Interruption> for DataFusionError {
    fn from(interruption: Interruption) -> Self {
        Self::External(Box::new(interruption))
    }
}

impl Interruption {
    /// Returns the interruption that an error comes from.
    pub fn of(error: &DataFusionError) -> Option<&Self> {
        match error.find_root() {
            DataFusionError::External(source) => source.downcast_ref(),
            _ => None,
        }
    }

    /// Returns the interruption that the error of a statement comes from.
    pub fn of_query(error: &QueryError) -> Option<&Self> {
        match error.kind() {
            QueryErrorKind::Engine(error) => Self::of(error),
            _ => None,
        }
    }
}
