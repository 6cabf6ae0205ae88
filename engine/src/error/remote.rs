//! Errors that cross nodes. The library carries them as text, so their class, hint and span travel inside that text.

use std::fmt::Display;

use datafusion::error::DataFusionError;
use genomdb_grammar::Span;
use serde::{Deserialize, Serialize};

use crate::{ErrorClass, QueryError};

/// The characters around an error in a text; JSON escapes them in its strings.
const MARKS: (char, char) = ('\u{1}', '\u{2}');
/// The longest message: an error travels in a header of HTTP/2.
const MESSAGE_CHARS_MAX: usize = 1500;

/// An error of a query on another node, or the loss of that node.
#[derive(Clone, Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub(crate) struct RemoteError {
    pub(crate) class: ErrorClass,
    message: String,
    pub(crate) hint: Option<String>,
    span: Option<(u32, u32)>,
    /// The node that was lost.
    pub(crate) lost: Option<u64>,
}

impl RemoteError {
    pub(crate) fn lost(node: u64, cause: &dyn Display) -> Self {
        let message =
            format!("node {node} was lost while it ran a part of the query ({cause}); run the query again");
        Self { class: ErrorClass::Unavailable, message, hint: None, span: None, lost: Some(node) }
    }

    pub(crate) fn large_value() -> Self {
        let message = "a large value needs smaller batches".to_owned();
        Self { class: ErrorClass::Resources, message, hint: None, span: None, lost: None }
    }

    pub(crate) fn of(error: &QueryError) -> Self {
        Self {
            class: error.class(),
            message: error.to_string().chars().take(MESSAGE_CHARS_MAX).collect(),
            hint: error.hint().map(str::to_owned),
            span: error.span().map(|span| (span.start, span.end)),
            lost: None,
        }
    }

    pub(crate) fn span(&self) -> Option<Span> {
        self.span.map(|(start, end)| Span { start, end })
    }

    /// Returns the error in the form that survives as text.
    pub(crate) fn portable(&self) -> DataFusionError {
        let json = serde_json::to_string(self).unwrap_or_default();
        DataFusionError::Execution(format!("{}{json}{}", MARKS.0, MARKS.1))
    }

    /// Finds a portable error, however it has been wrapped.
    pub(crate) fn within(error: &DataFusionError) -> Option<Self> {
        let text = error.to_string();
        serde_json::from_str(text.split_once(MARKS.0)?.1.split_once(MARKS.1)?.0).ok()
    }
}

impl From<RemoteError> for DataFusionError {
    fn from(error: RemoteError) -> Self {
        Self::External(Box::new(error))
    }
}
