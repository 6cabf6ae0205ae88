//! Gives a plan the contigs of the tables that it scans.

use std::sync::Arc;

use datafusion::{
    common::{Result, exec_datafusion_err, runtime::SpawnedTask, tree_node::TreeNodeRecursion},
    datasource::source_as_provider,
    logical_expr::{LogicalPlan, TableSource},
};
use genomdb_planner::{ContigNames, Warnings, bind_contigs_and_warn, check_contig_equality, needs_contigs};

use super::shared_view::SharedView;
use crate::relations::table::StoredTable;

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
