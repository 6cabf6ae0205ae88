//! Rejected records, whose text has the calls or reads of any sample of their file.

use std::sync::Arc;

use arrow::array::{AsArray as _, BooleanArray, RecordBatch};
use genomdb_formats::{has_word, is_distinctive};
use genomdb_layout::catalog::TableEntry;
use genomdb_loader::{CancelToken, EditedRows, LoadError, has_rejected_records, ingest::rows_of};

use super::Eraser;

/// The values of `table_name`, `source`, and all strings of a row.
type IsChosen<'a> = dyn Fn(&str, &str, &[&str]) -> bool + 'a;

pub(super) fn chosen(rows: &RecordBatch, is_chosen: &IsChosen<'_>) -> BooleanArray {
    let columns = ["table_name", "source", "file", "name", "reason", "text"]
        .map(|name| rows.column_by_name(name)?.as_string_opt::<i32>());
    let of_row = |row| {
        let texts = columns.map(|column| column.map_or("", |column| column.value(row)));
        Some(is_chosen(texts[0], texts[1], &texts[1..]))
    };
    (0..rows.num_rows()).map(of_row).collect()
}

/// Returns the number of chosen rows.
pub(super) fn count(
    eraser: &Eraser,
    table: &TableEntry,
    is_chosen: &IsChosen<'_>,
) -> Result<usize, LoadError> {
    rows_of(&eraser.database, table)?.map(|rows| Ok(chosen(&rows?, is_chosen).true_count())).sum()
}

fn delete_chosen(
    eraser: &Eraser,
    is_table: impl Fn(&TableEntry) -> bool,
    is_chosen: &IsChosen<'_>,
    cancel: &CancelToken,
) -> Result<(), LoadError> {
    let (_pin, catalog) = eraser.database.pin_newest()?;
    for table in catalog.tables.iter().filter(|table| is_table(table) && has_rejected_records(table)) {
        eraser.rewrite(table, Arc::clone(&table.schema), cancel, |rows| {
            let gone = chosen(&rows, is_chosen);
            Ok(EditedRows::deleted(rows, gone))
        })?;
    }
    Ok(())
}

/// Returns the test for the rows of some sources of a table. The table may have been renamed since.
pub(super) fn of_sources<'a>(
    catalog: &'a genomdb_layout::catalog::Catalog,
    table: &'a TableEntry,
    sources: &'a [String],
) -> impl Fn(&str, &str, &[&str]) -> bool + 'a {
    let sources = std::collections::HashSet::<&str>::from_iter(sources.iter().map(String::as_str));
    move |name, source, _| {
        sources.contains(source) && (name == table.name || catalog.table(&table.dataset, name).is_none())
    }
}

pub(super) fn with_names(names: &[String]) -> impl Fn(&str, &str, &[&str]) -> bool + '_ {
    |_, _, texts| {
        names
            .iter()
            .filter(|name| is_distinctive(name))
            .any(|name| texts.iter().any(|text| has_word(text.as_bytes(), name.as_bytes())))
    }
}

pub(super) fn delete(
    eraser: &Eraser,
    (table, sources): (&TableEntry, &[String]),
    cancel: &CancelToken,
) -> Result<(), LoadError> {
    let catalog = genomdb_loader::catalog::read_catalog(&eraser.database)?;
    delete_chosen(eraser, |own| own.dataset == table.dataset, &of_sources(&catalog, table, sources), cancel)
}

pub(super) fn delete_mentions(
    eraser: &Eraser,
    names: &[String],
    is_table: impl Fn(&TableEntry) -> bool,
    cancel: &CancelToken,
) -> Result<(), LoadError> {
    delete_chosen(eraser, is_table, &with_names(names), cancel)
}
