//! `SET` and `RESET`: settings of the session.

use genomdb_grammar::ast::{OptionValue, Reset, SetVariable};

use crate::{QueryError, Session, StatementResult};

/// Changes a setting.
pub(crate) fn set(session: &Session, set: &SetVariable) -> Result<StatementResult, QueryError> {
    let [value] = set.values.as_slice() else {
        return Err(QueryError::at(set.at.0, "a setting takes one value"));
    };
    let text =
        OptionValue::as_text(value).ok_or_else(|| QueryError::at(value.at.0, "a setting takes one value"))?;
    session.set(&set.setting.name, &text).map_err(|error| error.with_span(set.setting.at.0))?;
    Ok(StatementResult::done("SET")
        .with_warnings(genomdb_executor::ignored_setting(&set.setting.name, &text)))
}

/// Resets one setting, or all of them.
pub(crate) fn reset(session: &Session, reset: &Reset) -> Result<StatementResult, QueryError> {
    let at = reset.setting.as_ref().map_or(reset.at, |setting| setting.at);
    session
        .reset(reset.setting.as_ref().map(|setting| setting.name.as_str()))
        .map_err(|error| error.with_span(at.0))?;
    Ok(StatementResult::done("RESET"))
}
