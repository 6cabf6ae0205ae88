//! Errors of statements: their messages, and their spans in the statement where these are known.

mod class;
mod engine;
mod interruption;
pub(crate) mod remote;
mod unknown_column;

use std::sync::Arc;

use datafusion::error::DataFusionError;
use genomdb_grammar::{ParseError, Span, render_caret};
use genomdb_layout::LayoutError;
use genomdb_loader::LoadError;
use genomdb_storage::StorageError;

use class::Classified;
pub use class::ErrorClass;
pub(crate) use class::of_engine as engine_class;
pub(crate) use engine::message as engine_message;
pub use interruption::{Busy, Interruption};

/// An error of opening or closing a data directory.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The store returned an error.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The session that queries run in cannot be made.
    #[error("cannot create the query session")]
    Session(#[source] DataFusionError),
}

/// The error of a statement that is wrong or failed.
#[derive(Debug, derive_more::Display)]
#[display("{kind}")]
pub struct QueryError {
    kind: QueryErrorKind,
    details: Box<Details>,
}

#[derive(Debug, Default)]
struct Details {
    /// The text of the script, in which the span is shown.
    text: Option<Arc<str>>,
    missing_table: Option<String>,
    is_conflict: bool,
}

/// The reason why a name is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Existence {
    /// Nothing has the name.
    Missing,
    /// Something has the name already.
    Taken,
}

/// The kinds of errors of statements.
#[derive(Debug, thiserror::Error)]
pub enum QueryErrorKind {
    /// The text is not GQL.
    #[error("{}", .0.message())]
    Parse(ParseError),
    /// The statement means something that does not exist or cannot be.
    #[error("{message}")]
    Invalid {
        /// The message.
        message: String,
        /// The span in the text.
        span: Option<Span>,
        /// A hint for the user.
        hint: Option<String>,
        /// Whether a name is missing or taken, if that is the error.
        existence: Option<Existence>,
    },
    /// The user may not run the statement.
    #[error("{0}")]
    Denied(String),
    /// The query cannot be planned or failed while it ran.
    #[error("{}", engine::message(.0))]
    Engine(DataFusionError),
    /// A load failed.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// The store returned an error.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// Stored bytes are damaged.
    #[error(transparent)]
    Layout(#[from] LayoutError),
}

impl QueryError {
    pub(crate) fn new(kind: impl Into<QueryErrorKind>) -> Self {
        Self { kind: kind.into(), details: Box::default() }
    }

    /// Makes an error at a span of the statement.
    pub(crate) fn at(span: Span, message: impl Into<String>) -> Self {
        Self::new(QueryErrorKind::Invalid {
            message: message.into(),
            span: Some(span),
            hint: None,
            existence: None,
        })
    }

    /// Makes an error of a name that is missing or taken.
    pub(crate) fn of_name(span: Span, existence: Existence, message: impl Into<String>) -> Self {
        let message = message.into();
        let (span, existence) = (Some(span), Some(existence));
        Self::new(QueryErrorKind::Invalid { message, span, hint: None, existence })
    }

    /// Makes an error of the statement as a whole.
    pub fn invalid(message: impl Into<String>) -> Self {
        let message = message.into();
        Self::new(QueryErrorKind::Invalid { message, span: None, hint: None, existence: None })
    }

    /// Makes the error of a transaction that another change has overtaken.
    pub(crate) fn conflict(message: String) -> Self {
        let mut error = Self::invalid(message).with_hint("run the whole transaction again");
        error.details.is_conflict = true;
        error
    }

    /// Returns whether a transaction failed only because another change came first, and may succeed if it runs again.
    pub fn is_conflict(&self) -> bool {
        self.details.is_conflict
    }

    /// Returns the word by which programs know the error: `transaction_conflict`, or the code of its class.
    pub fn code(&self) -> &'static str {
        if self.is_conflict() { "transaction_conflict" } else { self.class().code() }
    }

    /// Makes an error of a class that no other kind has.
    pub(crate) fn of_class(class: ErrorClass, message: String) -> Self {
        DataFusionError::External(Box::new(Classified(class, message))).into()
    }

    /// Makes the error of a file that cannot be written. An error of the system among its causes gives it its class.
    pub(crate) fn of_output(error: &(dyn std::error::Error + 'static)) -> Self {
        let mut causes = std::iter::successors(Some(error), |error| error.source());
        match causes.find_map(|cause| ErrorClass::of_io(cause.downcast_ref()?)) {
            Some(class) => Self::of_class(class, error.to_string()),
            None => Self::invalid(error.to_string()),
        }
    }

    /// Makes an error of a user who lacks a right.
    pub(crate) fn denied(message: impl Into<String>) -> Self {
        Self::new(QueryErrorKind::Denied(message.into()))
    }

    /// Sets the span in the text, if none is known yet. An error of DataFusion is replaced by its message,
    /// unless it would lose its class, or the table that it misses.
    pub(crate) fn with_span(mut self, place: Span) -> Self {
        if let (QueryErrorKind::Engine(error), ErrorClass::Invalid | ErrorClass::Failed) =
            (&self.kind, self.class())
            && engine::missing_table(error).is_none()
        {
            let message = engine::message(error);
            self.kind = QueryErrorKind::Invalid { message, span: None, hint: None, existence: None };
        }
        if let QueryErrorKind::Invalid { span, .. } = &mut self.kind {
            span.get_or_insert(place);
        }
        self
    }

    pub(crate) fn with_hint(mut self, words: impl Into<String>) -> Self {
        if let QueryErrorKind::Invalid { hint, .. } = &mut self.kind {
            *hint = Some(words.into());
        }
        self
    }

    /// Sets the text that the spans refer to, and finds the span of an error of DataFusion in it.
    pub(crate) fn within(mut self, text: &Arc<str>, statement: Span) -> Self {
        if let QueryErrorKind::Engine(error) = &self.kind
            && let Some(explained) = engine::explain(error, text, statement)
        {
            self.details.missing_table = engine::missing_table(error).map(str::to_owned);
            self.kind = explained;
        }
        self.details.text.get_or_insert_with(|| text.clone());
        self
    }

    /// Sets the name of the table that the statement lacks.
    pub(crate) fn for_lack_of(mut self, table: Option<&str>) -> Self {
        self.details.missing_table = table.map(str::to_owned);
        self
    }

    /// Returns the name of the table for lack of which the statement failed, before it had any effect.
    pub fn missing_table(&self) -> Option<&str> {
        self.details.missing_table.as_deref()
    }

    /// Returns the kind of the error.
    pub fn kind(&self) -> &QueryErrorKind {
        &self.kind
    }

    /// Returns whether the statement may have taken effect all the same.
    pub fn is_unknown(&self) -> bool {
        matches!(
            &self.kind,
            QueryErrorKind::Load(LoadError::Storage(StorageError::Unknown { .. }))
                | QueryErrorKind::Storage(StorageError::Unknown { .. })
        )
    }

    /// Returns the span of the error in the text.
    pub fn span(&self) -> Option<Span> {
        match &self.kind {
            QueryErrorKind::Parse(error) => Some(error.span),
            QueryErrorKind::Invalid { span, .. } => *span,
            _ => None,
        }
    }

    /// Returns the hint for the user.
    pub fn hint(&self) -> Option<&str> {
        match &self.kind {
            QueryErrorKind::Parse(error) => error.hint.as_deref(),
            QueryErrorKind::Invalid { hint, .. } => hint.as_deref(),
            QueryErrorKind::Load(error) if error.is_of_bad_record() => {
                Some("with (ON_BAD_RECORD 'skip') unreadable records are rejected, and the rest is loaded")
            }
            _ => None,
        }
    }

    /// Writes the error for a person: with the line, the column, and the span underlined where it is known.
    pub fn render(&self) -> String {
        match (&self.details.text, self.span()) {
            (Some(text), Some(span)) => {
                render_caret(text, span, &self.kind.to_string(), self.hint()).trim_end().to_owned()
            }
            _ => match self.hint() {
                Some(hint) => format!("error: {} ({hint})", self.kind),
                None => format!("error: {}", self.kind),
            },
        }
    }
}

impl std::error::Error for QueryError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        std::error::Error::source(&self.kind)
    }
}

impl<E: Into<QueryErrorKind>> From<E> for QueryError {
    fn from(error: E) -> Self {
        Self::new(error)
    }
}

impl From<DataFusionError> for QueryErrorKind {
    fn from(error: DataFusionError) -> Self {
        Self::Engine(error)
    }
}
