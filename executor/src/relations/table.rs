//! A table as DataFusion plans it.

use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use datafusion::{
    catalog::{Session, TableProvider},
    common::{
        DFSchema, Result, Statistics, exec_datafusion_err, runtime::SpawnedTask, stats::Precision,
        tree_node::TreeNode,
    },
    datasource::{provider_as_source, source_as_provider},
    logical_expr::{
        Expr, TableProviderFilterPushDown, TableSource, TableType, execution_props::ExecutionProps,
        expr_rewriter::unnormalize_cols, physical_planning_context::PhysicalPlanningContext,
    },
    physical_expr::create_physical_expr,
    physical_plan::ExecutionPlan,
};
use futures::future::BoxFuture;
use genomdb_layout::catalog::TableKind;
use genomdb_planner::{
    ContigNames, FILES, Pruning, RecordTable, TableMetadata, TableName, Warnings, safe_and_guarded,
};

use crate::{
    columns::View,
    dataset::{Dataset, LineCalls},
    scan::{
        TableScanExec, indexed_values, reading_less,
        selection::{Lookup, Selection, sources},
        short_extents,
    },
};

/// A table of one catalog version.
#[derive(Debug)]
pub(crate) struct StoredTable {
    dataset: Arc<Dataset>,
    /// Whether filters are evaluated in the scan and decide what it reads.
    pushdown: bool,
}

impl StoredTable {
    pub(crate) fn new(dataset: Arc<Dataset>, pushdown: bool) -> Self {
        Self { dataset, pushdown }
    }

    /// The address of the files that are read directly, if the rows are not stored.
    pub(crate) fn files(&self) -> Option<(&str, &Self)> {
        self.dataset.is_direct().then(|| (self.dataset.entry.name.as_str(), self))
    }

    /// Returns the table as a file of its records needs it, if these are of a `kind`. Its lines may lack whatever
    /// is not among the `calls`.
    pub(crate) fn for_file(&self, kind: TableKind, calls: LineCalls<'_>) -> Option<RecordTable> {
        let entry = Some(&self.dataset.entry).filter(|entry| entry.kind == kind)?;
        let dataset = if self.dataset.is_direct() { FILES } else { &entry.dataset };
        let table = Self::new(Arc::new(self.dataset.with_lines(calls)), self.pushdown);
        let name = TableName { dataset: dataset.to_owned(), name: entry.name.clone() };
        Some(RecordTable { name, source: provider_as_source(Arc::new(table)) })
    }

    /// Returns a plain table with the position of each row.
    pub(crate) fn numbered(&self) -> Arc<dyn TableSource> {
        provider_as_source(Arc::new(Self::new(Arc::new(self.dataset.seen_as(View::Numbered)), self.pushdown)))
    }

    /// Returns the variants whose calls a table has, unless they have so few that counting them first would not pay: only
    /// the rows of calls let filters and joins on `sample` skip sources.
    pub(crate) fn variants_of(calls: &Arc<dyn TableSource>) -> Option<Arc<dyn TableSource>> {
        let provider = source_as_provider(calls).ok()?;
        let Self { dataset, pushdown } =
            provider.downcast_ref().filter(|table: &&Self| table.dataset.has_calls())?;
        let sources = &dataset.entry.sources;
        let samples_min = if sources.len() > 1 { 32 * sources.len() } else { 2 };
        let is_wide = sources.iter().map(|source| source.samples.len()).sum::<usize>() >= samples_min;
        is_wide.then(|| {
            provider_as_source(Arc::new(Self::new(Arc::new(dataset.seen_as(View::Records)), *pushdown)))
        })
    }

    /// Returns the calls of a table or file of variants.
    pub(crate) fn calls_of(variants: &Arc<dyn TableSource>) -> Option<Arc<dyn TableSource>> {
        let provider = source_as_provider(variants).ok()?;
        let Self { dataset, pushdown } = provider
            .downcast_ref()
            .filter(|table: &&Self| table.dataset.entry.kind == TableKind::Variants)?;
        Some(provider_as_source(Arc::new(Self::new(Arc::new(dataset.seen_as(View::Calls)), *pushdown))))
    }

    /// Whether a table or file has alignments, variants or features.
    pub(crate) fn has_coordinates(table: &Arc<dyn TableSource>) -> bool {
        source_as_provider(table)
            .is_ok_and(|own| own.downcast_ref().is_some_and(|table: &Self| table.dataset.has_coordinates()))
    }

    pub(crate) fn metadata(&self) -> TableMetadata {
        Arc::clone(self.dataset.metadata())
    }

    #[cfg(feature = "distributed")]
    /// Returns the stored table, and whether some filters leave all of its genome.
    pub(crate) fn extent(
        &self,
        filters: &[Expr],
    ) -> Option<(Arc<genomdb_layout::catalog::TableEntry>, bool)> {
        (!self.dataset.is_direct()).then(|| {
            (
                Arc::clone(&self.dataset.entry),
                self.pruning(filters).is_ok_and(|pruning| pruning.regions.is_none()),
            )
        })
    }

    /// Returns the sources in which a row may pass the filters of a scan, if these name any.
    pub(crate) fn passing_sources(&self, filters: &[Expr]) -> Result<Option<Vec<usize>>> {
        let filters = unnormalize_cols(filters.iter().cloned());
        let (schema, safe, _) = self.safe_and_guarded(&filters)?;
        let (properties, context) = (ExecutionProps::new(), PhysicalPlanningContext::default());
        // One that needs a session, or a parameter, leaves all sources.
        let physical = |filter| create_physical_expr(filter, &schema, &properties, &context).ok();
        let safe = Vec::from_iter(safe.into_iter().filter_map(physical));
        Ok(sources::passing(&self.dataset, &safe)?.map(|passing| passing.sources))
    }

    /// Returns the schema, the filters that cannot fail, and the others, which these guard.
    fn safe_and_guarded<'e>(&self, filters: &'e [Expr]) -> Result<(DFSchema, Vec<&'e Expr>, Vec<&'e Expr>)> {
        let schema = DFSchema::try_from(Arc::clone(&self.dataset.columns.schema))?;
        let (safe, guarded) = safe_and_guarded(filters, &schema);
        Ok((schema, safe, guarded))
    }

    /// Reads from filters what need not be read.
    pub(crate) fn pruning(&self, filters: &[Expr]) -> Result<Pruning> {
        if self.pushdown { self.dataset.pruning(filters) } else { Ok(Pruning::default()) }
    }

    /// The contigs by every name that region text may give them, if the table has a list of them.
    pub(crate) fn contigs(&self) -> Option<Arc<ContigNames>> {
        let chrom = self.dataset.columns.schema.index_of("chrom").ok()?;
        self.dataset.metadata().get(chrom)?.as_ref()?.contigs().cloned()
    }
}

impl TableProvider for StoredTable {
    fn schema(&self) -> SchemaRef {
        Arc::clone(&self.dataset.columns.schema)
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    /// The scan evaluates every filter itself on each row that it reads, so that none is left to do.
    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        let support = |filter: &&Expr| {
            if self.pushdown && !filter.is_volatile() && !has_subquery(filter) {
                TableProviderFilterPushDown::Exact
            } else {
                TableProviderFilterPushDown::Unsupported
            }
        };
        Ok(filters.iter().map(support).collect())
    }

    fn statistics(&self) -> Option<Statistics> {
        if self.dataset.files.is_some() {
            return None;
        }
        let mut statistics = Statistics::new_unknown(&self.dataset.columns.schema);
        statistics.num_rows = Precision::Exact(usize::try_from(self.dataset.rows()).ok()?);
        Some(statistics)
    }

    /// Without `async_trait`, for the compile time: see `docs/internals/decisions/020-build-times.md`.
    fn scan<'table: 'plan, 'session: 'plan, 'projection: 'plan, 'filters: 'plan, 'plan>(
        &'table self,
        state: &'session dyn Session,
        projection: Option<&'projection [usize]>,
        filters: &'filters [Expr],
        limit: Option<usize>,
    ) -> BoxFuture<'plan, Result<Arc<dyn ExecutionPlan>>> {
        self.boxed_scan(state, projection, filters, limit)
    }
}

impl StoredTable {
    fn boxed_scan<'a>(
        &'a self,
        state: &'a dyn Session,
        projection: Option<&'a [usize]>,
        filters: &'a [Expr],
        limit: Option<usize>,
    ) -> BoxFuture<'a, Result<Arc<dyn ExecutionPlan>>> {
        Box::pin(self.plan_scan(state, projection, filters, limit))
    }

    async fn plan_scan(
        &self,
        state: &dyn Session,
        projection: Option<&[usize]>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        if self.dataset.entry.is_linked() && self.dataset.files.is_none() {
            return datafusion::common::plan_err!("linked files cannot be queried here");
        }
        let (conditions, pruning) = (filters, self.pruning(filters)?);
        let (schema, safe, guarded) = self.safe_and_guarded(filters)?;
        let filters = safe
            .iter()
            .chain(&guarded)
            .map(|&filter| reading_less(state.create_physical_expr(filter.clone(), &schema)?));
        let filters = filters.collect::<Result<Vec<_>>>()?;
        let mut selection =
            Selection::new(Arc::clone(&self.dataset), pruning).filtered(&filters, safe.len())?;

        let indexes = self.dataset.value_indexes.iter();
        selection.indexes =
            indexes.filter(|index| indexed_values(&self.dataset.columns, index).is_ok()).cloned().collect();
        let lookups = Lookup::all_of(&selection.indexes, conditions);
        let end = self.dataset.columns.schema.index_of("end").ok();
        let reads_extents = projection.is_none_or(|columns| end.is_some_and(|end| columns.contains(&end)))
            || conditions.iter().flat_map(Expr::column_refs).any(|column| column.name == "end");
        let warnings = reads_extents.then(|| Warnings::from_options(state.config_options()));
        // The first query of a table reads index pages.
        let surveyed = SpawnedTask::spawn_blocking(move || {
            warnings.iter().try_for_each(|warnings| short_extents::check(&selection, warnings))?;
            let selection = selection.looked_up(&lookups)?;
            selection.survey().map(|survey| (selection, survey))
        });
        let surveyed = surveyed.await.map_err(|error| exec_datafusion_err!("{error}"))??;
        let scan =
            TableScanExec::try_new(surveyed, (filters, safe.len()), projection, (limit, state.config()))?;
        Ok(Arc::new(scan))
    }
}

/// Whether an expression has a subquery: a plan of its own, which the scan cannot run.
fn has_subquery(expr: &Expr) -> bool {
    let is_subquery = |expr: &Expr| {
        matches!(
            expr,
            Expr::ScalarSubquery(_)
                | Expr::InSubquery(_)
                | Expr::Exists(_)
                | Expr::SetComparison(_)
                | Expr::OuterReferenceColumn(..)
        )
    };
    expr.exists(|expr| Ok(is_subquery(expr))).unwrap_or(true)
}
