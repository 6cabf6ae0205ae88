//! Two columns whose names differ only in case are different columns, and a name without quotes means that in lower case.
//!
//! ```sql
//! SELECT Sample FROM sheet, (SELECT 'b' AS sample) l -- at Sample
//! SELECT sample, sheet.Sample FROM sheet, (SELECT 'b' AS sample) l
//! SELECT 1 FROM (SELECT 'a' AS "Sample") k NATURAL JOIN (SELECT 'b' AS sample) l -- at (SELECT 'b' AS sample) l
//! ```

use crate::{Warning, WarningCode, bind::scope_column::ScopeColumn};

/// Returns the warning for a name that means one column, although another is spelled as the query writes it.
pub(crate) fn of_name(written: &str, meant: &str) -> Warning {
    Warning::new(WarningCode::ColumnCase, format!("`{written}` without quotes means the column `{meant}`"))
        .with_hint(format!("write \"{written}\" in quotes, or qualify it with its table"))
}

/// Returns the warning for the columns that NATURAL JOIN or UNION BY NAME matches.
pub(crate) fn of_matched(left: &[ScopeColumn], right: &[ScopeColumn]) -> Option<Warning> {
    let mut unmatched = left.iter().filter(|own| right.iter().all(|other| other.name != own.name));
    unmatched.find_map(|ScopeColumn { name, .. }| {
        let other = &right.iter().find(|other| other.name.eq_ignore_ascii_case(name))?.name;
        let message = format!("the columns `{name}` and `{other}` differ in case, and are not matched");
        Some(Warning::new(WarningCode::ColumnCase, message).with_hint("rename one, or join with USING"))
    })
}
