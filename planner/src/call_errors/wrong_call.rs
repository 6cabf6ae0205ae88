//! Errors of calls with wrong arguments: the right calls, instead of DataFusion's message.

use datafusion::{common::DataFusionError, execution::SessionState};

use super::{accepted_types::usage_of, unknown_function};
use crate::{
    PlanError,
    diagnostics::location::{located, location},
    in_plain_words,
};

/// DataFusion's words around a call that it refuses: `argument types 'left(Boolean)'. You might …`.
const CALL: (&str, &str) = ("argument types '", ")'.");
/// DataFusion's message for `substr('x')`, which it reads as `SUBSTRING('x' FROM …)`.
const NO_START: &str = "Substring without for/from";

/// Replaces DataFusion's error for a call with wrong arguments.
pub fn explain_call(error: DataFusionError, state: &SessionState) -> DataFusionError {
    let span = location(&error);
    located(explained(error, state), span)
}

fn explained(error: DataFusionError, state: &SessionState) -> DataFusionError {
    let text = match error.find_root() {
        DataFusionError::Plan(text) | DataFusionError::Execution(text) | DataFusionError::Internal(text) => {
            text
        }
        _ => return error,
    };
    if let Some((name, _)) = text.strip_prefix("Invalid function '").and_then(|rest| rest.split_once("'.\n"))
    {
        return PlanError::UnknownFunction {
            name: name.to_owned(),
            hint: unknown_function::hint(name, state),
        }
        .into();
    }
    let Some((function, given)) = blamed(text) else { return error };
    let Some(usage) = usage_of(function, state) else { return error };
    let (function, given) = (function.to_owned(), in_plain_words(&given));
    PlanError::WrongArguments { function, given, usage }.into()
}

/// Returns the function and the arguments that DataFusion refuses; `None` for any other message.
fn blamed(text: &str) -> Option<(&str, String)> {
    if text.starts_with(NO_START) {
        return Some(("substr", "one argument".to_owned()));
    }
    let (_, tail) = text.split_once(CALL.0)?;
    let (call, _) = tail.split_once(CALL.1)?;
    call.split_once('(').map(|(function, types)| (function, format!("({types})")))
}
