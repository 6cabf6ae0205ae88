//! The names of tables and sources: how they are found, chosen, and recognised.

use genomdb_layout::catalog::{Catalog, SourceSummary, TableEntry};

use crate::LoadError;

/// Finds a source by name.
pub(crate) fn find_source<'a>(
    catalog: &'a Catalog,
    dataset: &str,
    table: &str,
    source: &str,
) -> Result<(&'a TableEntry, &'a SourceSummary), LoadError> {
    let known = catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
    let summary = known.sources.iter().find(|known| known.name == source);
    summary.map(|summary| (known, summary)).ok_or_else(|| unknown_source(known, source))
}

pub(crate) fn unknown_table(dataset: &str, table: &str) -> LoadError {
    LoadError::UnknownTable { dataset: dataset.to_owned(), table: table.to_owned() }
}

pub(crate) fn unknown_source(table: &TableEntry, name: &str) -> LoadError {
    LoadError::UnknownSource {
        dataset: table.dataset.clone(),
        table: table.name.clone(),
        name: name.to_owned(),
        known: table.sources.iter().map(|source| source.name.clone()).collect(),
    }
}

/// Returns the name of a file, with a number if a source of the table has that name.
pub(crate) fn free_name(table: &TableEntry, file: &str) -> String {
    let numbered = (2_u64..).map(|number| format!("{file}#{number}"));
    let mut names = std::iter::once(file.to_owned()).chain(numbered);
    names.find(|name| is_free(table, name)).unwrap_or_default()
}

pub(crate) fn is_free(table: &TableEntry, name: &str) -> bool {
    !table.sources.iter().any(|known| known.name == name)
}

/// Returns the warning for a file that is stored beside a source of its name, however it came.
pub(crate) fn name_taken(name: &str) -> String {
    format!(
        "the table keeps its other source '{name}'; if this is a new version of it, DROP SOURCE removes the old one, as a \
         load with --replace does"
    )
}

/// Whether nobody chose the name of a source.
pub(crate) fn is_unnamed(source: &SourceSummary) -> bool {
    let are_numbers = |numbers: &str| numbers.split("..").all(|number| number.parse::<u32>().is_ok());
    source.format == "Arrow" && source.name.strip_prefix("ingest-").is_some_and(are_numbers)
}

pub(crate) const STAGING_SUFFIX: &str = " (restoring)";

/// Tells whether a restore is filling a table, so that its sources must stay as they are.
pub(crate) fn is_staging(table: &TableEntry) -> bool {
    table.name.ends_with(STAGING_SUFFIX)
}
