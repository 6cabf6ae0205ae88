//! The location of an error in the text of its query, which DataFusion carries as a [`Diagnostic`].

use datafusion::common::{DataFusionError, Diagnostic, Span};

/// Returns the outermost location of an error. For an error in a view, that is where the query names the view.
pub fn location(error: &DataFusionError) -> Option<Span> {
    match error {
        DataFusionError::Diagnostic(diagnostic, inner) => diagnostic.span.or_else(|| location(inner)),
        DataFusionError::Context(_, inner) => location(inner),
        DataFusionError::Shared(inner) => location(inner),
        DataFusionError::Collection(errors) => errors.first().and_then(location),
        _ => None,
    }
}

/// Gives a location to an error that has none yet.
pub(crate) fn located(error: DataFusionError, span: Option<Span>) -> DataFusionError {
    match span {
        Some(_) if location(&error).is_none() => {
            error.with_diagnostic(Diagnostic::new_error(String::new(), span))
        }
        _ => error,
    }
}
