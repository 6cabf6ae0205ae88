//! Adds the summaries of indexes that the catalog lacks.

use genomdb_layout::{catalog::TableKind, index::IndexSummary};

use crate::{
    Database, LoadError,
    catalog::{change_catalog, read_catalog},
};

/// Gives the catalog the summaries of indexes that it lacks, such as those of an earlier release. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn summarize_indexes(database: &Database) -> Result<(), LoadError> {
    if crate::catalog::upgrade::is_held_back_now(database)? {
        return Ok(());
    }
    let (catalog, mut found) = (read_catalog(database)?, std::collections::HashMap::new());
    for table in &catalog.tables {
        for source in table.sources.iter().filter(|source| !catalog.indexes.contains_key(&source.id)) {
            let stored = database.source(table.id, source.id);
            let summary = match table.kind {
                TableKind::Rows => {
                    stored.index_of_rows(source).map(|index| IndexSummary::of_rows(index.len() as u32))
                }
                _ => stored.root(source).map(|root| root.summary()),
            };
            // A query that reads a damaged index reports it.
            found.extend(summary.ok().map(|summary| (source.id, summary)));
        }
    }
    if !found.is_empty() {
        change_catalog(database, |catalog, _| {
            let ids: Vec<_> =
                catalog.tables.iter().flat_map(|table| &table.sources).map(|source| source.id).collect();
            ids.iter()
                .filter_map(|id| found.get_key_value(id))
                .for_each(|(id, summary)| catalog.note_index(*id, *summary));
            Ok(())
        })?;
    }
    Ok(())
}
