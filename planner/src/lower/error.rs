//! Constructs of a query that cannot be planned.

use std::sync::Arc;

use datafusion::error::DataFusionError;
use genomdb_grammar::{Span, render_caret};

use crate::functions::pattern::PatternError;

/// A construct that cannot be lowered, with its span.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LowerError {
    /// A construct of the grammar that the planner lacks.
    #[error("{what} is not supported")]
    Unsupported {
        /// The construct.
        what: String,
        /// The span in the query.
        span: Span,
    },
    /// A region predicate whose left side is no interval.
    #[error(
        "{operator} needs an interval on its left side, such as `interval` or `t.interval`; for a margin, write a.interval WITHIN 100 OF b.interval"
    )]
    NotAnInterval {
        /// The operator.
        operator: &'static str,
        /// The left side.
        span: Span,
    },
    /// A side of MATCHES that is no variant.
    #[error("MATCHES compares variants: `a.variant MATCHES b.variant`")]
    NotAVariant {
        /// The side.
        span: Span,
    },
    /// A sample that the table does not have.
    #[error("unknown sample `{name}`{}", .suggestion.as_ref().map(|near| format!("; did you mean `{near}`?")).unwrap_or_default())]
    UnknownSample {
        /// The sample.
        name: String,
        /// A sample of nearly the same name.
        suggestion: Option<String>,
        /// The span in the query.
        span: Span,
    },
    /// A data type that is not known.
    #[error("unknown data type {name}")]
    UnknownDataType {
        /// The type.
        name: String,
        /// The span in the query.
        span: Span,
    },
    /// A number that a data type or a sample cannot have.
    #[error("invalid or out-of-range integer: `{text}`")]
    NotANumber {
        /// The text instead of the number.
        text: String,
        /// The span in the query.
        span: Span,
    },
    /// A pattern that nothing can match.
    #[error("{error}")]
    Pattern {
        /// The mistake in the pattern.
        error: PatternError,
        /// The span in the query.
        span: Span,
    },
    /// A column that a star leaves out, replaces or renames, and that is not there.
    #[error("`*` has no column `{name}`")]
    NotInStar {
        /// The column.
        name: String,
        /// The span in the query.
        span: Span,
    },
    /// A star of which nothing is left.
    #[error("`*` matches no column here")]
    EmptyStar {
        /// The span in the query.
        span: Span,
    },
    /// A window that the query does not define.
    #[error("unknown window `{name}`; WINDOW {name} AS (…) defines one")]
    UnknownWindow {
        /// Its name.
        name: String,
        /// The span in the query.
        span: Span,
    },
    /// A part of the query whose columns must be known cannot be planned.
    #[error("{error}")]
    Unplanned {
        /// The planner's error.
        error: Unplanned,
        /// The span in the query.
        span: Span,
    },
}

/// The planner's own error for a part of a query.
#[derive(Clone, Debug, derive_more::Display)]
#[display("{_0}")]
pub struct Unplanned(pub Arc<DataFusionError>);

impl From<DataFusionError> for Unplanned {
    fn from(error: DataFusionError) -> Self {
        Self(Arc::new(error))
    }
}

impl PartialEq for Unplanned {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Unplanned {}

impl LowerError {
    /// Returns the span of the construct.
    pub fn span(&self) -> Span {
        match self {
            LowerError::Unsupported { span, .. }
            | LowerError::NotAnInterval { span, .. }
            | LowerError::NotAVariant { span }
            | LowerError::UnknownSample { span, .. }
            | LowerError::UnknownDataType { span, .. }
            | LowerError::NotANumber { span, .. }
            | LowerError::Pattern { span, .. }
            | LowerError::NotInStar { span, .. }
            | LowerError::EmptyStar { span }
            | LowerError::UnknownWindow { span, .. }
            | LowerError::Unplanned { span, .. } => *span,
        }
    }

    /// Returns the message with the line of the query that it is about, underlined.
    pub fn render(&self, text: &str) -> String {
        render_caret(text, self.span(), &self.to_string(), None)
    }
}

impl LowerError {
    pub(super) fn unsupported(what: impl Into<String>, span: Span) -> LowerError {
        LowerError::Unsupported { what: what.into(), span }
    }
}
