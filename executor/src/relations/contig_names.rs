//! The contigs of a table with their other names, which appear in the headers of its sources.

use std::sync::Arc;

use datafusion::{
    common::{Result, exec_datafusion_err, runtime::SpawnedTask, tree_node::TreeNodeRecursion},
    datasource::source_as_provider,
    logical_expr::{LogicalPlan, TableSource},
};
use genomdb_layout::catalog::{SourceEntry, SourceSummary, TableEntry};
use genomdb_planner::{ContigNames, Warnings, bind_contigs_and_warn, check_contig_equality, needs_contigs};

use crate::{
    cache::index::read,
    relations::{shared_view::SharedView, table::StoredTable},
    store::Store,
};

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

/// Lets functions of regions know the contigs of the tables that an optimised plan reads, and checks its comparisons
/// of contig names.
pub(crate) async fn with_contigs(plan: LogicalPlan, warnings: Warnings) -> Result<LogicalPlan> {
    let found = plan.apply_with_subqueries(|node| {
        Ok(if matches!(node, LogicalPlan::Join(_)) {
            TreeNodeRecursion::Stop
        } else {
            TreeNodeRecursion::Continue
        })
    })?;
    if found != TreeNodeRecursion::Stop && !needs_contigs(&plan)? {
        return check_contig_equality(plan, &of_source, &warnings);
    }
    // The first query with another name of a contig reads headers.
    let known = SpawnedTask::spawn_blocking(move || {
        check_contig_equality(bind_contigs_and_warn(plan, &of_source, &warnings)?, &of_source, &warnings)
    });
    known.await.map_err(|error| exec_datafusion_err!("{error}"))?
}

/// Returns the contigs of a table of the store, or of files.
pub(crate) fn of_source(source: &Arc<dyn TableSource>) -> Option<Arc<ContigNames>> {
    let provider = source_as_provider(source).ok()?;
    let stored = provider.downcast_ref().and_then(StoredTable::contigs);
    stored.or_else(|| provider.downcast_ref().and_then(SharedView::contigs))
}
