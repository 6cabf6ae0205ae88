//! The contigs of a table with their other names, which appear in the headers of its sources.

use std::sync::Arc;

use datafusion::common::Result;
use genomdb_layout::catalog::{SourceEntry, SourceSummary, TableEntry};
use genomdb_planner::ContigNames;

use super::store::Store;
use crate::cache::index::read;

/// The contigs of a table, whose other names are in its headers and in that of its reference; headers are read when
/// a name needs it.
pub(crate) fn contig_names(
    table: &Arc<TableEntry>,
    reference: Option<Arc<TableEntry>>,
    store: &Store,
) -> ContigNames {
    let (entry, store) = (Arc::clone(table), store.clone());
    let read_headers = move || {
        let tables = std::iter::once(&entry).chain(&reference);
        let all = tables.map(|table| headers(table, &store)).collect::<Result<Vec<_>>>()?;
        Ok(all.into_iter().flatten().collect())
    };
    ContigNames::new(Arc::clone(table), Box::new(read_headers))
}

/// Reads the headers of a table's sources; that of a source that came without one is empty. Blocks.
pub(crate) fn headers(table: &TableEntry, store: &Store) -> Result<Vec<Vec<u8>>> {
    /// The most headers of one get.
    const HEADERS_MAX: usize = 64;
    let keys = |source: &SourceSummary| source.entry_keys(table.id);
    let header = |_: &SourceSummary, bytes: &[u8]| match bytes {
        [] => Ok(Vec::new()),
        _ => SourceEntry::from_bytes(bytes).map(|entry| entry.header),
    };
    let mut headers = Vec::with_capacity(table.sources.len());
    for sources in table.sources.chunks(HEADERS_MAX) {
        headers.extend(read(store.of_indexes(table.id), sources, (keys, "the catalog"), header)?);
    }
    Ok(headers)
}
