//! The values of the options of statements.

use genomdb_grammar::ast::{OptionEntry, OptionValueKind};

use crate::QueryError;

/// Returns whether an option is on; one without a value is.
pub(super) fn is_on(option: &OptionEntry) -> Result<bool, QueryError> {
    match option.value.as_ref().map(|value| &value.kind) {
        None | Some(OptionValueKind::Boolean(true)) => Ok(true),
        Some(OptionValueKind::Boolean(false)) => Ok(false),
        Some(_) => Err(QueryError::at(option.at.0, "the value must be TRUE or FALSE")),
    }
}
