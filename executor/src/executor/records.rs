//! Plans the query of an export, whose rows become the records of a file.

use std::sync::Arc;

use datafusion::{common::Result, datasource::source_as_provider, logical_expr::LogicalPlan};
use genomdb_layout::catalog::{Catalog, TableKind};
use genomdb_planner::{Query, RecordPlan};

use crate::{Executor, dataset::LineCalls, relations::table::StoredTable};

impl Executor {
    /// Plans a query whose rows become a file with records of a `kind`. `fit` may rename and cast its columns.
    ///
    /// # Errors
    ///
    /// As [`Executor::plan`].
    pub fn plan_records(
        &self,
        catalog: &Arc<Catalog>,
        (query, text): (&Query, &str),
        kind: TableKind,
        fit: impl FnOnce(LogicalPlan) -> Result<LogicalPlan>,
    ) -> Result<RecordPlan> {
        let for_file = |source: &_, calls: LineCalls<'_>| {
            source_as_provider(source).ok()?.downcast_ref::<StoredTable>()?.for_file(kind, calls)
        };
        let mut bound = self.bind_and_warn(catalog, query, text)?;
        bound.plan = fit(bound.plan)?;
        let all = LineCalls::Without(&[]);
        if kind != TableKind::Variants {
            return RecordPlan::new(bound, &|source| for_file(source, all));
        }
        let plan = RecordPlan::of_variants(bound.clone(), &|source| for_file(source, all))?;
        let replaced = plan.replaced_fields();
        let calls = match plan.needs_calls_of_lines() {
            true if replaced.is_empty() => return Ok(plan),
            true => LineCalls::Without(&replaced),
            false => LineCalls::None,
        };
        RecordPlan::of_variants(bound, &|source| for_file(source, calls))
    }
}
