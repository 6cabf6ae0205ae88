//! Errors of DataFusion in the user's words, with the span in the text where it is known.

use datafusion::{
    arrow::error::ArrowError,
    common::{Location, SchemaError},
    error::DataFusionError,
};
use genomdb_grammar::{Span, TokenKind, tokens};
use genomdb_planner::{PlanError, did_you_mean, in_plain_words, location, lower::LowerError};

use super::{ErrorClass, Existence, QueryErrorKind, remote::RemoteError, unknown_column::column_hint};

/// Returns the message of an error, without the names of the stages that it passed.
pub(crate) fn message(error: &DataFusionError) -> String {
    let root = root(error);
    let text = match root {
        DataFusionError::Plan(text)
        | DataFusionError::Execution(text)
        | DataFusionError::NotImplemented(text)
        | DataFusionError::Configuration(text)
        | DataFusionError::ResourcesExhausted(text) => text.clone(),
        // Our own messages may hold names that look like types.
        DataFusionError::External(error) => return error.to_string(),
        DataFusionError::ArrowError(error, _) => error.to_string(),
        DataFusionError::Internal(text) => text.clone(),
        other => other.strip_backtrace(),
    };
    // The backtrace that follows tells a user nothing.
    let text = text.split("\n\nbacktrace:").next().unwrap_or_default();
    in_plain_words(text).trim().to_owned()
}

const fn invalid(message: String, span: Option<Span>, hint: Option<String>) -> Option<QueryErrorKind> {
    Some(QueryErrorKind::Invalid { message, span, hint, existence: None })
}

/// Returns a clearer error, with a span and a hint if they are known; `None` if only the message is.
pub(super) fn explain(error: &DataFusionError, text: &str, statement: Span) -> Option<QueryErrorKind> {
    let own = (text, statement);
    let located =
        location(error).and_then(|span| Some(Span::new(offset(text, span.start)?, offset(text, span.end)?)));
    match root(error) {
        DataFusionError::SchemaError(schema_error, _) => match schema_error.as_ref() {
            SchemaError::FieldNotFound { field, valid_fields } => {
                let message = format!("unknown column `{}`", field.flat_name());
                invalid(
                    message,
                    located,
                    column_hint(field, valid_fields, located.map_or("", |span| span.text(text))),
                )
            }
            SchemaError::AmbiguousReference { field } => {
                let hint = Some(format!("qualify it with its table or alias, as in `t.{}`", field.name));
                invalid(format!("column `{}` is ambiguous", field.name), located, hint)
            }
            _ => None,
        },
        DataFusionError::External(source) => {
            if let Some(warning) = source.downcast_ref::<crate::Warning>() {
                return invalid(warning.to_string(), warning.span, warning.hint.clone());
            }
            if let Some(error @ RemoteError { class: ErrorClass::Invalid, .. }) = source.downcast_ref() {
                return invalid(error.to_string(), error.span(), error.hint.clone());
            }
            if let Some(error) = source.downcast_ref::<LowerError>() {
                let hint = matches!(error, LowerError::UnknownDataType { .. }).then(|| {
                    "the common types are TEXT, INT, BIGINT, DOUBLE, DECIMAL, BOOLEAN, DATE and TIMESTAMP"
                        .to_owned()
                });
                return invalid(error.to_string(), Some(error.span()), hint);
            }
            explain_plan_error(source.downcast_ref()?, own, located)
        }
        DataFusionError::Plan(requested) | DataFusionError::Execution(requested)
            if let Some(name) = missing_field(requested) =>
        {
            let hint = "DESCRIBE table lists the available fields";
            invalid(format!("there is no field `{name}`"), located, Some(hint.to_owned()))
        }
        DataFusionError::Plan(_) if located.is_some() => invalid(message(error), located, None),
        _ => None,
    }
}

/// As [`explain`], for an error of the planner in a statement of a text; DataFusion may have `located` it.
fn explain_plan_error(error: &PlanError, own: (&str, Span), located: Option<Span>) -> Option<QueryErrorKind> {
    match error {
        PlanError::UnknownTable { name, suggestion } => {
            let hint = suggestion.as_ref().map(|near| did_you_mean(near));
            let list = if name.contains(" AS OF ") {
                "SHOW HISTORY lists when tables existed"
            } else {
                "SHOW TABLES lists the tables"
            };
            let hint = hint.or_else(|| Some(list.to_owned()));
            let last = name.rsplit('.').next().unwrap_or(name);
            let span = located.or_else(|| find_word(own, last));
            let (message, existence) = (format!("unknown table `{name}`"), Some(Existence::Missing));
            Some(QueryErrorKind::Invalid { message, span, hint, existence })
        }
        PlanError::UnknownContig { contig, region, table, suggestion } => {
            let hint = suggestion.as_ref().map(|near| format!("did you mean `{near}`?"));
            let hint = hint.or_else(|| Some(format!("SHOW CONTIGS FROM {table} lists them")));
            let span = find(own, region).or_else(|| find(own, contig));
            // A region from a table or a parameter is not in the text of the query.
            let of =
                if span.is_none() { format!(", which the region `{region}` names") } else { String::new() };
            invalid(format!("table `{table}` has no contig `{contig}`{of}"), span, hint)
        }
        PlanError::WrongArguments { function, given, usage } => {
            let message = format!("`{function}` does not take {given}");
            let mut hint = format!("it is called as {usage}");
            if given == "(TEXT)" && located.and_then(|call| find_word((own.0, call), "qual")).is_some() {
                hint +=
                    "; for the text `qual` of reads, write avg_qual(qual), min_qual(qual) or max_qual(qual)";
            }
            invalid(message, located, Some(hint))
        }
        PlanError::UnknownFunction { name, hint } => {
            invalid(format!("unknown function `{name}`"), located, Some(hint.clone()))
        }
        PlanError::Mistake { message, at, hint } => invalid(message.clone(), Some(*at), hint.clone()),
        PlanError::Region { region, source } => invalid(source.to_string(), find(own, region), None),
        _ => None,
    }
}

/// Returns the name of the unknown table that an error is about.
pub(super) fn missing_table(error: &DataFusionError) -> Option<&str> {
    let DataFusionError::External(source) = root(error) else { return None };
    let PlanError::UnknownTable { name, .. } = source.downcast_ref()? else { return None };
    Some(name)
}

/// Returns the name of a missing field of a struct column, if the message of DataFusion is about one.
fn missing_field(requested: &str) -> Option<&str> {
    requested.split_once(" not found in struct")?.0.strip_prefix("Field ")
}

/// Follows an error to its cause through the stages that wrapped it.
fn root(error: &DataFusionError) -> &DataFusionError {
    match error {
        DataFusionError::Context(_, inner) | DataFusionError::Diagnostic(_, inner) => root(inner),
        DataFusionError::Shared(inner) => root(inner),
        DataFusionError::Collection(errors) => errors.first().map_or(error, root),
        DataFusionError::External(source) => source.downcast_ref::<DataFusionError>().map_or(error, root),
        DataFusionError::ArrowError(source, _) => match source.as_ref() {
            ArrowError::ExternalError(source) => source.downcast_ref::<DataFusionError>().map_or(error, root),
            _ => error,
        },
        _ => error,
    }
}

/// Returns the offset of a line and a column, which are counted from 1.
fn offset(text: &str, Location { line, column }: Location) -> Option<usize> {
    let [line, column] = [line, column].map(|number| usize::try_from(number).ok()?.checked_sub(1));
    let start: usize = text.split_inclusive('\n').take(line?).map(str::len).sum();
    let offsets = text.get(start..)?.char_indices().map(|(offset, _)| start + offset);
    offsets.chain([text.len()]).nth(column?)
}

/// Finds a name in the text that is not a part of a longer one.
fn find_word((text, statement): (&str, Span), name: &str) -> Option<Span> {
    let (lower, base) = (statement.text(text).to_ascii_lowercase(), statement.range().start);
    let is_part = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '_');
    let found = lower
        .match_indices(&name.to_ascii_lowercase())
        .map(|(start, found)| (start, start + found.len()))
        .find(|&(start, end)| {
            let before = lower.get(..start).and_then(|before| before.chars().next_back());
            let after = lower.get(end..).and_then(|after| after.chars().next());
            !is_part(before) && !is_part(after)
        });
    found.map(|(start, end)| Span::new(base + start, base + end))
}

/// Finds a region, or its contig, in a string of the statement. Its error arises in a scan, which knows no spans. An
/// equal string may be a value too, so the first one after an operator or a function of regions is taken.
fn find((text, statement): (&str, Span), region: &str) -> Option<Span> {
    const BEFORE_REGIONS: [&str; 3] = ["intersects", "contains", "within"];
    let (own, base) = (statement.text(text), statement.range().start);
    let tokens = tokens(own);
    let is_operator = |word: &str| BEFORE_REGIONS.iter().any(|known| word.to_lowercase().starts_with(known));
    let after_operator = tokens.iter().skip_while(|token| !is_operator(token.span.text(own)));
    let mut strings = after_operator.chain(&tokens).filter(|token| token.kind == TokenKind::String);
    let start = strings
        .find_map(|token| Some(base + token.span.range().start + token.span.text(own).find(region)?))?;
    Some(Span::new(start, start + region.len()))
}
