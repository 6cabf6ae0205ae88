//! The names of earlier releases.

pub use crate::client::StatementResult as Answer;
