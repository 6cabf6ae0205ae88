//! The values of the options of statements.

use genomdb_executor::Timeout;
use genomdb_grammar::ast::{OptionEntry, OptionValueKind, Text};

use crate::{QueryError, runtime::milliseconds};

/// Returns whether an option is on; one without a value is.
pub(super) fn is_on(option: &OptionEntry) -> Result<bool, QueryError> {
    match option.value.as_ref().map(|value| &value.kind) {
        None | Some(OptionValueKind::Boolean(true)) => Ok(true),
        Some(OptionValueKind::Boolean(false)) => Ok(false),
        Some(_) => Err(QueryError::at(option.at.0, "the value must be TRUE or FALSE")),
    }
}

/// Parses the time of a retention, an archive rule or a grant.
pub(super) fn duration_ms(Text { value, at }: &Text) -> Result<u64, QueryError> {
    // A number alone would be seconds and `m` minutes, where days and months may be meant.
    let has_unit = value.trim() == "0" || ["s", "min", "h", "d"].iter().any(|unit| value.ends_with(unit));
    let time = value.parse().ok().filter(|_| has_unit).map(|Timeout(time)| milliseconds::of(time));
    time.ok_or_else(|| {
        QueryError::at(at.0, format!("invalid duration '{value}'"))
            .with_hint("write 0, '30min', '12h' or '7d'")
    })
}
