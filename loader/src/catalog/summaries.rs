//! Adds the summaries of indexes that the catalog lacks.

use genomdb_layout::{catalog::TableKind, index::IndexSummary};
use genomdb_storage::Storage;

use crate::{LoadError, change_catalog, read_catalog, stored::Stored};

/// Gives the catalog the summaries of indexes that it lacks, such as those of an earlier release. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn summarize_indexes(storage: &Storage) -> Result<(), LoadError> {
    if crate::catalog::upgrade::is_held_back_now(storage)? {
        return Ok(());
    }
    let (catalog, mut found) = (read_catalog(storage)?, std::collections::HashMap::new());
    for table in &catalog.tables {
        for source in table.sources.iter().filter(|source| !catalog.indexes.contains_key(&source.id)) {
            let stored = Stored { storage: storage.clone(), table: table.id, source: source.id };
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
        change_catalog(storage, |catalog, _| {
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
