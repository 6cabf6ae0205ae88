//! The tables that commands name.

use genomdb_grammar::{Span, ast::Name, suggest};
use genomdb_layout::catalog::{Catalog, TableEntry};
use genomdb_planner::{DEFAULT_DATASET, TableName, did_you_mean, quote_identifier};

use crate::{Existence, QueryError};

/// Splits a name into its dataset and the name within it.
pub(crate) fn qualified(name: &Name) -> Result<(String, String), QueryError> {
    match TableName::resolve(name) {
        Some(TableName { dataset, name }) => Ok((dataset, name)),
        None => Err(QueryError::at(name.at.0, "a table is named as `table` or `dataset.table`")),
    }
}

/// Returns the full name of a table or view.
pub(crate) fn full_name(name: &Name) -> Result<TableName, QueryError> {
    qualified(name).map(|(dataset, name)| TableName { dataset, name })
}

/// Finds the table that a statement names.
pub(crate) fn table<'c>(catalog: &'c Catalog, name: &Name) -> Result<&'c TableEntry, QueryError> {
    let (dataset, table) = qualified(name)?;
    catalog.table(&dataset, &table).ok_or_else(|| unknown_table(catalog, &dataset, &table, name.at.0))
}

/// Returns the error of an unknown table, with a similar name as a hint.
pub(crate) fn unknown_table(catalog: &Catalog, dataset: &str, table: &str, span: Span) -> QueryError {
    let names =
        catalog.tables.iter().filter(|entry| entry.dataset == dataset).map(|entry| entry.name.as_str());
    let error = QueryError::of_name(span, Existence::Missing, format!("unknown table `{table}`"));
    let error =
        error.for_lack_of((dataset == DEFAULT_DATASET && !catalog.has_name(dataset, table)).then_some(table));
    if catalog.view(dataset, table).is_some() {
        error.with_hint("this is a view, and the statement needs a table")
    } else if let Some(near) = suggest(table, names) {
        error.with_hint(did_you_mean(&quote_identifier(near)))
    } else if catalog.tables.is_empty() {
        error.with_hint("there is no table yet: `genomdb load FILE`, or COPY … FROM 'file'")
    } else {
        error.with_hint("SHOW TABLES lists the tables")
    }
}

/// Returns the table that `FROM` names, or all tables without `FROM`.
pub(crate) fn tables<'c>(
    catalog: &'c Catalog,
    from: Option<&Name>,
) -> Result<Vec<&'c TableEntry>, QueryError> {
    match from {
        Some(name) => Ok(vec![table(catalog, name)?]),
        None => Ok(catalog.tables.iter().map(|table| &**table).collect()),
    }
}
