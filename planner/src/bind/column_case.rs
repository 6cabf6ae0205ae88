//! An unquoted name finds a column of other case, as `sample` finds `Sample` of a CSV file, if that is unambiguous.

use datafusion::{
    common::{DFSchema, DataFusionError, Result, SchemaError, plan_err},
    logical_expr::Expr,
};

use genomdb_grammar::Span;

use super::Binder;
use crate::{Warning, WarningCode};

impl Binder {
    /// Notes the names of columns that the query can see.
    pub(crate) fn note_columns<'a>(&self, names: impl IntoIterator<Item = &'a String>) {
        let capitalized = names.into_iter().filter(|name| name.contains(char::is_uppercase));
        self.state.lock().capitalized.extend(capitalized.cloned());
    }

    /// Notes an unquoted name, and returns its spellings with capital letters that an earlier attempt found.
    pub(crate) fn spellings(&self, name: &str) -> Vec<&str> {
        let name = name.to_lowercase();
        let known = self.known.spellings.iter().filter(|spelling| spelling.to_lowercase() == name);
        let known = known.map(String::as_str).collect();
        self.state.lock().unquoted.insert(name);
        known
    }

    /// Warns that a name means the column in lower case, although another is spelled as the query writes it.
    pub(super) fn check_case(
        &self,
        folded: &Expr,
        written: Option<&Expr>,
        schema: &DFSchema,
        span: Option<Span>,
    ) -> Result<()> {
        match (folded, written) {
            (Expr::Column(folded), Some(Expr::Column(written)))
                if schema.has_column(folded) && schema.has_column(written) =>
            {
                let message = format!("`{}` without quotes means the column `{}`", written.name, folded.name);
                let hint = format!("write \"{}\" in quotes, or qualify it with its table", written.name);
                self.warnings.report(Warning::new(WarningCode::ColumnCase, message).with_hint(hint).at(span))
            }
            _ => Ok(()),
        }
    }

    /// Returns the column names with capital letters that an unquoted name of the query may mean.
    pub(super) fn candidate_spellings(&self, error: Option<&DataFusionError>) -> Vec<String> {
        // Columns of subqueries are in no table; the error lists them.
        if let Some(DataFusionError::SchemaError(error, _)) = error.map(DataFusionError::find_root)
            && let SchemaError::FieldNotFound { valid_fields, .. } = error.as_ref()
        {
            self.note_columns(valid_fields.iter().map(|column| &column.name));
        }
        let state = self.state.lock();
        state
            .capitalized
            .iter()
            .filter(|name| state.unquoted.contains(&name.to_lowercase()))
            .cloned()
            .collect()
    }
}

/// Chooses among the spellings of a name: the innermost query wins, and within a query the name in lower case.
pub(super) fn resolve(folded: Expr, others: Vec<Expr>, schema: &DFSchema) -> Expr {
    let is_local = |expr: &Expr| match expr {
        Expr::Column(column) => schema.has_column(column),
        Expr::OuterReferenceColumn(..) => false,
        _ => true,
    };
    let is_outer = |expr: &Expr| matches!(expr, Expr::OuterReferenceColumn(..));
    for is_in_scope in [&is_local as &dyn Fn(&Expr) -> bool, &is_outer] {
        match others.iter().filter(|other| is_in_scope(other)).collect::<Vec<_>>()[..] {
            _ if is_in_scope(&folded) => break,
            [] => {}
            [only] => return only.clone(),
            _ => break,
        }
    }
    folded
}

/// Returns a column if the query has it, and else the `other` meaning of its name.
pub(super) fn or_other(column: Expr, other: Option<Expr>, is_alias: bool, schema: &DFSchema) -> Result<Expr> {
    let is_unknown = |expr: &Expr| matches!(expr, Expr::Column(column) if !schema.has_column(column));
    match other.filter(|other| is_unknown(&column) && (is_alias || !is_unknown(other))) {
        Some(other) if other.is_volatile() => {
            plan_err!("`{column}` has another value at each use; compute it in a subquery")
        }
        other => Ok(other.unwrap_or(column)),
    }
}
